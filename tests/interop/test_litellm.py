#!/usr/bin/env python3
"""The real library LiteLLM converts Anthropic's answers to OpenAI's form. Each gateway must bill them as LiteLLM does itself."""

import http.server
import importlib.util
import json
import os
import pathlib
import sys

from app_server import AppServer, app_port
from envoy_proxy import EnvoyCase, gateway_port
from gateways.for_models import ByEnvoy, ByHaProxy, ByNginx
from gateways.process import build
from harness import main, request, skip
from model_answers import events, whole

environment = build / "interop/litellm"  # it needs older libraries than the other tests
if pathlib.Path(sys.prefix) != environment and (environment / "bin/litellm").exists():
    os.execv(environment / "bin/python3", [environment / "bin/python3", *sys.argv])
if not importlib.util.find_spec("litellm"):
    skip("expected the Python package litellm, found none; run scripts/interop --install --only litellm")

os.environ["LITELLM_LOCAL_MODEL_COST_MAP"] = "True"  # otherwise it downloads its prices
os.environ["LITELLM_LOCAL_ANTHROPIC_BETA_HEADERS"] = "True"  # and this list, during the first call
litellm = importlib.import_module("litellm")

model = "claude-tested"
prices = {"input": 3, "cached_input": 0.3, "cache_write": 3.75, "output": 15}  # for a million tokens
litellm.register_model({model: {
    "litellm_provider": "anthropic", "mode": "chat", "input_cost_per_token": prices["input"] / 1e6, "output_cost_per_token": prices["output"] / 1e6,
    "cache_read_input_token_cost": prices["cached_input"] / 1e6, "cache_creation_input_token_cost": prices["cache_write"] / 1e6}})
rules = f"""
prices: {{usd: {{"*": {json.dumps(prices)}}}}}
rules:
  - {{name: tokens, match: {{principal: "*"}}, limits: [{{tokens: 100M, per: year}}], expected_cost: 100}}
  - {{name: money, match: {{principal: "*"}}, limits: [{{usd: 100, per: year}}], expected_cost: 0.001}}
"""


def usage_of(new, read, written, output, **more):
    return {"input_tokens": new, "cache_read_input_tokens": read, "cache_creation_input_tokens": written, "output_tokens": output, **more}


usages = {
    "plain": usage_of(200, 0, 0, 300), "read": usage_of(200, 100_000, 0, 300), "written": usage_of(200, 0, 40_000, 300),
    "both": usage_of(8, 60_000, 4000, 20),
    "compacted": usage_of(2000, 400, 0, 100, iterations=[usage_of(18_000, 0, 800, 3500, type="compaction"), usage_of(2000, 400, 0, 100, type="message")]),
}


def of_anthropic(usage, is_stream):
    message = {"id": "msg_1", "type": "message", "role": "assistant", "model": model, "stop_reason": "end_turn"}
    if not is_stream:
        return whole({**message, "content": [{"type": "text", "text": "hi"}], "usage": usage}, "")
    start = {name: value for name, value in usage.items() if name != "iterations"}
    return events([{"type": "message_start", "message": {**message, "content": [], "usage": {**start, "output_tokens": 1}}},
                   {"type": "content_block_start", "index": 0, "content_block": {"type": "text", "text": ""}},
                   {"type": "content_block_delta", "index": 0, "delta": {"type": "text_delta", "text": "hi"}},
                   {"type": "content_block_stop", "index": 0},
                   {"type": "message_delta", "delta": {"stop_reason": "end_turn"}, "usage": usage}, {"type": "message_stop"}], "")


def serving(answer_to):
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            answer = answer_to(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
            self.send_response(200)
            self.send_header("Content-Type", answer.media_type)
            self.send_header("Content-Length", str(len(answer.body())))
            self.end_headers()
            self.wfile.write(answer.body())

        def log_message(self, *_):
            pass

    return Handler


class Bills:
    def convert(self, asked):
        """Asks the vendor through LiteLLM, and keeps LiteLLM's own tokens and money."""
        options = {"stream": True, "stream_options": {"include_usage": True}} if asked["stream"] else {}
        result = litellm.completion(f"anthropic/{model}", asked["messages"], api_base=f"http://{self.subnet.host(102)}:{app_port}", api_key="none",
                                    max_tokens=10, **options)
        chunks = list(result) if asked["stream"] else [result]
        complete = litellm.stream_chunk_builder(chunks) if asked["stream"] else result
        self.own = complete.usage.total_tokens, round(litellm.completion_cost(complete, model, custom_llm_provider="anthropic") * 1e6)
        values = [each.model_dump(mode="json", exclude_none=True) for each in chunks]
        return events([*values, "[DONE]"], "") if asked["stream"] else whole(values[0], "")

    def test_tokens_and_money_are_those_of_litellm(self):
        vendor = serving(lambda asked: of_anthropic(usages[asked["messages"][0]["content"][0]["text"]], asked.get("stream")))
        for host, handler in ((102, vendor), (101, serving(self.convert))):
            self.addCleanup(AppServer(self.subnet.host(host), handler).close)
        self.start(rules)
        for name in usages:
            for is_stream in (False, True):
                key = f"{name}-{is_stream}"
                body = json.dumps({"messages": [{"role": "user", "content": name}], "stream": is_stream}).encode()
                self.assertEqual(request(self.address, gateway_port, "/v1/chat/completions", "POST", body, {"X-Api-Key": key}).status, 200)
                self.wait_used(key, "tokens", self.own[0])
                self.wait_used(key, "money", self.own[1])
                if name == "read":
                    self.assertEqual(self.own, (100_500, 35_100))


class Nginx(Bills, ByNginx, EnvoyCase):
    pass


class HaProxy(Bills, ByHaProxy, EnvoyCase):
    pass


class Envoy(Bills, ByEnvoy, EnvoyCase):
    pass


if __name__ == "__main__":
    main()
