"""The second part of `scripts/bench looking`: the longest wait of a check during a reload or a listing of many plans."""

import json
import pathlib
import subprocess
import time
from collections.abc import Callable
from typing import Any

from bench.book import replace
from bench.figures import between, figure, grid, no_worse, spread, table
from bench.nodes import Node, http_port, network
from bench.probes import longest_wait_ms, probe, wait_s_max
from bench.processes import BenchError
from launch.web import Session

rules = """rules:
  - {{name: plan, match: {{customer: "*"}}, limits: [{{requests: {free}, per: month}}]}}
  - {{name: login, match: {{user: "*"}}, limits: [{{requests: 1, per: 1d}}], ban: 1h}}
"""
settle_s = 0.5


def _command(binary: pathlib.Path, node: Node, folder: pathlib.Path, *words: str | pathlib.Path) -> str:
    with open(folder / "output", "w+", encoding="utf-8") as output:
        command = [binary, *words, "--server", node.address]
        done = subprocess.run(command, stdout=output, stderr=subprocess.PIPE, text=True, check=False)
        if done.returncode != 0:
            raise BenchError(
                f"expected `{words[0]} {words[1]}` to exit 0, found {done.returncode}: {done.stderr.strip()}"
            )
        output.seek(0)
        return output.read()


def _reload(node: Node, config: pathlib.Path) -> None:
    """Changes the amount of the free plan."""
    replace(config, rules.format(free=101))
    node.wait(
        "the reload",
        lambda each: each.get(f"/v1/check?{probe}", http_port).headers["X-RateLimit-Limit"] == "101",
        wait_s_max,
    )
    time.sleep(settle_s)  # the old rules are freed afterwards


def _ban(node: Node, count: int) -> None:
    """A node that has just started bans only after repeated denials."""
    with Session(node.address, http_port, wait_s_max) as session:
        for number in range(count):
            if not any(
                session.check(user=f"user-{number}").headers["Starling-Reason"] == "banned" for _ in range(1000)
            ):
                raise BenchError(f"expected a ban of user-{number}, found none")


def _run(binary: pathlib.Path, folder: pathlib.Path, plans_count: int, bans_count: int) -> dict[str, float]:
    def list_all(what: str, name: str, count: int) -> None:
        found = _command(binary, node, folder, what, "list").count(name)
        if found != count:
            raise BenchError(f"expected {count} rows of `{what} list`, found {found}")

    config = folder / "plans.yaml"
    config.write_text(rules.format(free=100), encoding="utf-8")
    node = Node(binary, f"{network(1)}.1", folder, config=config, max_overrides=plans_count)
    try:
        node.wait("readiness", Node.ready, wait_s_max)
        _command(binary, node, folder, "override", "load", folder / "plans.json", "--as", "billing")
        _ban(node, bans_count)
        time.sleep(settle_s)
        return {
            "alone": longest_wait_ms(node, lambda: time.sleep(2 * settle_s)),
            "bans": longest_wait_ms(node, lambda: list_all("ban", "user=", bans_count)),
            "reload": longest_wait_ms(node, lambda: _reload(node, config)),
            "plans": longest_wait_ms(node, lambda: list_all("override", "customer=", plans_count)),
        }
    finally:
        node.kill()


def measure(
    binaries: dict[str, pathlib.Path], is_quick: bool, folder: pathlib.Path, progress: Callable[[str], None]
) -> dict[str, Any]:
    plans_count, bans_count, rounds = (2000, 20, 1) if is_quick else (100_000, 1000, 5)
    plans = [
        {
            "kind": "limits",
            "rule": "plan",
            "match": {"customer": f"customer-{number}"},
            "limits": [{"requests": 1000 + number % 3, "per": "month", "starts_on": 1 + number % 28}],
        }
        for number in range(plans_count)
    ]
    (folder / "plans.json").write_text(json.dumps(plans), encoding="utf-8")

    runs: dict[str, list[dict[str, float]]] = {name: [] for name in binaries}
    for number in range(rounds):
        for name, binary in binaries.items():
            progress(f"looking: {plans_count:,} plans, round {number + 1} of {rounds}, {name}")
            runs[name].append(_run(binary, folder, plans_count, bans_count))
    return {"plans": plans_count, "bans": bans_count, "runs": runs}


def summarize(raw: dict[str, Any], release: str | None) -> dict[str, Any]:
    titles = {
        "alone": "alone",
        "reload": "a reload",
        "plans": "`override list`",
        "bans": f"`ban list` with {raw['bans']:,} bans",
    }
    figures, rows = [], []
    for key, title in titles.items():
        ours, theirs = ([run[key] for run in raw["runs"].get(name, [])] for name in ("ours", "released"))
        rows.append([title, between(spread(ours))])
        what = f"{raw['plans']:,} plans: longest wait, {title}"
        figures.append(no_worse(what, "ms", ours, release, theirs) if release else figure(what, "ms", ours))
    text = """
For the longest wait, a check comes every millisecond from the core of the event loop. Each round starts a node
and loads the plans.
"""
    waits = grid([f"beside {raw['plans']:,} plans", "longest wait, ms"], rows)
    return {"figures": figures, "tables": {"looking, plans": waits}, "text": table(figures) + text}
