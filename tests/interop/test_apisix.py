#!/usr/bin/env python3
"""The Lua and the guard of scripts/gateways/apisix/route.yaml, each in its phase of a plain nginx. This is no test of APISIX."""

import json
import socket

import yaml
from app_server import app_port
from gateways import (
    GatewayCase,
    Process,
    gateways,
    main,
    need,
    nginx_conf,
    skip,
    wait_equal,
)
from gateways.case import first_gateway_host, gateway_port
from gateways.copied import copied
from gateways.phases import phases
from gateways.process import lua_modules
from test_models import StandIn as Vendor
from test_models import rules

nginx, = need("apisix", "nginx")
if not lua_modules[1].exists():
    skip(f"expected {lua_modules[1]}, found none; run scripts/interop --install --only apisix")

route_text = (gateways / "apisix/route.yaml").read_text(encoding="utf-8")

# As APISIX's ai-proxy: it marks the request, and Lua writes the answer, for any method. Before 3.17, nginx then has no variables $upstream_*.
ai_proxy = """
    rewrite_by_lua_block { ngx.ctx.api_ctx = { bypass_nginx_upstream = true } }
    content_by_lua_block {
        ngx.header["Content-Type"] = "application/json"
        ngx.print('{"usage": {"prompt_tokens": 120, "completion_tokens": 30}}')
    }"""

# Since 3.17, ai-proxy sets $upstream_addr, and leaves $upstream_bytes_sent at 0. So does nginx while a server does not accept.
hanging_port = 9001
ai_proxy_mark = "rewrite_by_lua_block { ngx.ctx.api_ctx = { bypass_nginx_upstream = true } }"

# As APISIX's key-auth: it reads the header `apikey`, and names the consumer in the request's context.
key_auth = """
    rewrite_by_lua_block {
        ngx.ctx.api_ctx = { consumer_name = ({ k1 = "one", k2 = "two" })[ngx.var.http_apikey] or ngx.exit(401) }
    }"""


def guard(route):
    """As APISIX's fault-injection: it aborts if all conditions of one entry hold. `~~` searches a variable for a PCRE pattern."""
    abort = route["plugins"].get("fault-injection", {}).get("abort")
    if not abort:
        return ""
    assert {operator for entry in abort["vars"] for _, operator, _ in entry} == {"~~"}, abort
    entries = (" and ".join(f'ngx.re.find(ngx.var.{name} or "", [=[{pattern}]=], "jo")' for name, _, pattern in entry)
               for entry in abort["vars"])
    return f"rewrite_by_lua_block {{ if {' or '.join(entries)} then ngx.exit({abort['http_status']}) end }}"


class Apisix(GatewayCase):
    def start_proxy(self, node_address, listen, scratch, variant):
        self.addCleanup(Vendor(self.subnet.host(9)).close)
        copied("apisix/starling.lua", scratch / "starling.lua",
               {"/run/starling/http.sock": str(self.socket_path()), "timeout_ms = 1000": "timeout_ms = 10000"})
        file = yaml.safe_load(route_text.replace("read_request = false", "read_request = true") if variant == "reads" else route_text)
        login = key_auth if variant == "key-auth" else ""
        routes = "".join(f"location {route['uri'].rstrip('*')} {{ {login} {phases(route)} proxy_pass http://{self.subnet.host(9)}:{app_port}/; }}"
                         for route in file["routes"][1:])
        routes += f"location /ai-proxy {{ {phases(file['routes'][2])} {ai_proxy} }}"
        hangs = f"{phases(file['routes'][2])} proxy_pass http://{self.subnet.host(9)}:{hanging_port};"
        routes += f"location /hangs {{ {hangs} }} location /hangs-in-ai-proxy {{ {ai_proxy_mark} {hangs} }}"
        routes += f"location /forward-auth/ {{ {guard(file['routes'][0])} content_by_lua_block {{ ngx.say('passed') }} }}"
        (scratch / "site.conf").write_text(f"""
            lua_package_path "{scratch}/?.lua;{gateways}/apisix/?.lua;;";
            server {{ listen {listen}:8000; {"" if variant == "dropped" else phases(file["global_rules"][0])} {routes} }}""")
        return Process([nginx, "-p", scratch, "-e", "stderr", "-c", nginx_conf(scratch, lua_modules)], scratch.with_suffix(".log"))

    def call_each_route_twice(self, variant):
        node = self.node(1, config=self.rules(rules(at_once=1)), **self.settings_beside()).wait_ready()
        process = self.gateway(node, variant=variant)
        with self.client() as client:
            for target, key in [("/chat", "bob"), ("/v1/responses", "alice")] * 2:
                self.assertEqual(client.request("POST", target, key, body="{}").status, 200)
        return node, process

    def test_the_route_for_models_counts_tokens(self):
        node, process = self.call_each_route_twice("open")
        wait_equal("the tokens", lambda: sum(each["used"] for each in node.counters(principal="alice")), 2 * 152)
        self.assertNotIn("starling:", process.log())

    def test_a_call_that_ai_proxy_makes_costs_its_tokens(self):
        node = self.node(1, config=self.rules(rules(at_once=1)), **self.settings_beside()).wait_ready()
        self.gateway(node)
        with self.client() as client:
            self.assertEqual(client.request("POST", "/ai-proxy", "alice", body="{}").status, 200)
        wait_equal("the tokens", lambda: sum(each["used"] for each in node.counters(principal="alice")), 150)

    def test_a_call_that_ai_proxy_makes_costs_its_tokens_by_any_method(self):
        node = self.node(1, config=self.rules(rules(at_once=1)), **self.settings_beside()).wait_ready()
        self.gateway(node)
        for method in ("PUT", "GET", "DELETE"):
            with self.subTest(method), self.client() as client:
                self.assertEqual(client.request(method, "/ai-proxy", method, body="{}").status, 200)
                wait_equal("the tokens", lambda key=method: sum(each["used"] for each in node.counters(principal=key)), 150)

    def test_a_client_that_leaves_pays_for_a_call_of_ai_proxy_but_not_for_one_that_nginx_never_sent(self):
        node = self.node(1, config=self.rules(rules(at_once=1)), **self.settings_beside()).wait_ready()
        self.gateway(node)
        server = self.enterContext(socket.create_server((self.subnet.host(9), hanging_port), backlog=0))
        self.enterContext(socket.create_connection(server.getsockname()))  # this fills its backlog
        body = json.dumps({"messages": [{"role": "user", "content": "word " * 400}]})

        def calls(result):
            return node.metrics().sum("starling_calls_total", result=result)

        def cost_of_leaving(target, key):
            count = calls("begun") + 1
            with socket.create_connection((self.subnet.host(first_gateway_host + 1), gateway_port)) as client:
                head = f"POST {target} HTTP/1.1\r\nHost: a\r\nX-Api-Key: {key}\r\nContent-Length: {len(body)}\r\n"
                client.sendall(f"{head}\r\n{body}".encode())
                wait_equal("the begun calls", lambda: calls("begun"), count)
            wait_equal("the ended calls", lambda: calls("ended"), count)
            return sum(each["used"] for each in node.counters(principal=key))

        self.assertEqual(cost_of_leaving("/hangs", "bob"), 0)
        self.assertGreater(cost_of_leaving("/hangs-in-ai-proxy", "alice"), 400)

    def test_the_limit_of_a_model_holds_for_any_method_only_behind_ai_proxy(self):
        closed = "rules: [{name: closed, match: {model: large}, limits: [{requests: 0, per: 1m}]}]"
        self.gateway(self.node(1, config=self.rules(closed), **self.settings_beside()).wait_ready(), variant="reads")

        def status(method, target, model):
            with self.client() as client:
                return client.request(method, target, "alice", body=json.dumps({"model": model})).status

        for method in ("POST", "PUT", "GET"):
            self.assertEqual([status(method, "/ai-proxy", model) for model in ("small", "large")], [200, 429], method)
        self.assertEqual([status(method, "/v1/responses", "large") for method in ("GET", "POST")], [200, 429])

    def test_the_route_without_code_refuses_what_forward_auth_cannot_send(self):
        """APISIX's HTTP client fails on a control character other than the tab, and `allow_degradation` then passes the request."""
        self.gateway(self.beside(3))
        forwarded = yaml.safe_load(route_text)["routes"][0]["plugins"]["forward-auth"]["request_headers"]

        def status(path, headers):
            with self.client() as client:
                return client.send("GET", f"/forward-auth/{path}", None, headers).status

        for byte in range(1, 256):  # nginx itself refuses the byte 0
            expected = 400 if byte == 0x7F or (byte < 0x20 and chr(byte) != "\t") else 200
            self.assertEqual(status(f"a%{byte:02X}b", {}), expected, f"the byte {byte} in the path")
            if chr(byte) not in "\r\n":  # these would end the header
                for name in forwarded:
                    self.assertEqual(status("a", {name: f"a{chr(byte)}b"}), expected, f"the byte {byte} in {name}")
        self.assertEqual(status("a?text=two%0Alines", {}), 200)  # the query is sent as it came

    def test_both_routes_count_by_the_consumer(self):
        self.gateway(self.beside(3), variant="key-auth")
        for key, target in (("k1", "/chat"), ("k2", "/v1/responses")):
            with self.client() as client:
                found = [client.request("POST", target, body="{}", apikey=key).status for _ in range(4)]
            with self.client(source=self.client_address()) as client:
                found.append(client.request("POST", target, "invented", body="{}", apikey=key).status)
            self.assertEqual(found, [200, 200, 200, 429, 429])

    def test_a_key_on_a_route_without_login_does_not_spend_the_limit_of_a_consumer(self):
        node = self.beside(3)
        self.gateway(node, variant="key-auth")
        with self.client() as client:
            for key in ("one", "consumer:one") * 3:
                self.assertEqual(client.request("POST", "/ai-proxy", key, body="{}").status, 200)
            self.assertEqual(client.request("POST", "/chat", body="{}", apikey="k1").status, 200)
        self.assertEqual([each["used"] for each in node.counters(principal="consumer:one")], [1])

    def test_calls_end_and_the_log_warns_if_apisix_drops_the_global_rule(self):
        _, process = self.call_each_route_twice("dropped")
        wait_equal("the errors", lambda: process.log().count("expected a body filter"), 2)


if __name__ == "__main__":
    main()
