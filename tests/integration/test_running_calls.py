#!/usr/bin/env python3
"""Calls that run and cost something, at real nodes: by HTTP, and by datagrams as access logs are sent."""

import socket
import time

from harness import HTTP_PORT, ClusterCase, main, request, wait_equal, wait_until

REPORT_PORT = 4292
calls = """
rules:
  - name: calls
    match: {user: "*"}
    at_once: 2
    limits: [{tokens: 10000, per: 30d}]
    expected_cost: 2000
    lease: 5s
  - name: money
    match: {user: "*"}
    limits: [{usd: 1, per: 30d}]
    expected_cost: 0.01
    lease: 5s
  - name: requests
    match: {user: "*"}
    limits: [{requests: 1000, per: 30d}]
"""


class Calls(ClusterCase):
    def start(self, count=1, **settings):
        return self.cluster(count, config=self.rules(calls), report_port=str(REPORT_PORT),
                            report_listen=f"unix:{self.directory / 'report.sock'}" if count == 1 else "", **settings)

    def begin(self, node, user="alice", **entries):
        answer = node.check(user=user, **entries)
        self.assertEqual(answer.status, 200, answer)
        return answer.headers["Starling-Lease"]

    def report(self, node, query, method="POST"):
        return request(node.address, HTTP_PORT, f"/v1/report?{query}", method=method)

    def spent(self, node, user="alice"):
        return {each["rule"]: each["total"] for each in node.counters(user=user)}

    def running(self, node):
        """The calls that the limit `at_once` counts."""
        return sum(each["running"] for each in node.get("/v1/counters?user=alice").json()["at_once"])

    def test_a_lease_frees_its_place_and_counts_its_costs_at_any_node(self):
        nodes = self.start(3)
        first, second = self.begin(nodes[0]), self.begin(nodes[0])
        for node in nodes:
            # A check could overtake the gossip, and would then begin a third call.
            wait_equal(f"the calls on {node.name}", lambda node=node: self.running(node), 2)
            self.assertEqual(node.check(user="alice").status, 429)
        denied = nodes[1].check(user="alice")
        self.assertEqual((denied.headers["Retry-After"], denied.headers["Starling-Lease"]), ("1", None))
        self.assertEqual(denied.json()["message"], "rate limit exceeded: 2 calls at the same time")
        self.assertEqual(self.report(nodes[1], f"starling-lease={first}&tokens=700&usd=0.0042").status, 200)
        wait_until("a free place", lambda: nodes[2].check(user="alice").status == 200)
        for node in nodes:
            wait_equal(f"the costs on {node.name}", lambda node=node: self.spent(node), {"calls": 700, "money": 4200, "requests": 3})
            self.assertEqual(self.report(node, f"starling-lease={first}&tokens=700").status, 200)  # said again: changes nothing
        self.assertEqual(self.report(nodes[2], f"starling-lease={second}&hits=-").status, 200)  # cut off: the cost is not known
        time.sleep(0.6)  # counts are told every 0.5 s
        self.assertEqual(self.spent(nodes[0]), {"calls": 700, "money": 4200, "requests": 3})

    def test_lines_of_access_logs_end_calls(self):
        (node,) = self.start()
        datagrams = {"udp": (socket.AF_INET, (node.address, REPORT_PORT)),
                     "unix": (socket.AF_UNIX, str(self.directory / "report.sock"))}
        for number, (family, address) in enumerate(datagrams.values(), start=1):
            lease = self.begin(node)
            with socket.socket(family, socket.SOCK_DGRAM) as log:
                log.sendto(f"<190>Dec 21 17:13:53 nginx: starling-lease={lease}&tokens=300".encode(), address)
                log.sendto(b"GET / HTTP/1.1 200", address)
            wait_equal("the costs", lambda: self.spent(node)["calls"], 300 * number)
        wait_equal("reports that make no sense", lambda: self.codes(node), ["reports_refused"])

    def test_notices_of_haproxy_are_no_unreadable_reports(self):
        (node,) = self.start()
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as log:
            for line in ("Proxy gateway stopped (cumulated conns: FE: 1, BE: 0).", "starling: no node answers",
                         "Lua function 'starling': aborting Lua processing on expired timeout.",
                         f"starling: starling-lease={self.begin(node)}&tokens=300"):
                log.sendto(line.encode(), (node.address, REPORT_PORT))
        wait_equal("the costs", lambda: self.spent(node).get("calls"), 300)
        self.assertEqual(self.codes(node), [])

    def codes(self, node):
        return [each["code"] for each in node.status()["advice_items"] if each["kind"] == "to_do"]

    def test_an_end_that_nobody_reports_is_told(self):
        (node,) = self.start()
        self.begin(node)
        self.begin(node)
        self.assertEqual(node.check(user="alice").status, 429)
        wait_until("both leases to be over", lambda: node.check(user="alice").status == 200)
        wait_equal("the advice", lambda: self.codes(node), ["calls_unended"])
        self.assertRegex(str(node.advice()), "Caddy, Traefik.* cannot report.*`count_statuses`")
        self.assertEqual(node.metrics().value("starling_calls_total", result="expired"), 2)

    def test_reports_that_make_no_sense_are_refused_with_a_reason(self):
        (node,) = self.start()
        lease = self.begin(node)
        for query, reason in {
            f"starling-lease={lease}x": "starling-lease: expected a lease of this cluster, the header Starling-Lease of a check",
            f"starling-lease={lease}&user=alice": "expected starling-lease, `hits` or a unit such as `tokens` or `usd`, found \"user\"",
            f"starling-lease={lease}&tokens=many": "tokens: expected a whole number of at most 100000000000000, found \"many\"",
        }.items():
            answer = self.report(node, query)
            self.assertEqual(answer.status, 400)
            self.assertTrue(answer.json()["message"].startswith(reason), answer.json())
        self.assertEqual(self.report(node, f"starling-lease={lease}", method="GET").status, 405)
        self.assertEqual(self.report(node, "starling-lease=").status, 200)  # a call that had none
        self.assertEqual(self.report(node, f"starling-lease={lease}&tokens=1").status, 200)

    def test_running_calls_hold_back_what_they_will_probably_cost(self):
        text = calls.replace("at_once: 2", "at_once: 100")
        (node,) = self.cluster(1, config=self.rules(text))
        leases = []
        wait_until("the budget to be held", lambda: not self.try_call(node, leases))
        self.assertEqual(len(leases), 5)
        verdict = node.check(user="alice", explain=1).json()["limits"][0]
        self.assertEqual((verdict["denial"], verdict["held"], verdict["unit"]), ("in_flight", 10000, "tokens"))
        for lease in leases:
            self.report(node, f"starling-lease={lease}&tokens=100")
        self.assertTrue(self.try_call(node, leases))

    def try_call(self, node, leases):
        answer = node.check(user="alice")
        if answer.status == 200:
            leases.append(answer.headers["Starling-Lease"])
        return answer.status == 200


if __name__ == "__main__":
    main()
