#!/usr/bin/env python3
"""Costs that are known only after the response: a question with 0 hits before a call, a report of its cost after it."""

import json
import struct

from harness import (
    ADMIN_PORT,
    HTTP_PORT,
    ClusterCase,
    long_window,
    main,
    request,
    wait_equal,
    wait_until,
)
from harness.grpc import GrpcClient, rate_limit_request

kuadrant = "/kuadrant.service.ratelimit.v1.RateLimitService/"


class Reports(ClusterCase):
    def tokens(self, limit=1000):
        return self.rules(f"""
rules:
  - name: tokens
    match: {{user: "*"}}
    limits: [{{requests: {limit}, per: {long_window()[0]}}}]
""")

    def ask(self, node, hits=0, user="alice", **more):
        return request(node.address, HTTP_PORT, f"/v1/check?user={user}&hits={hits}", **more)

    def report(self, node, hits, user="alice", method="POST"):
        return request(node.address, HTTP_PORT, f"/v1/report?user={user}&hits={hits}", method=method)

    def used(self, node, user="alice"):
        limits = json.loads(request(node.address, HTTP_PORT, f"/v1/check?user={user}&hits=0&explain=1").body)["limits"]
        return limits[0]["used"]

    def test_calls_end_when_what_they_cost_has_used_the_limit_up(self):
        node = self.node(1, config=self.tokens()).wait_ready()
        calls = 0
        while calls < 20 and self.ask(node).status == 200:
            calls += 1
            self.assertEqual(self.report(node, 300).status, 200)
        self.assertEqual(calls, 4)
        self.assertEqual(self.used(node), 1200)
        denied = self.ask(node)
        self.assertEqual(denied.status, 429)
        self.assertIn("Retry-After", denied.headers)

    def test_a_report_is_no_denial_and_says_what_is_left(self):
        node = self.node(1, config=self.tokens()).wait_ready()
        self.assertEqual(self.report(node, 300).headers["X-RateLimit-Remaining"], "700")
        above = self.report(node, 800)
        self.assertEqual((above.status, above.headers["X-RateLimit-Remaining"]), (200, "0"))
        self.assertNotIn("Retry-After", above.headers)
        self.report(node, 0)
        page = node.metrics()
        verdicts = {result: page.value("starling_verdicts_total", result=result) for result in ("allowed", "denied", "exceeded")}
        self.assertEqual(verdicts, {"allowed": 0, "denied": 0, "exceeded": 1})
        self.assertEqual({result: page.sum("starling_decisions_total", result=result) for result in verdicts}, verdicts)
        row = json.loads(request(node.address, ADMIN_PORT, "/v1/top?by=hits").body)["rows"][0]
        self.assertEqual((row["used"], row["denied_here"], row["exceeded_here"]), (1100, 0, 800))

    def test_only_post_reports(self):
        node = self.node(1, config=self.tokens()).wait_ready()
        for method in ("GET", "PUT"):
            refused = self.report(node, 5, method=method)
            self.assertEqual((refused.status, refused.headers["Allow"]), (405, "POST"))
        self.assertEqual(self.report(node, "many").status, 400)
        self.assertEqual(self.used(node), 0)

    def test_another_node_denies_once_a_report_has_used_the_limit_up(self):
        a, b = self.cluster(2, config=self.tokens())
        self.assertEqual(self.ask(b).status, 200)
        self.report(a, 1500)
        wait_until("the other node denies", lambda: self.ask(b).status == 429)
        self.report(b, 500)
        for node in (a, b):
            wait_equal(f"the count of {node.name}", lambda node=node: self.used(node), 2000)

    def test_hits_are_given_back_at_any_node(self):
        a, b = self.cluster(2, config=self.tokens())
        self.report(a, 1000)
        wait_until("the other node denies", lambda: self.ask(b).status == 429)
        refund = self.report(b, -400)
        self.assertEqual((refund.status, refund.headers["X-RateLimit-Remaining"]), (200, "400"))
        for node in (a, b):
            wait_equal(f"what {node.name} takes as used", lambda node=node: self.used(node), 600)
        self.assertEqual(self.ask(a).status, 200)
        self.report(a, -5000)
        for node in (a, b):
            wait_equal(f"what {node.name} takes as used", lambda node=node: self.used(node), 0)

    def test_a_question_gives_nothing_back(self):
        node = self.node(1, config=self.tokens()).wait_ready()
        self.report(node, 300)
        refused = self.ask(node, hits=-5)
        self.assertEqual(refused.status, 400)
        self.assertIn("to give hits back, use POST /v1/report", refused.body.decode())
        self.assertEqual(self.used(node), 300)

    def test_a_cost_that_never_fits_has_no_retry_after(self):
        node = self.node(1, config=self.tokens(5)).wait_ready()
        denied = self.ask(node, hits=10)
        self.assertEqual(denied.status, 429)
        self.assertNotIn("Retry-After", denied.headers)
        self.assertIn("a cost of 10 is more than the limit allows", denied.body.decode())

    def test_kuadrants_methods(self):
        node = self.node(1, config=self.tokens()).wait_ready()
        question = rate_limit_request("default", user="alice")
        over_limit, ok = b"\x08\x02", b"\x08\x01"
        with GrpcClient(node.address) as client:
            for _ in range(3):
                self.assertTrue(client.call(kuadrant + "CheckRateLimit", question).startswith(ok))
            self.assertEqual(self.used(node), 0)
            hits = b"\x18" + struct.pack("BB", 0xE8, 0x0A)  # hits_addend: 1384
            self.assertTrue(client.call(kuadrant + "Report", question + hits).startswith(ok))
            self.assertEqual(self.used(node), 1384)
            self.assertTrue(client.call(kuadrant + "Report", question).startswith(ok))
            self.assertEqual(self.used(node), 1385)
            self.assertTrue(client.call(kuadrant + "CheckRateLimit", question).startswith(over_limit))


if __name__ == "__main__":
    main()
