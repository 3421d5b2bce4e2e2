"""What the judge needs of three nodes. `engines.py` and `nodes.py` provide it."""

from collections.abc import Callable
from typing import Protocol

from answers import Json
from rules import Rules
from steps import Addend, Check, Correct, End, Learn, Override, Report, Restart, Story

Look = tuple[Json, list[Json]]  # the answer to a check of 0 hits that begins no call, and the counters


class Cluster(Protocol):
    def begin(self, story: Story) -> None: ...

    def now(self) -> int: ...

    def converge(self, compare: Callable[[], None]) -> None:
        """Gives the nodes time to agree; then `compare` must not raise a difference."""

    def look(self, user: str) -> list[Look]:
        """At each node."""

    def tops(self, by: str) -> list[list[Json]]: ...

    def check(self, step: Check) -> Json: ...

    def addend(self, step: Addend) -> bool:
        """Whether it is allowed."""

    def report(self, step: Report) -> int:
        """The status."""

    def end(self, step: End, lease: str) -> int: ...

    def correct(self, step: Correct, rule: str) -> bool:
        """Whether it is accepted."""

    def override(self, step: Override, rule: str) -> None: ...

    def learn(self, step: Learn, rule: str) -> None: ...

    def edit(self, rules: Rules) -> None: ...

    def restart(self, step: Restart) -> None:
        """Before all nodes are killed, they have the time to save."""
