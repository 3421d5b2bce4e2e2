#!/usr/bin/env python3
"""The files of scripts/gateways count right as they stand, with the simplest rules and the node's flags from their top.

A class here says only which file it runs, and which of the three promises that file makes.
"""

import json
import re
import shlex
import unittest

import test_apisix
import test_features
import test_kong
from gateways import GatewayCase, gateways, main, shipped, wait_equal
from gateways.case import backend_host
from test_models import StandIn as Vendor

prices = {"usd": {"*": {"input": 2, "cached_input": 1, "output": 10}}}


def per_key(name, **amount):
    return {"name": name, "match": {"principal": "*"}, "limits": [{**amount, "per": "year"}]}


ample_budget = per_key("ample", tokens="1M")  # the files for models complain if no rule counts tokens


class Supplied:
    """All files deny a blocked address."""

    address_key, key_header = "client_ip", "X-Api-Key"
    domain = "default"
    target = "/chat"
    keys = ("alice", "made-up", "192.0.2.1", None)

    def flags(self):
        """Those of the first `starling node` command in the file, without the ones that name a path."""
        text = (gateways / self.file.replace("relay", "dynamic")).read_text(encoding="utf-8")  # as relay.yaml says
        words = shlex.split(re.search(r"starling node(.*)", text)[1])
        flags = {name[2:].replace("-", "_"): value for name, value in zip(words[::2], words[1::2], strict=True)}
        return {name: value for name, value in flags.items() if name not in ("config", "http_listen")}

    def serve(self, *rules):
        config = self.rules(json.dumps({"domain": self.domain, "prices": prices, "rules": rules}))
        settings = self.settings_beside() | self.flags() | {"report_port": "4292"}
        self.asked = self.node(1, config=config, **settings).wait_ready()
        self.gateway(self.asked)

    def status(self, key="alice", source=1):
        headers = {"Content-Type": "application/json", "X-Want-Tokens": "1500"}
        headers |= {self.key_header: key} if key else {}
        with self.client(source=self.client_address(source)) as client:
            return client.send("POST", self.target, "{}", headers).status

    def command(self, *words):
        done = self.starling(*words, "--server", self.asked.address)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def test_a_blocked_address_is_denied_whatever_key_it_sends(self):
        self.serve(ample_budget)
        self.assertEqual({self.status(key) for key in self.keys}, {200})
        self.command("block", "add", f"{self.address_key}={self.client_address(1)}")
        self.assertEqual({self.status(key) for key in self.keys}, {429})
        self.assertEqual({self.status(key, source=2) for key in self.keys}, {200})


class KeepsExactRules:
    """For files that mark the address as optional, or send it in a descriptor of its own."""

    def test_an_exact_rule_need_not_list_the_address(self):
        self.serve(per_key("exact", requests=3) | {"exact": True}, ample_budget)
        self.assertEqual([self.status() for _ in range(6)], [200] * 3 + [429] * 3)


class Bills:
    """For files that report the cost of a call."""

    def assert_three_calls_spend(self, budget, cost):
        """`budget` has room for two calls and a half."""
        self.serve(budget)
        for count in (1, 2, 3):
            self.assertEqual(self.status(), 200)
            wait_equal("the bill", self.bill, [count * cost])
        self.assertEqual((self.status(), self.bill()), (429, [3 * cost]))

    def bill(self):
        return [row["used"] for row in json.loads(self.command("usage", "-o", "json"))["rows"]]

    def test_the_simplest_budget_in_tokens_has_an_exact_bill(self):
        self.assert_three_calls_spend(per_key("tokens", tokens=self.call_tokens * 5 // 2), self.call_tokens)

    def test_the_simplest_budget_in_money_has_an_exact_bill(self):
        self.assert_three_calls_spend(per_key("money", usd=self.call_microdollars * 2.5 / 1e6), self.call_microdollars)


class BillsByHeader(Bills):
    """The service sends X-Tokens. They have the higher price, that of output."""

    call_tokens, call_microdollars = 1500, 1500 * 10


class BillsByAnswer(Bills):
    """The service is a model. Its answer has 20 input tokens, 100 cached ones and 30 of output."""

    call_tokens, call_microdollars = 150, 20 * 2 + 100 * 1 + 30 * 10

    def backend(self):
        self.addCleanup(Vendor(self.subnet.host(backend_host)).close)


class NginxModule(Supplied, shipped.NginxModule, GatewayCase):
    pass


class NginxModuleWithCosts(BillsByHeader, NginxModule):
    edits = (("#starling_cost", "starling_cost"),)


class NginxAuthRequest(Supplied, shipped.NginxAuthRequest, GatewayCase):
    file = "nginx/site.conf"


class NginxAuthRequestCalls(BillsByHeader, Supplied, shipped.NginxAuthRequest, GatewayCase):
    file = "nginx/calls.conf"


class NginxLua(KeepsExactRules, BillsByHeader, Supplied, shipped.NginxLua, GatewayCase):
    pass


class NginxLuaCalls(KeepsExactRules, BillsByAnswer, Supplied, shipped.NginxLua, GatewayCase):
    file = "nginx-lua/calls.conf"
    edits = (('"127.0.0.1", port = 8080', '"unix:/run/starling/http.sock"'),)


class HaProxyLua(KeepsExactRules, Supplied, shipped.HaProxy, GatewayCase):
    pass


class HaProxyCalls(BillsByAnswer, HaProxyLua):
    file = "haproxy/calls.cfg"


class HaProxySpoe(HaProxyLua):
    file = "haproxy/spoe.cfg"
    edits = (("timeout check 1s", "timeout check 10s"), ("fall 2", "fall 100"))


class HaProxySpoeWithCosts(BillsByHeader, HaProxySpoe):
    edits = (*HaProxySpoe.edits, ("#calls ", ""))


class Envoy(Supplied, shipped.Envoy, GatewayCase):
    address_key, domain = "remote_address", "gateway"


class EnvoyTokens(KeepsExactRules, BillsByAnswer, Envoy):
    file, domain = "envoy/token-budget.yaml", "ai"
    edits = (("/etc/envoy", f"{gateways}/envoy"),)
    keys = Supplied.keys[:-1]  # this file refuses calls without a key


class EnvoyExtAuthz(Supplied, shipped.Envoy, GatewayCase):
    file, node_port = "envoy/ext_authz.yaml", 8080


class Caddy(Supplied, shipped.Caddy, GatewayCase):
    pass


class Traefik(Supplied, shipped.Traefik, GatewayCase):
    pass


class TraefikRelay(Traefik):
    file = "traefik/relay.yaml"


class Apisix(KeepsExactRules, Supplied, GatewayCase):
    """Its Lua in a plain nginx."""

    file = "apisix/route.yaml"
    start_proxy = test_apisix.Apisix.start_proxy

    def flags(self):
        return {}  # the first command in the file is for `forward-auth`


class ApisixModels(BillsByAnswer, Apisix):
    target = "/v1/chat"


class Kong(BillsByAnswer, Supplied):
    file = "kong/kong.yaml"
    key_header, keys = "apikey", ("alice", "bob")  # Kong refuses other keys before the check

    def gateway(self, _):
        self.start(test_kong.login, self.by_rules(usage=True), vendor=True)


class KongPlugin(Kong, test_features.Kong):
    by_rules = test_kong.Plugin.by_rules


class KongPostFunction(KeepsExactRules, Kong, test_features.Kong):
    by_rules, options = test_kong.PostFunction.by_rules, test_kong.PostFunction.options


class Folder(unittest.TestCase):
    def test_each_file_that_starts_a_node_is_run(self):
        not_run = {"ingress-nginx/ingress.yaml"}  # it needs Kubernetes
        run = {each.file for each in globals().values() if isinstance(each, type) and hasattr(each, "file")}
        files = [path for path in gateways.glob("*/*") if "starling node" in path.read_text(encoding="utf-8")]
        self.assertEqual({str(path.relative_to(gateways)) for path in files} - run, not_run)


if __name__ == "__main__":
    main()
