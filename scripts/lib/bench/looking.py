"""`scripts/bench looking`: how long a check waits while a node reads its whole table. plans.py adds a reload and
listings beside many plans.

With --released, the program of a release is measured too, which takes twice as long.
"""

import argparse
import concurrent.futures
import json
import pathlib
import random
import shutil
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Iterable
from typing import Any

from bench import plans
from bench.book import version_of
from bench.figures import between, figure, joined, no_worse, quantile, spread, table
from bench.nodes import Node, http_port, network
from bench.probes import loop_ms, probe, send_checks, wait_s_max
from bench.processes import BenchError

# Only windows of an hour or more are saved, and this one is unlikely to end during a run.
windows = {"plain": "300d", "monthly": "month"}
situations = ("alone", "page", "top", "usage", "save", "join")
durations = {
    "start": "start from disk",
    "top": "four scans of `top`",
    "usage": "`usage`",
    "save": "save",
    "join": "join",
}
recent_callers = 65_536
page_poll_s = 2
Measured = dict[str, dict[str, float]]


def count_callers(node: Node, count: int, key: str = "customer") -> None:
    with socket.create_connection((node.address, http_port), wait_s_max) as line:
        for first in range(0, count, 1000):
            send_checks(line, [f"{key}={key}-{number}" for number in range(first, min(first + 1000, count))])


def _waits_during(node: Node, work: Callable[[], object]) -> dict[str, float]:
    """Sends single checks at random times until `work` returns."""
    waits: list[float] = []
    with (
        socket.create_connection((node.address, http_port), wait_s_max) as line,
        concurrent.futures.ThreadPoolExecutor(1) as pool,
    ):
        send_checks(line, [probe])  # the first check of a connection costs more
        began, began_ms = time.monotonic(), loop_ms(node)
        running = pool.submit(work)
        while not waits or not running.done():
            time.sleep(random.uniform(0.002, 0.006))
            before_ms = loop_ms(node)
            send_checks(line, [probe])
            waits.append(loop_ms(node) - before_ms)
        running.result()
    seconds = time.monotonic() - began
    return {"p99": quantile(waits, 0.99), "seconds": seconds, "cores": (loop_ms(node) - began_ms) / 1000 / seconds}


def _keep_page_open(node: Node, polls: int) -> None:
    for _ in range(polls):
        node.get("/v1/page?by=usage&n=15")
        time.sleep(page_poll_s)


def _list_top_callers(node: Node) -> None:
    """Four kinds of queries, because one scan of a small table would meet too few checks."""
    for query in ("by=hits", "by=usage", "by=hits&rule=plan", "by=usage&rule=plan"):
        ends = time.monotonic() + wait_s_max
        while not json.loads(node.get(f"/v1/top?{query}").body)["complete"]:
            if time.monotonic() > ends:
                raise BenchError(f"expected a whole scan within {wait_s_max} s, found none")
            time.sleep(0.05)


class Site:
    """Two addresses and the saved counts of a number of callers, from which each run starts its node."""

    def __init__(
        self, folder: pathlib.Path, window: str, callers_count: int, further_rules: Iterable[str] = ()
    ) -> None:
        prefix = network(2)
        self._addresses = [f"{prefix}.1", f"{prefix}.2"]
        self._folder = folder
        self._callers_count = callers_count
        self._config = folder / "rules.yaml"
        limit = f"{{requests: 1000, per: {window}}}"
        rules = [f'{{name: plan, match: {{customer: "*"}}, limits: [{limit}]}}', *further_rules]
        self._config.write_text(f"rules: [{', '.join(rules)}]\n", "utf-8")

    def fill(self, binary: pathlib.Path) -> None:
        shutil.rmtree(self._folder / "filled", ignore_errors=True)
        (self._folder / "filled").mkdir()
        node = self._start(binary, 0, state_dir=self._folder / "filled")
        try:
            count_callers(node, self._callers_count)
            node.signal(signal.SIGTERM)
            if not node.ends_within(wait_s_max) or node.poll() != 0:
                raise BenchError(f"expected the node to save its counts and stop, found: {node.log()[-300:]}")
        finally:
            node.kill()

    def run(self, binary: pathlib.Path, has_usage: bool, is_quick: bool) -> Measured:
        began = time.monotonic()
        node = self.start_from_disk(binary, "1h")
        measured = {"start": {"seconds": time.monotonic() - began}}
        try:
            # A node that has started reads its calendar counters at once, so these seconds have one survey.
            measured["alone"] = _waits_during(node, lambda: time.sleep(0.2 if is_quick else 3))
            count_callers(node, min(recent_callers, self._callers_count))  # a running node knows these by name
            measured["page"] = _waits_during(node, lambda: _keep_page_open(node, 1 if is_quick else 4))
            measured["top"] = _waits_during(node, lambda: _list_top_callers(node))
            if has_usage:
                measured["usage"] = _waits_during(node, lambda: self._list_usage(binary))
            measured["join"] = _waits_during(node, lambda: self._join(binary))
        finally:
            node.kill()

        # The first save is due five seconds after the process has started.
        began = time.monotonic()
        saver = self.start_from_disk(binary, "5s")
        try:
            time.sleep(max(0, began + 4.95 - time.monotonic()))
            measured["save"] = _waits_during(saver, lambda: saver.wait("a save", self._has_saved, wait_s_max))
        finally:
            saver.kill()
        return measured

    def start_from_disk(self, binary: pathlib.Path, interval: str) -> Node:
        shutil.rmtree(self._folder / "state", ignore_errors=True)
        shutil.copytree(self._folder / "filled", self._folder / "state")
        return self._start(binary, 0, state_dir=self._folder / "state", state_interval=interval)

    def _start(self, binary: pathlib.Path, index: int, **settings: object) -> Node:
        # The first node must list the second one to admit it later. The time of its start has no wait for that node.
        neighborhood = ",".join(self._addresses)
        usual = {"max_counters": 2 * self._callers_count, "headers": "none", "state_names": "on"}
        if index == 0:
            usual["join_timeout"] = "1ms"
        node = Node(binary, self._addresses[index], self._folder, neighborhood, self._config, **usual, **settings)
        try:
            node.wait("readiness", Node.ready, wait_s_max)
        except BaseException:
            node.kill()
            raise
        return node

    def _join(self, binary: pathlib.Path) -> None:
        joiner = self._start(binary, 1)
        try:
            joiner.wait("all counts", lambda node: node.status()["counters"]["used"] >= self._callers_count, wait_s_max)
        finally:
            joiner.kill()

    def _has_saved(self, _node: Node) -> bool:
        """A node deletes the file that it has read as soon as its own one is complete."""
        return not any((self._folder / "state" / old.name).exists() for old in (self._folder / "filled").iterdir())

    def _list_usage(self, binary: pathlib.Path) -> None:
        words = [str(binary), "usage", "--server", self._addresses[0], "-o", "csv"]
        with open(self._folder / "usage.csv", "w+b") as rows:
            done = subprocess.run(words, stdout=rows, stderr=subprocess.PIPE, text=True, check=False)
            rows.seek(0)
            count = sum(1 for _ in rows) - 1
        if count < self._callers_count:
            raise BenchError(f"expected {self._callers_count} rows of usage, found {count}: {done.stderr.strip()}")


def _measure_counters(
    binaries: dict[str, pathlib.Path], is_quick: bool, folder: pathlib.Path, progress: Callable[[str], None]
) -> dict[str, Any]:
    sizes, rounds = ((10_000,), 1) if is_quick else ((100_000, 1_000_000), 3)

    cases: dict[str, dict[str, list[Measured]]] = {}
    for size in sizes:
        for kind, window in windows.items():
            site = Site(folder, window, size)
            site.fill(binaries.get("released", binaries["ours"]))
            runs = cases[f"{size:,} {kind}"] = {name: [] for name in binaries}
            for number in range(rounds):
                for name, binary in binaries.items():
                    progress(f"looking: {size:,} {kind} callers, round {number + 1} of {rounds}, {name}")
                    runs[name].append(site.run(binary, kind == "monthly", is_quick))
    return cases


def measure(options: argparse.Namespace, folder: pathlib.Path, progress: Callable[[str], None]) -> dict[str, Any]:
    binaries = {"ours": options.build_dir / "src/app/starling"}
    if options.released:
        binaries["released"] = options.released[-1]
    raw: dict[str, Any] = {"released": version_of(binaries["released"]) if options.released else None}
    if not options.only:
        raw["cases"] = _measure_counters(binaries, options.quick, folder, progress)
    raw["plans"] = plans.measure(binaries, options.quick, folder, progress)
    return raw


def _summarize_counters(raw: dict[str, Any]) -> dict[str, Any]:
    def values(case: str, name: str, situation: str, key: str) -> list[float]:
        return [run[situation][key] for run in raw["cases"][case].get(name, []) if situation in run]

    def compared(case: str, what: str, unit: str, situation: str, key: str, at_most: float | None = None) -> list[Any]:
        """Beside a release, that release is the goal instead of `at_most`."""
        ours, theirs = (values(case, name, situation, key) for name in ("ours", "released"))
        if not ours:
            return []
        if theirs and at_most:
            return [no_worse(f"{case}: {what}", unit, ours, raw["released"], theirs)]
        return [figure(f"{case}: {what}", unit, ours, at_most=at_most, other=raw["released"], other_values=theirs)]

    figures = []
    for case in raw["cases"]:
        for situation in situations:
            figures += compared(case, f"p99, {situation}", "ms", situation, "p99", at_most=1.0)
        figures += compared(case, "cores beside a page", "", "page", "cores", at_most=0.1)
        for situation, what in durations.items():
            figures += compared(case, what, "s", situation, "seconds")

    rows = [f"| p99, ms | {' | '.join(raw['cases'])} |", "|---" * (len(raw["cases"]) + 1) + "|"]
    for situation in situations:
        cells = [values(case, "ours", situation, "p99") for case in raw["cases"]]
        rows.append(f"| {situation} | {' | '.join(between(spread(cell)) if cell else '' for cell in cells)} |")
    waits = "\n".join(rows)
    text = """
A wait is the CPU time of the node's event loop during one check. Checks come one at a time, about 200 a second. Each run starts
a node from the same saved counts, and versions take turns. "alone" is the first three seconds, in which the node surveys
its calendar counters once. The page is open for eight seconds, and its cores include the checks. A save writes all counts into a new
file. Beside a release, the goal is its median plus the noise, which is the range of its rounds and that of ours.
"""
    return {"figures": figures, "tables": {"looking": waits}, "text": waits + "\n\n" + table(figures) + text}


def summarize(raw: dict[str, Any]) -> dict[str, Any]:
    parts = [_summarize_counters(raw)] if "cases" in raw else []
    if "plans" in raw:
        parts.append(plans.summarize(raw["plans"], raw["released"]))
    return joined(parts)
