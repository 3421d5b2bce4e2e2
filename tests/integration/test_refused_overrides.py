#!/usr/bin/env python3
"""An override that would reach everybody or nobody by mistake is refused, and one that reaches its caller is not."""

import json

from harness import ADMIN_PORT, ClusterCase, main, request

RULES = """rules:
  - {name: plan, match: {customer: "*"}, limits: [{requests: 100, per: year}]}
  - {name: address, match: {client_ip: "*"}, limits: [{requests: 100, per: year}]}
  - {name: total, match: {site: shop}, limits: [{requests: 100, per: year}]}
"""
SINGLE, BATCH = "/v1/overrides", "/v1/overrides/batch"


def limit_of(rule, **match):
    return {"kind": "limits", "rule": rule, "match": match, "limits": [{"requests": 0, "per": "year"}]}


class RefusedOverrides(ClusterCase):
    def setUp(self):
        super().setUp()
        self.one = self.node(1, config=self.rules(RULES)).wait_ready()

    def put(self, target, *entries):
        body = {"overrides": entries} if target == BATCH else entries[0]
        headers = {"Content-Type": "application/json"}
        return request(self.one.address, ADMIN_PORT, target, "PUT", json.dumps(body), headers)

    def stored_count(self):
        return len(self.one.get(SINGLE).json()["overrides"])

    def test_a_batch_without_its_customer_changes_nothing_and_names_the_route_for_a_whole_rule(self):
        refused = self.put(BATCH, limit_of("plan", customer="acme"), limit_of("plan"))
        self.assertEqual(refused.status, 400)
        self.assertRegex(refused.json()["message"], "^entry 2: its match is empty.* PUT /v1/overrides ")
        self.assertEqual(self.stored_count(), 0)

        self.assertEqual(self.put(SINGLE, limit_of("plan")).status, 200)
        self.assertEqual(self.one.check(customer="other").status, 429)

    def test_lists_ranges_and_networks_without_a_key_are_refused_on_both_routes(self):
        for entry, reason in (
            (limit_of("address", client_ip="192.0.2.1,192.0.2.2"), "list or range"),
            ({"kind": "ignoring", "match": {"client_ip": "192.0.2.1-192.0.2.9"}}, "list or range"),
            ({"kind": "enforcing", "principal": "192.0.2.1, 192.0.2.2"}, "list or range"),
            ({"kind": "ignoring", "principal": "10.0.0.0/8"}, "write KEY=NETWORK"),
            ({"kind": "blocking", "match": {"client_ip": "192.0.2.1,192.0.2.2"}}, "list or range"),
            ({"kind": "blocking", "principal": "10.0.0.0/8"}, "write KEY=NETWORK"),
        ):
            for target in (SINGLE, BATCH):
                refused = self.put(target, entry)
                self.assertEqual(refused.status, 400, (target, entry))
                self.assertIn(reason, refused.json()["message"])
        self.assertEqual(self.stored_count(), 0)

    def test_a_doubtful_block_is_refused_alone_but_does_not_hold_up_the_other_blocks_of_a_batch(self):
        matches = ({"user": "eve "}, {"user": ""}, {"client_ip": "192.0.2.7:443"}, {"xff": "192.0.2.7, 192.0.2.8"})
        doubtful = [{"kind": "blocking", "match": match} for match in matches]
        self.assertEqual([self.put(SINGLE, entry).status for entry in doubtful], [400] * 4)

        answer = self.put(BATCH, {"kind": "blocking", "match": {"customer": "mallory"}}, *doubtful)
        self.assertEqual(answer.status, 200, answer)
        self.assertEqual([bool(each.get("doubt")) for each in answer.json()["overrides"]], [False] + [True] * 4)
        self.assertEqual(self.one.check(customer="mallory").status, 429)

    def test_what_can_reach_a_caller_is_stored(self):
        entries = (
            limit_of("total"),
            limit_of("later"),
            limit_of("plan", customer=" padded"),
            limit_of("plan", customer="192.0.2.1, 192.0.2.2"),
            limit_of("address", client_ip="10.0.0.0/8"),
            {"kind": "learning", "rule": "later", "learning": True},
            {"kind": "ignoring", "principal": "192.0.2.1"},
        )
        self.assertEqual(self.put(BATCH, *entries).status, 200)
        self.assertEqual(self.stored_count(), len(entries))
        for caller in ({"site": "shop"}, {"customer": " padded"}, {"customer": "192.0.2.1, 192.0.2.2"}):
            self.assertEqual(self.one.check(**caller).status, 429, caller)

    def test_a_load_refuses_a_new_network_without_a_key_but_takes_it_from_a_saved_list(self):
        entry = {"kind": "ignoring", "principal": "10.0.0.0/8"}

        def load(entry):
            file = self.rules(json.dumps([entry]), "list.json")
            return self.starling("override", "load", file, "--server", self.one.address)

        self.assertIn("write KEY=NETWORK", load(entry).stderr)
        self.assertEqual(self.stored_count(), 0)
        self.assertEqual(load(entry | {"set_at": "2026-01-01T00:00:00Z"}).returncode, 0)
        self.assertEqual(self.stored_count(), 1)

        removed = self.starling("ignore", "remove", "10.0.0.0/8", "--server", self.one.address)
        self.assertEqual((removed.returncode, self.stored_count()), (0, 0))


if __name__ == "__main__":
    main()
