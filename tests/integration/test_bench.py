#!/usr/bin/env python3
"""What scripts/bench makes of figures that were recorded, how it refuses, and whether its cheap steps work at all.

Never how long anything takes: the machine does other things while tests run.
"""

import contextlib  # noqa: I001 (harness puts bench on the path)
import importlib.machinery
import importlib.util
import io
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

from harness import binary, main, patience, shared  # noqa: F401
from bench import book, cluster, core, crowd, figures, front_step, idle, latency, logins, memory, steps
from bench import head_starts, queues, slots, windows
from bench.nodes import Nodes
from bench.processes import BenchError

tree = pathlib.Path(__file__).resolve().parents[2]
known = {"version": "0.10.0", "flags": "-O2", "machine": "a machine, 2 cores", "measured": "2026-01-03 04:05 UTC", "idle_pct": 99}


def bench(*arguments, environment=None):
    return subprocess.run([sys.executable, tree / "scripts/bench", *map(str, arguments)], stdin=subprocess.DEVNULL, capture_output=True,
                          text=True, cwd="/", env=environment, timeout=100 * patience(), check=False)


def script():
    """scripts/bench as a module, to be called with parts of it replaced."""
    loader = importlib.machinery.SourceFileLoader("bench_script", str(tree / "scripts/bench"))
    module = importlib.util.module_from_spec(importlib.util.spec_from_loader("bench_script", loader))
    loader.exec_module(module)
    return module


def run_of(name, repetition=0, real=0.0, cpu=0.0, unit="ns", **counters):
    """One line of google-benchmark's JSON."""
    return {"name": name, "run_name": name, "run_type": "iteration", "family_index": 0, "per_family_instance_index": 0, "repetitions": 3,
            "repetition_index": repetition, "threads": 1, "iterations": 100, "real_time": real, "cpu_time": cpu, "time_unit": unit, **counters}


class Figures(unittest.TestCase):
    def test_a_goal_is_met_up_to_its_edge_by_the_median(self):
        self.assertTrue(figures.figure("x", "ns", [200, 150, 10], at_most=150)["met"])
        self.assertFalse(figures.figure("x", "ns", [200, 150.1, 10], at_most=150)["met"])
        self.assertTrue(figures.figure("x", "M/s", [9, 10, 11], at_least=10)["met"])
        self.assertIsNone(figures.figure("x", "ns", [1])["met"])

    def test_ratios_are_taken_round_by_round_and_judged_by_their_median(self):
        made = figures.figure("x", "ns", [10, 100, 30], other="y", other_values=[10, 20, 10], ratio_at_most=3)
        self.assertEqual((made["ratio"], made["met"]), ({"median": 3, "least": 1, "most": 5}, True))
        self.assertFalse(figures.figure("x", "ns", [10, 100, 31], other="y", other_values=[10, 20, 10], ratio_at_most=3)["met"])

    def test_other_rounds_than_the_others_make_one_ratio_of_the_medians(self):
        made = figures.figure("x", "B", [300, 100, 200], other="y", other_values=[100])
        self.assertEqual(made["ratio"], {"median": 2, "least": 2, "most": 2})

    def test_of_two_goals_both_must_be_met(self):
        made = figures.figure("x", "ns", [100], at_most=150, other="y", other_values=[10], ratio_at_most=2.5)
        self.assertFalse(made["met"])
        self.assertEqual(figures.goal(made), "<= 150 ns, <= 2.50x")
        self.assertEqual(list(figures.missed([made])), ["goal missed: x: expected <= 150 ns, <= 2.50x, found 100 ns, 10 times y"])

    def test_quantiles_are_values_that_were_there(self):
        values = list(range(1, 1001))
        self.assertEqual([figures.quantile(values, share) for share in (0, 0.5, 0.99, 0.999, 1)], [1, 500, 990, 999, 1000])
        self.assertEqual(figures.quantile([7], 0.99), 7)

    def test_a_table_tells_goal_spread_and_verdict(self):
        text = figures.table([figures.figure("x", "ms", [1, 2, 3], at_most=1.5), figures.figure("y", "B", [1234567])])
        self.assertIn("| x | <= 1.50 ms | 2 ms (1-3) |  |  | **missed** |", text)
        self.assertIn("| y |  | 1,234,567 B |  |  |  |", text)


class Core(unittest.TestCase):
    """What google-benchmark says, to figures."""

    def test_names_lose_what_google_benchmark_puts_behind_them(self):
        self.assertEqual(core.clean("join/delta / 10k_counters/iterations:150/manual_time"), "join/delta/10k_counters")
        self.assertEqual(core.clean("decide/known/1000/repeats:5"), "decide/known/1000")

    def test_repetitions_are_kept_apart_and_aggregates_left_out(self):
        said = [run_of("a/manual_time", 0, real=2, cpu=99, unit="us", items_per_second=4e6), run_of("a/manual_time", 1, real=3, cpu=99, unit="us"),
                run_of("a/manual_time", real=7) | {"run_type": "aggregate"}, run_of("b", cpu=5, real=99, median_ns=4)]
        self.assertEqual(core.slim({"benchmarks": said}), {"a": {"ns": [2000, 3000], "items_per_second": [4e6]},
                                                           "b": {"ns": [5], "median_ns": [4]}})

    def test_a_benchmark_that_failed_is_an_error(self):
        with self.assertRaisesRegex(BenchError, "to measure, found: no room"):
            core.slim({"benchmarks": [run_of("a") | {"error_occurred": True, "error_message": "no room"}]})

    def raw(self, quick):
        return {"quick": quick, "repetitions": 3, "found": {
            "decide/known/1000": {"median_ns": [40, 50, 45], "absl_ns": [10, 10, 10]},
            "decide/known/10000": {"median_ns": [55, 50, 70], "absl_ns": [20, 20, 20]},
            "decide/known/1000000": {"median_ns": [140, 149, 200], "absl_ns": [50, 60, 100]}}}

    def test_figures_are_judged_and_growth_is_told_from_small_to_large(self):
        found = core.summarize(self.raw(quick=True))
        self.assertEqual([(made["median"], made["ratio"]["median"], made["met"]) for made in found["figures"]],
                         [(149, 149 / 60, True), (55, 2.75, True)])
        line = found["growth"][0]["lines"][0]
        self.assertEqual([(point["at"], point["median"]) for point in line["points"]], [(1000, 45), (10000, 55), (1000000, 149)])
        self.assertIn("| 1,000 | 10,000 | 1,000,000 | growth |", found["text"])
        self.assertIn("| a decision | 45 (40-50) | 55 (50-70) | 149 (140-200) | 3.31x |", found["text"])

    def test_a_figure_that_no_program_tells_any_more_is_missed(self):
        with self.assertRaisesRegex(BenchError, "expected median_ns of decide/new/1000000"):
            core.summarize(self.raw(quick=False))


class Steps(unittest.TestCase):
    def test_a_count_delay_that_does_not_end_is_an_error(self):
        with mock.patch.object(latency, "run_s_max", 0.1), self.assertRaisesRegex(BenchError, "count_delay to end within 0.1 s"):
            latency._run(["sleep", 600])

    def test_latency_judges_quantiles_of_each_round(self):
        def samples(*most):
            return {"lost": 0, "samples": [{"most_us": us, "least_us": us / 2, "peek_us": 60, "answer_us": 100} for us in most]}
        raw = {"rate": 100, "idle": [samples(*[1000] * 99, 9000), samples(*[1400] * 97, 4000, 4000, 4000)], "loaded": [samples(5000), samples(6000)]}
        found = latency.summarize(raw)["figures"]
        self.assertEqual([made["median"] for made in found], [1.2, 2.5, 5.5, 5.5])
        self.assertEqual([made["met"] for made in found], [True, True, None, None])

    def test_a_round_of_latency_that_lost_everything_is_an_error(self):
        one = {"lost": 0, "samples": [{"most_us": 1, "least_us": 1, "peek_us": 1, "answer_us": 1}]}
        with self.assertRaisesRegex(BenchError, "nodes loaded, found all 7 samples of a round lost"):
            latency.summarize({"rate": 1, "idle": [one], "loaded": [one, {"lost": 7, "samples": []}]})

    def test_the_front_ends_are_judged_by_the_worse_of_rate_and_cpu_time(self):
        rounds = {"http": [{"rate": 95, "cpu_us": 10.0, "busy": 1}], "bare-http": [{"rate": 100, "cpu_us": 8.0, "busy": 1}]}
        made, = front_step.summarize({"settings": front_step.defaults, "machine": "a machine", "rounds": rounds})["figures"]
        self.assertEqual((made["median"], made["met"], made["other"]), (80, False, "= 100 %: bare llhttp and libuv"))

    def test_a_default_or_strict_burst_above_or_below_its_limit_misses_the_goal(self):
        case = {"nodes": 3, "limit": 5, "requests": 60, "passed": {"default": [5, 5, 8], "optimistic": [6, 9, 15], "strict": [4, 5, 6]}}
        found = steps.modules["parallel"].summarize([case])
        self.assertIn("| 3 | 5 | 60 | 6.0 (5-8) | 10.0 (6-15) | 5.0 (4-6) |", found["text"])
        self.assertEqual([(made["median"], made["met"]) for made in found["figures"]], [(1, False), (2, False)])

    def test_beside_a_release_a_wait_misses_its_goal_only_beyond_the_noise(self):
        def met(ours, released):
            runs = {name: [{"alone": {"p99": each}} for each in waits] for name, waits in (("ours", ours), ("released", released))}
            found = steps.modules["looking"].summarize({"released": "0.10.0", "cases": {"100,000 monthly": runs}})
            return [made["met"] for made in found["figures"]]

        self.assertEqual(met([2.0, 2.2, 2.3], [1.9, 2.0, 2.1]), [True])
        self.assertEqual(met([0.7, 0.8, 0.8], [0.3, 0.4, 0.4]), [False])
        self.assertEqual(met([0.5], [0.4]), [None])

    def test_a_late_answer_is_in_no_span_that_ends_before_it(self):
        passed = [windows.Answer(200, *times) for times in ((0, 0.1), (1, 1.1), (5.9, 7.1))]
        self.assertEqual(windows.most_in_a_span(passed), 2)
        self.assertEqual(windows.most_in_a_span([*passed, windows.Answer(200, 5.8, 5.9)]), 3)

    def test_an_honest_caller_reaches_the_limit_and_never_exceeds_it(self):
        spans = [windows.most_in_a_span([windows.Answer(200, at, at) for at in windows.honest_moments(seed, 72)]) for seed in range(24)]
        self.assertEqual(max(spans), windows.limit)

    def test_one_round_above_a_rolling_limit_misses_the_goal(self):
        found = windows.summarize([window_round(20), window_round(21), window_round(20)])
        self.assertEqual([made["met"] for made in found["figures"]], [False, True, True, None])

    def test_a_tenth_call_raises_the_peak_and_not_the_busy_share(self):
        changes = [(0.0, 1)] * 10 + [(3.0, -1)] * 10 + [(9.0, 1)]
        self.assertEqual(slots.occupancy(changes, 9, 2, 6), (10, 25))

    def test_a_user_that_a_queue_denies_misses_the_goal_for_waits(self):
        for served, is_met in ((90, True), (89, False)):
            self.assertEqual([made["met"] for made in queues.summarize(queue_results(served))["figures"]], [True, is_met, True])

    def test_a_head_start_is_judged_against_haproxy_and_one_bad_round_shows(self):
        def missed(*rounds):
            summary = queues.summarize({"head_start": head_start_results(*rounds)})
            return [made["what"].removeprefix("head start: ") for made in summary["figures"] if not made["met"]]

        self.assertEqual(missed({"waits_s": [0.75, 0.75, 3], "busy_pct": 95}), [])
        self.assertEqual(missed({"waits_s": [0.76] * 3}), ["median wait of a user"])
        self.assertEqual(missed({"waits_s": [0.5, 0.5, 3.1], "busy_pct": 94}), ["longest wait of a user", "slots busy"])
        self.assertEqual(missed({}, {"waits_s": [0.5] * 2}, {"peak": 5}), ["users not served", "most calls at once"])

    def test_a_cluster_is_judged_against_the_rival_and_the_baseline(self):
        def rounds(cpu):
            return [{case: {"cpu": cpu, "packets": 1, "bytes": 1, "unconfirmed": 0.25, "rate": 1, "memory": 1}
                     for case in (*cluster.cases, "idle", "end")}]
        results = {"nodes": rounds(70), cluster.strict.rival: rounds(100)}
        found = cluster.summarize({"seconds": 4, "sizes": {"3": results | {cluster.baseline: rounds(60)}, "30": results}})
        met = {made["what"]: made["met"] for made in found["figures"]}
        self.assertEqual([met[f"30 nodes, {case}: CPU"] for case in (cluster.zipf, cluster.zipf_strict, cluster.bucket, cluster.login)],
                         [False, True, True, None])
        self.assertIs(met[f"3 nodes, {cluster.zipf_strict}: CPU beside the baseline"], False)
        self.assertIn("| <= 1x | 70 us | the baseline: 60 us | 1.17 | **missed** |", found["text"])
        self.assertIn("| Zipf, 60/1m | 25 | 25 |", found["text"].partition("passed unconfirmed")[2])

    def test_a_cluster_meets_each_goal_up_to_its_bound(self):
        def is_met(what, cost):
            raw = cluster_results(1000)
            for results in raw["sizes"].values():
                for each in results[cluster.strict.rival][0].values():
                    each["packets"] = 100
                for each in results["nodes"][0].values():
                    each["cpu"] = each["packets"] = cost
                results[cluster.baseline] = results[cluster.strict.rival]
            return {made["what"]: made["met"] for made in cluster.summarize(raw)["figures"]}[what]

        for what, percent in (("3 nodes, Zipf, 60/1m: CPU", 25), ("10 nodes, Zipf, 60/1m: CPU", 40), ("30 nodes, Zipf, 60/1m: CPU", 60),
                              ("30 nodes, all new, 5/1m, strict: CPU beside the baseline", 60),
                              ("10 nodes, Zipf, logins: CPU beside the baseline", 80),
                              ("3 nodes, Zipf, logins: CPU beside the baseline", 100),
                              ("10 nodes, Zipf, 10/1s, burst 20: CPU beside the baseline", 200),
                              ("3 nodes, all new, 5/1m: CPU beside the baseline", 250),
                              ("30 nodes, Zipf, 10/1s, burst 20: packets beside the baseline", 300)):
            self.assertEqual([is_met(what, percent), is_met(what, percent + 1)], [True, False], what)

    def test_idle_takes_the_middle_node_and_tells_the_busiest(self):
        raw = {"peers": 2, "seconds": 10, "rounds": [{"alone": 0.001, "shares": [0.002, 0.011, 0.05], "alive": 3, "packets": [5.0], "resident_bytes": [2**20]}]}
        found = idle.summarize(raw)["figures"]
        self.assertEqual([(made["median"], made["met"]) for made in found], [(1.0999999999999999, False), (5.0, None)])

    def test_idle_divides_a_nodes_packets_by_the_time_between_its_own_two_answers(self):
        class Clock:
            now = 100.0

            def monotonic(self):
                return self.now

            def sleep(self, seconds):
                self.now += seconds

        clock = Clock()

        class IdleNode:
            """Sends 7 packets/s; to be asked takes half a second."""

            def metrics(self):
                clock.sleep(0.5)
                return {'starling_gossip_packets_total{direction="sent",kind="delta"}': 7 * clock.now,
                        'starling_gossip_packets_total{direction="received",kind="delta"}': 1e6}

            def cpu_s(self):
                return 0.01 * clock.now

            def alive_count(self):
                return 3

            def resident_bytes(self):
                return 1

        with mock.patch.object(idle, "time", clock):
            found = idle._round(IdleNode(), [IdleNode() for _ in range(3)], 1.0)
        for each in found["packets"]:
            self.assertAlmostEqual(each, 7)
        for each in found["shares"]:
            self.assertAlmostEqual(each, 0.01)

    def test_memory_is_what_a_full_node_has_beyond_an_empty_one(self):
        def steps_of(*totals):
            return [{"counters": 500 * (at + 1), "bytes": total, "rss_bytes": 150_000} for at, total in enumerate(totals)]
        raw = {"counters": 1000, "nodes": {"empty_bytes": [1, 2, 3], "steps": steps_of([1, 2, 3], [90_000, 96_000, 120_000])},
               "redis": {"version": "7", "steps": steps_of(50_000, 100_000)}}
        found = memory.summarize(raw)["figures"][0]
        self.assertEqual((found["median"], found["met"], found["ratio"]["median"]), (96, True, 0.96))


class Asking(unittest.TestCase):
    answers = b"HTTP/1.1 200 OK\r\nX: 1\r\n\r\nHTTP/1.1 429 Too Many Requests\r\nX: 2\r\n\r\nHTTP/1.1 200 OK\r\n\r\n"

    def counted(self, reads):
        heads, denied, rest = 0, 0, b""
        for read in reads:
            more, refused, rest = crowd.statuses(rest + read)
            heads, denied = heads + more, denied + refused
        return heads, denied

    def test_status_lines_are_counted_once_wherever_reads_end(self):
        size = len(self.answers)
        for first in range(size + 1):
            for second in range(first, size + 1):
                reads = self.answers[:first], self.answers[first:second], self.answers[second:]
                self.assertEqual(self.counted(reads), (3, 1), reads)
        self.assertEqual(self.counted(self.answers[at:at + 1] for at in range(size)), (3, 1))


def cluster_results(rate):
    """The nodes take 70 us for a check, and the rival 100."""
    cases, sizes = (cluster.low_rate_cases, cluster.low_rate_sizes) if rate == 400 else ((*cluster.cases, "idle"), cluster.cluster_sizes)

    def rounds(cpu):
        return [{case: {"cpu": cpu, "packets": 1, "bytes": 2, "unconfirmed": 0, "rate": rate, "memory": 3} for case in (*cases, "end")}]
    return {"seconds": 4, "rate": rate, "sizes": {size: {"nodes": rounds(70), cluster.strict.rival: rounds(100)} for size in sizes}}


def plan_waits(wait_ms):
    return dict.fromkeys(("alone", "reload", "plans", "bans"), wait_ms)


def window_round(most):
    found = {"most": most, "most_with_unsent": 22, "honest_lost_pct": 1, "steady_pct": 99, "errors": 0}
    return {"nginx": dict.fromkeys(windows.algorithms, found)}


def queue_results(served):
    found = {"users": 90, "waits_s": [5] * served, "busy_pct": 99, "peak": 9}
    return {"seconds": 90, "cases": {"3 nodes": [{"two retries": found, "`queue`, module": found}]}}


def head_start_results(*rounds):
    """Each round says how ours differs from that of HAProxy."""
    found = {"users": 3, "waits_s": [0.5] * 3, "busy_pct": 99, "peak": 4}
    return {"seconds": 120, "rounds": {head_starts.ours: [found | each for each in rounds], head_starts.reference: [found] * len(rounds)}}


def published_results():
    """Raw results for each run that is published, by the name under which a run keeps them."""
    shapes = {"50 x 1": 1000, "10 x 10": 2000}
    sample = {"lost": 0, "samples": [{"most_us": 7000, "least_us": 1, "peek_us": 1, "answer_us": 1}]}
    served = [{"rate": 1000, "cpu_us": 8.0, "busy": 1}]
    asking = {"cpu_us": [30], "node_us": [3], "passed": [5]}
    waits = {name: {"p99": 7, "cores": 1, "seconds": 1} for name in ("start", *steps.modules["looking"].situations)}
    return {
        "rivals": {name: [shapes | {"p99": 7}] for name in ("node", "with headers", "bucket", "ratelimit + Redis", "throttlecrab")},
        "frontends": {"settings": front_step.defaults, "machine": "", "rounds": dict.fromkeys(("http", "grpc", "redis"), served)},
        "tls": {f"{name} {scheme} {streams}": served for name in ("node", "nghttpd") for scheme in ("http", "https") for streams in (1, 10)},
        "latency": {"rate": 1, "idle": [sample], "loaded": [sample]},
        "memory": {"counters": 10, "nodes": {"empty_bytes": [1, 2**20, 2**21], "steps": [{"counters": 10, "bytes": [70]}]},
                   "redis": {"version": "7", "steps": [{"counters": 10, "bytes": 80, "rss_bytes": 90}]}},
        "idle": {"peers": 100, "seconds": 10, "rounds": [{"alone": 0.25, "shares": [0.5], "alive": 101, "packets": [5.0], "resident_bytes": [1]}]},
        "cluster": cluster_results(1000),
        "cluster-rate-400": cluster_results(400),
        "strict": {case: {"default": [1], "strict": [1], "optimistic": [2], cluster.strict.rival: [3]} for case in cluster.strict.limits},
        "parallel": [{"nodes": 3, "limit": 5, "requests": 60, "passed": {"default": [5], "optimistic": [6], "strict": [5]}}],
        "gateways": {"nginx 1.22": {"no limit": {"cpu_us": [20]}, "module": asking, "module, Unix socket": asking}},
        "looking": {"released": None, "cases": {"100,000 plain": {"ours": [waits]}},
                    "plans": {"plans": 100_000, "bans": 1000, "runs": {"ours": [plan_waits(7)]}}},
        "windows": [window_round(20)],
        "queue": queue_results(90) | {"head_start": head_start_results({})},
    }


class Page(unittest.TestCase):
    """`--write`, on a copy of the pages and with a build folder that has the results of only one run."""

    def setUp(self):
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.old = self.pages(tree)
        self.module = script()
        self.module.tree = self.top
        self.enterContext(mock.patch.object(self.module, "idle_share", return_value=0.4))

    def pages(self, top):
        return "".join((top / path).read_text(encoding="utf-8") for path in book.page_paths)

    def copy_pages(self):
        for path in book.page_paths:
            (self.top / path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(tree / path, self.top / path)

    def main(self, *arguments):
        """Returns the exit code, the complaint and the text of both pages."""
        self.copy_pages()
        complaint = io.StringIO()
        with contextlib.redirect_stdout(io.StringIO()), contextlib.redirect_stderr(complaint):
            code = self.module.main([*arguments, "--build-dir", str(self.top)])
        return code, complaint.getvalue(), self.pages(self.top)

    def keep(self, name, about):
        (self.top / "bench").mkdir(exist_ok=True)
        (self.top / f"bench/{name}.json").write_text(json.dumps({"about": about, "raw": published_results()[name]}), encoding="utf-8")

    def write(self, name, *more, about=known):
        self.keep(name, about)
        return self.main(*name.replace("-rate-", " --rate ").split(), "--again", "--write", *more)

    def conditions(self, text):
        items = re.findall(r"(?m)^- The figures of (.*?) are from (.*)", text)
        return {step: stated for names, stated in items for step in re.findall(r"`(.*?)`", names)}

    def test_the_page_names_version_and_machine_of_each_step_and_no_commit(self):
        stated = self.conditions(self.old)
        self.assertEqual(set(stated) - {"looking --only plans", "queue --only head-start"}, {*steps.published, "cluster --rate 400"})
        for text in stated.values():
            self.assertRegex(text, r"Starling \d+\.\d+\.\d+.* The machine was ")
        self.assertNotRegex(self.old, r"\b[0-9a-f]{10}\b")

    def test_a_step_changes_its_own_figures_and_conditions_and_no_others(self):
        def parts(text, step):
            """Those of the step, and those of the others."""
            found = dict(re.findall(r"(?s)<!-- begin: scripts/bench (.*?) -->\n(.*?)<!-- end", text))
            del found["conditions"]
            named = [(row.split("`")[-2], row) for row in found.pop("node").splitlines()[2:]]
            named += [(name.partition(",")[0], lines) for name, lines in found.items()]
            return [lines for name, lines in named if name == step], [each for each in named if each[0] != step]

        for name in published_results():
            with self.subTest(name):
                step = name.replace("-rate-", " --rate ")
                if name == "frontends":  # it has no --again
                    self.copy_pages()
                    book.write(self.top, name, known, front_step.summarize(published_results()[name]))
                    new = self.pages(self.top)
                else:
                    code, complaint, new = self.write(name)
                    self.assertEqual(code, 0, complaint)
                (own, others), (old_own, old_others) = parts(new, step), parts(self.old, step)
                self.assertEqual(others, old_others)
                for lines, old_lines in zip(own, old_own, strict=True):
                    self.assertNotEqual(lines, old_lines)
                    self.assertEqual(lines.split("|")[1], old_lines.split("|")[1])
                stated = "Starling 0.10.0, built with `-O2`. The machine was a machine, 2 cores."
                kept = {other: text for other, text in self.conditions(self.old).items() if not other.startswith(f"{step} --only")}
                self.assertEqual(self.conditions(new), kept | {step: stated})

    def test_the_figures_reach_their_cells(self):
        for name, row in (("idle", "100 peers uses | 50 % | alone: 25 % | `idle` |"),
                          ("rivals", "50 connections | 1,000 /s | ratelimit + Redis: 1,000 /s<br>throttlecrab: 1,000 /s | `rivals` |"),
                          ("cluster", "| CPU without checks, % of a core | 0.007; 0.010 |"),
                          ("cluster-rate-400", "| Zipf, 60/1m | 0.700 | 0.700 | 0.700 |\n| Zipf, logins | 0.700 | 0.700 | 0.700 |\n"),
                          ("gateways", "| nginx 1.22 | module | 30 | 1.50 | 3 | 5 |\n<!-- end")):
            self.assertIn(row, self.write(name)[2])

    def test_a_busy_machine_is_refused_before_anything_is_measured(self):
        with mock.patch.object(self.module.steps, "check"):
            for arguments in (("idle", "--write"), ("all",)):
                code, complaint, page = self.main(*arguments)
                self.assertEqual((code, page), (1, self.old))
                self.assertIn("found that others use 60% of it", complaint)

    def test_an_earlier_run_on_a_busy_machine_is_not_written(self):
        code, complaint, page = self.write("idle", about=known | {"idle_pct": 10})
        self.assertEqual((code, page), (1, self.old))
        self.assertIn("others use 90% of it", complaint)

    def test_a_run_without_a_version_is_refused(self):
        code, complaint, page = self.write("idle", about=known | {"version": None})
        self.assertEqual((code, page), (1, self.old))
        self.assertIn("expected the measured version", complaint)


class Book(unittest.TestCase):
    def test_a_part_is_put_between_its_marks_and_nothing_else_changes(self):
        page = "a\n<!-- begin: scripts/bench idle -->\n{}\n<!-- end: scripts/bench idle -->\nz\n"
        self.assertEqual(book.with_part(page.format("old"), "idle", "new\n"), page.format("new"))
        with self.assertRaisesRegex(BenchError, "add the two lines"):
            book.with_part(page, "core", "new\n")

    def test_a_page_that_cannot_be_written_whole_stays_as_it_was(self):
        with tempfile.TemporaryDirectory() as folder:
            page = pathlib.Path(folder) / "page.md"
            page.write_text("old", encoding="ascii")
            page.chmod(0o640)
            with self.assertRaises(UnicodeEncodeError):
                book.replace(page, "\ud800")
            self.assertEqual(page.read_text(encoding="ascii"), "old")
            book.replace(page, "new")
            self.assertEqual((os.listdir(folder), page.stat().st_mode & 0o777), (["page.md"], 0o640))

    def test_equal_conditions_are_stated_once(self):
        old = "- The figures of `a` are from Y.\n- The figures of `b` and `c` are from X."
        self.assertEqual(book.with_conditions(old, "a", "X."), "- The figures of `b`, `c` and `a` are from X.")
        with self.assertRaisesRegex(BenchError, "found 'a remark'"):
            book.with_conditions("a remark", "a", "X.")

    def test_a_whole_step_replaces_the_conditions_of_its_parts_and_a_part_only_its_own(self):
        both = book.with_conditions("- The figures of `a` are from X.", "a --only b", "Y.")
        self.assertEqual(both, "- The figures of `a --only b` are from Y.\n- The figures of `a` are from X.")
        self.assertEqual(book.with_conditions(both, "a", "Z."), "- The figures of `a` are from Z.")

    def test_the_version_is_that_of_the_measured_program(self):
        said = subprocess.run([binary(), "version", "-o", "json"], capture_output=True, text=True, check=True)
        self.assertEqual(book.about(build_dir(), 1)["version"], json.loads(said.stdout)["version"])

    def test_the_flags_are_those_that_the_compiler_got_for_the_program(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.assertIsNone(book.build_flags(folder))
        commands = ["c++ -O0 -o tests/a.o", "c++ -Wall -O2 -D_GLIBCXX_ASSERTIONS -fsanitize=address -o src/app/a.o"]
        (folder / "compile_commands.json").write_text(json.dumps([{"command": each} for each in commands], indent=2), encoding="ascii")
        self.assertEqual(book.build_flags(folder), "-O2 -D_GLIBCXX_ASSERTIONS -fsanitize=address")

    def test_a_report_says_what_it_is_about(self):
        self.assertIn("2026-01-03 04:05 UTC: Starling 0.10.0, built with `-O2`.", book.part("idle", known, "text"))

    def test_the_headline_has_what_has_a_goal(self):
        made = [figures.figure("x", "ns", [1], at_most=2), figures.figure("y", "ns", [3], at_most=2), figures.figure("z", "ns", [1])]
        text = book.headline([known, known, known | {"version": "0.9.0"}], made)
        self.assertIn("1 of 2 goals met.", text)
        self.assertEqual(re.findall(r"0\.\d+\.0", text), ["0.10.0", "0.9.0"])
        self.assertNotIn("| z |", text)

    def test_prose_is_broken_anew_and_tables_are_not(self):
        wide = "| " + "x" * 200 + " |\n|---|"
        text = book.flow("one\ntwo " + "word " * 40 + f"\n\n\n{wide}\n\n- a\n- b\n")
        self.assertTrue(text.startswith("one two word "))
        self.assertIn(f"\n\n{wide}\n\n- a\n- b\n", text)
        self.assertLessEqual(max(len(line) for line in text.splitlines() if not line.startswith("|")), book.columns_max)


class Refuses(unittest.TestCase):
    def test_what_is_missing_is_named_with_its_package_before_anything_is_measured(self):
        result = bench("memory", "--quick", "--build-dir", build_dir(), environment={**os.environ, "PATH": "/nowhere"})
        self.assertEqual((result.returncode, result.stdout), (1, ""), result.stderr)
        self.assertIn("expected redis-server, found none; apt-get install redis-server", result.stderr)

    def test_quick_figures_are_for_no_page(self):
        for arguments in (("idle", "--quick", "--write"), ("tls", "--write", "--again", "--quick")):
            with self.subTest(arguments=arguments):
                result = bench(*arguments, "--build-dir", "/nowhere")
                self.assertEqual((result.returncode, result.stdout, len(result.stderr.splitlines())), (2, "", 1), result.stderr)
                self.assertIn("expected --quick or --write, found both", result.stderr)

    def test_only_what_the_page_shows_can_be_written(self):
        for arguments, words in ((("cluster", "--rate", 500), "expected --rate 1000 or 400"), (("core",), "--write")):
            result = bench(*arguments, "--write", "--build-dir", "/nowhere")
            self.assertEqual((result.returncode, result.stdout), (2, ""), result.stderr)
            self.assertIn(words, result.stderr)

    def test_a_build_folder_without_programs_and_a_run_that_never_was_are_told(self):
        for arguments, words in ((("latency",), "run scripts/build"), (("latency", "--again"), "without --again")):
            with self.subTest(arguments=arguments):
                result = bench(*arguments, "--build-dir", "/nowhere")
                self.assertEqual((result.returncode, result.stdout, len(result.stderr.splitlines())), (1, "", 1), result.stderr)
                self.assertIn(words, result.stderr)

    def test_a_step_that_fails_in_whatever_way_leaves_the_others_theirs(self):
        module = script()
        made = {"about": known, "summary": {"figures": [figures.figure("x", "ns", [1], at_most=2)], "text": ""}}
        problems = {"memory": KeyError("starling_counters"), "idle": BenchError("expected nodes, found none")}

        def run(name, *_):
            if name in problems:
                raise problems[name]
            return made
        said, complaint = io.StringIO(), io.StringIO()
        with mock.patch.object(module.steps, "run", run), mock.patch.object(module.steps, "check"), \
                mock.patch.object(module, "idle_share", return_value=1), contextlib.redirect_stdout(said), contextlib.redirect_stderr(complaint):
            self.assertEqual(module.main(["all", "--quick", "--baseline", "old", "--released", "old"]), 1)
        self.assertRegex(complaint.getvalue(), r"bench: memory: KeyError: 'starling_counters' \(test_bench\.py:\d+\)\n")
        self.assertIn("bench: idle: expected nodes, found none\n", complaint.getvalue())
        runs_count = len(steps.modules) + 1  # `cluster` runs at two rates
        self.assertIn("bench: cluster --rate 400\n", complaint.getvalue())
        self.assertIn(f"bench: 2 of {runs_count} steps failed", complaint.getvalue())
        self.assertIn(f"{runs_count - 2} of {runs_count - 2} goals met", said.getvalue())

    def test_every_step_explains_itself(self):
        for name in (*steps.modules, "all"):
            with self.subTest(step=name):
                result = bench(name, "--help")
                self.assertEqual((result.returncode, result.stderr), (0, ""))
                self.assertTrue(result.stdout.lower().startswith(f"usage: scripts/bench {name} "), result.stdout)


class Runs(unittest.TestCase):
    def test_the_cheap_steps_measure_what_they_say(self):
        for name, count in (("latency", 4), ("idle", 2)):
            with self.subTest(step=name):
                result = bench(name, "--quick", "--build-dir", build_dir(), "-o", "json")
                self.assertEqual(result.returncode, 0, result.stderr)
                found = json.loads(result.stdout)
                self.assertEqual(len(found["figures"]), count)
                for made in found["figures"]:
                    self.assertTrue(0 < made["least"] <= made["median"] <= made["most"], made)
                again = bench(name, "--quick", "--again", "--build-dir", build_dir(), "-o", "json")
                self.assertEqual(json.loads(again.stdout), found)

    @unittest.skipUnless(shutil.which("valgrind"), "no valgrind")
    def test_the_instructions_of_a_check_are_counted(self):
        result = bench("instructions", "--quick", "--build-dir", build_dir(), "-o", "json")
        self.assertEqual(result.returncode, 0, result.stderr)
        (made,) = json.loads(result.stdout)["figures"]
        self.assertGreater(made["median"], 500)

    def test_waits_are_measured_beside_a_whole_listing_of_plans_and_bans(self):
        result = bench("looking", "--only", "plans", "--quick", "--build-dir", build_dir(), "-o", "json")
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertEqual(list(json.loads(result.stdout)["tables"]), ["looking, plans"])

    def test_logins_that_no_rule_counts_are_an_error(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        cluster._write_rules(folder)
        with Nodes(binary(), folder, 1, folder / "rules.yaml") as nodes:
            hosts, load = [nodes.all[0].address], {"callers_count": 10, "rate": 100, "seconds": 0.2}
            for name in cluster.reported_cases:
                self.assertGreater(logins.send(hosts, cluster.cases[name].prefix, **load), 0)
            with self.assertRaisesRegex(BenchError, "expected a lease"):
                logins.send(hosts, "other", **load)

    def test_a_parallel_burst_passes_at_least_its_limit_and_at_most_that_of_each_node(self):
        result = bench("parallel", "--quick", "--build-dir", build_dir())
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertRegex(result.stdout, r"\| 3 \| 5 \| 60 \|( [\d.]+ \(([5-9]|1[0-5])-([5-9]|1[0-5])\) \|){3}")


def build_dir():
    return pathlib.Path(binary()).resolve().parents[2]


if __name__ == "__main__":
    main()
