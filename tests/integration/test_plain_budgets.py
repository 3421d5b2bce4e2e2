#!/usr/bin/env python3
"""A budget with only `match` and `limits` gives a lease for its cost, unless the check has told the cost itself."""

from urllib.parse import urlencode

from harness import HTTP_PORT, ClusterCase, main, request, wait_equal

RULES = """rules:
  - {name: tokens, match: {user: "*"}, limits: [{tokens: 1000, per: year}]}
  - {name: money, match: {team: "*"}, limits: [{usd: 5, per: year}], admission: strict}
  - {name: requests, match: {ip: "*"}, limits: [{requests: 1000, per: year}]}
  - {name: shaped, match: {link: "*"}, limits: [{bytes: 1000, per: 1s, burst: 1000, delay: 1s}]}
  - name: paced
    match: {app: "*"}
    limits: [{tokens: 100, per: 1m, burst: 100, delay: 1s}, {tokens: 9000, per: year}]
"""


class PlainBudgets(ClusterCase):
    def setUp(self):
        super().setUp()
        self.one, self.two = self.cluster(2, config=self.rules(RULES), sync_interval="20ms")

    def report(self, node, **parameters):
        answer = request(node.address, HTTP_PORT, "/v1/report?" + urlencode(parameters), "POST")
        self.assertEqual(answer.status, 200, answer)

    def wait_used(self, used, **caller):
        for node in (self.one, self.two):
            wait_equal(
                f"the count at {node.name}",
                lambda node=node: [each["used"] for each in node.counters(**caller)],
                [used],
            )

    def spend(self, cost, hits, **caller):
        """Makes calls until one is denied, and reports each twice, at the other node. Returns how many have passed."""
        for passed_count in range(20):
            answer = self.one.check(**caller)
            if answer.status != 200:
                return passed_count
            self.wait_used(passed_count * hits + 1, **caller)
            for _ in range(2):
                self.report(self.two, **{"starling-lease": answer.headers["starling-lease"]}, **cost)
            self.wait_used((passed_count + 1) * hits, **caller)
        return None

    def test_the_reported_cost_replaces_the_hit_of_the_check(self):
        self.assertEqual(self.spend({"tokens": 400}, 400, user="alice"), 3)
        self.assertEqual(self.spend({"usd": 1}, 1_000_000, team="ads"), 5)

    def test_a_check_with_hits_a_limit_of_requests_and_a_delay_give_no_lease(self):
        with_hits = ({"user": "bob", "hits": 1}, {"user": "bob", "hits": 0})
        for check in (*with_hits, {"ip": "192.0.2.1"}, {"link": "a"}, {"app": "a"}):
            answer = self.one.check(**check)
            self.assertEqual((answer.status, answer.headers.get("starling-lease")), (200, None), check)

    def test_an_application_that_reports_by_key_leaves_no_call_behind(self):
        for _ in range(50):
            self.assertIn("starling-lease", self.one.check(user="carol").headers)
            self.report(self.one, user="carol", tokens=10)
        self.wait_used(550, user="carol")
        self.assertEqual(self.one.counters(user="carol")[0]["running"], 0)
        self.assertEqual([item["code"] for item in self.one.advice() if item["code"].startswith("calls")], [])


if __name__ == "__main__":
    main()
