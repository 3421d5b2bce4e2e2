#!/usr/bin/env python3
"""A real Envoy holds callers to a budget of tokens, with the token-budget.yaml of version 0.2.0, whose reports need no lease.
test_models.py has today's file.

Envoy asks twice: with 0 hits before the call, and with the cost when the stream has ended. What Envoy 1.40 reports at the end,
by that file (the cost is a header of the response):

    the call was answered, with whatever status      the cost, once
    the client left while the response came          the cost, once
    the client left before the response's headers    nothing: nobody knows the cost
    the app closed the connection without an answer  nothing
    the call was denied                              nothing; but a fixed `number` instead of a `format` is reported here, too
"""

import collections
import pathlib
import re
import socket
import threading
import time

from envoy_proxy import EnvoyCase, examples, gateway_port, need_envoy, replaced
from harness import main, patience, wait_equal, wait_until
from model import Model

released = pathlib.Path(__file__).resolve().parent / "released/token-budget.yaml"
month_s, year_s = 30 * 86400, 365 * 86400
alice, bob = {"X-Api-Key": "alice"}, {"X-Api-Key": "bob"}
shipped_limits = "[{tokens: 100000, per: 1m}, {tokens: 2000000, per: 1d}]"
about_calls = r"\n    (expected_cost|at_once|lease): .*"  # test_calls.py has these
two_limits = "[{requests: 1000, per: 30d}, {requests: 5000, per: 365d}]"


class TokenBudget(EnvoyCase):
    def start(self, limits, nodes_count=1, config=None):
        rules = re.sub(about_calls, "", (examples / "token-budget-rules.yaml").read_text(encoding="utf-8"))
        nodes = self.cluster(nodes_count, config=self.rules(replaced(rules, shipped_limits, limits, 1)), headers="ietf")
        model = Model(self.subnet.host(101))
        self.addCleanup(model.close)
        return nodes, model, self.envoy(config or self.example(released), nodes)

    def costing(self, cost):
        return replaced(self.example(released), 'format: "%RESP(x-tokens)%"', cost, 1)

    def wait_spent(self, nodes, tokens, windows_s=(month_s, year_s), principal="alice"):
        """Until every node has counted `tokens` in each limit."""
        for node in nodes:
            wait_equal(f"what {principal} has spent on {node.name}",
                       lambda: {each["window_s"]: each["total"] for each in node.counters(principal=principal)},
                       dict.fromkeys(windows_s, tokens))

    def questions_count(self, nodes):
        """How often the nodes were asked by gRPC, reports included, health checks not."""
        return sum(node.metrics().sum("starling_requests_total", protocol="grpc") for node in nodes)

    # --- calls one after the other, and at once

    def spend_one_after_the_other(self, nodes_count):
        nodes, model, envoy = self.start(two_limits, nodes_count)
        for number in range(4):
            answer = envoy.get("/?tokens=300", alice)
            self.assertEqual((answer.status, answer.headers["x-ratelimit-remaining"]), (200, str(1000 - 300 * number)))
            self.wait_spent(nodes, 300 * (number + 1))
        for _ in range(2 * nodes_count):  # whichever node is asked
            denied = envoy.get("/?tokens=300", alice)
            self.assertEqual((denied.status, denied.headers["x-ratelimit-remaining"]), (429, "0"))
            self.assertGreaterEqual(int(denied.headers["retry-after"]), 1)
        self.assertEqual(model.calls_count, 4)
        self.assertEqual(envoy.get("/?tokens=1", bob).status, 200)
        self.wait_spent(nodes, 1, principal="bob")
        self.wait_spent(nodes, 1200)
        return nodes

    def test_one_node_holds_a_budget(self):
        self.spend_one_after_the_other(1)

    def test_three_nodes_hold_one_budget(self):
        self.spend_one_after_the_other(3)

    def spend_at_once(self, nodes_count):
        """All calls begin while nothing is spent, so all pass. From the fourth on reports do not fit the smaller limit. They count
        all the same, in both."""
        nodes, model, envoy = self.start(two_limits, nodes_count)
        statuses = []
        calls = [threading.Thread(target=lambda: statuses.append(envoy.get("/hold?tokens=300", alice).status)) for _ in range(9)]
        for call in calls:
            call.start()
        wait_until("every call to reach the app", lambda: model.held_count == 9)
        model.release()
        for call in calls:
            call.join()
        self.assertEqual(statuses, [200] * 9)
        self.wait_spent(nodes, 2700)
        self.assertEqual([envoy.get("/?tokens=300", alice).status for _ in range(2 * nodes_count)], [429] * 2 * nodes_count)

    def test_one_node_counts_every_call_of_many_at_once(self):
        self.spend_at_once(1)

    def test_three_nodes_count_every_call_of_many_at_once(self):
        self.spend_at_once(3)

    def test_the_short_budget_comes_back_until_the_long_one_is_used_up(self):
        (node,), _, envoy = self.start("[{requests: 1000, per: 2s}, {requests: 2500, per: 365d}]")
        passed = collections.Counter()  # by the short window in which the node was asked

        def spent():
            return next((each["total"] for each in node.counters(principal="alice") if each["window_s"] == year_s), 0)

        def call():
            window = time.time() // 2
            status = envoy.get("/?tokens=300", alice).status
            if status == 200:
                wait_equal("the report's count", spent, 300 * (passed.total() + 1))
                passed[window if window == time.time() // 2 else None] += 1
            return status

        wait_until("the long budget to be used up", lambda: call() == 429 and spent() >= 2500)
        self.assertEqual(spent(), 2700)
        self.assertLessEqual(max(count for window, count in passed.items() if window), 4)
        self.assertGreater(len(passed), 2)
        ended = time.time() // 2
        wait_until("the next short window", lambda: time.time() // 2 > ended)
        denied = envoy.get("/?tokens=300", alice)
        self.assertEqual(denied.status, 429)
        self.assertGreater(int(denied.headers["retry-after"]), 2)

    # --- what Envoy reports of calls that do not end well

    def leave(self, envoy, target, when):
        """A client that asks, and hangs up as soon as `when` is true."""
        with socket.create_connection((envoy.address, gateway_port)) as client:
            client.sendall(f"GET {target} HTTP/1.1\r\nHost: a\r\nX-Api-Key: alice\r\n\r\n".encode())
            wait_until("the moment to leave", lambda: when(client))

    def test_a_call_that_is_cut_off_costs_what_its_response_said(self):
        nodes, model, envoy = self.start(two_limits)
        self.leave(envoy, "/stream?tokens=300", lambda client: b"x-tokens" in client.recv(4096))
        self.wait_spent(nodes, 300)
        self.leave(envoy, "/hold?tokens=300", lambda _: model.held_count == 2)
        self.assertEqual(envoy.get("/reset", alice).status, 503)
        self.assertEqual(envoy.get("/?tokens=500&status=500", alice).status, 500)
        self.wait_spent(nodes, 800)
        self.assertEqual(self.questions_count(nodes), 4 + 2)  # two of the four calls had no cost to report

    def test_a_denied_call_costs_nothing(self):
        nodes, _, envoy = self.start(two_limits)
        self.assertEqual(envoy.get("/?tokens=1000", alice).status, 200)
        self.wait_spent(nodes, 1000)
        self.assertEqual([envoy.get("/?tokens=1000", alice).status for _ in range(5)], [429] * 5)
        self.assertEqual(envoy.get("/?tokens=7", bob).status, 200)  # whose report comes after any of the others
        self.wait_spent(nodes, 7, principal="bob")
        self.assertEqual(self.questions_count(nodes), 2 + 5 + 2)
        self.wait_spent(nodes, 1000)

    def test_a_denied_call_costs_a_fixed_number(self):
        nodes, _, envoy = self.start(two_limits, config=self.costing("number: 500"))
        for spent, status in ((500, 200), (1000, 200), (1500, 429), (2000, 429)):
            self.assertEqual(envoy.get("/?tokens=1", alice).status, status)
            self.wait_spent(nodes, spent)

    def test_what_an_estimate_was_too_high_is_given_back(self):
        """Here X-Tokens is what the call did not use."""
        config = replaced(self.costing('format: "%RESP(x-tokens)%", is_negative_hits: true'),
                          "x-api-key, descriptor_key: principal}}]\n                                  hits_addend: {number: 0}",
                          "x-api-key, descriptor_key: principal}}]\n                                  hits_addend: {number: 500}", 1)
        nodes, _, envoy = self.start("[{requests: 1000, per: 30d}]", 3, config)

        def left(node):
            return node.check(principal="alice", hits=0).headers["RateLimit"].split("r=")[1].split(";")[0]

        for calls in range(1, 4):
            self.assertEqual(envoy.get("/?tokens=300", alice).status, 200)
            for node in nodes:
                wait_equal(f"what {node.name} says is left", lambda node=node: left(node), str(1000 - 200 * calls))
        self.assertEqual(envoy.get("/?tokens=300", alice).status, 429)

    def test_a_budget_of_bytes(self):
        nodes, _, envoy = self.start("[{requests: 10, per: 30d}]", config=self.costing('format: "%BYTES_SENT%"'))
        for spent in (7, 14):  # by the length of the body
            self.assertEqual(envoy.get("/?tokens=1", alice).status, 200)
            self.wait_spent(nodes, spent, windows_s=(month_s,))
        self.assertEqual(envoy.get("/?tokens=1", alice).status, 429)

    def test_a_call_without_a_key_does_not_reach_the_app(self):
        _, model, envoy = self.start(two_limits)
        self.assertEqual([envoy.get("/?tokens=1", headers).status for headers in ({}, {"X-Api-Key": ""})], [401, 401])
        self.assertEqual(model.calls_count, 0)


if __name__ == "__main__":
    need_envoy()
    main()
