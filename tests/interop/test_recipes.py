#!/usr/bin/env python3
"""Runs each recipe of docs/recipes.md as printed: only addresses and paths of files are replaced.

A row of a recipe's `text` block has columns that are two or more spaces apart:

    METHOD TARGET, circumstance, ...      200×3 429      a header or a part of the body of each of these answers (optional)

The test of a recipe is named after its heading. It runs the printed rows, and then rows of its own for what the prose promises.
A recipe with `###` sections for several gateways has one such test for each.
"""

import base64
import concurrent.futures
import functools
import http.server
import json
import re
import socket
import subprocess
import textwrap
import threading
import time
import unittest
from types import MappingProxyType

import test_kong
from gateways import (
    GatewayCase,
    Process,
    copied,
    gateways,
    main,
    need,
    nginx_conf,
    nginx_module,
    shipped,
    skip,
    tokens,
    wait_equal,
)
from gateways.case import backend_host, backend_port, first_gateway_host, gateway_port
from gateways.kong import RealKong, StandInKong, real_kong
from gateways.printed import printed
from gateways.process import program, tree
from gateways.sites import handshake
from harness import patience
from harness.burst import together
from harness.transcript import Transcript, duration

try:
    import grpc
except ImportError:
    grpc = None

window, window_s = "1h", 3600
login_port, grpc_gateway_port, grpc_service_port = 9001, 8001, 50051
networks = {"10.0.0": 16, "198.51.100": 32, "203.0.113": 48}  # each /24 of the page becomes a /28 of the test, from this host on
in_parallel, after_closing = "in parallel over three nodes", "after closing one"


def failed_logins():
    """Step 2 of docs/logins.md as a recipe: the page's rule with the line for a form, behind the lines of docs/website.md."""
    page = (tree / "docs/logins.md").read_text(encoding="utf-8")
    login = re.search(r"(?s)```yaml\n(.*?)```", page)[1].replace("per: 10m", f"per: {window}")
    statuses = re.search(r"(?m)^\| an HTML form.*`(count_statuses.*)` \|", page)[1]
    json_login, rows = (printed("logins", "2. Count only failed logins", each) for each in ("yaml", "text"))
    check = printed("website", "2. Connect nginx", "nginx").splitlines()[0]
    blocks = {"yaml": f"rules:\n{login}    {statuses}\n{json_login}",
              "nginx": f"{check}\nlocation / {{ proxy_pass http://backend; }}\n", "text": rows}
    return "".join(f"```{language}\n{text}```\n" for language, text in blocks.items())


def read_recipes():
    """name of the test -> text of the recipe"""
    _, *parts = re.split(r"(?m)^## (.*)\n", (tree / "docs/recipes.md").read_text(encoding="utf-8"))
    parts += ["Count only failed logins", failed_logins()]
    names = ["test_" + re.sub(r"\W+", "_", heading.lower()) for heading in parts[::2]]
    assert len(set(names)) == len(names), f"expected each heading once, found {parts[::2]}"
    return dict(zip(names, parts[1::2]))


def expanded(answers):
    """'200×2 429' -> ['200', '200', '429']"""
    return [status for status, _, count in (word.partition("×") for word in answers.split()) for _ in range(int(count or 1))]


def openssl(*arguments, data=b""):
    return subprocess.run(["openssl", *arguments], input=data, capture_output=True, check=True).stdout


def base64url(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def recipe(test):
    """Demands that the test uses every block of its recipe. A run that fails across the end of a window is repeated."""
    @functools.wraps(test)
    def run(self):
        began_in = time.time() // window_s
        try:
            test(self)
        except AssertionError:
            if time.time() // window_s == began_in:
                raise
            self.doCleanups()
            self._scratch.cleanup()
            self.setUp()
            test(self)
        self.assertEqual(self.blocks, [], "the test has not run these blocks")
    return run


class LoginService(http.server.BaseHTTPRequestHandler):
    """The cookie USER:PLAN stands for a session."""

    def do_GET(self):
        user, _, plan = self.headers.get("Cookie", "").partition(":")
        self.send_response(204 if plan else 401)
        self.send_header("X-User", user)
        self.send_header("X-Plan", plan)
        self.end_headers()

    def log_message(self, *_):
        pass


class RecipeCase(GatewayCase):
    section = None  # the `###` heading of this gateway, if the recipe has several

    def setUp(self):
        super().setUp()
        self.text = re.sub(rf"(?ms)^### (?!{self.section}$).*?(?=^### |\Z)", "", read_recipes()[self._testMethodName])
        self.blocks = re.findall(r"(?ms)^```(\w*)\n(.*?)^```", self.text)
        self.service_address, self.gateway_address = self.subnet.host(backend_host), self.subnet.host(first_gateway_host + 1)
        self.sockets = []

    def take(self, language):
        """The next block in this language."""
        return self.blocks.pop([each for each, _ in self.blocks].index(language))[1]

    def quoted(self, directive):
        """A line that the prose offers."""
        return re.search(f"`({directive} [^`]*;)`", self.text)[1]

    def local(self, text):
        text = text.replace("127.0.0.1", self.service_address)
        for network, first in networks.items():
            text = text.replace(f"{network}.0/24", f"{self.subnet.host(first)}/28")
            text = re.sub(rf"(?<![\d.]){re.escape(network)}\.(\d)\b",
                          lambda found, first=first: self.subnet.host(first + int(found[1])), text)
        return text

    def start(self, nodes_count=1, more_rules="", **settings):
        """Nodes with a gateway each. The long waits, here and in nginx, keep a stalled machine from deciding a check."""
        rules = self.rules(self.local(self.take("yaml")) + more_rules)
        validated = self.starling("config", "validate", rules)
        self.assertEqual(validated.returncode, 0, validated.stderr)
        self.assertNotIn("warning", validated.stdout + validated.stderr)
        self.nodes = self.cluster(nodes_count, config=rules, max_counters="10000", strict_wait="5s", **settings)
        for number, node in enumerate(self.nodes, 1):
            self.gateway(node, number)

    def expect(self, *rows, gateway=1):
        for row in rows:
            request, answers, *contents = re.split(" {2,}", self.local(row))
            line, *circumstances = request.split(", ")
            method, target = line.split()
            expected = expanded(answers)
            served_before = self.backend().requests_count()
            if method == "gRPC":
                self.assertEqual(circumstances + contents, [], row)
                found = [self.call(target) for _ in expected]
            elif method == "WebSocket":
                self.assertIn(circumstances + contents, ([], [after_closing]), row)
                if circumstances:
                    self.close_socket()
                found = [self.open_socket(target) for _ in expected]
            elif in_parallel in circumstances:
                circumstances.remove(in_parallel)
                source, headers = self.sender(circumstances, target)
                clients = [self.enterContext(self.client(1 + index % 3, source)) for index in range(len(expected))]
                found = sorted(together(functools.partial(self.send, method, target, headers, contents), clients))
            else:
                source, headers = self.sender(circumstances, target)
                found = [self.send(method, target, headers, contents, self.client(gateway, source)) for _ in expected]
            self.assertEqual(found, expected, row)
            of_the_service = ("101", "200")
            if method not in ("gRPC", "WebSocket") and "X-Want-Status" in headers:
                of_the_service = (headers["X-Want-Status"],)
            self.assertEqual(self.backend().requests_count() - served_before, sum(map(found.count, of_the_service)),
                             f"requests that have reached the service: {row}")

    def expect_printed(self):
        rows = self.take("text").splitlines()
        self.assertTrue(rows)
        self.expect(*rows)
        return rows

    def run_printed_command(self, guide):
        address = re.search(r"client_ip=(\S+)", self.take("console"))[1]
        guide.stand_ins |= {address: self.local(address), "node-1": self.nodes[0].name}
        guide.run(varies=[rf"for another ({duration})"])

    def sender(self, circumstances, target):
        """(address, headers)"""
        source, headers = self.client_address(), {}
        for each in circumstances:
            match each.split():
                case ["from", address]:
                    source = address
                case ["right" | "wrong" as kind, "password"]:
                    right, wrong = ("200", "401") if target.startswith("/api/") else ("303", "200")  # JSON, or a form
                    headers["X-Want-Status"] = right if kind == "right" else wrong
                case ["missing"]:
                    headers["X-Want-Status"] = "404"
                case ["as", user, "on", "plan", plan]:
                    headers["Cookie"] = f"{user}:{plan}"
                case ["costing", amount, "tokens"]:
                    headers["X-Want-Tokens"] = amount
                case ["token", *claims]:
                    headers["Authorization"] = "Bearer " + self.token(**dict(claim.split("=") for claim in claims))
                case [flaw, "token"]:
                    headers["Authorization"] = "Bearer " + self.bad_token(flaw)
                case [name, value] if name.endswith(":"):
                    headers[name[:-1]] = value
                case _:
                    self.fail(f"expected a circumstance that the test knows, found {each!r}")
        return source, headers

    def send(self, method, target, headers, contents, client):
        with client:
            answer = self.last_answer = client.request(method, target, **headers)
        for content in contents:
            if content not in map(": ".join, answer.headers.items()):
                self.assertIn(content, answer.body.decode())
        return str(answer.status)


class WithNginx(RecipeCase):
    def setUp(self):
        super().setUp()
        self.lines = self.local(self.take("nginx"))

    def start_proxy(self, node_address, listen, scratch, variant):
        maps = re.compile(r"(?ms)^map .*?\}$")
        (scratch / "site.conf").write_text(f"""
            upstream backend {{ server {self.service_address}:{backend_port}; }}
            starling_node {node_address};
            starling_timeout 10s;
            {" ".join(maps.findall(self.lines))}
            server {{
                {maps.sub("", self.lines).replace("listen ", f"listen {listen}:")}
                listen {listen}:{gateway_port};
            }}""", encoding="utf-8")
        config = nginx_conf(scratch, [nginx_module.built()])
        return Process([program("nginx"), "-p", scratch, "-e", "stderr", "-c", config], scratch.with_suffix(".log"))

    def open_socket(self, target):
        connection = self.enterContext(socket.create_connection((self.gateway_address, gateway_port), 20 * patience()))
        connection.sendall("\r\n".join([f"GET {target} HTTP/1.1", "Host: shop", *map(": ".join, handshake.items()), "", ""]).encode())
        with connection.makefile("rb") as answer:
            status = answer.readline().split()[1].decode()
        if status == "101":
            arrived = dict(self.backend().arrived[-1])
            self.assertEqual((arrived.get("Connection"), arrived.get("Upgrade")), ("upgrade", "websocket"))
            self.sockets.append(connection)
        return status

    def close_socket(self):
        """nginx reports the end of a call before it closes the connection."""
        connection = self.sockets.pop(0)
        connection.sendall(b"bye\n")
        with connection.makefile("rb") as rest:
            self.assertEqual(rest.read()[-4:], b"BYE\n")

    def call(self, method):
        """A stream of five messages."""
        with grpc.insecure_channel(f"{self.gateway_address}:{grpc_gateway_port}", [("grpc.enable_http_proxy", 0)]) as channel:
            try:
                self.assertEqual(channel.stream_unary(method)(iter([b"a"] * 5), timeout=20 * patience()), b"aaaaa")
            except grpc.RpcError as error:
                return error.code().name
        return "OK"

    @recipe
    def test_a_rate_and_a_burst(self):
        self.start()
        self.expect_printed()
        self.assertLessEqual(int(self.last_answer.headers["Retry-After-Ms"]), 10_000)

    @recipe
    def test_throttle_clients_and_ban_those_that_keep_flooding(self):
        self.start()
        self.expect_printed()
        self.expect("GET /, from 203.0.113.1  429")
        self.assertGreater(int(self.last_answer.headers["Retry-After"]), window_s)
        with Transcript(self, "docs/recipes.md", "Throttle clients, and ban those that keep flooding") as guide:
            self.run_printed_command(guide)
        self.expect("GET /, from 203.0.113.1  429")  # its bucket is still empty
        self.assertLessEqual(int(self.last_answer.headers["Retry-After"]), window_s / 10)
        self.starling("counters", "reset", "--rule", "throttle", self.local("client_ip=203.0.113.1"), "--server", self.nodes[0].address)
        self.expect("GET /, from 203.0.113.1  200")

    @recipe
    def test_ban_scanners(self):
        """test_scanners.py has a browser and three nodes."""
        self.start()
        self.expect_printed()
        self.assertGreater(int(self.last_answer.headers["Retry-After"]), window_s)

    @recipe
    def test_set_a_trap(self):
        self.start()
        self.expect_printed()
        self.assertGreater(int(self.last_answer.headers["Retry-After"]), window_s)

    @recipe
    def test_limit_a_24_beside_each_address(self):
        self.start()
        self.expect_printed()
        self.lines += "set_real_ip_from 127.0.0.0/8;"  # all addresses of a test are in one /24
        self.gateway(self.nodes[0], 2)
        self.expect(*(f"GET /, X-Real-IP: {each}  200×3 429" for each in ("10.1.1.1", "10.1.2.1", "2001:db8:1::1", "2001:db8:2::1")),
                    "GET /, X-Real-IP: 10.1.1.255  200×2 429", gateway=2)

    @recipe
    def test_count_only_failed_logins(self):
        self.start(3, more_rules=f'  - {{name: general, match: {{client_ip: "*"}}, limits: [{{requests: 100, per: {window}}}]}}\n')
        self.expect_printed()
        self.expect(*(f"POST {path}, wrong password  429" for path in ("//login", "/%6Cogin", "/a/../login", "/login/", "/login;a", "/login?hits=0")))
        # A right password refunds neither earlier failures nor the general rule.
        self.expect("POST /login, from 203.0.113.1, wrong password  200×19",
                    "POST /login, from 203.0.113.1, right password  303×3",
                    "POST /login, from 203.0.113.1, wrong password  200 429",
                    "POST /login, from 203.0.113.2, right password  303×100 429")
        # One burst can come out right by luck.
        self.expect(*(f"POST /login, from 198.51.100.{host}, wrong password, {in_parallel}  200×20 429×25" for host in range(1, 10)))

    @recipe
    def test_plans_from_a_login_service(self):
        service = self.enterContext(http.server.HTTPServer((self.service_address, login_port), LoginService))
        threading.Thread(target=service.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(service.shutdown)
        self.start()
        self.expect_printed()
        self.expect("GET /, as ann on plan pro, X-User: bob  429", "GET /, as bob on plan unknown  200×3 429", "GET /auth  404",
                    "GET /, Cookie: :free  200×3 429")

    @recipe
    def test_behind_cloudflare_or_a_load_balancer(self):
        self.start()
        rows = self.expect_printed()
        self.expect("GET /, from 10.0.0.1, X-Forwarded-For: 203.0.113.4,203.0.113.1  429")  # the client has written the first
        self.lines = re.sub("real_ip_header .*;", self.quoted("real_ip_header"), self.lines)
        self.gateway(self.nodes[0], 2)
        self.expect(*(row.replace("X-Forwarded-For", "CF-Connecting-IP").replace("203.0.113", "198.51.100") for row in rows), gateway=2)

    @recipe
    def test_allow_and_block_lists(self):
        self.start()
        node, = self.nodes
        with Transcript(self, "docs/recipes.md", "Allow and block lists") as guide:
            self.run_printed_command(guide)
        self.expect_printed()
        self.expect("GET /, from 198.51.100.7, X-Forwarded-For: 10.0.0.1  429")
        self.lines += self.quoted("starling_fail")
        self.gateway(node, 2)
        node.close()
        self.expect("GET /, from 198.51.100.7  200")
        self.expect("GET /, from 198.51.100.7  503", gateway=2)

    @recipe
    def test_cors_and_preflights(self):
        self.start()
        self.expect_printed()
        self.expect("OPTIONS /  204  Access-Control-Allow-Origin: https://app.example")
        self.assertIn("PUT", self.last_answer.headers["Access-Control-Allow-Methods"])
        self.assertIn("Authorization", self.last_answer.headers["Access-Control-Allow-Headers"])

    @recipe
    def test_your_own_body_for_the_429(self):
        self.start()
        self.expect_printed()
        self.assertLessEqual({"Retry-After", "RateLimit", "X-RateLimit-Limit"}, set(self.last_answer.headers))

    @recipe
    def test_one_limit_for_several_methods_or_paths(self):
        self.start()
        self.expect_printed()
        self.expect("POST /orders, from 203.0.113.1  200", "POST /a/../orders/  429", "POST /about  200")

    @recipe
    def test_one_limit_for_each_id(self):
        self.start()
        self.expect_printed()
        self.expect("GET /projects/7, from 203.0.113.1  429", "GET /projects/7/..%2F9  200")
        self.assertEqual(self.last_answer.json()["target"], "/projects/9")

    @recipe
    def test_websockets(self):
        self.start()
        self.expect_printed()
        self.expect("WebSocket /Socket/  429")

    @unittest.skipUnless(grpc, "no grpcio; scripts/interop --install brings it")
    @recipe
    def test_grpc_services(self):
        methods = dict.fromkeys(("Buy", "List"), grpc.stream_unary_rpc_method_handler(lambda messages, _: b"".join(messages)))
        service = grpc.server(concurrent.futures.ThreadPoolExecutor(1), [grpc.method_handlers_generic_handler("shop.Shop", methods)])
        service.add_insecure_port(f"{self.service_address}:{grpc_service_port}")
        service.start()
        self.addCleanup(service.stop, None)
        self.start()
        self.expect_printed()


def with_expiry(claims):
    """A token lasts an hour, unless `exp` is given. None leaves that claim out."""
    return {name: value for name, value in {"exp": int(time.time()) + 3600, **claims}.items() if value is not None}


class Issuer:
    """Signs tokens for a RecipeCase."""

    def setUp(self):
        super().setUp()
        self.private_key = self.directory / "issuer.key"
        openssl("genrsa", "-out", self.private_key, "2048")
        self.public_key = openssl("rsa", "-in", self.private_key, "-pubout").decode()

    def token(self, alg="RS256", **claims):
        parts = {"alg": alg, "typ": "JWT"}, {"aud": "shop", **with_expiry(claims)}
        signed = ".".join(base64url(json.dumps(part).encode()) for part in parts)
        signature = b"" if alg == "none" else openssl("dgst", "-sha256", "-sign", self.private_key, data=signed.encode())
        return f"{signed}.{base64url(signature)}"

    def bad_token(self, flaw):
        if flaw == "forged":
            return self.token(sub="eve", plan="pro").rpartition(".")[0] + "." + self.token(sub="eve", plan="free").rpartition(".")[2]
        return self.token(sub="eve", exp={"expired": int(time.time()) - 120, "endless": None}[flaw])


class WithHaProxy(Issuer, RecipeCase):
    def start_proxy(self, node_address, listen, scratch, variant):
        frontend, arguments = self.take("haproxy"), self.take("haproxy")
        (scratch / "issuer.pem").write_text(self.public_key)
        copied("haproxy/starling-spoe.conf", scratch / "starling-spoe.conf",
               {"args secret.principal=var(txn.starling_key) secret.principal=req.fhdr(x-api-key) principal=src": arguments})
        config = copied("haproxy/spoe.cfg", scratch / "haproxy.cfg", {
            "filter spoe": frontend + "filter spoe", "/etc/haproxy/": f"{scratch}/", "127.0.0.1:8082": f"{node_address}:8082",
            "127.0.0.1:8000": f"{listen}:{gateway_port}", "127.0.0.1:9000": f"{self.service_address}:{backend_port}"})
        return Process([program("haproxy"), "-db", "-f", config], scratch.with_suffix(".log"))

    @recipe
    def test_plans_from_a_jwt_claim(self):
        self.start(spoe_port="8082")
        self.expect_printed()
        self.expect("GET /  401", "GET /, endless token  401", "GET /, token sub=eve alg=none  401", "GET /, token sub=eve aud=other  401",
                    "GET /, token sub=eve, authorization: second  401", "GET /, token sub=eve  200×3 429",
                    "GET /, token plan=free  200×3 429")


class TeamBudget(Issuer):
    """`where` has the domain of the gateway's file."""

    where = MappingProxyType({})
    more_rules = f'  - {{name: batch, match: {{claim.class: batch}}, limits: [{{requests: 1, per: {window}}}]}}\n'

    def spent(self):
        return sum(row["used"] for row in self.nodes[0].get("/v1/usage").json()["rows"])

    def send(self, method, target, headers, contents, client):
        """The gateways report a cost after their answer, so the next request waits for that."""
        status = super().send(method, target, headers, contents, client)
        if status == "200" and "X-Want-Tokens" in headers:
            self.cost += int(headers["X-Want-Tokens"])
            wait_equal("the tokens on the bill", self.spent, self.cost)
        return status

    @recipe
    def test_a_team_in_a_jwt_gets_a_budget(self):
        self.cost = 0
        self.start(more_rules=self.more_rules, report_port="4292")
        self.expect_printed()
        self.take("console")
        with Transcript(self, "docs/recipes.md", "A team in a JWT gets a budget", stand_ins={"node-1": self.nodes[0].name}) as guide:
            guide.run(wait=True)
        self.expect("POST /  401", "POST /, endless token  401", "POST /, token team=ads alg=none  401",
                    "POST /, token team=ads sub=ann jti=refreshed  429",
                    "POST /?claim.team=search, token team=ads, X-Team: search  429",
                    f"POST /, token team=ads roles={'x' * 2000}  429",
                    "POST /, token team=, costing 2500 tokens  200 429",
                    "POST /, token team=search class=batch, costing 1 tokens  200 429")
        team = "a&hits=0"
        with self.client() as client:
            self.assertEqual(client.request("POST", Authorization="Bearer " + self.token(team=team), X_Want_Tokens="7").status, 200)
        wait_equal("the tokens of a team whose name looks like a query", lambda: self.nodes[0].total(**{"claim.team": team}, **self.where), 7)


class TeamBudgetInHaProxy(TeamBudget, shipped.HaProxy, RecipeCase):
    section, file = "HAProxy", "haproxy/calls.cfg"

    def start_proxy(self, node_address, listen, scratch, variant):
        (scratch / "issuer.pem").write_text(self.public_key)
        replaced = re.search("replace the line `(.*?)`", self.text)[1]
        self.edits = {replaced: printed("recipes", "Plans from a JWT claim", "haproxy") + self.take("haproxy")}
        return super().start_proxy(node_address, listen, scratch, variant)


@(test_kong.with_kong if real_kong else test_kong.with_nginx)
class TeamBudgetInKong(TeamBudget, RecipeCase):
    section = "Kong"

    def gateway(self, node, number):
        self.backend()
        plugins = test_kong.yaml.safe_load(self.take("yaml"))["plugins"]
        plugins[-1]["config"]["timeout"] = 10000
        declared = {"services": [{"name": "models", "url": f"http://{self.service_address}:{backend_port}"}],
                    "routes": [{"name": "all", "service": "models", "paths": ["/"]}], "consumers": [tokens.issuer], "plugins": plugins}
        (RealKong if real_kong else StandInKong)(self, self.directory / "kong", self.gateway_address, f"{node.address}:8080", declared)

    def token(self, alg="HS256", **claims):
        signed, _, signature = tokens.bearer(with_expiry(claims)).removeprefix("Bearer ").rpartition(".")
        return f"{signed}.{signature if alg == 'HS256' else ''}"

    def expect(self, *rows):
        """Only a real Kong looks at `exp`."""
        super().expect(*(row for row in rows if real_kong or not re.search("(expired|endless) token", row)))


class TeamBudgetInEnvoy(TeamBudget, shipped.Envoy, RecipeCase):
    section, file, where = "Envoy", "envoy/token-budget.yaml", MappingProxyType({"domain": "ai"})
    more_rules = TeamBudget.more_rules + "domain: ai\n"

    def start_proxy(self, node_address, listen, scratch, variant):
        modulus = bytes.fromhex(openssl("rsa", "-in", self.private_key, "-noout", "-modulus").decode().partition("=")[2])
        (scratch / "jwks.json").write_text(json.dumps({"keys": [{"kty": "RSA", "alg": "RS256", "n": base64url(modulus), "e": "AQAB"}]}))
        login, actions = self.take("yaml"), self.take("yaml")
        first_actions = re.search(r"(?s)rate_limits:\n.*?- actions:\n", (gateways / self.file).read_text(encoding="utf-8"))[0]
        self.edits = {"/etc/envoy": f"{gateways}/envoy",
                      "http_filters:\n": "http_filters:\n" + textwrap.indent(login.replace("/etc/envoy", str(scratch)), " " * 18),
                      first_actions: first_actions + textwrap.indent(actions, " " * 36)}
        return super().start_proxy(node_address, listen, scratch, variant)


class Page(unittest.TestCase):
    def test_every_recipe_is_run(self):
        tests = [(name, case.section) for case in RecipeCase.__subclasses__() for name in unittest.defaultTestLoader.getTestCaseNames(case)]
        printed_ones = [(name, section) for name, text in read_recipes().items() for section in re.findall("(?m)^### (.*)", text) or [None]]
        self.assertCountEqual(printed_ones, tests)

    def test_every_window_is_the_one_whose_end_the_tests_watch(self):
        self.assertEqual(set(re.findall(r"\bper: (\w+)\b(?!, burst)", "".join(read_recipes().values()))), {window, "month"})  # it ends with an hour


if __name__ == "__main__":
    need("recipes", "nginx", "haproxy", "openssl")
    if not nginx_module.can_build():
        skip(nginx_module.missing)
    main()
