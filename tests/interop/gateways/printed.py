"""The examples of the manual, for tests that run them."""

import re

from .process import tree


def printed(page, heading, language):
    """The first block in this language under the heading."""
    section = (tree / f"docs/{page}.md").read_text(encoding="utf-8").split(f"\n## {heading}\n")[1].partition("\n## ")[0]
    return re.search(rf"(?s)```{language}\n(.*?)```", section)[1]
