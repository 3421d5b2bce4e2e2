#!/usr/bin/env python3
"""`starling block load` with the JSON in which crawlers and clouds publish their networks."""

import json

from harness import main
from harness.transcript import Transcript
from test_billing import Case

v4, v6 = "192.0.2.64/27", "2001:db8:4801:10::/64"
crawler = {"creationTime": "2026-01-29T15:46:27.000000", "prefixes": [{"ipv6Prefix": v6}, {"ipv4Prefix": v4}]}
clouds = {
    "AWS": {
        "syncToken": "1767225600",
        "createDate": "2026-01-01-00-00-00",
        "prefixes": [{"ip_prefix": v4, "region": "eu-west-1", "service": "EC2"}],
        "ipv6_prefixes": [{"ipv6_prefix": v6, "region": "eu-west-1", "service": "EC2"}],
    },
    "Azure": {"changeNumber": 7, "values": [{"name": "AzureCloud", "properties": {"addressPrefixes": [v4, v6]}}]},
    "Oracle": {"last_updated_timestamp": "2026-01-01T00:00:00", "regions": [{"cidrs": [{"cidr": v4}, {"cidr": v6}]}]},
    "GitHub": {"ssh_keys": ["ssh-ed25519 AAAA/12"], "hooks": [v4], "actions": [v4, v6], "domains": {"a": ["*.b.io"]}},
    "Fastly": {"addresses": [v4], "ipv6_addresses": [v6]},
}
partly_known = [
    {"prefixes": [], "ipv6_prefixes": [{"ipv6_prefix": v6}]},
    {"prefixes": [{"ipv4Prefix": v4}], "more": {"networks": [v6]}},
    {"prefixes": [{"ipv4Prefix": v4, "ipv6Prefix": v6}]},
    {"prefixes": [{"ipv4Prefix": v4}, {"ipv6_prefix": v6}]},
    {"prefixes": [{"ipv4Prefix": v4}], "data": [v6]},
    {"data": [v4], "ipv6": [v6]},
    {"data": [v4], "more": {"ipv6": [v6]}},
    {"prefixes": [{"ipv4Prefix": v4}], "more": ["198.51.100.1-198.51.100.9"]},
    {"prefixes": [{"ipv4Prefix": v4, "ipv6_prefix": v6}]},
]
errors = [
    {"Action needed": "update the location"},
    {"error": {"code": 429}, "prefixes": []},
    {"prefixes": None},
    {"prefixes": [{"ipv4Prefix": None}]},
]


class PublishedRanges(Case):
    def file(self, document, name="list.json"):
        return self.rules(json.dumps(document, indent=2, ensure_ascii=False), name)

    def blocked(self):
        return {each["match"]["client_ip"] for each in json.loads(self.do("block list -o json"))["overrides"]}

    def test_the_ranges_of_a_crawler_are_blocked_or_spared(self):
        with_services = {"syncToken": "1", "prefixes": [each | {"scope": "us-east1"} for each in crawler["prefixes"]]}
        with_invisible = {"prefixes": [{"ipv4Prefix": f"\u200b{v4}\u200b"}, {"ipv6Prefix": v6}]}
        with_metadata = {"meta": {"a": ['"['], "client": "198.51.100.1", "b": []}, "tags": ["a"], "data": [v4, v6]}
        for document in (crawler, with_services, with_invisible, with_metadata):
            self.do(f"block load {self.file(document)} --as lists")
            self.assertEqual(self.blocked(), {v4, v6}, document)
        self.do(f"block load {self.rules('192.0.2.64/26', 'list.txt')} --except {self.file(crawler)} --as lists")
        self.assertEqual(self.blocked(), {"192.0.2.96/27"})

    def test_other_json_changes_nothing_and_points_to_the_conversion(self):
        self.do(f"block load {self.rules('198.51.100.0/24', 'list.txt')} --as lists")
        for document in (*clouds.values(), *partly_known, *errors):
            for files in (self.file(document), f"{self.directory}/list.txt --except {self.file(document)}"):
                said = self.do(f"block load {files} --as lists", 1)
                self.assertRegex(said, r'jq, as "The ranges of clouds" in \S+/blocks.md shows. Nothing was changed.\n$')
        self.assertEqual(self.blocked(), {"198.51.100.0/24"})

    def test_a_crawler_without_ranges_is_no_exception(self):
        files = f"{self.rules(v4, 'list.txt')} --except {self.file({'prefixes': []})}"
        self.assertIn('expected at least one entry in "prefixes"', self.do(f"block load {files} --as lists", 1))
        self.assertEqual(self.blocked(), set())

    def test_the_printed_conversion_takes_every_network_of_a_cloud(self):
        with Transcript(self, "docs/blocks.md", "The ranges of clouds", stand_ins={"sudo": "env"}) as guide:
            self.file(clouds["AWS"], "ip-ranges.json")
            convert = guide.block("console", "jq").splitlines()[0].removeprefix("$ ")
            guide.run_remaining()

        for name, document in clouds.items():
            self.file(document, "ip-ranges.json")
            self.assertEqual(guide.shell(convert), (0, ""))
            self.do(f"block load {self.directory}/cloud.txt --as {name}")
            self.assertEqual(self.blocked(), {v4, v6}, name)
            self.do(f"block load {self.rules('# none', 'none.txt')} --as {name}")
        self.file(errors[0], "ip-ranges.json")
        guide.shell(convert)
        self.assertIn("an empty file", self.do(f"block load {self.directory}/cloud.txt --as lists", 1))


if __name__ == "__main__":
    main()
