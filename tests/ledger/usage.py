"""The sum of one limit at one moment, and what a check is told about it (docs/asking.md, "Why a request is denied")."""

from typing import NamedTuple

from span import ZERO, Span, exactly

NEVER = exactly(10**18)
CALL_WAIT_MS = 1000
Reasons = dict[str, Span]  # each reason that may be given, with its wait; "none": the limit allows the request


class Usage(NamedTuple):
    limit: int
    length_ms: int
    left_ms: int
    booked: Span
    previous: Span | None  # None: the window does not slide
    running: Span
    mean: Span

    def slid_in(self) -> Span:
        """The manual does not say how it is rounded."""
        if self.previous is None:
            return ZERO
        within, above = self.previous.at_most(self.limit), (self.previous - exactly(self.limit)).at_least(0)
        return above + Span(within.low * self.left_ms // self.length_ms, -(-within.high * self.left_ms // self.length_ms))

    def held(self) -> Span:
        return self.running * self.mean

    def used(self) -> Span:
        return self.booked + self.slid_in() + self.held()

    def plus(self, hits: int) -> Usage:
        return self._replace(booked=self.booked + exactly(hits)) if hits else self

    def reasons(self, hits: int) -> Reasons:
        if hits > self.limit:
            return {"cost": NEVER}
        need, spent = max(hits, 1), self.booked + self.slid_in()
        reasons = {}
        if spent.high + need > self.limit:
            reasons["limit"] = self.wait(need)
        if spent.low + need <= self.limit:
            with_call = spent + self.held() + self.mean.at_least(1)
            if self.running.high and with_call.high > self.limit:
                reasons["in_flight"] = exactly(min(CALL_WAIT_MS, self.left_ms))
            if not self.running.low or with_call.low <= self.limit:
                reasons["none"] = ZERO
        return reasons

    def wait(self, need: int) -> Span:
        if self.previous is None:
            return exactly(self.left_ms)
        return Span(self._slides_out(self.previous.low, self.booked.low, need, rounding=1),
                    self._slides_out(self.previous.high, self.booked.high, need, rounding=0) + 1).at_least(1)

    def _slides_out(self, previous: int, current: int, need: int, rounding: int) -> int:
        for end, sliding, fixed in ((self.left_ms, previous, current), (self.left_ms + self.length_ms, current, 0)):
            room = self.limit - need - fixed - max(0, sliding - self.limit)
            if room >= 0:
                return end - min(self.length_ms, (room + rounding) * self.length_ms // max(1, min(sliding, self.limit)))
        return self.left_ms + self.length_ms


def reasons_at_once(running: Span, at_once: int) -> Reasons:
    return ({"none": ZERO} if running.low < at_once else {}) | ({"limit": exactly(CALL_WAIT_MS)} if running.high >= at_once else {})
