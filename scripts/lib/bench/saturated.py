"""`scripts/bench saturated`: how long commands and saves take while checks keep a node busy, against releases.

Name the program of each release with --released.
"""

import argparse
import contextlib
import json
import pathlib
import subprocess
import time
from collections.abc import Callable, Iterator
from typing import Any

from bench.figures import between, figure, spread, table
from bench.looking import Site, count_callers, windows
from bench.nodes import Node, http_port
from bench.probes import loop_ms
from bench.processes import BenchError
from launch.process import Process

further_rules = (
    '{name: bill, match: {tenant: "*"}, limits: [{requests: 1000, per: week}]}',
    '{name: trap, match: {bot: "*"}, limits: [{requests: 1, per: 1h}], ban: 1h}',
)
# Each command, and a text that its complete answer has.
commands = {
    "top": (("top",), "customer=heavy"),
    "usage": (("usage", "--rule", "bill", "-o", "csv"), "tenant=tenant-0"),
    "ban list": (("ban", "list"), "bot=scanner"),
}
tenants_count = 10_000
flood_s_max = 600
command_s_max = 120
Measured = dict[str, Any]


def _checks_and_cpu_s(node: Node) -> tuple[float, float]:
    verdicts = (count for name, count in node.metrics().items() if name.startswith("starling_verdicts_total"))
    return sum(verdicts), loop_ms(node) / 1000


def _checks_during(node: Node, work: Callable[[], object]) -> tuple[float, float]:
    """Checks for each second of the loop's CPU time, and that time."""
    checks_before, cpu_s_before = _checks_and_cpu_s(node)
    work()
    checks, cpu_s = _checks_and_cpu_s(node)
    return (checks - checks_before) / (cpu_s - cpu_s_before), cpu_s - cpu_s_before


@contextlib.contextmanager
def _flood(node: Node, load: pathlib.Path, folder: pathlib.Path, connections_count: int) -> Iterator[None]:
    """One check waits on each connection."""
    request = folder / "request"
    request.write_bytes(b"GET /v1/check?customer=flood-0000 HTTP/1.1\r\nHost: bench\r\n\r\n")
    words: list[object] = [load, "--protocol", "http", "--target", f"{node.address}:{http_port}", "--request", request]
    words += ["--callers", 10_000, "--connections", connections_count, "--seconds", flood_s_max]
    before, _ = _checks_and_cpu_s(node)
    client = Process("the flood", words, folder / "flood.log").start()
    try:
        node.wait("the flood", lambda _: _checks_and_cpu_s(node)[0] > before + 20 * connections_count, 60)
        yield
        if not client.running():
            raise BenchError(f"expected the flood to go on, found: {client.log()[-300:]}")
    finally:
        client.kill()


def _time_command(binary: pathlib.Path, node: Node, name: str) -> Measured:
    words, wanted = commands[name]
    output: list[str] = []

    def run() -> None:
        with contextlib.suppress(subprocess.TimeoutExpired):
            line = [str(binary), *words, "--server", node.address]
            output.append(
                subprocess.run(line, capture_output=True, text=True, timeout=command_s_max, check=False).stdout
            )

    usual_rate, _ = _checks_during(node, lambda: time.sleep(1.2))  # the node's last scan also becomes too old
    rate, cpu_s = _checks_during(node, run)
    is_complete = any(wanted in text and "whole table" not in text for text in output)
    return {"seconds": cpu_s, "is_complete": is_complete, "share": rate / usual_rate}


def _time_commands(site: Site, binary: pathlib.Path, load: pathlib.Path, folder: pathlib.Path) -> Measured:
    node = site.start_from_disk(binary, "1h")
    try:
        count_callers(node, tenants_count, "tenant")
        node.get("/v1/check?customer=heavy&hits=999", http_port)
        node.wait("a ban", lambda _: b"banned" in node.get("/v1/check?bot=scanner", http_port).body, 60)
        with _flood(node, load, folder, 1000):
            return {name: _time_command(binary, node, name) for name in commands}
    finally:
        node.kill()


def _oldest_save_s(site: Site, binary: pathlib.Path, load: pathlib.Path, folder: pathlib.Path, watch_s: float) -> float:
    """The flood begins before the first save, which writes the whole table."""
    node = site.start_from_disk(binary, "5s")
    started, oldest_s = time.monotonic(), 0.0
    try:
        with _flood(node, load, folder, 4096):
            ends = time.monotonic() + watch_s
            while time.monotonic() < ends:
                age_ms = node.status()["saved"]["last_ms_ago"]
                oldest_s = max(oldest_s, time.monotonic() - started if age_ms is None else age_ms / 1000)
                time.sleep(0.2)
    finally:
        node.kill()
    return oldest_s


def _version_of(binary: pathlib.Path) -> str:
    about = subprocess.run([binary, "version", "-o", "json"], capture_output=True, text=True, check=True)
    return str(json.loads(about.stdout)["version"])


def measure(options: argparse.Namespace, folder: pathlib.Path, progress: Callable[[str], None]) -> dict[str, Any]:
    if not options.released:
        raise BenchError("expected --released with the program of a release, found none")
    binaries = {"ours": options.build_dir / "src/app/starling"} | {_version_of(each): each for each in options.released}
    load = options.build_dir / "tests/load/starling-load"
    sizes, rounds, watch_s = ((20_000,), 1, 6) if options.quick else ((100_000, 1_000_000), 3, 20)

    cases: dict[str, dict[str, list[Measured]]] = {}
    saves: dict[str, dict[str, float]] = {}
    for size in sizes:
        for kind, window in windows.items():
            case = f"{size:,} {kind}"
            site = Site(folder, window, size, further_rules)
            site.fill(options.released[0])
            cases[case] = {name: [] for name in binaries}
            for number in range(rounds):
                for name, binary in binaries.items():
                    progress(f"saturated: {case} callers, round {number + 1} of {rounds}, {name}")
                    cases[case][name].append(_time_commands(site, binary, load, folder))
            if kind == "monthly":  # these have names too, so their file is the larger one
                progress(f"saturated: {case} callers, saves")
                saves[case] = {
                    name: _oldest_save_s(site, each, load, folder, watch_s) for name, each in binaries.items()
                }
    return {"cases": cases, "saves": saves}


def _seconds(runs: list[Measured], command: str) -> list[float]:
    """Empty unless each round has had a complete answer."""
    return [run[command]["seconds"] for run in runs] if all(run[command]["is_complete"] for run in runs) else []


def _figures_of(case: str, runs: dict[str, list[Measured]], command: str) -> list[Any]:
    ours = _seconds(runs["ours"], command)
    if not ours:
        raise BenchError(f"expected a complete answer of `{command}` with {case} callers, found another")
    complete = {name: _seconds(each, command) for name, each in runs.items() if name != "ours"}
    best = min(filter(complete.get, complete), key=lambda name: spread(complete[name])["median"], default=None)
    goal = {"at_most": 1.0} if spread(ours)["median"] < 1 else {"ratio_at_most": 2.0} if best else {}
    shares = [run[command]["share"] for run in runs["ours"]]
    return [
        figure(f"{case}: `{command}`", "s", ours, other=best, other_values=best and complete[best], **goal),
        figure(f"{case}: share of checks beside `{command}`", "", shares, at_least=2 / 3),
    ]


def summarize(raw: dict[str, Any]) -> dict[str, Any]:
    names = list(next(iter(raw["cases"].values())))
    rows = [f"| seconds | {' | '.join(names)} |", "|---" * (len(names) + 1) + "|"]
    figures = []
    for case, runs in raw["cases"].items():
        for command in commands:
            cells = [_seconds(runs[name], command) for name in names]
            texts = [between(spread(cell)) if cell else "incomplete" for cell in cells]
            rows.append(f"| {case}: `{command}` | {' | '.join(texts)} |")
            figures += _figures_of(case, runs, command)
    for case, ages in raw["saves"].items():
        rows.append(f"| {case}: oldest save | {' | '.join(f'{ages[name]:.1f}' for name in names)} |")
        figures.append(figure(f"{case}: oldest save", "s", [ages["ours"]], at_most=10))

    text = """
One check waits on each of 1,000 connections. The time of a command is the CPU time of the node's event loop meanwhile, which equals
the time on the clock if the node has a core to itself. `usage` lists a rule with 10,000 further callers. The share of checks is their
number for each second of that time, divided by the same without the command. The age of the newest save is watched once, for 20 s
from a start from disk, with 4,096 connections.
"""
    return {"figures": figures, "text": "\n".join(rows) + "\n\n" + table(figures) + text}
