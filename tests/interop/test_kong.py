#!/usr/bin/env python3
"""The Kong plugin and kong.yaml: with a stand-in for Kong in nginx, and with the `kong` command in $STARLING_KONG."""

import collections
import concurrent.futures
import contextlib
import itertools
import json
import re
import shutil
import subprocess
import threading
import time
import unittest

import yaml
from app_server import app_port
from gateways import GatewayCase, gateways, main, tokens, wait_equal, wait_until
from gateways.case import backend_host, backend_port, gateway_port
from gateways.kong import RealKong, StandInKong, consumer, http_2_port, real_kong
from gateways.process import lua_modules, program, tree
from gateways.service import Service
from harness import HTTP_PORT, patience
from harness.burst import together
from test_models import StandIn as Vendor

login = {"name": "key-auth", "config": {}}
tokens_rule = 'rules: [{name: tokens, match: {principal: "*"}, limits: [{tokens: 450, per: year}], expected_cost: 7}]'
model_rules = """rules:
  - {name: input, match: {model: "*"}, limits: [{input_tokens: 1T, per: 300d}], lease: 10m}
  - {name: output, match: {model: "*"}, limits: [{output_tokens: 1T, per: 300d}], lease: 10m}"""
long_route = "straße-" + "x" * 130


def starling(scope=None, **config):
    return {"name": "starling", **(scope or {}), "config": {"timeout": 10000, **config}}


def used(node, principal):
    return sum(each["used"] for each in node.counters(principal=principal))


def wait_tokens(node, model, **expected):
    """What is used or reserved under `model_rules`."""
    wait_equal(f"the tokens of {model}", lambda: {row["rule"]: row["used"] + row["held"] for row in node.counters(model=model)}, expected)


class KongCase(GatewayCase):
    """The service `shop` has the routes of `paths`. With `vendor`, it answers as a language model."""

    kind = None

    def setUp(self):
        super().setUp()
        self.folders = (self.directory / f"kong-{number}" for number in itertools.count())
        self.address, self.node_address = self.subnet.host(101), self.subnet.host(1)

    def start_node(self, rules="rules: []", **settings):
        return self.node(1, config=self.rules(rules), max_counters="10000", **settings).wait_ready()

    def start(self, *plugins, vendor=False):
        if vendor:
            self.vendor = Vendor(self.subnet.host(backend_host))
            self.addCleanup(self.vendor.close)
        else:
            self.backend()
        paths = {"all": "/", "chat": "/chat", "chat-stream": "/chat-stream", long_route: "/long", long_route + "y": "/longer"}
        declared = {
            "services": [{"name": "shop", "url": f"http://{self.subnet.host(backend_host)}:{app_port if vendor else backend_port}"}],
            "routes": [{"name": name, "service": "shop", "paths": [path], "strip_path": False} for name, path in paths.items()],
            "consumers": [consumer("alice", "alice-2", username="alice"), consumer("bob", username="bob"),
                          consumer("namesake", custom_id="alice"), consumer("c-1", custom_id="c-1"), consumer("c-2", custom_id="c-2"),
                          tokens.issuer],
            "plugins": list(plugins),
        }
        folder = next(self.folders)
        if any(plugin["name"] == "post-function" for plugin in plugins):
            shutil.copytree(gateways / "kong", folder)
        self.kong = self.kind(self, folder, self.address, f"{self.node_address}:{HTTP_PORT}", declared)
        self.addCleanup(lambda: self.assertNotRegex(self.kong.log(), "runtime error|stack traceback"))

    def get(self, target="/", source=None, **headers):
        with self.client(source=source) as client:
            return client.get(target, **headers)

    def passed(self, target="/", **headers):
        """How many of five requests pass."""
        statuses = [self.get(target, **headers).status for _ in range(5)]
        self.assertLessEqual(set(statuses), {200, 429})
        return statuses.count(200)

    @contextlib.contextmanager
    def held_call(self, path, body, *, http_2=False, with_length=True):
        """The vendor has the call and does not answer. Then the client leaves."""
        (self.directory / "body").write_text(json.dumps(body))
        command = ["curl", "--noproxy", "*", "-sX", "POST", "-H", "Content-Type: application/json",
                   "--http2-prior-knowledge" if http_2 else "--http1.1", *(("--data-binary", "@-") if with_length else ("-T", "-")),
                   f"http://{self.address}:{http_2_port if http_2 else gateway_port}{path}?before"]
        count = self.vendor.waiting_count
        with (self.directory / "body").open() as file, subprocess.Popen(command, stdin=file) as client:
            try:
                wait_equal("the calls at the vendor", lambda: self.vendor.waiting_count, count + 1)
                yield
            finally:
                client.kill()

    def head_by_grpc(self):
        return subprocess.run(["curl", "--noproxy", "*", "-si", "--http2-prior-knowledge", "-X", "POST", "-H",
                               "Content-Type: application/grpc", f"http://{self.address}:{http_2_port}/"],
                              capture_output=True, text=True, timeout=20 * patience(), check=True).stdout


class Rules:
    """What the plugin and kong.yaml both do. `by_rules(usage)` is either of them, and `by_imported_rules()` sends the import's keys."""

    def ai_proxy(self, route):
        model = {"provider": "openai", "name": "m", "options": {"upstream_url": f"http://{self.subnet.host(backend_host)}:{app_port}/{route}"}}
        return {"name": "ai-proxy", "route": route,
                "config": {"route_type": "llm/v1/chat", "auth": {"header_name": "Authorization", "header_value": "a"}, "model": model}}

    def chat(self, target, key, **headers):
        body = json.dumps({"messages": [{"role": "user", "content": "hello"}], "stream": "stream" in target})
        with self.client() as client:
            return client.request("POST", target, body=body, apikey=key, Content_Type="application/json", **headers)

    def test_whole_and_streamed_calls_behind_ai_proxy_cost_their_tokens(self):
        node = self.start_node(tokens_rule)
        self.start(login, self.by_rules(usage=True), self.ai_proxy("chat"), self.ai_proxy("chat-stream"), vendor=True)
        for target, key in (("/chat", "alice"), ("/chat-stream", "bob")):
            for count, encoding in enumerate(("identity", "gzip", "identity"), start=1):
                self.assertEqual(self.chat(target, key, Accept_Encoding=encoding).status, 200)
                wait_equal(f"the tokens of {target}", lambda key=key: used(node, key), count * 150)
            self.assertEqual(self.chat(target, key).status, 429)

    def test_a_call_reserves_its_estimate_however_its_body_and_its_model_arrive(self):
        node = self.start_node(model_rules)
        self.start(self.by_rules(usage=True, read_request=True), vendor=True)
        ways = itertools.product((100, 500_000), (False, True), (False, True))  # the large body is in a file
        for number, (words, http_2, with_length) in enumerate(ways):
            body = {"text": "abc\n" * words, "max_tokens": 70, "model": f"m{number}"}
            with self.held_call("/chat", body, http_2=http_2, with_length=with_length):
                wait_tokens(node, body["model"], input=words + 7, output=70)
            wait_tokens(node, body["model"], input=words + 7, output=0)
        for path, model in (("/v1beta/models/g:generateContent", "g"), ("/model/arn%3Ab%2Fc/converse", "arn:b/c"),
                            ("/openai/deployments/d/chat/completions", "d")):
            with self.held_call(path, {"text": "word"}):
                wait_tokens(node, model, input=2, output=1000)

    def test_behind_ai_proxy_the_answer_replaces_the_estimate(self):
        node = self.start_node(model_rules)
        self.start(self.by_rules(usage=True, read_request=True), self.ai_proxy("chat"), self.ai_proxy("chat-stream"), vendor=True)
        for count, target in enumerate(("/chat", "/chat-stream"), start=1):
            body = json.dumps({"model": "m", "messages": [{"role": "user", "content": "hello"}], "stream": "stream" in target})
            with self.client() as client:
                self.assertEqual(client.request("POST", target, body=body, Content_Type="application/json").status, 200)
            wait_tokens(node, "m", input=count * 120, output=count * 30)

    def test_usage_under_a_rule_that_counts_no_tokens_is_in_the_log(self):
        self.start_node('rules: [{name: calls, match: {principal: "*"}, limits: [{requests: 9, per: year}]}]')
        self.start(login, self.by_rules(usage=True), vendor=True)
        self.assertEqual(self.chat("/chat", "alice").status, 200)
        wait_until("the advice", lambda: "a rule with a limit in tokens or money" in self.kong.log())

    def test_x_tokens_of_a_buffered_answer_counts(self):
        node, proxy = self.start_node(tokens_rule), self.ai_proxy("chat")
        self.start(login, self.by_rules(), proxy, vendor=True)
        self.assertEqual(self.chat("/chat?told", "alice").status, 200)
        wait_equal("the tokens", lambda: used(node, "alice"), 1500)

    def test_calls_that_run_during_a_reload_end_with_their_cost(self):
        node = self.start_node(tokens_rule)
        self.start(login, self.by_rules(usage=True))
        with concurrent.futures.ThreadPoolExecutor() as pool:
            calls = [pool.submit(self.chat, "/", "alice", X_Hold="1") for _ in range(4)]
            wait_equal("the calls at the service", self.backend().requests_count, 4)
            self.kong.reload()
            wait_until("the old worker to be exiting", lambda: "gracefully shutting down" in self.kong.log())
            for _ in calls:
                self.backend().end_stream()
        self.assertEqual([call.result().status for call in calls], [200] * 4)
        wait_equal("the running calls", lambda: node.metrics().sum("starling_calls_open"), 0)
        self.assertEqual(used(node, "alice"), 4 * 18)  # the estimate for such a request
        self.assertEqual(self.get(apikey="bob").headers["X-RateLimit-Limit"], "450")

    def test_a_header_that_the_service_sends_too_arrives_once(self):
        self.start_node(tokens_rule, headers="openai")
        self.start(login, self.by_rules(), vendor=True)
        self.assertEqual(self.chat("/chat", "alice").headers.get_all("X-RateLimit-Limit-Tokens"), ["450"])

    def test_a_denied_grpc_client_gets_resource_exhausted(self):
        self.beside(0)
        self.start(self.by_rules())
        self.assertIn("grpc-status: 8\n", self.head_by_grpc())

    def test_log_plugins_and_spans_get_the_rule_and_the_reason_of_a_denial(self):
        self.start_node('rules: [{name: few, match: {principal: "*"}, limits: [{requests: 4, per: year}]}]')
        log = self.directory / "kong-0.log"
        log.touch()
        log.chmod(0o666)  # a worker opens it
        self.start(self.by_rules(), {"name": "file-log", "config": {"path": str(log)}},
                   {"name": "opentelemetry", "config": {"traces_endpoint": f"http://{self.subnet.host(backend_host)}:{backend_port}/spans"}})
        self.assertEqual(self.passed(), 4)
        wait_equal("the log", lambda: [self.kong.log().count(each) for each in ('"rule":"few"', '"reason":"limit"')], [1, 1])
        if self.kind is RealKong:
            wait_until("the span", lambda: all(each in self.backend().spans for each in (b"starling.rule", b"few")))

    def test_imported_rules_know_consumers_without_a_username_and_keep_their_message(self):
        old = {"_format_version": "3.0", "plugins": [{"name": "rate-limiting", "config": {"year": 2, "error_message": "enough"}}],
               "consumers": [{"custom_id": "c-1", "plugins": [{"name": "rate-limiting", "config": {"year": 4}}]}]}
        self.start_node(self.starling("config", "import", "--from", "kong", self.rules(json.dumps(old), "old.yaml")).stdout)
        self.start(login, self.by_imported_rules())
        self.assertEqual([self.passed(apikey=key) for key in ("c-1", "c-2", "bob")], [4, 2, 2])
        self.assertEqual(self.get(apikey="bob").json()["message"], "enough")


class PostFunction(Rules):
    def options(self):
        return f'address = "{self.node_address}", port = {HTTP_PORT}, timeout_ms = 10000,'

    def by_rules(self, usage=False, read_request=False):
        text = (gateways / "kong/kong.yaml").read_text(encoding="utf-8").replace("secret = {},", "secret = {}, " + self.options())
        for marker in re.findall(r"`(.*?)`", re.search(r"\(remove (.*?)\)", text)[1]) if usage else ():
            text = text.replace(marker, "")
        if read_request:
            text = text.replace("read_request = false", "read_request = true")
        return yaml.safe_load(text)["services"][0]["plugins"][0]

    def by_imported_rules(self):
        code = re.search(r"(?s)```lua\n(.*?)\)\n```", (tree / "protocol/conversions.md").read_text(encoding="utf-8"))[1]
        plugin = self.by_rules()
        access = plugin["config"]["access"]
        access[0] = re.sub(r"(?s)local consumer.*?\n}\)", f"{code}, {{ {self.options()} }})", access[0])
        return plugin


class Plugin(Rules):
    def by_rules(self, usage=False, **more):
        return starling(rules=True, usage=usage, **more)

    by_imported_rules = by_rules

    def test_clients_get_the_headers_the_code_and_the_message_of_kong(self):
        self.start_node(headers="none")
        cloud = {"auth_provider": "aws", "aws_is_serverless": False, "aws_region": None}
        self.start(starling(month=9, year=1.5, error_code=418, error_message="enough", policy="redis", sync_rate=1,
                            redis={"host": "nowhere", "password": "", "cloud_authentication": cloud}, redis_port=6379),
                   starling({"route": "chat"}, year=1, hide_client_headers=True))
        first, _, denied = (self.get() for _ in range(3))
        names = ("RateLimit-Limit", "RateLimit-Remaining", "X-RateLimit-Remaining-Month", "X-RateLimit-Limit-Year")
        self.assertEqual([first.headers[name] for name in names], ["2", "1", "8", "2"])
        self.assertEqual((denied.status, denied.json()["message"], denied.headers["RateLimit-Remaining"]), (418, "enough", "0"))
        self.assertEqual(denied.headers["Retry-After"], denied.headers["RateLimit-Reset"])
        for status in (200, 429):
            answer = self.get("/chat")
            self.assertEqual(answer.status, status)
            self.assertNotRegex(str(answer.headers), "(?i)ratelimit|retry|starling")

    def test_of_windows_with_equally_much_left_the_headers_describe_the_longest(self):
        self.start_node()
        self.start(login, starling(month=5, year=6, limit_name="plan"),
                   starling({"route": "chat"}, year=6, limit_name="plan"))
        self.get("/chat", apikey="bob")
        headers = self.get(apikey="bob").headers
        self.assertEqual([headers[name] for name in ("X-RateLimit-Remaining-Month", "RateLimit-Remaining", "RateLimit-Limit")], ["4", "4", "6"])

    def test_a_limit_is_named_after_its_route_or_service_and_never_after_a_consumer(self):
        node = self.start_node()
        self.start(login, starling({"service": "shop"}, year=1), starling({"route": "chat"}, year=2, admission="strict"),
                   starling({"route": "chat-stream"}, year=3, limit_name="plan", algorithm="sliding_window"),
                   starling({"consumer": "bob"}, year=4))
        self.assertEqual([self.passed(target, apikey="alice") for target in ("/", "/long", "/chat", "/chat-stream")], [1, 0, 2, 3])
        self.assertEqual([self.passed(target, apikey="bob") for target in ("/", "/chat")], [4, 0])
        for name in ("kong", "kong:service:shop", "kong:route:chat", "plan"):
            wait_until(f"{name} in the metrics", lambda name=name: node.metrics().sum("starling_decisions_total", rule=name))

    def test_routes_with_long_and_foreign_names_have_limits_of_their_own(self):
        self.start_node()
        self.start(starling({"route": long_route}, year=2), starling({"route": long_route + "y"}, year=2))
        self.assertEqual([self.passed("/long"), self.passed("/longer")], [2, 2])

    def test_limit_by_chooses_the_caller(self):
        self.start_node()
        self.start(login, starling(year=1), starling({"route": "chat"}, year=1, limit_by="credential"),
                   starling({"route": "chat-stream"}, year=1, limit_by="service"),
                   starling({"route": long_route}, year=1, limit_by="path", path="/long/a"))
        callers = [{"apikey": key, "source": self.client_address(host)} for key, host in (("alice", 1), ("alice-2", 2), ("namesake", 2))]
        for target, expected in {"/": [1, 0, 1], "/chat": [1, 1, 1], "/chat-stream": [1, 0, 0], "/long/a": [1, 0, 0],
                                 "/long/b": [1, 1, 0]}.items():
            self.assertEqual([self.passed(target, **caller) for caller in callers], expected, target)

    def test_a_header_is_a_secret_and_no_value_of_it_avoids_the_limit(self):
        node = self.start_node()
        self.start(starling(year=2, limit_by="header", header_name="X-Api-Key"))
        for key in ("sk-1", "m&starling-limit=9/1s&hits=0", "", "\xff\t%00", "&" * 7000, "&" * 7001, self.client_address(), None):
            self.assertEqual(self.passed("/?starling-limit=9/1s", key=key, source=self.client_address()), 2, repr(key)[:40])
        wait_until("the caller's fingerprint", lambda: self.fingerprint("sk-1").encode() in node.get("/v1/top").body)
        self.assertNotIn(b"sk-1", node.get("/v1/top").body)

    def test_a_header_cannot_spend_what_the_rules_give_an_address(self):
        self.start_node('rules: [{name: few, match: {principal: "*"}, limits: [{requests: 2, per: year}]}]')
        self.start(starling(rules=True, limit_by="header", header_name="X-Api-Key"))
        self.assertEqual([self.passed(key=key, source=self.client_address()) for key in (self.client_address(), None)], [2, 2])

    def test_an_exact_rule_need_not_list_the_method(self):
        keys = 'principal: "*", client_ip: "*", service: "*", route: "*"'
        self.start_node(f"""rules:
  - {{name: without, match: {{{keys}, path: /a}}, exact: true, limits: [{{requests: 2, per: year}}]}}
  - {{name: with, match: {{{keys}, path: /b, method: GET}}, exact: true, limits: [{{requests: 3, per: year}}]}}
  - {{name: too-few-keys, match: {{{keys}, method: GET}}, exact: true, limits: [{{requests: 1, per: year}}]}}
""")
        self.start(starling(rules=True))
        self.assertEqual([self.passed("/a"), self.passed("/b")], [2, 3])

    def test_its_own_limit_and_the_rules_both_apply(self):
        self.start_node('rules: [{name: team, match: {header.x-team: "*", route: chat}, limits: [{requests: 1, per: year}]}]')
        self.start(login, starling(year=3, rules=True, rule_headers=["X-Team"]))
        self.assertEqual([self.passed(apikey="alice", X_Team="a"), self.passed("/chat", apikey="bob", X_Team="a")], [3, 1])

    def test_the_bill_hides_only_the_rule_headers_that_are_credentials_or_secret_keys(self):
        shown, hidden = ["X-Team", "X-Token-Class", "X-Key"], ["X-Api-Key", "apikey", "X_Auth_Token", "X-Badge"]
        names = shown + hidden
        rules = [{"name": name, "match": {f"header.{name.lower()}": "*"}, "limits": [{"requests": 9, "per": "year"}]} for name in names]
        node = self.start_node(json.dumps({"rules": rules}), secret_keys="header.x-badge")
        self.start(starling(rules=True, rule_headers=names))
        self.assertEqual(self.get(**{name: f"value-of-{name}" for name in names}).status, 200)

        def billed():
            rows = json.loads(self.starling("usage", "-o", "json", "--server", node.address).stdout)["rows"]
            return {row["rule"]: row["principal"].partition("=")[2] for row in rows}

        values = {name: f"value-of-{name}" for name in names}
        wait_equal("the bill", billed, values | {name: self.fingerprint(values[name]) for name in hidden})

    def start_with_claims(self, *logins, claim="team"):
        """Each value of the claim gets two requests. Returns a function that reads the bill."""
        rule = {"name": "teams", "match": {f"claim.{claim}": "*"}, "limits": [{"requests": 2, "per": "year"}]}
        node = self.start_node(json.dumps({"rules": [rule]}))
        self.start(*logins, starling(rules=True, rule_claims=[claim]))

        def billed():
            rows = json.loads(self.starling("usage", "-o", "json", "--server", node.address).stdout)["rows"]
            return {row["principal"].removeprefix(f"claim.{claim}="): row["used"] for row in rows}

        return billed

    def status_with(self, claims, target="/", **how):
        return self.get(target, Authorization=tokens.bearer(claims, **how)).status

    def test_all_tokens_of_a_team_share_one_budget_under_a_readable_name(self):
        billed = self.start_with_claims(tokens.jwt_login)
        self.assertEqual([self.status_with({"team": "ads", "sub": user}) for user in ("ann", "ann", "bob")], [200, 200, 429])
        self.assertEqual(self.status_with({"team": "Büro"}), 200)
        self.assertEqual(self.status_with({"team": "search"}, secret="guessed"), 401)
        wait_equal("the bill", billed, {"ads": 2, "Büro": 1})

    def test_a_claim_may_be_a_number_or_a_boolean_and_be_named_by_a_url(self):
        claim = "https://example.com/team"
        billed = self.start_with_claims(tokens.jwt_login, claim=claim)
        values = (7, 1234567890123456, 1234567890123457, 1.5, True, False)
        self.assertEqual([self.status_with({claim: value}) for value in values], [200] * len(values))
        wait_equal("the bill", billed, {json.dumps(value): 1 for value in values})

    def test_no_value_of_a_claim_avoids_the_budget(self):
        billed = self.start_with_claims(tokens.jwt_login)
        unusable = [{}, *({"team": value} for value in (None, "", ["ads"], {"name": "ads"}))]
        self.assertEqual([self.status_with(claims) for claims in unusable], [200, 200, 429, 429, 429])
        wait_equal("the bill", billed, {"unknown": 2})
        for team in ("a&hits=0", "&" * 3000, "&" * 3001):
            self.assertEqual([self.status_with({"team": team}) for _ in range(3)], [200, 200, 429], team[:20])

    def test_a_token_that_kong_has_not_verified_names_no_team(self):
        billed = self.start_with_claims({"name": "jwt", "route": "chat", "config": {"anonymous": "bob"}})
        self.assertEqual([self.status_with({"team": "ads"}, target, secret="guessed") for target in ("/", "/chat")], [200, 200])
        self.assertEqual([self.get().status, self.status_with({"team": "ads"}, "/chat")], [429, 200])
        wait_equal("the bill", billed, {"unknown": 2, "ads": 1})

    def test_its_own_limit_denies_a_grpc_client_with_resource_exhausted(self):
        self.start_node(http_listen=f"unix:{self.socket_path()}")
        self.node_address = self.subnet.host(9)  # so that only the field leads to the node
        self.start(starling(year=1, node=f"unix:{self.socket_path()}"))
        self.assertEqual(self.passed(), 1)
        self.assertIn("grpc-status: 8\n", self.head_by_grpc())

    def test_fault_tolerant_decides_without_a_node_and_if_the_node_refuses_the_limit(self):
        self.start(starling(year=1, limit_name="tokens"), starling({"route": "chat"}, year=1, limit_name="tokens", fault_tolerant=False),
                   starling({"route": long_route}, year=1, node="nowhere.invalid:8080"))
        self.assertEqual([self.get(target).status for target in ("/", "/chat", "/long")], [200, 500, 200])
        self.assertEqual(self.kong.log().count("the request passes uncounted"), 2)
        self.start_node(tokens_rule)
        self.assertEqual([self.get(target).status for target in ("/", "/chat")], [200, 500])
        self.assertIn("the node refuses the limit tokens", self.kong.log())

    def test_the_node_is_asked_to_pause_only_if_the_timeout_has_room_for_that(self):
        node, self.node_address, checks = self.start_node(), self.subnet.host(9), []
        self.addCleanup(Service(self.node_address, node, checks.append).close)
        self.start(starling(rules=True), starling({"route": "chat"}, rules=True, timeout=100))
        self.get()
        self.get("/chat")
        wait_equal("the header", lambda: [b"Starling-Ask-Twice: 1" in each for each in checks if b"/v1/check" in each][:2], [True, False])

    def statuses_beside_others(self, hangs):
        """Of two requests of bob under a limit of one, while alice's checks are answered. `hangs()` decides for all other messages."""
        node, self.node_address = self.start_node(), self.subnet.host(9)
        self.addCleanup(Service(self.node_address, node, lambda request: b"alice" not in request and hangs()).close)
        self.start(login, starling(year=1, timeout=int(1000 * patience())))
        with concurrent.futures.ThreadPoolExecutor() as pool:
            statuses = pool.submit(lambda: [self.get(apikey="bob").status for _ in range(2)])
            while concurrent.futures.wait([statuses], timeout=0.02).not_done:
                self.get(apikey="alice")
        return statuses.result()

    def test_another_node_decides_even_if_three_connections_lead_to_one_that_hangs(self):
        turns = itertools.count()
        self.assertEqual(self.statuses_beside_others(lambda: next(turns) < 3), [200, 429])

    def test_a_check_that_stays_unanswered_while_others_are_answered_does_not_pass(self):
        self.assertEqual(self.statuses_beside_others(lambda: True), [500, 500])

    def flood_a_slow_node(self, jumps_the_queue):
        node, self.node_address, turn = self.start_node(), self.subnet.host(9), threading.Lock()
        arrivals = itertools.count()

        def work(_):
            if next(arrivals) not in jumps_the_queue:
                with turn:
                    time.sleep(0.05 * patience())

        self.addCleanup(Service(self.node_address, node, work).close)
        self.start(starling(year=1, timeout=int(1000 * patience())))
        statuses = together(lambda _: [self.get().status for _ in range(2)], range(40))
        return collections.Counter(itertools.chain(*statuses))

    def test_a_node_that_is_two_timeouts_behind_lets_no_flood_pass(self):
        self.assertEqual(self.flood_a_slow_node(jumps_the_queue=()), {200: 1, 429: 79}, self.kong.log())

    def test_a_slow_node_may_answer_out_of_order(self):
        self.assertEqual(self.flood_a_slow_node(jumps_the_queue=(55, 75)), {200: 1, 429: 79}, self.kong.log())

    def test_a_node_that_answers_each_message_late_is_waited_for_once_it_has_answered(self):
        node, self.node_address, is_frozen = self.start_node(), self.subnet.host(9), threading.Event()
        self.addCleanup(Service(self.node_address, node, lambda _: is_frozen.is_set() or time.sleep(patience())).close)
        self.start(starling(year=1, timeout=int(500 * patience())))
        wait_until("a denial", lambda: self.get().status == 429)
        self.assertEqual([self.get().status for _ in range(2)], [429, 429])
        is_frozen.set()
        self.assertEqual(self.get().status, 200)

    def test_a_configuration_that_would_not_limit_is_refused(self):
        for config, words in (({}, "expected one of second"), ({"year": 1, "limit_by": "header"}, "expected header_name"),
                              ({"rules": True, "read_request": True}, "expected `usage: true`"),
                              ({"rules": True, "ask_usage": True}, "expected `usage: true`"),
                              ({"rules": True, "usage": True, "follow_vendor": True}, "expected `read_request: true`"),
                              ({"year": 1, "rule_claims": ["team"]}, "expected `rules: true` with `rule_claims`"),
                              ({"year": 1, "usage": True}, "expected `rules: true`"), ({"year": 1, "node": "gw"}, "expected HOST:PORT")):
            with self.assertRaisesRegex(AssertionError, words):
                self.start(starling(**config))


with_nginx = unittest.skipUnless(program("nginx") and lua_modules[1].exists(), "no nginx with Lua; scripts/interop --install brings one")
with_kong = unittest.skipUnless(real_kong, "no Kong in $STARLING_KONG")


@with_nginx
class PluginInNginx(Plugin, KongCase):
    kind = StandInKong


@with_nginx
class PostFunctionInNginx(PostFunction, KongCase):
    kind = StandInKong


@with_kong
class PluginInKong(Plugin, KongCase):
    kind = RealKong


@with_kong
class PostFunctionInKong(PostFunction, KongCase):
    kind = RealKong


class Credentials(unittest.TestCase):
    def test_the_plugin_knows_the_same_headers_as_the_node(self):
        def endings(path):
            return re.findall(r'"(\w+)"', re.search(r"(?s)endings(?: = )?{(.*?)}", path.read_text(encoding="utf-8"))[1])

        self.assertIn("apikey", endings(gateways / "kong/handler.lua"))
        self.assertCountEqual(endings(gateways / "kong/handler.lua"), endings(tree / "src/base/secret_keys.cpp"))


class Rock(unittest.TestCase):
    def test_it_has_each_lua_file_under_the_name_that_a_config_map_gives_it(self):
        rockspec, = (gateways / "kong").glob("*.rockspec")
        self.assertEqual(dict(re.findall(r'\["(.*)"\] = "(.*)"', rockspec.read_text())),
                         {f"kong.plugins.starling.{path.stem}": path.name for path in (gateways / "kong").glob("*.lua")})


if __name__ == "__main__":
    main()
