"""Prints the report of a step with its conditions, and writes the step's figures into two pages.

docs/benchmarks.md has the main tables and the conditions of all steps, and tests/bench/results.md has the other tables.
The pages are the only record. A step replaces its own rows, its own tables, and its own name in the sentences on
version and machine. So each step can be measured alone, and the pages stay true for the others.
"""

import datetime
import os
import pathlib
import re
import shutil
import subprocess
import textwrap
from typing import Any

from bench.figures import table
from bench.processes import BenchError, machine

page_paths = ("docs/benchmarks.md", "tests/bench/results.md")
mark = "<!-- {}: scripts/bench {} -->"
idle_share_min = 0.9
columns_max = 130


def about(build_dir: pathlib.Path, idle: float) -> dict[str, Any]:
    """The conditions of a measurement; `idle`: the part of the machine that was idle before it."""
    return {
        "version": version_of(build_dir / "src/app/starling"),
        "flags": build_flags(build_dir),
        "machine": machine(),
        "measured": datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%d %H:%M UTC"),
        "idle_pct": round(100 * idle),
    }


def version_of(binary: pathlib.Path) -> str | None:
    """None if there is no such program, because the steps for the engine alone need none."""
    try:
        said = subprocess.run([binary, "--version"], capture_output=True, text=True, check=False).stdout
    except OSError:
        return None
    found = re.match(r"starling (\S+)", said)
    return found[1] if found else None


def build_flags(build_dir):
    """The compiler's flags that matter for speed. Meson's `buildtype` says "debug" for the optimised default."""
    try:
        command = re.search(r'"command": .* -o src/app/.*', (build_dir / "compile_commands.json").read_text(encoding="utf-8"))
    except OSError:
        return None
    return command and " ".join(re.findall(r" (-O\w|-D_GLIBCXX_\w+|-(?:flto|fsanitize|march)\S*)", command[0]))


def conditions(known: dict[str, Any]) -> str:
    flags = f"`{known['flags']}`" if known.get("flags") else "unknown flags"
    return f"Starling {known.get('version') or 'of an unknown version'}, built with {flags}. The machine was {known['machine']}."


def flow(text):
    """Wraps paragraphs again, because new figures have other lengths; tables, lists and pictures stay as they are."""
    def broken(block):
        prose = not block.startswith(("|", "-", "!"))
        return textwrap.fill(block, columns_max, break_long_words=False, break_on_hyphens=False) if prose else block
    return "\n\n".join(broken(block.strip()) for block in text.split("\n\n") if block.strip()) + "\n"


def part(step, known, text):
    return flow(f"`scripts/bench {step}`, {known['measured']}: {conditions(known)}\n\n{text}")


def headline(abouts, figures):
    """All figures that have a goal. `abouts`: the conditions of the steps."""
    judged = [made for made in figures if made["met"] is not None]
    met = sum(made["met"] for made in judged)
    return flow(f"{met} of {len(judged)} goals met. {' '.join(dict.fromkeys(map(conditions, abouts)))}\n\n{table(judged)}")


def write(tree: pathlib.Path, step: str, known: dict[str, Any], summary: dict[str, Any]) -> None:
    """`summary` may have `rows` for the table of a node, and `tables` by the names of their marks."""
    if not known.get("version"):
        raise BenchError(f"expected the measured version, found none; run scripts/bench {step} --write without --again")
    manual, further = ((tree / path).read_text(encoding="utf-8") for path in page_paths)
    for name, lines in summary.get("tables", {}).items():
        if mark.format("begin", name) in further:
            further = with_part(further, name, lines)
        else:
            manual = with_part(manual, name, lines)
    if rows := summary.get("rows"):
        manual = with_part(manual, "node", _with_rows(part_of(manual, "node"), step, rows))
    manual = with_part(manual, "conditions", with_conditions(part_of(manual, "conditions"), step, conditions(known)))

    # Neither page is written before both are complete, so a missing mark changes nothing.
    for path, text in zip(page_paths, (manual, further), strict=True):
        replace(tree / path, text)


def _with_rows(old: str, step: str, rows: list[list[str]]) -> str:
    """Replaces the rows whose last cell names the step. The new ones take the place of the first."""
    lines, ending = old.splitlines(), f" | `{step}` |"
    at = next((number for number, line in enumerate(lines) if line.endswith(ending)), len(lines))
    later = [line for line in lines[at:] if not line.endswith(ending)]
    return "\n".join([*lines[:at], *(f"| {' | '.join(cells)}{ending}" for cells in rows), *later])


def with_conditions(old: str, step: str, new: str) -> str:
    """Moves the step into the item with its new conditions. Steps with equal conditions share an item. A whole step replaces
    the runs of its parts."""
    steps: dict[str, list[str]] = {new: []}
    for line in old.splitlines():
        found = re.fullmatch(r"- The figures of (.*?) are from (.*)", line)
        if not found:
            raise BenchError(f"expected '- The figures of STEPS are from ...' in {page_paths[0]}, found '{line}'")
        steps.setdefault(found[2], []).extend(name for name in re.findall(r"`(.*?)`", found[1])
                                              if step not in (name, name.partition(" --only")[0]))
    steps[new].append(step)
    return "\n".join(f"- The figures of {_listed(names)} are from {text}" for text, names in steps.items() if names)


def _listed(names: list[str]) -> str:
    *others, last = (f"`{name}`" for name in names)
    return f"{', '.join(others)} and {last}" if others else last


def _bounds(text: str, name: str) -> tuple[int, int]:
    begin, end = mark.format("begin", name), mark.format("end", name)
    if text.count(begin) != 1 or text.count(end) != 1 or text.index(begin) > text.index(end):
        raise BenchError(f"expected {begin} and {end} once each, in this order, in {' or '.join(page_paths)}, "
                         "found otherwise; add the two lines")
    return text.index(begin) + len(begin), text.index(end)


def part_of(text: str, name: str) -> str:
    first, last = _bounds(text, name)
    return text[first:last].strip()


def with_part(text: str, name: str, new: str) -> str:
    first, last = _bounds(text, name)
    return f"{text[:first]}\n{new.strip()}\n{text[last:]}"


def replace(path, text):
    """The file is replaced as a whole, so that a reader, or a crash, never leaves half a page."""
    new = path.with_name(f".{path.name}.{os.getpid()}.new")
    try:
        new.write_text(text, encoding="utf-8")
        shutil.copymode(path, new)
        new.replace(path)
    finally:
        new.unlink(missing_ok=True)
