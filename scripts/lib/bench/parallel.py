"""`scripts/bench parallel`: how many requests of one caller pass if they reach all nodes at the same moment."""

import argparse
import contextlib
import http.client
import pathlib
import socket
import statistics
import time
from collections.abc import Callable
from typing import Any

from bench.figures import figure
from bench.nodes import Node, answer_s_max, http_port, network
from bench.processes import BenchError

cases = ((5, 1, 20), (3, 5, 60), (10, 5, 100), (3, 100, 300))  # nodes, limit, parallel requests
admissions = {"default": "", "optimistic": "admission: optimistic, ", "strict": "admission: strict, "}  # what their rules say
pause_s = 0.02  # so that the gossip of one burst is over before the next


def _burst(links: list[socket.socket], admission: str, caller: int) -> int:
    request = f"GET /v1/check?{admission}=caller-{caller} HTTP/1.1\r\nHost: bench\r\n\r\n".encode()
    for link in links:
        link.sendall(request)
    statuses = []
    for link in links:
        answer = http.client.HTTPResponse(link)
        answer.begin()
        answer.read()
        statuses.append(answer.status)
    if not set(statuses) <= {200, 429}:
        raise BenchError(f"expected the statuses 200 and 429, found {sorted(set(statuses))}")
    return statuses.count(200)


def _case(binary: pathlib.Path, folder: pathlib.Path, case: tuple[int, int, int], callers: int) -> dict[str, Any]:
    count, limit, requests = case
    rules = folder / "rules.yaml"
    rules.write_text("rules:\n" + "".join(
        f'  - {{name: {each}, match: {{{each}: "*"}}, {option}limits: [{{requests: {limit}, per: year}}]}}\n'
        for each, option in admissions.items()), encoding="ascii")
    prefix = network(count)
    hosts = [f"{prefix}.{number + 1}" for number in range(count)]
    passed: dict[str, list[int]] = {each: [] for each in admissions}
    with contextlib.ExitStack() as running:
        nodes = []
        for host in hosts:
            nodes.append(Node(binary, host, folder, ",".join(hosts), rules))
            running.callback(nodes[-1].kill)
        for node in nodes:
            node.wait("readiness among all", lambda each: each.ready() and each.alive_count() == count, 30)
        links = [running.enter_context(socket.create_connection((hosts[number % count], http_port), answer_s_max))
                 for number in range(requests)]
        for caller in range(callers):
            for admission in admissions:
                passed[admission].append(_burst(links, admission, caller))
                time.sleep(pause_s)
    return {"nodes": count, "limit": limit, "requests": requests, "passed": passed}


def measure(options: argparse.Namespace, folder: pathlib.Path, progress: Callable[[str], None]) -> list[dict[str, Any]]:
    chosen, callers = (cases[1:2], 5) if options.quick else (cases, 100)
    raw = []
    for case in chosen:
        progress(f"parallel: {case[0]} nodes, limit {case[1]}")
        raw.append(_case(options.build_dir / "src/app/starling", folder, case, callers))
    return raw


def summarize(raw: list[dict[str, Any]]) -> dict[str, Any]:
    rows = ["| nodes | limit | parallel requests | default | `optimistic` | `strict` |", "|---|---|---|---|---|---|"]
    for case in raw:
        cells = [f"{statistics.mean(passed):.1f} ({min(passed)}-{max(passed)})" for passed in map(case["passed"].get, admissions)]
        rows.append(f"| {case['nodes']} | {case['limit']} | {case['requests']} | {' | '.join(cells)} |")
    wrong = {each: sum(passed != case["limit"] for case in raw for passed in case["passed"][each]) for each in ("default", "strict")}
    return {"figures": [figure(f"{each}, parallel bursts that pass more or less than the limit", "", [count], at_most=0)
                        for each, count in wrong.items()],
            "tables": {"parallel": "\n".join(rows)}, "text": "\n".join(rows) + f"""

Requests that pass in a burst: the mean of {len(raw[0]["passed"]["strict"])} callers, with the lowest and the highest. Each request has a
connection of its own. All nodes and the client share the machine.
"""}
