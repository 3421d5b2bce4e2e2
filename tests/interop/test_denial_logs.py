#!/usr/bin/env python3
"""With each example site as it is shipped, a denial leaves one line with its rule, its reason and the client."""

import json
import re
from types import MappingProxyType

from gateways import GatewayCase, gateways, main, shipped, wait_equal, wait_until
from harness import HTTP_PORT

secret = "sk-0123456789"
by_attributes = MappingProxyType({"attributes": "principal=X-Api-Key|@client_ip", "trusted_hops": "1"})


class Logs:
    domain = "default"

    def start(self, **options):
        rule = {"name": "checkout", "match": {"principal": "*"}, "limits": [{"requests": 1, "per": "year"}], **options}
        config = self.rules(json.dumps({"domain": self.domain, "rules": [rule]}))
        self.gateway(self.node(1, config=config, spoe_port="8082", **self.settings_beside()).wait_ready())

    def statuses(self, target="/", **headers):
        with self.client(source=self.client_address()) as client:
            return [client.get(target, secret, **headers).status for _ in range(3)]

    def log(self):
        paths = (*self.directory.glob("gateway-1.log"), *self.directory.glob("gateway-1/*.log"))
        return "".join(path.read_text() for path in paths)

    def lines(self):
        return re.findall(r"(?im)^(?=.*rule\W+checkout)(?=.*reason\W+limit).*", self.log())

    def assert_two_lines_with(self, words):
        wait_equal("the lines of denials", lambda: len(self.lines()), 2)
        for line in self.lines():
            self.assertIn(words, line)
        self.assertNotIn(secret, self.log())

    def test_each_denial_has_a_line_without_the_api_key(self):
        self.start()
        self.assertEqual(self.statuses(), [200, 429, 429])
        self.assert_two_lines_with(self.client_address())


class ErrorLog(Logs):
    def test_a_key_in_the_url_is_not_logged(self):
        self.start()
        self.statuses(f"/?key={secret}", Referer=f"/?key={secret}")
        self.assert_two_lines_with(self.client_address())

    def test_learning_mode_is_logged_as_a_dry_run(self):
        self.start(learning=True)
        self.assertEqual(self.statuses(), [200] * 3)
        self.assert_two_lines_with("dry run")
        self.assert_two_lines_with("[error]")

    def test_the_level_is_a_setting(self):
        self.edits = {self.level.format("error"): self.level.format("notice")}
        self.start()
        self.statuses()
        self.assert_two_lines_with("[notice]")

    def test_it_can_be_switched_off(self):
        self.edits = {self.level.format("error"): self.level.format("off")}
        self.start()
        self.assertEqual(self.statuses(), [200, 429, 429])
        wait_until("the end of the connection", lambda: "closed keepalive connection" in self.log())
        self.assertEqual(self.lines(), [])


class NginxModule(ErrorLog, shipped.NginxModule, GatewayCase):
    level = "starling_log_level {};"


class NginxLua(ErrorLog, shipped.NginxLua, GatewayCase):
    level = 'log_level = "{}"'


class NginxAuthRequest(Logs, shipped.NginxAuthRequest, GatewayCase):
    node_settings = by_attributes


class HaProxyLua(Logs, shipped.HaProxy, GatewayCase):
    pass


class HaProxyCalls(HaProxyLua):
    file = "haproxy/calls.cfg"


class HaProxySpoe(HaProxyLua):
    file = "haproxy/spoe.cfg"


class EnvoyRateLimit(Logs, shipped.Envoy, GatewayCase):
    domain = "gateway"


class EnvoyTokenBudget(Logs, shipped.Envoy, GatewayCase):
    file, domain = "envoy/token-budget.yaml", "ai"
    edits = (("/etc/envoy", f"{gateways}/envoy"),)


class EnvoyExtAuthz(Logs, shipped.Envoy, GatewayCase):
    file, node_port = "envoy/ext_authz.yaml", HTTP_PORT
    node_settings = by_attributes


class Caddy(Logs, shipped.Caddy, GatewayCase):
    node_settings = by_attributes


class Traefik(Logs, shipped.Traefik, GatewayCase):
    node_settings = by_attributes


if __name__ == "__main__":
    main()
