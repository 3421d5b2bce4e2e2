#!/usr/bin/env python3
"""Token buckets, delays, bans and messages, as gateways and operators meet them on real nodes."""

import http.client
import json
import pathlib
import subprocess
import sys
import time

tree = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(tree / "tests/interop"))

from harness import (
    ClusterCase,
    binary,
    free_of_settings,
    long_window,
    main,
    patience,
    wait_equal,
    wait_until,
)
from harness.outcome import in_suite_long
from python_libraries import has_libraries

MESSAGE = 'Zu viele "Versuche" \\ {0} %s <b> ä'
RULES = f"""
rules:
  - {{name: api, match: {{user: "*"}}, limits: [{{requests: 1, per: 1h, burst: 3}}]}}
  - {{name: site, match: {{site: "*"}}, limits: [{{requests: 1, per: 10m, burst: 1, delay: 15m}}]}}
  - {{name: vendor, match: {{vendor: acme}}, limits: [{{requests: 5, per: 1s, burst: 1}}], admission: strict}}
  - name: login
    match: {{path: [/login, /login/], method: POST, api_key: "*"}}
    ignore_case: [path]
    limits: [{{requests: 2, per: 1h, burst: 2}}]
    count_statuses: [401]
    ban: [1h, 1d]
    message: '{MESSAGE}'
"""
LOGIN = "path=/Login/&method=POST&api_key=sk-0123456789abcdefghij"


def ask(node, target, method="GET", body=None, port=8080, headers=None):
    link = http.client.HTTPConnection(node.address, port, timeout=30)
    try:
        link.request(method, target if target.startswith("/") else f"/v1/check?{target}", body, headers or {})
        answer = link.getresponse()
        answer.text = answer.read().decode()
        return answer
    finally:
        link.close()


def limit_of(node, query):
    limit, = json.loads(ask(node, query + "&explain=1").text)["limits"]
    return limit


class Shaping(ClusterCase):
    def command(self, node, *arguments, code=0):
        done = self.starling(*arguments, "--server", f"http://{node.address}:9090")
        self.assertEqual(done.returncode, code, done.stderr + done.stdout)
        return done.stdout + done.stderr

    def log_in(self, node, status, query=LOGIN):
        answer = ask(node, query)
        if answer.status == 200:
            report = ask(node, f"/v1/report?starling-lease={answer.headers['Starling-Lease']}&status={status}", "POST")
            self.assertEqual((report.status, report.text), (200, ""))
        return answer.status

    def run_through_a_pause(self, node, *worker, stdin=""):
        """The worker gives up on an override of 0, unless that expires. Returns what it prints after the pause."""
        def run():
            return subprocess.run(worker, input=stdin, capture_output=True, text=True, timeout=60 * patience(),
                                  env=free_of_settings(), check=False)

        def denials():
            return node.metrics().sum("starling_decisions_total", rule="vendor", result="denied")

        pause = ("override", "set", "--rule", "vendor", "--limit", "0/1s")
        self.command(node, *pause)
        self.assertNotEqual(run().returncode, 0)
        self.assertNotIn("Retry-After", ask(node, "vendor=acme").headers)
        self.command(node, *pause, "--expires", "1h")
        self.assertNotIn("Retry-After", ask(node, "vendor=acme").headers, "the lasting block will apply again")
        self.command(node, "override", "delete", "--rule", "vendor", "--all")
        self.command(node, *pause, "--expires", "1h")
        self.assertIn(int(ask(node, "vendor=acme").headers["Retry-After"]), range(1800, 3602))
        before = denials()
        for expires in ("2s", "8s", "32s"):  # On a slow machine, a pause may end before the worker asks.
            self.command(node, *pause, "--expires", expires)
            done = run()
            self.assertEqual(done.returncode, 0, done.stderr)
            if denials() > before:
                break
        self.assertIn(denials() - before, range(1, 4), "expected a worker that sleeps through the pause")
        self.assertEqual(limit_of(node, "vendor=acme&hits=0")["limit"], 1)
        return done.stdout

    def assert_failures_are_forgotten(self, node):
        """Within the grace after a lift no ban begins anyway, but old failures would make the denial `limit`."""
        wait_equal("the count", lambda: limit_of(node, LOGIN + "&hits=0")["remaining"], 2)
        leases = [ask(node, LOGIN).headers["Starling-Lease"] for _ in range(2)]
        self.assertEqual(limit_of(node, LOGIN)["denial"], "in_flight")
        self.assertIn("nobody is banned", self.command(node, "ban", "list"))
        for lease in leases:
            self.assertEqual(ask(node, f"/v1/report?starling-lease={lease}&status=401", "POST").status, 200)
        wait_equal("the denial after new failures", lambda: limit_of(node, LOGIN)["denial"], "banned")

    def test_a_bucket_is_shown_reset_and_raised_at_another_node(self):
        one, other = self.cluster(2, config=self.rules(RULES))
        one.hit(3, user="alice")
        denial = ask(one, "user=alice")
        self.assertEqual(denial.headers["RateLimit-Policy"], '"api";q=3;w=10800')
        self.assertEqual(-(-int(denial.headers["Retry-After-Ms"]) // 1000), int(denial.headers["Retry-After"]))
        self.assertIn("1 per 3600 s with a burst of 3", denial.text)
        wait_until("the caller in top", lambda: "user=alice api 1/1h (burst 3) 3 100%" in " ".join(self.command(other, "top").split()))
        self.assertIn("3 of 3", self.command(other, "counters", "show", "user=alice"))
        self.assertIn("use `counters reset`", self.command(other, "counters", "set", "--rule", "api", "--used", "1", "user=alice", code=1))
        self.command(other, "counters", "reset", "--rule", "api", "--per", "1h", "user=alice")
        wait_equal("a full bucket", lambda: ask(one, "user=alice&hits=3").status, 200)
        self.command(other, "override", "set", "--rule", "api", "--limit", "10/1h")
        wait_equal("a larger bucket", lambda: ask(one, "user=alice&hits=30").status, 200)
        self.assertIn("10 per 1h (burst 30)", self.command(one, "rules"))
        self.assertIn("fixed windows", self.command(other, "override", "set", "--rule", "api", "--limit", "10/1m"))

    def test_only_those_who_can_wait_get_a_delay(self):
        node, = self.cluster(1, config=self.rules(RULES))
        self.assertNotIn("Starling-Wait", ask(node, "site=a&starling-wait=1h").headers)
        self.assertEqual([ask(node, "site=a" + more).status for more in ("", "&starling-wait=5s", "&starling-wait=soon")], [429, 429, 400])
        self.assertEqual([ask(node, "site=b&starling-wait=1h&starling-wait=5s").status, ask(node, "site=a&starling-wait=5s").status], [400, 429])
        self.assertIn(int(ask(node, "site=a&starling-wait=1h").headers["Starling-Wait"]), range(300_000, 600_001))
        self.assertEqual(ask(node, "site=a&starling-wait=1h").status, 429)

    def test_workers_wait_for_their_turn_and_give_up_on_what_is_too_far(self):
        nodes = self.cluster(2, config=self.rules(RULES))
        began = time.time()
        for node in nodes * 3:
            self.command(node, "check", "--wait", "vendor=acme")
        self.assertGreater(time.time() - began, 0.99)  # a slow machine only makes it longer
        self.command(nodes[0], "check", "--wait", "--hits", "2", "vendor=acme", code=3)
        nodes[0].hit(3, user="bob")
        self.command(nodes[0], "check", "--wait", "--wait-max", "1m", "user=bob", code=3)

    def test_check_waits_for_the_end_of_an_override_of_0(self):
        node, = self.cluster(1, config=self.rules(RULES))
        self.run_through_a_pause(node, binary(), "check", "--wait", "vendor=acme", "--server", f"http://{node.address}:9090")

    @in_suite_long
    def test_the_example_worker_waits_for_the_end_of_an_override_of_0(self):
        if not has_libraries("aiohttp"):
            self.skipTest("expected the Python package aiohttp, found none; run scripts/interop --install --only applications")
        node, = self.cluster(1, config=self.rules(RULES))
        printed = self.run_through_a_pause(node, sys.executable, tree / "scripts/applications/worker.py", f"http://{node.address}:8080", "acme",
                                           stdin=f"http://{node.address}:9090/livez")
        self.assertRegex(printed, r"^200 .*/livez\n$")

    def test_a_request_without_a_status_gives_no_free_try_and_begins_no_ban(self):
        node, = self.cluster(1, config=self.rules(RULES))
        self.assertEqual([self.log_in(node, status) for status in (401, 499, 200)], [200, 200, 429])
        self.assertEqual(limit_of(node, LOGIN)["denial"], "limit")

    def test_failures_before_a_lift_do_not_ban_again(self):
        node, = self.cluster(1, config=self.rules(RULES))
        self.assertEqual([self.log_in(node, 401) for _ in range(3)], [200, 200, 429])
        self.command(node, "ban", "lift", "--rule", "login", LOGIN.rpartition("&")[2])
        self.assert_failures_are_forgotten(node)

    def test_failures_before_a_reset_do_not_ban(self):
        for number, limit in enumerate(("per: 1h, burst: 2", f"per: {long_window()[0]}"), 1):
            with self.subTest(limit):
                node = self.node(number, config=self.rules(RULES.replace("per: 1h, burst: 2", limit), f"{number}.yaml")).wait_ready()
                self.assertEqual([self.log_in(node, 401) for _ in range(2)], [200, 200])
                self.command(node, "counters", "reset", "--rule", "login", *LOGIN.split("&"))
                self.assert_failures_are_forgotten(node)

    def test_a_ban_is_logged_counted_listed_and_lifted_by_fingerprint_at_another_node(self):
        one, other = self.cluster(2, config=self.rules(RULES), secret_keys="api_key")
        self.assertEqual([self.log_in(one, status) for status in (200, 200, 200, 401, 401, 200)], [200] * 5 + [429])
        caller = "api_key=" + self.fingerprint(LOGIN.rpartition("=")[2])
        self.assertIn(caller, one.wait_log("banned"))
        self.assertEqual(one.metrics().value("starling_bans_total", result="begun"), 1)
        wait_until("the ban at the other node", lambda: caller in self.command(other, "ban", "list", "--rule", "login"))
        self.assertEqual(ask(other, "/v1/bans", "DELETE", port=9090, headers={"X-Forwarded-For": "192.0.2.1"}).status, 403)
        self.assertIn("a rule with `ban`", self.command(other, "ban", "lift", "--rule", "api", caller, code=1))
        self.command(other, "ban", "lift", "--rule", "login", caller)
        wait_equal("a login", lambda: self.log_in(one, 200), 200)
        self.assertIn("nobody is banned", self.command(one, "ban", "list"))
        self.assertIn("has not banned", self.command(one, "ban", "lift", "--rule", "login", caller, code=1))

    def test_the_rules_show_that_denied_requests_count(self):
        rules = self.rules("rules: [{name: flood, match: {}, limits: [{requests: 9, per: 1m}], count_denied: all}]")
        self.assertRegex(self.command(self.node(1, config=rules).wait_ready(), "rules"), "count_denied +all")

    def test_a_ban_survives_the_restart_of_the_only_node(self):
        settings = {"config": self.rules(RULES), "state_dir": str(self.directory / "state")}
        node, = self.cluster(1, **settings)
        self.assertEqual([self.log_in(node, 401) for _ in range(3)], [200, 200, 429])
        node.terminate()
        node, = self.cluster(1, **settings)
        self.assertEqual([ban["step"] for ban in json.loads(node.get("/v1/bans").body)["bans"]], [1])
        self.assertIn('"denial":"banned"', ask(node, LOGIN + "&hits=0&explain=1").text)

    def test_a_lift_resets_the_limit_of_an_override_whose_key_it_does_not_name(self):
        node, = self.cluster(1, config=self.rules(RULES + "    overrides: [{match: {plan: pro}, limits: [{requests: 1, per: 1h, burst: 1}]}]"))
        self.assertEqual([self.log_in(node, 401, LOGIN + "&plan=pro") for _ in range(2)], [200, 429])
        self.command(node, "ban", "lift", "--rule", "login", LOGIN.rpartition("&")[2])
        self.assertEqual(ask(node, LOGIN + "&plan=pro").status, 200)

    def test_the_name_of_a_banned_caller_is_found_at_any_node_that_has_denied_it(self):
        first, second, *others = self.cluster(9, config=self.rules(RULES))
        self.assertEqual([self.log_in(first, 401) for _ in range(3)], [200, 200, 429])
        first.terminate()
        self.assertEqual(ask(second, LOGIN).status, 429)
        wait_until("the name at all nodes", lambda: all("api_key=" in self.command(node, "ban", "list") for node in others))

    def test_a_secret_with_capitals_gets_a_warning_under_ignore_case(self):
        node, = self.cluster(1, config=self.rules(RULES.replace("[path]", "[api_key]")), secret_keys="api_key")
        self.assertIn("lower case", self.command(node, "override", "set", "--rule", "login", "--match", "api_key=MixedKey12345", "--limit", "0/1h"))

    def test_a_message_stays_text_in_every_format(self):
        for number, family, find in ((1, "spinnaker", lambda body: body["message"]), (2, "openai", lambda body: body["error"]["message"])):
            node = self.node(number, config=self.rules(RULES), headers=family)
            node.wait_live()
            query = LOGIN + "&hits=9"
            self.assertEqual(find(json.loads(ask(node, query).text)), MESSAGE)
            self.assertEqual(ask(node, query, headers={"Accept": "text/plain"}).text, MESSAGE + "\n")
            self.assertEqual(json.loads(ask(node, query, headers={"Accept": "application/problem+json"}).text)["detail"], MESSAGE)

    def test_a_gateway_that_reports_no_status_is_noticed(self):
        node, = self.cluster(1, config=self.rules(RULES.replace("burst: 2}", "burst: 9}")))
        for _ in range(5):
            self.log_in(node, "-")
        wait_until("the advice", lambda: "statuses_missing" in json.dumps(node.status()))

    def test_a_pattern_as_a_name_gets_a_warning(self):
        node, = self.cluster(1)
        self.assertIn("--match KEY=bot-*", self.command(node, "ignore", "add", "bot-*"))

    def test_simulate_takes_a_burst(self):
        done = self.starling("simulate", "--burst", "20", "--limit", "100/1s", "--admission", "strict", "--windows", "5", "-o", "json")
        result = json.loads(done.stdout)
        self.assertEqual((result["parameters"]["burst"], result["over_admission_pct"]["max"]), (20, 0))
        self.assertAlmostEqual(result["admitted"], 500, delta=5)


if __name__ == "__main__":
    main()
