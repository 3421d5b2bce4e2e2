"""What can happen to a cluster. Each step makes sense without the others, so a story can be shrunk by leaving steps out.

`rule` is the place of a rule in the file, which no edit changes."""

from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, NamedTuple

from rules import Limit, Rules, rule_text
from windows import Window

NODES = (0, 1, 2)
SMALL_NODE = 2  # its table is the one that gets full
Amounts = dict[str, int]  # hits by unit, or by "hits"; a refund is negative


class Check(NamedTuple):
    node: int
    user: str
    hits: int
    call: int  # a number for its lease


class Report(NamedTuple):
    node: int
    user: str
    amounts: Amounts


class Addend(NamedTuple):
    """A descriptor with its own `hits_addend`."""
    node: int
    user: str
    hits: int


class End(NamedTuple):
    """A report with a lease; left out if the check has got none."""
    node: int
    user: str
    call: int
    amounts: Amounts


class Correct(NamedTuple):
    node: int
    user: str
    rule: int
    used: int
    per: str  # empty: all windows


class Override(NamedTuple):
    node: int
    user: str  # empty: the whole rule
    rule: int
    limits: tuple[Limit, ...] | None  # empty: unlimited; None deletes the override


class Learn(NamedTuple):
    node: int
    rule: int
    learning: bool | None  # None deletes the override


class Edit(NamedTuple):
    rule: int
    changes: dict[str, Any]


class Undo(NamedTuple):
    """Of the last edit."""


class Wait(NamedTuple):
    ms: int


class WaitForEnd(NamedTuple):
    window: Window
    offset_ms: int


class Restart(NamedTuple):
    nodes: tuple[int, ...]
    kills: bool
    copies: bool  # the directory of the last one to all others, while it is down


class Lose(NamedTuple):
    """The node is killed as soon as it has answered."""
    report: Report


Request = Check | Report | Addend | End | Correct


class Together(NamedTuple):
    """Requests that do not wait for gossip, and must have the effect that they have one after the other."""
    requests: tuple[Request, ...]
    cut_ms: int  # for this time the node of the first one is cut off


class Race(NamedTuple):
    """The same, but only one of the two may have an effect."""
    requests: tuple[End, End] | tuple[Correct, Correct]
    cut_ms: int


class Full(NamedTuple):
    """Another rule has filled the small table before these requests."""
    filler: str
    requests: tuple[Request, ...]


class FullEnd(NamedTuple):
    """A lease comes back to the small table while that is full. The gateway may repeat its report at another node."""
    filler: str
    end: End
    repeated_at: int | None
    pause_ms: int | None  # before the repeat; None: until all nodes know of the end


Step = Request | Override | Learn | Edit | Undo | Wait | WaitForEnd | Restart | Lose | Together | Race | Full | FullEnd


@dataclass(frozen=True)
class Story:
    seed: int
    rules: Rules
    steps: tuple[Step, ...]
    begin: int  # of a virtual clock
    delay_ms: int  # of a virtual network
    shares_directory: bool

    def __str__(self) -> str:
        begin = datetime.fromtimestamp(self.begin / 1000, UTC).isoformat(timespec="milliseconds")
        return "\n".join([f"  from {begin}, {self.delay_ms} ms apart{', in one directory' * self.shares_directory}", "  rules:",
                          *(f"    - {rule_text(rule, self.rules)}" for rule in self.rules), *(f"  {step}" for step in self.steps)])
