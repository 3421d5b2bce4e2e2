"""Three engines on a virtual clock, in the program of `engines_main.cpp`. Only these can wait for months, be cut off and be filled."""

import json
import subprocess
from collections.abc import Callable, Mapping
from typing import Any

from answers import Difference, Json
from clusters import Look
from rules import CALLERS, Rules, file_text
from steps import (
    NODES,
    SMALL_NODE,
    Addend,
    Check,
    Correct,
    End,
    Learn,
    Override,
    Report,
    Restart,
    Story,
)

CONVERGED_WITHIN_MS = 450  # four periodic flushes
REPAIRED_WITHIN_MS = 2500
DEAD_WITHIN_MS = 3500
SAVED_WITHIN_MS = 10_000
TOP_RENEWED_WITHIN_MS = 1100
AWAKE_MS = 2000  # before and after the time that a long wait skips


class Engines:
    def __init__(self, program: str) -> None:
        self._program = program
        self._process: subprocess.Popen[bytes] | None = None
        self._now = 0

    def close(self) -> None:
        if self._process:
            self._process.communicate()
            self._process = None

    def begin(self, story: Story) -> None:
        self._process = self._process or subprocess.Popen([self._program], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self._send("new", story.seed, story.begin, story.delay_ms, int(story.shares_directory))
        self.edit(story.rules)
        self._start(NODES)
        self.wait(CONVERGED_WITHIN_MS)

    def now(self) -> int:
        return self._now

    def converge(self, compare: Callable[[], None]) -> None:
        self.wait(CONVERGED_WITHIN_MS)
        compare()

    def look(self, user: str) -> list[Look]:
        texts = self._send("look", _listed(CALLERS[user]))
        documents = {text: json.loads(text) for text in set(texts)}
        return [documents[text] for text in texts]

    def tops(self, by: str) -> list[list[Json]]:
        for _ in range(3):  # they ask one peer after the other for names
            for node in NODES:
                self._send("top", node, by)
            self.wait(TOP_RENEWED_WITHIN_MS // 3)
        return [self._ask("top", node, by) for node in NODES]

    def check(self, step: Check) -> Json:
        decided_at, answer = self._ask("check", step.node, _listed(CALLERS[step.user]), step.hits)
        return dict(answer, decided_at=decided_at)

    def addend(self, step: Addend) -> bool:
        return bool(self._ask("addend", step.node, _listed(CALLERS[step.user]), step.hits))

    def report(self, step: Report) -> int:
        return int(self._ask("report", step.node, _listed(CALLERS[step.user]), _listed(step.amounts)))

    def end(self, step: End, lease: str) -> int:
        return int(self._ask("end", step.node, lease, _listed(step.amounts)))

    def correct(self, step: Correct, rule: str) -> bool:
        return bool(self._ask("correct", step.node, _listed(CALLERS[step.user]), rule, step.used, step.per))

    def override(self, step: Override, rule: str) -> None:
        value = "delete" if step.limits is None else "limits" if step.limits else "unlimited"
        self._send("override", step.node, "limits", rule, step.user and f"user={step.user}", value,
                   _listed({each.window.per: each.amount for each in step.limits or ()}))

    def learn(self, step: Learn, rule: str) -> None:
        self._send("override", step.node, "learning", rule, "", {None: "delete", True: "on", False: "off"}[step.learning])

    def edit(self, rules: Rules) -> None:
        self._send("rules", *file_text(rules).splitlines())

    def restart(self, step: Restart) -> None:
        is_all = len(step.nodes) == len(NODES)
        if step.kills and is_all:
            self._send("pass", SAVED_WITHIN_MS)
        for node in step.nodes:
            self._send("kill" if step.kills else "stop", node)
        if step.copies:
            self._send("copy", step.nodes[-1])
        self._start(step.nodes)
        if step.kills and not is_all:
            self.wait(DEAD_WITHIN_MS)

    def wait(self, ms: int) -> None:
        if ms > 5 * AWAKE_MS:
            self._send("pass", AWAKE_MS)
            self._send("skip", ms - 2 * AWAKE_MS)
            ms = AWAKE_MS
        self._send("pass", max(0, ms))

    def cut_off(self, node: int) -> None:
        self._send("cut", node)

    def heal(self) -> None:
        self._send("heal")
        self.wait(REPAIRED_WITHIN_MS)

    def fill(self, filler: str) -> None:
        assert self._ask("fill", SMALL_NODE, filler), "expected the small table to get full"

    def _start(self, nodes: tuple[int, ...]) -> None:
        for node in nodes:
            self._send("start", node)
        self._send("ready")

    def _ask(self, *words: object) -> Any:
        return json.loads(self._send(*words)[0])

    def _send(self, *words: object) -> list[str]:
        assert self._process and self._process.stdin and self._process.stdout
        self._process.stdin.write("\t".join(map(str, words)).encode() + b"\n")
        self._process.stdin.flush()
        line = self._process.stdout.readline().decode()
        if not line:
            self.close()
            raise Difference("crash", f"expected an answer to `{words[0]}`, but the program has ended")
        now, *documents = line.rstrip().split("\t")
        self._now = int(now)
        return documents


def _listed(values: Mapping[str, object]) -> str:
    return ",".join(f"{key}={value}" for key, value in values.items())
