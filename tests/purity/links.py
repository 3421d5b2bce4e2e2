#!/usr/bin/env python3
"""Finds links to files and headings that do not exist in this repository.

Usage: links.py TREE

Checks every relative link and #anchor in Markdown, with GitHub's rules for anchors. In Markdown, comments and docstrings it also
checks text that looks like a path of this repository:

    docs/rules.md, docs/securing.md#encrypt-gossip    pages, also outside comments, because messages and manifests refer to them
    gossip/egress.hpp, egress.hpp            names of sources and pages, with any number of their folders
    scripts/test, tests/unit                 paths that begin with a folder at the top of the tree
    `limiter/limiter`                        in backticks, without .hpp, .cpp or _test.cpp, if the first part is a folder's name

Allows placeholders (`test_NAME.py`, `unit/<layer>`, `test_*`) and programs that Meson builds (`tests/bench/core_bench`).
"""

import html
import os
import pathlib
import posixpath
import re
import sys
import urllib.parse
from collections import Counter
from collections.abc import Iterator

# Names to ignore, each with the reason. Prefer to change the text.
EXCEPTIONS: dict[str, str] = {"llama.cpp": "a server for language models"}

LINE_COMMENT = {
    **dict.fromkeys((".cpp", ".hpp", ".c", ".js", ".proto", ".fbs"), re.compile(r"(?<!:)//.*|/\*.*|^\s*\*.*")),
    ".lua": re.compile(r"--.*"),
}
HASH_COMMENT = re.compile(r"(?:^|\s)#(?=[\s!]).*")  # not #include, not $#
TRIPLE_QUOTED = re.compile(r'"""(.*?)"""', re.DOTALL)
NO_TEXT = {".png", ".svg", ".json", ".hex", ".1"}

BEFORE = r"(?<![\w./<>$*{}~@:%=+-])"
AFTER = r"(?![\w/*<{$(]|\.\w|-\w)"
PAGE = re.compile(BEFORE + r"((?:[\w.-]+/)+[\w-]+\.md)(?:#([\w-]+))?" + AFTER)
SOURCE = re.compile(BEFORE + r"((?:[\w.-]+/)*[\w.-]*\w\.(?:hpp|cpp|py|md))" + AFTER)
FROM_THE_TOP = re.compile(BEFORE + r"((?:scripts|tests|src|k8s)(?:/[\w.-]*\w)+)" + AFTER)
IN_BACKTICKS = re.compile(r"`([\w.-]+(?:/[\w.-]*\w)+)`")
PLACEHOLDER = re.compile(r"(?!README|LICENSE)(?<![A-Z])[A-Z]{2,}(?![a-z])")

FENCE = re.compile(r"^ {0,3}(```+|~~~+)")
HEADING = re.compile(r"^ {0,3}#{1,6}[ \t]+(.*?)(?:[ \t]+#+)?[ \t]*$")
UNDERLINE = re.compile(r"^ {0,3}(?:=+|--+)[ \t]*$")
CODE = re.compile(r"(`+)(.+?)\1")
LINK = re.compile(r"""\]\(\s*<?([^)\s>]+)>?(?:\s+["'(][^)]*)?\)|^ {0,3}\[[^\]]+\]:\s*(\S+)|\b(?:href|src)="([^"]+)\"""", re.MULTILINE)
HTML_ANCHOR = re.compile(r"""<[^>]*\b(?:id|name)=["']([^"']+)""")


def anchor(heading: str) -> str:
    """GitHub's anchor of a heading: the text without markup and punctuation, in lower case, with `-` for each space."""
    text = ""
    for number, part in enumerate(re.split(r"`+", heading)):
        if number % 2 == 0:  # not code
            part = re.sub(r"!?\[([^\]]*)\]\([^)]*\)", r"\1", part)
            part = html.unescape(re.sub(r"</?\w[^>]*>", "", part))
            part = re.sub(r"(?<!\w)(_+)(.+?)\1(?!\w)", r"\2", part)
        text += part
    return re.sub(r"[^\w\- ]", "", text.strip().lower()).replace(" ", "-")


def without_fences(text: str) -> str:
    """The same number of lines, but with fenced code blanked."""
    lines, fence = [], ""
    for line in text.split("\n"):
        mark = FENCE.match(line)
        if fence:
            if mark and mark[1].startswith(fence):
                fence = ""
            line = ""
        elif mark:
            fence, line = mark[1], ""
        lines.append(line)
    return "\n".join(lines)


def anchors(text: str) -> set[str]:
    found = set(HTML_ANCHOR.findall(text))
    seen: Counter[str] = Counter()
    before = ""
    for line in without_fences(text).split("\n"):
        heading = HEADING.match(line)
        title = heading[1] if heading else before if before.strip() and UNDERLINE.match(line) else None
        if title is not None:
            name = anchor(title)
            found.add(f"{name}-{seen[name]}" if seen[name] else name)
            seen[name] += 1
        before = "" if heading else line
    return found


def comments(suffix: str, text: str) -> Iterator[tuple[int, str]]:
    """Line numbers and text of comments and docstrings; of Markdown, all lines."""
    pattern = LINE_COMMENT.get(suffix, HASH_COMMENT)
    for number, line in enumerate(text.split("\n"), 1):
        if suffix == ".md":
            yield number, line
        elif found := pattern.search(line):
            yield number, found[0]
    if suffix == ".py":
        for string in TRIPLE_QUOTED.finditer(text):
            if not text[text.rfind("\n", 0, string.start()) + 1:string.start()].strip():  # at the start of a line: a docstring
                yield from enumerate(string[1].split("\n"), text.count("\n", 0, string.start()) + 1)


class Repository:
    def __init__(self, root: pathlib.Path) -> None:
        self._root = root
        self._files: list[str] = []
        for folder, folders, files in os.walk(root):
            here = pathlib.Path(folder).relative_to(root).as_posix()
            folders[:] = [name for name in folders if name != "__pycache__" and (name == ".ci" or name[0] != ".")
                          and not (here == "." and name.startswith("build"))]
            self._files += [posixpath.normpath(f"{here}/{name}") for name in files]
        self._paths = {"."} | set(self._files)  # from the top, folders too
        for path in self._files:
            while path := posixpath.dirname(path):
                self._paths.add(path)
        self._folders = {posixpath.basename(path) for path in self._paths - set(self._files)}
        self._endings = set()  # every way to shorten a path: gossip/egress.hpp, egress.hpp, gossip/egress, egress
        for path in self._paths:
            parts = path.split("/")
            for first in range(len(parts)):
                ending = "/".join(parts[first:])
                stem = posixpath.splitext(ending)[0]
                self._endings |= {ending, stem, stem.removesuffix("_test")}
        self._anchors: dict[str, set[str]] = {}

    def offences(self) -> list[str]:
        found = set()
        for path in self._files:
            suffix = posixpath.splitext(path)[1]
            if suffix in NO_TEXT or "/corpus/" in path:
                continue
            try:
                text = (self._root / path).read_text(encoding="utf-8")
            except UnicodeDecodeError:
                continue
            if text.startswith("#!/usr/bin/env python3"):
                suffix = ".py"
            found |= {(path, line, what) for line, what in self._mentions(suffix, text)}
            if suffix == ".md":
                found |= {(path, line, what) for line, what in self._links(path, text)}
        return [f"{path}:{line}: {what}" for path, line, what in sorted(found)]

    def _links(self, path: str, text: str) -> Iterator[tuple[int, str]]:
        text = CODE.sub(lambda code: " " * len(code[0]), without_fences(text))
        for link in LINK.finditer(text):
            target = link[1] or link[2] or link[3]
            if re.match(r"[a-zA-Z][\w+.-]*:|//", target):
                continue  # a URL
            file, _, name = urllib.parse.unquote(target).partition("#")
            folder = "" if file.startswith("/") else posixpath.dirname(path)
            there = posixpath.normpath(posixpath.join(folder, file.lstrip("/"))) if file else path
            line = text.count("\n", 0, link.start()) + 1
            if there not in self._paths:
                yield line, f"link to {target}, which does not exist in this repository"
            elif name and there.endswith(".md") and not self._has_anchor(there, name):
                yield line, f"link to {target}, but {there} has no such heading"

    def _mentions(self, suffix: str, text: str) -> Iterator[tuple[int, str]]:
        for page in PAGE.finditer(text):
            if page[2] and page[1] in self._paths and not self._has_anchor(page[1], page[2]):
                yield text.count("\n", 0, page.start()) + 1, f"{page[0]}, but {page[1]} has no such heading"
            elif not self._is_there(page[1]):
                yield text.count("\n", 0, page.start()) + 1, f"{page[1]} does not exist in this repository"
        for line, comment in comments(suffix, text):
            names = set(SOURCE.findall(comment)) | set(FROM_THE_TOP.findall(comment))
            names |= {name for name in IN_BACKTICKS.findall(comment) if name.partition("/")[0] in self._folders}
            for name in names:
                if not self._is_there(name):
                    yield line, f"{name} does not exist in this repository"

    def _has_anchor(self, page: str, name: str) -> bool:
        if page not in self._anchors:
            self._anchors[page] = anchors((self._root / page).read_text(encoding="utf-8"))
        return name.lower() in self._anchors[page]

    def _is_there(self, name: str) -> bool:
        name = name.removeprefix("./")
        if name in self._endings or name in EXCEPTIONS or PLACEHOLDER.search(name):
            return True
        if "." in name.partition("/")[0] and "/" in name:  # github.com/somebody/README.md
            return True
        if name.startswith(("_", "..")):  # the end of several names, as in ..._test.cpp
            return True
        recipe = self._root / posixpath.dirname(name) / "meson.build"
        return "." not in name and recipe.is_file() and f"'{posixpath.basename(name)}'" in recipe.read_text(encoding="utf-8")


def main(tree: str) -> int:
    offences = Repository(pathlib.Path(tree)).offences()
    print(*offences, sep="\n")
    print(f"{len(offences)} broken links")
    return 1 if offences else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
