#!/usr/bin/env python3
"""Runs linters on the code that is new since a revision.

Usage: lint.py --since REV [--format-since REV] [--passed REV] [--jobs N] [--tidy CLANG-TIDY CLANG++ BUILD]

    C++        clang-tidy     lines that are new since --passed, except comments; BUILD is a build folder configured with clang
    C, Lua, JavaScript, Go    cppcheck, luacheck, eslint, go vet: lines that are new since then
    Python     ruff           new lines
    Python     mypy           new files except tests; every function needs types
    shell      shellcheck     all lines of changed scripts, as in the test suite
    C++        clang-format   lines that are new since --format-since
    Python     ruff format    files that are new since then

Uncommitted changes count as new; renamed files and moved blocks of lines do not. If a linter is not installed, its files are
skipped and counted.

Prints the findings and, in the last line, their number. Exit codes: 0 no findings, 1 findings.
"""

import argparse
import collections
import concurrent.futures
import dataclasses
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator

import tidy

tree = tidy.tree
kinds = {".cpp": "C++", ".hpp": "C++", ".py": "Python", ".sh": "shell", ".c": "C", ".lua": "Lua", ".go": "Go",
         ".js": "JavaScript", ".mjs": "JavaScript"}
# Each prints FILE:LINE: before a finding.
line_linters = {
    "C": ["cppcheck", "--quiet", "--enable=warning,performance,portability", "--template={file}:{line}: {message} [{id}]"],
    "Lua": ["luacheck", "--formatter=plain", "--codes", "--std=max+ngx_lua", "--no-max-line-length", "--no-self",
            "--globals", "kong", "core", "filter", "--"],
    "Go": ["go", "vet"],
}
clang_format_program = "clang-format-22"  # other versions break lines differently
escape_pattern = re.compile(r"\x1b\[[\d;]*m")
moved = "\x1b[34m"  # blue: see git_colors
git_colors = [f"color.diff.{name}=normal" for name in ("meta", "frag", "func", "context", "whitespace", "old", "oldMoved", "new")] + [
    "color.diff.newMoved=blue", "core.quotePath=false"]


@dataclasses.dataclass
class File:
    path: str  # from the top of the tree
    is_new: bool
    lines: dict[int, str] = dataclasses.field(default_factory=dict)  # the new lines by number

    def kind(self) -> str:
        """The language, or "" if no linter is for it."""
        suffix = pathlib.Path(self.path).suffix
        if suffix in kinds:
            return kinds[suffix]
        if suffix or not (tree / self.path).is_file():
            return ""
        with open(tree / self.path, "rb") as file:
            program = re.match(rb"#!.*\b(python3|bash|sh)$", file.readline(200).strip())
        return "" if not program else "Python" if program[1] == b"python3" else "shell"

    def ranges(self) -> list[list[int]]:
        """Ranges of new lines for clang-tidy, without comments and blank lines."""
        found: list[list[int]] = []
        for number, text in sorted(self.lines.items()):
            if not text.strip() or text.lstrip().startswith("//"):
                continue
            if found and found[-1][1] == number - 1:
                found[-1][1] = number
            else:
                found.append([number, number])
        return found


def git(*arguments: str) -> str:
    settings = [word for setting in git_colors for word in ("-c", setting)]
    command = ["git", *settings, *arguments]
    return subprocess.run(command, cwd=tree, capture_output=True, encoding="utf-8", errors="replace", check=True).stdout


def changes(since: str) -> Iterator[File]:
    """The files with new lines."""
    diff = git("diff", "--find-renames", "-l0", "--unified=0", "--no-ext-diff", "--src-prefix=a/", "--dst-prefix=b/",
               "--color=always", "--color-moved=blocks", "--color-moved-ws=allow-indentation-change", since, "--")
    file, is_new, number = File("", False), False, 0
    in_hunk = False
    for colored in diff.split("\n"):
        line = escape_pattern.sub("", colored)
        if line.startswith("diff --git "):
            in_hunk = is_new = False
        elif line.startswith("new file mode "):
            is_new = True
        elif line.startswith("+++ b/") and not in_hunk:
            if file.lines:
                yield file
            file = File(line[len("+++ b/"):].rstrip("\t"), is_new)
        elif line.startswith("@@ "):
            in_hunk = True
            number = int(line.split("+", 1)[1].split(" ")[0].split(",")[0])
        elif line.startswith("+") and in_hunk:
            if not colored.startswith(moved):
                file.lines[number] = line[1:]
            number += 1
    if file.lines:
        yield file
    for path in git("ls-files", "--others", "--exclude-standard", "-z").split("\0")[:-1]:
        text = (tree / path).read_text(encoding="utf-8", errors="replace")
        yield File(path, True, dict(enumerate(text.split("\n"), 1)))


def ruff(files: list[File]) -> list[str]:
    result = subprocess.run(["ruff", "check", "--isolated", "--no-cache", "--target-version=py315", "--output-format=json",
                             *(file.path for file in files)], cwd=tree, capture_output=True, text=True, check=False)
    if result.returncode not in (0, 1):
        return [f"ruff has failed: {result.stderr.strip()}"]
    new = {str(tree / file.path): file for file in files}
    found = []
    for finding in json.loads(result.stdout):
        file = new[finding["filename"]]
        first, last = finding["location"]["row"], finding["end_location"]["row"]
        is_broken = finding["code"] in (None, "invalid-syntax")  # ruff then reports nothing else, so the line does not matter
        if is_broken or any(number in file.lines for number in range(first, last + 1)):
            found.append(f"{file.path}:{first}: {finding['message']} [ruff {finding['code']}]")
    return found


def ruff_format(files: list[File]) -> list[str]:
    command = ["ruff", "format", "--isolated", "--no-cache", "--line-length=120"]
    return [f"{file.path}:1: not formatted; run: {' '.join(command)} {file.path}" for file in files
            if subprocess.run([*command, "--check", file.path], cwd=tree, capture_output=True, check=False).returncode != 0]


def clang_format(files: list[File]) -> list[str]:
    found = []
    for file in files:
        result = subprocess.run([clang_format_program, "--dry-run", file.path], cwd=tree, capture_output=True, text=True, check=False)
        if result.returncode != 0:
            found.append(f"clang-format has failed: {result.stderr.strip()}")
        # A wrong indentation is reported at the end of the line before.
        lines = (tree / file.path).read_bytes().split(b"\n")
        places = re.findall(r"(?m)^.*?:(\d+):(\d+): warning: code should be", result.stderr)
        numbers = {int(row) + (int(column) > len(lines[int(row) - 1])) for row, column in places}
        found += [f"{file.path}:{number}: not formatted; run: {clang_format_program} -i --lines={number}:{number} {file.path}"
                  for number in sorted(numbers & file.lines.keys())]
    return found


def mypy(files: list[File]) -> list[str]:
    """Runs once per folder, because files in different folders may have the same name."""
    folders = collections.defaultdict(list)
    for file in files:
        folders[os.path.dirname(file.path)].append(file.path)
    found = []
    for paths in folders.values():
        result = subprocess.run(["mypy", "--config-file=", f"--cache-dir={os.devnull}", "--no-error-summary", "--scripts-are-modules",
                                 "--disallow-untyped-defs", "--check-untyped-defs", "--ignore-missing-imports", "--follow-imports=silent",
                                 *paths], cwd=tree, capture_output=True, text=True, check=False)
        lines = result.stdout.splitlines()
        found += lines if result.returncode in (0, 1) else [f"mypy has failed: {' '.join([*lines, result.stderr.strip()])}"]
    return [line for line in found if ": note: " not in line]


def shellcheck(files: list[File]) -> list[str]:
    result = subprocess.run(["shellcheck", "--external-sources", "--format=gcc", *(file.path for file in files)],
                            cwd=tree, capture_output=True, text=True, check=False)
    return result.stdout.splitlines() if result.returncode in (0, 1) else [f"shellcheck has failed: {result.stderr.strip()}"]


def by_lines(files: list[File]) -> list[str]:
    found = []
    for file in files:
        command = [*line_linters[file.kind()], file.path]
        result = subprocess.run(command, cwd=tree, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        places = list(re.finditer(rf"{re.escape(file.path)}:(\d+):.*", result.stdout))
        if result.returncode != 0 and not places:
            found.append(f"{command[0]} has failed: {result.stdout.strip()}")
        found += [place[0] for place in places if int(place[1]) in file.lines]
    return found


def eslint(files: list[File]) -> list[str]:
    new = {str(tree / file.path): file for file in files}
    result = subprocess.run(["eslint", "--config", "scripts/lib/check/eslint.config.cjs", "--format=json", *new],
                            cwd=tree, capture_output=True, text=True, check=False)
    if not result.stdout.startswith("["):
        return [f"eslint has failed: {result.stderr.strip()}"]
    return [f"{new[each['filePath']].path}:{said['line']}: {said['message']} [eslint {said['ruleId']}]"
            for each in json.loads(result.stdout) for said in each["messages"]
            if said.get("fatal") or said["line"] in new[each["filePath"]].lines]


def clang_tidy(files: list[File], program: str, compiler: str, build: pathlib.Path, jobs: int) -> tuple[list[str], str]:
    """Prints the findings; returns them and a text about skipped files."""
    (build / "tidy").mkdir(exist_ok=True)
    flags_of = dict(tidy.commands(build))
    todo, without_command = [], 0
    for file in files:
        path = tree / file.path
        flags = flags_of.get(path)
        own = path.with_suffix(".cpp")
        if path.suffix == ".hpp" and flags_of and (own in flags_of or not own.exists()):  # those of the nearest source
            flags = flags_of.get(own) or flags_of[max(flags_of, key=lambda source: len(os.path.commonpath([source, path])))]
        if flags is None:
            without_command += 1
        else:
            todo.append((path, flags))
    look = tidy.Tidy(build, program, compiler, {file.path: file.ranges() for file in files})
    found: list[str] = []
    batches = sorted(tidy.batches(build, todo), key=lambda batch: -len(batch.files))  # so that no long one runs alone at the end
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        for done, texts in enumerate(pool.map(look.look, batches), 1):
            found += texts
            for text in texts:
                print(text.rstrip("\n"), flush=True)
            print(f"lint: {done} of {len(batches)} batches of C++", file=sys.stderr, flush=True)
    return found, f"{without_command} C++ files that are not in the build" if without_command else ""


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument("--since", required=True)
    parser.add_argument("--format-since")
    parser.add_argument("--passed")
    parser.add_argument("--jobs", type=int, default=1)
    parser.add_argument("--tidy", nargs=3)
    options = parser.parse_args()

    changed = collections.defaultdict(list)
    for file in changes(options.since):
        changed[file.kind()].append(file)
    unchecked = collections.defaultdict(list)
    for file in changes(options.passed or options.since):
        unchecked[file.kind()].append(file)
    cpp = [file for file in unchecked["C++"] if file.ranges()]
    typed = [file for file in changed["Python"] if file.is_new and not file.path.startswith("tests/")]
    findings: list[str] = []
    left_out = []
    formatted = list(changes(options.format_since)) if options.format_since else []
    for linter, name, files in (
        (ruff, "ruff", changed["Python"]),
        (mypy, "mypy", typed),
        (shellcheck, "shellcheck", changed["shell"]),
        *((by_lines, command[0], unchecked[kind]) for kind, command in line_linters.items()),
        (eslint, "eslint", unchecked["JavaScript"]),
        (clang_format, clang_format_program, [file for file in formatted if file.kind() == "C++"]),
        (ruff_format, "ruff", [file for file in formatted if file.kind() == "Python" and file.is_new]),
    ):
        if files and shutil.which(name):
            findings += linter(files)
        elif files:
            left_out.append(f"{len(files)} files ({name} is not installed)")
    for finding in findings:
        print(finding, flush=True)
    if cpp and options.tidy:
        program, compiler, build = options.tidy
        found, unseen = clang_tidy(cpp, program, compiler, pathlib.Path(build).resolve(), options.jobs)
        findings += found
        left_out += [unseen] if unseen else []
    elif cpp:
        left_out.append(f"{len(cpp)} files (clang-tidy is not installed)")
    counts = f"{len(cpp)} C++, {len(changed['Python'])} Python and {len(changed['shell'])} shell files"
    print(f"{len(findings)} findings in new lines of {counts}"
          + (f"; not checked: {', '.join(left_out)}" if left_out else ""))
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
