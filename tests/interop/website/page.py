"""The figures and the table of applications in docs/website.md, and the rule in docs/logins.md."""

import dataclasses
import json
import re

from gateways.process import tree

page = (tree / "docs/website.md").read_text(encoding="utf-8")
logins_page = (tree / "docs/logins.md").read_text(encoding="utf-8")
shipped_path_line = re.search(r"&login \{(path: .*?\])", logins_page)[1]
requests_per_minute = int(re.search(r"\| ([\d,]+) requests a minute", page)[1].replace(",", ""))
attempts_max = int(re.search(r"\| (\d+) attempts in ten minutes", page)[1])


@dataclasses.dataclass
class Row:
    """What a row tells the reader to write."""

    text: str

    @property
    def path_line(self):
        return re.search(r"`(path: .*?)`", self.text)[1]

    @property
    def patterns(self):
        value = json.loads(self.path_line.removeprefix("path: "))
        return value if isinstance(value, list) else [value]

    @property
    def attempts_max(self):
        found = re.search(r"`requests: (\d+)`", self.text)
        return int(found[1]) if found else attempts_max

    @property
    def deleted_rule(self):
        found = re.search(r"delete the rule `(.*?)`", self.text)
        return found[1] if found else None


def rows():
    """By the text of their first column."""
    table = re.search(r"(?m)^\| application \|.*\n.*\n((?:\|.*\n)+)", page)[1]
    cells = [line.split(" | ") for line in table.splitlines()]
    return {name.removeprefix("| "): Row(text) for name, text, _ in cells}


def row_of(name):
    (row,) = (row for text, row in rows().items() if name in text)
    return row


def without_rule(text, name):
    """A rules file without the lines of this rule."""
    text, count = re.subn(rf"(?m)^  - name: {name}(?: .*)?\n(?:    .*\n)+", "", text)
    assert count == 1, f"expected one rule {name}, found {count}"
    return text
