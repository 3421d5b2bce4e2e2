"""What nodes answer, as the JSON of their HTTP interfaces, and how a difference to the ledger is raised."""

from collections.abc import Container
from typing import Any

from span import Span
from windows import PERIODS

Json = dict[str, Any]
AT_ONCE = "0s"


class Difference(AssertionError):
    def __init__(self, subject: str, detail: str) -> None:
        super().__init__(f"{subject}: {detail}")
        self.subject = subject


def expect(subject: str, about: object, allowed: Span | Container[Any], found: Any) -> None:
    if found not in allowed:
        raise Difference(subject, f"{about}: expected {allowed}, found {found}")


def per_of(row: Json) -> str:
    period = row.get("period") or row.get("per", "")
    return str(period) if period in PERIODS else f"{row.get('window_s') or 0}s"
