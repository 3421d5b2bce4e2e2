"""Plays a story on a cluster and in the ledger. After each step, every node must show what the ledger says."""

import contextlib
import dataclasses
from collections.abc import Collection, Iterator

from answers import Difference, expect
from clerk import Clerk
from clusters import Cluster
from engines import REPAIRED_WITHIN_MS, Engines
from ledger import Key, Ledger
from rules import CALLERS, FILLERS
from steps import (
    NODES,
    Edit,
    End,
    Full,
    FullEnd,
    Learn,
    Lose,
    Override,
    Race,
    Request,
    Restart,
    Step,
    Story,
    Together,
    Undo,
    Wait,
    WaitForEnd,
)
from verdicts import Verdict
from views import compare_counters, compare_top

STEPS_PER_TOP = 12


class Judge:
    def __init__(self, cluster: Cluster, story: Story, without: Collection[str] = ()) -> None:
        self._cluster, self._story, self._without = cluster, story, without
        self._is_virtual = isinstance(cluster, Engines)
        self._ledger = Ledger(story.rules, has_exact_clock=self._is_virtual)
        self._clerk = Clerk(cluster, self._ledger, has_admin_api=not self._is_virtual)
        self._files = [story.rules]
        self.played: list[Step] = []

    def play(self) -> None:
        """Raises the first difference."""
        self._cluster.begin(self._story)
        for step in self._story.steps:
            self.played.append(step)
            self._take(step)
            self._audit([step.user] if isinstance(step, Request) else CALLERS)
            if len(self.played) % STEPS_PER_TOP == 0 or len(self.played) == len(self._story.steps):
                self._audit(CALLERS)
                if "top" not in self._without:
                    self._cluster.converge(self._compare_tops)

    # --- steps

    def _take(self, step: Step) -> None:
        policy = self._ledger.policy
        match step:
            case Override():
                self._cluster.override(step, policy.rules[step.rule].name)
                policy.limits[policy.rules[step.rule].first_name, step.user] = step.limits
            case Learn():
                self._cluster.learn(step, policy.rules[step.rule].name)
                policy.learning[policy.rules[step.rule].first_name] = step.learning
            case Edit() | Undo():
                self._edit(step)
            case Wait():
                self._engines().wait(step.ms)
            case WaitForEnd():
                self._engines().wait(step.window.around(self._cluster.now())[1] - self._cluster.now() + step.offset_ms)
            case Restart():
                self._cluster.restart(step)
                self._ledger.stop(step.nodes)
            case Lose():
                self._lose(step)
            case Together():
                self._together(step)
            case Race():
                self._race(step)
            case Full():
                self._fill(step)
                self._take(WaitForEnd(FILLERS[step.filler], 0))  # or the flood would take all rows of `top`
            case FullEnd() if step.end.call in self._ledger.leases:
                self._end_at_full(step)
                self._take(WaitForEnd(FILLERS[step.filler], 0))
            case FullEnd():
                pass
            case _:
                self._clerk.send(step)

    def _edit(self, step: Edit | Undo) -> None:
        if isinstance(step, Edit):
            self._files.append(tuple(dataclasses.replace(rule, **step.changes) if place == step.rule else rule
                                     for place, rule in enumerate(self._files[-1])))
        elif len(self._files) > 1:
            self._files.pop()
        self._ledger.now = self._cluster.now()
        self._cluster.edit(self._files[-1])
        self._ledger.edit(self._files[-1])

    def _lose(self, step: Lose) -> None:
        before = dict(self._ledger.accounts)
        with self._apart(step.report.node):
            self._clerk.send(step.report)
        self._ledger.or_else(before)
        self._take(Restart((step.report.node,), kills=True, copies=False))

    def _together(self, step: Together) -> None:
        before = dict(self._ledger.accounts)
        with self._apart(step.requests[0].node, step.cut_ms):
            for request in step.requests:
                self._clerk.send(request)
        self._ledger.allow_for_overlap(before)

    def _race(self, step: Race) -> None:
        ledger, (first, second) = self._ledger, step.requests
        lease = ledger.leases.get(first.call) if isinstance(first, End) else None
        had_ended, before = bool(lease and lease.has_ended), dict(ledger.accounts)
        with self._apart(first.node, step.cut_ms):
            self._clerk.send(first)
            if_first, ledger.accounts = ledger.accounts, dict(before)
            if lease:
                lease.has_ended = had_ended
            self._clerk.send(second)
        if lease and isinstance(first, End) and lease.is_late_at(self._cluster.now() + REPAIRED_WITHIN_MS):
            ledger.count(first.node, lease, first.amounts)
        ledger.one_applies(before, if_first)
        if lease:
            ledger.let_take_back_wait(before, (first.node, second.node), self._cluster.now())
        ledger.allow_for_overlap(before)

    def _fill(self, step: Full) -> None:
        """The ledger knows nothing of tables: a flood of another rule must change nothing."""
        self._engines().fill(step.filler)
        for request in step.requests:
            self._clerk.send(request)
            self._audit([request.user])

    def _end_at_full(self, step: FullEnd) -> None:
        self._engines().fill(step.filler)
        if step.repeated_at is None:
            self._clerk.send(step.end)
            return
        repeat = step.end._replace(node=step.repeated_at)
        if step.pause_ms == 0:
            self._race(Race((step.end, repeat), cut_ms=0))
            return
        self._clerk.send(step.end)
        self._audit([step.end.user])
        self._engines().wait(step.pause_ms or 0)
        self._clerk.send(repeat)

    @contextlib.contextmanager
    def _apart(self, node: int, cut_ms: int = 0) -> Iterator[None]:
        if cut_ms:
            self._engines().cut_off(node)
        self._ledger.is_calm = False
        yield
        self._ledger.is_calm = True
        if cut_ms:
            self._engines().wait(cut_ms)
            self._engines().heal()

    def _engines(self) -> Engines:
        assert isinstance(self._cluster, Engines), "this step needs a virtual clock"
        return self._cluster

    # --- comparing

    def _audit(self, users: Collection[str]) -> None:
        def compare() -> None:
            for user in users:
                self._compare_caller(user)
        self._cluster.converge(compare)

    def _compare_caller(self, user: str) -> None:
        ledger = self._ledger
        ledger.now = self._cluster.now()
        applied, looks = ledger.policy.terms(user), self._cluster.look(user)
        agreed: dict[Key, int] = {}
        for node, (answer, counters) in enumerate(looks):
            if looks[node] in looks[:node]:
                continue
            with self._at(node):
                shown = compare_counters(ledger, applied, counters, "parts" not in self._without)
                agreed = agreed or shown
                expect("agreement", user, [agreed], shown)
                Verdict(ledger, answer, hits=0, begins_call=False).compare(user, applied)
        if self._is_virtual and ledger.is_calm:  # real nodes may agree before they are done
            ledger.accounts |= {key: ledger.accounts[key].seen_as(used) for key, used in agreed.items() if key in ledger.accounts}

    def _compare_tops(self) -> None:
        may_lack_names = any(isinstance(each, Restart | Lose) for each in self.played)
        by = "hits" if may_lack_names or self._story.seed % 2 else "usage"  # a row without a name has no usage
        tops = self._cluster.tops(by)
        self._ledger.now = self._cluster.now()
        for node in NODES:
            if tops[node] not in tops[:node]:
                with self._at(node):
                    compare_top(self._ledger, tops[node], by, may_lack_names,
                                may_have_old_rows=any(isinstance(each, Edit | Override) for each in self.played))

    @contextlib.contextmanager
    def _at(self, node: int) -> Iterator[None]:
        try:
            yield
        except Difference as difference:
            difference.args = (f"{difference}, at node {node}",)
            raise
