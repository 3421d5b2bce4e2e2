#!/usr/bin/env python3
"""Counts of a budget per month outlive every node, whatever kills them and whatever happens to their files.

STARLING_ROUNDS=300 STARLING_SEED=1 tests/integration/test_saved_counts.py Kills runs the drawn test for longer."""

import json
import os
import random
import shutil
import threading
import time

from harness import ClusterCase, main, patience, wait_equal, wait_until

budget = 1_000_000_000
# What was admitted this long before a kill must be there: the nodes below tell and save everything within a tenth of it.
told_within_s = 3.0
fast = {"sync_interval": "20ms", "state_interval": "100ms"}


def long_days():
    """A window of weeks that no test outlives."""
    return max((27, 29, 31), key=lambda days: days * 86_400 - time.time() % (days * 86_400))


class SavedCase(ClusterCase):
    def state_dir(self, number):
        return self.directory / f"state-{number}"

    def month(self, limit=budget):
        return self.one_rule(limit, f"{long_days()}d")

    def saving_node(self, number, **settings):
        return self.node(number, config=settings.pop("config", None) or self.month(), state_dir=self.state_dir(number), max_counters="10000",
                         **{**fast, **settings})

    def wait_saved(self, node):
        """Until everything that was counted before this call is in the file."""
        begin = time.monotonic()

        def is_saved():
            age_ms = node.status()["saved"]["last_ms_ago"]
            return age_ms is not None and time.monotonic() - begin > age_ms / 1000 + 0.5
        wait_until(f"{node.name} to save its counts", is_saved)


class SavedCounts(SavedCase):
    def kill_and_start(self, nodes):
        for node in nodes:
            self.wait_saved(node)
        for node in nodes:
            node.kill()
        for node in nodes:
            node.start()
        self.wait_together(nodes)

    def test_a_cluster_that_was_killed_goes_on_where_it_was(self):
        config = self.month(60)
        nodes = [self.saving_node(number, config=config, neighborhood_host=self.neighborhood(3)) for number in (1, 2, 3)]
        self.wait_together(nodes)
        for node, hits in zip(nodes, (10, 20, 30)):
            node.hit(hits, principal="alice")
        self.wait_totals(nodes, 60, principal="alice")
        self.kill_and_start(nodes)
        self.wait_totals(nodes, 60, principal="alice")
        for node in nodes:
            self.assertEqual(node.check(principal="alice").status, 429, node.name)
            self.assertEqual(node.status()["saved"]["problems"], [])

    def test_overrides_survive_too(self):
        node = self.saving_node(1, config=self.month(5)).wait_ready()
        self.starling("override", "set", "--server", f"http://{node.address}:9090", "--rule", "each", "--limit", "7/1h")
        wait_until("an override", lambda: node.check(principal="alice").headers["X-RateLimit-Limit"] == "7")
        self.wait_saved(node)
        node.kill()
        node.start().wait_ready()
        self.assertEqual(node.check(principal="alice").headers["X-RateLimit-Limit"], "7")

    def test_a_node_that_restarts_every_day_leaves_no_shares_behind(self):
        node = self.saving_node(1).wait_ready()
        for day in range(1, 6):
            node.hit(10, principal="alice")
            self.assertEqual(node.terminate(), 0)
            node.start().wait_ready()
            self.assertEqual(node.total(principal="alice"), 10 * day)
        self.assertLessEqual(len(node.components(principal="alice")), 2)
        # The old file is deleted only when the new one is written.
        wait_equal("the number of saved files", lambda: len(list(self.state_dir(1).iterdir())), 1)

    def test_two_nodes_with_one_volume_count_nothing_twice(self):
        config = self.month()
        shared = {"config": config, "state_dir": self.directory / "shared", "neighborhood_host": self.neighborhood(2), "max_counters": "10000"}
        nodes = [self.node(number, **shared, **fast) for number in (1, 2)]
        self.wait_together(nodes)
        for _ in range(3):
            before = nodes[0].total(principal="alice")
            nodes[0].hit(10, principal="alice")
            nodes[1].hit(5, principal="alice")
            self.wait_totals(nodes, before + 15, principal="alice")
            self.kill_and_start(nodes)
            self.wait_totals(nodes, before + 15, principal="alice")

    def test_copies_that_have_counted_apart_lose_nothing(self):
        first = self.saving_node(1).wait_ready()
        first.hit(1, principal="alice")
        self.assertEqual(first.terminate(), 0)
        shutil.copytree(self.state_dir(1), self.state_dir(2))
        for node in (first.start(), self.saving_node(2)):
            node.wait_ready().hit(10, principal="alice")
            self.assertEqual(node.terminate(), 0)
        shutil.copytree(self.state_dir(2), self.state_dir(1), dirs_exist_ok=True)
        self.assertEqual(first.start().wait_ready().total(principal="alice"), 21)

    def test_a_running_node_takes_in_what_a_stopped_one_has_left(self):
        old = self.saving_node(1).wait_ready()
        old.hit(1, principal="alice")
        self.wait_saved(old)
        new = self.node(2, config=self.month(), state_dir=self.state_dir(1), max_counters="10000", **fast).wait_ready()
        old.hit(5, principal="alice")
        self.assertEqual(old.terminate(), 0)
        self.wait_totals([new], 6, principal="alice")

    def test_a_file_that_has_grown_since_it_was_read_stays(self):
        old = self.saving_node(1).wait_ready()
        self.wait_saved(old)
        new = self.node(2, config=self.month(), state_dir=self.state_dir(1), max_counters="10000", state_interval="60s").wait_ready()
        old.hit(5, principal="alice")
        self.assertEqual([old.terminate(), new.terminate()], [0, 0])
        self.assertEqual(new.start().wait_ready().total(principal="alice"), 5)

    def test_unfinished_files_are_read_and_removed(self):
        node = self.saving_node(1).wait_ready()
        node.hit(5, principal="alice")
        self.assertEqual(node.terminate(), 0)
        folder = self.state_dir(1)
        next(folder.iterdir()).rename(folder / "killed.counts.new")
        (folder / "empty.counts.new").touch()
        os.utime(folder / "empty.counts.new", (0, 0))
        self.assertEqual(node.start().wait_ready().total(principal="alice"), 5)
        wait_equal("unfinished files", lambda: list(folder.glob("*.new")), [])
        self.assertEqual(node.status()["saved"]["problems"], [])

    def test_problems_are_told_and_the_node_works(self):
        folder = self.state_dir(1)
        folder.mkdir()
        (folder / "notes.counts").write_text("not a file of counts\n", encoding="utf-8")
        node = self.saving_node(1).wait_ready()
        node.hit(3, principal="alice")
        self.assertIn("expected counts that this version can read", node.status()["saved"]["problems"][0])
        self.assertTrue((folder / "notes.counts").exists())
        self.wait_saved(node)
        shutil.rmtree(folder)
        wait_until("the failed write", lambda: node.status()["saved"]["error"])
        self.assertIn("counts_not_saved", [item["code"] for item in node.status()["advice_items"]])
        folder.mkdir()
        wait_equal("the error", lambda: node.status()["saved"]["error"], None)
        node.hit(3, principal="alice")


class Damage(SavedCase):
    def setUp(self):
        super().setUp()
        self.config = self.rules('rules: [{name: each, match: {principal: "*"}, limits: [{requests: 9, per: year}]}]')
        self.first = self.saving_node(1, config=self.config).wait_ready()
        for number in range(100):
            self.first.check(principal=str(number))
        self.assertEqual(self.first.terminate(), 0)
        self.path, = self.state_dir(1).iterdir()

    def bill(self, node):
        bill = json.loads(node.get("/v1/usage").body)
        return sum(row["used"] for row in bill["rows"]), [gap["code"] for gap in bill["incomplete"]]

    def pair(self, **settings):
        nodes = [self.saving_node(number, config=self.config, neighborhood_host=self.neighborhood(2), **settings) for number in (1, 2)]
        self.wait_together(nodes)
        return nodes

    def wait_bills(self, nodes, *bill):
        wait_equal("the bills", lambda: [self.bill(node) for node in nodes], [bill] * len(nodes))

    def test_all_nodes_tell_of_a_damaged_file_until_it_is_removed(self):
        content = bytearray(self.path.read_bytes())
        content[20] ^= 1  # the length of the first record
        self.path.write_bytes(content)
        aside = self.path.with_suffix(".counts.damaged")
        nodes = self.pair()
        self.wait_bills(nodes, 100, ["damaged_file"])
        wait_until("the file to be set aside", aside.exists)
        self.assertEqual([node.terminate() for node in nodes], [0, 0])
        nodes = self.pair()
        self.wait_bills(nodes, 100, ["damaged_file"])
        doctor = self.starling("doctor", "--server", nodes[0].address)
        self.assertNotEqual(doctor.returncode, 0)
        self.assertIn("*.damaged", doctor.stdout)
        self.assertEqual(aside.read_bytes(), content)
        aside.unlink()
        self.wait_bills(nodes, 100, [])

    def test_all_nodes_tell_of_a_file_of_another_cluster_until_it_is_removed(self):
        nodes = self.pair(cluster="other")
        self.wait_bills(nodes, 0, ["unread_file"])
        self.path.unlink()
        self.wait_bills(nodes, 0, [])

    def test_a_torn_last_record_raises_no_alarm(self):
        self.path.write_bytes(self.path.read_bytes()[:-5])
        self.assertEqual(self.first.start().wait_ready().status()["saved"]["problems"], [])
        self.assertEqual(self.bill(self.first), (100, []))
        wait_equal("the torn file", lambda: list(self.state_dir(1).glob(self.path.name + "*")), [])

    def test_a_thousand_files_with_one_wrong_bit_are_kept_and_told(self):
        """The unit tests of the reader show which records a wrong bit costs."""
        seed = int(os.environ.get("STARLING_SEED") or random.randrange(1 << 32))
        draw, intact, folder = random.Random(seed), self.path.read_bytes(), self.state_dir(1)
        places = range(len(intact))
        for _ in range(10):  # a node lists 100 files
            for path in list(folder.iterdir()):
                path.unlink()
            written = {}
            for number in range(100):
                content = written[f"{number}.counts.damaged"] = bytearray(intact)
                content[draw.choice(draw.choice((places[:26], places, places, places[-300:])))] ^= 1 << draw.randrange(8)
                (folder / f"{number}.counts").write_bytes(content)
            self.assertEqual(len(self.first.start().wait_ready().status()["saved"]["problems"]), 100, f"seed {seed}")
            self.assertEqual(self.bill(self.first), (100, ["damaged_file"]), f"seed {seed}")
            self.assertEqual(self.first.terminate(), 0)
            self.assertTrue({path.name: path.read_bytes() for path in folder.glob("*.damaged")} == written, f"seed {seed}")


class Kills(SavedCase):
    """Every node is killed at a drawn moment while requests come, again and again."""

    def test_no_hit_is_lost_or_counted_twice(self):
        seed = int(os.environ.get("STARLING_SEED") or random.randrange(1 << 32))
        draw = random.Random(seed)
        rounds = int(os.environ.get("STARLING_ROUNDS", "6"))
        count = int(os.environ.get("STARLING_NODES") or draw.choice((1, 3)))
        with self.subTest(seed=seed, nodes=count):
            config = self.month()
            around = {"neighborhood_host": self.neighborhood(count)} if count > 1 else {}
            nodes = [self.saving_node(number, config=config, **around) for number in range(1, count + 1)]
            total = 0
            for _ in range(rounds):
                for node in nodes:
                    node.wait_ready()
                calls = self.ask(nodes, draw.uniform(0.2, 4.5))
                asked = [at for each in calls for at in each.asked]
                answered = [at for each in calls for at in each.answered]
                told = [at for at in answered if at < max(answered) - told_within_s * patience()]
                least, most = total + len(told), total + len(asked)
                if draw.random() < 0.3 and self.damage(draw) and count == 1:
                    least = 0  # no other node has the same counts
                for node in nodes:
                    node.start()
                for node in nodes:
                    node.wait_ready()
                wait_until("equal counts", lambda: len({node.total(principal="alice") for node in nodes}) == 1)
                total = nodes[0].total(principal="alice")
                self.assertGreaterEqual(total, least, "hits are lost")
                self.assertLessEqual(total, most, "hits are counted twice")

    def ask(self, nodes, seconds):
        """Requests to all nodes until they are killed."""
        callers = [Caller(node) for node in nodes]
        for caller in callers:
            caller.start()
        time.sleep(seconds)
        for node in nodes:
            node.kill()
        for caller in callers:
            caller.join()
        return callers

    def damage(self, draw):
        """Cuts off or changes a part of one file."""
        files = sorted(self.state_dir(1).glob("*.counts"))
        if not files:
            return False
        path = draw.choice(files)
        content = bytearray(path.read_bytes())
        if draw.random() < 0.5:
            content = content[:draw.randrange(len(content))]
        else:
            content[draw.randrange(len(content))] ^= 1 << draw.randrange(8)
        path.write_bytes(content)
        return True


class Caller(threading.Thread):
    def __init__(self, node):
        super().__init__()
        self.node, self.asked, self.answered = node, [], []

    def run(self):
        try:
            with self.node.session() as session:
                while True:
                    self.asked.append(time.monotonic())
                    if session.check(principal="alice").status == 200:
                        self.answered.append(time.monotonic())
                    time.sleep(0.002)
        except (OSError, AssertionError, ValueError, EOFError):
            pass  # the node was killed


if __name__ == "__main__":
    main()
