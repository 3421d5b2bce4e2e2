#!/usr/bin/env python3
"""What an operator does in an incident works, and says whom it has not reached."""

import json

from harness import ADMIN_PORT, ClusterCase, main, request, wait_equal, wait_until
from harness.transcript import Transcript, repeat_if_window_ends


class OnCall(ClusterCase):
    def reload(self, node, text):
        before = node.status()["reloads"]["ok"]
        self.rules(text)
        wait_until("the reload", lambda: node.status()["reloads"]["ok"] > before)

    def codes(self, node):
        return [each["code"] for each in node.advice()]

    @repeat_if_window_ends(3600)
    def test_the_guide(self):
        with Transcript(self, "docs/incidents.md") as guide:
            text = guide.block("yaml")
            node = self.node(1, config=self.rules(text), log_level="info").wait_ready()
            for words in ("learning on", "learning clear", "block add"):
                guide.run(words)
            self.reload(node, text.replace("60", "6"))
            node.wait_log('rule changed rule=shop setting=limits old="60 per 1h" new="6 per 1h"')
            with node.session() as session:
                for number in range(1200):
                    session.check(client_ip=f"192.0.2.{number % 40}")
            guide.run("doctor", wait=True)
            self.reload(node, text)
            guide.run_remaining()
            self.assertEqual(node.check(client_ip="192.0.2.1").status, 200)

    def test_doctor_does_not_call_it_ok_that_all_callers_are_blocked(self):
        node = self.node(1, config=self.one_rule(1000)).wait_ready()
        self.starling("block", "add", "principal=192.0.2.0/24", "--server", node.address)

        def is_noted():
            for number in range(50):
                node.check(principal=f"192.0.2.{number}")
            return "blocks_deny_all" in self.codes(node)

        wait_until("the note", is_noted)
        done = self.starling("doctor", "-o", "json", "--server", node.address)
        results = [each["result"] for each in json.loads(done.stdout)["checks"] if each["name"] == "callers"]
        self.assertEqual((done.returncode, results), (0, ["note"]), done.stdout)

    def test_spent_quotas_are_no_harm_at_a_young_node_whose_peer_reloads_first(self):
        text = 'rules: [{name: free, match: {customer: "*"}, limits: [{requests: 1, per: 1year}]}]'
        first = self.node(1, config=self.rules(text, "first.yaml"), neighborhood_host=self.neighborhood(2))
        second = self.node(2, config=self.rules(text), neighborhood_host=self.neighborhood(2))
        self.wait_together([first, second])
        with first.session() as session:
            for number in range(200):
                session.check(customer=f"c{number % 50}")
        wait_until("the note", lambda: "limit_spent" in self.codes(first))
        self.reload(second, text.replace("requests: 1,", "requests: 2,"))
        # The node judges its rules once a second.
        wait_until("two more verdicts", lambda: (first.status()["rules_differ_ms"] or 0) > 2500)
        self.assertIn("limit_spent", self.codes(first))
        self.assertNotIn("denies_many", self.codes(first))

    def test_thousands_of_bans_are_counted_and_lifted_at_a_node_that_knows_no_names(self):
        text = 'rules: [{name: shop, match: {ip: "*"}, limits: [{requests: 1, per: 1year}], ban: 1d}]'
        first, second = self.cluster(2, config=self.rules(text))
        wait_until("a ban without doubt", lambda: self.is_banned_at_once(first), 60)
        with first.session() as session:
            for number in range(5000):
                session.check(ip=f"c{number // 2}")
        wait_until("the bans", lambda: second.metrics().sum("starling_banned_callers") > 2500)
        done = self.starling("ban", "lift", "--rule", "shop", "--all", "--server", second.address, "-o", "json")
        self.assertEqual(json.loads(done.stdout)["count"], 2501)
        wait_equal("the bans", lambda: first.get("/v1/bans").json()["bans"], [])

    def is_banned_at_once(self, node):
        caller = str(node.status()["node"]["uptime_ms"])
        return [node.check(ip=caller) for _ in range(2)][-1].headers["Starling-Reason"] == "banned"

    def test_the_log_of_a_reload_leaves_out_limits_that_gateways_send(self):
        text = 'rules: [{name: api, match: {principal: "*"}, limits: [{requests: 1, per: 1h}]}]'
        node = self.node(1, config=self.rules(text), log_level="info").wait_ready()
        self.assertEqual(node.check(user="a", **{"starling-name": "sent", "starling-limit": "5/1h"}).status, 200)
        for amount in (2, 3):
            self.reload(node, text.replace("1,", f"{amount},"))
            node.wait_log(f'new="{amount} per 1h"')
        self.assertEqual(node.log().count("rule changed"), 2)

    def test_the_log_of_a_reload_hides_what_may_be_an_api_key(self):
        text = 'rules: [{name: api, match: {principal: "*"}, limits: [{requests: 1, per: 1h}], ignoring: [a]}]'
        node = self.node(1, config=self.rules(text), log_level="info").wait_ready()
        secret = "sk-4f9Qm27xZp81LkV0aB3c"
        self.reload(node, text.replace("[a]", f"[a, {secret}]"))
        node.wait_log(self.fingerprint(secret))
        self.assertNotIn(secret, node.log())

    def test_a_change_names_the_nodes_that_it_has_not_reached(self):
        first, second, third = self.cluster(3, config=self.one_rule(5))
        plans = self.rules('[{"kind": "ignoring", "principal": "a"}]', "plans.json")

        def warning(*words):
            done = self.starling(*words, "--server", first.address)
            self.assertEqual(done.returncode, 0, done.stderr)
            return done.stderr

        third.terminate()
        self.assertEqual(warning("learning", "on"), "")
        second.pause()
        self.assertIn("may not have reached n2", warning("learning", "on"))
        wait_until("the peer to be missed", lambda: first.status()["cluster_size"] == 1)
        for words in (
            ("block", "add", "principal=b"),
            ("override", "load", plans),
            ("counters", "reset", "--rule", "each", "principal=b"),
        ):
            self.assertIn(f"may not have reached n2 ({second.address}).", warning(*words))

    def test_a_replaced_token_stops_working_and_a_missing_one_opens_nothing(self):
        file, tokens = self.directory / "token", ("a" * 16, "b" * 16, "")
        file.touch(0o600)
        file.write_text(tokens[0])
        node = self.node(1, admin_token_file=file, admin_token_required="on").wait_ready()

        def write(token):
            headers = {"Content-Type": "application/json"} | ({"Authorization": f"Bearer {token}"} if token else {})
            return request(
                node.address, ADMIN_PORT, "/v1/overrides", "PUT", '{"kind": "ignoring", "principal": "x"}', headers
            ).status

        file.write_text(tokens[1])
        wait_equal("the answers", lambda: list(map(write, tokens)), [403, 200, 403])
        for spoil in (lambda: file.write_text(""), file.unlink):
            spoil()
            wait_until("the advice", lambda: "token_file_refused" in self.codes(node))
            self.assertEqual(list(map(write, tokens)), [403, 200, 403])

    def test_messages_suggest_what_was_meant_with_the_users_own_keys(self):
        self.assertIn("docs/incidents.md", self.starling().stdout)
        self.assertEqual(self.starling("stauts").stderr, 'starling: unknown command "stauts"; did you mean status?\n')
        text = 'rules: [{name: a, match: {path: "/a/*", ip: "*"}, limits: [{requests: 1, per: 1h}]}]'
        for rules, words in ((text, "`by: [ip]`"), (text.replace("limits", "limit"), "did you mean limits?")):
            done = self.starling("config", "validate", self.rules(rules))
            self.assertIn(words, done.stdout + done.stderr)


if __name__ == "__main__":
    main()
