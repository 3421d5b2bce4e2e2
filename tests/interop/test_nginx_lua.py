#!/usr/bin/env python3
"""nginx with Lua, as scripts/gateways/nginx-lua has it: over the Unix socket, and over TCP."""

import select
import socket
import types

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
from harness import HTTP_PORT, patience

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
    waits_for_slow_node = True
    has_cramped_variant = True

    def start_proxy(self, node_address, listen, scratch, variant):
        copied("nginx-lua/starling.lua", scratch / "starling.lua", {})
        substitutes = self.substitutes(node_address, listen)
        substitutes = {"/etc/nginx/starling/": f"{scratch}/", BACKEND: substitutes[BACKEND], GATEWAY: substitutes[GATEWAY],
                       unix_address: f'"unix:{self.socket_path()}"'}
        if variant in ("tcp", "stalling", "clocked"):
            substitutes[unix_address] = f'"{node_address}", port = 8080'
        if variant == "closed":
            substitutes[fail_open] = "fail_open = false,"
        if variant == "stalling":  # after the check has begun, and with a fresh clock, as in Kong
            substitutes["local starling ="] = """ngx.timer.at(0, function() os.execute("sleep 1.2") ngx.update_time() end)
                                                 local starling ="""
        if variant == "aborting":
            substitutes["local starling ="] = """ngx.on_abort(function() ngx.log(ngx.ERR, "has left") ngx.exit(499) end)
                                                 ngx.log(ngx.ERR, "has come") local starling ="""
        if variant == "clocked":  # a request with ?now= sets the script's clock, and each check logs the times that it sees
            substitutes["local starling ="] = """local now = tonumber(ngx.var.arg_now)
                if now then
                    ngx.now = function()
                        if ngx.ctx.seen ~= now then ngx.ctx.seen = now ngx.log(ngx.ERR, "sees ", now, " s") end
                        return now
                    end
                    return
                end
                local starling ="""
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

    def test_checks_keep_their_turns_while_a_slow_node_answers_others(self):
        node = self.enterContext(socket.create_server((self.subnet.host(9), HTTP_PORT)))
        node.settimeout(20 * patience())
        process = self.gateway(types.SimpleNamespace(address=self.subnet.host(9)), variant="clocked")
        clock = self.enterContext(self.client())

        def ask():
            client = self.enterContext(socket.create_connection((self.subnet.host(first_gateway_host + 1), gateway_port), 20 * patience()))
            client.sendall(b"GET / HTTP/1.0\r\n\r\n")
            return client

        def take_turn():
            return ask(), self.enterContext(node.accept()[0])

        clock.get("/?now=0")
        turns = [take_turn() for _ in range(128)]
        for now_s in (0.4, 0.8, 1.2, 1.6, 2.0, 2.4):  # beyond two timeouts, and never silent for half of one
            clock.get(f"/?now={now_s}")
            client, check = turns.pop(0)
            check.sendall(b"HTTP/1.1 429 Too Many Requests\r\nConnection: close\r\n\r\n")
            self.assertEqual(client.recv(12), b"HTTP/1.1 429")
        wait_until("the open checks and the last answered one to see the time", lambda: process.log().count("sees 2.4 s") == len(turns) + 1)
        while len(turns) < 128:
            turns.append(take_turn())
        ask()
        wait_until("one more check to begin", lambda: process.log().count("sees 2.4 s") == len(turns) + 2)
        clock.get("/?now=2.4")  # by its answer, the only worker has let that check connect or wait
        self.assertEqual(select.select([node], [], [], 0)[0], [], "a 129th open check")

    def test_a_denial_can_have_the_error_page_of_the_site(self):
        self.gateway(self.beside(0), variant="error_page")
        with self.client() as client:
            denied = client.get("/", "alice")
        self.assertEqual((denied.status, denied.json()["target"], denied.headers["X-RateLimit-Remaining"]), (429, "/page", "0"))


if __name__ == "__main__":
    main()
