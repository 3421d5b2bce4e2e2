"""A number of which the manual gives bounds. Mostly both are the same."""

from dataclasses import dataclass


@dataclass(slots=True)
class Span:
    low: int
    high: int

    def __add__(self, other: Span) -> Span:
        return Span(self.low + other.low, self.high + other.high)

    def __sub__(self, other: Span) -> Span:
        return Span(self.low - other.high, self.high - other.low)

    def __mul__(self, other: Span) -> Span:
        """Of numbers that are not negative."""
        return Span(self.low * other.low, self.high * other.high)

    def __or__(self, other: Span) -> Span:
        return Span(min(self.low, other.low), max(self.high, other.high))

    def __contains__(self, number: int) -> bool:
        return self.low <= number <= self.high

    def __repr__(self) -> str:
        return str(self.low) if self.low == self.high else f"{self.low} to {self.high}"

    def at_least(self, number: int) -> Span:
        return self if self.low >= number else Span(number, max(self.high, number))

    def at_most(self, number: int) -> Span:
        return self if self.high <= number else Span(min(self.low, number), number)


def exactly(number: int) -> Span:
    return Span(number, number)


def greatest(spans: list[Span]) -> Span:
    return Span(max(each.low for each in spans), max(each.high for each in spans))


def least(spans: list[Span]) -> Span:
    return Span(min(each.low for each in spans), min(each.high for each in spans))


ZERO = exactly(0)
