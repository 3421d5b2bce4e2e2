"""`scripts/bench queue`: how long single users wait for a slot beside a batch, with `queue` and with plain retries.

It needs nginx-dev and nginx with Lua, and root for a network namespace of its own.
"""

import argparse
import asyncio
import pathlib
import socket
import time
from collections.abc import Callable, Coroutine
from typing import Any, NamedTuple

from bench import packet_loss
from bench.figures import amount, figure, grid, table
from bench.nodes import Node, Nodes, http_port
from bench.processes import BenchError
from bench.proxies import Listens, Proxies
from bench.slots import Pool, call_s, service, slots_count
from cluster.network import Unavailable, own_loopback

programs = packet_loss.programs
workers_count = 27
queue_s = 15
warm_s = 4  # until the batch fills slots and queue
deaf_s = 1.5  # below the default of --join-timeout, after which a node decides alone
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
    "a slow join": Case(3, queued, has_slow_join=True),
}


class Trial:
    """Each way has its own slots, and all run at the same time."""

    def __init__(self, case: Case, nodes: Nodes, proxies: Proxies) -> None:
        self._case, self._nodes = case, nodes
        self._pools = [Pool(f"pool-{index}", way.path, way.tries) for index, way in enumerate(case.ways.values())]
        self._gateways = [proxies.start_nginx([node.address], with_lua=True) for node in nodes.all]
        self._late_gateway = proxies.start_nginx([nodes.spare_address], with_lua=True)
        self._workers: list[asyncio.Task[None]] = []

    async def run(self, seconds: float) -> dict[str, Any]:
        async with service(service_address, self._pools):
            self._start_workers(self._gateways[0], workers_count)
            await asyncio.sleep(warm_s)
            began = time.monotonic()
            work: list[Coroutine[Any, Any, None]] = [
                pool.send_users(self._gateways[1:], seconds) for pool in self._pools
            ]
            if self._case.has_slow_join:
                work.append(self._join_slowly(seconds / 3))
            await asyncio.gather(asyncio.sleep(seconds), *work)
            for worker in self._workers:
                if not worker.cancel():
                    worker.result()  # it has failed
        return {
            way: pool.results(began, began + seconds) for way, pool in zip(self._case.ways, self._pools, strict=True)
        }

    def _start_workers(self, gateway: Listens, count: int) -> None:
        self._workers += [asyncio.create_task(pool.work(gateway)) for pool in self._pools for _ in range(count)]

    async def _join_slowly(self, after_s: float) -> None:
        """The new node hears no peer at first, so all slots look free. Its gateway has a worker for each."""
        await asyncio.sleep(after_s)
        packet_loss.lose_all_to(self._nodes.spare_address)
        node = self._nodes.join()
        await asyncio.to_thread(node.wait, "an open port", _accepts_checks, 60)
        self._start_workers(self._late_gateway, slots_count)
        await asyncio.sleep(deaf_s)
        packet_loss.heal()
        await asyncio.to_thread(node.wait, "readiness", Node.ready, 60)


def _accepts_checks(node: Node) -> bool:
    with socket.create_connection((node.address, http_port)):
        return True


def _measure_case(build_dir: pathlib.Path, folder: pathlib.Path, case: Case, seconds: float) -> dict[str, Any]:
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


def measure(options: argparse.Namespace, folder: pathlib.Path, progress: Callable[[str], None]) -> dict[str, Any]:
    seconds = 6 if options.quick else 90
    measured = {}
    for title, case in cases.items():
        progress(f"queue: {title}")
        try:
            measured[title] = _measure_case(options.build_dir, folder, case, seconds)
        except Unavailable as problem:
            raise BenchError(f"{problem}; run it as root, or by sudo") from None
    return {"seconds": seconds, "cases": measured}


def _figures_of(what: str, found: dict[str, Any], has_slow_join: bool) -> list[Any]:
    peak = figure(f"{what}: most calls at once", "", [found["peak"]], at_most=slots_count)
    if has_slow_join:  # its further workers make the queue longer
        return [peak]
    longest_s = found["longest_s"] if found["served"] == found["users"] else float("inf")
    return [
        figure(f"{what}: longest wait of a user", "s", [longest_s], at_most=7),
        figure(f"{what}: slots busy", "%", [found["busy_pct"]], at_least=95),
        peak,
    ]


def summarize(raw: dict[str, Any]) -> dict[str, Any]:
    figures, rows = [], []
    for title, ways in raw["cases"].items():
        for way, found in ways.items():
            cells = (
                "" if found[key] is None else amount(found[key])
                for key in ("median_s", "longest_s", "busy_pct", "peak")
            )
            rows.append([title, way, f"{found['served']} of {found['users']}", *cells])
            if way in queued:
                figures += _figures_of(f"{title}, {way}", found, cases[title].has_slow_join)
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
