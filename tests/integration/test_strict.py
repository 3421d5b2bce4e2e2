#!/usr/bin/env python3
"""`admission: strict` at real nodes: exactly the limit passes, and every front end can answer later."""

import collections
import http.client
import itertools
import json
import signal
import socket
import struct

from harness import (
    HTTP_PORT,
    ClusterCase,
    binary,
    main,
    patience,
    wait_equal,
    wait_until,
)
from harness.burst import together
from harness.certificates import Authority
from harness.grpc import RATE_LIMIT, GrpcClient, rate_limit_request

# On three nodes these limits have no free part, so the first request of a caller waits.
rules = """
admission: strict
rules:
  - {name: login, match: {user: "*"}, limits: [{requests: 5, per: 366d}]}
  - {name: code, match: {code: "*"}, limits: [{requests: 1, per: 366d}], when_isolated: deny}
  - {name: export, match: {export: "*"}, at_once: 2}
  - {name: page, match: {page: "*"}, limits: [{requests: 100000, per: 366d}], admission: optimistic}
"""
grpc_ok, grpc_over_limit = b"\x08\x01", b"\x08\x02"
Response = collections.namedtuple("Response", "status headers body")


def check(query, path="/v1/check", header=""):
    return f"GET {path}?{query} HTTP/1.1\r\nHost: a\r\n{header}\r\n".encode()


def json_body(user):
    return json.dumps({"domain": "default", "descriptors": [{"entries": [{"key": "user", "value": user}]}]})


def advice(node):
    return [item["code"] for item in node.advice()]


def limits(responses):
    return [each.headers["X-RateLimit-Limit"] for each in responses]


class Pipeline:
    def __init__(self, node, tls=None):
        self.socket = socket.create_connection((node.address, HTTP_PORT), timeout=30 * patience())
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname=node.address)
        self.input = self.socket.makefile("rb")

    def send(self, *requests):
        self.socket.sendall(b"".join(requests))
        return self

    def read(self):
        status = int(self.input.readline().split()[1])
        headers = http.client.parse_headers(self.input)
        return Response(status, headers, self.input.read(int(headers.get("Content-Length", 0))))

    def take(self, count):
        return [self.read() for _ in range(count)]

    def reset(self):
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.close()

    def close(self):
        self.input.close()
        self.socket.close()


class StrictCase(ClusterCase):
    def start(self, **settings):
        """With the longest wait, so that a busy machine makes no peer silent."""
        return self.cluster(3, **{"config": self.rules(rules), "strict_wait": "5s", "max_counters": "10000", **settings})

    def pipeline(self, node, tls=None):
        made = Pipeline(node, tls)
        self.addCleanup(made.close)
        return made

    def wait_metric(self, node, name, value):
        wait_equal(name, lambda: node.metrics().value(f"starling_strict_{name}"), value)


class Bursts(StrictCase):
    def assert_exact(self, nodes, protocol, clients, ask, codes=("200", "429")):
        """`ask` returns the codes of its answers, 60 for all clients together."""
        for user in "abcde":
            found = together(lambda client, user=user: ask(client, user), clients)
            self.assertEqual(collections.Counter(str(code) for each in found for code in each), {codes[0]: 5, codes[1]: 55})
        pages = [node.metrics() for node in nodes]
        self.assertEqual([sum(page.value("starling_requests_total", protocol=protocol, code=code) for page in pages) for code in codes],
                         [25, 275])
        self.assertGreaterEqual(sum(page.value("starling_strict_waits_total") for page in pages), 25)
        self.assertEqual(sum(page.sum("starling_strict_unproved_total") for page in pages), 0)

    def test_by_http(self):
        nodes = self.start()
        self.assert_exact(nodes, "http", [self.enterContext(node.session()) for node in nodes * 20],
                          lambda client, user: [client.check(user=user).status])

    def test_by_pipelined_http(self):
        nodes = self.start()
        self.assert_exact(nodes, "http", [self.pipeline(node) for node in nodes],
                          lambda client, user: [each.status for each in client.send(check(f"user={user}") * 20).take(20)])

    def test_by_json(self):
        nodes = self.start()
        self.assert_exact(nodes, "json", [self.enterContext(node.session()) for node in nodes * 20],
                          lambda client, user: [client.request("/json", "POST", json_body(user)).status])

    def test_by_grpc(self):
        nodes = self.start()
        names = {grpc_ok: "OK", grpc_over_limit: "OVER_LIMIT"}
        self.assert_exact(nodes, "grpc", [self.enterContext(GrpcClient(node.address)) for node in nodes * 20],
                          lambda client, user: [names[client.call(RATE_LIMIT, rate_limit_request("default", user=user))[:2]]],
                          list(names.values()))

    def test_calls_that_have_waited_get_leases(self):
        answers = together(lambda node: node.check(export="a"), self.start() * 10)
        self.assertEqual([bool(each.headers["Starling-Lease"]) for each in answers if each.status == 200], [True, True])

    def test_an_optimistic_rule_that_ends_above_its_limit_gets_advice(self):
        one, two = self.cluster(2, config=self.rules(rules.replace("admission: strict", "admission: optimistic")))
        users, links = itertools.count(), [self.pipeline(one), self.pipeline(two)]

        def overshoot():
            user = str(next(users))
            sent = [link.send(check(f"user={user}") * 5) for link in links]
            return sum(each.status == 200 for link in sent for each in link.take(5)) == 10 and user
        self.assertNotIn("above_limit", advice(one))
        user = wait_until("both nodes to admit the whole limit", overshoot)
        wait_until("the advice", lambda: one.check(user=user).status == 429 and "above_limit" in advice(one))

    def test_by_starling_check(self):
        nodes = self.start()
        results = together(lambda node: self.starling("check", "--server", node.address, "user=a"), nodes * 3)
        self.assertEqual(sum(each.returncode == 0 for each in results), 5, results)
        for each in results:
            self.assertIn("login", each.stdout)
        self.assertEqual(nodes[0].metrics().sum("starling_requests_total"), 0)


class Connections(StrictCase):
    def test_responses_keep_their_order_also_beyond_what_is_held_back(self):
        client = self.pipeline(self.start()[0])
        client.send(check("user=a"), check("page=a") * 1200, check("code=a"), check("page=a"))
        self.assertEqual(limits(client.take(1203)), ["5", *["100000"] * 1200, "1", "100000"])

    def test_responses_keep_their_order_with_tls(self):
        authority = Authority(self.directory)
        certificate, key = authority.issue("node", self.subnet.host(1))
        client = self.pipeline(self.start(tls_cert_file=certificate, tls_key_file=key, tls_ports="http")[0], authority.client())
        self.assertEqual(limits(client.send(check("user=a"), check("page=a", header="Connection: close\r\n")).take(2)), ["5", "100000"])
        self.assertEqual(client.input.read(), b"")

    def test_an_interim_response_and_a_refusal_wait_for_their_turn(self):
        body = json_body("b")
        post = f"POST /json HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: {len(body)}\r\n\r\n{body}"
        client = self.pipeline(self.start()[0]).send(check("user=a"), post.encode(), b"nonsense\r\n\r\n")
        self.assertEqual([each.status for each in client.take(4)], [200, 100, 200, 400])

    def test_a_late_denial_has_the_form_that_was_asked_for_and_is_logged(self):
        node = self.start(log_denials="on")[0]
        _, plain, explained = self.pipeline(node).send(check("code=alpha"), check("code=alpha&deny_status=403", header="Accept: text/plain\r\n"),
                                                       check("code=alpha&explain=1")).take(3)
        self.wait_metric(node, "waits_total", 3)
        self.assertEqual((plain.status, plain.headers.get_content_type(), explained.status), (403, "text/plain", 429))
        self.assertIn(b"alpha", explained.body)
        node.wait_log("alpha")

    def test_the_module_gets_other_answers_first_and_the_closing_one_last(self):
        path = "/v1/module/check"
        client = self.pipeline(self.start()[0])
        found = client.send(check("page=a", path), check("user=a", path), check("page=a", path), check("", "/healthcheck"),
                            check("page=a", path, "Connection: close\r\n")).take(5)
        self.assertEqual([each.headers["Starling-Answer-To"] for each in found], [None, "3", "4", "2", None])
        self.assertEqual(limits(found), ["100000", "100000", None, "5", "100000"])


class PausedPeer(StrictCase):
    def paused(self, **settings):
        """A node whose requests wait, and the peer that they wait for."""
        node, _, peer = self.start(**settings)
        peer.signal(signal.SIGSTOP)
        self.addCleanup(peer.signal, signal.SIGCONT)
        return node, peer

    def test_it_delays_once_and_the_node_tells_what_was_not_proved(self):
        node, peer = self.cluster(2, config=self.rules(rules), heartbeat_interval="2s")  # so that the peer stays a member
        peer.signal(signal.SIGSTOP)
        self.addCleanup(peer.signal, signal.SIGCONT)
        self.assertEqual([node.check(export=name).status for name in "abcde"], [200] * 5)
        self.assertEqual(node.check(code="a").status, 429)
        page = node.metrics()
        self.assertEqual(page.value("starling_strict_waits_total"), 1)
        self.assertEqual([page.value("starling_strict_unproved_total", result=each) for each in ("passed", "denied_missing")], [5, 1])
        wait_until("the advice", lambda: {"strict_passed_unproved", "strict_node_missing"} <= set(advice(node)))
        peer.signal(signal.SIGCONT)
        wait_until("a proof", lambda: node.check(code="a").status == 200)

    def test_clients_that_leave_count_nothing(self):
        node, peer = self.paused()
        request = rate_limit_request("default", user="a")
        staying = self.enterContext(GrpcClient(node.address))
        with GrpcClient(node.address) as leaving:
            leaving.begin(RATE_LIMIT, request)
            stream = staying.begin(RATE_LIMIT, request)
            clients = [self.pipeline(node).send(check("user=a", header=header)) for header in ("", "Connection: close\r\n")]
            self.wait_metric(node, "waits_total", 4)
        staying.cancel(stream)
        for client in clients:
            client.reset()
        self.wait_metric(node, "waiting_requests", 0)
        peer.signal(signal.SIGCONT)
        self.assertEqual([staying.call(RATE_LIMIT, request)[:2] for _ in range(6)], [*[grpc_ok] * 5, grpc_over_limit])

    def test_a_client_that_has_closed_its_sending_side_gets_its_answers(self):
        node, peer = self.paused()
        client = self.pipeline(node).send(check("user=a"), check("page=a"))
        client.socket.shutdown(socket.SHUT_WR)
        self.wait_metric(node, "waits_total", 1)
        peer.signal(signal.SIGCONT)
        self.assertEqual(limits(client.take(2)), ["5", "100000"])
        self.assertEqual(client.input.read(), b"")

    def test_a_node_that_stops_closes_idle_connections_and_answers_waiting_ones(self):
        node, peer = self.paused()
        idle, waiting = self.pipeline(node), self.pipeline(node).send(check("user=a"))
        with GrpcClient(node.address) as client:
            stream = client.begin(RATE_LIMIT, rate_limit_request("default", user="a"))
            self.wait_metric(node, "waits_total", 2)
            node.signal(signal.SIGTERM)
            self.assertEqual(idle.input.read(), b"")
            peer.signal(signal.SIGCONT)
            self.assertEqual([reply[:2] for _, reply in client.events(stream)], [grpc_ok])
        self.assertEqual(waiting.read().status, 200)
        self.assertEqual(node.wait_exit(), 0)
        self.wait_totals([peer], 2, user="a")


class Settings(StrictCase):
    def test_the_files_of_ratelimit_have_the_admission_of_the_setting_also_after_a_reload(self):
        (self.directory / "ratelimit").symlink_to(binary())
        (self.directory / "limits/config").mkdir(parents=True)
        text = "domain: shop\ndescriptors: [{key: user, rate_limit: {unit: day, requests_per_unit: 5}}]\n"
        self.rules(text, "limits/config/shop.yaml")
        node = self.node(1, program=str(self.directory / "ratelimit"), envoy_admission="strict", headers="x-ratelimit",
                         environment={"RUNTIME_ROOT": str(self.directory), "RUNTIME_SUBDIRECTORY": "limits"}).wait_ready()
        node.check(domain="shop", user="a")
        self.rules(text.replace("user", "code"), "limits/config/shop.yaml")
        wait_until("the new rule", lambda: node.check(domain="shop", code="a").headers["X-RateLimit-Limit"])
        self.wait_metric(node, "decisions_total", 2)


if __name__ == "__main__":
    main()
