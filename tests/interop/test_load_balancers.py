#!/usr/bin/env python3
"""Each gateway behind real load balancers, as docs/load-balancers.md sets it up; and its own page for denials."""

import contextlib
import json
import socket

from gateways import Client, GatewayCase, main, need, nginx_module, skip
from gateways.case import gateway_port
from gateways.printed import printed
from harness import long_window
from website.forgeries import forgeries
from website.proxies import BALANCER, CDN, NOTHING, TCP_BALANCER, Proxies, trusted_hops

limit = 3
deleted_by_traefik = {"x-forwarded-host", "x-forwarded-method", "x-forwarded-uri"}


class Case(GatewayCase):
    gateway_name = None
    sends_host = True

    def start(self, front, edits=(), path="/login"):
        host = "host: shop.example, " * self.sends_host
        rules = f"""
            rules:
              - name: login
                match: {{{host}method: POST, path: "{path}", client_ip: "*"}}
                by: [client_ip]
                limits: [{{requests: {limit}, per: {long_window()[0]}}}]
            settings: {{attributes: "client_ip,host,method,path", {trusted_hops(front)}}}"""
        self.asked = self.node(1, config=self.rules(rules), max_counters="10000", spoe_port="8082").wait_ready()
        self.backend()
        self.site = Proxies(self, front).start(self.gateway_name, self.asked, edits)

    def post(self, address, client, headers=()):
        with Client(address, gateway_port, self.client_address(client)) as connection:
            return connection.send("POST", "/login", "", {"Host": "shop.example", **dict(headers)})

    def assert_has_own_limit(self, address, client):
        self.assertEqual([self.post(address, client).status for _ in range(limit + 1)], [200] * limit + [429])
        self.assertEqual(self.asked.total(**self.keys_of(self.client_address(client))), limit)
        served_count = self.backend().requests_count()
        for headers in forgeries(self.client_address(9)):
            self.assertIn(self.post(address, client, headers).status, (400, 429), headers)
        self.assertEqual(self.backend().requests_count(), served_count)

    def keys_of(self, address):
        return {"client_ip": address, "method": "POST", "path": "/login"} | (
            {"host": "shop.example"} if self.sends_host else {}
        )

    def assert_clients_keep_their_addresses(self, front):
        self.start(front)
        for client in (1, 2):
            self.assert_has_own_limit(self.site.public, client)
        for client in (3, 4):
            self.assert_has_own_limit(self.site.direct, client)
        self.assertNotIn("forwarded_short", [item["code"] for item in self.asked.advice()])

    def verify(self):
        """The row `bypass`. The command connects from 127.0.0.1."""
        keys = [f"{key}={value}" for key, value in self.keys_of("127.0.0.1").items()]
        url = f"http://{self.site.public}:{gateway_port}/login"
        flags = ["-X", "POST", "-H", "Host: shop.example", "--server", self.asked.address, "-o", "json"]
        done = self.starling("verify", url, *keys, *flags)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return json.loads(done.stdout)["checks"][4]


class Balanced:
    deleted_headers = frozenset()

    def test_behind_a_balancer_no_client_chooses_what_the_rules_see(self):
        self.assert_clients_keep_their_addresses(BALANCER)
        self.assertEqual(self.verify()["result"], "ok")

    def test_behind_a_cdn_no_client_chooses_what_the_rules_see(self):
        self.assert_clients_keep_their_addresses(CDN)

    def test_with_the_proxy_protocol_no_client_chooses_what_the_rules_see(self):
        self.assert_clients_keep_their_addresses(TCP_BALANCER)
        claim = f"PROXY TCP4 {self.client_address(9)} {self.site.direct} 4711 80\r\n"
        served_count, source = self.backend().requests_count(), (self.client_address(3), 0)
        port = 8001 if self.gateway_name == "nginx" else gateway_port
        with socket.create_connection((self.site.direct, port), 20, source) as direct:
            direct.sendall(f"{claim}POST /login HTTP/1.1\r\nHost: shop.example\r\nContent-Length: 0\r\n\r\n".encode())
            with contextlib.suppress(ConnectionError):
                direct.recv(1)
        self.assertEqual(self.backend().requests_count(), served_count)

    def test_dots_in_the_path_give_no_further_attempt(self):
        self.start(NOTHING, path="/login*")

        def send(method, target):
            with Client(self.site.public, gateway_port, self.client_address(1)) as connection:
                return connection.send(method, target, "", {"Host": "shop.example"})

        self.assertEqual([send("POST", "/login/a").status for _ in range(limit + 1)], [200] * limit + [429])
        for ending in ("..", "../", "..?a", "%2e%2E/x", ".%2e/x", "a/..%2f../x", "a%2f..%2f.."):
            answer = send("POST", f"/login/{ending}")
            if answer.status not in (400, 404, 429):
                self.assertNotRegex(answer.json()["target"], "^/login", ending)
        self.assertEqual(send("GET", "/a..b/..c?next=/../").status, 200)

    def test_the_application_loses_only_the_headers_that_the_page_names(self):
        self.start(BALANCER)
        sent = {name: "a" for name in (*deleted_by_traefik, "x-forwarded-proto", "x-forwarded-prefix")}
        self.assertEqual(self.post(self.site.public, 1, sent).status, 200)
        arrived = {name.lower(): value for name, value in self.backend().arrived[-1]}
        self.assertEqual(set(sent) - set(arrived), self.deleted_headers)
        self.assertEqual(arrived["host"], "shop.example")


class ErrorPage:
    def assert_denial_is(self, edits, content_type, words):
        self.start(NOTHING, edits)
        *_, denial = (self.post(self.site.public, 1) for _ in range(limit + 1))
        self.assertEqual((denial.status, denial.headers.get_content_type()), (429, content_type))
        self.assertIn(words, denial.body.decode())
        for name in ("Retry-After", "X-RateLimit-Limit"):
            self.assertEqual(len(denial.headers.get_all(name, [])), 1, name)

    def test_a_denial_is_json_although_the_site_has_an_error_page(self):
        self.assert_denial_is(self.own_page(), "application/json", '"message"')

    def test_one_line_shows_the_error_page(self):
        self.assert_denial_is([*self.own_page().items(), self.optional_line], "text/html", "Please wait")


class Nginx(Balanced, Case):
    gateway_name, sends_host = "nginx", False


class HaProxy(Balanced, ErrorPage, Case):
    gateway_name, sends_host = "haproxy", False
    optional_line = ("#error-page ", "")

    def own_page(self):
        page = self.directory / "429.http"
        page.write_bytes(b"HTTP/1.1 429 Too Many Requests\r\nContent-Type: text/html\r\n\r\nPlease wait")
        return {"default_backend": f"errorfile 429 {page}\ndefault_backend"}


class Caddy(Balanced, ErrorPage, Case):
    gateway_name = "caddy"
    optional_line = (
        "import starling # or",
        printed("caddy", "Show your own error page", "caddyfile") + "import starling # or",
    )

    def own_page(self):
        page = 'handle_errors {\nheader Content-Type text/html\nrespond "Please wait" {err.status_code}\n}'
        return {"# the service to protect": f"\n{page}"}


class DebiansCaddy(Caddy):
    gateway_name = "debians_caddy"
    test_with_the_proxy_protocol_no_client_chooses_what_the_rules_see = None  # too old, as the page says


class Traefik(Balanced, Case):
    gateway_name, deleted_headers = "traefik", deleted_by_traefik

    def test_verify_notes_that_clients_choose_their_path_if_the_headers_stay(self):
        self.start(BALANCER, {"[starling-strip, ": "["})
        found = self.verify()
        self.assertEqual((found["result"], found["code"]), ("note", "target_forged"))


class TraefikWithRelay(Balanced, Case):
    gateway_name, deleted_headers = "traefik_with_relay", deleted_by_traefik


if __name__ == "__main__":
    need("load-balancers", "nginx", "haproxy", "caddy", "caddy_current", "traefik")
    if not nginx_module.can_build():
        skip(nginx_module.missing)
    main()
