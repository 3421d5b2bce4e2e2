#!/usr/bin/env python3
"""The table "What works where" of docs/gateways.md: each cell that says yes becomes a test with a rule from the manual.

A rule is changed in two ways. It matches only the keys that the table gives for the way, and its windows outlast the test.
"""

import concurrent.futures
import json
import re
import unittest
from types import MappingProxyType

import test_kong
from gateways import GatewayCase, gateways, main, shipped, wait_equal, wait_until
from gateways.kong import RealKong, StandInKong, real_kong
from gateways.process import tree
from harness import long_window
from harness.burst import together
from test_kong import yaml

by_contract = {"survives", "stalls"}  # test_contract.py has this column
untested = ("(not run)", "(partly run)")  # how the rows end that no test runs
reported = ("count_statuses", "at_once", "tokens")
by_attributes = MappingProxyType({"attributes": "principal=X-Api-Key|@client_ip", "trusted_hops": "1"})
login_rules_text = """rules:
  - name: login
    match: {path: [/login, "/login/*", "/login.*", "/login;*"], method: POST, client_ip: "*"}
    ignore_case: [path]
    limits: [{requests: 5, per: 1m}]
    count_statuses: [401, 403]
    ban: [5m, 1h, 1d]
    message: Too many attempts.
"""


def manual(page):
    return (tree / f"docs/{page}.md").read_text(encoding="utf-8")


def read_table():
    """Returns the keys and the features of each way."""
    section = manual("gateways").split("\n## What works where\n")[1].partition("\n## ")[0]
    head, *rows = (line.split(" | ") for line in re.findall(r"(?m)^\| (.*) \|$", re.sub(r"\[(.*?)\]\(.*?\)", r"\1", section)))
    found = {}
    for ways, keys, *cells in rows:
        assert all(re.fullmatch("no|yes(, with .*)?", cell) for cell in cells), f"expected yes or no, found {cells}"
        features = [name for title, cell in zip(head[2:], cells, strict=True) if cell != "no" for name in re.findall(r"\w+", title)]
        found.update(dict.fromkeys(ways.split("; "), (re.findall("`(.*?)`", keys), features)))
    return found


table = read_table()


class Way:
    """A subclass names its `row`, and gets a test for each feature there."""

    row = None

    def __init_subclass__(cls):
        super().__init_subclass__()
        cls.keys, features = table[cls.row]
        for feature in set(features) - by_contract:
            setattr(cls, f"test_{feature}", lambda self, feature=feature: self.run_cell(feature))

    def run_cell(self, feature):
        getattr(self, f"check_{feature}")()

    def printed_rules(self, page, words):
        """The first rules on the page that have these words."""
        return self.adapted_rules(next(each for each in re.findall(r"(?s)```yaml\n(.*?)```", manual(page)) if words in each))

    def adapted_rules(self, text):
        """A caller whose key is not sent becomes `principal`."""
        rules = yaml.safe_load(text)["rules"]
        for rule in rules:
            rule["match"] = {key if key in self.keys else "principal": value
                             for key, value in rule["match"].items() if key in self.keys or value == "*"}
            if "path" not in self.keys:
                rule.pop("ignore_case", None)
            for limit in rule.get("limits", ())[:1]:
                if "delay" not in limit:
                    limit["per"] = long_window()[0]
        return rules

    def login_rules(self):
        return self.adapted_rules(login_rules_text)

    def serve(self, rules):
        self.asked = self.node(1, config=self.rules(json.dumps({"rules": rules})), max_counters="10000", report_port="4292",
                               **self.node_settings).wait_ready()
        self.gateway(self.asked)

    def post(self, target="/", key="alice", source=1, **headers):
        with self.client(source=self.client_address(source)) as client:
            return client.request("POST", target, key, **headers)

    def statuses(self, count, **arguments):
        return [self.post(**arguments).status for _ in range(count)]

    def is_banned(self, rule):
        return rule in self.starling("ban", "list", "--server", self.asked.address).stdout

    def test_keys(self):
        self.serve([{"name": key, "match": {key: "*"}, "limits": [{"requests": 1, "per": "year"}]} for key in self.keys])
        self.post()
        for key in self.keys:
            wait_until(f"a decision by {key}", lambda key=key: self.asked.metrics().sum("starling_decisions_total", rule=key))

    def check_windows(self):
        self.serve(self.printed_rules("recipes", "name: per-client\n    match: {client_ip: \"*\"}\n    limits: [{requests: 3,"))
        self.assertEqual(self.statuses(4), [200] * 3 + [429])

    def check_buckets(self):
        self.serve(self.printed_rules("recipes", "burst: 5"))
        self.assertEqual(self.statuses(6), [200] * 5 + [429])

    def check_bans(self):
        self.serve(self.printed_rules("recipes", "name: flood"))
        self.assertEqual(self.statuses(51), [200] * 5 + [429] * 46)
        self.assertTrue(self.is_banned("flood"))

    def check_delay(self):
        """The burst is 6. test_delays.py looks at the waits."""
        self.serve(self.printed_rules("bursts", "delay: 2s"))
        self.assertEqual(set(together(lambda _: self.post().status, range(20))), {200})

    def check_count_statuses(self):
        self.serve(self.login_rules())
        for status in [200] * 8 + [401] * 5:  # gateways report after they have answered, so a place may not be free yet
            wait_equal("the login", lambda status=status: self.post("/login", X_Want_Status=str(status)).status, status)
        wait_until("the ban", lambda: self.post("/login").status == 429 and self.is_banned("login"))
        self.assertEqual(self.backend().requests_count(), 13)

    def check_at_once(self):
        self.serve(self.printed_rules("recipes", "name: sockets"))
        with concurrent.futures.ThreadPoolExecutor() as pool:
            calls = [pool.submit(self.post, X_Hold="1") for _ in range(2)]
            wait_equal("the calls at the service", self.backend().requests_count, 2)
            third = self.post()
            for _ in calls:
                self.backend().end_stream()
        self.assertEqual(third.status, 429)
        wait_equal("a call after their end", lambda: self.post().status, 200)

    def check_queue(self):
        self.serve([{"name": "pool", "match": {"principal": "*"}, "at_once": 1, "lease": "10m", "queue": "5m"}])
        with concurrent.futures.ThreadPoolExecutor() as pool:
            first = pool.submit(self.post, X_Hold="1")
            wait_equal("the calls at the service", self.backend().requests_count, 1)
            second = pool.submit(self.post)
            wait_until("the wait", lambda: second.done() or self.asked.metrics().sum("starling_queue_requests_total"))
            served_meanwhile = self.backend().requests_count()
            self.backend().end_stream()
        self.assertEqual((served_meanwhile, first.result().status, second.result().status), (1, 200, 200))

    def check_tokens(self):
        self.serve(self.printed_rules("budgets", "tokens: 100k"))
        for _ in range(2):
            self.assertEqual(self.post(X_Want_Tokens="50001").status, 200)
            wait_equal("the running calls", lambda: self.asked.metrics().sum("starling_calls_open"), 0)
        self.assertEqual(self.post().status, 429)

    def check_read_request(self):
        """test_vendor_limits.py has the manual's rules. An `exact` rule without `model` must still apply."""
        self.serve([{"name": "model", "match": {"model": "*"}, "limits": [{"output_tokens": 100_000, "per": "300d"}], "lease": "10m"},
                    {"name": "exact", "match": {"principal": "*"}, "exact": True, "limits": [{"requests": 2, "per": "year"}]}])
        for model, name in (("a&b%1", "a&b%1"), (None, "unknown")):
            body = json.dumps({"prompt": "word\n" * 100_000, "max_tokens": 70, "model": model})
            with concurrent.futures.ThreadPoolExecutor() as pool:
                count = self.backend().requests_count()
                call = pool.submit(self.post, body=body, X_Hold="1")
                wait_equal("the calls at the service", self.backend().requests_count, count + 1)
                reserved = sum(row["used"] + row["held"] for row in self.asked.counters(model=name))
                self.backend().end_stream()
            self.assertEqual((call.result().status, reserved), (200, 70))
        if self.keys == ["principal"]:
            self.assertEqual(self.post(body="{}").status, 429)

    def check_message(self):
        self.serve(self.adapted_rules(login_rules_text))
        target = "/login" if "path" in self.keys else "/"
        self.assertEqual(self.statuses(5, target=target, X_Want_Status="401"), [401] * 5)
        self.assertEqual(self.post(target).json()["message"], "Too many attempts.")


class FallsBack:
    """For files whose `principal` is the API key, or else the address."""

    def test_only_a_key_that_spells_an_address_is_renamed(self):
        self.serve([{"name": "one", "match": {"principal": "*"}, "limits": [{"requests": 1, "per": "year"}]}])
        victim = self.client_address(2)
        for key in (victim, "2001:DB8::/64", "1:2:3:4:5:6:7:8", f"::ffff:{victim}", f"0:0:0:0:0:ffff:{victim}"):
            self.assertEqual((self.statuses(2, key=key), self.asked.total(principal=f"key:{key}")), ([200, 429], 1), key)
        self.post(key=f"Bearer {victim}")
        self.assertEqual((self.post(key=None, source=2).status, self.asked.total(principal=victim)), (200, 1))
        for key in ("abc123", "ab:cd:ef:01:02:03", "1.2.3", "team::a"):
            self.assertEqual((self.post(key=key).status, self.asked.total(principal=key)), (200, 1), key)


class NginxModule(Way, shipped.NginxModule, GatewayCase):
    row = "nginx module"
    edits = (("#starling_cost", "starling_cost"),)


class NginxLua(Way, FallsBack, shipped.NginxLua, GatewayCase):
    row = "nginx with Lua"

    def check_read_request(self):
        self.edits = (("fail_open = true,", "fail_open = true, read_request = true,"),)
        super().check_read_request()


class NginxAuthRequest(Way, shipped.NginxAuthRequest, GatewayCase):
    row = "nginx, `auth_request`"
    node_settings = by_attributes


class HaProxyLua(Way, FallsBack, shipped.HaProxy, GatewayCase):
    row = "HAProxy with Lua"

    def run_cell(self, feature):
        if feature in (*reported, "queue"):
            self.file = "haproxy/calls.cfg"
        super().run_cell(feature)

    def test_the_file_for_calls_renames_the_same_keys(self):
        self.file = "haproxy/calls.cfg"
        self.test_only_a_key_that_spells_an_address_is_renamed()


class HaProxySpoe(Way, FallsBack, shipped.HaProxy, GatewayCase):
    row = "HAProxy by SPOE"
    file = "haproxy/spoe.cfg"
    edits = (("#calls ", ""),)
    node_settings = MappingProxyType({"spoe_port": "8082"})


class Envoy(Way, shipped.Envoy, GatewayCase):
    row = "Envoy's rate limit filter"
    edits = (("domain: gateway", "domain: default"),)

    def run_cell(self, feature):
        if feature in ("at_once", "tokens"):
            self.file, self.edits = "envoy/token-budget.yaml", {"domain: ai": "domain: default", "/etc/envoy": f"{gateways}/envoy"}
        super().run_cell(feature)

    def login_rules(self):
        self.keys = ("endpoint", "remote_address")  # of the route /login
        return self.printed_rules("envoy", "count_statuses")


class EnvoyExtAuthz(Way, shipped.Envoy, GatewayCase):
    row = "Envoy, `ext_authz`"
    file = "envoy/ext_authz.yaml"
    node_port = 8080
    node_settings = MappingProxyType({"attributes": re.search(r"--attributes (\S+)", (gateways / file).read_text(encoding="utf-8"))[1]})


@(test_kong.with_kong if real_kong else test_kong.with_nginx)
class Kong(test_kong.KongCase):
    kind = RealKong if real_kong else StandInKong

    def gateway(self, _):
        reads = self.id().endswith("read_request")
        self.start(self.by_rules(usage=reads, read_request=reads))


class KongPlugin(Way, Kong):
    row = "Kong's plugin"
    by_rules = test_kong.Plugin.by_rules


class KongPostFunction(Way, Kong):
    row = "Kong's `post-function`"
    by_rules, options = test_kong.PostFunction.by_rules, test_kong.PostFunction.options


class Caddy(Way, shipped.Caddy, GatewayCase):
    row = "Caddy"
    node_settings = by_attributes


class Traefik(Way, shipped.Traefik, GatewayCase):
    row = "Traefik"
    node_settings = by_attributes


class Table(unittest.TestCase):
    def test_each_way_is_run_or_says_that_it_is_not(self):
        self.assertEqual({row for row in table if not row.endswith(untested)}, {"middlewares", *(way.row for way in Way.__subclasses__())})

    def test_each_feature_of_the_middlewares_has_a_test_with_the_applications(self):
        names = {"windows": "the_client_gets_the_headers", "buckets": "the_delay_rule", "delay": "the_delay_rule", "bans": "the_login_rule",
                 "count_statuses": "the_login_rule", "message": "the_client_gets_the_headers", "at_once": "at_once_holds",
                 "tokens": "tokens_of_a_stream"}
        tests = (tree / "tests/interop/test_applications.py").read_text(encoding="utf-8")
        self.assertEqual([feature for feature in set(table["middlewares"][1]) - by_contract if f"def test_{names[feature]}" not in tests], [])


if __name__ == "__main__":
    main()
