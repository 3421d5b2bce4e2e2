#!/usr/bin/env python3
"""Rolling windows on real nodes: the limit holds in any span, operators see the room of slices, and docs/windows.md is true."""

import itertools
import json
import os
import re
import time
from concurrent.futures import ThreadPoolExecutor

from harness import ClusterCase, main, patience, wait_equal, wait_until
from harness.case import tree
from harness.clock import FakeClock
from harness.outcome import in_suite_long
from harness.transcript import Transcript, blocks

ROLLS = "algorithm: rolling_window, admission: strict"
HOUR_S, WEEK_S = 3600, 604_800


def rule(name, limit, keys=ROLLS):
    """A line of a rules file. A caller of this rule is a value of the key `name`."""
    return f'  - {{name: {name}, match: {{{name}: "*"}}, limits: [{{{limit}}}], {keys}}}\n'


def passed(nodes, count, **entries):
    """Sends `count` checks to the nodes in turn, and returns how many have passed."""
    return [nodes[turn % len(nodes)].check(**entries).status for turn in range(count)].count(200)


def most_within(calls, span_s):
    """The most calls that were certainly decided within one span. A call is (time of sending, time of the answer)."""
    return max(sum(begin <= sent and answered < begin + span_s for sent, answered in calls) for begin, _ in calls)


class RollingCase(ClusterCase):
    def config(self, *rules, name="rules.yaml"):
        return self.rules("rules:\n" + "".join(rules), name)

    def command(self, node, *words, code=0):
        done = self.starling(*words, "--server", node.address)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr


class AnySpan(RollingCase):
    def test_a_strict_limit_holds_across_the_end_of_a_window_on_three_nodes(self):
        limit, per_s = 20, 2
        # A node that answers late on a busy machine must not be taken for cut off.
        config = self.config(rule("user", f"requests: {limit}, per: {per_s}s"))
        nodes = self.cluster(3, config=config, strict_wait="5s", log_level="info")
        calls = []
        deadline = time.monotonic() + 60 * patience()

        def flood(node):
            with node.session() as session:
                while len(calls) < 3 * limit and time.monotonic() < deadline:
                    sent = time.time()
                    if session.check(user="ann").status == 200:
                        calls.append((sent, time.time()))

        # Fixed and sliding windows pass the most if a caller begins just before a window ends.
        wait_until("the last quarter of a window", lambda: time.time() % per_s > 0.75 * per_s)
        with ThreadPoolExecutor(6) as pool:
            list(pool.map(flood, nodes * 2))
        self.assertGreaterEqual(len(calls), 3 * limit, "old hits do not expire")
        self.assertLessEqual(most_within(calls, per_s - 0.002), limit)  # nodes read the clock in whole milliseconds


@in_suite_long
class SetClock(RollingCase):
    """Nodes whose clock the test sets, so that days pass at once."""

    # A window of a week ends here, and so does one of a day.
    week_ends = 2700 * WEEK_S

    def setUp(self):
        super().setUp()
        self.clock = FakeClock(self)

    def start(self, number, count, **settings):
        node = self.node(
            number,
            **self.clock.node_settings(),
            config=self.directory / "rules.yaml",
            neighborhood_host=self.neighborhood(count),
            strict_wait="5s",
            **settings,
        )
        self.clock.clean_up_after([node])
        return node

    def start_from_disk(self, moment):
        self.clock.set(moment)
        nodes = [
            self.start(number, 3, state_dir=self.directory / f"state-{number}", state_interval="100ms")
            for number in (1, 2, 3)
        ]
        self.wait_together(nodes)
        return nodes

    def stop(self, nodes):
        for node in nodes:
            node.terminate()

    def crash(self, nodes):
        self.wait_all_saved(nodes)
        for node in nodes:
            node.kill()

    def live_through_a_week(self, end):
        """A caller spends both limits four hours before their windows end. `end` stops the nodes after each step."""
        self.config(rule("day", "requests: 3, per: 24h"), rule("week", "requests: 3, per: 7d"))
        # A hit may count a sixtieth longer: 0.4 hours of a day, and 2.8 of a week. Without its slice, it would
        # count until hour 28, or hour 172.
        expected = {0: (3, 3), 5: (0, 0), 23.8: (0, 0), 24.5: (3, 0), 28.1: (0, 0), 167.8: (3, 0), 171: (0, 3)}
        found = {}
        for hours in expected:
            nodes = self.start_from_disk(self.week_ends + (hours - 4) * HOUR_S + 60)
            found[hours] = passed(nodes, 5, day="ann"), passed(nodes, 5, week="ann")
            end(nodes)
        self.assertEqual(found, expected)

    def test_a_day_and_a_week_hold_through_starts_from_disk(self):
        self.live_through_a_week(self.stop)

    def test_a_day_and_a_week_hold_through_crashes_of_all_nodes(self):
        self.live_through_a_week(self.crash)

    def test_a_day_and_a_week_hold_through_a_key_rollout_in_the_next_window(self):
        old_key, new_key = (self.starling("keygen").stdout for _ in range(2))
        reason = "has counts of a day or more, but uses other gossip keys"
        for per in ("24h", "7d"):
            with self.subTest(per):
                self.config(rule("user", f"requests: 3, per: {per}"))
                self.clock.set(self.week_ends - HOUR_S)
                old_keys, new_keys = self.rules(old_key, "old.keys"), self.rules(new_key, "new.keys")
                for path in (old_keys, new_keys):
                    os.chmod(path, 0o600)
                old = self.start(1, 2, key_file=old_keys).wait_ready()
                self.assertEqual(passed([old], 5, user="ann"), 3)

                # The current window is empty now. A node that began without the previous one would grant 3 more.
                self.clock.set(self.week_ends + HOUR_S)
                new = self.start(2, 2, key_file=new_keys)
                wait_until(
                    "the new node to say why it waits",
                    lambda new=new: reason in self.starling("status", "--server", new.address).stdout,
                )
                self.assertFalse(new.ready())

                self.rules(new_key, "old.keys")
                self.wait_together([old, new])
                old.terminate()
                self.assertEqual(passed([new], 5, user="ann"), 0)
                new.terminate()

    def test_the_timeline_of_the_guide_is_what_passes(self):
        page = (tree / "docs/windows.md").read_text(encoding="utf-8")
        self.rules(next(block["body"] for heading, block in blocks(page, "yaml") if heading == "Choose an algorithm"))
        header, _, *rows = re.search(r"(?ms)^\| rule \|.*?\n\n", page)[0].strip().splitlines()
        moments = [
            self.week_ends + int(hours) * HOUR_S + int(minutes) * 60
            for hours, minutes in re.findall(r"(\d\d):(\d\d)", header)
        ]
        keys = {"fixed": "a", "sliding": "b", "bucket": "c", "rolling": "d"}
        found = {name: [] for name in keys}
        self.clock.set(moments[0])
        node = self.start(1, 1).wait_ready()
        for moment in moments:
            self.clock.set(moment)
            for name, key in keys.items():
                found[name].append(passed([node], 10, **{key: "ann"}))
        for counts in found.values():
            timeline = list(zip(moments, counts, strict=True))
            counts.append(max(sum(n for at, n in timeline if begin <= at < begin + HOUR_S) for begin in moments))
        self.assertEqual(found, {row.split()[1]: [int(n) for n in re.findall(r"\d+", row)] for row in rows})


class Room(RollingCase):
    """Under `per: 1m`, a busy caller takes a new slice each second, and keeps it for at least a minute."""

    def setUp(self):
        super().setUp()
        busy = rule("busy", "requests: 1000000, per: 1m")
        self.path = self.config(busy, rule("plan", "requests: 9, per: year", "admission: optimistic"))
        self.callers = itertools.cycle(range(200))

    def hit_until(self, node, what, condition):
        """Sends the checks of honest callers, which must all pass. Between two looks at `condition`, they take at most 40 slices."""

        def hit_some():
            with node.session() as session:
                for caller in itertools.islice(self.callers, 40):
                    self.assertEqual(session.check(busy=caller).status, 200)
            return condition()

        wait_until(what, hit_some, 50)

    def wait_advice(self, node, code):
        wait_until(code, lambda: code in [item["code"] for item in node.advice()])

    def test_a_node_without_a_rolling_rule_shows_no_slices(self):
        node = self.node(1, config=self.one_rule(5)).wait_ready()
        node.hit(1, principal="ann")
        self.assertIsNone(node.status()["slices"])
        self.assertNotRegex(self.command(node, "status"), "(?m)^slices")
        self.assertEqual(node.metrics().value("starling_slices"), 0)

    def test_a_node_reserves_no_address_space_for_slices_at_its_start(self):
        if self.is_sanitized():
            self.skipTest("a sanitizer's shadow needs terabytes of addresses")
        node = self.node(1, max_counters=10_000_000).wait_ready()
        kilobytes = int(node.process_status()["VmSize"].split()[0])
        self.assertLess(kilobytes, 8_000_000)  # with the rows of slices, it would be 11,000,000

    def test_operators_see_the_room_and_doctor_warns_before_a_slice_is_refused(self):
        node = self.node(1, config=self.path, max_counters="1000", log_level="info").wait_ready()
        self.hit_until(node, "a half full room", lambda: node.status()["slices"]["used"] >= 500)
        self.assertNotIn("rolling windows", self.starling("doctor", "--server", node.address).stdout)

        self.hit_until(node, "a nearly full room", lambda: node.status()["slices"]["used"] >= 910)
        self.wait_advice(node, "slices_nearly_full")
        self.assertRegex(
            self.command(node, "doctor", code=3), r"Next: .*rule 'busy'.*raise --max-counters .*: \d+ take"
        )
        slices, page = node.status()["slices"], node.metrics()
        used = slices["used"]
        self.assertAlmostEqual(slices.pop("fill_percent"), used / 10, delta=1)
        self.assertEqual(slices, {"used": used, "max": 1000, "fullest_rule": "busy", "refused": 0})
        self.assertEqual(page.value("starling_slices"), used)
        self.assertAlmostEqual(page.value("starling_slices_fill_ratio"), used / 1000)
        self.assertEqual(page.value("starling_slices_refused_total"), 0)
        line = rf"(?m)^slices +{used} of 1000 for rolling windows; 9\d % full, most of it by rule busy$"
        self.assertRegex(self.command(node, "status"), line)

        self.hit_until(node, "a refused slice", lambda: node.status()["slices"]["refused"] > 0)
        self.wait_advice(node, "slices_refused")
        self.assertRegex(self.command(node, "doctor", code=3), "Next: Rolling windows had no room.*--max-counters")
        refused = node.status()["slices"]["refused"]
        self.assertRegex(self.command(node, "status"), rf"(?m)^slices .*; {refused} refused$")
        self.assertEqual(node.metrics().value("starling_slices_refused_total"), refused)

    def test_the_bill_stays_complete_at_a_node_that_refuses_slices(self):
        settings = {"config": self.path, "neighborhood_host": self.neighborhood(2), "log_level": "info"}
        large, small = self.node(1, max_counters="10000", **settings), self.node(2, max_counters="1000", **settings)
        self.wait_together([large, small])
        # The small node takes an eighth more of its peer's slices than of its own.
        self.hit_until(large, "more slices than its peer takes", lambda: large.status()["slices"]["used"] > 1200)
        refused = wait_until("refused slices of the peer", lambda: small.status()["slices"]["refused"])
        self.hit_until(small, "further refused slices", lambda: small.status()["slices"]["refused"] > refused)
        for customer in range(100):
            (large, small)[customer % 2].hit(1, plan=customer)

        def bill():
            usage = small.get("/v1/usage?rule=plan").json()
            return usage["incomplete"], [row["used"] for row in usage["rows"]]

        def assert_only_slices_are_refused():
            wait_equal("the bill", bill, ([], [1] * 100))
            page = small.metrics()
            self.assertGreater(page.value("starling_slices_refused_total"), 0)
            self.assertEqual(page.value("starling_counters_refused_total"), 0)
            self.assertEqual(page.value("starling_uncounted_limits_total"), 0)

        assert_only_slices_are_refused()
        small.terminate()
        small.start()  # a join fetches all counts, and meets the same slices
        self.wait_together([large, small])
        assert_only_slices_are_refused()


class Operators(RollingCase):
    def test_overrides_and_plans_refuse_calendar_periods_and_bursts(self):
        node = self.node(1, config=self.config(rule("user", "requests: 3, per: 24h"))).wait_ready()

        def load(code, **limit):
            plan = {"kind": "limits", "rule": "user", "match": {"user": "ann"}, "limits": [{"requests": 5, **limit}]}
            return self.command(node, "override", "load", self.rules(json.dumps([plan]), "plans.json"), code=code)

        def override(*words):
            return self.command(node, "override", "set", "--rule", "user", "user=ann", *words, code=1)

        for text in (load(1, per="month"), override("--limit", "5/day")):
            self.assertRegex(text, "rolling_window.*calendar period; write 1d, 1w or 30d")
        for text in (load(1, per="1h", burst=5), override("--limit", "5/1h", "--burst", "5")):
            self.assertRegex(text, "burst.*rolling_window|rolling_window.*burst")
        self.assertEqual(passed([node], 9, user="ann"), 3)

        load(0, per="24h")  # another amount is fine, and keeps the hits
        self.assertEqual(passed([node], 9, user="ann"), 2)

    def test_config_diff_says_that_counts_start_from_zero_and_they_do(self):
        limit = "requests: 3, per: 24h"
        sliding = self.config(rule("user", limit, "algorithm: sliding_window, admission: strict"))
        rolling = self.config(rule("user", limit), name="rolling.yaml")
        for old, new, word in ((sliding, rolling, "to"), (rolling, sliding, "from")):
            done = self.starling("config", "diff", old, new)
            self.assertEqual(done.returncode, 3, done.stderr)
            self.assertIn(
                f"all counts start from zero, because `algorithm` changes {word} `rolling_window`", done.stdout
            )

        node = self.node(1, config=sliding).wait_ready()
        node.hit(3, user="ann")
        os.replace(rolling, sliding)
        node.wait_log("counts are reset, because `algorithm` has changed to `rolling_window`")
        self.assertEqual(passed([node], 9, user="ann"), 3)

    def test_suggest_does_not_promise_that_nobody_is_denied(self):
        learns = rule("user", "requests: 10, per: 1s", ROLLS + ", learning: true")
        node = self.node(1, config=self.config(learns)).wait_ready()

        def suggestion():
            node.check(user="ann")
            text = self.starling("suggest", "--rule", "user", "--server", node.address).stdout
            return "CALLERS DENIED" in text and text

        text = wait_until("a suggestion", suggestion)
        self.assertRegex(text, "CALLERS DENIED AT LEAST +DENIED AT LEAST")
        self.assertIn("a limit that denies nobody may have to be twice as high", text)

    def test_the_guide_runs_as_printed(self):
        with Transcript(self, "docs/windows.md") as guide:
            self.node(1, config=self.rules(guide.block("yaml", "codes"))).wait_ready()
            self.assertRegex(guide.run("curl"), "Retry-After: ([45][0-9]|6[01])")
            guide.run("status")
            guide.run("override set", code=1)


if __name__ == "__main__":
    main()
