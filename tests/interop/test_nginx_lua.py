#!/usr/bin/env python3
"""nginx with Lua, as scripts/gateways/nginx-lua has it: over the Unix socket, and over TCP."""

import socket

from gateways import (
    BACKEND,
    GATEWAY,
    Contract,
    GatewayCase,
    Process,
    copied,
    main,
    need,
    nginx_conf,
    skip,
    wait_until,
)
from gateways.case import first_gateway_host, gateway_port
from gateways.process import lua_modules
from gateways.scripted import Scripted

nginx, = need("nginx-lua", "nginx")
if not lua_modules[1].exists():
    skip(f"expected {lua_modules[1]}, found none; run scripts/interop --install --only nginx-lua")

fail_open = "fail_open = true,"
unix_address = '"unix:/run/starling/http.sock"'


class NginxLua(Contract, Scripted, GatewayCase):
    variants_limited = ("open", "tcp")
    variant_by_tcp = "tcp"
    unchecked_mark = "the request passes uncounted"
    avoids_hung_node = True
    has_cramped_variant = True

    def start_proxy(self, node_address, listen, scratch, variant):
        copied("nginx-lua/starling.lua", scratch / "starling.lua", {})
        substitutes = self.substitutes(node_address, listen)
        substitutes = {"/etc/nginx/starling/": f"{scratch}/", BACKEND: substitutes[BACKEND], GATEWAY: substitutes[GATEWAY],
                       unix_address: f'"unix:{self.socket_path()}"'}
        if variant in ("tcp", "stalling"):
            substitutes[unix_address] = f'"{node_address}", port = 8080'
        if variant == "closed":
            substitutes[fail_open] = "fail_open = false,"
        if variant == "stalling":  # after the check has begun, and with a fresh clock, as in Kong
            substitutes["local starling ="] = """ngx.timer.at(0, function() os.execute("sleep 1.2") ngx.update_time() end)
                                                 local starling ="""
        if variant == "aborting":
            substitutes["local starling ="] = """ngx.on_abort(function() ngx.log(ngx.ERR, "has left") ngx.exit(499) end)
                                                 ngx.log(ngx.ERR, "has come") local starling ="""
        if variant == "error_page":
            substitutes.update({"error_page = false": "error_page = true", "    location / {": "error_page 429 /page; location / {"})
        copied("nginx-lua/site.conf", scratch / "site.conf", substitutes)
        return Process([nginx, "-p", scratch, "-e", "stderr", "-c", nginx_conf(scratch, lua_modules, 100 if variant == "cramped" else 4096)],
                       self.directory / f"{scratch.name}.log")

    def test_checks_that_wait_for_their_turn_pass_if_the_node_hangs(self):
        node = self.beside(0)
        self.gateway(node)
        node.pause()
        self.assertEqual(self.flood("alice", requests_count=200, connections_count=200), {200: 200})

    def test_a_worker_that_stands_still_does_not_blame_the_node(self):
        self.gateway(self.beside(0), variant="stalling")
        with self.client() as client:  # first while it connects, then while it reads
            self.assertEqual([client.get("/", "alice").status for _ in range(2)], [429, 429])

    def test_aborted_requests_do_not_keep_their_turns(self):
        node = self.beside(0)
        process = self.gateway(node, variant="aborting")

        def ask():
            client = self.enterContext(socket.create_connection((self.subnet.host(first_gateway_host + 1), gateway_port)))
            client.settimeout(0.2)
            client.sendall(b"GET / HTTP/1.0\r\n\r\n")
            return client

        node.pause()
        clients = [ask() for _ in range(128)]
        wait_until("all turns to be taken", lambda: process.log().count("has come") == 128)
        for client in clients:
            client.close()
        wait_until("the requests to end", lambda: process.log().count("has left") + process.log().count(self.unchecked_mark) >= 128)
        node.resume()
        wait_until("a denial", lambda: ask().recv(12) == b"HTTP/1.1 429")

    def test_a_denial_can_have_the_error_page_of_the_site(self):
        self.gateway(self.beside(0), variant="error_page")
        with self.client() as client:
            denied = client.get("/", "alice")
        self.assertEqual((denied.status, denied.json()["target"], denied.headers["X-RateLimit-Remaining"]), (429, "/page", "0"))


if __name__ == "__main__":
    main()
