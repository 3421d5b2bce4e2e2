#!/usr/bin/env python3
"""The files of scripts/applications in real FastAPI, Express and Go servers, added by the lines of docs/applications.md."""

import collections
import http.server
import itertools
import os
import pathlib
import re
import select
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time

tree = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(tree / "tests/integration"))

from gateways.process import Process, program
from gateways.service import Service
from harness import (
    HTTP_PORT,
    ClusterCase,
    long_window,
    main,
    patience,
    request,
    skip,
    wait_equal,
    wait_until,
)
from harness.burst import together
from python_libraries import has_libraries

shipped = tree / "scripts/applications"
guide = (tree / "docs/applications.md").read_text(encoding="utf-8")
python = sys.executable
advice = "run scripts/interop --install --only applications"
app_port = 3000
limit = 20

# The servers around the lines of the guide.
fastapi_server = """
import asyncio, sys, fastapi, uvicorn
app = fastapi.FastAPI()
GUIDE
app.post("/")(lambda body=fastapi.Body(): fastapi.Response(body, 201, media_type="text/plain"))
@app.post("/login")
def login(status: int):
    return fastapi.Response(status_code=status)
@app.post("/cost")
def cost(request: fastapi.Request):
    from starling_fastapi import add_cost
    add_cost(request, total_tokens=7, tokens=100.5)
@app.post("/fail")
def fail():
    raise RuntimeError()
@app.post("/silent")
async def silent(request: fastapi.Request):
    while (await request.receive())["type"] != "http.disconnect": pass
    raise asyncio.CancelledError()
@app.post("/stream")
def stream(request: fastapi.Request):
    from starling_fastapi import add_cost
    async def parts():
        COST
        try:
            yield "part"
            await asyncio.Future()
        finally:
            COST
    return fastapi.responses.StreamingResponse(parts())
@app.websocket("/socket")
async def talk(socket: fastapi.WebSocket):
    await socket.accept()
    await socket.receive()
uvicorn.run(app, host=sys.argv[1], port=int(sys.argv[2]), access_log=False, h11_max_incomplete_event_size=1 << 20)
"""
express_server = """
import express from "express";
const app = express();
GUIDE
app.post("/", express.text(), (request, response) => response.status(201).type("text").send(request.body));
app.post("/login", (request, response) => response.sendStatus(Number(request.query.status)));
app.post("/fail", () => { throw new Error(); });
app.post("/silent", (request, response) => response.on("close", () => response.end()));
app.post("/cost", async (request, response) => {
  (await import("./starling_express.mjs")).addCost(request, { total_tokens: 7, tokens: 100.5 });
  response.end();
});
app.post("/late", (request, response, next) => { console.warn("handling", request.query.status); next(); });
app.post("/late", (request, response) => response.on("close", () => {
  process.once("SIGUSR2", () => response.sendStatus(Number(request.query.status)));
  console.warn("abandoned", request.query.status);
}));
app.post("/stream", async (request, response) => {
  const { addCost } = await import("./starling_express.mjs");
  COST;
  response.on("close", () => COST).write("part");
});
app.listen(process.argv[3], process.argv[2]);
"""
go_server = """
package main
import ("io"; "net"; "net/http"; "net/url"; "os"; "os/signal"; "strconv"; "syscall")
func main() {
    mux := http.NewServeMux()
    mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { body, _ := io.ReadAll(r.Body); w.WriteHeader(201); w.Write(body) })
    mux.HandleFunc("/login", func(w http.ResponseWriter, r *http.Request) { status, _ := strconv.Atoi(r.FormValue("status")); w.WriteHeader(status) })
    mux.HandleFunc("/fail", func(http.ResponseWriter, *http.Request) { panic("failed") })
    mux.HandleFunc("/silent", func(w http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
    mux.HandleFunc("/cost", func(w http.ResponseWriter, r *http.Request) { AddCost(r, "total_tokens", 7); AddCost(r, "tokens", 100.5) })
    mux.HandleFunc("/late", func(w http.ResponseWriter, r *http.Request) {
        println("handling", r.FormValue("status"))
        <-r.Context().Done()
        resumed := make(chan os.Signal, 1)
        signal.Notify(resumed, syscall.SIGUSR2)
        status, _ := strconv.Atoi(r.FormValue("status"))
        println("abandoned", status)
        <-resumed
        if r.FormValue("cost") != "" { COST }
        http.Error(w, "late", status)
    })
    mux.HandleFunc("/stream", func(w http.ResponseWriter, r *http.Request) {
        COST
        w.(http.Flusher).Flush()
        <-w.(http.CloseNotifier).CloseNotify()
        COST
    })
    mux.HandleFunc("/socket", func(w http.ResponseWriter, r *http.Request) {
        var socket net.Conn
        socket, _, _ = w.(http.Hijacker).Hijack()
        io.WriteString(socket, "HTTP/1.1 101 Switching Protocols\\r\\n\\r\\n")
        io.ReadAll(socket)
    })
    GUIDE
    panic(http.ListenAndServe(os.Args[1]+":"+os.Args[2], handler))
}
"""


def blocks(language):
    return re.findall(rf"(?s)```{language}\n(.*?)```", guide)


def source(server, lines, row):
    return server.replace("GUIDE", lines).replace("COST", re.search(rf"\| {row} \| `(.*)`", guide)[1])


def rule_of(page, word):
    """The first rules on a page of the manual that have this word."""
    text = (tree / "docs" / page).read_text(encoding="utf-8")
    return next(block for block in re.findall(r"(?s)```yaml\n(.*?)```", text) if word in block)


def status_of(connection):
    with connection.makefile("rb") as lines:
        return int(lines.readline().split()[1])


def counts(node, field="used", part="counters", caller="user=alice"):
    return [each.get(field, 0) for each in node.get(f"/v1/counters?{caller}").json()[part]]


def ask(app, user="alice", target="/"):
    headers = {"Content-Type": "text/plain"} | ({} if user is None else {"X-User": user})
    return request(app.address, app_port, target, "POST", "hello", headers)


class Case(ClusterCase):
    def node_url(self, number):
        return f"http://{self.subnet.host(number)}:{HTTP_PORT}"

    def start(self, name, *command):
        process = Process(command, self.directory / f"{name}.log", {"PYTHONDONTWRITEBYTECODE": "1"})
        self.addCleanup(process.close)
        return process

    def stand_in(self, number, status):
        """Answers every GET on the HTTP port of host `number`. Returns a list that gets the time of each."""
        times = []

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                times.append(time.monotonic())
                self.send_response_only(status)
                self.end_headers()

        server = http.server.HTTPServer((self.subnet.host(number), HTTP_PORT), Handler)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return times


class Commands:
    source = staticmethod(source)

    def python_command(self, folder, lines):
        (folder / "app.py").write_text(self.source(fastapi_server, lines, "Python"))
        return [python, folder / "app.py"]

    def js_command(self, folder, lines):
        places = [*os.environ.get("NODE_PATH", "").split(":"), *tree.glob("build*/interop/node_modules")]
        modules = next((place for place in places if os.path.isdir(f"{place}/express")), None)
        if not modules or not program("node"):
            self.skipTest(f"expected Node.js and express, found none; {advice}")
        (folder / "node_modules").symlink_to(modules)  # `import` ignores NODE_PATH
        (folder / "app.mjs").write_text(self.source(express_server, lines, "Express"))
        return [program("node"), f"--max-http-header-size={1 << 20}", folder / "app.mjs"]

    def go_command(self, folder, lines):
        if not program("go"):
            self.skipTest("expected Go 1.27 or later, found none")
        (folder / "app.go").write_text(self.source(go_server, lines, "Go"))
        subprocess.run([program("go"), "build", "-trimpath", "-ldflags=-s -w", "app.go", "starling.go"], cwd=folder, check=True, timeout=200 * patience())
        return [folder / "app"]


class ApplicationCase(Commands, Case):
    def setUp(self):
        super().setUp()
        self.hosts = itertools.count(10)
        self.config = self.rules(blocks("yaml")[0].replace("client_ip", "user").replace("1m", long_window()[0]))

    def app(self, language=None, node=1, fail_open=True, key="user", lines=None):
        language, host = language or self.language, next(self.hosts)
        lines = (lines or blocks(language)[0]).replace("http://127.0.0.1:8080", self.node_url(node))
        lines = re.sub(r'"?user"?:', f'"{key}":', lines)
        assert self.node_url(node) in lines
        if not fail_open:
            lines = lines.replace("true", "false").replace("True", "False")
        command = getattr(self, f"{language}_command")(shutil.copytree(shipped, self.directory / str(host)), lines)
        app = self.start(f"{language}-{host}", *command, self.subnet.host(host), app_port)
        app.address = self.subnet.host(host)
        wait_until("the application to listen", lambda: socket.create_connection((app.address, app_port)), 60).close()
        return app

    def begin(self, app, start="POST /stream", headers=""):
        """Sends a request, and leaves its connection open."""
        connection = socket.create_connection((app.address, app_port), 30 * patience())
        self.addCleanup(connection.close)
        connection.sendall(f"{start} HTTP/1.1\r\nHost: app\r\nX-User: alice\r\n{headers}\r\n".encode())
        return connection

    def node_with(self, rule):
        return self.cluster(1, config=self.rules(f'rules: [{{name: api, match: {{user: "*"}}, {rule}}}]'))[0]

    def assert_at_once(self, status, *opening):
        rule = rule_of("recipes.md", "name: sockets").replace("route: socket, client_ip", "user")
        node, = self.cluster(1, config=self.rules(rule))
        app = self.app()
        for _ in range(2):
            connections = [self.begin(app, *opening) for _ in range(4)]
            self.assertEqual(sorted(map(status_of, connections)), [status, status, 429, 429])
            for each in connections:
                each.close()
            wait_equal("the running calls", lambda: sum(counts(node, "running", "at_once")), 0)


class WebSockets:
    def test_a_websocket_is_a_call_until_it_closes(self):
        self.assert_at_once(101, "GET /socket", "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
                                                "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n")


class HangUps:
    def test_an_abandoned_call_lasts_until_its_handler_gives_a_status(self):
        node = self.node_with(f"limits: [{{requests: 9, per: {long_window()[0]}}}], count_statuses: [401], at_once: 1, lease: 1h")
        app = self.app()
        for status, failed, unknown in ((200, 0, 0), (401, 1, 0), (500, 1, 1)):
            with self.begin(app, f"POST /late?status={status}"):
                wait_until("the handler", lambda status=status: f"handling {status}" in app.log())
            wait_until("the hang-up", lambda status=status: f"abandoned {status}" in app.log())
            self.assertEqual(ask(app).status, 429)
            app.signal(signal.SIGUSR2)
            wait_equal(f"the outcomes after {status}", lambda: [sum(counts(node, each, "limits")) for each in ("open", "failed", "without_status")],
                       [0, failed, unknown])


class LooseTypes:
    def test_async_keys_may_be_numbers_or_absent_and_wrong_types_raise(self):
        self.node_with("limits: [{requests: 1, per: year}]")
        app = self.app(lines=self.keys_from_json)
        for keys in ('{"user": 7}', '{"user": null, "starling-limit": null}', '{"starling-name": "pro", "starling-limit": "1/year"}'):
            self.assertEqual([ask(app, keys).status for _ in range(2)], [201, 429], keys)
        wrong = ("null", '"secret"', "[]", '{"user": {"id": "secret"}}')
        self.assertEqual({ask(app, keys).status for keys in wrong}, {500})
        wait_equal("the errors", lambda: app.log().count("TypeError: starling: expected"), len(wrong))
        self.assertNotIn("secret", app.log())


class Middleware:
    def test_a_call_without_skip_is_limited(self):
        self.node_with("limits: [{requests: 1, per: 1h, burst: 2}]")
        app = self.app(lines=self.shortest)
        self.assertEqual([ask(app).status for _ in range(3)], [201, 201, 429])

    def test_the_login_rule_bans_only_for_failures(self):
        node, = self.cluster(1, config=self.rules('rules: [{name: login, match: {path: /login, method: POST, client_ip: "*"}, ban: 5m,\n'
                                                  f'         limits: [{{requests: 5, per: {long_window()[0]}}}], count_statuses: [401, 403]}}]'))
        app = self.app()
        self.assertEqual({ask(app, target="/login?status=200").status for _ in range(12)}, {200})
        statuses = together(lambda app: ask(app, target="/login?status=401").status, [app] * 30)
        self.assertEqual(collections.Counter(statuses), {401: 5, 429: 25})
        wait_until("a ban", lambda: ask(app, target="/login?status=200").status == 429 and node.get("/v1/bans").json()["bans"])

    def test_at_once_holds_for_streams_until_their_clients_leave(self):
        self.assert_at_once(200)

    def test_an_exception_is_a_500_and_a_hang_up_has_no_status(self):
        node = self.node_with(f"limits: [{{requests: 9, per: {long_window()[0]}}}], count_statuses: [500], lease: 1h")
        app = self.app()
        self.begin(app, "POST /fail")
        wait_equal("the failures", lambda: counts(node, "failed", "limits"), [1])
        with self.begin(app, "POST /silent"):
            wait_equal("the open requests", lambda: counts(node, "open", "limits"), [1])
        wait_equal("the requests without a status", lambda: counts(node, "without_status", "limits"), [1])

    def test_tokens_of_a_stream_count_before_and_after_a_hang_up(self):
        node, = self.cluster(1, config=self.rules(rule_of("budgets.md", "expected_cost")))
        with self.begin(self.app()) as connection:
            self.assertEqual(status_of(connection), 200)
        wait_equal("the tokens of the month", lambda: (max(counts(node)), sum(counts(node, "held"))), (2400, 0))

    def test_a_cost_is_priced_under_a_plain_budget(self):
        node, = self.cluster(1, config=self.rules('prices: {usd: {model-x: {input: 2, output: 2}, other: {input: 9, output: 9}}}\n'
                                                  'rules: [{name: api, match: {user: "*"}, limits: [{usd: 5, per: year}]}]'))
        with self.begin(self.app()) as connection:
            self.assertEqual(status_of(connection), 200)
        wait_equal("the price", lambda: counts(node), [2 * 2400])

    def test_after_a_check_with_hits_a_cost_is_reported_by_key(self):
        rules = 'rules: [{name: api, match: {method: "*"}, limits: [{tokens: 1000, per: year}]}]'
        (node,) = self.cluster(1, config=self.rules(rules))
        self.assertEqual(ask(self.app(key="hits"), user="1", target="/cost").status, 200)
        wait_equal("the hit of the check and the tokens", lambda: counts(node, caller="method=POST"), [1 + 101])

    def test_a_misspelled_unit_is_logged_and_a_fraction_is_rounded_up(self):
        node, app = self.node_with("limits: [{tokens: 1000, per: year}]"), self.app()
        self.assertEqual(ask(app, target="/cost").status, 200)
        wait_equal("the tokens", lambda: counts(node), [101])
        self.assertIn("found total_tokens", app.log())

    def test_a_report_with_a_lease_is_repeated_after_the_response(self):
        node, is_back = self.node_with("limits: [{tokens: 1000, per: year}], expected_cost: 5"), threading.Event()

        def drop_reports(message):
            if message.startswith(b"POST") and not is_back.is_set():
                raise ConnectionResetError

        self.addCleanup(Service(self.subnet.host(9), node, drop_reports).close)
        app = self.app(node=9)
        self.assertEqual(ask(app, target="/cost").status, 200)
        wait_until("the first try", lambda: "does not answer" in app.log())
        is_back.set()
        wait_equal("the tokens", lambda: counts(node), [101])

    def test_the_delay_rule_passes_more_than_its_burst(self):
        self.cluster(1, config=self.rules(rule_of("bursts.md", "delay: 2s")))
        app = self.app(key="starling-wait")
        self.assertEqual(set(together(lambda app: ask(app, "5s").status, [app] * 40)), {201})

    def test_a_delayed_request_sleeps_while_later_ones_are_answered(self):
        node, = self.cluster(1, config=self.rules("rules: [{name: slow, match: {path: /}, limits: [{requests: 1, per: 10m, burst: 1, delay: 10m}]}]"))
        app = self.app(key="starling-wait", lines=blocks(self.language)[0].replace("X-User", "X-Wait"))
        status_of(self.begin(app, "GET /", "X-Wait: 1h\r\n"))
        sleeping = self.begin(app, "GET /", "X-Wait: 1h\r\n")
        wait_equal("the allowed checks", lambda: node.status()["decisions"]["allowed"], 2)
        self.assertEqual({status_of(self.begin(app, "GET /", "X-Wait: 1h\r\n")) for _ in range(10)}, {429})
        self.assertEqual(select.select([sleeping], [], [], 0)[0], [])

    def test_a_probe_does_not_reach_the_node(self):
        checks = self.stand_in(1, 429)
        self.assertNotEqual(ask(self.app(), target="/healthz").status, 429)
        self.assertEqual(checks, [])

    def test_the_client_gets_the_headers_and_the_denial_over_reused_connections(self):
        node, = self.cluster(1, config=self.config)
        app = self.app()
        for used in range(1, limit + 1):
            answer = ask(app)
            self.assertEqual((answer.status, answer.body, answer.headers.get_content_type()), (201, b"hello", "text/plain"))
            self.assertEqual(answer.headers["X-RateLimit-Remaining"], str(limit - used))
            self.assertIn(f'"api";q={limit}', answer.headers["RateLimit-Policy"])
        for _ in range(limit):
            answer = ask(app)
            self.assertEqual((answer.status, answer.headers.get_content_type()), (429, "application/json"))
            self.assertIn("message", answer.json())
            self.assertLessEqual({"retry-after", "ratelimit"}, {name.lower() for name in answer.headers})
        front_end, = (each for each in node.status()["front_ends"] if each["name"] == "http")
        self.assertLessEqual(front_end["connections"]["accepted"], 4)

    def test_odd_missing_and_huge_keys_are_limited_too(self):
        self.cluster(1, config=self.rules('rules: [{name: none, match: {user: "*"}, limits: [{requests: 0, per: 1m}]}]'))
        app = self.app()
        for user in ("a&domain=other", "a%26domain%3Dother", "%zz #\xff", None):
            self.assertEqual(ask(app, user).status, 429, user)
        self.assertIn(ask(app, "%" * 1_000_000).status, (400, 429))

    def test_a_query_that_the_node_refuses_does_not_pass(self):
        self.cluster(1)
        app = self.app(key="hits")
        self.assertEqual(ask(app).status, 400)
        self.assertRegex(app.log(), "starling refuses a check: .*hits")

    def test_it_fails_open_or_closed_while_no_node_answers(self):
        apps = [self.app(), self.app(fail_open=False)]

        def statuses():
            return [answer.status for answer in together(ask, apps)]

        self.assertEqual(statuses(), [201, 503], "nothing listens")
        node, = self.cluster(1, config=self.config)
        self.assertEqual(statuses(), [201, 201], "the node has come")
        node.pause()
        self.assertEqual(statuses(), [201, 503], "the node hangs")
        node.kill()
        self.stand_in(1, 503)
        self.assertEqual(statuses(), [201, 503], "a proxy finds no node")
        for app in apps:
            self.assertIn("starling does not answer", app.log())
            self.assertNotIn("alice", app.log())


class FastApi(Middleware, LooseTypes, WebSockets, ApplicationCase):
    language = "python"
    shortest = """
from starling_fastapi import limit
limit(app, "http://127.0.0.1:8080", lambda request: {"user": request.headers.get("X-User", "")}, fail_open=True)
"""
    keys_from_json = """
import json
from starling_fastapi import limit
async def keys(request):
    return json.loads(request.headers["X-User"])
limit(app, "http://127.0.0.1:8080", keys)
"""

    def test_a_mounted_starlette_application_is_limited_under_a_test_client(self):
        self.node_with("limits: [{requests: 2, per: year}]")
        script = f"""
from starlette.applications import Starlette
from starlette.testclient import TestClient
app, outer = Starlette(), Starlette()
{self.shortest.replace("http://127.0.0.1:8080", self.node_url(1))}
outer.mount("/v1", app)
print(*(TestClient(outer).get("/v1/").status_code for _ in range(3)))
"""
        done = subprocess.run([python, "-Bc", script], cwd=shipped, capture_output=True, text=True, timeout=60 * patience(), check=False)
        self.assertEqual((done.stdout, done.stderr), ("404 404 429\n", ""))

    def test_a_cost_after_the_end_of_the_request_is_logged(self):
        node = self.node_with("limits: [{tokens: 1000, per: year}], expected_cost: 5")
        app = self.app(lines=self.shortest + """
from starling_fastapi import add_cost
@app.post("/detached")
async def detached(request: fastapi.Request):
    add_cost(request, tokens=100)
    asyncio.current_task().add_done_callback(lambda _: add_cost(request, tokens=7))
""")
        self.assertEqual(ask(app, target="/detached").status, 200)
        wait_equal("the tokens", lambda: counts(node), [100])
        wait_equal("the warnings", lambda: app.log().count("this cost is not counted"), 1)

    def test_preflights_are_free_only_if_cors_answers_them(self):
        self.node_with("limits: [{requests: 0, per: 1m}]")
        cors = 'from fastapi.middleware.cors import CORSMiddleware; app.add_middleware(CORSMiddleware, allow_origins=["*"])'
        headers = {"Origin": "https://app.example", "Access-Control-Request-Method": "GET"}
        apps = [self.app(lines=lines) for lines in (self.shortest + cors, cors + self.shortest, self.shortest)]
        self.assertEqual([request(app.address, app_port, "/", "OPTIONS", headers=headers).status for app in apps], [200, 200, 429])
        self.assertIn("Access-Control-Allow-Origin", request(apps[0].address, app_port, "/", headers=headers).headers)


class Express(Middleware, HangUps, LooseTypes, ApplicationCase):
    language = "js"
    shortest = """
import { limit } from "./starling_express.mjs";
app.use(limit("http://127.0.0.1:8080", (request) => ({ user: request.get("X-User") ?? "" }), true));
"""
    keys_from_json = """
import { limit } from "./starling_express.mjs";
app.use(limit("http://127.0.0.1:8080", async (request) => JSON.parse(request.get("X-User"))));
"""

    def test_a_mounted_middleware_sends_the_whole_path(self):
        rule = '{name: items, match: {path: [/api/, "/api/items/*"], user: "*"}, ignore_case: [path], by: [user], limits: [{requests: 3, per: year}]}'
        self.cluster(1, config=self.rules(f"rules: [{rule}]"))
        mounted = blocks("js")[0].replace("app.use(", 'app.use(["/api", "/shop"], ')
        app = self.app(lines=mounted + "app.use((request, response) => response.end());")
        targets = ("/api/items/1?a=b", "/API/items/2", "/api", "/api/items/3", "/shop/items/3")
        self.assertEqual([ask(app, target=each).status for each in targets], [200, 200, 200, 429, 200])

    def test_an_abandoned_call_ends_even_if_its_handler_never_answers(self):
        node = self.node_with("at_once: 1, lease: 1h")
        hurry = "const later = setTimeout; globalThis.setTimeout = (run, ms, ...rest) => later(run, ms === 30000 ? 1 : ms, ...rest);"
        app = self.app(lines=self.shortest + hurry)
        with self.begin(app, "POST /late?status=200"):
            wait_until("the handler", lambda: "handling" in app.log())
        wait_equal("the running calls", lambda: sum(counts(node, "running", "at_once")), 0)


class Go(Middleware, HangUps, WebSockets, ApplicationCase):
    language = "go"
    shortest = """
keys := func(r *http.Request) url.Values { return url.Values{"user": {r.Header.Get("X-User")}} }
handler := Limit(mux, "http://127.0.0.1:8080", keys, true)
"""

    def test_a_cost_counts_after_a_timeout_has_ended_the_call(self):
        node = self.node_with("limits: [{tokens: 9000, per: year}], expected_cost: 5")
        app = self.app(lines=self.shortest.replace("mux", 'http.TimeoutHandler(mux, 1, "")'))
        self.assertEqual(ask(app, target="/late?status=200&cost=1").status, 503)
        wait_until("the handler", lambda: "abandoned" in app.log())
        app.signal(signal.SIGUSR2)
        wait_equal("the tokens", lambda: counts(node), [1200])

    def test_a_cost_that_is_not_finite_is_logged_and_the_others_count(self):
        node = self.node_with("limits: [{tokens: 1000, per: year}], expected_cost: 5")
        app = self.app(lines=self.shortest + """
mux.HandleFunc("/divided", func(w http.ResponseWriter, r *http.Request) {
    zero := 0.0
    for _, amount := range []float64{100, 0 / zero, 1 / zero, -1 / zero} { AddCost(r, "tokens", amount) }
})
""")
        self.assertEqual(ask(app, target="/divided").status, 200)
        wait_equal("the tokens", lambda: counts(node), [100])
        self.assertEqual(re.findall("a finite number for tokens, found (.*);", app.log()), ["NaN", "+Inf", "-Inf"])

    def test_an_address_may_end_with_a_slash_and_needs_a_scheme(self):
        self.node_with("limits: [{requests: 1, per: year}]")
        app = self.app(lines=self.shortest.replace(":8080", ":8080/"))
        self.assertEqual([ask(app).status for _ in range(2)], [201, 429])
        bare = self.start("bare", *self.go_command(shutil.copytree(shipped, self.directory / "bare"), self.shortest.replace("http://", "")))
        self.assertNotEqual(bare.wait_exit(), 0)
        self.assertIn("expected an address such as", bare.log())


class Together(ApplicationCase):
    def test_two_instances_of_each_on_three_nodes_pass_exactly_a_strict_limit(self):
        apps = [self.app(language, 1 + number % 3) for number, language in enumerate(["python", "python", "js", "js", "go", "go"])]
        self.cluster(3, config=self.config, strict_wait="1500ms")
        for number, group in enumerate([apps[:2], apps[2:4], apps[4:], *[apps] * 5]):
            statuses = together(lambda app, user=f"user-{number}": ask(app, user).status, group * (60 // len(group)))
            self.assertEqual(collections.Counter(statuses), {201: limit, 429: 60 - limit}, f"round {number}")


class Workers(Case):
    def setUp(self):
        super().setUp()
        self.calls = self.stand_in(9, 200)
        self.rule = blocks("yaml")[-1]
        (self.directory / "urls").write_text(f"{self.node_url(9)}\n" * 1000)

    def worker(self, number=0, vendor="acme"):
        return self.start(f"worker-{vendor}-{number}", "sh", "-c", 'exec "$@" <"$0"', self.directory / "urls",
                          python, shipped / "worker.py", self.node_url(1 + number % 3), vendor)

    def test_six_workers_use_the_quota_and_never_exceed_it(self):
        rate, turns = int(re.search(r"requests: (\d+), per: 1s", self.rule)[1]), 30
        workers = [self.worker(number) for number in range(6)]
        wait_until("all workers to wait for a node", lambda: all("does not answer" in each.log() for each in workers), 60)
        self.assertEqual(self.calls, [])
        nodes = self.cluster(3, config=self.rules(self.rule))

        def share_used():
            last = self.calls[-turns - 1:]
            return turns / rate / (last[-1] - last[0]) if len(last) > turns else 0

        # A turn is lost whenever the machine stalls, so the test waits for a stretch without a long stall.
        wait_until(f"{turns} turns at 90 % of the rate", lambda: share_used() >= 0.9, 120)
        calls = self.calls[:]
        excess = max(j - i + 1 - rate * (calls[j] - calls[i]) for i, j in itertools.combinations(range(len(calls)), 2))
        print(f"{len(calls)} calls, {share_used():.1%} of the rate, at most rate x time + {excess:.2f}")
        self.assertLessEqual(excess, 2)
        self.assertTrue(all(each.running() for each in workers))
        self.assertLess(sum(node.status()["decisions"]["denied"] for node in nodes), 30 * len(calls), "the workers do not sleep")

    def test_a_worker_stops_if_waiting_cannot_help(self):
        self.cluster(1, config=self.rules("rules: [{name: acme, match: {vendor: acme}, limits: [{requests: 0, per: 1s}]}]"))
        for vendor, words in (("amce", "expected a rule that matches"), ("acme", "expected a time to wait")):
            worker = self.worker(vendor=vendor)
            self.assertEqual(worker.wait_exit(), 1)
            self.assertIn(words, worker.log())
        self.assertEqual(self.calls, [])


if __name__ == "__main__":
    if not has_libraries("fastapi", "uvicorn", "aiohttp", "websockets"):
        skip(f"expected the Python packages fastapi, uvicorn, aiohttp and websockets, found none; {advice}")
    main()
