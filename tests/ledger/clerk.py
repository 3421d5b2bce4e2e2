"""Sends a request to a node, compares the answer with the ledger, and books the request there."""

from answers import expect
from clusters import Cluster
from ledger import Accounts, Lease, Ledger, leased_amount
from steps import Addend, Amounts, Check, Correct, End, Report, Request
from terms import Terms
from verdicts import Verdict, any_denies
from windows import PERIODS


class Clerk:
    def __init__(self, cluster: Cluster, ledger: Ledger, has_admin_api: bool) -> None:
        self._cluster, self._ledger, self._has_admin_api = cluster, ledger, has_admin_api
        self._lease_texts: dict[int, str] = {}

    def send(self, request: Request) -> None:
        self._ledger.now = self._cluster.now()
        applied = self._ledger.policy.terms(request.user)
        match request:
            case Check():
                self._check(request, applied)
            case Addend():
                self._addend(request, applied)
            case Report():
                self._report(request, applied)
            case End() if request.call in self._ledger.leases:
                self._end(request)
            case Correct():
                self._correct(request, applied)

    def _check(self, step: Check, applied: list[Terms]) -> None:
        answer = self._cluster.check(step)
        self._ledger.now = answer.get("decided_at", self._ledger.now)
        Verdict(self._ledger, answer, step.hits, begins_call=True).compare(step.user, applied)
        self._ledger.check(step.node, step.user, step.hits, step.call, answer["allowed"])
        expect("has a lease", step.user, [step.call in self._ledger.leases], bool(answer["lease"]))
        if answer["lease"]:
            self._lease_texts[step.call] = answer["lease"]

    def _addend(self, step: Addend, applied: list[Terms]) -> None:
        allowed = self._cluster.addend(step)
        self._ledger.now = self._cluster.now()  # it may have waited
        if not any(terms.lease_ms for terms in applied):  # the manual does not say whether running calls deny a report
            reasons = [(terms.rule.name, self._ledger.usage(terms, limit).reasons(step.hits).keys())
                       for terms in applied if terms.enforced for limit in terms.limits]
            surely, perhaps = {rule for rule, why in reasons if "none" not in why}, {rule for rule, why in reasons if why != {"none"}}
            expect("verdict of hits_addend", step.user, {not any_denies(applied, surely), not any_denies(applied, perhaps)}, allowed)
        for terms in applied:
            if allowed or terms.rule.count_denied != "none":
                is_billed = allowed or terms.rule.unit != "requests"
                self._ledger.report(step.node, [terms if is_billed else terms._replace(lifted=())], {"hits": step.hits})
            elif terms.rule.expected_cost:
                self._ledger.note_cost(terms, step.hits, surely_ends_call=False)

    def _report(self, step: Report, applied: list[Terms]) -> None:
        before, status = dict(self._ledger.accounts), self._cluster.report(step)
        self._ledger.report(step.node, applied, step.amounts)
        self._compare_status(step, status, _statuses(applied, step.amounts), before)

    def _end(self, step: End) -> None:
        self._ledger.now = self._cluster.now()
        lease = self._ledger.leases[step.call]
        before, status = dict(self._ledger.accounts), self._cluster.end(step, self._lease_texts[step.call])
        statuses = _statuses_with(lease, step.amounts, self._ledger.now)
        if lease.has_ended or any(self._ledger.is_corrected_since(lease, key) for key in lease.counted):
            statuses.add(200)
        self._ledger.end(step.node, lease, step.amounts)
        self._compare_status(step, status, statuses, before)

    def _compare_status(self, step: Report | End, status: int, statuses: set[int], before: Accounts) -> None:
        if status == 507 and self._has_reached_bound(before):
            self._ledger.or_else(before)
        else:
            expect("status of a report", step.user, statuses, status)

    def _correct(self, step: Correct, applied: list[Terms]) -> None:
        rule, before = self._ledger.policy.rules[step.rule], dict(self._ledger.accounts)
        limits = [(terms, limit) for terms in applied if terms.rule is rule for limit in terms.counting if step.per in ("", limit.window.per)]
        accepted = self._cluster.correct(step, rule.name)
        if self._has_admin_api and len(limits) > 1 and any(limit.window.per in PERIODS for _, limit in limits):
            # "They are refused if there are several, and one is a calendar period" (docs/overrides.md).
            expect("correction of a bill without `per`", step.user, [False], accepted)
            return
        for terms, limit in limits:
            self._ledger.correct(terms, limit, step.used)
        slots = [terms for terms in applied if terms.rule is rule and terms.at_once and step.used == 0 and not step.per]
        for terms in slots:
            self._ledger.reset_calls(terms)
        if not accepted and self._has_reached_bound(before):
            self._ledger.accounts = before
        else:
            expect("correction accepted", step.user, [bool(limits or slots)], accepted)

    def _has_reached_bound(self, before: Accounts) -> bool:
        return any(account.is_at_bound() for key, account in self._ledger.accounts.items() if account is not before.get(key))


def _statuses(applied: list[Terms], amounts: Amounts) -> set[int]:
    """Without a lease, all limits of the caller wait for a cost."""
    if "hits" in amounts or any(terms.rule.unit in amounts for terms in applied):
        return {200}
    return {400} if any(terms.limits for terms in applied) else {200, 400}


def _statuses_with(lease: Lease, amounts: Amounts, now: int) -> set[int]:
    """400 if "the limits that wait for a cost have another unit"; open if the report is for some limits, or is no cost."""
    reached = [(terms, amount) for terms in lease.terms if (amount := leased_amount(terms, amounts)) is not None]
    if lease.is_late_at(now):
        counted = {key.owner: hits for key, hits in lease.counted.items()}
        if any(amount < 0 < counted.get(terms.owner, 0) for terms, amount in reached):
            return {400}
        if any(amount < counted.get(terms.owner, 0) for terms, amount in reached):
            return {200, 400}
    waiting = {terms.rule.unit for terms in lease.terms if terms.limits and terms.rule.expected_cost}
    if "hits" in amounts or not amounts or waiting <= amounts.keys():
        return {200}
    return {200, 400} if reached or min(amounts.values()) <= 0 else {400}
