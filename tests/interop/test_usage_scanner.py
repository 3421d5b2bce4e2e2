#!/usr/bin/env python3
"""starling_usage.lua by itself, in each Lua that is installed. $STARLING_SEED chooses other cuts and contents."""

import json
import os
import random
import subprocess
import unittest
from urllib.parse import parse_qs

from gateways import gateways, skip
from gateways.process import program
from harness.outcome import run_tests
from model_answers import answers, chunk, events, forged, request_bytes, whole

interpreters = [found for found in map(program, ("luajit", "lua5.1", "lua5.3", "lua5.4")) if found]
seed = int(os.environ.get("STARLING_SEED", "1"))


def quoted(data):
    return '"' + "".join(f"\\{byte:03}" for byte in data) + '"'


def scan(media_type, pieces):
    return f'scan("{media_type}", {{{",".join(map(quoted, pieces))}}})'


def cut(body, places):
    return [body[begin:end] for begin, end in zip([0, *places], [*places, len(body)])]


class Scanner(unittest.TestCase):
    def evaluate(self, expressions):
        """The value of each as text, which must be the same in all interpreters."""
        script = f"""
            local usage = dofile("{gateways}/nginx-lua/starling_usage.lua")
            local function begun(method, status, headers, path)
              local call = usage.new(method, {request_bytes}, path)
              call:begin(status, function(name) return headers[name] end)
              return call
            end
            local function fed(call, pieces)
              for _, piece in ipairs(pieces) do call:feed(piece); call:report() end
              return call:report()
            end
            local function scan(media_type, pieces) return fed(begun("POST", 200, {{ ["content-type"] = media_type }}), pieces) end
        """ + "".join(f"print((function() return {each} end)())\n" for each in expressions)
        first, *others = (subprocess.run([lua, "-"], input=script, stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()
                          for lua in interpreters)
        for other in others:
            self.assertEqual(other, first)
        self.assertEqual(len(first), len(expressions))
        return first

    def test_each_answer_has_its_report(self):
        found = self.evaluate([scan(answer.media_type, answer.pieces) for answer in answers.values()])
        self.assertEqual(dict(zip(answers, found)), {name: answer.report for name, answer in answers.items()})

    def test_cuts_change_nothing_also_if_the_answer_ends_early_or_is_damaged(self):
        chance = random.Random(seed)
        for name, answer in answers.items():
            whole_ones, cut_ones = [], []
            for number in range(24):
                body = bytearray(answer.body())
                if number % 3 == 1:
                    del body[chance.randrange(1, len(body)):]
                for _ in range(4 if number % 3 == 2 else 0):
                    body[chance.randrange(len(body))] = chance.choice(b'{}[]",:\\\n1-e\0\xff')
                places = range(len(body)) if number < 3 else sorted(chance.choices(range(len(body)), k=chance.randint(1, 40)))
                whole_ones.append(scan(answer.media_type, [body]))
                cut_ones.append(scan(answer.media_type, cut(body, places)))
            found = self.evaluate(whole_ones + cut_ones)
            self.assertEqual(found[24:], found[:24], f"{name}, seed {seed}")

    def test_what_a_caller_chooses_changes_nothing(self):
        chance = random.Random(seed)
        words = [*forged, *forged["usage"], *forged["usageMetadata"], "content", "delta", '"', "\\", "}", "]", "{", "\n\ndata: {"]

        def value(depth):
            kind = chance.randrange(5 if depth < 5 else 2)
            if kind < 2:
                return "".join(chance.choices(words, k=3)) if kind else chance.randrange(10**6)
            return [value(depth + 1) for _ in range(2)] if kind == 2 else {chance.choice(words): value(depth + 1) for _ in range(4)}

        def sample():
            fields = [("model", "m"), ("usage", {"input_tokens": 5, "output_tokens": 7}), ("metadata", value(0)), ("tools", value(0)),
                      ("content", [{"input": value(0)}]), ("message", {"tool_calls": [{"function": {"arguments": value(0)}}]}),
                      ("candidates", [{"content": {"parts": [{"functionCall": {"args": value(0)}}]}}])]
            chance.shuffle(fields)
            return chance.choice([whole(dict(fields), ""), events([dict(fields)], ""), events([{"response": dict(fields)}], "")])

        found = self.evaluate([scan(each.media_type, each.pieces) for each in (sample() for _ in range(200))])
        self.assertEqual(set(found), {"input_tokens=5&cached_tokens=0&output_tokens=7&model=m"}, f"seed {seed}")

    def test_escapes_in_the_name_of_a_model_are_read(self):
        names = ["é", "模型\u07ff\u0800", "a\U0001F600\U0010FFFF", 'a\\u0041"/\n\x7f']
        bodies = [json.dumps({"model": name, "usage": {"input_tokens": 5}}).encode() for name in names]
        found = self.evaluate([scan("application/json", cut(body, range(len(body)))) for body in bodies])
        self.assertEqual([parse_qs(report)["model"] for report in found], [[name] for name in names])

    def test_memory_does_not_grow_with_the_answer(self):
        endless = [(b"", b"data: " + json.dumps(chunk("a")).encode() + b"\n\n"), (b'{"', b"k"), (b'{"model":"', b"\\m"),
                   (b'{"usage":{"input_tokens":', b"1"), (b'{"content":', b'{"input":'), (b'{"choices":', b"["), (b"{", b'"a":1,')]
        grown_kb = self.evaluate([f"""(function()
            local call, piece = begun("POST", 200, {{ ["content-type"] = "application/json" }}), ({quoted(part)}):rep({4096 // len(part)})
            if jit then jit.off() end -- compiled code counts as memory
            call:feed({quoted(start)}); collectgarbage(); collectgarbage()
            local before = collectgarbage("count")
            for _ = 1, 64 do call:feed(piece) end
            collectgarbage(); collectgarbage()
            return collectgarbage("count") - before < 32 and call:report() ~= "" end)()""" for start, part in endless])
        self.assertEqual(grown_kb, ["true"] * len(endless))

    def test_what_method_status_and_headers_say(self):
        chat, json_type = answers["chat"], '["content-type"] = "application/json"'
        estimate = "input_tokens=100&cached_tokens=0&output_tokens=0&estimated=1"
        expected = {
            f'"GET", 200, {{ {json_type} }}': "tokens=0",
            f'"POST", 400, {{ {json_type} }}': "tokens=0",
            '"GET", 101, {}': "tokens=-",
            '"GET", 500, { ["x-tokens"] = "15" }': "tokens=15",
            '"POST", 200, { ["x-tokens"] = "15" }': "tokens=15",
            '"POST", 200, { ["x-tokens"] = "1&usd=0" }': estimate,
            '"POST", 200, { ["x-tokens"] = "-5" }': estimate,
            '"POST", 200, { ["x-tokens"] = "1.5" }': estimate,
            '"POST", 200, { ["x-tokens"] = "15.0" }': "tokens=15",
            f'"POST", 200, {{ ["x-tokens"] = "{10**30}" }}': estimate,
            f'"POST", 200, {{ {json_type}, ["x-tokens"] = "abc" }}': chat.report,
            f'"POST", 200, {{ {json_type}, ["x-tokens"] = "15" }}': f"tokens=15&{chat.report}",
            f'"POST", 200, {{ {json_type}, ["content-encoding"] = "gzip" }}': estimate,
        }
        found = self.evaluate([f"fed(begun({head}), {{ {quoted(chat.body())} }})" for head in expected])
        self.assertEqual(dict(zip(expected, found)), expected)

    def test_a_path_makes_a_call_free_only_if_the_answer_agrees(self):
        stored = {"id": "chatcmpl-1", "usage": {"prompt_tokens": 5, "completion_tokens": 7}}
        paid = "input_tokens=5&cached_tokens=0&output_tokens=7"
        expected = [("/v1/chat/completions/chatcmpl-1?a", stored, "tokens=0"), ("/v1/chat/completions/chatcmpl-2", stored, paid),
                    ("/v1/chat/completions?/chat/completions/chatcmpl-1", stored, paid), ("/tokenize", {"tokens": [1, 2]}, "tokens=0"),
                    ("/tokenize", stored, paid), ("/tokenize", {"content": "a"}, "input_tokens=100&cached_tokens=0&output_tokens=1&estimated=1")]
        found = self.evaluate([f'fed(begun("POST", 200, {{ ["content-type"] = "application/json" }}, "{path}"), {{ {quoted(json.dumps(answer).encode())} }})'
                               for path, answer, _ in expected])
        self.assertEqual(found, [report for _, _, report in expected])

    def test_x_tokens_without_usage_has_the_price_of_the_model(self):
        head = '"POST", 200, { ["content-type"] = "application/json", ["x-tokens"] = "15" }'
        found = self.evaluate([f"""fed(begun({head}), {{ '{{"model":"m","choices":[]}}' }})"""])
        self.assertEqual(found, ["tokens=15&model=m"])

    def test_an_upload_is_not_charged_by_its_size(self):
        calls = [("/v1/files", {"id": "f"}), ("/v1/audio/transcriptions?a", {"text": "Hi"}), ("/v1/files", chunk("a")), ("/a?/files", {})]
        found = self.evaluate([f"""(function()
            local call = begun("POST", 200, {{ ["content-type"] = "application/json" }}, "{path}")
            call.request_bytes = 4e7
            return fed(call, {{ {quoted(json.dumps(body).encode())} }}):match("%d+") end)()""" for path, body in calls])
        self.assertEqual(found, ["1000", "1000", "10000000", "10000000"])

    def test_what_remains_at_the_vendor(self):
        expected = {
            '["x-ratelimit-remaining-tokens"] = "5", ["x-ratelimit-limit-tokens"] = "9"': "&vendor_tokens=5/9",
            '["x-ratelimit-remaining-tokens"] = "-1", ["x-ratelimit-remaining-requests"] = "0"': "",
            '["x-ratelimit-remaining-requests"] = "0", ["x-ratelimit-limit-requests"] = "9"': "&vendor_requests=0/9",
            '["x-ratelimit-remaining-tokens"] = "5", ["x-ratelimit-remaining-requests"] = "166"': "&vendor_tokens=5/-",
            '["anthropic-ratelimit-input-tokens-remaining"] = "7", ["anthropic-ratelimit-tokens-remaining"] = "1"': "&vendor_input_tokens=7/-",
            '["x-ratelimit-remaining-tokens"] = "1&usd=5"': "",
        }
        found = self.evaluate([f"usage.vendor_counts(function(name) return ({{ {each} }})[name] end)" for each in expected])
        self.assertEqual(found, list(expected.values()))

    def test_the_key_of_a_request(self):
        expected = {
            "": "nil", 'authorization = {"Bearer k"}': "k", 'authorization = {"bEARER  k"}': "k", 'authorization = {"k"}': "k",
            'authorization = {"Bearer"}': "nil", '["x-goog-api-key"] = {"k"}': "k", '["x-api-key"] = {""}': "nil",
            'authorization = {"Basic YTpi"}, ["x-api-key"] = {"k"}': "k", 'authorization = {"Bearer k"}, ["x-api-key"] = {"k"}': "k",
            'authorization = {"Bearer k"}, ["x-api-key"] = {"other"}': "false", '["x-api-key"] = {"k", "other"}': "false",
            'authorization = {"Bearer other,Bearer k"}': "false",
            'authorization = {" Bearer\\tk \\t"}, ["api-key"] = {"k\\t", " "}': "k", '["api-key"] = {"k"}, ["x-api-key"] = {"other"}': "false",
            '["x-litellm-api-key"] = {"Bearer k"}': "k", '["x-litellm-api-key"] = {"k"}, authorization = {"Bearer k"}': "k",
            '["x-litellm-api-key"] = {"k"}, authorization = {"Bearer other"}': "false",
            'authorization = {"Basic sk-1"}, ["x-api-key"] = {"k"}': "k", 'authorization = {"Bearer sk-team a"}': "sk-team a",
            'authorization = {"Bearer team:sk-1"}': "team:sk-1", 'authorization = {"Bearer other,Bearer sk-1"}': "false",
        }
        found = self.evaluate([f"usage.key(function(name) return ({{ {headers} }})[name] or {{}} end)" for headers in expected])
        self.assertEqual(dict(zip(expected, found)), expected)

    def test_a_key_in_the_verified_header_is_the_only_one(self):
        expected = {
            '["x-litellm-api-key"] = {"Bearer k"}, authorization = {"Bearer other"}': "k",
            '["x-litellm-api-key"] = {"k"}, ["x-api-key"] = {"other"}': "k",
            '["x-litellm-api-key"] = {"k", "other"}': "false",
            '["x-litellm-api-key"] = {"", "other"}, authorization = {"Bearer k"}': "false",
            '["x-litellm-api-key"] = {"k"}, ["x-goog-api-key"] = {"other"}': "k",
            '["x-litellm-api-key"] = {""}, authorization = {"Bearer k"}': "k",
            'authorization = {"Bearer k"}, ["x-api-key"] = {"other"}': "false",
        }
        call = 'usage.key(function(name) return ({{ {} }})[name] or {{}} end, "X-LiteLLM-Api-Key")'
        self.assertEqual(dict(zip(expected, self.evaluate([*map(call.format, expected)]), strict=True)), expected)


if __name__ == "__main__":
    if not interpreters:
        skip("expected luajit or lua, found none; run scripts/interop --install --only usage-scanner")
    run_tests()
