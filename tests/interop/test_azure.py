#!/usr/bin/env python3
"""The rules that docs/other-limiters.md gives for API Management and for nginx, with requests as policy.xml sends them.

API Management itself cannot run here, so the expressions in its policy are not tested."""

import re
import time
import xml.etree.ElementTree

from gateways import gateways
from harness import HTTP_PORT, ClusterCase, main, request, wait_until

folder = gateways / "azure-apim"
policy = xml.etree.ElementTree.parse(folder / "policy.xml").getroot()
not_counted = policy.find("outbound//otherwise/set-variable").get("value")


class Moved(ClusterCase):
    def start(self, *names, **replacements):
        """With these rules of the shipped file. Short windows become long ones, so that none ends during the test."""
        blocks = [each for each in (folder / "rules.yaml").read_text().split("  - ")[1:] if each.split()[1] in names]
        text = re.sub(r"per: \d+s", "per: 366d", "rules:\n" + "".join("  - " + each.split("\n\n")[0] + "\n" for each in blocks))
        for old, new in replacements.items():
            text = text.replace(f"{old}: 10000,", f"{old}: {new},")
        self.one = self.node(1, config=self.rules(text)).wait_ready()

    def call(self, cost):
        answer = self.one.check(principal="alice")
        if lease := answer.headers["Starling-Lease"]:
            self.assertEqual(request(self.one.address, HTTP_PORT, f"/v1/report?starling-lease={lease}&{cost}", "POST").status, 200)
        return answer

    def passed(self, count, cost="bytes=100&tokens=0"):
        return [self.call(cost).status for _ in range(count)].count(200)


class Azure(Moved):
    def test_the_files_are_well_formed(self):
        self.assertEqual([part.tag for part in policy], ["inbound", "backend", "outbound", "on-error"])
        checked = self.starling("config", "validate", str(folder / "rules.yaml"))
        complaints = [line for line in checked.stderr.splitlines() if ": note: " not in line]
        self.assertEqual((checked.returncode, complaints), (0, []))

    def test_a_rate_counts_failed_calls_too(self):
        self.start("rate", "quota", "bandwidth", "tokens")
        self.assertEqual(self.passed(5) + self.passed(10, not_counted), 10)
        used = {each["rule"]: each["used"] for each in self.one.counters(principal="alice")}
        self.assertEqual((used["rate"], used["quota"], used["bandwidth"]), (10, 5, 500))

    def test_a_quota_counts_only_calls_that_meet_the_condition_and_tells_no_false_wait(self):
        self.start("quota", requests=3)
        self.assertEqual([self.passed(5, not_counted), self.passed(5)], [5, 3])
        # The policy returns this answer as it is.
        self.assertEqual([(each.attrib, len(each)) for each in policy.iter("return-response")], [({"response-variable-name": "starling"}, 0)])
        denied = self.call("")
        wait_s = int(denied.headers["Retry-After"] or denied.headers["X-RateLimit-Reset"])
        self.assertEqual(time.gmtime(time.time() + wait_s + 5)[2:4], (1, 0))

    def test_a_client_that_hangs_up_uses_its_quota(self):
        self.start("quota", "bandwidth", "tokens", requests=3)
        self.assertEqual(self.passed(5, re.search(r'"&(bytes.*?)"', policy.find("on-error//set-url").text)[1]), 3)

    def test_bandwidth(self):
        self.start("bandwidth")
        self.assertEqual(self.passed(9, "bytes=10240000&tokens=-"), 4)

    def test_tokens(self):
        self.start("tokens")
        self.assertEqual(self.passed(9, "bytes=100&tokens=2000"), 3)


class Nginx(ClusterCase):
    def start(self, directive):
        manual = (gateways.parents[1] / "docs/other-limiters.md").read_text()
        keys = re.search(rf"^\| `{directive}.*?` \| `(.*?)`", manual, re.MULTILINE)[1]
        return self.node(1, config=self.rules(f'rules: [{{name: r, match: {{client_ip: "*"}}, {keys}}}]')).wait_ready()

    def test_limit_req_lets_a_burst_pass_and_then_its_rate(self):
        node = self.start("limit_req burst=5 nodelay")
        self.assertEqual([node.check(client_ip="10.0.0.1", hits=hits).status for hits in ("7", "6", "6")], [429, 200, 429])
        wait_until("room for one more", lambda: node.check(client_ip="10.0.0.1").status == 200)

    def test_limit_conn(self):
        node = self.start("limit_conn")
        answers = [node.check(client_ip="10.0.0.1") for _ in range(11)]
        self.assertEqual([each.status for each in answers], [200] * 10 + [429])
        request(node.address, HTTP_PORT, "/v1/report?starling-lease=" + answers[0].headers["Starling-Lease"], "POST")
        self.assertEqual(node.check(client_ip="10.0.0.1").status, 200)


if __name__ == "__main__":
    main()
