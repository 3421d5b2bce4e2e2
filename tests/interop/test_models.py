#!/usr/bin/env python3
"""nginx, HAProxy and Envoy count what a stand-in for the vendors' APIs answers. test_llama.py has a real server and real SDKs."""

import contextlib
import functools
import gzip
import http.client
import http.server
import json
import socket
import threading
import unittest

from app_server import AppServer
from envoy_proxy import EnvoyCase, gateway_port
from gateways import gateways, spellings
from gateways.for_models import ByEnvoy, ByHaProxy, ByNginx
from gateways.printed import printed
from harness import main, patience, request, wait_equal, wait_until
from model_answers import Answer, answers, chunk, events, request_bytes, whole

served = {
    **answers,
    "large": whole({"data": [{"embedding": [-0.0123456789] * 3000}] * 70, "usage": {"prompt_tokens": 70}}, "input_tokens=70"),
    "many-events": events([chunk(" word")] * 5000, "input_tokens=100&output_tokens=5000"),
    "one-word": events([chunk(" word")], "input_tokens=100&output_tokens=1"),
    "v1/chat/completions/chatcmpl-1": whole({"id": "chatcmpl-1", "usage": {"prompt_tokens": 70, "completion_tokens": 5}}, "tokens=0"),
    "nothing": Answer("application/json", [], ""),
}
body = b" " * request_bytes
stream_request = b'{"model": "m", "stream": true, "messages": []}'


def rules(limit="{tokens: 10M, per: year}", at_once=50):
    return f'rules:\n  - {{name: tokens, match: {{principal: "*"}}, limits: [{limit}], expected_cost: 150, at_once: {at_once}}}\n'


class StandIn(AppServer):
    """/NAME is an answer of `served`. It waits for the end of the test with ?before its head or ?after its body."""

    def __init__(self, address):
        self.waiting_count, self._ended = 0, threading.Event()
        self.arrived = []  # the headers of each request
        self.bodies = []  # of those with a length
        server = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def do_POST(self):
                server.arrived.append(self.headers.items())
                server.bodies.append(self.rfile.read(int(self.headers.get("Content-Length", 0))))
                while self.headers["Transfer-Encoding"] and len(self.rfile.read(int(self.rfile.readline(), 16) + 2)) > 2:
                    pass
                name, _, how = self.path[1:].partition("?")
                if name == "v1/chat/completions":  # as OpenAI, it sends the counts of a stream only if it is asked
                    name = "chat-stream" if b'"include_usage":true' in server.bodies[-1] else "chat-stream-without-usage"
                self.close_connection = True
                if how == "before":
                    server.wait()
                if how not in ("reset", "before"):
                    with contextlib.suppress(OSError):  # the client may have left
                        self.answer(served[name], how)
                        self.rfile.read(1)  # as with llama-server after a stream, another request finds the connection closed

            do_GET = do_PROPFIND = do_FOO = do_post = do_POST

            def answer(self, answer, how):
                pieces = answer.pieces
                self.send_response(int(how) if how.isdigit() else 200)
                if "gzip" in self.headers.get("Accept-Encoding", "gzip"):
                    self.send_header("Content-Encoding", "gzip")
                    pieces = [gzip.compress(answer.body())]
                if how == "told":
                    self.send_header("X-Tokens", "1500")
                self.send_header("Content-Type", answer.media_type)
                self.send_header("X-RateLimit-Limit-Tokens", "1")
                self.send_header("Transfer-Encoding", "chunked")
                self.end_headers()
                for piece in pieces:
                    self.wfile.write(b"%x\r\n%s\r\n" % (len(piece), piece))
                if how == "after":
                    server.wait()
                self.wfile.write(b"0\r\n\r\n")

            def log_message(self, *_):
                pass

        super().__init__(address, Handler)

    def wait(self):
        self.waiting_count += 1
        self._ended.wait(120 * patience())

    def close(self):
        self._ended.set()
        super().close()


class Models:
    def setUp(self):
        super().setUp()
        self.server = StandIn(self.subnet.host(101))
        self.addCleanup(self.server.close)

    def call(self, target, key="alice", method="POST", body=body, **headers):
        return request(self.address, gateway_port, target, method, body, {"Authorization": f"Bearer {key}", **headers})

    def begin(self, target, key):
        client = http.client.HTTPConnection(self.address, gateway_port, timeout=20 * patience())
        self.addCleanup(client.close)
        waiting_count = self.server.waiting_count
        client.request("POST", target, body, {"X-Api-Key": key})
        wait_equal("the calls that wait", lambda: self.server.waiting_count, waiting_count + 1)
        return client

    def test_each_answer_arrives_unchanged_and_is_counted(self):
        self.start(rules())
        for name, answer in served.items():
            self.assertEqual(self.call(f"/{name}", name, **{"Accept-Encoding": "gzip"}).body, answer.body(), name)
        for name, answer in served.items():
            self.wait_used(name, "tokens", 100 if name == "nothing" else answer.tokens())

    def test_errors_and_reading_cost_nothing_and_x_tokens_counts(self):
        self.start(rules())
        self.assertEqual(self.call("/chat?400").status, 400)
        self.assertEqual(self.call("/chat?500").status, 500)
        self.assertIn(self.call("/chat?reset").status, (502, 503))
        self.assertEqual(self.call("/responses", method="GET", body=None).status, 200)
        self.assertEqual(self.call("/chat?told").status, 200)
        self.wait_used("alice", "tokens", 1500)
        costs = [sum(node.metrics().sum("starling_costs_total", result=result) for node in self.nodes) for result in ("known", "unknown")]
        self.assertEqual(costs, [5, 0])

    def test_a_client_that_leaves_pays_an_estimate_and_frees_its_place(self):
        self.start(rules(at_once=1))
        self.begin("/chat?before", "early").close()
        self.wait_used("early", "tokens", 100)
        client, expected = self.begin("/one-word?after", "late"), served["one-word"].body()
        answer = client.getresponse()
        self.assertEqual(answer.read(len(expected)), expected)  # while the stream goes on
        self.assertEqual(self.call("/chat", "late").status, 429)
        client.sock.shutdown(socket.SHUT_RDWR)
        self.wait_used("late", "tokens", 101)
        self.assertEqual([self.call("/chat", key).status for key in ("early", "late")], [200, 200])

    def test_large_and_chunked_requests_pass_and_count_in_an_estimate(self):
        self.start(rules())
        self.assertEqual(self.call("/one-word", "large", body=b" " * 4_000_000).status, 200)
        self.assertEqual(self.call("/one-word", "chunked", body=iter([body, body])).status, 200)
        self.wait_used("large", "tokens", 1_000_001)
        self.wait_used("chunked", "tokens", 201)

    def test_each_header_names_the_same_caller_as_a_secret(self):
        self.start(rules())
        key = "sk-1"
        for headers in ({"Authorization": f"bearer {key}"}, {"X-Api-Key": key}, {"X-Goog-Api-Key": key}, {"Api-Key": key}):
            self.assertEqual(request(self.address, gateway_port, "/chat", "POST", body, headers).status, 200)
        self.assertEqual(self.call("/chat", key, **{"X-Api-Key": "invented"}).status, 400)
        self.wait_used(key, "tokens", 600)
        wait_until("the caller's fingerprint", lambda: self.fingerprint(key).encode() in self.nodes[0].get("/v1/top").body)
        self.assertNotIn(key.encode(), self.nodes[0].get("/v1/top").body)

    def test_no_spelling_of_a_spent_key_gets_through(self):
        self.start(rules("{tokens: 150, per: year}"))
        self.assertEqual(self.call("/chat").status, 200)
        self.wait_used("alice", "tokens", 150)
        senders = [functools.partial(spellings.send_by_http_1, self.address, gateway_port),
                   functools.partial(spellings.send_by_http_2, self.address, self.http_2_port)]
        spellings.assert_none_gets_through(self, "alice", spellings.model_headers, senders, self.server.arrived, self.nodes)

    def test_a_key_that_is_not_utf8_has_a_budget(self):
        self.start(rules("{tokens: 150, per: year}"))
        self.assertEqual(self.call("/chat", "\xff").status, 200)
        wait_until("a denial", lambda: self.call("/chat", "\xff").status == 429)

    def test_a_huge_key_is_no_way_around_the_budget(self):
        self.start(rules("{tokens: 150, per: year}"))
        for key in ("k" * 7000, "\xff" * 7000, "k" * 30_000, "\xff" * 50_000):
            wait_until("a refusal", lambda key=key: self.call("/chat", key).status != 200)

    def test_a_denial_has_the_body_and_the_headers_of_the_node(self):
        self.start(rules("{tokens: 150, per: year}"))
        self.assertEqual(self.call("/chat").headers.get_all("X-RateLimit-Limit-Tokens"), ["150"])
        self.wait_used("alice", "tokens", 150)
        denied = self.call("/chat")
        self.assertEqual((denied.status, denied.headers["Content-Type"]), (429, "application/json"))
        self.assertEqual(json.loads(denied.body)["error"]["code"], "insufficient_quota")
        self.assertEqual((denied.headers["X-RateLimit-Remaining-Tokens"], denied.headers["X-Should-Retry"]), ("0", "false"))

    def test_calls_one_after_another_need_one_place(self):
        self.start(rules(at_once=1))
        self.assertEqual([self.call("/chat-stream").status for _ in range(200)].count(200), 200)
        self.wait_used("alice", "tokens", 200 * 150)


class Nginx(Models, ByNginx, EnvoyCase):
    edits = ()

    def copy(self, substitutes):
        return super().copy({**substitutes, **dict(self.edits)})

    def stream(self, target="/v1/chat/completions", key="alice"):
        return self.call(target, key, body=stream_request, **{"Content-Type": "application/json"})

    def test_a_stream_costs_its_real_tokens_and_its_client_gets_no_further_event(self):
        self.start(rules())
        answer = self.stream()
        self.assertEqual(json.loads(self.server.bodies[-1])["stream_options"], {"include_usage": True})
        self.assertIn(b"[DONE]", answer.body)
        self.assertNotIn(b'"choices": []', answer.body)
        self.wait_used("alice", "tokens", 150)
        self.stream("/responses-stream")
        self.assertEqual(self.server.bodies[-1], stream_request)

    def test_a_denial_does_not_wait_for_the_body(self):
        self.start(rules("{tokens: 0, per: year}"))
        with socket.create_connection((self.address, gateway_port), 20 * patience()) as client:
            client.sendall(b"POST /v1/chat/completions HTTP/1.1\r\nHost: a\r\nX-Api-Key: alice\r\nContent-Length: 999\r\n\r\n{")
            self.assertEqual(client.recv(12), b"HTTP/1.1 429")

    def test_the_log_names_the_remedy_once_if_the_server_refuses_the_edited_streams(self):
        self.start(rules())
        self.assertEqual(self.stream("/chat?400").status, 400)
        self.wait_calls_ended(1)
        self.assertNotIn("ask_usage", self.gateway.log())
        self.assertEqual([self.stream("/v1/chat/completions?400").status for _ in range(2)], [400, 400])
        self.wait_calls_ended(3)
        self.assertEqual(self.gateway.log().count("set `ask_usage = false`"), 1)

    def wait_calls_ended(self, count):
        wait_equal("the ended calls", lambda: self.nodes[0].metrics().sum("starling_calls_total", result="ended"), count)

    def test_without_ask_usage_a_stream_stays_as_it_is(self):
        self.edits = {"ask_usage = true": "ask_usage = false"}
        self.start(rules())
        self.assertEqual(self.stream().status, 200)
        self.assertEqual(self.server.bodies, [stream_request])

    def test_a_call_ends_also_on_an_error_page(self):
        self.site_lines = "error_page 502 /sorry; location = /sorry { return 200 sorry; }"
        self.start(rules(at_once=1))
        self.assertEqual([self.call("/chat?reset").body for _ in range(3)], [b"sorry"] * 3)
        self.assertEqual(self.call("/chat").status, 200)
        self.wait_used("alice", "tokens", 150)

    def test_a_free_model_stays_open_after_the_budget_is_spent(self):
        free = printed("models", "Keep free models open", "yaml")
        money = '  - {name: money, match: {principal: "*"}, limits: [{usd: 0.001, per: year}], expected_cost: 0.001}\n'
        self.edits = {"read_request = false": "read_request = true"}
        self.start('prices: {usd: {"*": {input: 10, output: 10}}}\n' + rules() + money + free)

        def status(model):
            return self.call("/chat", body=json.dumps({"model": model}).encode(), **{"Content-Type": "application/json"}).status

        self.assertEqual(status("large"), 200)
        self.wait_used("alice", "money", 1500)
        self.assertEqual([status(each) for each in ("large", "gemma3", "llama3", "large")], [429, 200, 200, 429])
        self.wait_used("alice", "tokens", 450)
        self.wait_used("alice", "money", 1500)

    def test_a_report_waits_for_a_node_that_restarts(self):
        self.start(rules())
        client = self.begin("/chat?before", "alice")
        self.nodes[0].kill()
        client.close()
        wait_until("nginx to miss the node", lambda: "connect() failed" in self.gateway.log())
        self.nodes[0].start().wait_ready()
        self.wait_used("alice", "tokens", 100)


class HaProxy(Models, ByHaProxy, EnvoyCase):
    def test_the_log_options_of_the_site_lose_no_cost(self):
        self.site_lines = "option dontlog-normal\noption logasap"
        self.start(rules())
        self.assertEqual(self.call("/chat-stream").status, 200)
        self.wait_used("alice", "tokens", 150)

    def test_the_node_can_read_the_lines_of_requests_without_a_lease(self):
        self.start(rules("{tokens: 150, per: year}"))  # which also connects without a request
        wait_until("a denial", lambda: self.call("/chat").status == 429)
        self.assertEqual(self.call("/chat", "bob").status, 200)
        self.wait_used("bob", "tokens", 150)
        self.assertNotIn("could not be read", json.dumps(self.nodes[0].status()))


class Envoy(Models, ByEnvoy, EnvoyCase):
    def test_a_call_without_a_key_is_refused(self):
        self.start(rules())
        for headers in ({}, {"X-Api-Key": ""}, {"Authorization": "Bearer "}):
            self.assertEqual(request(self.address, gateway_port, "/chat", "POST", body, headers).status, 401)

    def test_a_caller_whose_node_is_killed_is_counted_by_another(self):
        self.start(rules())
        self.nodes.pop().kill()
        for number in range(12):
            self.assertEqual(self.call("/chat", f"key-{number}").status, 200)
        for number in range(12):
            self.wait_used(f"key-{number}", "tokens", 150)


class Folders(unittest.TestCase):
    def test_each_folder_has_the_same_copy(self):
        for original, folders in {"nginx-lua/starling_usage.lua": ("envoy", "haproxy", "kong", "apisix"),
                                  "nginx-lua/starling.lua": ("kong", "apisix"), "nginx-lua/starling_request.lua": ("kong", "apisix"),
                                  "nginx-lua/starling_stream.lua": ("kong", "apisix"),
                                  "call-rules.yaml": ("nginx", "nginx-lua", "nginx-module", "haproxy", "kong", "apisix")}.items():
            for folder in folders:
                copy = gateways / folder / (gateways / original).name
                self.assertTrue(copy.read_bytes() == (gateways / original).read_bytes(), f"run: cp {gateways / original} {copy}")


if __name__ == "__main__":
    main()
