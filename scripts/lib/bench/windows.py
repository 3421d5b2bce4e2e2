"""`scripts/bench windows`: what passes in a span under each algorithm, through a restart and a kill.

The gateways are nginx, which needs nginx-dev, and Envoy from PATH, STARLING_ENVOY or scripts/interop.
"""

import argparse
import asyncio
import pathlib
import random
import signal
import time
from collections.abc import Callable
from typing import Any, NamedTuple

from bench.figures import between, figure, grid, spread, table
from bench.nodes import Node, Nodes
from bench.processes import BenchError
from bench.proxies import Listens, Proxies, status_of

limit, span_s = 20, 6
limits = f"requests: {limit}, per: {span_s}s"
algorithms = {
    "fixed": f"limits: [{{{limits}}}]",
    "sliding": f"limits: [{{{limits}}}], algorithm: sliding_window",
    "bucket": f"limits: [{{{limits}, burst: {limit}}}]",
    "rolling": f"limits: [{{{limits}}}], algorithm: rolling_window",
}
honest_callers_count = 8
burst_lead_s = 0.4  # before the end of a window
fault_lead_s = 0.2  # so a node goes while the counts of a burst are fresh
unsent_s = 0.5  # the default of --sync-interval


class Schedule(NamedTuple):
    """Seconds from the start of a round, which is that of a fixed window. Each is the end of a window."""

    restart_s: int
    kill_s: int
    end_s: int


class Answer(NamedTuple):
    status: int
    sent_at: float
    answered_at: float


def most_in_a_span(passed: list[Answer]) -> int:
    """Counts only requests that were sent and answered within the span, so a slow machine adds none."""
    return max(
        (
            sum(first.sent_at <= each.sent_at and each.answered_at < first.sent_at + span_s for each in passed)
            for first in passed
        ),
        default=0,
    )


def honest_moments(seed: int, end_s: int) -> list[float]:
    """Batches of random size at random times, with at most the limit in any span."""
    draw = random.Random(seed)
    moments: list[float] = []
    now = 0.0
    while (now := now + draw.expovariate(1 / 2.5)) < end_s - 1:
        size = draw.randint(1, limit)
        if sum(moment > now - span_s for moment in moments) + size <= limit:
            moments += [now] * size
    return moments


def _greedy_moments(window_end_s: int) -> list[float]:
    """The worst case of a fixed window: a burst just before its end, and then a flood."""
    return [window_end_s - burst_lead_s] * (limit + 4) + [window_end_s + step / 8 for step in range(8 * (span_s + 2))]


def _steady_pct(passed: list[Answer]) -> float:
    """Begins after twice the limit, which a full bucket gives in the first span, and ends after a whole multiple."""
    moments = sorted(each.sent_at for each in passed)[2 * limit - 1 :: limit]
    return 100 * (len(moments) - 1) * span_s / (moments[-1] - moments[0]) if len(moments) > 1 else 0


class Round:
    """All callers of all algorithms and gateways send at the same time, to the same nodes."""

    def __init__(self, nodes: list[Node], schedule: Schedule, number: int) -> None:
        self._nodes, self._schedule, self._number = nodes, schedule, number
        self._began = (time.time() // span_s + 1) * span_s
        self._killed_at = 0.0

    async def run(self, gateways: dict[str, list[Listens]]) -> dict[str, dict[str, dict[str, float]]]:
        async with asyncio.TaskGroup() as group:
            group.create_task(self._cause_faults())
            tasks = {
                name: {each: group.create_task(self._measure(listens, f"{each}-{name}")) for each in algorithms}
                for name, listens in gateways.items()
            }
        return {name: {each: task.result() for each, task in own.items()} for name, own in tasks.items()}

    async def _until(self, moment_s: float) -> None:
        await asyncio.sleep(self._began + moment_s - time.time())

    async def _cause_faults(self) -> None:
        await self._until(self._schedule.restart_s - fault_lead_s)
        self._nodes[1].signal(signal.SIGTERM)
        while self._nodes[1].running():
            await asyncio.sleep(0.01)
        self._nodes[1].start()

        await self._until(self._schedule.kill_s - fault_lead_s)
        self._killed_at = time.time()
        self._nodes[2].kill()
        self._nodes[2].start()

    async def _send(self, gateways: list[Listens], caller: str, moments: list[float]) -> list[Answer]:
        async def one(index: int, moment_s: float) -> Answer:
            await self._until(moment_s)
            sent_at = time.time()
            return Answer(await status_of(gateways[index % len(gateways)], "/module", caller), sent_at, time.time())

        return await asyncio.gather(*(one(*each) for each in enumerate(moments)))

    async def _measure(self, gateways: list[Listens], prefix: str) -> dict[str, float]:
        restart_s, kill_s, end_s = self._schedule
        plans = [[step / 20 for step in range(20 * end_s)]]
        plans += [_greedy_moments(each) for each in (span_s, restart_s, kill_s, end_s - 2 * span_s)]
        first_seed = self._number * honest_callers_count
        plans += [honest_moments(first_seed + seed, end_s) for seed in range(honest_callers_count)]
        callers = await asyncio.gather(
            *(self._send(gateways, f"{prefix}-{index}", plan) for index, plan in enumerate(plans))
        )

        passed = [[each for each in answers if each.status == 200] for answers in callers]
        honest_sent, honest_passed = (sum(map(len, each[-honest_callers_count:])) for each in (callers, passed))
        return {
            "most": max(most_in_a_span([each for each in own if not self._may_be_unsent(each)]) for own in passed),
            "most_with_unsent": max(map(most_in_a_span, passed)),
            "honest_lost_pct": 100 * (1 - honest_passed / honest_sent),
            "steady_pct": _steady_pct(passed[0]),
            "errors": sum(each.status not in (200, 429) for answers in callers for each in answers),
        }

    def _may_be_unsent(self, answer: Answer) -> bool:
        """A client cannot tell which node has decided."""
        return answer.sent_at < self._killed_at < answer.answered_at + unsent_s


async def _await_limits(gateway: Listens) -> None:
    """Envoy passes requests unchecked until it has found a healthy node."""
    for _ in range(1000):
        if await status_of(gateway, "/module", "fixed-first") == 429:
            return
        await asyncio.sleep(0.01)
    raise BenchError(f"expected the gateway at {gateway[0]}:{gateway[1]} to deny above the limit, found no denial")


def measure(options: argparse.Namespace, folder: pathlib.Path, progress: Callable[[str], None]) -> list[Any]:
    rounds, schedule = (1, Schedule(12, 18, 30)) if options.quick else (3, Schedule(18, 42, 72))
    config = folder / "rules.yaml"
    rules = (
        f'  - {{name: {name}, match: {{principal: "{name}-*"}}, admission: strict, {text}}}\n'
        for name, text in algorithms.items()
    )
    config.write_text("rules:\n" + "".join(rules), encoding="utf-8")

    raw = []
    for number in range(rounds):
        progress(f"windows: round {number + 1} of {rounds}")
        with Nodes(options.build_dir / "src/app/starling", folder, 3, config) as nodes:
            addresses = [node.address for node in nodes.all]
            with Proxies(folder, options.build_dir, addresses[0]) as proxies:
                proxies.start_service()
                gateways = {
                    "nginx": [proxies.start_nginx(addresses[first:] + addresses[:first]) for first in range(3)],
                    "Envoy": [proxies.start_envoy(addresses)],
                }
                for listens in gateways.values():
                    asyncio.run(_await_limits(listens[0]))
                raw.append(asyncio.run(Round(nodes.all, schedule, number).run(gateways)))
            for node in nodes.all:
                node.wait("readiness after the faults", Node.ready, 60)
    return raw


def summarize(raw: list[Any]) -> dict[str, Any]:
    def values(gateway: str, algorithm: str, key: str) -> list[float]:
        return [each[gateway][algorithm][key] for each in raw]

    columns = {
        "most": f"most in {span_s} s",
        "most_with_unsent": "the same with unsent hits",
        "honest_lost_pct": "honest requests denied, %",
        "steady_pct": "rate of a flood, % of the limit",
    }
    rows = [
        [algorithm, gateway, *(between(spread(values(gateway, algorithm, key))) for key in columns)]
        for algorithm in algorithms
        for gateway in raw[0]
    ]
    figures = []
    for gateway in raw[0]:
        what = f"rolling, {gateway}"
        errors = sum(sum(values(gateway, algorithm, "errors")) for algorithm in algorithms)
        figures += [
            figure(
                f"{what}: most in any span of any round", "", [max(values(gateway, "rolling", "most"))], at_most=limit
            ),
            figure(f"{what}: honest requests denied", "%", values(gateway, "rolling", "honest_lost_pct"), at_most=5),
            figure(f"{what}: rate of a flood", "%", values(gateway, "rolling", "steady_pct"), at_least=95),
            figure(f"{gateway}: answers other than 200 and 429", "", [errors]),
        ]
    compared = grid(["algorithm", "gateway", *columns.values()], rows)
    text = f"""
Three strict nodes allow {limit} in {span_s} s. In each round, one node restarts and another is killed, each just
after a burst. The first column of figures leaves out what passed in the last {unsent_s} s before the kill, at any node.
Honest callers never send more than the limit in a span.
"""
    return {"figures": figures, "tables": {"windows": compared}, "text": f"{compared}\n{table(figures)}{text}"}
