"""`scripts/bench strict`: three nodes under each admission, beside three envoyproxy/ratelimit with Redis, by gRPC."""

import argparse
import contextlib
import json
import pathlib
import shutil
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from bench import rivals
from bench.figures import between, figure, grid, spread, table
from bench.frontends import rate_limit_request
from bench.nodes import Node, network
from bench.processes import BenchError, Server, run_client
from bench.tls import method

programs = (("taskset", "util-linux"), ("redis-server", "redis-server"))
rival = "ratelimit + Redis"
far, new = "far from a large limit", "every caller new, limit 5"
limits = {far: rivals.limit, new: 5}
columns = {"default": "default", "strict": "`strict`", "optimistic": "`optimistic`", rival: rival}  # their titles


def check() -> None:
    if not shutil.which("service_cmd"):
        raise BenchError(f"expected service_cmd in PATH, found none; {rivals.installs['service_cmd']}")


def start_rival(hosts: list[str], folder: pathlib.Path, running: contextlib.ExitStack) -> list[Server]:
    servers = [Server(rivals.redis(folder, hosts[0]), None, (hosts[0], 6379), folder / "redis.log")]
    running.callback(servers[0].stop)
    for host in hosts:
        servers.append(Server(rivals.ratelimit(folder, host, hosts[0]), None, (host, rivals.port), folder / f"{host}.log"))
        running.callback(servers[-1].stop)
    return servers


def start_nodes(hosts: list[str], build: pathlib.Path, folder: pathlib.Path, running: contextlib.ExitStack) -> list[Node]:
    nodes = []
    for host in hosts:
        nodes.append(Node(build / "src/app/starling", host, folder, ",".join(hosts), folder / "rules.yaml", headers="none"))
        running.callback(nodes[-1].kill)
    for node in nodes:
        node.wait("readiness among all", lambda each: each.ready() and each.alive_count() == len(hosts), 30)
    return nodes


def _rate(case: str, host: str, build: pathlib.Path, folder: pathlib.Path, seconds: float) -> float:
    message = folder / f"{host}.message"
    message.write_bytes(rate_limit_request(f"{host}/{seconds}-000000" if case == new else "caller-0000"))
    result = json.loads(run_client([build / "tests/load/starling-load", "--protocol", "grpc", "--path", method, "--request", message,
                                    "--target", f"{host}:{rivals.port}", "--connections", 20, "--seconds", seconds,
                                    "--callers", 1_000_000 if case == new else 1], 1))
    if result["failed"] or result["denied"]:
        raise BenchError(f"expected {host} to allow all requests, found {result['denied']} denied and {result['failed']} failed")
    return float(result["rate"])


def _round(case: str, who: str, build: pathlib.Path, folder: pathlib.Path, seconds: float) -> float:
    prefix = network(3)
    hosts = [f"{prefix}.{number}" for number in (1, 2, 3)]
    rivals.write_rules(folder, limits[case], who)
    with contextlib.ExitStack() as running, ThreadPoolExecutor(len(hosts)) as clients:
        if who == rival:
            start_rival(hosts, folder, running)
        else:
            start_nodes(hosts, build, folder, running)
        list(clients.map(lambda host: _rate(case, host, build, folder, seconds / 4), hosts))  # warms up
        return sum(clients.map(lambda host: _rate(case, host, build, folder, seconds), hosts))


def measure(options: argparse.Namespace, folder: pathlib.Path, progress: Callable[[str], None]) -> dict[str, Any]:
    rounds, seconds = (1, 0.4) if options.quick else (7, 1.0)
    raw: dict[str, Any] = {case: {who: [] for who in columns} for case in limits}
    for number in range(rounds):
        progress(f"strict: round {number + 1} of {rounds}")
        for case, contenders in raw.items():
            for who, rates in contenders.items():
                rates.append(_round(case, who, options.build_dir, folder, seconds))
    return raw


def summarize(raw: dict[str, Any]) -> dict[str, Any]:
    goals = {(far, "optimistic"): 0.9, (new, rival): 2}
    figures = [figure(f"{ours}, {case}", "/s", rates[ours], other=who, other_values=rates[who], ratio_at_least=goals.get((case, who)))
               for ours in ("default", "strict") for case, rates in raw.items() for who in ("optimistic", rival)]
    rows = [[case, *(between(spread(rates[who])) for who in columns)] for case, rates in raw.items()]
    shown = grid(["checks a second", *columns.values()], rows)
    return {"figures": figures, "tables": {"strict": shown}, "text": table(figures) + """
Three instances, each with a client of 20 gRPC connections; the sum of their rates. All share the machine. Far from the limit there is one
caller. Under a limit of 5 each request of a new caller needs a claim, except under `optimistic`.
"""}
