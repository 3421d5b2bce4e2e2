"""What every caller has used, by docs/budgets.md alone: one book for the whole cluster, without gossip, origins or tables.

Where the manual leaves something open or states a loss, a number is a span. Nothing here may come from the product's code."""

from collections import defaultdict
from dataclasses import dataclass
from typing import NamedTuple

from account import Account, Rest
from calls import NOTICED_WITHIN_MS, Call, Calls
from rules import Limit, Rules
from span import ZERO, Span, exactly
from steps import NODES, Amounts
from terms import LEASE_DEFAULT_S, Owner, Policy, Terms
from usage import Usage
from windows import PERIODS

REFUND_WAITS_MS = 8000
SAVED_FROM_S = 3600
EMPTY = Account()


class Key(NamedTuple):
    owner: Owner
    per: str
    begin: int


Accounts = dict[Key, Account]


@dataclass
class Lease:
    began: int
    terms: list[Terms]
    counted: dict[Key, int]
    accounts: Accounts  # as they were then
    calls: list[Call]
    has_ended: bool = False

    @property
    def time_ms(self) -> int:
        return max(each.lease_ms for each in self.terms)

    def is_late_at(self, now: int) -> bool:
        return now >= self.began - self.began % 1000 + 2 * self.time_ms


class Ledger:
    def __init__(self, rules: Rules, has_exact_clock: bool) -> None:
        self.now = 0
        self.policy = Policy(rules)
        self.accounts: Accounts = {}
        self.calls: dict[Owner, Calls] = defaultdict(Calls)
        self.leases: dict[int, Lease] = {}
        self.is_calm = True  # False: nodes may not know what the others have just done
        self._maybe_corrected: set[Key] = set()  # a correction has met another one, or was not saved
        self._costs: list[tuple[Terms, int]] = []
        self._has_exact_clock = has_exact_clock
        self.terms_asked: dict[Owner, set[Terms]] = defaultdict(set)  # by the callers that share a counter
        self.edit(rules)

    # --- reading

    def key(self, terms: Terms, limit: Limit, at: int | None = None) -> Key:
        return Key(terms.owner, limit.window.per, limit.window.around(at or self.now)[0])

    def account(self, key: Key) -> Account:
        return self.accounts.get(key, EMPTY)

    def usage(self, terms: Terms, limit: Limit) -> Usage:
        begin, end = limit.window.around(self.now)
        booked = self.account(Key(terms.owner, limit.window.per, begin)).used
        previous = self.account(self.key(terms, limit, begin - 1)).used.at_least(0) if terms.rule.sliding else None
        running, mean = (self.calls[terms.owner].holders(self.now), self.mean(terms)) if terms.rule.expected_cost else (ZERO, ZERO)
        return Usage(limit.amount, end - begin, end - self.now, booked.at_least(0), previous, running, mean)

    def is_corrected_since(self, lease: Lease, key: Key) -> bool:
        return self.account(key).corrections != lease.accounts.get(key, EMPTY).corrections

    def mean(self, terms: Terms) -> Span:
        known = [cost for of, cost in self._costs if of.rule.first_name == terms.rule.first_name and (
            of.owner == terms.owner or terms.amounts in (of.amounts, self.policy.terms_of(terms.rule, of.user).amounts)
            or (of.limits == of.rule.limits and terms.limits == terms.rule.limits))]
        known.append(terms.rule.expected_cost)
        return Span(min(known), max(known))

    # --- requests

    def check(self, node: int, user: str, hits: int, call: int, passed: bool) -> None:
        applied = self.policy.terms(user)
        counted = {self.key(terms, limit): terms.charge_of(hits) for terms in applied for limit in terms.counting
                   if passed or (terms.rule.count_denied == "all" and limit in terms.limits)}
        for key, amount in counted.items():
            self._charge(key, amount, node)
        self._note_terms(applied)
        calls = [Call(node, self.now, terms, exactly(terms.lease_ms), self.is_calm) for terms in applied if passed and terms.lease_ms]
        for each in calls:
            self.calls[each.terms.owner].open.append(each)
        if calls:
            self.leases[call] = Lease(self.now, applied, counted, dict(self.accounts), calls)

    def report(self, node: int, applied: list[Terms], amounts: Amounts) -> None:
        self._note_terms(applied)
        for terms in applied:
            amount = amounts.get(terms.rule.unit, amounts.get("hits"))
            if amount is None:
                continue
            for limit in terms.counting:
                if amount < 0:
                    self._refund(self.key(terms, limit), -amount, node, REFUND_WAITS_MS)
                else:
                    self._charge(self.key(terms, limit), amount, node)
            if amount >= 0 and terms.rule.expected_cost and terms.limits:
                self.note_cost(terms, amount, self.is_calm)

    def _note_terms(self, applied: list[Terms]) -> None:
        for terms in applied:
            if "user=" not in terms.owner[1]:
                self.terms_asked[terms.owner].add(terms)

    def note_cost(self, terms: Terms, cost: int, surely_ends_call: bool) -> None:
        self._costs.append((terms, cost))
        calls = self.calls[terms.owner]
        (calls.pay_oldest if surely_ends_call else calls.pay_any)(self.now, terms.lease_ms)

    def end(self, node: int, lease: Lease, amounts: Amounts) -> None:
        if not lease.has_ended or lease.is_late_at(self.now):
            self.count(node, lease, amounts)

    def count(self, node: int, lease: Lease, amounts: Amounts) -> None:
        """If the lease came before, it may count again or not."""
        before = dict(self.accounts)
        for terms in lease.terms:
            amount = leased_amount(terms, amounts)
            if amount is None:
                continue
            if amount >= 0:
                self._costs.append((terms, amount))
            for limit in terms.counting:
                self._settle(node, lease, terms, limit, amount)
        for call in lease.calls:
            self.calls[call.terms.owner].end(call, self.now)
        if lease.has_ended:
            self.or_else(before)
        lease.has_ended = True

    def _settle(self, node: int, lease: Lease, terms: Terms, limit: Limit, amount: int) -> None:
        of_check = self.key(terms, limit, lease.began)
        counted = lease.counted.get(of_check, 0)
        difference = amount - counted if amount >= 0 else max(amount, -counted)
        if difference >= 0:
            self._charge(of_check if limit.window.per in PERIODS else self.key(terms, limit), difference, node)
        elif not lease.is_late_at(self.now) and not self.is_corrected_since(lease, of_check):
            self._refund(of_check, -difference, node, max(lease.time_ms, REFUND_WAITS_MS))
        elif of_check in self._maybe_corrected:
            before = dict(self.accounts)
            self._refund(of_check, -difference, node, max(lease.time_ms, REFUND_WAITS_MS))
            self.or_else(before)

    def correct(self, terms: Terms, limit: Limit, used: int) -> None:
        self._note_terms([terms])
        key = self.key(terms, limit)
        rests = () if self.is_calm else self.account(key).or_else(EMPTY).rests
        self.accounts[key] = self.account(key).correct(used)._replace(rests=rests)
        previous = self.key(terms, limit, key.begin - 1)
        if previous in self.accounts:
            cleared = self.accounts[previous].correct(0)
            self.accounts[previous] = cleared if terms.rule.sliding else self.accounts[previous].or_else(cleared)

    def reset_calls(self, terms: Terms) -> None:
        """The caller's calls "end under all their rules" (docs/slots.md), once their nodes have heard of it."""
        for lease in self.leases.values():
            if any(each.terms.owner == terms.owner for each in lease.calls):
                for each in lease.calls:
                    each.is_certain = False

    def _charge(self, key: Key, amount: int, node: int) -> None:
        self.accounts[key] = self.account(key).charge(amount, node, self.now)

    def _refund(self, key: Key, amount: int, node: int, waits_ms: int) -> None:
        end = self.now + waits_ms
        until = Span(end - 2 * NOTICED_WITHIN_MS, end + NOTICED_WITHIN_MS) if self._has_exact_clock else Span(0, 2 * end)
        self.accounts[key] = self.account(key).refund(amount, node, until)

    # --- other events

    def or_else(self, other: Accounts) -> None:
        """Each account is as it is now, or as in `other`."""
        self._maybe_corrected |= {key for key, account in self.accounts.items() if account.corrections != other.get(key, EMPTY).corrections}
        self.accounts = {key: self.account(key).or_else(other.get(key, EMPTY)) for key in self.accounts | other}

    def allow_for_overlap(self, before: Accounts) -> None:
        """After requests at several nodes at once."""
        for key, account in self.accounts.items():
            earlier = before.get(key, EMPTY)
            self.accounts[key] = account.bounded_since(earlier).beside_rests_of(earlier, self.now)

    def one_applies(self, before: Accounts, rival: Accounts) -> None:
        """As `or_else`; but the loser is booked and taken back, which counts for the bounds."""
        self.or_else(rival)
        for key, account in self.accounts.items():
            old = before.get(key, EMPTY)
            moved = account.charged - old.charged + account.given_back - old.given_back
            self.accounts[key] = account._replace(charged=account.charged + moved, given_back=account.given_back + moved) if moved else account

    def let_take_back_wait(self, before: Accounts, nodes: tuple[int, int], now: int) -> None:
        """A waiting refund may take the cost of the node that loses a lease. Both give it back, or that node's refund waits instead."""
        for key, account in self.accounts.items():
            if account.rests and account != before.get(key, EMPTY):
                amount = Span(0, sum(each.amount.high for each in account.rests))
                rests = (Rest(node, amount, Span(now, now + REFUND_WAITS_MS + NOTICED_WITHIN_MS)) for node in nodes)
                self.accounts[key] = account._replace(used=account.used - amount, rests=(*account.rests, *rests), outcomes=())

    def edit(self, rules: Rules) -> None:
        self.policy.rules = rules
        leases_s = {rule.first_name: rule.lease_s or LEASE_DEFAULT_S for rule in rules}
        for (name, *_), calls in self.calls.items():
            for call in calls.open if name in leases_s else ():
                call.lease_ms |= exactly(leases_s[name] * 1000)

    def stop(self, nodes: tuple[int, ...]) -> None:
        for node in nodes:
            self.accounts = {key: account.without_rests_at(node) for key, account in self.accounts.items()}
        for calls in self.calls.values():
            for call in calls.open:
                call.is_orphan |= call.node in nodes
                call.is_unseen |= call.lease_ms.low != call.lease_ms.high
                call.is_certain &= not call.is_unseen
            calls.doubt_payments()
        if len(nodes) < len(NODES):
            return
        for key, account in self.accounts.items():
            if key.per not in PERIODS and int(key.per[:-1]) < SAVED_FROM_S:
                self._maybe_corrected.add(key)
                self.accounts[key] = account.or_else(EMPTY)


def leased_amount(terms: Terms, amounts: Amounts) -> int | None:
    """The amount of a report with a lease that reaches this rule."""
    amount = amounts.get(terms.rule.unit, amounts.get("hits"))
    if amount is None or not terms.limits:
        return None
    if amount < 0:
        return amount if terms.lease_ms else None
    return amount if terms.rule.unit in amounts or terms.rule.expected_cost else None
