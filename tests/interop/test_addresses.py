#!/usr/bin/env python3
"""Each guide keeps the points of contract/addresses.py. A class says only how a reader follows its steps."""

import re
import unittest

import test_applications
import test_features
import test_gateway_guides
import test_kong
from contract.addresses import Addresses
from contract.applications import Application
from gateways import GatewayCase, gateways, main, shipped


class NginxModule(Addresses, shipped.NginxModule, GatewayCase):
    page = "nginx"

    def follow(self, step):
        self.edits = {self.directive: re.search("starling_limit .*;", step)[0]}
        return {}


class NginxAuthRequest(Addresses, shipped.NginxAuthRequest, GatewayCase):
    page, file = "nginx-auth-request", "nginx/site.conf"


class NginxLua(Addresses, shipped.NginxLua, GatewayCase):
    pass


class Models(Addresses, shipped.NginxLua, GatewayCase):
    page, file = "models", "nginx-lua/calls.conf"
    edits = (('"127.0.0.1", port = 8080', '"unix:/run/starling/http.sock"'),)
    test_the_second_step_also_limits_keys = None  # it has one step, whose budgets test_gateway_guides.py spends

    def follow(self, step):
        return super().follow(step) | {"state_dir": self.directory / "counts"}


class HaProxyLua(Addresses, shipped.HaProxy, GatewayCase):
    def test_an_ipv6_network_is_one_client(self):
        self.edits = (*self.edits, ("#balancer ", ""), ("10.0.0.0/8", "127.0.0.0/8"))
        self.start_step(self.steps()[0])
        found = [self.status(1, next(self.keys), X_Forwarded_For=f"2001:db8::{host}") for host in range(6)]
        self.assertEqual(found, [200] * 5 + [429])


class HaProxyCalls(HaProxyLua):
    file = "haproxy/calls.cfg"


class HaProxySpoe(Addresses, shipped.HaProxy, GatewayCase):
    page, file = "haproxy", "haproxy/spoe.cfg"
    edits = test_gateway_guides.HaProxy.edits

    def follow(self, step):
        return {"spoe_port": "8082"}


class Caddy(Addresses, shipped.Caddy, GatewayCase):
    page = "caddy"


class Traefik(Addresses, shipped.Traefik, GatewayCase):
    page = "traefik"


class TraefikRelay(Traefik):
    file = "traefik/relay.yaml"


class Envoy(Addresses, shipped.Envoy, GatewayCase):
    page, address_key = "envoy", "remote_address"
    test_the_first_step_limits_and_blocks_addresses = None  # it begins with both limits


class EnvoyTokens(Envoy):
    file = "envoy/token-budget.yaml"
    edits = (("domain: ai", "domain: gateway"), ("/etc/envoy", f"{gateways}/envoy"))

    def status(self, source, key=None, **headers):
        return super().status(source, key or next(self.keys), **headers)  # this file refuses calls without a key


class EnvoyExtAuthz(Addresses, shipped.Envoy, GatewayCase):
    file, node_port = "envoy/ext_authz.yaml", 8080

    def follow(self, step):
        return super().follow((gateways / self.file).read_text(encoding="utf-8"))


class KongPlugin(Addresses, test_features.Kong):
    by_rules = test_kong.Plugin.by_rules
    test_the_second_step_also_limits_keys = None  # Kong counts only consumers that it has verified


class KongPostFunction(KongPlugin):
    options, by_rules = test_kong.PostFunction.options, test_kong.PostFunction.by_rules


class Middleware(Addresses, test_applications.Commands):
    page, key_header = "applications", "X-User"
    source, start_proxy = Application.source, Application.start_proxy


@unittest.skipUnless(test_applications.python, f"expected FastAPI, found none; {test_applications.advice}")
class FastApi(Middleware, GatewayCase):
    language = "python"


class Express(Middleware, GatewayCase):
    language = "js"


class Go(Middleware, GatewayCase):
    language = "go"


if __name__ == "__main__":
    main()
