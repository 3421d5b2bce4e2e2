#!/usr/bin/env python3
"""The default admission at real nodes: exactly the limit passes, and a node that cannot confirm a request lets it pass
and says so."""

import itertools
import struct
import time

from harness import ClusterCase, main, wait_until
from harness.burst import together
from harness.grpc import (
    DATA,
    END_HEADERS,
    END_STREAM,
    HEADERS,
    RATE_LIMIT,
    GrpcClient,
    rate_limit_request,
)

# On three nodes this limit has no free part, so the first request of a caller needs a claim.
limit = 5
rules = f"""
rules:
  - {{name: fixed, match: {{fixed: "*"}}, limits: [{{requests: {limit}, per: 366d}}]}}
  - {{name: rolling, match: {{rolling: "*"}}, limits: [{{requests: {limit}, per: 1d}}], algorithm: rolling_window}}
  - {{name: bucket, match: {{bucket: "*"}}, limits: [{{requests: {limit}, per: 12h, burst: {limit}}}]}}
"""
# Each counter has a home of its own. With so many, a request practically always needs an answer of every peer.
rules += "".join(
    f'  - {{name: wide-{number}, match: {{wide: "*"}}, limits: [{{requests: 3, per: 366d}}]}}\n' for number in range(24)
)
sent_limit = {"starling-name": "plan", "starling-limit": f"{limit}/year"}
grpc_ok = b"\x08\x01"


def total(nodes, name, **labels):
    return sum(node.metrics().sum(name, **labels) for node in nodes)


def unconfirmed(*nodes):
    return total(nodes, "starling_unconfirmed_total")


def notes(node):
    return [item["code"] for item in node.advice()]


class ConfirmedCase(ClusterCase):
    def start(self, count, text=rules, **settings):
        """With the longest wait, 500 ms, so that a busy machine seldom makes a node give up."""
        return self.cluster(count, config=self.rules(text), strict_wait="5s", max_counters="10000", **settings)

    def sessions(self, nodes):
        return [self.enterContext(node.session()) for node in nodes * 10]


class Volleys(ConfirmedCase):
    def assert_exact(self, nodes, clients, passes):
        """`passes` asks once for a caller. Only volleys that the nodes have confirmed must be exact, and five must."""
        callers = map(str, itertools.count())

        def is_confirmed():
            caller, before = next(callers), unconfirmed(*nodes)
            passed = sum(together(lambda client: passes(client, caller), clients))
            excess_max = unconfirmed(*nodes) - before
            self.assertGreaterEqual(passed, limit)
            self.assertLessEqual(passed, limit + excess_max)
            return excess_max == 0

        for _ in range(5):
            wait_until("a volley in which no request passes unconfirmed", is_confirmed, 60)

    def assert_exact_by_http(self, key, **more):
        nodes = self.start(3)
        self.assert_exact(
            nodes, self.sessions(nodes), lambda client, caller: client.check(**{key: caller}, **more).status == 200
        )

    def test_exactly_a_fixed_limit_passes(self):
        self.assert_exact_by_http("fixed")

    def test_exactly_a_rolling_limit_passes(self):
        self.assert_exact_by_http("rolling")

    def test_exactly_the_burst_of_a_bucket_passes(self):
        self.assert_exact_by_http("bucket")

    def test_exactly_a_sent_limit_passes(self):
        self.assert_exact_by_http("user", **sent_limit)

    def test_exactly_the_limit_passes_by_grpc(self):
        def passes(client, caller):
            return client.call(RATE_LIMIT, rate_limit_request("default", fixed=caller)).startswith(grpc_ok)

        nodes = self.start(3)
        self.assert_exact(nodes, [self.enterContext(GrpcClient(node.address)) for node in nodes * 10], passes)


class Metrics(ConfirmedCase):
    def test_waits_under_default_rules_are_not_counted_as_strict(self):
        nodes, callers = self.start(3), itertools.count()

        def has_waited(node):
            self.assertEqual(node.check(wide=next(callers)).status, 200)
            return total([node], "starling_confirmation_waits_total") > 0

        for node in nodes:
            wait_until(f"a request to wait at {node.name}", lambda node=node: has_waited(node))
        self.assertGreater(total(nodes, "starling_confirmation_wait_seconds_total"), 0)
        for name in ("decisions_total", "waits_total", "wait_seconds_total", "unproved_total", "waiting_requests"):
            self.assertEqual(total(nodes, f"starling_strict_{name}"), 0, name)

    def test_a_single_node_confirms_without_waiting(self):
        (node,) = self.start(1)
        node.hit(limit, fixed="a")
        page = node.metrics()
        self.assertEqual(page.value("starling_confirming"), 1)
        self.assertEqual(page.value("starling_confirmation_waits_total"), 0)
        self.assertEqual(page.sum("starling_unconfirmed_total"), 0)

    def test_optimistic_rules_send_no_claims(self):
        def claims():
            return total(nodes, "starling_gossip_packets_total", kind="claim")

        nodes = self.start(3, "admission: optimistic" + rules)
        sessions = self.sessions(nodes)
        for key in ("fixed", "rolling", "bucket", "wide"):
            together(lambda client, key=key: client.check(**{key: "a"}), sessions)
        self.assertEqual(claims(), 0)
        self.assertEqual(total(nodes, "starling_confirmation_waits_total"), 0)
        self.assertEqual(unconfirmed(*nodes), 0)

        # A sent limit does not inherit from the file, so it shows that these nodes can claim.
        callers = itertools.count()
        wait_until("a claim for a sent limit", lambda: nodes[0].check(user=next(callers), **sent_limit) and claims())


class Batch(GrpcClient):
    def ask_together(self, *calls):
        """Sends (caller, more headers) in one write, so that the node reads all at once. Returns their streams."""
        frames, streams = b"", range(1, 2 * len(calls), 2)
        for stream, (caller, more) in zip(streams, calls, strict=True):
            head = {":method": "POST", ":scheme": "http", ":path": RATE_LIMIT, ":authority": "test"}
            head |= {"content-type": "application/grpc", "te": "trailers", **more}
            block = b"".join(
                bytes([0, len(name), *name.encode(), len(value), *value.encode()]) for name, value in head.items()
            )
            message = rate_limit_request("default", wide=caller)
            frames += self._frame(HEADERS, END_HEADERS, stream, block)
            frames += self._frame(DATA, END_STREAM, stream, struct.pack(">BI", 0, len(message)) + message)
        self._socket.sendall(frames)
        return streams

    def next_answered(self):
        """The stream whose answer begins next."""
        while True:
            kind, _, stream, _ = self._next_frame()
            if kind == HEADERS:
                return stream


class StoppedPeer(ConfirmedCase):
    def node_with_stopped_peer(self):
        """Heartbeats are slow, so that the peer stays a member."""
        node, peer = self.start(2, heartbeat_interval="5s")
        wait_until("the node to confirm", lambda: node.metrics().value("starling_confirming") == 1)
        peer.pause()
        self.addCleanup(peer.resume)
        return node, peer

    def test_the_limit_passes_and_the_node_reports_each_of_these_requests(self):
        node, peer = self.node_with_stopped_peer()
        self.assertNotIn("passed_unconfirmed", notes(node))
        passed = 0
        for caller, status in itertools.product("ab", (200, 200, 200, 429)):
            self.assertEqual(node.check(wide=caller).status, status)
            passed += status == 200
            self.assertEqual(unconfirmed(node), passed)
        self.assertGreaterEqual(node.metrics().value("starling_unconfirmed_total", reason="timeout"), 1)
        wait_until("the note", lambda: "passed_unconfirmed" in notes(node))
        self.assertIn("unconfirmed", self.starling("status", "--server", node.address).stdout)

        def passes_confirmed():
            before = unconfirmed(node)
            return node.check(wide=next(callers)).status == 200 and unconfirmed(node) == before

        callers = itertools.count()
        peer.resume()
        wait_until("a confirmed request", passes_confirmed, 60)

    def test_a_grpc_check_waits_for_half_of_its_deadline(self):
        node, _ = self.node_with_stopped_peer()
        with Batch(node.address) as client:
            began = time.monotonic()
            # The first waits 500 ms. The second overtakes it only if it waits for less than its whole deadline.
            _, hurried = client.ask_together(("a", {}), ("b", {"grpc-timeout": "600m"}))
            self.assertEqual(client.next_answered(), hurried)
            # A slow machine only lengthens the wait, so a lower bound holds everywhere.
            self.assertGreater(time.monotonic() - began, 0.25)


if __name__ == "__main__":
    main()
