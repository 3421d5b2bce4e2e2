#!/usr/bin/env python3
"""Tokens become money by the prices of the rules file, on every way of a report; and costs that do not arrive are told."""

import json
import socket

from harness import HTTP_PORT, ClusterCase, main, request, wait_equal, wait_until
from harness.grpc import RATE_LIMIT, GrpcClient, rate_limit_request

REPORT_PORT = 4292
RULES = """
domain: ai
rules:
  - {name: tokens, match: {user: "*"}, limits: [{tokens: 1M, per: 366d}], expected_cost: 1500}
  - {name: money, match: {user: "*"}, limits: [{usd: 25, per: 366d}], expected_cost: 0.01}
  - {name: team, match: {team: "*"}, limits: [{usd: 500, per: 366d}]}
"""
PRICES = """
prices:
  usd:
    org/x: {input: 2.50, cached_input: 0.25, output: 10}
    large*: {input: 20, output: 5}
"""
USAGE = "input_tokens=1200&cached_tokens=1000&output_tokens=300&model=org%2Fx"  # 1500 tokens, 3750 millionths


class Prices(ClusterCase):
    def start(self, text=RULES + PRICES, count=1):
        return self.cluster(count, config=self.rules(text), report_port=str(REPORT_PORT))

    def begin(self, node):
        return node.check(user="alice", team="red", hits=0).headers["Starling-Lease"]

    def report(self, node, query):
        return request(node.address, HTTP_PORT, f"/v1/report?{query}", method="POST")

    def call(self, node, query):
        return self.report(node, f"starling-lease={self.begin(node)}&{query}")

    def spent(self, node, **entries):
        return {each["rule"]: each["total"] for each in node.counters(**(entries or {"user": "alice", "team": "red"}))}

    def to_do(self, node):
        return {each["code"]: each["text"] for each in node.status()["advice_items"] if each["kind"] == "to_do"}

    def test_one_report_charges_tokens_and_money_for_user_and_team_on_every_way(self):
        first, second = self.start(count=2)

        def by_http(lease):
            answer = self.report(second, f"starling-lease={lease}&{USAGE}")
            self.assertEqual((answer.status, answer.headers["Content-Length"]), (200, "0"))

        def by_datagram(lease):
            with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as log:
                log.sendto(f"nginx: starling-lease={lease}&{USAGE}".encode(), (second.address, REPORT_PORT))

        def by_grpc(lease):
            with GrpcClient(second.address) as client:
                client.call(RATE_LIMIT, rate_limit_request("ai", **{"starling-lease": lease, "starling-usage": USAGE}))

        def by_json(lease):
            entries = [{"key": "starling-lease", "value": lease}, {"key": "starling-usage", "value": USAGE}]
            body = json.dumps({"domain": "ai", "descriptors": [{"entries": entries, "hitsAddend": 7}]})
            self.assertEqual(request(second.address, HTTP_PORT, "/json", method="POST", body=body).status, 200)

        def without_lease(_):
            self.assertEqual(self.report(second, f"user=alice&team=red&{USAGE}").status, 200)

        for count, way in enumerate((by_http, by_datagram, by_grpc, by_json, without_lease), start=1):
            way(self.begin(first))
            wait_equal(way.__name__, lambda: self.spent(first), {"tokens": 1500 * count, "money": 3750 * count, "team": 3750 * count})
        self.assertEqual(second.metrics().value("starling_costs_total", result="known"), 5)
        self.assertEqual(self.to_do(second), {})

    def test_reported_money_counts_as_it_is_and_a_repeated_lease_once(self):
        (node,) = self.start()
        lease = self.begin(node)
        for _ in range(2):
            self.report(node, f"starling-lease={lease}&tokens=10&usd=0.5&estimated=1")
        self.assertEqual(self.spent(node), {"tokens": 10, "money": 500000, "team": 500000})
        metrics = node.metrics()
        self.assertEqual((metrics.value("starling_estimated_costs_total"), metrics.value("starling_unpriced_costs_total")), (1, 0))

    def test_a_call_without_an_answer_costs_the_most_and_is_no_fault_of_the_prices(self):
        (node,) = self.start()
        self.call(node, "input_tokens=100&output_tokens=0&estimated=1")
        self.assertEqual((self.spent(node)["money"], self.to_do(node)), (100 * 20, {}))

    def test_an_unknown_model_costs_the_most_until_a_reload_gives_its_price(self):
        (node,) = self.start()
        self.call(node, "tokens=0")
        self.assertEqual(self.to_do(node), {})
        usage = "input_tokens=100&output_tokens=10&model=new%1B%0A{}"
        self.assertEqual(self.call(node, usage).status, 200)
        self.assertEqual(self.spent(node)["money"], 100 * 20 + 10 * 10)
        self.assertRegex(self.to_do(node)["model_unpriced"], r'"new\\[ -~]+\{\}"')
        self.assertNotIn("\x1b", node.wait_log("lacks their model"))
        self.assertEqual(node.metrics().value("starling_unpriced_costs_total"), 1)
        self.rules(RULES + PRICES + "    new*: {input: 1, output: 1}\n")
        wait_equal("no advice", lambda: self.to_do(node), {})
        self.call(node, usage)
        self.assertEqual(self.spent(node)["money"], 2100 + 110)
        self.assertRegex(self.starling("--server", node.address, "rules").stdout, r"org/x +usd +2.5 +0.25 +10 ")

    def test_without_a_lease_the_keys_of_rules_stay_keys(self):
        rule = "rules: [{name: r, match: {%s}, exact: true, limits: [{usd: 9, per: 366d}]}]"
        (node,) = self.start(rule % "user: '*'" + PRICES)
        self.report(node, f"user=a&{USAGE}&estimated=1")
        self.assertEqual(self.spent(node, user="a"), {"r": 3750})
        self.rules(rule % "model: '*', output_tokens: '*'" + PRICES)
        wait_until("the new rule", lambda: "model" in node.status()["rules"][0]["match"])
        self.report(node, "model=large&output_tokens=7&input_tokens=10")
        self.assertEqual(self.spent(node, model="large", output_tokens="7"), {"r": 200})

    def test_a_usage_that_envoy_sends_wrong_ends_the_call_and_is_told(self):
        (node,) = self.start()
        with GrpcClient(node.address) as client:
            client.call(RATE_LIMIT, rate_limit_request("ai", **{"starling-lease": self.begin(node), "starling-usage": "tokens=x"}))
        self.assertEqual(list(self.to_do(node)), ["reports_refused"])
        self.assertEqual(node.metrics().value("starling_calls_total", result="ended"), 1)

    def test_the_doctor_tells_when_most_costs_do_not_arrive(self):
        (node,) = self.start()
        for _ in range(50):
            self.call(node, "tokens=-")
        wait_equal("the advice", lambda: list(self.to_do(node)), ["costs_unknown"])
        self.assertEqual(self.starling("--server", node.address, "doctor").returncode, 3)
        self.assertEqual(node.metrics().value("starling_costs_total", result="unknown"), 50)
        for _ in range(25):
            self.call(node, "tokens=0")
        wait_equal("no advice", lambda: self.to_do(node), {})

    def test_tokens_without_prices_are_no_cost_in_money_unless_they_are_0(self):
        (node,) = self.start(RULES)
        self.call(node, "tokens=0")
        for _ in range(20):
            self.call(node, USAGE)
        wait_until("the advice", lambda: "20 of 21 calls" in self.to_do(node).get("costs_unknown", ""))
        self.assertIn("`prices` in usd", self.to_do(node)["costs_unknown"])
        self.assertEqual(self.spent(node)["tokens"], 30000)

    def test_calls_that_wait_for_no_cost_lack_none(self):
        (node,) = self.start("""rules: [{name: calls, match: {user: '*'}, at_once: 5, limits: [{requests: 99, per: 366d}]},
                                        {name: guessed, match: {user: '*'}, limits: [{tokens: 1M, per: 366d}]}]""")
        self.report(node, "starling-lease=" + node.check(user="alice", hits=50).headers["Starling-Lease"])
        metrics = node.metrics()
        self.assertEqual(metrics.value("starling_calls_total", result="ended"), 1)
        self.assertEqual(metrics.value("starling_costs_total", result="unknown"), 0)


if __name__ == "__main__":
    main()
