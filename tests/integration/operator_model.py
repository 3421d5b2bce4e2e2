"""The independent count of test_operator_story.py. It follows docs/overrides.md and docs/bans.md, and never asks a node."""

import math
from dataclasses import dataclass, field

UNLIMITED = math.inf


@dataclass
class Caller:
    rule: str
    key: str
    value: str
    usual: int  # the limit of the rule, or the one that this caller sends
    name: str = ""  # as lists show it
    used: int = 0
    lasting: float | None = None
    temporary: float | None = None
    ignored: bool = False
    learning: bool = False
    banned: bool = False
    reached: set = field(default_factory=set)  # running nodes that last counted it under its usual limit

    @property
    def match(self):
        return f"{self.key}={self.value}"

    @property
    def overrides(self):
        """The one in force comes first."""
        return [each for each in (self.temporary, self.lasting) if each is not None]

    @property
    def limit(self):
        return [*self.overrides, self.usual][0]

    @property
    def enforced(self):
        return not (self.ignored or self.learning)

    @property
    def denial(self):
        return "banned" if self.banned else "limit" if self.used >= self.limit else "none"

    @property
    def allowed(self):
        return self.denial == "none" or not self.enforced

    def may_be_unknown(self, node):
        """Only a sent limit may be unknown. Counts, names and all other limits must be exact."""
        return self.rule == "sent" and not self.overrides and node not in self.reached

    def count(self, node, hits):
        if self.limit != UNLIMITED:
            self.used += hits
        if not self.overrides:
            self.reached.add(node)

    def override(self, limit, is_temporary):
        self.temporary, self.lasting = (limit, self.lasting) if is_temporary else (None, limit)
        self.reached.clear()

    def delete_override(self):
        if self.temporary is None:
            self.lasting = None
        self.temporary = None
