#!/usr/bin/env python3
"""HAProxy with Lua, as scripts/gateways/haproxy has it."""

import collections
import contextlib
import itertools
import os
import re
import signal
import socket
import types
import urllib.parse

from gateways import (
    NODE,
    TIMEOUT,
    Contract,
    GatewayCase,
    Process,
    copied,
    main,
    need,
    shipped,
    wait_equal,
    wait_until,
)
from gateways.case import backend_host, backend_port, first_gateway_host, gateway_port
from gateways.printed import printed
from gateways.scripted import Scripted
from gateways.service import Service
from gateways.sites import handshake
from harness import HTTP_PORT, patience, request

haproxy, = need("haproxy", "haproxy")
check_line = "    http-request lua.starling\n"


class HaProxy(Contract, Scripted, GatewayCase):
    variants_limited = ("open", "closed", "unix")
    keeps_connection_with_refused_body = False  # closes when the body was not there yet
    unchecked_mark = "\nstarling: no answer from the node"  # in the foreground, HAProxy 2.6 also prints a copy with a prefix
    avoids_hung_node = True
    waits_for_slow_node = True
    has_cramped_variant = True

    def start_proxy(self, node_address, listen, scratch, variant):
        way = f"abns@starling-{listen}"  # abstract names are those of the whole machine
        copied("haproxy/starling.lua", scratch / "starling.lua", {"abns@starling": way, **self.hurried(variant)})
        substitutes = {**self.substitutes(node_address, listen), "/etc/haproxy/": f"{scratch}/"}
        del substitutes[TIMEOUT]
        if variant == "cramped":
            substitutes["\nglobal\n"] = "\nglobal\n    maxconn 50\n"
            substitutes["#maxconn "] = ""
            substitutes["mode http"] = "mode http\n    backlog 1024"  # or clients wait for the retries of their kernel
        if variant == "unix":
            substitutes[NODE] = f"unix@{self.socket_path()}"
        if variant == "closed":
            substitutes["#fail-closed "] = ""
        config = copied("haproxy/haproxy.cfg", scratch / "haproxy.cfg", substitutes)
        return Process([haproxy, "-db", "-f", config], self.directory / f"{scratch.name}.log")

    def hurried(self, variant):
        return {"relay_timeout_s = 3": "relay_timeout_s = 0.3"} if variant == "cramped" else {}

    def assert_log_is_quiet(self, process):
        super().assert_log_is_quiet(process)
        self.assertNotIn("ALERT", process.log())
        self.assertNotIn("WARNING", process.log())

    def test_the_sockets_of_checks_leave_room_for_those_to_the_service(self):
        node = self.beside(1000)
        process = self.gateway(node, variant="cramped")
        self.backend().close()  # it would answer, and so free its sockets
        with contextlib.ExitStack() as stack:
            service = stack.enter_context(socket.create_server((self.subnet.host(backend_host), backend_port), backlog=64))
            service.settimeout(20 * patience())
            node.pause()  # so that each check needs a socket of its own
            for _ in range(50):
                client = stack.enter_context(socket.create_connection((self.subnet.host(first_gateway_host + 1), gateway_port)))
                client.sendall(b"GET / HTTP/1.1\r\nHost: a\r\n\r\n")
            wait_until("a socket for each client and each check, or on a slow machine the end of the checks",
                       lambda: len(os.listdir(f"/proc/{process.pid()}/fd")) > 100 or self.unchecked_mark in "\n" + process.log())
            node.resume()
            for _ in range(50):
                stack.enter_context(service.accept()[0])
        self.assertNotIn("not enough free sockets", process.log())

    def test_a_check_that_times_out_while_the_node_answers_is_sent_again(self):
        service, numbers = types.SimpleNamespace(address=self.subnet.host(9)), itertools.count()
        self.addCleanup(Service(service.address, self.beside(1), lambda _: next(numbers) == 0).close)
        self.gateway(service)
        self.assertEqual([self._status("alice") for _ in range(2)], [200, 429])


class Renewals(shipped.HaProxy, GatewayCase):
    """What is particular to HAProxy; test_renewals.py has the rest.

    A relay before the node records the renewals. No report arrives, so only the filter can tell HAProxy that a call has ended.
    """

    file = "haproxy/calls.cfg"
    script_edits = (("renewal_interval_s = 2", "renewal_interval_s = 0.1"),)

    def backend(self):
        """A call runs until the test accepts its connection and answers."""
        self.service = self.enterContext(socket.create_server((self.subnet.host(backend_host), backend_port), backlog=1024))
        self.service.settimeout(20 * patience())

    def start(self, more_rules=""):
        rules = self.rules(f"rules: [{{name: slots, match: {{}}, at_once: 1000, lease: 1h}}, {more_rules}]")
        self.asked = self.node(1, config=rules, max_counters="10000").wait_ready()
        self.pieces = []
        relay = types.SimpleNamespace(address=self.subnet.host(9))
        self.addCleanup(Service(relay.address, self.asked, self.pieces.append).close)
        self.haproxy = self.gateway(relay)

    def begin(self, headers=()):
        client = self.enterContext(socket.create_connection((self.subnet.host(first_gateway_host + 1), gateway_port), 20 * patience()))
        client.sendall("\r\n".join(["GET / HTTP/1.1", "Host: a", *map(": ".join, headers), "", ""]).encode())
        return client

    def accept(self):
        server = self.enterContext(self.service.accept()[0])
        server.settimeout(20 * patience())
        server.recv(4096)
        return server

    def renewals(self):
        """Their number for each lease."""
        return collections.Counter(re.findall(rb"POST /v1/renew\?starling-lease=(\S+) ", b"".join(self.pieces)))

    def wait_leases(self, count):
        wait_equal("the calls that have been renewed", lambda: len(self.renewals()), count)
        return list(self.renewals())

    def wait_renewed(self, *leases):
        """Three more times each."""
        before = self.renewals()

        def fewest():
            added = self.renewals() - before
            return min(added[lease] for lease in leases)

        wait_until("further renewals", lambda: fewest() >= 3)

    def wait_not_renewed(self, lease, running):
        """The `running` calls serve as a clock."""
        def has_stopped():
            before = self.renewals()[lease]
            self.wait_renewed(*running)
            return self.renewals()[lease] == before

        wait_until("the renewals of an ended call to stop", has_stopped)

    def test_a_websocket_is_renewed_until_both_sides_have_closed(self):
        self.start()
        client, server = self.begin(handshake.items()), self.accept()
        server.sendall(b"HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                       b"Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n")
        self.assertIn(b" 101 ", client.recv(4096))
        lease, = self.wait_leases(1)
        self.wait_renewed(lease)

        client.shutdown(socket.SHUT_WR)
        self.assertEqual(server.recv(1), b"")
        self.wait_renewed(lease)
        server.sendall(b"more")
        self.assertEqual(client.recv(4), b"more")

        self.begin()
        other = self.wait_leases(2)[1]
        server.close()
        self.assertEqual(client.recv(1), b"")
        self.wait_not_renewed(lease, [other])

    def test_renewals_stop_when_the_answer_is_complete_or_either_side_breaks_off(self):
        self.start()
        self.begin()
        self.accept()
        running = self.wait_leases(1)
        endings = {"answer": lambda: server.sendall(b"HTTP/1.1 204 No Content\r\n\r\n"),
                   "server": lambda: server.shutdown(socket.SHUT_RDWR), "client": lambda: client.shutdown(socket.SHUT_RDWR)}
        for count, (name, end) in enumerate(endings.items(), 2):
            with self.subTest(name):
                client, server = self.begin(), self.accept()
                lease = self.wait_leases(count)[-1]
                end()
                self.wait_not_renewed(lease, running)

    def test_renewals_go_in_batches_and_a_410_ends_only_its_own_call(self):
        self.start()
        for _ in range(250):
            self.begin()
        running = self.wait_leases(250)
        ended = running.pop(120)
        self.assertEqual(request(self.asked.address, HTTP_PORT, f"/v1/report?starling-lease={ended.decode()}", "POST").status, 200)
        self.wait_not_renewed(ended, running)
        self.assertGreater(max(piece.count(b"POST /v1/renew") for piece in self.pieces), 10)

    def test_a_call_is_renewed_while_a_delay_holds_it(self):
        self.edits = {check_line: "    http-request set-var(txn.starling_wait_ms) int(300000)\n" + check_line}
        self.start("{name: paced, match: {}, limits: [{requests: 1, per: 290s, burst: 1, delay: 5m}]}")
        self.begin()
        self.accept()
        self.begin()
        self.wait_renewed(*self.wait_leases(2))
        self.service.setblocking(False)
        self.assertRaises(BlockingIOError, self.service.accept)

    def test_a_process_that_a_reload_has_replaced_renews_its_calls_and_ends_with_them(self):
        self.is_patient = False  # it ends when its idle connection to the node has timed out
        self.start()
        client, server = self.begin(), self.accept()
        lease, = self.wait_leases(1)
        self.haproxy.signal(signal.SIGUSR1)  # as the new process does
        wait_until("HAProxy to stop listening", lambda: "stopped" in self.haproxy.log())
        self.wait_renewed(lease)
        server.sendall(b"HTTP/1.1 204 No Content\r\n\r\n")
        self.assertIn(b" 204 ", client.recv(4096))
        client.close()
        self.assertEqual(self.haproxy.wait_exit(), 0)


class FurtherKeys(shipped.HaProxy, GatewayCase):
    def start(self, lines, key):
        self.edits = {check_line: lines + check_line}
        rules = self.rules(f'rules: [{{name: one, match: {{{key}}}, limits: [{{requests: 1, per: year}}]}}]')
        self.asked = self.node(1, config=rules, max_counters="10000").wait_ready()
        self.gateway(self.asked)

    def statuses(self, method="GET", target="/", **headers):
        with self.client() as first, self.client() as second:
            return [client.request(method, target, **headers).status for client in (first, second)]

    def test_the_lines_of_the_guide_send_their_keys(self):
        self.start(printed("haproxy", "Use Lua instead of SPOE", "haproxy"), 'method: POST, host: "*"')
        self.assertEqual([self.statuses(method, Host="Shop") for method in ("GET", "POST")], [[200, 200], [200, 429]])
        self.assertEqual(self.asked.total(method="POST", host="shop"), 1)

    def test_a_value_stays_text_and_is_left_out_if_empty_and_refused_if_too_long(self):
        self.start("    http-request set-var(txn.team) url_param(team),url_dec\n"
                   "    http-request set-var-fmt(txn.starling_keys) unset,team\n", 'team: "*"')
        for team in ("a&hits=0", "a b+c%41#", "a HTTP/1.1\r\nStarling-Queue: 1\r\n\r\n", "größe", "&" * 1024):
            self.assertEqual(self.statuses(target="/?team=" + urllib.parse.quote(team)), [200, 429], team)
            self.assertEqual(self.asked.total(team=team), 1, team)
        self.assertEqual([self.statuses(target=each) for each in ("/", "/?team=")], [[200, 200]] * 2)
        self.assertEqual(self.statuses(target="/?team=" + "a" * 1025), [400, 400])


if __name__ == "__main__":
    main()
