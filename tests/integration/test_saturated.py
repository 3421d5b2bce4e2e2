#!/usr/bin/env python3
"""A node whose loop is saturated by checks still answers its operator, and saves its counts.

Work is measured in checks instead of seconds, so a busy machine does not change a result.
"""

import contextlib
import json
import select
import socket
import statistics
import threading
import time

from harness import HTTP_PORT, ClusterCase, main, wait_until

RULES = """rules:
  - {name: plain, match: {user: "*"}, limits: [{requests: 100000000, per: 300d}]}
  - {name: plan, match: {customer: "*"}, limits: [{requests: 100, per: year}]}
  - {name: trap, match: {bot: "*"}, limits: [{requests: 1, per: 1h}], ban: 1h}
"""
USERS_COUNT = 200_000
FLOOD_S_MAX = 300


def checks_of(key, numbers):
    return "".join(f"GET /v1/check?{key}=c{number} HTTP/1.1\r\nHost: a\r\n\r\n" for number in numbers).encode()


def flood(address, has_ended):
    """Keeps checks of 128,000 users waiting on 256 connections, so that a turn of the loop is long."""
    with contextlib.ExitStack() as stack:
        lines = [stack.enter_context(socket.create_connection((address, HTTP_PORT))) for _ in range(256)]
        batches = {line: checks_of("user", range(500 * i, 500 * (i + 1))) for i, line in enumerate(lines)}
        unsent = dict.fromkeys(lines, b"")
        for line in lines:
            line.setblocking(False)
        ends = time.monotonic() + FLOOD_S_MAX
        while not has_ended.is_set() and time.monotonic() < ends:
            readable, writable, _ = select.select(lines, lines, [], 1)
            for line in readable:
                line.recv(1 << 22)
            for line in writable:
                rest = unsent[line] or batches[line]
                unsent[line] = rest[line.send(rest) :]


class Saturated(ClusterCase):
    def start(self, **settings):
        (self.asked,) = self.cluster(1, config=self.rules(RULES), headers="none", **settings)

    def count(self, key, callers_count):
        with socket.create_connection((self.asked.address, HTTP_PORT), 60) as line:
            for first in range(0, callers_count, 1000):
                line.sendall(checks_of(key, range(first, first + 1000)))
                answers = b""
                while answers.count(b"HTTP/1.1 ") < 1000:
                    answers += line.recv(1 << 20) or self.fail("the node has closed the connection")

    def checks_count(self):
        """By a single request, because these tests compare numbers of turns. A fresh page of metrics takes several."""
        decisions = self.asked.status()["decisions"]
        return decisions["allowed"] + decisions["denied"]

    def begin_flood(self):
        before, has_ended = self.checks_count(), threading.Event()
        thread = threading.Thread(target=flood, args=(self.asked.address, has_ended))
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(has_ended.set)
        wait_until("the flood", lambda: self.checks_count() > before + 100_000, 60)

    def answer_and_checks(self, *words):
        """The command's answer, and how many checks the node has answered meanwhile."""
        before = self.checks_count()
        done = self.starling(*words, "--server", self.asked.address, "-o", "json")
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout), self.checks_count() - before

    def test_top_names_the_heaviest_caller(self):
        self.start()
        self.count("user", USERS_COUNT)
        self.asked.check(user="heavy", hits=1_000_000)
        self.begin_flood()
        top, checks_count = self.answer_and_checks("top", "--by", "usage")
        self.assertEqual((top["complete"], top["rows"][0]["principal"]), (True, "user=heavy"))
        self.assertLess(checks_count, 10 * USERS_COUNT)

    def test_ban_list_waits_for_its_scan(self):
        self.start()
        self.count("user", USERS_COUNT)
        wait_until("the ban", lambda: self.asked.check(bot="b") and self.answer_and_checks("ban", "list")[0]["bans"])
        self.begin_flood()
        bans, _ = self.answer_and_checks("ban", "list", "--rule", "trap")  # no earlier scan serves this
        self.assertEqual((bans["complete"], [ban["principal"] for ban in bans["bans"]]), (True, ["bot=b"]))

    def test_a_page_of_usage_takes_hardly_more_turns_than_any_other_answer(self):
        self.start()
        self.count("customer", 2000)
        self.begin_flood()

        def checks_during(target):
            before = self.checks_count()
            for _ in range(3):
                self.assertEqual(self.asked.get(target).status, 200)
            return self.checks_count() - before

        ratios = [checks_during("/v1/usage") / max(1, checks_during("/readyz")) for _ in range(7)]
        self.assertLess(statistics.median(ratios), 2.5, ratios)

    def test_saves_go_on(self):
        self.start(state_dir=self.directory / "state", state_interval="1s")
        self.begin_flood()
        for _ in range(2):
            asked_at = time.monotonic()

            def has_newer_save(since=asked_at):
                waited_ms = 1000 * (time.monotonic() - since)
                age_ms = self.asked.status()["saved"]["last_ms_ago"]
                return age_ms is not None and age_ms < waited_ms

            wait_until("a save that has begun in the flood", has_newer_save, 60)


if __name__ == "__main__":
    main()
