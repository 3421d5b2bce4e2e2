"""Compares what operators see, `counters` and `top`, with the ledger."""

from answers import AT_ONCE, Difference, Json, expect, per_of
from ledger import Key, Ledger
from rules import CALLERS
from span import ZERO, Span
from terms import Terms
from windows import PERIODS


def compare_counters(ledger: Ledger, applied: list[Terms], counters: list[Json], with_parts: bool) -> dict[Key, int]:
    """Returns what the node shows as used."""
    rows = {(row["rule"], per_of(row)): row for row in counters if row.get("reset_ms") or per_of(row) == AT_ONCE}
    shown = {}
    for terms in applied:
        for limit in terms.counting:
            row, about = rows.get((terms.rule.name, limit.window.per), {}), (terms.user, terms.rule.name, limit)
            key = ledger.key(terms, limit)
            shown[key] = row.get("used", 0)
            possible = ledger.account(key).possible()
            if not any(shown[key] in each.at_least(0) for each in possible):
                raise Difference("counters, used", f"{about}: expected {' or '.join(map(str, possible))}, found {shown[key]}")
            if with_parts:
                usage = ledger.usage(terms, limit)
                expect("counters, slid in", about, usage.slid_in(), row.get("slid_in", 0))
                expect("counters, held", about, usage.held(), row.get("held", 0))
        if with_parts and terms.at_once:
            expect("counters, running", terms.owner, ledger.calls[terms.owner].slots(ledger.now),
                   rows.get((terms.rule.name, AT_ONCE), {}).get("running", 0))
    return shown


def compare_top(ledger: Ledger, rows: list[Json], by: str, may_lack_names: bool, may_have_old_rows: bool) -> None:
    """A row without a name has no rule that says what slides in or is held. Old rows are those of limits that no longer apply."""
    named: dict[tuple[str, str, str], list[int]] = {}
    for row in rows:
        rule, principal = (row["rule"], ",".join(sorted(row["principal"].split(",")))) if row["rule"] else ("", "")
        named.setdefault((rule, principal, per_of(row)), []).append(row["used"])
    for (rule, principal, per), sums in _sums(ledger).items():
        if per == AT_ONCE and by == "hits":
            continue
        about, found = (rule, principal, per), named.get((rule, principal, per), [])
        nameless = [0, *named.get(("", "", per), [])] if may_lack_names else []
        for used, booked in sums.values():
            if used.low and not any(each in used for each in found) and not any(each in used | booked for each in nameless):
                raise Difference("top", f"{about}: expected {used}, found {found}, and without a name {named.get(('', '', per))}")
        for each in () if may_have_old_rows else found:
            if not any(each in used for used, _ in sums.values()):
                raise Difference("top, surplus", f"{about}: expected {[used for used, _ in sums.values()]}, found {found}")


def _sums(ledger: Ledger) -> dict[tuple[str, str, str], dict[int, tuple[Span, Span]]]:
    """The sum and its booked part, by name and beginning of the window. Callers that share a counter may have different limits."""
    sums: dict[tuple[str, str, str], dict[int, tuple[Span, Span]]] = {}
    for terms in (terms for user in CALLERS for terms in ledger.policy.terms(user)):
        for limit in terms.limits:
            usage, begin = ledger.usage(terms, limit), ledger.key(terms, limit).begin
            used, end = usage.used(), limit.window.around(ledger.now)[1]
            since = begin if limit.window.per in PERIODS else 2 * begin - end
            if not any(each.began >= since and each.terms.limits == terms.limits for each in ledger.calls[terms.owner].open):
                used |= usage.booked + usage.slid_in()  # only older calls hold something
            if terms.rule.overrides or any(user for name, user in ledger.policy.limits if name == terms.rule.first_name):
                # "An override for another key": the limit and the mean cost are those "of an earlier request".
                for asked, earlier in ((one, each) for one in ledger.terms_asked[terms.owner] for each in one.limits):
                    if earlier.window == limit.window:
                        mean = usage.mean | ledger.mean(asked) if asked.rule.expected_cost else usage.mean
                        used |= usage._replace(limit=earlier.amount, mean=mean).used()
                    # Two billing days can begin on the same day in February, and the earlier request's period ends first.
                    if earlier.window.per == limit.window.per and earlier.window.around(begin)[1] <= ledger.now:
                        used |= ZERO
            windows = sums.setdefault((terms.rule.name, terms.owner[1], limit.window.per), {})
            windows[begin] = (used | windows[begin][0] if begin in windows else used, usage.booked)
        if terms.at_once:
            slots = ledger.calls[terms.owner].slots(ledger.now)
            sums[terms.rule.name, terms.owner[1], AT_ONCE] = {0: (slots, slots)}
    return sums
