"""Charged - refunded + corrected, of one caller in one window. A value: each change returns another account."""

from typing import NamedTuple

from rules import AMOUNT_MAX
from span import ZERO, Span, exactly

GIVEN_BACK_MAX = 18 * 10**13
CHARGED_MAX = 28 * 10**13


class Rest(NamedTuple):
    """The part of a refund that waits for charges from other nodes."""
    node: int
    amount: Span
    until: Span


class Account(NamedTuple):
    used: Span = ZERO  # below 0 if two nodes have given back the same hits
    rests: tuple[Rest, ...] = ()
    corrections: int = 0
    charged: int = 0  # at most; for the bounds
    given_back: int = 0  # likewise
    outcomes: tuple[Span, ...] = ()  # if any: `used` is one of these, and nothing between them

    def is_at_bound(self) -> bool:
        return self.charged > CHARGED_MAX or self.given_back > GIVEN_BACK_MAX

    def charge(self, amount: int, node: int, now: int) -> Account:
        if not amount:
            return self
        own = [each for each in self.rests if each.node == node]
        waiting = [each if now < each.until.low else each._replace(amount=each.amount | ZERO)
                   for each in self.rests if each.node != node and now <= each.until.high]
        by_node = [sum((each.amount for each in waiting if each.node == other), ZERO) for other in {each.node for each in waiting}]
        taken = sum((each.at_most(amount) for each in by_node), ZERO)
        taken |= taken.at_most(amount)
        share = exactly(amount) if len(waiting) == 1 and self.used.low >= 0 else Span(0, amount)
        rests = [each._replace(amount=(each.amount - share).at_least(0)) for each in waiting]
        if self.used.low < 0:  # "at most what is counted there"
            taken |= taken.at_most(max(0, self.used.low + amount))
        room = max(0, CHARGED_MAX - self.charged, AMOUNT_MAX - self.used.high)  # "the caller is denied by then"
        added = Span(min(amount, room), amount)
        if self.given_back + taken.high > GIVEN_BACK_MAX:
            taken |= ZERO
        return Account(self.used + added - taken, tuple(each for each in own + rests if each.amount.high), self.corrections,
                       self.charged + amount, self.given_back + taken.high)

    def refund(self, amount: int, node: int, until: Span) -> Account:
        taken = self.used.at_least(0).at_most(amount)
        rest = exactly(amount) - taken
        return Account(Span(self.used.low - taken.low, self.used.high - taken.high),
                       (*self.rests, Rest(node, rest, until)) if rest.high else self.rests, self.corrections,
                       self.charged, self.given_back + taken.high)

    def correct(self, used: int) -> Account:
        return Account(exactly(used), (), self.corrections + 1,
                       self.charged + max(0, used - self.used.low), self.given_back + max(0, self.used.high - used))

    def without_rests_at(self, node: int) -> Account:
        return self._replace(rests=tuple(each for each in self.rests if each.node != node))

    def bounded_since(self, earlier: Account) -> Account:
        """At a bound, what a node books after its answer may be refused."""
        if not self.is_at_bound() or self == earlier:
            return self
        return self._replace(used=self.used + Span(earlier.charged - self.charged, self.given_back - earlier.given_back), outcomes=())

    def beside_rests_of(self, earlier: Account, now: int) -> Account:
        """Refunds that wait at a third node may take hits that two others are just giving back."""
        waiting = [each for each in earlier.rests if now <= each.until.high]
        if not waiting or self == earlier:
            return self
        taken = Span(0, sum(each.amount.high for each in waiting))
        return self._replace(used=self.used - taken, given_back=self.given_back + taken.high, outcomes=(),
                             rests=tuple(each._replace(amount=each.amount | ZERO) for each in (*waiting, *self.rests)))

    def or_else(self, other: Account) -> Account:
        if self == other:
            return self
        rests = [each if each in other.rests else each._replace(amount=each.amount | ZERO) for each in self.rests]
        rests += [each._replace(amount=each.amount | ZERO) for each in other.rests if each not in self.rests]
        return Account(self.used | other.used, tuple(rests), max(self.corrections, other.corrections),
                       max(self.charged, other.charged), max(self.given_back, other.given_back),
                       () if self.is_at_bound() or other.is_at_bound() else self.possible() + other.possible())

    def possible(self) -> tuple[Span, ...]:
        return self.outcomes or (self.used,)

    def seen_as(self, used: int) -> Account:
        """What the manual left open is decided once all nodes show it. They show no number below 0."""
        return self._replace(used=exactly(used) if used else self.used.at_most(0), outcomes=())
