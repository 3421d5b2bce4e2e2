"""The running calls of one caller in one rule (docs/budgets.md, "Calls that are running")."""

from dataclasses import dataclass

from span import Span
from terms import Terms

NOTICED_WITHIN_MS = 1500  # for a node to see that a time is over, and to tell its peers


@dataclass(eq=False)
class Call:
    node: int
    began: int
    terms: Terms
    lease_ms: Span  # the manual does not say whether an edit of `lease` reaches calls that run
    is_certain: bool
    is_orphan: bool = False  # its node has stopped
    is_unseen: bool = False  # by a node that has started after an edit of `lease`
    is_paid: bool = False  # a cost without a lease stands for it
    may_be_paid: bool = False

    def surely_runs(self, now: int) -> bool:
        return self.is_certain and not self.is_orphan and not self.is_paid and now < self.began + self.lease_ms.low

    def is_over(self, now: int) -> bool:
        return now > self.began + self.lease_ms.high + NOTICED_WITHIN_MS


class Calls:
    def __init__(self) -> None:
        self.open: list[Call] = []
        self._loose_until: list[int] = []  # for each cost of which it is not known for which call it stands

    def slots(self, now: int) -> Span:
        """How many count for `at_once`."""
        return self._count(now, self.open, [each for each in self.open if each.terms.at_once])

    def holders(self, now: int) -> Span:
        """How many hold the mean cost."""
        unpaid = [each for each in self.open if not each.is_paid]
        return self._count(now, unpaid, [each for each in unpaid if each.terms.rule.expected_cost])

    def has_unseen(self) -> bool:
        return any(each.is_unseen for each in self.open)

    def end(self, call: Call, now: int) -> None:
        if call in self.open and not call.is_orphan:  # costs without a lease can still be taken for an orphan
            self.open.remove(call)
            self._doubt_cost_of(call, now)

    def _doubt_cost_of(self, call: Call, now: int) -> None:
        """Its lease has come back, so a cost without a lease that stood for it was of another call."""
        if call.is_paid or call.may_be_paid:
            self.pay_any(now, call.lease_ms.high)

    def pay_oldest(self, now: int, lease_ms: int) -> None:
        oldest = next((each for each in self.open if not each.is_paid and not each.is_over(now)), None)
        if oldest and oldest.surely_runs(now + NOTICED_WITHIN_MS) and oldest.terms.rule.expected_cost and not self._loose(now):
            oldest.is_paid = True
            self.doubt_payments()
        else:
            self.pay_any(now, lease_ms)

    def pay_any(self, now: int, lease_ms: int) -> None:
        """The call begins "within about a lease", taken as two, and would have run for one more."""
        self._loose_until.append(now + 3 * max([lease_ms, *(each.lease_ms.high for each in self.open)]))

    def doubt_payments(self) -> None:
        """Costs without a lease may be taken for the calls of a dead node."""
        if any(each.is_orphan for each in self.open):
            for call in self.open:
                if call.is_paid:
                    call.is_paid = call.is_certain = False
                    call.may_be_paid = True

    def _loose(self, now: int) -> int:
        return sum(now <= until for until in self._loose_until)

    def _count(self, now: int, possible: list[Call], certain: list[Call]) -> Span:
        return Span(max(0, sum(each.surely_runs(now) for each in certain) - self._loose(now)),
                    sum(not each.is_orphan and not each.is_over(now) for each in possible))
