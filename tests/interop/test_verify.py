#!/usr/bin/env python3
"""`starling verify` names each mistake in a real gateway, and does no harm. test_contract.py runs it on sound ones."""

import re
import signal
import socket
import subprocess
import textwrap
import types

from contract.verifying import Verifying
from gateways import GatewayCase, main, shipped, wait_equal, wait_until
from gateways.case import first_gateway_host, gateway_port
from gateways.far_node import FarNode
from harness.certificates import Authority
from test_features import manual

rate = "limits: [{requests: 50, per: year}]"
budget = "limits: [{tokens: 1000, per: year}], expected_cost: 5"
check = "starling_limit principal=$http_x_api_key;"


def rule(fields=rate, name="api", key="principal"):
    return f'{{name: {name}, match: {{{key}: "*"}}, {fields}}}'


class Case(Verifying, GatewayCase):
    caller_key, key_header = "principal", "X-Api-Key"

    def start_nodes(self, *rules, **settings):
        config = self.rules(f"rules: [{', '.join(rules or [rule()])}]")
        self.nodes = self.cluster(3, config=config, max_counters="10000", **settings)
        self.address = self.subnet.host(first_gateway_host + 1)

    def assert_next(self, exit_code, code, words, *flags, **more):
        found = self.verify(exit_code, *flags, **more)["next"]
        self.assertEqual(found["code"], code, found)
        self.assertRegex(found["text"], words)

    def overrides(self):
        return self.nodes[-1].get("/v1/overrides").json()["overrides"]

    def status(self, key=None):
        with self.client() as client:
            return client.get(key=key or self.test_key).status


class Nginx(shipped.NginxModule, Case):
    is_patient = False

    def start(self, *rules, lines=check, **settings):
        self.start_nodes(*rules, **settings)
        self.edits = {self.directive: lines}
        self.gateway(self.nodes[0])


class Mistakes(Nginx):
    def test_a_route_without_the_check(self):
        self.start(lines="")
        self.assert_next(
            3, "not_counted", "^The gateway did not ask any node of this cluster. Check that this route has the check"
        )

    def test_a_wrong_address_of_the_node(self):
        self.start_nodes()
        self.gateway(types.SimpleNamespace(address=self.subnet.host(9)))
        self.assert_next(3, "not_counted", "^The gateway did not ask any node.*the right address of a node")

    def test_a_misspelled_key(self):
        self.start(lines=check.replace("principal", "principle"))
        self.assert_next(3, "not_counted", "^The gateway sent the keys principle in domain default, and no rule")
        with self.other_traffic(lambda: self.status("other")):
            self.assert_next(3, "not_counted", "^The gateway did not ask, or it sent other keys.*principle")

    def test_a_wrong_domain(self):
        self.start(lines=check.replace(";", " domain=shop;"))
        self.assert_next(3, "not_counted", "^The gateway sent the keys principal in domain shop, and no rule")

    def test_another_value(self):
        self.start(lines="starling_limit principal=$remote_addr;")
        self.assert_next(3, "not_counted", "not with the values of this caller. It matched api.*value for principal\\.")

    def test_the_key_that_differs_is_named_without_any_value(self):
        route = f'{{name: route, match: {{principal: "*", path: /orders}}, {rate}}}'
        self.start(rule(), route, lines=check.replace(";", " path=/hidden-value;"))
        keys = [f"principal={self.test_key}", "path=/orders"]
        self.assert_next(3, "not_counted", r"It probably sent another value for path\.", keys=keys)
        with self.other_traffic(lambda: self.status("other")):
            said = self.run_verify(keys=keys).stdout
        self.assertIn("no value or another one for path.", said)
        self.assertNotRegex(said, f"hidden-value|{self.test_key}")

    def test_keys_that_no_rule_has(self):
        self.start()
        self.assert_next(3, "no_rule", "^No rule limits.*sent the keys principal", keys=["user=a"])

    def test_a_check_made_twice(self):
        self.start(lines=check + check.replace(";", " path=$uri;"))
        self.assert_next(3, "asked_twice", "counted 2 times.*add --hits 2")
        self.verify(0, "--hits", 2)

    def test_a_check_that_only_one_rule_counts_twice_is_a_note(self):
        route = f'{{name: route, match: {{principal: "*", path: "*"}}, {rate}}}'
        self.start(rule(), route, lines=check + check.replace(";", " path=$uri;"))
        keys = [f"principal={self.test_key}", "path=/orders"]
        counted, _, denied, *_ = self.verify(0, keys=keys)["checks"]
        self.assertEqual((counted["result"], counted["code"], denied["result"]), ("note", "counted_twice", "ok"))
        self.assertIn("counted once under rule route, and as 2 hits under rule api.", counted["text"])

    def test_learning_mode_beside_a_limit_for_all(self):
        self.start(rule(rate + ", learning: true"), f"{{name: site, match: {{}}, {rate}}}")
        self.assert_next(3, "learning", "learning mode under rule api")
        self.starling("enforce", "add", self.test_key, "--server", self.nodes[-1].address)
        self.assertEqual(self.verify(0)["checks"][0]["code"], "off_for_others")

    def test_rules_that_were_not_tested_are_named(self):
        self.start(rule(), rule(rate + ", learning: true", "new"), f"{{name: site, match: {{}}, {budget}}}")
        self.assertRegex(self.run_verify().stdout, "(?s)not tested under rule site.*still learning: rule new")

    def test_a_429_of_the_service_proves_nothing(self):
        self.start()
        self.assert_next(1, "denied_at_once", "the service itself", "-H", "X-Want-Status: 429")

    def test_tokens_reported_as_0(self):
        self.start(rule(budget), lines=check + "starling_cost tokens=0;")
        self.assert_next(3, "no_cost", "cost nothing under rule api")

    def test_a_500_in_place_of_a_429(self):
        self.start(lines=check + "error_page 429 = @broken; location @broken { return 500; }")
        self.assert_next(3, "wrong_status", "got 500 in place of a denial")


class Reports(shipped.NginxAuthRequest, Case):
    def start(self, fields, **settings):
        self.start_nodes(rule(fields), attributes="principal=X-Api-Key", **settings)
        self.gateway(self.nodes[0])

    def test_a_missing_report(self):
        self.start("at_once: 5")
        self.assert_next(3, "not_reported", "did not report the end.*--report-port")

    def test_a_rule_that_counts_only_failures(self):
        self.start(rate + ", count_statuses: [404], count_open: false", report_port="4292")
        self.assertEqual(self.verify(0, "-H", "X-Want-Status: 404")["checks"][1]["result"], "ok")

    def test_a_failure_that_is_not_reported(self):
        self.start(rate + ", count_statuses: [404], count_open: false")
        self.assert_next(1, "failure_not_counted", "does not report", "-H", "X-Want-Status: 404")

    def test_a_check_that_is_cached_for_a_second(self):
        self.edits = {"upstream backend": "proxy_cache_path cache keys_zone=checks:1m;\nupstream backend"}
        cache = "proxy_cache checks; proxy_cache_key $http_x_api_key; proxy_cache_valid 200 1s;"
        self.check_edits = {
            "proxy_cache off;": cache + "proxy_ignore_headers Cache-Control; proxy_cache_convert_head off;"
        }
        self.start(rate)
        self.assert_next(1, "answered_elsewhere", "only one was counted. The gateway caches", "--flood", 20)
        self.assertIn("caches its checks", str(self.verify(0, "--flood", 20, "-X", "PUT")["not_tested"]))

    def test_a_report_without_a_status(self):
        self.edits = {"&status=$status": ""}
        self.start(rate + ", count_statuses: [401]", report_port="4292")
        self.assert_next(3, "no_status", "without a status")


class Safety(Nginx):
    def test_doctor_and_status_blame_no_rule_for_the_test_but_report_an_operators_limit_of_0(self):
        self.start()
        server = ("--server", self.nodes[0].address)

        def said():
            return self.starling("doctor", *server).stdout + self.starling("status", *server).stdout

        self.verify(0, "--flood", 200)
        self.assertNotIn("Rule api denies", said())
        limit = ("--rule", "api", "--limit", "0/1m", "--expires", "90s")
        self.assertEqual(self.starling("override", "set", "principal=other", *limit, *server).returncode, 0)
        self.assertEqual({self.status("other") for _ in range(20)}, {429})
        wait_until("the denials to be reported twice", lambda: said().count("Rule api denies") == 2)

    def test_the_guide_has_the_real_output(self):
        self.start(rule(), rule(budget, "tokens"), lines=check + "starling_cost tokens=150;")
        printed = textwrap.dedent(re.search(r"(?s)    CHECK.*?(    Not tested[^\n]*\n)+", manual("verify"))[0])
        self.assertEqual(self.run_verify("--flood", 2000).stdout, printed.replace("node-1", self.nodes[-1].name))

    def test_by_https_with_a_secret_key_and_a_token_that_the_gateway_never_sees(self):
        authority, token = Authority(self.directory), self.directory / "token"
        token.write_text("t" * 32)
        token.chmod(0o600)
        address = self.subnet.host(first_gateway_host + 1)
        certificate, key = authority.issue("gateway", address)
        tls = f"listen {address}:8443 ssl; ssl_certificate {certificate}; ssl_certificate_key {key};"
        self.start(lines=check + tls, secret_keys="principal", admin_token_file=token, admin_token_required="on")
        url, trust = f"https://{address}:8443/", ("--cacert", authority.file)
        self.assertRegex(self.run_verify(url=url).stderr, r"\Astarling: TLS with .*--cacert\n\Z")
        self.assertEqual(self.verify(0, *trust, url=url)["checks"][2]["code"], "no_write_access")
        self.assert_next(1, "no_write_access", "--token-file", *trust, "--flood", 50, url=url)
        self.verify(0, *trust, "--flood", 50, "--token-file", token, "-H", "Host: shop.example", url=url)
        self.verify(0, "-k", "--resolve", f"shop.example:8443:{address}", url="https://shop.example:8443/")
        self.assertNotIn("t" * 32, str(self.backend().arrived))
        self.assertNotIn(self.test_key, "".join(node.log() for node in self.nodes))

    def test_a_flood_begins_no_ban_and_counts_nothing(self):
        banning = rule("limits: [{requests: 3, per: 1year}], count_denied: all, ban: 1d", "flood")
        self.start(rule("limits: [{requests: 1, per: 1year}], ban: 1d"), banning)
        self.verify(0, "--flood", 200)
        self.assertEqual([each["used"] for each in self.nodes[0].counters(principal=self.test_key)], [1, 1])
        self.assert_next(1, "caller_denied", "Rule api denies this caller already")
        self.assertEqual((self.nodes[0].get("/v1/bans").json()["bans"], self.overrides()), ([], []))

    def test_no_flood_is_sent_that_could_ban_the_address(self):
        banning = rule("limits: [{requests: 50, per: 1h}], count_denied: all, ban: 1d", "flood", "ip")
        self.start(rule(), banning, lines=check.replace(";", " ip=192.0.2.1;"))
        self.assert_next(1, "flood_unsafe", "Rule flood .* add that rule's keys", "--flood", 200)
        self.verify(0, "--flood", 200, keys=[f"principal={self.test_key}", "ip=192.0.2.1"])
        self.assertEqual(self.nodes[0].get("/v1/bans").json()["bans"], [])

    def test_no_flood_is_sent_that_could_use_up_the_limit_of_others(self):
        self.start(rule(), rule(rate + ", count_denied: all", "site", "site"), lines=check.replace(";", " site=a;"))
        self.assert_next(1, "flood_unsafe", "site counts 1 .* at most --flood 1[34]", "--flood", 200)
        self.assertEqual(self.status("other"), 200)

    def test_a_key_that_no_rule_counts_by_stays_out_of_the_logs(self):
        self.start(f"{{name: site, match: {{}}, {rate}}}")
        self.verify(0)
        self.assertNotIn(self.test_key, "".join(node.log() for node in self.nodes))
        self.assertEqual(self.overrides(), [])

    def test_a_caller_with_other_requests_is_not_blocked(self):
        self.start(rule("limits: [{requests: 9999, per: year}]"))
        with self.other_traffic(self.status) as statuses:
            self.assert_next(1, "caller_busy", "Other requests count")
        self.assertEqual(set(statuses), {200})

    def set_override(self, *flags):
        words = ["override", "set", "--rule", "api", "--match", f"principal={self.test_key}", "--as", "billing"]
        self.assertEqual(self.starling(*words, *flags, "--server", self.nodes[-1].address).returncode, 0)

    def limits_set(self):
        return sorted(
            (each["limits"][0]["requests"], each["set_by"], bool(each["expires_at"])) for each in self.overrides()
        )

    def test_overrides_of_the_operator_stay(self):
        self.start(lines=check.replace(";", " tier=a;"))
        self.set_override("--limit", "70/year")
        self.verify(0)
        self.set_override("--limit", "80/year", "--match", "tier=a", "--expires", "1h")
        self.assert_next(1, "not_blocked", "temporary override", keys=[f"principal={self.test_key}", "tier=a"])
        self.assertEqual(self.limits_set(), [(70, "billing", False), (80, "billing", True)])
        self.set_override("--limit", "90/year", "--expires", "1h")
        before = self.overrides()
        self.assert_next(1, "not_blocked", "temporary override")
        self.assertEqual(self.overrides(), before)

    def test_the_block_ends_after_ctrl_c_and_after_a_kill(self):
        self.start_nodes()
        # Only the flood asks to keep its connections. nginx slows it down, so that it still runs when the signal comes.
        self.edits = {
            "upstream backend": "map $http_connection $is_flood { keep-alive 1; }\n"
            "limit_req_zone $is_flood zone=flood:1m rate=1000r/s;\nupstream backend",
            self.directive: f"limit_req zone=flood burst=10000; {check}",
        }
        self.gateway(self.nodes[0])
        self.set_override("--limit", "70/year")
        for number in (signal.SIGINT, signal.SIGKILL):
            denied = self.nodes[0].status()["decisions"]["denied"]
            with subprocess.Popen(self.verify_command("--flood", 10_000), stderr=subprocess.DEVNULL) as process:
                wait_until(
                    "the flood", lambda denied=denied: self.nodes[0].status()["decisions"]["denied"] > denied + 22, 60
                )
                process.send_signal(number)
            self.assertEqual(self.limits_set()[0][0], 70 if number == signal.SIGINT else 0)
            wait_equal("the overrides", self.limits_set, [(70, "billing", False)], 120)
            wait_equal("the caller", self.status, 200)

    def test_a_redirect_is_not_followed(self):
        self.start(lines=check + "location /orders { return 302 /; }")
        self.assert_next(1, "not_served", "got 302 and was not counted")
        self.assertEqual(self.backend().requests_count(), 0)


class Envoy(shipped.Envoy, Case):
    def start(self, edits, delay_s, *rules, **settings):
        self.start_nodes(*rules, **settings)
        self.edits = {"domain: gateway": "domain: default", **edits}
        self.far = FarNode(self.subnet.host(50), self.nodes[0], 0)
        self.addCleanup(self.far.close)
        self.gateway(self.far)
        wait_until("a check", lambda: self.status("other") and self.nodes[0].total(principal="other"))
        self.far.delay_s = delay_s

    def test_the_default_timeout_before_a_slow_node(self):
        self.start({"unchecked.\n                      timeout: 3s": ""}, 0.02)
        with self.other_traffic(lambda: self.status("other")):
            found = self.verify(3)["next"]
            wait_until("the advice", lambda: "checks_cancelled" in [each["code"] for each in self.nodes[0].advice()])
        self.assertRegex(found["text"], "waits only 20 ms.*`timeout`")
        doctor = self.starling("doctor", "--server", self.nodes[0].address)
        self.assertEqual(doctor.returncode, 3)
        self.assertRegex(doctor.stdout, "(?s)Gateways cancelled.*Note: A gateway waits only 20 ms")

    def test_a_short_timeout_fails_a_flood_also_before_a_quick_node(self):
        self.start({"unchecked.\n                      timeout: 3s": "\n                      timeout: 0.49s"}, 0)
        self.assertRegex(self.verify(3, "--flood", 20)["next"]["text"], "waits only 490 ms")

    def test_a_timeout_that_holds_only_by_luck_is_no_success(self):
        self.start({"unchecked.\n                      timeout: 3s": "\n                      timeout: 0.009s"}, 0)
        done = self.run_verify()  # on a busy machine, a request passes
        self.assertIn(done.returncode, (1, 3))
        self.assertRegex(done.stdout, "waits only 9 ms|did not ask")

    def test_a_timeout_below_the_wait_of_a_strict_limit(self):
        self.is_patient = False
        self.start({}, 0, rule(f"{rate}, admission: strict"), strict_wait="4s")
        with self.other_traffic(lambda: self.status("other")):
            wait_until("the note", lambda: "3000 ms for a check. A strict limit" in str(self.nodes[0].advice()))

    def test_the_default_circuit_breaker_before_a_slow_node(self):
        self.start({"circuit_breakers:": "#"}, 2)
        self.assert_next(3, "flood_passed", "`circuit_breakers`", "--flood", 2000)

    def test_the_shipped_file_holds_before_a_slow_node_and_gets_no_advice(self):
        self.start({}, 0.5)
        self.verify(0, "--flood", 2000)
        self.assertFalse({"gateway_timeout", "checks_cancelled"} & {each["code"] for each in self.nodes[0].advice()})

    def test_keys_of_two_descriptors_cannot_be_blocked(self):
        self.start({}, 0)
        self.assert_next(1, "not_blocked", "one descriptor", keys=[f"principal={self.test_key}", "remote_address=a"])


class Errors(Case):
    def test_each_gives_one_clear_line(self):
        self.start_nodes()
        self.enterContext(socket.create_server((self.address, gateway_port)))  # it never answers
        (self.directory / "wide").write_text("X-Price: 5 €", encoding="utf-16")
        for exit_code, words, flags, more in (
            (1, "no response from .* --max-time", ["--max-time", 1], {}),
            (1, "cannot connect .* that the gateway runs", [], {"url": f"http://{self.address}:1/?{self.test_key}"}),
            (2, "URL: .* does not start with http", [], {"url": f"example.com/?key={self.test_key}"}),
            (2, "URL: .* send a password with -u", [], {"url": f"http://a:{self.test_key}@{self.address}/"}),
            (2, "-H: expected 'Name: value'", ["-H", self.test_key], {}),
            (2, "-H: expected 'Name: value'", ["-H", "A: b\r\nC: d"], {}),
            (2, "-H: expected no Content-Length", ["-H", "Content-Length: 1"], {}),
            (2, "-H: expected UTF-8, found UTF-16", ["-H", f"@{self.directory}/wide"], {}),
            (2, "-u: expected USER:PASSWORD", ["-u", self.test_key], {}),
            (2, "--resolve: expected .* and one address", ["--resolve", f"other:80:{self.address}"], {}),
            (2, "-X: expected a method", ["-X", "GET /"], {}),
            (2, "-d: expected a readable file", ["-d", f"@{self.directory}"], {}),
            (2, "--flood: expected a whole number from 1 to 10000", ["--flood", 0], {}),
            (2, "caller: expected KEY=VALUE", [], {"keys": [self.test_key]}),
            (2, "only a single caller", [], {"keys": ["principal=a*"]}),
            (2, "only a single caller", [], {"keys": ["principal=10.0.0.0/8"]}),
            (2, "none that names a caller", [], {"keys": ["domain=default"]}),
        ):
            with self.subTest(words):
                done = self.run_verify(*flags, **more)
                self.assertEqual((done.returncode, done.stdout), (exit_code, ""), done.stderr)
                self.assertRegex(done.stderr, rf"\Astarling: .*{words}.*\n\Z")


if __name__ == "__main__":
    main()
