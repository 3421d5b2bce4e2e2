"""Which rules and limits apply to a caller: the file and the runtime overrides (docs/rules.md, "What takes precedence")."""

from typing import NamedTuple

from rules import AMOUNT_MAX, Limit, Rule, Rules
from windows import PERIODS

LEASE_DEFAULT_S = 60
Owner = tuple[str, str, bool]  # of counts: the first name of a rule, a principal, and whether `by` differs from the `*` keys


class Terms(NamedTuple):
    """One rule for one caller."""
    rule: Rule
    user: str
    owner: Owner
    limits: tuple[Limit, ...]
    at_once: int
    lease_ms: int  # 0: it does not count calls
    enforced: bool
    lifted: tuple[Limit, ...]  # calendar limits that a runtime override omits; they count, and deny nothing

    @property
    def counting(self) -> tuple[Limit, ...]:
        return self.limits + self.lifted

    @property
    def amounts(self) -> list[tuple[int, str]]:
        """The limits without their calendars."""
        return [(limit.amount, limit.window.per) for limit in self.limits]

    def charge_of(self, hits: int) -> int:
        """What a check costs."""
        return 0 if self.rule.expected_cost else hits


def longest_period(limits: tuple[Limit, ...]) -> int:
    """Its place in PERIODS; -1 without a calendar limit."""
    return max((PERIODS.index(each.window.per) for each in limits if each.window.per in PERIODS), default=-1)


class Policy:
    def __init__(self, rules: Rules) -> None:
        self.rules = rules
        self.limits: dict[tuple[str, str], tuple[Limit, ...] | None] = {}  # by first name and user
        self.learning: dict[str, bool | None] = {}

    def terms(self, user: str) -> list[Terms]:
        replaced = {rule.replaces for rule in self.rules if rule.matches(user)}
        return [self.terms_of(rule, user) for place, rule in enumerate(self.rules) if place not in replaced and rule.matches(user)]

    def terms_of(self, rule: Rule, user: str) -> Terms:
        own = next((each for each in rule.overrides if each.user == user), None)
        limits = own.limits if own else rule.limits
        runtime = self.limits.get((rule.first_name, user))
        if runtime is None and not own:
            runtime = self.limits.get((rule.first_name, ""))
        lifted: tuple[Limit, ...] = ()
        if runtime is not None:
            others = tuple(each for other in reversed(rule.overrides) for each in other.limits)
            calendars = {each.window.per: each.window for each in others + rule.limits + limits}
            of_all = None if own else self.limits.get((rule.first_name, ""))
            plan = of_all if of_all is not None and (not of_all or longest_period(of_all) > longest_period(runtime)) else limits
            lifted = tuple(Limit(AMOUNT_MAX, calendars.get(each.window.per, each.window)) for each in plan
                           if runtime and longest_period((each,)) > longest_period(runtime))
            limits = tuple(Limit(each.amount, calendars.get(each.window.per, each.window)) for each in runtime)
        at_once = (own.at_once if own and own.at_once else rule.at_once) if limits else 0
        counts_calls = limits and (at_once or rule.expected_cost or rule.lease_s or any(each.at_once for each in rule.overrides))
        lease_ms = (rule.lease_s or LEASE_DEFAULT_S) * 1000 if counts_calls else 0
        choices = (own.learning if own else None, self.learning.get(rule.first_name), rule.learning, False)
        learning = next(each for each in choices if each is not None)
        has_own_keys = rule.by is not None and set(rule.by) != {key for key, value in rule.match if value == "*"}
        return Terms(rule, user, (rule.first_name, rule.principal(user), has_own_keys), limits, at_once, lease_ms, not learning, lifted)
