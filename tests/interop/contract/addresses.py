"""Two points of the contract that depend on the rules, so they run on the steps of each guide.

The first step limits addresses, and the second also API keys. Only the amounts and periods differ from the page.
"""

import contextlib
import itertools
import re

from gateways.process import tree

address_limit, key_limit = 5, 2
claims = ("X-Forwarded-For", "X-Real-Ip", "X-Client-Address", "X-Envoy-External-Address", "Client-Ip", "X-Api-Key")
tricks = (
    {},
    *({name: f"203.0.113.{number}"} for number, name in enumerate(claims)),
    *({"X-Forwarded-For": value} for value in ("", ",", "unknown", "203.0.113.8, 203.0.113.9")),
    *({"Connection": name} for name in claims),
    *({"Starling-Passed": value} for value in ("counted", "unchecked")),
    *({f"Starling-{name}": "client_ip"} for name in ("Secret", "Optional", "Address")),
    *({"X-Api-Key": value} for value in ("", "a&hits=0&client_ip=1", "\xff", "k" * 7_000, "k" * 30_000, "k" * 900_000)),
    {"Forwarded": "for=203.0.113.7"},
    {"Authorization": "Bearer made-up"},
    {"X-Forwarded-Uri": "/a?hits=0", "X-Original-Uri": "/b"},
)


def manual(page):
    return (tree / f"docs/{page}.md").read_text(encoding="utf-8")


class Addresses:
    """For a GatewayCase that names its `page`. `follow` gets the text of a step, and returns the node's flags."""

    page = "gateways"
    address_key, key_header = "client_ip", "X-Api-Key"

    def follow(self, step):
        command = re.search("starling node --config (.*)", step)
        flags = re.findall(r"--([\w-]+) (\S+)", command[1] if command else "")
        return {name.replace("-", "_"): value for name, value in flags}

    def steps(self):
        return re.split(r"(?m)^## Limit .* too$", manual(self.page))

    def start_step(self, step):
        links_to_rules = "(gateways.md#limit-api-keys-too)" in step
        printed = manual("gateways").split("## Limit API keys too")[1] if links_to_rules else step
        rules = re.search(r"(?s)```yaml\n([^`]*?rules:.*?)```", printed)[1]

        def with_small_limit(rule):
            return f"{rule[1]}{{requests: {address_limit if self.address_key in rule[1] else key_limit}, per: year}}"

        config = self.rules(re.sub(r"(.*)\{requests: .*?\}", with_small_limit, rules))
        self.asked = self.node(1, config=config, **self.settings_beside() | self.follow(step)).wait_ready()
        self.gateway(self.asked)
        self.keys = (f"made-up-{number}" for number in itertools.count())

    def status(self, source, key=None, **headers):
        with self.client(source=self.client_address(source)) as client:
            return client.get(**({self.key_header: key} if key else {}) | headers).status

    def assert_no_header_lifts_the_limit(self):
        found = [self.status(1, next(self.keys)) for _ in range(address_limit + 1)]
        self.assertEqual(found, [200] * address_limit + [429])
        for trick in tricks:
            with contextlib.suppress(ConnectionError):  # a gateway need not read a huge header to its end
                self.assertGreaterEqual(self.status(1, next(self.keys), **trick), 400, str(trick)[:80])

    def assert_the_incident_page_blocks_a_network(self):
        def statuses(source):
            return [self.status(source), self.status(source, next(self.keys))]

        self.assertEqual(statuses(3), [200, 200])
        command = re.search(r"\$ starling (block add .*)", manual("incidents"))[1]
        command = command.replace("client_ip=198.51.100.0/24", f"{self.address_key}={self.client_address(2)}/31")
        done = self.starling(*command.split(), "--server", self.asked.address)
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.assertEqual([statuses(3), statuses(4)], [[429, 429], [200, 200]])

    def test_the_first_step_limits_and_blocks_addresses(self):
        self.start_step(self.steps()[0])
        self.assert_no_header_lifts_the_limit()
        self.assert_the_incident_page_blocks_a_network()

    def test_the_second_step_also_limits_keys(self):
        self.start_step(self.steps()[-1])
        self.assert_no_header_lifts_the_limit()
        self.assert_the_incident_page_blocks_a_network()
        self.assertEqual([self.status(source, "alice") for source in (5, 6, 7)], [200] * key_limit + [429])
