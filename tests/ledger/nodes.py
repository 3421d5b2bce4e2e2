"""Three real nodes, asked by HTTP as gateways and operators do."""

import json
import pathlib
import shutil
import time
from collections.abc import Callable
from email.utils import parsedate_to_datetime
from typing import Any
from urllib.parse import urlencode

from answers import Difference, Json, expect
from clusters import Look
from harness import ADMIN_PORT, HTTP_PORT, ClusterCase, request, wait_until
from rules import AMOUNT_MAX, CALLERS, Rules, amount_text, file_text
from steps import (
    NODES,
    Addend,
    Amounts,
    Check,
    Correct,
    End,
    Learn,
    Override,
    Report,
    Restart,
    Story,
)

HEADER_ROUNDING_MS = 2000
SENT_WITHIN_S = 0.5  # 25 periodic flushes


class Nodes:
    def __init__(self, case: ClusterCase) -> None:
        self._case = case
        self._nodes: list[Any] = []
        self._directories: list[pathlib.Path] = []
        self._file = case.directory / "rules.yaml"
        self._told_now = 0

    def close(self) -> None:
        for node in self._nodes:
            node.close()

    def begin(self, story: Story) -> None:
        self._file.write_text(file_text(story.rules))
        self._directories = [self._case.directory / f"state-{story.seed}-{0 if story.shares_directory else node}" for node in NODES]
        self._nodes = [self._case.node(node + 1, config=self._file, state_dir=self._directories[node], max_counters=10_000,
                                       neighborhood_host=self._case.neighborhood(len(NODES)), sync_interval="20ms", state_interval="100ms")
                       for node in NODES]
        self._case.wait_together(self._nodes)

    def now(self) -> int:
        self._told_now = time.time_ns() // 10**6
        return self._told_now

    def converge(self, compare: Callable[[], None]) -> None:
        def agrees() -> bool:
            try:
                compare()
            except Difference:
                return False
            return True

        try:
            wait_until("the nodes to agree with the ledger", agrees)
        except AssertionError:
            compare()

    def look(self, user: str) -> list[Look]:
        shown = [node.get("/v1/counters?" + urlencode(CALLERS[user])).json() for node in self._nodes]
        return [(self._check(node, user, 0, ADMIN_PORT), shown[node]["counters"] + shown[node]["at_once"]) for node in NODES]

    def tops(self, by: str) -> list[list[Json]]:
        return [node.get(f"/v1/top?n=1000&by={by}").json()["rows"] for node in self._nodes]

    def check(self, step: Check) -> Json:
        return self._check(step.node, step.user, step.hits, HTTP_PORT)

    def addend(self, step: Addend) -> bool:
        descriptor = {"entries": [{"key": key, "value": value} for key, value in CALLERS[step.user].items()], "hits_addend": step.hits}
        return self._send(step.node, "POST", "/json", {"domain": "default", "descriptors": [descriptor]}, (200, 429))

    def report(self, step: Report) -> int:
        return self._report(step.node, CALLERS[step.user], step.amounts)

    def end(self, step: End, lease: str) -> int:
        return self._report(step.node, {"starling-lease": lease}, step.amounts)

    def correct(self, step: Correct, rule: str) -> bool:
        body = {"rule": rule, "match": CALLERS[step.user], "used": step.used} | ({"per": step.per} if step.per else {})
        return self._send(step.node, "PUT", "/v1/counters", body, (200, 400, 404))

    def override(self, step: Override, rule: str) -> None:
        limits = [{"requests": each.amount, "per": each.window.per} for each in step.limits or ()]
        self._set(step.node, {"kind": "limits", "rule": rule, **({"match": {"user": step.user}} if step.user else {})},
                  None if step.limits is None else {"limits": limits} if limits else {"unlimited": True})

    def learn(self, step: Learn, rule: str) -> None:
        self._set(step.node, {"kind": "learning", "rule": rule}, None if step.learning is None else {"learning": step.learning})

    def edit(self, rules: Rules) -> None:
        if file_text(rules) == self._file.read_text():
            return
        before = [node.status()["reloads"]["ok"] for node in self._nodes]
        pathlib.Path(self._case.rules(file_text(rules), "next")).replace(self._file)
        wait_until("all nodes to reload", lambda: all(node.status()["reloads"]["ok"] != old for node, old in zip(self._nodes, before)))

    def restart(self, step: Restart) -> None:
        chosen = [self._nodes[node] for node in step.nodes]
        if step.kills:
            self._wait_saved()
        for node in chosen:
            (node.kill if step.kills else node.terminate)()
        source = self._directories[step.nodes[-1]]
        for directory in set(self._directories) - {source} if step.copies else ():
            for path in source.glob("*.counts"):
                if not (directory / path.name).exists():
                    shutil.copy(path, directory)
        for node in chosen:
            node.start()
        self._case.wait_together(self._nodes)

    def _wait_saved(self) -> None:
        sent_by = time.monotonic() + SENT_WITHIN_S

        def has_saved(node: Any) -> bool:
            asked, age_ms = time.monotonic(), node.status()["saved"]["last_ms_ago"]
            return age_ms is not None and asked - age_ms / 1000 > sent_by
        wait_until("all nodes to save their counts", lambda: all(map(has_saved, self._nodes)))

    def _check(self, node: int, user: str, hits: int, port: int) -> Json:
        answer = self._nodes[node].get("/v1/check?" + urlencode({**CALLERS[user], "hits": hits, "explain": 1}), port)
        expect("status of a check", answer, [200 if answer.json().get("allowed") else 429], answer.status)
        wait_ms = int(answer.headers.get("Retry-After", 0)) * 1000
        if date := answer.headers.get("Starling-Begins-Anew"):
            wait_ms = int(parsedate_to_datetime(date).timestamp()) * 1000 - self._told_now
        # The API shows no amount for a bill that an override has lifted.
        limits = [row | {"limit": AMOUNT_MAX} if row["limit"] is None else row for row in answer.json()["limits"]]
        return {**answer.json(), "limits": limits, "lease": answer.headers.get("Starling-Lease"), "wait_ms": wait_ms,
                "slack_ms": time.time_ns() // 10**6 - self._told_now + HEADER_ROUNDING_MS}

    def _report(self, node: int, about: dict[str, str], amounts: Amounts) -> int:
        query = urlencode(about | {unit: amount_text(hits, unit) for unit, hits in amounts.items()})
        return int(request(self._nodes[node].address, HTTP_PORT, f"/v1/report?{query}", "POST").status)

    def _set(self, node: int, subject: Json, value: Json | None) -> None:
        self._send(node, "PUT" if value else "DELETE", "/v1/overrides", subject | (value or {}), (200,) if value else (200, 404))

    def _send(self, node: int, method: str, path: str, body: Json, statuses: tuple[int, ...]) -> bool:
        answer = request(self._nodes[node].address, HTTP_PORT if path == "/json" else ADMIN_PORT, path, method, json.dumps(body),
                         {"Content-Type": "application/json"})
        expect(f"status of {method} {path}", answer, statuses, answer.status)
        return bool(answer.status == 200)
