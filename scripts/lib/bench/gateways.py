"""`scripts/bench gateways`: what a limited request costs nginx, HAProxy or Envoy and the node together, and what a flood gets through.
events.py adds the streams of language models.

STARLING_HAPROXY names a second HAProxy, which is measured beside the installed one. Envoy is left out unless it is in PATH or
STARLING_ENVOY, or scripts/interop has installed it. --write needs it.
"""

import argparse
import contextlib
import os
import pathlib
import re
import time
from collections.abc import Callable, Iterator
from typing import Any

from bench import events
from bench.figures import between, figure, grid, spread, table
from bench.flood import allow_many_files, flood
from bench.gateway_ways import Way, Ways, no_limit
from bench.nodes import Node, network
from bench.processes import BenchError, Server, run_client

programs = (("taskset", "util-linux"), ("h2load", "nghttp2-client"), ("nginx", "nginx"), ("dh_nginx", "nginx-dev"), ("haproxy", "haproxy"))
connections_count = 32
rules = """rules:
  - {name: steady, match: {principal: "steady*"}, limits: [{requests: 1000000000, per: 366d}]}
  - {name: flood, match: {principal: "flood*"}, limits: [{requests: 5, per: 366d}]}
"""


def _load(address: str, requests_count: int) -> None:
    said = run_client(["h2load", "--h1", "-c", connections_count, "-n", requests_count, "-N", "10s", "-H", "X-Api-Key: steady",
                       f"http://{address}:8000/"], 1)
    if f" {requests_count} 2xx" not in said:
        raise BenchError(f"expected {requests_count} answers with 200, found {re.findall('status codes.*', said)}")


def _checks_count(node: Node) -> float:
    return sum(count for name, count in node.metrics().items() if re.match(r'starling_requests_total.*"(200|OK)"', name))


def _measure_way(way: Way, node: Node, folder: pathlib.Path, requests_count: int) -> dict[str, float]:
    gateway = Server(way.command, 0, (node.address, 8000), folder / "gateway.log")
    try:
        _load(node.address, requests_count // 10)  # connections are open afterwards
        checks_count = _checks_count(node)
        gateway_s, node_s = gateway.cpu_s(), node.cpu_s()
        _load(node.address, requests_count)
        gateway_s, node_s = gateway.cpu_s() - gateway_s, node.cpu_s() - node_s
        if not way.asks():
            return {"cpu_us": 1e6 * gateway_s / requests_count}
        checks_count = _checks_count(node) - checks_count
        if checks_count != requests_count:
            raise BenchError(f"{way.gateway}, {way.name}: expected {requests_count} checks at the node, found {checks_count:.0f}")
        return {"cpu_us": 1e6 * (gateway_s + node_s) / requests_count, "node_us": 1e6 * node_s / requests_count,
                "passed": flood(node.address, 8000, headers={"X-Api-Key": f"flood-{time.monotonic_ns()}"})[200]}
    finally:
        gateway.stop()


def _measure_ways(ways: list[Way], maker: Ways, node: Node, folder: pathlib.Path, progress: Callable[[str], None], *, rounds: int,
                  requests_count: int) -> dict[str, Any]:
    raw: dict[str, Any] = {}
    service = Server(maker.nginx_command(f"server {{ listen {node.address}:9000; return 200 hello; }}"), 1, (node.address, 9000),
                     folder / "service.log")
    try:
        for number in range(rounds):
            for way in ways if number % 2 == 0 else reversed(ways):
                progress(f"gateways: round {number + 1} of {rounds}, {way.gateway}, {way.name}")
                for what, value in _measure_way(way, node, folder, requests_count).items():
                    raw.setdefault(way.gateway, {}).setdefault(way.name, {}).setdefault(what, []).append(value)
    finally:
        service.stop()
    return raw


@contextlib.contextmanager
def _node(build: pathlib.Path, address: str, folder: pathlib.Path, **settings: object) -> Iterator[Node]:
    node = Node(build / "src/app/starling", address, folder, config=folder / "rules.yaml", **settings)
    try:
        node.wait("readiness", Node.ready, 60)
        yield node
    finally:
        node.kill()


def measure(options: argparse.Namespace, folder: pathlib.Path, progress: Callable[[str], None]) -> dict[str, Any]:
    rounds, requests_count = (1, 1600) if options.quick else (9, 16_000)
    allow_many_files()
    address = f"{network(1)}.1"
    maker = Ways(folder, address, options.build_dir.resolve())
    (folder / "rules.yaml").write_text(f"{rules}  - {events.rule}\n", encoding="utf-8")
    envoy_ways = maker.of_envoy()
    if not envoy_ways and (options.only or options.write):  # the page would lose its rows for Envoy
        raise BenchError("expected envoy in PATH or STARLING_ENVOY, found none; scripts/interop --install brings one")
    raw: dict[str, Any] = {}
    if not options.only:
        ways = maker.of_nginx()
        for program in filter(None, ("haproxy", os.environ.get("STARLING_HAPROXY"))):
            ways += maker.of_haproxy(program)
        with _node(options.build_dir, address, folder, spoe_port=8082, http_listen=f"unix:{folder}/http.sock", report_port=4292,
                   spoe_listen=f"unix:{folder}/spoe.sock", attributes="principal=X-Api-Key|@client_ip", trusted_hops=1) as node:
            raw["events"] = events.measure(maker.for_models(), node, rounds, requests_count // 4, progress)
            raw |= _measure_ways(ways, maker, node, folder, progress, rounds=rounds, requests_count=requests_count)
    if envoy_ways:
        # Envoy adds X-RateLimit itself. It is slower than the others, so fewer requests are enough.
        with _node(options.build_dir, address, folder, headers="ietf") as node:
            raw |= _measure_ways(envoy_ways, maker, node, folder, progress, rounds=min(rounds, 5), requests_count=requests_count // 4)
    return raw


def summarize(raw: dict[str, Any]) -> dict[str, Any]:
    figures, rows = [], []
    for gateway, ways in raw.items():
        if gateway == "events":
            continue
        if "module" in ways:
            figures.append(figure(f"{gateway}, module: CPU a request", "us", ways["module"]["cpu_us"], other=no_limit,
                                  other_values=ways[no_limit]["cpu_us"], ratio_at_most=1.5))
        for name, found in ways.items():
            ratios = [mine / plain for mine, plain in zip(found["cpu_us"], ways[no_limit]["cpu_us"], strict=True)]
            cells = [between(spread(values)) if values else "" for values in (found["cpu_us"], ratios, found.get("node_us"), found.get("passed"))]
            rows.append([gateway, name, *cells])
    head = ["gateway", "way", "CPU a request, us", "times no limit", "of that the node, us", "passed in a flood"]
    shown = [row for row in rows if "Unix socket" not in row[1]]
    return {"figures": figures, "tables": {"gateways": grid(head, shown)}, "text": f"""{table(figures)}
{grid(head, rows)}
CPU of gateway plus node, for allowed requests of one key on {connections_count} connections. The gateway has one worker on one core; h2load
and the service have the other, and the node may use both. The gateways' own limiters send no rate-limit headers. A flood is 3,000
requests on 1,000 connections against a limit of 5.

{events.text(raw["events"]) if "events" in raw else ""}"""}
