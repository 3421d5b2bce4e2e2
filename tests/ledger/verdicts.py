"""Compares the answer to a check with the ledger, before the check is booked: verdict, reasons, remainders and wait."""

import functools
import operator

from answers import AT_ONCE, Json, expect, per_of
from ledger import Ledger
from rules import Limit
from span import ZERO, Span, exactly, greatest, least
from terms import Terms
from usage import CALL_WAIT_MS, NEVER, reasons_at_once


class Verdict:
    """`answer` is that of `explain=1`, with `wait_ms`, and `slack_ms` if the time of the decision is not known exactly."""

    def __init__(self, ledger: Ledger, answer: Json, hits: int, begins_call: bool) -> None:
        self._ledger, self._answer, self._hits = ledger, answer, hits
        self._rows = {(row["rule"], per_of(row)): row for row in answer["limits"] if not row["unlimited"]}
        self._new_calls = Span(int(begins_call), 1) if answer["allowed"] else ZERO
        self._used_up: list[Json] = []  # rows that deny only because `count_denied: all` has charged this request
        self._may_lack_proof = False
        self._slack = Span(-answer.get("slack_ms", 0), answer.get("slack_ms", 0))

    def compare(self, user: str, applied: list[Terms]) -> None:
        limits = {(terms.rule.name, limit.window.per): (limit.amount, terms.enforced) for terms in applied for limit in terms.limits}
        limits |= {(terms.rule.name, limit.window.per): (limit.amount, False) for terms in applied for limit in terms.lifted}
        limits |= {(terms.rule.name, AT_ONCE): (terms.at_once, terms.enforced) for terms in applied if terms.at_once}
        expect("limits", user, [limits], {name: (row["limit"], row["enforced"]) for name, row in self._rows.items()})
        self._may_lack_proof = any(map(self._is_held_unseen, applied))
        waits = [self._wait_of_rule(terms) for terms in applied]
        denying = {row["rule"] for row in self._rows.values() if row["denial"] != "none" and row["enforced"] and row not in self._used_up}
        expect("verdict", user, [not any_denies(applied, denying)], self._answer["allowed"])
        if not self._answer["allowed"]:
            alternatives = [wait for terms, wait in zip(applied, waits) if terms.rule.quota_mode]
            others = [wait for terms, wait in zip(applied, waits) if not terms.rule.quota_mode]
            expect("wait", user, greatest([*others, least(alternatives or [ZERO])]) + self._slack, self._answer["wait_ms"] or NEVER.low)

    def _is_held_unseen(self, terms: Terms) -> bool:
        """Only peers may know that all places are taken. The proof is one for all strict limits of a request."""
        calls = self._ledger.calls[terms.owner]
        return terms.rule.admission == "strict" and 0 < terms.at_once <= calls.slots(self._ledger.now).high and calls.has_unseen()

    def _wait_of_rule(self, terms: Terms) -> Span:
        waits = [self._compare_limit(terms, limit) for limit in terms.limits]
        waits.append(self._compare_at_once(terms) if terms.at_once else ZERO)
        return greatest(waits) if terms.enforced else ZERO

    def _compare_limit(self, terms: Terms, limit: Limit) -> Span:
        row, about = self._rows[terms.rule.name, limit.window.per], (terms.user, terms.rule.name, limit)
        usage, hits = self._ledger.usage(terms, limit), terms.charge_of(self._hits)
        reasons = usage.reasons(hits)
        if self._may_lack_proof and terms.rule.admission == "strict":
            reasons["unproved"] = exactly(min(CALL_WAIT_MS, usage.left_ms))
        expect("counted", about, [True], row["counted"])
        after = usage.plus(hits if self._answer["allowed"] or terms.rule.count_denied == "all" else 0)
        booked = self._ledger.account(self._ledger.key(terms, limit)).used
        wait = reasons.get(row["denial"], ZERO)
        if after is not usage and not self._answer["allowed"]:
            later = after._replace(booked=(booked + exactly(hits)).at_least(0))  # "the surplus makes as many later hits free"
            wait = functools.reduce(operator.or_, later.reasons(hits).values())
            if row["denial"] not in reasons and "none" in reasons:
                self._used_up.append(row)
                reasons = later.reasons(hits)
        expect("reason", about, reasons, row["denial"])
        used = after.used() + (self._new_calls | ZERO) * usage.mean  # open: whether its own call holds already
        if booked.low < 0:
            used |= usage.used()
        expect("remainder", about, (exactly(limit.amount) - used).at_least(0), row["remaining"])
        if row["denial"] == "none" and not wait.high:
            reset = exactly(usage.left_ms)
            if after is not usage and row["remaining"] == 0:  # "a spent sliding window resets when the next request fits"
                reset = after._replace(booked=(booked + exactly(hits)).at_least(0)).wait(hits)
            expect("end of window", about, reset + self._slack, row["reset_ms"])
        return wait

    def _compare_at_once(self, terms: Terms) -> Span:
        row, about = self._rows[terms.rule.name, AT_ONCE], (terms.user, terms.rule.name)
        running = self._ledger.calls[terms.owner].slots(self._ledger.now)
        reasons = reasons_at_once(running, terms.at_once)
        if self._may_lack_proof and terms.rule.admission == "strict":
            reasons["unproved"] = exactly(CALL_WAIT_MS)
        expect("reason of at_once", about, reasons, row["denial"])
        expect("remainder of at_once", about, (exactly(terms.at_once) - running - self._new_calls).at_least(0), row["remaining"])
        return reasons[row["denial"]]


def any_denies(applied: list[Terms], denying: set[str]) -> bool:
    """Whether a request is denied if the rules with these names deny it."""
    alternatives = {terms.rule.name for terms in applied if terms.rule.quota_mode}
    return bool(denying - alternatives or (alternatives and alternatives <= denying))
