#!/usr/bin/env python3
"""The policy for API Management and the rules of docs/azure.md, with a real node and a stand-in for the gateway."""

import html
import json
import re
import subprocess
import time
from urllib.parse import parse_qsl

from gateways import gateways, need
from gateways.apim import Gateway
from gateways.printed import printed
from gateways.process import tree
from harness import HTTP_PORT, ClusterCase, long_window, main
from harness.burst import together
from model_answers import answers

policy = (gateways / "azure-apim/policy.xml").read_text()
shipped_rules = (gateways / "azure-apim/rules.yaml").read_text()
released_rules = (tree / "tests/interop/released/azure-rules.yaml").read_text()
guide = (tree / "docs/azure.md").read_text()
table = dict(re.findall(r"(?m)^\| (.*) \| `(.*)` \|$", guide.partition("## Translate your policies")[2]))

three = "limits: [{requests: 3, per: 60s}]"
budget = "limits: [{tokens: 1M, per: 60s}], expected_cost: 1"
own_page = '<return-response><set-status code="418" /></return-response>'


def row(words):
    (keys,) = (keys for title, keys in table.items() if words in title)
    return keys


def rules(**bodies):
    """One rule for each name. Without a `match`, it counts each principal."""
    whole = {name: keys if keys.startswith("match") else f"{row('global')}, {keys}" for name, keys in bodies.items()}
    return "rules:\n" + "".join(f"  - {{name: {name}, {keys}}}\n" for name, keys in whole.items())


def slowed(text):
    """No window ends during the test, and no bucket gains a request."""
    return re.sub(r"per: \d+s", f"per: {long_window()[0]}", text.replace("per: 60s, burst", "per: 12h, burst"))


def usage(tokens):
    return json.dumps({"usage": {"total_tokens": tokens}})


class AzureCase(ClusterCase):
    def start(self, text, *scopes):
        self.one = self.node(1, config=self.rules(slowed(text))).wait_ready()
        self.gateway = self.gateway_with(*scopes or [policy])

    def gateway_with(self, *scopes):
        address = f"{self.one.address}:{HTTP_PORT}"
        gateway = Gateway(self.directory, [each.replace("127.0.0.1:8090", address) for each in scopes])
        self.addCleanup(gateway.close)
        return gateway

    def call(self, **fields):
        answer = self.gateway.call(**fields)
        for report in self.gateway.wait_reports():
            self.assertEqual(report.status, 200, report.body)
        return answer

    def passed(self, count, **fields):
        statuses = [self.call(**fields).status for _ in range(count)]
        self.assertLessEqual(set(statuses), {fields.get("status", 200), 429})
        return count - statuses.count(429)

    def used(self, rule, principal="alice"):
        return sum(each["used"] for each in self.one.counters(principal=principal) if each["rule"] == rule)


class Guide(AzureCase):
    def test_the_first_rule_gives_the_printed_answers(self):
        self.one = self.node(1, config=self.rules(printed("azure", "Start the nodes", "yaml"))).wait_ready()
        self.gateway = self.gateway_with(policy)
        first, _, third, fourth = (self.call() for _ in range(4))
        self.assertEqual(third.status, 200)
        self.assertLessEqual({"RateLimit", "X-RateLimit-Reset"}, set(first.headers))
        for answer, block in zip((first, fourth), re.findall(r"(?s)```http\n(.*?)```", guide), strict=True):
            self.assertEqual(answer.status, int(block.split()[1]))
            for name, value in re.findall(r"(?m)^(\S+): (.*)", block):
                self.assertIn(name, answer.headers)
                if name != "Retry-After":
                    self.assertEqual(answer.headers[name], value)
        self.assertEqual(set(self.call(api="unlimited").headers), {"Content-Type", "Content-Length"})

    def test_the_text_for_the_portal_has_no_entity_and_names_the_service(self):
        text = subprocess.check_output(["sh", "-c", printed("azure", "Add the policy", "sh")], cwd=tree, text=True)
        self.assertEqual(
            text, html.unescape(policy).replace("127.0.0.1:8090", "starling.gateways.svc.cluster.local:8080")
        )

    def test_each_row_of_the_table_passes_as_many_calls_as_its_policy(self):
        expected = {
            "`rate-limit`": 10,
            "`quota`": 20,
            "bandwidth": 4,
            "tokens-per-minute": 3,
            "token-quota": 5,
            "increment-count": 2,
            "first-period-start": 20,
        }
        self.start(rules(**{f"r{n}": f"match: {{api: a{n}}}, {row(words)}" for n, words in enumerate(expected)}))
        cost = {"body": usage(2000), "request_bytes": 10240000}
        self.assertEqual({words: self.passed(22, api=f"a{n}", **cost) for n, words in enumerate(expected)}, expected)

    def test_each_scope_matches_its_calls(self):
        scopes = {"all": row("global"), "product": table["product"], "api": row("`api`"), "op": row("`operation`")}
        self.start(rules(**{name: f"{match}, {row('`quota`')}" for name, match in scopes.items()}))
        for fields, names in (
            ({}, "all api op product"),
            ({"product": ""}, "all api op"),
            ({"operation": "list"}, "all api product"),
            ({"api": "users"}, "all product"),
        ):
            applied = re.findall(r'"(\w+)"', self.call(**fields).headers["RateLimit-Policy"])
            self.assertEqual(sorted(applied), names.split())

    def test_limit_concurrency(self):
        self.start(rules(r=row("limit-concurrency")))
        statuses = []

        def nested(count):
            if count:
                statuses.append(self.call(meanwhile=lambda: nested(count - 1)).status)

        nested(4)
        self.assertEqual((statuses, self.passed(5)), ([429, 200, 200, 200], 5))

    def test_a_product_has_its_own_amount(self):
        self.start(rules(r=f"{row('`quota`')}, {row('from an expression')}"))
        self.assertEqual([self.passed(32), self.passed(32, subscription="bob", product="gold")], [20, 30])

    def test_increment_condition_spares_only_its_own_rule(self):
        self.start(rules(quota=f"{three}, {row('increment-condition')}", all=row("`quota`") + ", at_once: 9"))
        self.assertEqual([self.passed(5, status=500), self.passed(5), self.used("all")], [5, 3, 8])

    def test_an_increment_from_an_expression_spares_the_rate(self):
        edited = policy.replace("<outbound>", "<outbound>" + printed("../scripts/gateways/README", "Azure API Management", "xml"))
        self.start(rules(rate=three, points=budget), edited)
        self.assertEqual([self.passed(2, status=201), self.passed(2, body="STREAM"), self.used("points")], [2, 1, 11])

    def test_another_counter_key(self):
        line = html.escape(printed("azure", "Keys", "csharp"))
        edited = policy.replace(")</set-url>", line + ")</set-url>", 1)
        self.start(rules(r=f'match: {{team: "*"}}, {three}'), edited)
        self.assertEqual([self.passed(2), self.passed(2, subscription="bob"), self.passed(2, team="search")], [2, 1, 2])


class Policy(AzureCase):
    def test_three_scopes_ask_once_and_report_once(self):
        self.start(rules(r=three + ", at_once: 1"), policy, policy, policy)
        self.assertEqual([self.passed(2), self.passed(2, error="Timeout", status=500)], [2, 1])
        self.assertEqual([url.path for url in self.gateway.sent], ["/v1/check", "/v1/report"] * 3 + ["/v1/check"])

    def test_keys_stay_text(self):
        self.start(rules(r=three))
        text = "ü +%41&hits=0#\r\n"
        self.assertEqual(self.passed(4, subscription=text, api=text, operation=text, product=text), 3)
        self.assertEqual(
            dict(parse_qsl(self.gateway.sent[0].query)),
            dict.fromkeys(("principal", "api", "operation", "product"), text) | {"client_ip": "192.0.2.1"},
        )

    def test_a_blocked_address_is_denied_whatever_its_subscription(self):
        self.start(rules(r=three))
        self.assertEqual(self.starling("block", "add", "client_ip=192.0.2.1", "--server", self.one.address).returncode, 0)
        self.assertEqual([self.passed(2), self.passed(2, subscription="bob"), self.passed(2, address="::1")], [0, 0, 2])

    def test_an_ipv6_network_is_one_client(self):
        self.start(rules(r=f'match: {{client_ip: "*"}}, {three}'))
        self.assertEqual([self.passed(2, address=f"2001:db8::{host}") for host in (1, 2)], [2, 1])

    def test_without_a_subscription_the_address_counts(self):
        self.start(rules(r=three))
        self.assertEqual(
            [self.passed(4, subscription="", product="", operation=""), self.used("r", "192.0.2.1")], [3, 3]
        )

    def test_only_wrong_passwords_count(self):
        self.start(rules(login=three + ", count_statuses: [401]"))
        self.assertEqual([self.passed(9), self.passed(9, status=401)], [9, 3])

    def test_the_tokens_of_each_vendor_count(self):
        self.start(rules(r=budget))
        names = (
            "chat responses embeddings chat-with-anthropic-fields anthropic anthropic-advisor "
            "anthropic-count-tokens bedrock gemini gemini-array interactions ollama"
        )
        for name in names.split():
            with self.subTest(name):
                self.call(subscription=name, media_type=answers[name].media_type, body=answers[name].body().decode())
                self.assertEqual(self.used("r", name), answers[name].tokens())
        nulls = {"input_tokens": 2, "output_tokens": 3, "cache_read_input_tokens": None, "iterations": None}
        self.call(body=json.dumps({"usage": nulls}))
        self.assertEqual(self.used("r"), 5)

    def test_streams_and_other_bodies_pass_and_end_their_calls(self):
        self.start(rules(r=budget + ", at_once: 1", bytes=row("bandwidth")))
        self.assertEqual(self.passed(2, media_type="text/event-stream", body="STREAM"), 2)
        for body in ("", "{", "[]", "[1]", "null", '{"usage": "high"}', usage("1&requests=-1")):
            self.assertEqual(self.passed(2, body=body), 2, body)
        self.assertEqual(self.used("r"), 0)


class Contract(AzureCase):
    def test_parallel_callers_count_once_and_every_cost_arrives(self):
        self.start(rules(calls="limits: [{requests: 30, per: 60s}], at_once: 30", tokens=budget))
        instances = [self.gateway, self.gateway_with(policy, policy)]

        def client(n):
            fields = {"subscription": f"s{n // 5}", "body": usage(7)}
            return [instances[n % 2].call(operation=f"o{turn}", **fields).status for turn in range(6)]

        self.assertEqual(together(client, range(50)), [[200] * 6] * 50)
        self.assertEqual([report.status for each in instances for report in each.wait_reports()], [200] * 300)
        self.assertEqual({(self.used("calls", f"s{n}"), self.used("tokens", f"s{n}")) for n in range(10)}, {(30, 210)})

    def test_a_client_that_waits_for_each_answer_passes_at_once_1(self):
        self.start(rules(r="at_once: 1"))
        instances = [self.gateway, self.gateway_with(policy)]
        instances[0].overtaken = instances[1].overtaken = []
        self.assertEqual([instances[n % 2].call().status for n in range(10)], [200] * 10)

    def test_an_inherited_page_leaves_no_place_behind(self):
        outer = f"<policies><outbound>{own_page}</outbound><on-error>{own_page}</on-error></policies>"
        self.start(rules(r=budget + ", at_once: 1"), outer, policy)
        for error in ("BackendConnectionFailure", "ClientConnectionFailure", ""):
            self.assertEqual([self.call(error=error).status for _ in range(2)], [418] * 2, error)
        self.assertEqual(self.used("r"), 0)

    def test_an_inherited_refusal_takes_no_place(self):
        self.start(rules(r="at_once: 1"), f"<policies><inbound>{own_page}</inbound></policies>", policy)
        self.assertEqual((self.call().status, self.gateway.sent), (418, []))

    def test_a_backend_that_is_down_uses_no_quota(self):
        self.start(rules(r=f"{three}, {row('increment-condition')}"))
        self.assertEqual(self.passed(5, error="BackendConnectionFailure", status=500), 5)

    def test_two_apis_keep_their_own_limits_in_all_revisions(self):
        self.start(rules(a=f"match: {{api: orders}}, {three}", b=f"match: {{api: users}}, {row('`rate-limit`')}"))
        self.assertEqual([self.passed(12, api=api) for api in ("orders", "users", "orders;rev=2")], [3, 10, 0])

    def test_without_a_node_calls_pass_after_one_try_or_are_refused_as_the_comment_says(self):
        self.start(rules(r=three), policy, policy)
        self.one.terminate()
        self.assertEqual((self.passed(5), len(self.gateway.sent)), (5, 5))
        refusing = re.sub(r"(?s)<!-- To refuse.*?add:(.*?)-->", r"\1", policy)
        self.assertEqual(self.gateway_with(refusing).call().status, 503)


class ShippedRules(AzureCase):
    def start_files(self, quota=10000):
        self.start(shipped_rules.replace("requests: 10000,", f"requests: {quota},"))

    def test_the_rules_are_valid(self):
        checked = self.starling("config", "validate", str(self.rules(shipped_rules)))
        complaints = [line for line in checked.stderr.splitlines() if ": note: " not in line]
        self.assertEqual((checked.returncode, complaints), (0, []))

    def test_a_rate_counts_failed_calls_too(self):
        self.start_files()
        self.assertEqual(self.passed(5) + self.passed(10, status=404), 10)
        self.assertEqual([self.used(name) for name in ("rate", "quota", "bandwidth")], [10, 5, 500])

    def test_a_quota_counts_only_calls_that_meet_the_condition_and_tells_no_false_wait(self):
        self.start_files(quota=3)
        self.assertEqual([self.passed(5, status=500), self.passed(5)], [5, 3])
        denied = self.call()
        wait_s = int(denied.headers.get("Retry-After") or denied.headers["X-RateLimit-Reset"])
        self.assertEqual(time.gmtime(time.time() + wait_s + 5)[2:4], (1, 0))

    def test_a_client_that_hangs_up_uses_its_quota(self):
        self.start_files(quota=3)
        self.assertEqual(self.passed(5, error="ClientConnectionFailure", status=500), 3)

    def test_bandwidth_and_tokens(self):
        self.start_files()
        self.assertEqual(self.passed(9, request_bytes=10240000), 4)
        self.assertEqual(self.passed(9, subscription="bob", body=usage(2000)), 3)


class Upgrade(AzureCase):
    def test_the_released_rules_limit_through_the_current_policy(self):
        self.start(released_rules)
        self.assertEqual(self.passed(5) + self.passed(10, status=404), 10)
        self.assertEqual([self.used("quota"), self.used("bandwidth")], [10, 500])
        self.assertEqual(self.passed(9, subscription="bob", body=usage(2000)), 3)

    def test_an_exact_rule_for_the_principal_still_applies(self):
        self.start(rules(r=three + ", exact: true"))
        self.assertEqual(self.passed(5), 3)


if __name__ == "__main__":
    need("azure", "mcs", "mono")
    main()
