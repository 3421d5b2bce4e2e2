#!/usr/bin/env python3
"""docs/vendor-limits.md through nginx and three nodes, which take turns, to a vendor that counts by itself.

Only the addresses, the authority, the timeout and the periods differ from the page. The buckets hardly refill, so the machine's speed changes no verdict.
"""

import collections
import contextlib
import gzip
import http.server
import json
import pathlib
import re
import shlex
import ssl
import subprocess
import sys
import threading

from app_server import AppServer
from envoy_proxy import EnvoyCase, gateway_port
from gateways.for_models import ByNginx
from gateways.printed import printed
from harness import main, patience, request, wait_equal, wait_until
from model_answers import chunk, events, whole
from python_libraries import has_libraries

sonnets = ("claude-sonnet-4-6", "claude-sonnet-4-5", "claude-sonnet-4-5-20250929")
haiku = "claude-haiku-4-5"
units = ("requests", "tokens", "input_tokens", "uncached_input_tokens", "output_tokens")


def guide(heading, language="yaml"):
    return printed("vendor-limits", heading, language)


def body_of(model, content="Hello", max_tokens=100):
    return json.dumps(
        {"messages": [{"role": "user", "content": content}], "max_tokens": max_tokens, "model": model}
    ).encode()


class Vendor(AppServer):
    """A word is a token. /hold answers when the test ends, and paths of no API fail."""

    def __init__(self, address, folder):
        subprocess.run(
            shlex.split(
                "openssl req -x509 -newkey ed25519 -nodes -subj /CN=api.anthropic.com -keyout key -out vendor.crt"
            ),
            cwd=folder,
            capture_output=True,
            check=True,
        )
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(folder / "vendor.crt", folder / "key")
        tls.sni_callback = lambda _, name, __: (
            None if name == "api.anthropic.com" else ssl.ALERT_DESCRIPTION_UNRECOGNIZED_NAME
        )
        self.told = {}
        self.sums, self.held, self.ended = collections.Counter(), [], threading.Event()
        vendor = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                sent = [self.headers[name] for name in ("Host", "X-Api-Key", "Authorization")]
                if sent != ["api.anthropic.com", "YOUR-VENDOR-KEY", None] or self.path == "/busy":
                    self.send_error(429 if self.path == "/busy" else 401)
                    return
                if self.path == "/hold":
                    vendor.held.append(body)
                    vendor.ended.wait(120 * patience())
                answer = vendor.answer(self.path, json.loads(body)) if self.path.startswith("/v1/") else None
                with contextlib.suppress(OSError):  # the client may have left
                    self.send_response(200 if answer else 404)
                    self.send_header("Content-Type", answer.media_type if answer else "text/plain")
                    for name, value in vendor.told.items():
                        self.send_header(name, value)
                    self.end_headers()
                    self.wfile.write(answer.body() if answer else b"")

            def log_message(self, *_):
                pass

        super().__init__(address, Handler, tls)

    def answer(self, path, call):
        prompt, output = len(call["messages"][0]["content"].split()), call["max_tokens"] * 9 // 10
        cached, written = prompt // 3, prompt // 5
        for unit, amount in zip(units, (1, prompt + output, prompt, prompt - cached, output)):
            self.sums[call["model"].split("-")[1], unit] += amount
        if path == "/v1/chat/completions":
            end = {
                "model": call["model"],
                "choices": [],
                "usage": {
                    "prompt_tokens": prompt,
                    "completion_tokens": output,
                    "prompt_tokens_details": {"cached_tokens": cached},
                },
            }
            return events([chunk("Hi"), end, "[DONE]"], "") if call.get("stream") else whole(end, "")
        usage = {
            "input_tokens": prompt - cached - written,
            "cache_read_input_tokens": cached,
            "cache_creation_input_tokens": written,
            "output_tokens": 1 if call.get("stream") else output,
        }
        message = {"type": "message", "role": "assistant", "model": call["model"], "content": [], "usage": usage}
        end = {"type": "message_delta", "delta": {"stop_reason": "end_turn"}, "usage": {"output_tokens": output}}
        return (
            events([{"type": "message_start", "message": message}, end, {"type": "message_stop"}], "")
            if call.get("stream")
            else whole(message, "")
        )

    def close(self):
        self.ended.set()
        super().close()


class VendorLimits(ByNginx, EnvoyCase):
    site_lines = 'add_header X-Denial "$starling_rule $starling_reason" always;'

    def copy(self, substitutes):
        addresses = ", ".join(f'"{node.address}"' for node in self.nodes)
        lua = "package.turn = (package.turn or 0) % 3 + 1\n" + guide("Name the teams and the models", "lua").replace(
            '"127.0.0.1"', f"({{{addresses}}})[package.turn], timeout_ms = 60000"
        )
        reach = guide("Reach the vendor", "nginx").replace("/etc/ssl/certs/ca-certificates", f"{self.directory}/vendor")
        site = super().copy(
            {
                **substitutes,
                "upstream backend {": "upstream api.anthropic.com {",  # in place of DNS
                "proxy_pass http://backend;": reach,
                "proxy_set_header Host localhost;": "",
            }
        )
        site.write_text(re.sub(r"(?s)(?<=access_by_lua_block \{\n).*?(?=\n {8}\})", lua, site.read_text()))
        return site

    def start(self, more_rules="", per="12h"):
        monthly = {unit: guide("See what each team uses").replace("output_tokens", unit) for unit in units}
        monthly["requests"] = monthly["requests"].partition("    expected_cost")[0]
        # These show what is reserved, because they neither refill nor slide.
        for unit in units[3:]:
            limits = f"[{{{unit}: 1T, per: 300d}}]"
            more_rules += (
                f'  - {{name: probe-{unit}, match: {{model: "*", team: "*"}}, limits: {limits}, lease: 10m}}\n'
            )
        rules = guide("Write the limits") + "".join(monthly.values()) + more_rules
        done = self.starling("config", "validate", self.rules(rules))
        self.assertEqual((done.returncode, "warning" in done.stdout + done.stderr), (0, False), done)
        self.vendor = Vendor(self.subnet.host(101), self.directory)
        self.addCleanup(self.vendor.close)
        super().start(rules.replace("per: 1m", f"per: {per}").replace("per: month", "per: year"))

    def post(self, body, team="ads", target="/v1/messages", **headers):
        return request(
            self.address,
            gateway_port,
            target,
            "POST",
            body,
            {"X-Api-Key": f"sk-{team}", "Content-Type": "application/json", **headers},
        )

    def verdict(self, *arguments, **named):
        answer = self.post(*arguments, **named)
        return f"{answer.status} {answer.headers['X-Denial']}"

    def wait_tokens(self, model, team, expected):
        """The input and output that are used or reserved."""

        def tokens(node):
            rows = node.counters(team=team, model=model)
            return [
                sum(row["used"] + row["held"] for row in rows if row["rule"] == f"probe-{unit}") for unit in units[3:]
            ]

        wait_equal(f"the tokens of {team}", lambda: list(map(tokens, self.nodes)), [expected] * 3)

    def test_the_sums_of_the_vendor_equal_the_usage_with_the_official_sdks(self):
        if not has_libraries("openai", "anthropic"):
            self.skipTest("no SDKs; scripts/interop --install --only vendor-limits brings them")
        self.start()
        subprocess.run(
            [
                sys.executable,
                pathlib.Path(__file__).with_name("sdk_calls.py"),
                f"http://{self.address}:{gateway_port}",
                *sonnets,
                haiku,
            ],
            env={"NO_PROXY": "*"},
            check=True,
            timeout=120 * patience(),
        )
        self.assertEqual([self.vendor.sums[model, "requests"] for model in ("sonnet", "haiku")], [24, 8])

        def usage(node):
            sums = collections.Counter()
            for row in json.loads(self.starling("usage", "-o", "json", "--server", node.address).stdout)["rows"]:
                sums[re.search(r"model=(\w+)", row["principal"] or "model=none")[1], row["unit"]] += row["used"]
            return sums

        for node in self.nodes:
            wait_equal(f"the usage at {node.name}", lambda node=node: usage(node), self.vendor.sums)

    def test_aliases_share_the_buckets_and_a_quiet_team_passes(self):
        self.start(guide("Limit all other names"))
        for count, name in enumerate(sonnets * 4):
            verdict = self.verdict(body_of(name, max_tokens=40_000))
            if verdict != "200 - -":
                break
            self.wait_tokens("sonnet", "ads", [count + 1, (count + 1) * 36_000])
        self.assertEqual(verdict, "429 team-output crowded")
        self.assertEqual(
            [self.post(body_of(sonnets[0]), "support").status, self.post(body_of(haiku, max_tokens=40_000)).status],
            [200, 200],
        )
        self.assertIn(b"Ask for Sonnet or Haiku", self.post(body_of("claude-new")).body)
        self.assertEqual(self.post(body_of(haiku), "stranger").status, 401)
        shown = self.starling(
            *shlex.split(guide("See what each team uses", "sh"))[1:], "--server", self.nodes[0].address
        ).stdout
        self.assertLessEqual(set(re.findall(r"name: (\S+)", guide("Write the limits"))), set(shown.split()))

    def test_the_buckets_follow_the_vendor_and_no_team_pays_for_that(self):
        self.start(per="1m")
        self.vendor.told = {
            "anthropic-ratelimit-output-tokens-remaining": "0",
            "anthropic-ratelimit-requests-remaining": "100",
        }
        self.assertEqual(self.post(body_of(haiku, max_tokens=40_000)).status, 200)
        self.wait_tokens("haiku", "ads", [1, 36_000])
        quiet = []

        def denying_rules():
            quiet.append(self.post(body_of(haiku), "support").status)  # it renews the vendor's count
            checks = ({"team": "ads", "starling-estimate": "1,1"}, {"hits": 800})
            return [
                node.check(model="haiku", **each).headers["Starling-Rule"] for node in self.nodes for each in checks
            ]

        wait_equal("the vendor's count", denying_rules, ["team-output", "requests"] * 3)
        self.assertEqual({*quiet, self.post(body_of(sonnets[0])).status}, {200})
        self.wait_tokens("haiku", "support", [len(quiet), 90 * len(quiet)])

    def test_an_exhausted_model_leaves_the_others_alone(self):
        self.start(per="1m")
        self.vendor.told = {"x-ratelimit-remaining-requests": "0", "x-ratelimit-limit-requests": "50"}
        self.assertEqual(self.post(body_of(haiku)).status, 200)

        def has_half(model):
            headers = (node.check(model=model, hits=0).headers for node in self.nodes)
            return {int(each["X-RateLimit-Remaining-Requests"]) > 500 for each in headers}

        wait_equal("the exhausted model", lambda: has_half("haiku"), {False})
        self.assertEqual(has_half("sonnet"), {True})

    def test_doctor_tells_when_the_vendor_refuses(self):
        self.start()
        self.assertEqual({self.verdict(body_of(haiku), target="/busy") for _ in range(45)}, {"429 - -"})
        wait_until(
            "the advice", lambda: "from the vendor" in self.starling("doctor", "--server", self.nodes[0].address).stdout
        )

    def test_invented_and_unreadable_models_share_one_limit(self):
        self.start()
        for number in range(20):
            self.assertEqual(self.post(body_of(f"invented-{number}"), target="/fail").status, 404)
        self.wait_tokens("unknown", "ads", [0, 0])  # failed calls return what they have reserved
        wait_until("all nodes to deny", lambda: {self.post(b"{}", target="/fail").status for _ in self.nodes} == {429})
        known = body_of(haiku)
        verdicts = [
            self.verdict(body, "search")
            for body in (body_of("invented"), b"", b'{"x": %s}' % known, b'{"model": "a", ' + known[1:])
        ]
        verdicts.append(self.verdict(gzip.compress(known), "search", **{"Content-Encoding": "gzip"}))
        self.assertEqual(verdicts, ["429 requests limit"] * 5)
        self.assertEqual(self.post(known.replace(b"model", b"m\\u006fdel")).status, 200)
        self.assertEqual(self.post(b"{}", target=f"/model/{haiku}/converse").status, 404)

    def test_a_large_call_reserves_its_estimate_and_pays_for_its_text_if_the_client_leaves(self):
        self.start()
        body = body_of(haiku, [{"text": "word" * 20_000}, {"source": {"data": "iVB+" * 500_000}}], 777)
        estimate = 20_000 + 1000 + 18  # the text, the image and the rest
        (self.directory / "body").write_bytes(body)
        ways = (
            (gateway_port, "--data-binary", "@-"),
            (gateway_port, "-T", "-"),  # -T sends no length
            (self.http_2_port, "--http2-prior-knowledge", "--data-binary", "@-"),
            (self.http_2_port, "--http2-prior-knowledge", "-T", "-"),
        )
        for count, (port, *flags) in enumerate(ways, start=1):
            command = [
                "curl",
                "--noproxy",
                "*",
                "-sX",
                "POST",
                "-H",
                "X-Api-Key: sk-ads",
                "-H",
                "Content-Type: application/json",
                *flags,
            ]
            with (
                (self.directory / "body").open() as file,
                subprocess.Popen([*command, f"http://{self.address}:{port}/hold"], stdin=file) as client,
            ):
                try:
                    wait_equal("the unchanged bodies at the vendor", lambda: self.vendor.held.count(body), count)
                    self.wait_tokens("haiku", "ads", [count * estimate, 777])
                finally:
                    client.kill()
            self.wait_tokens("haiku", "ads", [count * estimate, 0])


if __name__ == "__main__":
    main()
