"""`scripts/bench million`: a merge and a decision with a million counters, beside those of version 0.4.0.

Build both folders first: ninja -C DIR tests/bench/core_bench tests/bench/gossip_bench.
"""

import argparse
import json
import pathlib
from collections.abc import Callable
from typing import Any, NamedTuple

from bench.core import slim
from bench.figures import figure, table
from bench.processes import BenchError, run_client

programs = (("taskset", "util-linux"),)
baseline = "0.4.0"


class Case(NamedTuple):
    program: str
    name: str
    key: str
    ratio_at_most: float


cases = {"a merged count": Case("gossip_bench", "join/delta/1M_counters_3_nodes", "ns_per_item", 1 / 1.5),
         "a decision": Case("core_bench", "decide/known/1000000", "median_ns", 1)}


def _time_ns(case: Case, build: pathlib.Path) -> float:
    program = build / "tests/bench" / case.program
    if not program.exists():
        raise BenchError(f"expected a program at {program}, found none; ninja -C {build} tests/bench/{case.program}")
    said = run_client([program, f"--benchmark_filter=^{case.name}(/|$)", "--benchmark_format=json"], 0)
    return float(slim(json.loads(said))[case.name][case.key][0])


def measure(options: argparse.Namespace, _folder: pathlib.Path, progress: Callable[[str], None]) -> dict[str, Any]:
    if not options.baseline:
        raise BenchError(f"expected --baseline with a build folder of {baseline}, found none")
    rounds = 1 if options.quick else 3
    raw: dict[str, Any] = {what: {"ours": [], baseline: []} for what in cases}
    for number in range(rounds):
        for what, case in cases.items():
            progress(f"million: round {number + 1} of {rounds}, {what}")
            raw[what]["ours"].append(_time_ns(case, options.build_dir))
            raw[what][baseline].append(_time_ns(case, options.baseline))
    return raw


def summarize(raw: dict[str, Any]) -> dict[str, Any]:
    figures = [figure(what, "ns", raw[what]["ours"], other=baseline, other_values=raw[what][baseline], ratio_at_most=case.ratio_at_most)
               for what, case in cases.items()]
    return {"figures": figures, "text": table(figures) + "\nThese are two benchmarks of `core`. The two builds take turns on one core.\n"}
