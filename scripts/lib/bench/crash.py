"""`scripts/bench crash`: how long a cluster is unready after all its nodes have crashed under traffic, against releases.

Name the program of each release with --released. Nodes must be no slower than those of a release.
"""

import argparse
import concurrent.futures
import contextlib
import itertools
import pathlib
import random
import shutil
import socket
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from bench import packet_loss
from bench.book import version_of
from bench.figures import figure, no_worse, table
from bench.nodes import Node, http_port
from bench.probes import send_checks
from bench.processes import BenchError
from cluster.network import Unavailable, own_loopback

programs = packet_loss.programs
# Only windows of an hour or more are saved, and these are unlikely to end during a run.
windows = ("300d", "301d", "302d", "303d")
state_interval_s = 5
traffic_s = 20
wait_s_max = 300


class Case(NamedTuple):
    nodes_count: int
    loss_pct: int


cases = {"10 nodes": Case(10, 0), "5 nodes, 2 % loss": Case(5, 2)}


class Cluster:
    """The addresses of some nodes, and the files that their crash has left."""

    def __init__(self, folder: pathlib.Path, nodes_count: int, counters_count: int) -> None:
        self._folder = folder
        self._addresses = [f"127.0.1.{number + 1}" for number in range(nodes_count)]
        self._counters_count = counters_count
        self._config = folder / "rules.yaml"
        limits = ", ".join(f"{{requests: 1000, per: {window}}}" for window in windows)
        self._config.write_text(f'rules: [{{name: plan, match: {{customer: "*"}}, limits: [{limits}]}}]\n', "utf-8")

    def crash(self, binary: pathlib.Path) -> None:
        """Fills the table, and kills all nodes under light traffic. Each caller stays with one node."""
        count = len(self._addresses)
        callers = [range(index, self._counters_count // len(windows), count) for index in range(count)]
        shutil.rmtree(self._folder / "crashed", ignore_errors=True)

        # As on real machines, the nodes save at different moments.
        with self._nodes(binary, "crashed", pause_s=state_interval_s / count) as nodes, contextlib.ExitStack() as stack:
            lines = []
            for node, own in zip(nodes, callers, strict=True):
                node.wait("readiness", Node.ready, wait_s_max)
                lines.append(stack.enter_context(socket.create_connection((node.address, http_port), wait_s_max)))
                for first in range(0, len(own), 1000):
                    send_checks(lines[-1], [f"customer={number}" for number in own[first : first + 1000]])
            for node in nodes:
                node.wait("all counters", self._has_all_counters, wait_s_max)

            turns, ends = (itertools.cycle(zip(lines, callers, strict=True)), time.monotonic() + traffic_s)
            while time.monotonic() < ends:
                line, own = next(turns)
                send_checks(line, [f"customer={random.choice(own)}"])
                time.sleep(0.02)

    def restart(self, binary: pathlib.Path) -> dict[str, float]:
        """Starts all nodes from copies of the files."""
        shutil.rmtree(self._folder / "state", ignore_errors=True)
        shutil.copytree(self._folder / "crashed", self._folder / "state")
        began = time.monotonic()

        def when_ready(node: Node) -> tuple[float, float]:
            node.wait("readiness", Node.ready, wait_s_max)
            seconds, metrics = time.monotonic() - began, node.metrics()
            if metrics["starling_counters"] < self._counters_count:
                raise BenchError(
                    f"expected {self._counters_count} counters on a ready node of {binary}, "
                    f"found {metrics['starling_counters']:.0f}"
                )
            return seconds, metrics['starling_gossip_entries_total{direction="received"}'] / self._counters_count

        # The nodes are killed first, so that Ctrl-C does not wait for the threads.
        with concurrent.futures.ThreadPoolExecutor(len(self._addresses)) as pool, self._nodes(binary, "state") as nodes:
            seconds, tables = zip(*pool.map(when_ready, nodes), strict=True)
        return {"seconds": max(seconds), "tables": max(tables)}

    def _has_all_counters(self, node: Node) -> bool:
        return bool(node.metrics()["starling_counters"] >= self._counters_count)

    @contextlib.contextmanager
    def _nodes(self, binary: pathlib.Path, state: str, pause_s: float = 0) -> Iterator[list[Node]]:
        settings = {"state_interval": f"{state_interval_s}s", "headers": "none"}
        nodes: list[Node] = []
        try:
            for address in self._addresses:
                state_dir = self._folder / state / address
                state_dir.mkdir(parents=True, exist_ok=True)
                neighborhood = ",".join(self._addresses)
                nodes.append(
                    Node(binary, address, self._folder, neighborhood, self._config, state_dir=state_dir, **settings)
                )
                time.sleep(pause_s)
            yield nodes
        finally:
            for node in nodes:
                node.kill()


def measure(options: argparse.Namespace, folder: pathlib.Path, progress: Callable[[str], None]) -> dict[str, Any]:
    if not options.released:
        raise BenchError("expected --released with the program of a release, found none")
    binaries = {"ours": options.build_dir / "src/app/starling"}
    binaries |= {version_of(each) or str(each): each for each in options.released}
    counters_count, rounds = (20_000, 1) if options.quick else (500_000, 3)

    measured: dict[str, dict[str, list[dict[str, float]]]] = {}
    for title, case in cases.items():
        measured[title] = {name: [] for name in binaries}
        cluster = Cluster(folder, case.nodes_count, counters_count)
        try:
            with own_loopback():
                progress(f"crash: {title}, filling the table")
                cluster.crash(options.released[-1])
                if case.loss_pct:
                    packet_loss.lose_share(case.loss_pct)
                for number, (name, binary) in itertools.product(range(rounds), binaries.items()):
                    progress(f"crash: {title}, round {number + 1} of {rounds}, {name}")
                    measured[title][name].append(cluster.restart(binary))
        except Unavailable as problem:
            raise BenchError(f"{problem}; run it as root, or by sudo") from None
    return {"counters": counters_count, "cases": measured}


def _figures_of(title: str, runs: dict[str, list[dict[str, float]]], release: str) -> list[Any]:
    def values(name: str, key: str) -> list[float]:
        return [each[key] for each in runs[name]]

    what, ours, theirs = f"{title}: until all are ready", values("ours", "seconds"), values(release, "seconds")
    ready = no_worse(what, "s", ours, release, theirs)
    what, ours, theirs = f"{title}: tables that a node fetches", values("ours", "tables"), values(release, "tables")
    return [ready, figure(what, "", ours, at_most=1.5, other=release, other_values=theirs)]


def summarize(raw: dict[str, Any]) -> dict[str, Any]:
    figures = []
    for title, runs in raw["cases"].items():
        for release in (name for name in runs if name != "ours"):
            figures += _figures_of(title, runs, release)

    text = f"""
The nodes of the last release count {raw["counters"]:,} counters, and are killed together under 50 checks a second. So each file has all
counters, and lacks some seconds of hits. Each version then starts from copies of these files. The time includes reading them. The tables
are the entries that a node has received when it is ready, divided by the counters, for the node that has received the most.
"""
    return {"figures": figures, "text": table(figures) + text}
