"""`scripts/bench queue`: how long single users wait for a slot beside a batch, with `queue` and with plain retries.
head_starts.py adds users who go before the batch.

It needs nginx-dev, nginx with Lua, HAProxy, and root for a network namespace of its own.
"""

import argparse
import asyncio
import pathlib
import random
import socket
import statistics
import time
from collections.abc import Callable
from typing import Any, NamedTuple

from bench import head_starts, packet_loss
from bench.figures import amount, figure, grid, joined, quantile, table
from bench.nodes import Node, Nodes, http_port
from bench.processes import BenchError
from bench.proxies import Proxies
from bench.slots import Load, Pool, call_s, service
from cluster.network import Unavailable, own_loopback

programs = packet_loss.programs
slots_count = 9
load = Load(slots_count, users_per_s=1, seed=1)
workers_count = 27
queue_s = 15
warm_s = 4  # until the batch fills slots and queue
deaf_s = 1.5
joins_count = 10  # one proves little, because its course depends on when the next heartbeats are due
greeting_pause_s = 5  # the longest between two heartbeats to a silent address
service_address = "127.0.0.1"


class Way(NamedTuple):
    path: str
    option: str
    tries: int = 1


queued = {"`queue`, module": Way("/module", f"queue: {queue_s}s"), "`queue`, Lua": Way("/lua", f"queue: {queue_s}s")}
retried = {
    "two retries": Way("/module", "admission: strict", 3),
    f"retries for {queue_s} s": Way("/module", "admission: strict", 1 + queue_s),
}


class Case(NamedTuple):
    nodes_count: int
    ways: dict[str, Way]
    loss_pct: int = 0
    has_slow_join: bool = False


cases = {
    "3 nodes": Case(3, retried | queued),
    "10 % packet loss": Case(3, queued, loss_pct=10),
    "10 nodes": Case(10, queued),
    "slow joins": Case(3, queued, has_slow_join=True),
}


class Trial:
    """Each way has its own slots, and all run at the same time."""

    def __init__(self, case: Case, nodes: Nodes, proxies: Proxies) -> None:
        self._case, self._nodes = case, nodes
        self._pools = [Pool(f"pool-{index}", way.path, way.tries, load) for index, way in enumerate(case.ways.values())]
        self._gateways = [proxies.start_nginx([node.address], with_lua=True) for node in nodes.all]
        self._late_gateway = proxies.start_nginx([nodes.spare_address], with_lua=True)

    async def run(self, seconds: float) -> dict[str, Any]:
        async with service(service_address, self._pools):
            batch = [asyncio.create_task(pool.work(self._gateways[0])) for pool in self._pools * workers_count]
            await asyncio.sleep(warm_s)
            began = time.monotonic()
            users = (pool.send_users(self._gateways[1:], seconds) for pool in self._pools)
            joins = [self._join_slowly()] if self._case.has_slow_join else []
            await asyncio.gather(asyncio.sleep(seconds), *users, *joins)
            for worker in batch:
                if not worker.cancel():
                    worker.result()  # it has failed
        found = (pool.results(began, began + seconds) for pool in self._pools)
        return dict(zip(self._case.ways, found, strict=True))

    async def _join_slowly(self) -> None:
        """The new node hears no peer at first, so all slots look free. Its gateway gets a call for each."""
        await asyncio.sleep(random.uniform(0, greeting_pause_s))
        packet_loss.lose_all_to(self._nodes.spare_address)
        node = self._nodes.join()
        await asyncio.to_thread(node.wait, "an open port", _accepts_checks, 60)
        calls = asyncio.gather(*(pool.call(self._late_gateway) for pool in self._pools * slots_count))
        await asyncio.sleep(deaf_s)
        packet_loss.heal()
        if failed := [status for status, _ in await calls if status != 200]:
            raise BenchError(f"expected that all calls at a new node are served, found the statuses {failed}")


def _accepts_checks(node: Node) -> bool:
    with socket.create_connection((node.address, http_port)):
        return True


def _run_trial(build_dir: pathlib.Path, folder: pathlib.Path, case: Case, seconds: float) -> dict[str, Any]:
    config = folder / "rules.yaml"
    rules = (
        f"  - {{name: pool-{index}, match: {{principal: pool-{index}}}, at_once: {slots_count}, lease: 5m, {way.option}}}\n"
        for index, way in enumerate(case.ways.values())
    )
    config.write_text("rules:\n" + "".join(rules), encoding="utf-8")
    with (
        own_loopback(),
        Nodes(build_dir / "src/app/starling", folder, case.nodes_count, config) as nodes,
        Proxies(folder, build_dir, service_address) as proxies,
    ):
        if case.loss_pct:
            packet_loss.lose_share(case.loss_pct)
        return asyncio.run(Trial(case, nodes, proxies).run(seconds))


def _measure_cases(
    options: argparse.Namespace, folder: pathlib.Path, progress: Callable[[str], None]
) -> dict[str, Any]:
    seconds, joins = (6, 1) if options.quick else (90, joins_count)
    measured: dict[str, list[Any]] = {title: [] for title in cases}
    for title, case in cases.items():
        trials_count = joins if case.has_slow_join else 1
        for number in range(trials_count):
            progress(f"queue: {title}, trial {number + 1} of {trials_count}")
            measured[title].append(_run_trial(options.build_dir, folder, case, seconds / trials_count))
    return {"seconds": seconds, "cases": measured}


def measure(options: argparse.Namespace, folder: pathlib.Path, progress: Callable[[str], None]) -> dict[str, Any]:
    try:
        raw = {"head_start": head_starts.measure(options.build_dir, options.quick, folder, progress)}
        return raw if options.only else raw | _measure_cases(options, folder, progress)
    except Unavailable as problem:
        raise BenchError(f"{problem}; run it as root, or by sudo") from None


def _summarize_way(title: str, way: str, trials: list[dict[str, Any]]) -> tuple[list[str], list[Any]]:
    """Returns its row and its figures."""
    users_count = sum(each["users"] for each in trials)
    waits_s = [wait_s for each in trials for wait_s in each["waits_s"]]
    busy_pct = statistics.mean(each["busy_pct"] for each in trials)
    peaks = [each["peak"] for each in trials]

    waits = [amount(quantile(waits_s, share)) if waits_s else "" for share in (0.5, 1)]
    how_often = f", in {peaks.count(max(peaks))} of {len(peaks)}" if len(peaks) > 1 else ""
    row = [title, way, f"{len(waits_s)} of {users_count}", *waits, amount(busy_pct), f"{max(peaks)}{how_often}"]
    if way not in queued:
        return row, []

    figures = [figure(f"{title}, {way}: most calls at once", "", [max(peaks)], at_most=slots_count)]
    if not cases[title].has_slow_join:  # the calls of the new gateway make the queue longer
        longest_s = max(waits_s) if len(waits_s) == users_count else float("inf")
        figures.append(figure(f"{title}, {way}: longest wait of a user", "s", [longest_s], at_most=7))
        figures.append(figure(f"{title}, {way}: slots busy", "%", [busy_pct], at_least=95))
    return row, figures


def _summarize_cases(raw: dict[str, Any]) -> dict[str, Any]:
    figures, rows = [], []
    for title, trials in raw["cases"].items():
        for way in trials[0]:
            row, own = _summarize_way(title, way, [trial[way] for trial in trials])
            rows.append(row)
            figures += own
    head = [
        "cluster",
        "who waits",
        "users served",
        "median wait, s",
        "longest wait, s",
        "slots busy, %",
        "most calls at once",
    ]
    waits = grid(head, rows)
    text = f"""
Each node has one nginx. {workers_count} workers at the first share {slots_count} slots with single users at the
others, for {raw["seconds"]} s. A call takes {call_s[0]} to {call_s[1]} s. A wait lasts from a user's first try until
the service has the call; the table has those of the served users.
"""
    return {"figures": figures, "tables": {"queue": waits}, "text": f"{waits}\n{table(figures)}{text}"}


def summarize(raw: dict[str, Any]) -> dict[str, Any]:
    parts = [_summarize_cases(raw)] if "cases" in raw else []
    if "head_start" in raw:
        parts.append(head_starts.summarize(raw["head_start"]))
    return joined(parts)
