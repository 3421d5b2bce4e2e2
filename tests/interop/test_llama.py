#!/usr/bin/env python3
"""The SDKs of OpenAI and Anthropic call a real llama-server through nginx, HAProxy and Envoy, with three nodes behind each."""

import concurrent.futures
import functools
import itertools
import json
import math
import pathlib
import socket
import sys
import tempfile
import time
import unittest
from fractions import Fraction

from app_server import app_port
from envoy_proxy import EnvoyCase, gateway_port
from gateways import Process, need
from gateways.for_models import ByEnvoy, ByHaProxy, ByNginx
from harness import HTTP_PORT, main, patience, request, skip, wait_equal, wait_until
from python_libraries import has_libraries

llama_server, = need("llama", "llama-server")
if not has_libraries("openai", "anthropic", "gguf", "langchain_openai"):
    skip("expected the Python packages openai, anthropic, gguf and langchain-openai, found not all; run scripts/interop --install --only llama")

import anthropic
import langchain_openai
import openai
import tiny_model

prices = {"input": "2.50", "cached_input": "0.25", "output": "10"}  # for a million tokens, so a token costs as many hits
messages = [{"role": "user", "content": "Say what a starling is."}]
chat = {"model": "tiny", "messages": messages, "max_tokens": 20}
with_usage = {"stream": True, "stream_options": {"include_usage": True}}


def rules(limit="{tokens: 10M, per: year}", at_once=50, expected_cost=100):
    return f"""
prices: {{usd: {{tiny: {{{", ".join(f"{kind}: {price}" for kind, price in prices.items())}}}, "*": {{input: 1000, output: 1000}}}}}}
rules:
  - {{name: tokens, match: {{principal: "*"}}, limits: [{limit}], expected_cost: {expected_cost}, at_once: {at_once}}}
  - {{name: money, match: {{principal: "*"}}, limits: [{{usd: 100, per: year}}], expected_cost: 0.001}}
"""


def hits_of_money(input_tokens, cached, output):
    return math.ceil(sum(Fraction(price) * count for price, count in zip(prices.values(), (input_tokens - cached, cached, output))))


def setUpModule():
    global model_file
    model_file = pathlib.Path(unittest.enterModuleContext(tempfile.TemporaryDirectory())) / "tiny.gguf"
    tiny_model.write(model_file)


class Llama:
    def setUp(self):
        super().setUp()
        host = self.subnet.host(101)
        server = Process([llama_server, "--model", model_file, "--alias", "tiny", "--host", host, "--port", str(app_port), "--threads", "1",
                          "--parallel", "20", "--ctx-size", "20480", "--metrics", "--embeddings", "--pooling", "mean"], self.directory / "llama.log")
        self.addCleanup(server.kill)
        wait_until("llama-server to be ready", lambda: server.check_running() or request(host, app_port, "/health").status == 200, 60)

    def sdks(self, key, retries=0):
        """Both clients. `self.statuses` lists what they have been answered."""
        self.statuses = []
        url = f"http://{self.address}:{gateway_port}"
        made = []
        for sdk, client, path in ((openai, openai.OpenAI, "/v1"), (anthropic, anthropic.Anthropic, "")):
            http = sdk.DefaultHttpxClient(trust_env=False, event_hooks={"response": [lambda got: self.statuses.append(got.status_code)]})
            made.append(self.enterContext(client(base_url=url + path, api_key=key, max_retries=retries, timeout=60 * patience(),
                                                 http_client=http)))
        return made

    def call_each_api(self, key):
        """Yields the input, cached and output tokens that the SDK was told for each call."""
        by_openai, by_anthropic = self.sdks(key)
        text = {"model": "tiny", "prompt": "A starling", "max_tokens": 7}
        for create, asked in ((by_openai.chat.completions.create, chat), (by_openai.completions.create, text)):
            for usage in (create(**asked).usage, list(create(**asked, **with_usage))[-1].usage):
                yield usage.prompt_tokens, usage.prompt_tokens_details.cached_tokens, usage.completion_tokens
        asked = {"model": "tiny", "input": "A starling", "max_output_tokens": 9}
        for usage in (by_openai.responses.create(**asked).usage, list(by_openai.responses.create(**asked, stream=True))[-1].response.usage):
            yield usage.input_tokens, usage.input_tokens_details.cached_tokens, usage.output_tokens
        yield by_openai.embeddings.create(model="tiny", input=["A starling", "sings"]).usage.prompt_tokens, 0, 0
        with by_anthropic.messages.stream(**chat) as stream:
            streamed = stream.get_final_message()
        for usage in (streamed.usage, by_anthropic.messages.create(**chat).usage):
            yield usage.input_tokens + usage.cache_read_input_tokens, usage.cache_read_input_tokens, usage.output_tokens
        # These are free.
        by_openai.models.list()
        by_anthropic.messages.count_tokens(model="tiny", messages=messages)
        with self.assertRaises(openai.BadRequestError):
            by_openai.chat.completions.create(model="tiny", messages="none")

    def spend_by_each_api(self, key):
        """Returns the hits that each rule must have counted."""
        told = list(self.call_each_api(key))
        self.assertTrue(any(cached for _, cached, _ in told))
        spent = {"tokens": sum(each[0] + each[2] for each in told), "money": sum(hits_of_money(*each) for each in told)}
        for rule, hits in spent.items():
            self.wait_used(key, rule, hits)
        return spent

    def test_tokens_and_money_are_what_the_sdks_were_told(self):
        self.start(rules())
        self.spend_by_each_api("sk-alice")
        self.assertEqual(sum(node.metrics().sum("starling_estimated_costs_total") for node in self.nodes), 0)

    def test_usage_agrees_after_all_nodes_were_killed(self):
        self.start(rules(), state_dir=self.directory / "state", state_names="on", state_interval="100ms")
        spent = self.spend_by_each_api("sk-alice")
        counted = time.monotonic()
        for node in self.nodes:
            wait_until(f"{node.name} to save its counts",
                       lambda node=node: (node.status()["saved"]["last_ms_ago"] or math.inf) / 1000 + 0.5 < time.monotonic() - counted)
        for node in self.nodes:
            node.kill()
        for node in self.nodes:
            node.start()
        self.wait_together(self.nodes)

        def listed(node, rule):
            said = self.starling("usage", "--rule", rule, "-o", "json", "--server", node.address)
            return said.returncode == 0 and {row["principal"]: row["used"] for row in json.loads(said.stdout)["rows"]}

        for node, (rule, hits) in itertools.product(self.nodes, spent.items()):
            wait_equal(f"the usage of {rule} on {node.name}", functools.partial(listed, node, rule),
                       {f"principal={self.fingerprint('sk-alice')}": hits})

    def test_streams_without_usage_and_cut_off_are_estimated(self):
        self.start(rules())
        client, _ = self.sdks("sk-alice")
        stream = client.chat.completions.create(**chat, stream=True)
        self.assertEqual([each.usage for each in stream if each.usage], [])
        self.wait_used("sk-alice", "tokens", math.ceil(len(stream.response.request.content) / 4) + chat["max_tokens"])
        _, client = self.sdks("sk-bob")
        with client.messages.stream(**{**chat, "max_tokens": 900}) as stream:
            next(iter(stream.text_stream))
            usage = stream.current_message_snapshot.usage
        wait_until("the call that was cut off to count",
                   lambda: self.used(self.nodes[0], "sk-bob", "tokens") > usage.input_tokens + usage.cache_read_input_tokens)
        self.assertGreaterEqual(sum(node.metrics().sum("starling_estimated_costs_total") for node in self.nodes), 1)

    def test_twenty_streams_spend_the_budget_and_then_no_sdk_tries_again(self):
        cost = request(self.subnet.host(101), app_port, "/v1/chat/completions", "POST", json.dumps(chat)).json()["usage"]["total_tokens"]
        self.start(rules(f"{{tokens: {100 * cost}, per: year}}", expected_cost=cost))
        client, _ = self.sdks("sk-alice")

        def spend_until_denied(_):
            spent = 0
            try:
                while spent < 200 * cost:
                    spent += list(client.chat.completions.create(**chat, **with_usage))[-1].usage.total_tokens
            except openai.RateLimitError:
                pass
            return spent

        with concurrent.futures.ThreadPoolExecutor(20) as pool:
            spent = sum(pool.map(spend_until_denied, range(20)))
        print(f"spent {spent / cost:.0f} % ", end="", file=sys.stderr)
        self.assertTrue(90 * cost <= spent <= 110 * cost, f"{spent} of {100 * cost}")
        self.wait_used("sk-alice", "tokens", spent)
        self.wait_used("sk-alice", "tokens", spent + spend_until_denied(0))

        by_openai, by_anthropic = self.sdks("sk-alice", retries=2)
        with self.assertRaises(openai.RateLimitError) as denial:
            by_openai.chat.completions.create(**chat)
        self.assertEqual(denial.exception.code, "insufficient_quota")
        self.assertEqual(denial.exception.response.headers["x-ratelimit-remaining-tokens"], "0")
        with self.assertRaises(anthropic.RateLimitError):
            by_anthropic.messages.create(**chat)
        self.assertEqual(self.statuses, [429, 429])

    def test_both_sdks_wait_out_a_short_denial(self):
        self.start(rules("{tokens: 10, per: 2s}", expected_cost=5))
        by_openai, by_anthropic = self.sdks("sk-alice", retries=5)
        for create in (by_openai.chat.completions.create, by_anthropic.messages.create):
            self.statuses.clear()
            wait_until("a call that is denied and then passes", lambda create=create: create(**chat) and 429 in self.statuses)

    def test_calls_one_after_another_need_one_place(self):
        self.start(rules(at_once=1))
        by_openai, by_anthropic = self.sdks("sk-alice")
        for _ in range(25):
            by_openai.chat.completions.create(**chat)
            list(by_openai.chat.completions.create(**chat, stream=True))
            by_anthropic.messages.create(**chat)
            list(by_anthropic.messages.create(**chat, stream=True))
        self.assertEqual(self.statuses, [200] * 100)


class Nginx(Llama, ByNginx, EnvoyCase):
    options = ()
    edits = ()

    def copy(self, substitutes):
        return super().copy({**substitutes, **dict(self.edits), **{f"{name} = false": f"{name} = true" for name in self.options}})

    def test_streams_without_usage_and_cut_off_are_estimated(self):
        self.edits = {"ask_usage = true": "ask_usage = false"}
        super().test_streams_without_usage_and_cut_off_are_estimated()

    def test_the_default_streams_of_langchain_are_exact_with_ask_usage(self):
        self.start(rules())
        model = langchain_openai.ChatOpenAI(
            base_url=f"http://{self.address}:{gateway_port}/v1", api_key="sk-alice", model="tiny", max_tokens=20,
            http_client=self.enterContext(openai.DefaultHttpxClient(trust_env=False)))
        for padding in (0, 300_000):  # nginx keeps the large body in a file
            chunks = list(model.stream(messages, extra_body={"cache_prompt": False, "user": "a" * padding}))
            self.assertEqual([each for each in chunks if each.usage_metadata], [])
            self.assertTrue("".join(each.content for each in chunks))
        lines = request(self.subnet.host(101), app_port, "/metrics").body.decode().splitlines()
        counted = sum(int(line.split()[1]) for line in lines
                      if line.startswith(("llamacpp:prompt_tokens_total ", "llamacpp:tokens_predicted_total ")))
        self.assertGreater(counted, 40)
        self.wait_used("sk-alice", "tokens", counted)
        self.assertEqual(self.nodes[0].metrics().sum("starling_estimated_costs_total"), 0)
        self.assertTrue(any(each.usage_metadata for each in model.stream(messages, stream_usage=True)))

    def test_a_budget_beside_a_queue_is_exact_and_clients_that_leave_it_pay_nothing(self):
        self.assert_only_served_calls_cost()

    def test_clients_that_leave_a_queue_unnoticed_pay_nothing(self):
        """As in Kong. nginx finds out only while it connects to the server."""
        self.edits = {"lua_check_client_abort on": "lua_check_client_abort off"}
        self.assert_only_served_calls_cost()

    def assert_only_served_calls_cost(self):
        self.options = ("read_request",)
        access_log = self.directory / "access.log"
        self.site_lines = f"access_log {access_log};"
        self.start('''rules:
          - {name: gpu, match: {}, at_once: 1, lease: 10m, queue: 5m}
          - {name: tokens, match: {principal: "*"}, limits: [{tokens: 10M, per: year}], lease: 10m}''')
        node, count = self.nodes[0], 6
        lease = node.check(holds="the slot").headers["Starling-Lease"]

        def wait_queued(expected):
            wait_equal("the waiting requests", lambda: (node.status()["queues"] or {}).get("requests"), expected)

        body = json.dumps({**chat, "messages": [{"role": "user", "content": "word " * 60_000}]})
        head = f"POST /v1/chat/completions HTTP/1.1\r\nHost: a\r\nX-Api-Key: sk-bob\r\nContent-Length: {len(body)}\r\n\r\n"
        for number in range(count):
            with socket.create_connection((self.address, gateway_port)) as leaver:
                leaver.sendall((head + body).encode())
                wait_queued(number + 1)

        create = self.sdks("sk-alice")[0].chat.completions.create
        with concurrent.futures.ThreadPoolExecutor(count) as pool:
            calls = [pool.submit(call) for call in [lambda: create(**chat), lambda: list(create(**chat, **with_usage))[-1]] * (count // 2)]
            wait_queued(2 * count)
            request(node.address, HTTP_PORT, f"/v1/report?starling-lease={lease}", "POST")
            told = sum(call.result().usage.total_tokens for call in calls)
        wait_equal("the requests whose clients have left", lambda: access_log.read_text().count('" 499 '), count)
        wait_equal("the open calls", lambda: node.metrics().sum("starling_calls_open"), 0)
        self.wait_used("sk-alice", "tokens", told)
        self.wait_used("sk-bob", "tokens", 0)


class HaProxy(Llama, ByHaProxy, EnvoyCase):
    pass


class Envoy(Llama, ByEnvoy, EnvoyCase):
    pass


if __name__ == "__main__":
    main()
