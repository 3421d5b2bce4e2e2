#!/usr/bin/env python3
"""docs/model-platform.md through a real HAProxy, with the guide's own commands, rules and script.

The test installs no package, so its haproxy.cfg begins empty. Only paths, addresses and the check's timeout differ
from the page. The model answers when the test lets it, so the order of the calls does not depend on any speed.
"""

import base64
import concurrent.futures
import http.server
import json
import re
import threading
import unittest

from app_server import AppServer
from gateways import GatewayCase, Process, main, wait_equal, wait_until
from gateways.case import backend_host, first_gateway_host, gateway_port
from gateways.process import program, tree
from harness.transcript import Transcript, repeat_if_window_ends

day_s = 86_400
call_cost = 2030  # in millionths of a dollar: 12 tokens of input and 200 of output, at the guide's prices


class Model:
    """A language model that always uses all of `max_tokens`. Each answer takes one of its `permits`."""

    def __init__(self, address):
        self.classes = []  # of the calls that have arrived, in their order
        self.permits = threading.Semaphore(0)
        model = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                asked = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                claims = base64.urlsafe_b64decode(self.headers["Authorization"].split(".")[1] + "==")
                model.classes.append(json.loads(claims)["class"])
                model.permits.acquire()
                usage = {"prompt_tokens": 12, "completion_tokens": asked["max_tokens"]}
                self.send_response_only(200)
                self.send_header("Content-Type", "application/json")
                self.end_headers()
                self.wfile.write(json.dumps({"model": asked["model"], "usage": usage}).encode())

        self._server = AppServer(address, Handler)

    def answer_all(self):
        self.permits.release(100)

    def close(self):
        self.answer_all()
        self._server.close()


@unittest.skipUnless(program("haproxy"), "no HAProxy; scripts/interop --install brings one")
class Platform(GatewayCase):
    def setUp(self):
        super().setUp()
        self.model = Model(self.subnet.host(backend_host))
        self.addCleanup(self.model.close)
        self.etc = self.directory / "haproxy"
        self.etc.mkdir()

    def stand_ins(self):
        return {
            "sudo": "env",
            "/usr/share/starling": tree,
            "/etc/haproxy": self.etc,
            "127.0.0.1:8000": f"{self.subnet.host(first_gateway_host + 1)}:{gateway_port}",
            "sleep 1": "timeout 60 sh -c 'until [ -e batch-waits ]; do sleep 0.05; done'",
        }

    def start_node(self, guide):
        settings = dict(re.findall(r"(STARLING_\w+)=(\w+)", guide.block("sh", "/etc/default/starling")))
        config = self.rules(guide.block("yaml"))
        self.assertEqual(self.starling("config", "validate", "--strict", config).returncode, 0)
        state_dir = self.directory / "counts"
        self.asked = self.node(1, settings, config=config, state_dir=state_dir, max_counters="10000").wait_ready()

    def start_haproxy(self, guide):
        code, output = guide.shell("set -e\n" + guide.block("sh", "calls.cfg"))
        self.assertEqual(code, 0, output)
        page = (tree / "docs/model-platform.md").read_text(encoding="utf-8")
        places = self.substitutes(self.asked.address, self.subnet.host(first_gateway_host + 1))
        self.edit(
            "haproxy.cfg",
            {
                **places,
                "127.0.0.1:4292": f"{self.asked.address}:4292",
                "/etc/haproxy": str(self.etc),
                re.findall(r"replace the line `(.*?)`", page)[0]: guide.block("haproxy"),
            },
        )
        self.edit("starling.lua", {"timeout_s = 1 ": "timeout_s = 10 "})
        command = [program("haproxy"), "-db", "-n", "500", "-f", self.etc / "haproxy.cfg"]
        haproxy = Process(command, self.directory / "haproxy.log")
        self.addCleanup(haproxy.close)

        def refuses_a_call_without_a_token():
            haproxy.check_running()
            with self.client() as client:
                return client.get("/").status == 401

        wait_until("HAProxy to refuse a call without a token", refuses_a_call_without_a_token)

    def edit(self, name, substitutes):
        text = (self.etc / name).read_text(encoding="utf-8")
        for old, new in substitutes.items():
            text = text.replace(old, new)
        (self.etc / name).write_text(text, encoding="utf-8")

    def waits_count(self):
        return self.asked.metrics().sum("starling_queue_requests_total")

    def paused_s(self):
        return self.asked.metrics().sum("starling_queue_wait_seconds_total")

    def spent(self):
        return sum(row["used"] for row in self.asked.get("/v1/usage").json()["rows"])

    def free_one_slot_when_all_calls_wait(self):
        try:
            wait_equal("running and waiting batch calls", lambda: (len(self.model.classes), self.waits_count()), (2, 4))
            (self.directory / "batch-waits").touch()
            wait_equal("the waiting calls with the user's", self.waits_count, 5)

            # A call holds others back only from its second check on. These pauses take several checks of each call.
            paused_s = self.paused_s()
            wait_until("all calls to ask again", lambda: self.paused_s() > paused_s + 2)
            self.model.permits.release()
            wait_equal("the calls that have reached the model", lambda: len(self.model.classes), 3)
        finally:  # also after a failure, so that the command ends
            (self.directory / "batch-waits").touch()
            self.model.answer_all()

    @repeat_if_window_ends(day_s)
    def test_guide(self):
        with Transcript(self, "docs/model-platform.md", stand_ins=self.stand_ins()) as guide:
            self.start_node(guide)
            self.start_haproxy(guide)
            (self.directory / "ask.sh").write_text(guide.block("sh", "curl"), encoding="utf-8")

            # Calls that end together are printed in any order, so the model tells in which order they began.
            with concurrent.futures.ThreadPoolExecutor() as threads:
                calls = threads.submit(guide.run, "xargs", varies=["ads batch|search user"])
                self.free_one_slot_when_all_calls_wait()
                calls.result()
            self.assertEqual(self.model.classes, ["batch"] * 2 + ["user"] + ["batch"] * 4)
            wait_equal("the cost of all calls", self.spent, 7 * call_cost)

            guide.run("override set")
            guide.run("ask.sh")
            guide.run("usage", wait=True)


if __name__ == "__main__":
    main()
