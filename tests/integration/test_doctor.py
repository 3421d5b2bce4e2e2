#!/usr/bin/env python3
"""The first hour of an operator: `doctor`, `nodes`, checks by hand, names of nodes, the journal."""

import base64
import json
import os
import socket
import subprocess
import urllib.request

from harness import (
    ClusterCase,
    binary,
    free_of_settings,
    long_window,
    main,
    wait_equal,
    wait_until,
)


class FirstHour(ClusterCase):
    def ask(self, node, *words):
        return json.loads(self.starling("--server", node.address, "-o", "json", *words).stdout)

    def next_step(self, node):
        return (self.ask(node, "doctor")["next"] or {}).get("code")

    def test_the_doctor_leads_from_a_new_cluster_to_one_that_enforces(self):
        rules = 'learning: true\nrules: [{name: each, match: {%s: "*"}, limits: [{requests: 5, per: 1m}]}]'
        first, second = self.cluster(2, config=self.rules(rules % "user"))
        self.ask(first, "check", "user=me")
        wait_equal("the next step", lambda: self.next_step(first), "no_gateway")
        first.check(api_key="secret")
        self.assertEqual(self.next_step(first), "unmatched_keys")
        wait_equal("the next step on the other node", lambda: self.next_step(second), "other_node")
        self.assertEqual(self.starling("doctor", "--server", first.address).returncode, 3)
        self.rules(rules % "api_key")
        wait_equal("the next step", lambda: first.check(api_key="secret") and self.next_step(first), "only_learning")
        self.assertIn("All rules are in learning mode", self.starling("status", "--server", first.address).stdout)
        self.ask(first, "learning", "off")
        wait_until("a request that matches", lambda: first.check(api_key="secret") and first.status()["last_request"]["rules"])
        done = self.starling("doctor", "--server", first.address)
        self.assertEqual(done.returncode, 0, done.stdout)
        for words in (f"n2 ({second.address})", "with api_key (domain default)", "matched each", "All is well"):
            self.assertIn(words, done.stdout)
        self.assertNotIn("secret", done.stdout)
        self.assertEqual(self.starling("status", "--strict", "--server", first.address).returncode, 0)

    def test_the_headline_counts_the_listed_nodes_that_run(self):
        first, *others = nodes = self.cluster(3, config=self.one_rule(5, "1h"))
        first.check(principal="alice")

        def verdicts():
            doctor, status = (self.starling(*words, "--server", first.address) for words in (["doctor"], ["status", "--strict"]))
            return doctor.returncode, doctor.stdout.splitlines()[-1], status.returncode, "All is well" in status.stdout

        for node, headline in zip(others, ("2 of 3 listed nodes are running.", "1 of 3 listed nodes is running."), strict=True):
            node.terminate()
            wait_equal("the verdicts", verdicts, (0, headline, 0, False))
        for node in others:
            node.start()
        self.wait_together(nodes)
        wait_equal("the verdicts", verdicts, (0, "All is well: nothing to do.", 0, True))

    def test_one_node_shows_the_figures_of_all(self):
        first, second, _ = self.cluster(3, config=self.one_rule(5))
        for _ in range(8):
            second.check(principal="alice")
        wait_equal("the rows", lambda: [(each["name"], each["ready"], each["requests"], each["denied"], each["counters"])
                                        for each in self.ask(first, "nodes")["nodes"]],
                   [("n1", True, 0, 0, 1), ("n2", True, 8, 3, 1), ("n3", True, 0, 0, 1)])
        wait_until("a rate", lambda: second.check(principal="alice") and self.ask(first, "nodes")["nodes"][1]["denied_per_s"])
        wait_until("a rate in top", lambda: second.check(principal="alice") and self.ask(second, "top")["decisions_per_s"])
        self.assertRegex(self.starling(f"--server={first.address}", "nodes").stdout, r"n1\* .* alive +yes .* [1-9]\d*MiB +nothing\n")

    def test_a_client_that_may_not_write_only_looks(self):
        token, wrong = self.rules("t" * 32, "token"), self.rules("w" * 32, "wrong")
        for path in (token, wrong):
            os.chmod(path, 0o600)
        node = self.node(1, config=self.one_rule(5), admin_token_file=token).wait_ready()
        headers = {"Via": "1.1 proxy", "Authorization": "Basic " + base64.b64encode(b":" + b"t" * 32).decode()}
        remote = urllib.request.Request(f"http://{node.address}:9090/v1/check?principal=alice&hits=5", headers=headers)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(remote) as answer:
            self.assertEqual(answer.headers["Starling-Counted"], "false")
            self.assertIn("not counted", answer.read().decode())
        looked = self.starling("check", "principal=alice", "--server", node.address, "--token-file", wrong)
        self.assertIn("only looked", looked.stdout)
        self.assertRegex(looked.stderr, "found another value.*--admin-token-file")
        self.assertEqual(node.total(principal="alice"), 0)
        self.assertNotIn("not_counted", self.ask(node, "check", "principal=alice", "--token-file", token))
        self.assertEqual(node.total(principal="alice"), 1)
        self.assertFalse(self.ask(node, "check", "principal=alice", "--hits", "5", "--token-file", wrong)["allowed"])

    def test_a_check_by_hand_takes_no_place_of_a_call(self):
        rules = f'rules: [{{name: a, match: {{user: "*"}}, at_once: 1, limits: [{{requests: 9, per: {long_window()[0]}}}]}}]'
        node = self.node(1, config=self.rules(rules)).wait_ready()
        self.assertTrue(self.ask(node, "check", "user=a")["allowed"])
        self.assertEqual(node.check(user="a").status, 200)
        self.assertFalse(self.ask(node, "check", "user=a")["allowed"])
        self.assertEqual(node.total(user="a"), 2)

    def bare_node(self, number, *words, journal=False):
        """A node with no more settings than README's commands have; returns a function that reads its log."""
        path = self.directory / f"bare-{number}.log"
        with path.open("wb") as log:
            stream = f"{path.stat().st_dev}:{path.stat().st_ino}" if journal else "1:1"
            process = subprocess.Popen([binary(), "node", "--bind", self.subnet.host(number), *words], stderr=log,
                                       env={**free_of_settings(), "JOURNAL_STREAM": stream})
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        wait_until("the start", lambda: "listening admin-port" in path.read_text())
        return path.read_text

    def test_nodes_on_one_machine_have_different_names_and_a_single_one_has_that_of_the_machine(self):
        for number in (1, 2):
            self.assertRegex(self.bare_node(number, "--neighborhood-host", self.neighborhood(2))(), rf" name=\S+-{self.subnet.host(number)} ")
        alone = self.bare_node(3)()
        self.assertIn(f" name={socket.gethostname()} ", alone)
        self.assertRegex(alone, r"^\d{4}-\S+ info ")

    def test_lines_for_the_journal_have_a_priority_and_no_time(self):
        log = self.bare_node(1, "--config", self.one_rule(5), journal=True)
        self.rules("rules: 7")
        wait_until("the error", lambda: "\n<3>reload refused" in log())
        self.assertIn("\n<6>listening admin-port", log())


if __name__ == "__main__":
    main()
