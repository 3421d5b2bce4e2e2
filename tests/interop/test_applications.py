#!/usr/bin/env python3
"""The files of scripts/applications in real FastAPI, Express and Go servers, added by the lines of docs/applications.md."""

import collections
import http.server
import itertools
import os
import pathlib
import re
import shutil
import socket
import subprocess
import sys
import threading
import time

tree = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(tree / "tests/integration"))

from gateways.process import Process, program
from harness import (
    HTTP_PORT,
    ClusterCase,
    long_window,
    main,
    patience,
    request,
    skip,
    wait_until,
)
from harness.burst import together
from python_packages import python_with

shipped = tree / "scripts/applications"
guide = (tree / "docs/applications.md").read_text(encoding="utf-8")
python = python_with("fastapi", "uvicorn", "aiohttp")
advice = "run scripts/interop --install --only applications"
app_port = 3000
limit = 20

# The servers around the lines of the guide.
fastapi_server = """
import sys, fastapi, uvicorn
app = fastapi.FastAPI()
GUIDE
app.post("/")(lambda body=fastapi.Body(): fastapi.Response(body, 201, media_type="text/plain"))
uvicorn.run(app, host=sys.argv[1], port=int(sys.argv[2]), access_log=False, h11_max_incomplete_event_size=1 << 20)
"""
express_server = """
import express from "express";
const app = express();
GUIDE
app.post("/", express.text(), (request, response) => response.status(201).type("text").send(request.body));
app.listen(process.argv[3], process.argv[2]);
"""
go_server = """
package main
import ("io"; "net/http"; "net/url"; "os")
func main() {
    mux := http.NewServeMux()
    mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { body, _ := io.ReadAll(r.Body); w.WriteHeader(201); w.Write(body) })
    GUIDE
    panic(http.ListenAndServe(os.Args[1]+":"+os.Args[2], handler))
}
"""


def blocks(language):
    return re.findall(rf"(?s)```{language}\n(.*?)```", guide)


def ask(app, user="alice"):
    headers = {"Content-Type": "text/plain"} | ({} if user is None else {"X-User": user})
    return request(app.address, app_port, "/", "POST", "hello", headers)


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


class ApplicationCase(Case):
    def setUp(self):
        super().setUp()
        self.hosts = itertools.count(10)
        self.config = self.rules(blocks("yaml")[0].replace("1m", long_window()[0]))

    def python_command(self, folder, lines):
        (folder / "app.py").write_text(fastapi_server.replace("GUIDE", lines))
        return [python, folder / "app.py"]

    def js_command(self, folder, lines):
        places = [*os.environ.get("NODE_PATH", "").split(":"), *tree.glob("build*/interop/node_modules")]
        modules = next((place for place in places if os.path.isdir(f"{place}/express")), None)
        if not modules or not program("node"):
            self.skipTest(f"expected Node.js and express, found none; {advice}")
        (folder / "node_modules").symlink_to(modules)  # `import` ignores NODE_PATH
        (folder / "app.mjs").write_text(express_server.replace("GUIDE", lines))
        return [program("node"), f"--max-http-header-size={1 << 20}", folder / "app.mjs"]

    def go_command(self, folder, lines):
        if not program("go"):
            self.skipTest("expected Go 1.21 or later, found none")
        (folder / "app.go").write_text(go_server.replace("GUIDE", lines))
        subprocess.run([program("go"), "build", "app.go", "starling.go"], cwd=folder, check=True, timeout=200 * patience())
        return [folder / "app"]

    def app(self, language=None, node=1, fail_open=True, key="user"):
        language, host = language or self.language, next(self.hosts)
        lines = blocks(language)[0].replace("http://127.0.0.1:8080", self.node_url(node)).replace("user", key)
        assert self.node_url(node) in lines
        if not fail_open:
            lines = lines.replace("true", "false").replace("True", "False")
        command = getattr(self, f"{language}_command")(shutil.copytree(shipped, self.directory / str(host)), lines)
        app = self.start(f"{language}-{host}", *command, self.subnet.host(host), app_port)
        app.address = self.subnet.host(host)
        wait_until("the application to listen", lambda: socket.create_connection((app.address, app_port)), 60).close()
        return app


class Middleware:
    def test_it_has_at_most_30_lines(self):
        text = (shipped / self.file).read_text(encoding="utf-8")
        # gofmt gives each import a line, so Go is counted from there.
        self.assertLessEqual(len(re.sub(r"(?s)^package .*?\)\n", "", text).splitlines()), 30)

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
        self.assertEqual(ask(self.app(key="hits")).status, 400)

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


class FastApi(Middleware, ApplicationCase):
    language, file = "python", "starling_fastapi.py"


class Express(Middleware, ApplicationCase):
    language, file = "js", "starling_express.mjs"


class Go(Middleware, ApplicationCase):
    language, file = "go", "starling.go"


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
        self.rule = blocks("yaml")[1]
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
    if not python:
        skip(f"expected the Python packages fastapi, uvicorn and aiohttp, found none; {advice}")
    main()
