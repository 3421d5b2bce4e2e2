"""`scripts/bench instructions`: the instructions that a node spends on a check by HTTP, counted by callgrind.

Other load does not change this figure, so it shows small differences. It leaves out the kernel, and waits for memory.
Name other programs with --released, to compare with them.
"""

import argparse
import pathlib
import re
import tempfile
from collections.abc import Callable
from typing import Any

from bench.figures import figure, table
from bench.nodes import Node, answer_s_max, http_port, network
from bench.processes import BenchError
from launch.process import stop_all
from launch.web import Session

programs = (("valgrind", "valgrind"),)
plenty = "limits: [{requests: 1000000, per: 366d}]"
rules = {
    "a fixed window": plenty,
    "a denial": "limits: [{requests: 1, per: 366d}]",
    "a sliding window": f"{plenty}, algorithm: sliding_window",
    "a strict limit": f"{plenty}, admission: strict",
    "a token bucket": "limits: [{requests: 1000000, per: 1h, burst: 1000000}]",
    "a call and its report": "limits: [{tokens: 1000000000, per: year}], expected_cost: 100, at_once: 5",
}
callers_count = 100
wait_s_max = 120


def _ask(node: Node, checks_count: int) -> None:
    with Session(node.address, http_port, answer_s_max) as session:
        for number in range(checks_count):
            answer = session.check(user=f"caller-{number % callers_count}")
            if "Starling-Lease" in answer.headers:
                answer = session.request(
                    f"/v1/report?starling-lease={answer.headers['Starling-Lease']}&tokens=9", "POST"
                )
            if answer.status not in (200, 429):
                raise BenchError(f"expected status 200 or 429, found {answer}")


def _count_life(binary: pathlib.Path, config: pathlib.Path, checks_count: int) -> int:
    """The instructions of a node from its start to its end."""
    counts = config.with_name("callgrind.out")
    under = ["valgrind", "--quiet", "--tool=callgrind", f"--callgrind-out-file={counts}"]
    settings = {"config": config, "max_counters": 10_000, "state_dir": config.with_name("state")}
    node = Node(binary, f"{network(1)}.1", config.parent, under=under, **settings)
    try:
        node.wait("readiness", Node.ready, wait_s_max)
        _ask(node, checks_count)
    finally:
        stop_all([node], wait_s_max)

    total = re.search(r"(?m)^totals: (\d+)", counts.read_text(encoding="utf-8", errors="replace"))
    if not total:
        raise BenchError(f"expected a total from callgrind, found none: {node.log()[-300:]}")
    return int(total[1])


def _count_check(binary: pathlib.Path, folder: pathlib.Path, rule: str, checks_count: int) -> float:
    """The difference between two lives leaves out the start, the end and each caller's first check."""
    totals = []
    for count in (callers_count, callers_count + checks_count):
        life = pathlib.Path(tempfile.mkdtemp(dir=folder))
        config = life / "rules.yaml"
        config.write_text(f'rules: [{{name: r, match: {{user: "*"}}, {rule}}}]\n', encoding="utf-8")
        totals.append(_count_life(binary, config, count))
    return (totals[1] - totals[0]) / checks_count


def measure(options: argparse.Namespace, folder: pathlib.Path, progress: Callable[[str], None]) -> dict[str, Any]:
    checks_count = 2_000 if options.quick else 20_000
    binaries = {"ours": options.build_dir / "src/app/starling"} | {str(each): each for each in options.released or ()}
    cases: dict[str, dict[str, float]] = {}
    for title, rule in list(rules.items())[: 1 if options.quick else None]:
        progress(f"instructions: {title}")
        cases[title] = {name: _count_check(binary, folder, rule, checks_count) for name, binary in binaries.items()}
    return {"checks": checks_count, "cases": cases}


def summarize(raw: dict[str, Any]) -> dict[str, Any]:
    figures = []
    for title, counted in raw["cases"].items():
        ours = [counted["ours"]]
        compared = [
            figure(title, "instructions", ours, other=name, other_values=[count])
            for name, count in counted.items()
            if name != "ours"
        ]
        figures += compared or [figure(title, "instructions", ours)]
    text = f"""
The mean of {raw["checks"]:,} checks of {callers_count} callers at a single node, one at a time on one connection.
"""
    return {"figures": figures, "text": table(figures) + text}
