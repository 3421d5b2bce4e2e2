"""`scripts/bench lists`: the hourly job of docs/blocks.md, against that of 0.8.0 with grep, iprange and jq."""

import argparse
import ipaddress
import os
import pathlib
import random
import re
import subprocess
from collections.abc import Callable
from typing import Any

from bench.figures import figure, table
from bench.nodes import Node, Nodes
from bench.processes import BenchError

tree = pathlib.Path(__file__).resolve().parents[3]
programs = (("curl", "curl"), ("iprange", "iprange"), ("jq", "jq"), ("time", "time"))
rules = 'rules: [{name: site, match: {client_ip: "*"}, limits: [{requests: 100, per: 1m}]}]\n'
cases = ("first load", "a tenth changes")


def _write_list(path: pathlib.Path, first: int, networks_count: int) -> None:
    """Five lines make one network, and no two networks are adjacent."""
    lines = []
    for number in range(first, first + networks_count):
        start = ipaddress.IPv4Address("11.0.0.0") + number * 4096
        lines += [f"{start + offset}\n" for offset in range(4)] + [f"{start + 4}/30 ; SBL{number}\n"]
    random.Random(first).shuffle(lines)
    path.write_text("".join(lines), encoding="ascii")


def _run_job(job: str, node: Node, binary: pathlib.Path, folder: pathlib.Path) -> dict[str, float]:
    """GNU time measures, because a child of Python would begin with Python's peak of memory."""
    path = f"{binary.resolve().parent}:{os.environ['PATH']}"
    environment = os.environ | {"PATH": path, "STARLING_SERVER": node.address}
    node_before_s = node.cpu_s()
    words = ["time", "-f", "%U %S %M", "bash", "-c", job]
    done = subprocess.run(words, cwd=folder, env=environment, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise BenchError(f"expected the job to succeed, found: {done.stderr.strip()}")
    user_s, system_s, peak_kib = map(float, done.stderr.split()[-3:])
    added = int(re.findall(r"(\d+) added", done.stdout)[0])
    return {"job": user_s + system_s, "node": node.cpu_s() - node_before_s, "peak": peak_kib / 1024, "added": added}


def measure(options: argparse.Namespace, folder: pathlib.Path, progress: Callable[[str], None]) -> dict[str, Any]:
    networks_count, rounds = (2000, 1) if options.quick else (40_000, 5)
    jobs = {
        "new": re.findall(r"(?s)```bash\n(.*?)```", (tree / "docs/blocks.md").read_text(encoding="utf-8"))[0],
        "old": (tree / "tests/interop/list-job-0.8.0.sh").read_text(encoding="utf-8"),
    }
    binary, config = options.build_dir / "src/app/starling", folder / "rules.yaml"
    config.write_text(rules, encoding="utf-8")
    (folder / "own.txt").write_text("10.0.0.0/8\n", encoding="ascii")
    firsts = dict(zip(cases, (0, networks_count // 10), strict=True))
    for first in firsts.values():
        _write_list(folder / f"{first}.txt", first, networks_count)

    raw: dict[str, Any] = {"networks": networks_count} | {name: {case: [] for case in cases} for name in jobs}
    for number in range(rounds):
        progress(f"lists: round {number + 1} of {rounds}")
        for name, job in jobs.items():
            with Nodes(binary, folder, 1, config) as nodes:
                for case, first in firsts.items():
                    (folder / "lists.txt").write_text(f"file://{folder}/{first}.txt\n", encoding="utf-8")
                    found = _run_job(job, nodes.all[0], binary, folder)
                    if found["added"] != (first or networks_count):
                        raise BenchError(f"expected {first or networks_count} new blocks, found {found['added']}")
                    raw[name][case].append(found)
    return raw


def summarize(raw: dict[str, Any]) -> dict[str, Any]:
    def compared(what: str, unit: str, case: str, key: str, **goal: float) -> Any:
        new, old = ([each[key] for each in raw[name][case]] for name in ("new", "old"))
        return figure(f"{case}: {what}", unit, new, other="job of 0.8.0", other_values=old, **goal)

    figures = []
    for case in cases:
        figures.append(compared("CPU of the job", "s", case, "job", ratio_at_most=1))
        figures.append(compared("CPU of the node", "s", case, "node"))
        figures.append(compared("memory of the largest process", "MiB", case, "peak", at_most=100))
    text = f"""
Both jobs run as printed, with the same binary. They read a local file of {5 * raw["networks"]:,} lines in random order, which merge
into {raw["networks"]:,} networks. The step needs `curl`, `iprange`, `jq` and GNU `time`.
"""
    return {"figures": figures, "text": table(figures) + text}
