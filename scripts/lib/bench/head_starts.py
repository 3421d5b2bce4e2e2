"""The part of `scripts/bench queue` in which users go before a batch: by `head_start` behind three gateways, and by
priorities in one HAProxy that stands before all slots.

Each round has its own seed, and a pool of slots on either side. All pools run at the same time.
"""

import asyncio
import json
import pathlib
import statistics
import time
from collections.abc import Callable, Sequence
from typing import Any

from bench.figures import between, figure, grid, quantile, spread, table
from bench.nodes import Nodes
from bench.proxies import Listens, Proxies, report_port
from bench.slots import Load, Pool, call_s, service
from cluster.network import own_loopback

slots_count, users_slots_count = 4, 2
workers_count = 30
head_start, queue_s = "1m", 120
warm_s = 4  # until the batch fills slots and queue
seeds, quick_seeds = (10, 20, 30, 40, 50), (1,)
service_address = "127.0.0.1"
ours, reference = f"`head_start: {head_start}`, three gateways", "one HAProxy with priorities"


def _pools(side: str, seeds: Sequence[int]) -> list[Pool]:
    users_per_s = users_slots_count / statistics.mean(call_s)
    return [Pool(f"{side}-{seed}", "/classes", 1, Load(slots_count, users_per_s, seed)) for seed in seeds]


def _rule(pool: Pool) -> dict[str, Any]:
    return {
        "name": pool.name,
        "match": {"principal": pool.name},
        "at_once": slots_count,
        "lease": "5m",
        "queue": f"{queue_s}s",
        "overrides": [{"match": {"class": "user"}, "head_start": head_start}],
    }


async def _run(gateways_of: dict[Pool, list[Listens]], seconds: float) -> dict[str, Any]:
    """Returns the results of each pool by its name. Workers and users are spread over all gateways of their pool."""
    async with service(service_address, list(gateways_of)):
        batch = [
            asyncio.create_task(pool.work(gateways[number % len(gateways)]))
            for pool, gateways in gateways_of.items()
            for number in range(workers_count)
        ]
        await asyncio.sleep(warm_s)
        began = time.monotonic()
        users = (pool.send_users(gateways, seconds) for pool, gateways in gateways_of.items())
        await asyncio.gather(asyncio.sleep(seconds), *users)
        for worker in batch:
            if not worker.cancel():
                worker.result()  # it has failed
    return {pool.name: pool.results(began, began + seconds) for pool in gateways_of}


def measure(
    build_dir: pathlib.Path, is_quick: bool, folder: pathlib.Path, progress: Callable[[str], None]
) -> dict[str, Any]:
    progress("queue: a head start")
    seconds, chosen = (6, quick_seeds) if is_quick else (120, seeds)
    pools = {ours: _pools("starling", chosen), reference: _pools("haproxy", chosen)}
    config = folder / "rules.yaml"
    config.write_text(json.dumps({"rules": [_rule(pool) for pool in pools[ours]]}), encoding="utf-8")
    with (
        own_loopback(),
        Nodes(build_dir / "src/app/starling", folder, 3, config, report_port=str(report_port)) as nodes,
        Proxies(folder, build_dir, service_address) as proxies,
    ):
        first, *others = (node.address for node in nodes.all)
        gateways = [proxies.start_nginx([first]), *map(proxies.start_haproxy, others)]
        names = [pool.name for pool in pools[reference]]
        alone = proxies.start_haproxy_with_priorities(nodes.spare_address, names, slots_count)
        gateways_of = {pool: gateways for pool in pools[ours]} | {pool: [alone] for pool in pools[reference]}
        found = asyncio.run(_run(gateways_of, seconds))
    return {"seconds": seconds, "rounds": {way: [found[pool.name] for pool in own] for way, own in pools.items()}}


def _values(rounds: list[dict[str, Any]]) -> dict[str, list[float]]:
    """A user who is not served has waited without end."""
    waits_s = [each["waits_s"] + [float("inf")] * (each["users"] - len(each["waits_s"])) for each in rounds]
    return {
        "median": [quantile(each, 0.5) for each in waits_s],
        "longest": [max(each) for each in waits_s],
        "busy": [each["busy_pct"] for each in rounds],
    }


def summarize(raw: dict[str, Any]) -> dict[str, Any]:
    values = {way: _values(rounds) for way, rounds in raw["rounds"].items()}
    served = {way: sum(len(each["waits_s"]) for each in rounds) for way, rounds in raw["rounds"].items()}
    users = {way: sum(each["users"] for each in rounds) for way, rounds in raw["rounds"].items()}
    peaks = {way: max(each["peak"] for each in rounds) for way, rounds in raw["rounds"].items()}

    def compared(what: str, unit: str, key: str, **goals: float) -> Any:
        beside = {"other": reference, "other_values": values[reference][key]}
        return figure(f"head start: {what}", unit, values[ours][key], **beside, **goals)

    figures = [
        compared("median wait of a user", "s", "median", at_most=1, ratio_at_most=1.5),
        compared("longest wait of a user", "s", "longest", at_most=3),
        compared("slots busy", "%", "busy", at_least=95),
        # These two cover all rounds, because a median would hide a bad one.
        figure("head start: users not served", "", [users[ours] - served[ours]], at_most=0),
        figure("head start: most calls at once", "", [peaks[ours]], at_most=slots_count),
    ]
    head = ["who orders", "users served", "median wait, s", "longest wait, s", "slots busy, %", "most calls at once"]
    rows = [
        [way, f"{served[way]} of {users[way]}", *(between(spread(each)) for each in own.values()), str(peaks[way])]
        for way, own in values.items()
    ]
    waits = grid(head, rows)
    text = f"""
For the head start, {workers_count} workers share {slots_count} slots with users who need {users_slots_count} of them,
for {raw["seconds"]} s. Both arrive at one nginx with the module and two HAProxys with Lua, each with its own node.
"""
    return {"figures": figures, "tables": {"queue, head start": waits}, "text": f"{waits}\n{table(figures)}{text}"}
