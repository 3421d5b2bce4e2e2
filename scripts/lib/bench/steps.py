"""Runs the steps of `scripts/bench`: each measures (raw results, kept as JSON in the build folder) and then summarizes them.

A step is a module with `measure(options, folder, progress)` and `summarize(raw)`. A summary has `figures` (bench/figures.py),
`text` (Markdown), and `rows` or `tables` if the step is published (bench/book.py). The raw results are kept, so that a report can be
made again without a new measurement.
"""

import argparse
import json
import os
import pathlib
import tempfile

from bench import (
    cluster,
    core,
    crash,
    front_step,
    gateways,
    idle,
    instructions,
    latency,
    looking,
    memory,
    parallel,
    queues,
    rivals,
    strict,
    tls,
    windows,
)
from bench.processes import BenchError, need

modules = {"core": core, "frontends": front_step, "memory": memory, "latency": latency, "idle": idle, "tls": tls,
           "gateways": gateways, "rivals": rivals, "strict": strict, "cluster": cluster, "parallel": parallel,
           "looking": looking, "crash": crash, "windows": windows, "queue": queues, "instructions": instructions}
# The programs that each step needs from scripts/build; `core` builds more.
node, load = "src/app/starling", "tests/load/starling-load"
built = {"core": (), "frontends": (node, load, "tests/bench/bare_http", "tests/bench/bare_grpc"), "memory": (node,),
         "latency": (node, load, "tests/bench/count_delay"), "idle": (node,), "tls": (node,), "gateways": (node,),
         "rivals": (node, load), "strict": (node, load), "cluster": (node, load), "parallel": (node,), "looking": (node,),
         "crash": (node,), "windows": (node,), "queue": (node,), "instructions": (node,)}
published = ("rivals", "frontends", "tls", "latency", "memory", "idle", "cluster", "strict", "parallel", "gateways", "looking",
             "windows", "queue")


def check(names, build_dir):
    """Checks before the first step that all programs for these steps exist."""
    for name in names:
        for program in built[name]:
            if not os.access(build_dir / program, os.X_OK):
                raise BenchError(f"expected a program at {build_dir / program}, found none; run scripts/build")
        need(getattr(modules[name], "programs", ()))
        if hasattr(modules[name], "check"):
            modules[name].check()


def absent(options: argparse.Namespace) -> dict[str, str]:
    """The steps that `all` leaves out, and why. Rivals come from outside the distribution."""
    reasons = {} if options.released else {"crash": "it needs --released"}
    for name in ("rivals", "strict", "cluster"):
        try:
            check([name], options.build_dir)
        except BenchError as problem:
            reasons[name] = str(problem)
    return reasons


def label(name: str, options: argparse.Namespace) -> str:
    """The arguments that name a run, in reports and on the page."""
    if name == "cluster":
        return cluster.label(options.rate)
    return f"{name} --only {options.only}" if options.only else name


def run(name, options, known, progress):
    """Returns {"about", "summary"} of a new measurement, or of the last run if `options.again`."""
    stem = "-".join(word.lstrip("-") for word in label(name, options).split())
    kept = options.build_dir / "bench" / f"{stem}{'-quick' if options.quick else ''}.json"
    if options.again:
        try:
            found = json.loads(kept.read_text(encoding="utf-8"))
        except (OSError, ValueError):
            raise BenchError(f"expected what an earlier `scripts/bench {label(name, options)}` has kept in {kept}, found nothing of the kind; "
                             "run it without --again") from None
    else:
        with tempfile.TemporaryDirectory(prefix="starling-bench-") as folder:
            found = {"about": known, "raw": modules[name].measure(options, pathlib.Path(folder), progress)}
        kept.parent.mkdir(exist_ok=True)
        kept.write_text(json.dumps(found), encoding="utf-8")
    return {"about": found["about"], "summary": modules[name].summarize(found["raw"])}
