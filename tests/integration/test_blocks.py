#!/usr/bin/env python3
"""Blocks of several authors, and what commands, the log and `top` say about them."""

import json
import re
import subprocess

from harness import binary, main
from harness.transcript import repeat_if_window_ends
from test_billing import Case, later, plan, rules


def block(customer, **more):
    return {"kind": "blocking", "match": {"customer": customer}, **more}


class Blocks(Case):
    def listed(self):
        text = self.do("override list -o json")
        return text, re.sub(r'"set_(at|on)": *"[^"]*"', "", text)

    def test_own_removes_only_the_block_of_its_author(self):
        for theirs, ours in (("", "--expires 1h"), ("--expires 1h", "")):
            for flags, author in sorted([(theirs, "oncall"), (ours, "feed")]):
                self.do(f"block add customer=a --as {author} {flags}")
            self.assertRegex(self.do("block remove customer=a --own --as feed"), "(?s)is removed.*oncall")
            self.assertIn("feed has no block", self.do("block remove customer=a --own --as feed"))
            self.assertEqual(self.reason(customer="a"), "blocked")
            self.do("block remove customer=a --own --as oncall")
            self.assertIsNone(self.reason(customer="a"))

    def test_extend_replaces_only_an_earlier_block_of_such_an_author(self):
        def extend(author, expires):
            said = self.do(f"block add customer=a --as {author} --expires {expires} --extend jail")
            (entry,) = json.loads(self.do("block list -o json"))["overrides"]
            hours = round(int(self.asked.check(customer="a").headers["Retry-After"]) / 3600)
            return entry["set_by"], hours, "stays" in said, "is not stored" in said

        self.assertEqual(extend("jail-a", "2h"), ("jail-a", 2, False, False))
        self.assertEqual(extend("jail-a", "1h"), ("jail-a", 2, True, False))
        self.assertEqual(extend("jail-b", "1h"), ("jail-a", 2, True, False))
        self.assertEqual(extend("jail-b", "3h"), ("jail-b", 3, False, False))
        self.do("block add customer=a --as oncall --expires 2h", 1)
        self.do("block add customer=a --as oncall --expires 4h")
        self.assertEqual(extend("jail-b", "5h"), ("oncall", 4, True, True))
        self.do("block add customer=a --extend jail", 2)
        self.assertIn("extends", json.dumps(self.hook(block("a", expires="9h", extends="jail"))))

    def test_a_command_works_with_standard_input_closed(self):
        words = ["sh", "-c", '"$@" <&-', "sh", binary(), "block", "add", "customer=a", "--server", self.asked.address]
        done = subprocess.run(words, capture_output=True, text=True, check=False)
        self.assertEqual((done.returncode, done.stderr), (0, ""))

    def test_an_error_keeps_its_exit_code_with_standard_error_closed(self):
        done = subprocess.run(["sh", "-c", '"$@" 2>&-', "sh", binary(), "block", "add"], check=False)
        self.assertEqual(done.returncode, 2)

    def test_commands_name_a_wider_block_and_no_narrower_one(self):
        self.do("block add customer=192.0.2.0/24")
        commands = ["ignore add", "override set --rule plan --limit 5/year", "block list", "block remove --own"]
        for words in [*commands, "block remove"]:
            for caller, is_covered in (("192.0.2.7", True), ("192.0.2.0/28", True), ("192.0.2.0/23", False)):
                said = self.do(f"{words} customer={caller}", int(words == "block remove"))
                self.assertEqual("192.0.2.0/24" in said, is_covered, (words, said))
        self.assertIn("192.0.2.0/24", self.do("ignore add 192.0.2.9"))
        self.assertNotIn("another", self.do("block list customer=192.0.2.0/24"))

    def test_an_address_is_blocked_in_each_spelling_or_refused(self):
        for spellings in (("192.0.2.7", "::ffff:192.0.2.7"), ("2001:db8::a", "2001:0DB8:0:0:0:0:0:A")):
            for blocked in spellings:
                self.do(f"block add client_ip={blocked}")
                self.assertEqual([self.reason(client_ip=each) for each in spellings], ["blocked"] * 2)
                self.assertIsNone(self.reason(client_ip="192.0.2.8"))
                self.do(f"block remove client_ip={blocked}")
        for value in ("192.0.2.7:80", "[2001:db8::a]", "192.0.2.0/24;SBL1", "192.000.002.007"):
            self.assertIn("no plain address", self.do(f"block add client_ip={value}", 1))
        self.do("block add host=192.0.2.7:80")
        for value in ("192.0.2.7 alice", "192.0.2.7;bob"):
            self.load([block(value)])
            self.assertEqual(self.reason(customer=value), "blocked")
        done = self.starling("block", "add", "customer=192.0.2.7 # office", "--server", self.asked.address)
        self.assertIn("no plain address", done.stderr)

    def test_a_long_token_is_blocked_by_the_fingerprint_of_the_refusal(self):
        token = "eyJ" + "Ab3x" * 200
        self.do("block add api_key=" + re.search(r"fp~\w+", self.do(f"block add api_key={token}", 1))[0])
        self.assertEqual(self.reason(api_key=token), "blocked")

    def test_a_temporary_override_that_replaces_another_says_what_follows(self):
        words = "override set --rule plan customer=a --limit 5/year --expires 1h"
        self.assertEqual(["then the rules file" in self.do(words) for _ in range(2)], [False, True])

    def test_sync_replaces_a_few_debtors_and_names_the_last(self):
        self.load([plan("a", 5), *map(block, "bcdefg")], "--sync")
        self.assertIn("would delete 6", self.load([block("x")], "--sync", 1))
        self.assertIn("5 deleted", self.load([plan("a", 5), block("b")], "--sync"))
        self.do("block add customer=z --as oncall")
        self.assertIn("for customer=b: its entry of kind blocking stays", self.load([plan("a", 5)], "--sync"))
        self.load([plan("a", 5), block("b", expires="2000-01-01")], "--sync")
        self.assertNotIn("warning", self.load([plan("a", 5)], "--sync"))

    def test_a_saved_list_and_a_restart_keep_a_full_table_and_its_authors(self):
        settings = {"config": self.rules(rules), "max_overrides": "10", "state_interval": "100ms"}
        self.asked = self.node(2, state_dir=self.directory / "state", **settings).wait_ready()
        for first in range(0, 30, 3):
            self.load([plan(str(number), 5) for number in range(first, first + 10)], "--sync")
        self.load([block(f"b{number}", expires=later) for number in range(30)])
        self.do("override set --rule plan customer=30 --limit 7/year --expires 1h --as support")
        self.do("block add unused=key --as oncall")
        text, before = self.listed()
        self.assertEqual(self.asked.terminate(), 0)
        self.asked.start().wait_ready()
        self.assertEqual(self.listed()[0], text)
        self.asked = self.node(3, **settings).wait_ready()
        self.do(f"override load {self.rules(text, 'saved.json')}")
        self.assertEqual(self.listed()[1], before)
        audit = re.findall(r"audit .* by=(\S+)", self.asked.wait_log("action=override_set"))
        self.assertEqual({"@" in author for author in audit}, {True})

    @repeat_if_window_ends(60)
    def test_a_blocked_scanner_is_one_caller(self):
        self.asked = self.node(2, config=self.rules(rules), log_denials="on", log_level="info").wait_ready()
        self.do("block add client_ip=192.0.2.0/24")
        self.do("block add eve")
        for number in range(50):
            self.asked.check(client_ip="192.0.2.9", session=f"secret{number}")
            self.asked.check(customer="eve", session=f"secret{number}")
        top = json.dumps(json.loads(self.do("top --by denied -o json")))
        self.assertEqual(set(re.findall(r'"principal": "(.*?)"', top)), {"client_ip=192.0.2.9", "customer=eve"})
        self.assertRegex(self.do("top --by denied"), "customer=eve +block +0/1m ")
        self.asked.terminate()
        self.assertIn(self.asked.log().count("reason=blocked"), (2, 3, 4))  # a minute may have ended
        self.assertNotIn("secret1", self.asked.log())

    @repeat_if_window_ends(60)
    def test_many_blocked_callers_hide_no_customer_in_top(self):
        self.do("block add client_ip=192.0.2.0/24")
        for number in range(30):
            self.asked.check(client_ip=f"192.0.2.{number}")
        self.asked.check(customer="alice")
        keys = re.findall(r"(?m)^(\w+)=", self.do("top"))
        self.assertEqual((len(keys), keys[:4]), (20, ["client_ip"] * 3 + ["customer"]))
        self.assertIn("showing 20 of 20 ", self.do("top"))
        self.assertNotIn("client_ip", self.do("top --by denied --rule plan"))

    @repeat_if_window_ends(60)
    def test_many_blocked_callers_hide_no_denied_customer(self):
        def rows(flags=""):
            found = json.loads(self.do(f"top --by denied -n 5 -o json {flags}"))["rows"]
            return [(row["rule"], row["denied_here"]) for row in found]

        closed = "rules: [{name: api, match: {user: '*'}, limits: [{requests: 0, per: year}]}]"
        self.asked = self.node(2, config=self.rules(closed)).wait_ready()
        self.assertIn("showing 0 of", self.do("top --rule block"))
        self.do("block add client_ip=192.0.2.0/24")
        for number in range(2, 10):
            for _ in range(number):
                self.asked.check(client_ip=f"192.0.2.{number}")
        blocked = [("block", count) for count in (9, 8, 7, 6, 5)]
        for user, rows_count in (("a", 1), ("b", 2), ("c", 2)):
            self.asked.check(user=user)
            self.assertEqual(rows(), blocked[:-rows_count] + [("api", 1)] * rows_count)
        self.assertEqual(rows("--rule block"), blocked)

    def test_the_log_of_a_reload_hides_callers_but_no_host(self):
        text = "rules: [{name: a, match: {host: %s, user: '*'}, limits: [{requests: 5, per: 1m}], ignoring: [%s]}]"
        node = self.node(2, config=self.rules(text % ("a", "b")), log_level="info").wait_ready()
        self.rules(text % ("shop1.example.com", "sk-0123456789abcdef"))
        for words in ("shop1.example.com", "fp~"):
            node.wait_log(words)
        self.assertNotIn("sk-0123", node.log())


if __name__ == "__main__":
    main()
