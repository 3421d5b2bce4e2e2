#!/usr/bin/env python3
"""What the Lua file does with a waiting request whose client has closed its connection.

nginx alone misses that behind a body, and over TLS. test_queue.py has the plain case.
"""

import contextlib
import json
import socket
import ssl

from gateways import GatewayCase, main, need, reloadable, wait_equal, wait_until
from gateways.case import first_gateway_host, gateway_port
from gateways.kong import real_kong, tls_port
from harness import patience
from harness.certificates import Authority
from test_queue import answer_of, take_slot, wait_queued

need("leavers", "openssl")

queue = {"name": "queue", "match": {}, "at_once": 1, "lease": "1h", "queue": "5m"}
delay = {"name": "delay", "match": {}, "limits": [{"requests": 1, "per": "2s", "burst": 1, "delay": "1m"}]}
body_bytes = 5000  # more than nginx reads with the head


def leave(client):
    """Closes only its own direction, so that the test can see when the gateway has ended the request."""
    if isinstance(client, ssl.SSLSocket):
        client.setblocking(False)
        with contextlib.suppress(ssl.SSLWantReadError):
            client.unwrap()  # sends the last alert
        client.settimeout(20 * patience())
    client.shutdown(socket.SHUT_WR)


def wait_closed(client):
    with contextlib.suppress(ConnectionResetError):
        while client.recv(65536):
            pass


class Case(GatewayCase):
    def start(self, *rules):
        self.address = self.subnet.host(first_gateway_host + 1)
        self.authority = Authority(self.directory)
        self.certificate = self.authority.issue("gateway", self.address)
        config = self.rules(json.dumps({"rules": rules}))
        self.asked = self.node(1, config=config, max_counters="10000").wait_ready()
        self.started = self.launch(self.asked.address)

    def send(self, name, size=body_bytes, by_tls=False):
        client = socket.create_connection((self.address, tls_port if by_tls else gateway_port), 20 * patience())
        if by_tls:
            client = self.authority.client().wrap_socket(client, server_hostname=self.address)
        head = f"POST / HTTP/1.1\r\nHost: a\r\nConnection: close\r\nX-Name: {name}\r\nContent-Length: {size}\r\n\r\n"
        self.enterContext(client).sendall(head.encode() + b"x" * size)
        return client

    def arrived(self):
        return [dict(headers)["X-Name"] for headers in self.backend().arrived]


class Drops:
    def assert_gives_up_its_place(self, **how):
        self.start(queue)
        free_slot, leaver = take_slot(self.asked), self.send("leaver", **how)
        wait_queued(self.asked, 1)
        stayer = self.send("stayer", **how)
        wait_queued(self.asked, 2)
        leave(leaver)
        wait_closed(leaver)
        free_slot()
        self.assertEqual(answer_of(stayer).status, 200)
        self.assertEqual(self.arrived(), ["stayer"])

    def test_a_client_that_leaves_behind_its_body_gives_up_its_place(self):
        self.assert_gives_up_its_place()

    def test_a_client_that_ends_tls_gives_up_its_place(self):
        self.assert_gives_up_its_place(size=2, by_tls=True)

    def test_a_client_that_leaves_during_its_delay_ends_its_call(self):
        self.start(delay, {"name": "calls", "match": {}, "at_once": 9, "lease": "1h"})
        self.assertEqual(answer_of(self.send("first")).status, 200)
        leaver = self.send("leaver")
        leave(leaver)
        wait_closed(leaver)
        wait_equal("the ended calls", lambda: self.asked.metrics().sum("starling_calls_total", result="ended"), 2)
        self.assertEqual(self.arrived(), ["first"])


class DeliversWebhooks:
    """`serve_webhooks()` replaces lua_check_client_abort by proxy_ignore_client_abort."""

    def test_a_site_without_the_setting_gets_requests_whose_senders_have_not_waited(self):
        self.serve_webhooks()
        self.start(queue)
        free_slot = take_slot(self.asked)
        for count, how in enumerate(({"size": 2}, {}, {"by_tls": True}), start=1):
            leave(self.send("hook", **how))
            wait_queued(self.asked, count)
        free_slot()
        wait_equal("the webhooks", self.arrived, ["hook"] * 3)


class NginxLua(Drops, DeliversWebhooks, reloadable.NginxLua, Case):
    def serve_webhooks(self):
        self.edits = {"lua_check_client_abort on;": "proxy_ignore_client_abort on;"}


class Apisix(Drops, DeliversWebhooks, reloadable.Apisix, Case):
    def serve_webhooks(self):
        self.server_snippet = "proxy_ignore_client_abort on;"


class KongPlugin(Drops, reloadable.KongPlugin, Case):
    if real_kong:

        def test_log_plugins_see_a_dropped_request(self):
            log = self.directory / "requests.json"
            log.touch()
            log.chmod(0o666)  # a worker opens it
            self.other_plugins = [{"name": "file-log", "config": {"path": str(log)}}]
            self.assert_gives_up_its_place()
            wait_until("the status 499 in the log", lambda: '"status":499' in log.read_text())


if __name__ == "__main__":
    main()
