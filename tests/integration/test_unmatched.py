#!/usr/bin/env python3
"""Limits that miss those they are for: requests that no rule applies to, keys that nothing tells, clients that a proxy hides,
nodes with different rules. Each is counted, and told in status, log and metrics."""

import json

from harness import HTTP_PORT, ClusterCase, long_window, main, request, wait_equal, wait_until
from harness.grpc import RATE_LIMIT, GrpcClient, rate_limit_request

unmatched = "starling_unmatched_requests_total"


def advice_of(node):
    """code -> (kind, text), of all that is not about the machine"""
    return {item["code"]: (item["kind"], item["text"]) for item in node.advice()}


class Unmatched(ClusterCase):
    def limits(self, *rules, domain="default", file="rules.yaml"):
        """A rules file; each rule is a dict, and has a limit unless it says otherwise."""
        limit = {"limits": [{"requests": 1000, "per": long_window()[0]}]}
        return self.rules(json.dumps({"domain": domain, "rules": [
            {"name": f"rule-{number}", **({} if "unlimited" in rule else limit), **rule} for number, rule in enumerate(rules)]}), file)

    def counted(self, node):
        page = node.metrics()
        return {reason: page.value(unmatched, reason=reason) for reason in ("domain", "keys", "values")}

    def test_keys_that_no_rule_asks_for_are_told_until_a_rule_does(self):
        config = self.limits({"match": {"client_ip": "*", "path": "/login"}}, {"match": {"user": "*"}})
        node = self.node(1, config=config).wait_ready()
        self.assertEqual(advice_of(node), {})
        for _ in range(3):
            self.assertEqual(node.check(principal="hidden-value", path="/login").status, 200)
        kind, text = advice_of(node)["unmatched_keys"]
        self.assertEqual(kind, "to_do")
        self.assertIn("3 request(s) in the last 10 minutes matched no rule", text)
        self.assertIn("sent principal + path (domain default); rules of that domain need client_ip + path, user.", text)
        self.assertEqual(self.counted(node), {"domain": 0, "keys": 3, "values": 0})
        self.assertEqual(node.status()["decisions"]["unmatched"], {"domain": 0, "keys": 3, "values": 0})
        log = node.wait_log("requests matched no rule, so nothing limited them")
        self.assertNotIn("hidden-value", log + json.dumps(node.status()))
        shown = self.starling("status", "--server", node.address).stdout
        self.assertIn("1 thing to do", shown)
        self.assertIn("3 matched no rule", shown)
        self.assertIn("principal + path", shown)

        # What is meant is said by a rule; what was wrong is forgotten with the reload.
        self.limits({"match": {"user": "*"}}, {"match": {"principal": "*"}, "unlimited": True})
        wait_equal("reloads", lambda: node.status()["reloads"]["ok"], 1)
        node.check(principal="hidden-value", path="/login")
        self.assertEqual(list(advice_of(node)), ["rule_edited"])
        self.assertEqual(self.counted(node)["keys"], 3)

    def test_other_values_than_those_of_the_rules_are_a_note(self):
        node = self.node(1, config=self.limits({"match": {"path": "/login"}})).wait_ready()
        for path in ("/", "/search", "/login"):
            node.check(path=path)
        self.assertEqual({code: kind for code, (kind, _) in advice_of(node).items()}, {"unmatched_values": "note"})
        self.assertEqual(node.status()["verdict"], "healthy")
        self.assertEqual(self.counted(node), {"domain": 0, "keys": 0, "values": 2})
        self.assertNotIn("matched no rule", node.log())

    def test_a_domain_without_rules_is_told_by_every_protocol(self):
        node = self.node(1, config=self.limits({"match": {"user": "*"}}, domain="gateway")).wait_ready()
        with GrpcClient(node.address) as client:
            self.assertIsNotNone(client.call(RATE_LIMIT, rate_limit_request("gatway", user="alice")))
        body = json.dumps({"domain": "gatway", "descriptors": [{"entries": [{"key": "user", "value": "alice"}]}]})
        self.assertEqual(request(node.address, HTTP_PORT, "/json", "POST", body).status, 200)
        kind, text = advice_of(node)["unmatched_domain"]
        self.assertEqual(kind, "to_do")
        self.assertIn("2 request(s)", text)
        self.assertIn("they were for domain gatway; rules are for domain gateway.", text)

    def test_keys_of_clients_cannot_write_on_a_terminal_nor_fill_the_advice(self):
        node = self.node(1, config=self.limits({"match": {"user": "*"}})).wait_ready()
        with node.session() as session:
            for number in range(200):
                self.assertEqual(session.check(**{f"\x1b[2J{number}" + "k" * 1000: "v"}).status, 200)
        _, text = advice_of(node)["unmatched_keys"]
        self.assertIn("200 request(s)", text)
        self.assertIn("most sent \\u001b[2J", text)
        self.assertLess(len(text), 1000)
        self.assertNotIn("\x1b", node.wait_log("matched no rule"))

    def test_a_key_that_attributes_lack_is_told_at_the_start_and_dropped_when_a_request_brings_it(self):
        config = self.limits({"name": "each", "match": {"client_ip": "*"}}, {"name": "gold", "match": {"plan": "gold"}})
        node = self.node(1, config=config, attributes="client_ip").wait_ready()
        node.wait_log("rules use keys that --attributes does not have: plan (rule gold)")
        self.assertEqual(advice_of(node)["untold_keys"][0], "note")
        node.hit(100)
        self.assertEqual(advice_of(node)["untold_keys"][0], "to_do")
        node.check(plan="silver")
        self.assertEqual({code: kind for code, (kind, _) in advice_of(node).items() if code != "one_private_address"}, {"rule_never_matched": "note"})

        self.limits({"name": "each", "match": {"client_ip": "*"}}, {"name": "late", "match": {"tenant": "*"}})
        node.wait_log("does not have: tenant (rule late)")
        self.assertIn("tenant (rule late)", advice_of(node)["untold_keys"][1])

    def test_a_proxy_that_hides_its_clients_is_told(self):
        config = self.limits({"match": {"client_ip": "*"}})
        node = self.node(1, config=config, attributes="client_ip").wait_ready()
        forwarded = {"X-Forwarded-For": "10.0.0.1"}
        for _ in range(4):
            self.assertEqual(request(node.address, HTTP_PORT, "/v1/check", headers=forwarded).status, 200)
        self.assertEqual(node.metrics().value("starling_forwarded_ignored_total"), 4)
        wait_until("advice", lambda: "forwarded_ignored" in advice_of(node))  # front ends are looked at once a second
        self.assertIn("4 check(s) in the last 10 minutes had an X-Forwarded-For header, but --trusted-hops is 0",
                      advice_of(node)["forwarded_ignored"][1])
        node.wait_log("checks had an X-Forwarded-For header, but --trusted-hops is 0")

        behind = self.node(2, config=config, attributes="client_ip", trusted_hops=1).wait_ready()
        request(behind.address, HTTP_PORT, "/v1/check", headers=forwarded)
        self.assertEqual(behind.metrics().value("starling_forwarded_ignored_total"), 0)

    def test_nodes_whose_rules_differ_in_a_name_say_so_until_they_are_the_same(self):
        one = self.limits({"name": "each", "match": {"user": "*"}})
        other = self.limits({"name": "every", "match": {"user": "*"}}, file="other.yaml")
        nodes = [self.node(number, config=config, neighborhood_host=self.neighborhood(2)) for number, config in ((1, one), (2, other))]
        self.wait_together(nodes)
        for node, peer in (nodes, reversed(nodes)):
            wait_equal(f"peers of {node.name} with other rules",
                       lambda node=node: node.metrics().value("starling_peers_with_other_rules"), 1)
            (seen,) = node.peers()
            self.assertIs(seen["rules_differ"], True)
            self.assertEqual(seen["rules_digest"], peer.status()["rules_digest"])
            wait_until("a look at the peers", lambda node=node: node.status()["rules_differ_ms"] is not None)
            self.assertNotIn("rules_differ", advice_of(node))  # new rules take a while to reach every node
        shown = self.starling("peers", "--server", nodes[0].address).stdout
        self.assertIn("rules differ from those of n1: n2", shown)
        self.assertIn("different", self.starling("peers", "-o", "wide", "--server", nodes[0].address).stdout)

        self.limits({"name": "each", "match": {"user": "*"}}, file="other.yaml")
        for node in nodes:
            wait_equal(f"peers of {node.name} with other rules",
                       lambda node=node: node.metrics().value("starling_peers_with_other_rules"), 0)
            wait_equal("the difference", lambda node=node: node.status()["rules_differ_ms"], None)
            self.assertIs(node.peers()[0]["rules_differ"], False)

    def test_without_attributes_the_gateway_tells_all_keys(self):
        node = self.node(1, config=self.limits({"match": {"plan": "gold"}})).wait_ready()
        self.assertEqual(advice_of(node), {})
        self.assertNotIn("--attributes does not have", node.wait_log())


if __name__ == "__main__":
    main()
