#!/usr/bin/env python3
"""Tests of `scripts/check lint` in a small repository of its own: it must report new offences and ignore old and moved ones.
Linters that are not installed are skipped."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "integration"))

from harness.outcome import run_tests

TREE = pathlib.Path(__file__).resolve().parents[2]
CLANG_TIDY = shutil.which("clang-tidy-22")
COMPILER = shutil.which("clang++-22")

REDUNDANT = "#include <string>\ninline auto {0}(const std::string& text) {{ return std::string(text.c_str()); }}\n"
UNUSED_IMPORT = "import {0}\n"
UNTYPED = "def {0}(a):\n    return a\n"
UNQUOTED = "#!/bin/sh\n{0}=\"a b\"\necho ${0}\n"


@unittest.skipUnless(shutil.which("git"), "git is not installed")
class Lint(unittest.TestCase):
    def setUp(self) -> None:
        scratch = tempfile.TemporaryDirectory(prefix="starling-test-")
        self.addCleanup(scratch.cleanup)
        self.tree = pathlib.Path(scratch.name) / "tree"
        shutil.copytree(TREE / "scripts/lib/check", self.tree / "scripts/lib/check", ignore=shutil.ignore_patterns("__pycache__"))
        shutil.copy(TREE / ".clang-tidy", self.tree)
        (self.tree / ".gitignore").write_text("/build/\n__pycache__/\n", encoding="ascii")
        self.git("init", "--quiet")
        padding = "".join(f"inline int number_{n}() {{ return {n}; }}\n" for n in range(20))
        self.write("src/old.hpp", REDUNDANT.format("old") + padding)
        self.write("src/from.hpp", REDUNDANT.format("travels") + padding)
        self.write("src/a.cpp", '#include "old.hpp"\n')
        self.write("old.py", UNUSED_IMPORT.format("os") + UNTYPED.format("old"))
        self.commit()

    def git(self, *arguments: str) -> None:
        command = ["git", "-c", "user.name=Test", "-c", "user.email=test@example.org", "-c", "commit.gpgSign=false", *arguments]
        subprocess.run(command, cwd=self.tree, check=True)

    def commit(self) -> None:
        self.git("add", "--all")
        self.git("commit", "--quiet", "--message=one")

    def write(self, path: str, text: str, mode: str = "w") -> None:
        (self.tree / path).parent.mkdir(parents=True, exist_ok=True)
        with open(self.tree / path, mode, encoding="ascii") as file:
            file.write(text)

    def lint(self, *arguments: str) -> tuple[int, list[str], str]:
        """Returns the exit code, the places of the findings and the last line."""
        build = self.tree / "build"
        build.mkdir(exist_ok=True)
        entries = [{"directory": str(build), "file": str(path), "command": f"c++ -std=c++23 -c {path}"} for path in self.tree.rglob("*.cpp")
                   if build not in path.parents]
        (build / "compile_commands.json").write_text(json.dumps(entries), encoding="utf-8")
        if CLANG_TIDY and COMPILER:
            arguments = ("--tidy", CLANG_TIDY, COMPILER, str(build), *arguments)
        result = subprocess.run([sys.executable, self.tree / "scripts/lib/check/lint.py", "--since", "HEAD~1", *arguments],
                                env={**os.environ, "PYTHONDONTWRITEBYTECODE": "1"}, capture_output=True, text=True, check=False)
        self.assertNotIn("Traceback", result.stderr)
        *findings, last = result.stdout.splitlines()
        return result.returncode, [found[0] for line in findings if (found := re.match(r"[\w./]+:\d+", line))], last

    def test_what_is_new_is_found(self) -> None:
        self.write("src/old.hpp", REDUNDANT.format("added"), "a")
        self.write("tests/b.cpp", REDUNDANT.format("tested"))
        self.write("old.py", UNUSED_IMPORT.format("sys"), "a")
        self.write("new.py", UNTYPED.format("new"))
        self.write("tests/new.py", UNTYPED.format("new"))
        self.write("new", UNQUOTED.format("new"))
        self.commit()
        code, found, _ = self.lint()
        expected = set()
        if CLANG_TIDY and COMPILER:
            expected |= {"src/old.hpp:24", "tests/b.cpp:2"}
        if shutil.which("ruff"):
            expected.add("old.py:4")
        if shutil.which("mypy"):
            expected.add("new.py:1")
        if shutil.which("shellcheck"):
            expected.add("new:3")
        self.assertEqual(set(found), expected)
        self.assertEqual(code, 1 if expected else 0)

    def test_what_was_there_or_has_moved_is_left_alone(self) -> None:
        self.git("mv", "src/old.hpp", "src/moved.hpp")
        self.git("mv", "old.py", "moved.py")
        self.write("src/a.cpp", '#include "moved.hpp"\nint a() { return 1; }\n')
        self.write("src/moved.hpp", "inline int sound() { return 1; }\n", "a")
        self.write("moved.py", "A = 1\n", "a")
        lines = (self.tree / "src/from.hpp").read_text(encoding="ascii").splitlines(keepends=True)
        self.write("src/from.hpp", "".join(lines[2:]))
        self.write("src/to.hpp", "".join(lines[:2]) + "inline int arrived() { return 1; }\n")
        self.commit()
        code, found, last = self.lint()
        self.assertEqual((code, found), (0, []), last)

    @unittest.skipUnless(shutil.which("clang-format-22") and shutil.which("ruff"), "clang-format-22 or ruff is not installed")
    def test_only_new_lines_of_cpp_and_new_python_files_must_be_formatted(self) -> None:
        shutil.copy(TREE / ".clang-format", self.tree)
        self.write("src/a.cpp", "int  old();\n")
        self.commit()
        self.write("src/a.cpp", "  int indented();\nint sound();\nint  wide();\n", "a")
        self.write("old.py", "A=1\n", "a")
        self.write("new.py", "B=1\n")
        self.write("sound.py", "C = 1\n")
        self.commit()
        code, found, last = self.lint("--format-since", "HEAD~1")
        self.assertEqual((code, found), (1, ["src/a.cpp:2", "src/a.cpp:4", "new.py:1"]), last)

    def test_passed_lines_of_other_languages_are_left_alone(self) -> None:
        wrong = {
            "cppcheck": ("a.c", "\n", "int {0}(void) {{ int *p = 0; return *p; }}\n"),
            "luacheck": ("a.lua", "\n", "{0} = 1\n"),
            "eslint": ("a.js", "\n", "const {0} = {{a: 1, a: 2}};\n"),
            "go": ("a.go", "package a\n", "func {0}(a int) {{ a = a }}\n"),
        }
        for path, head, line in wrong.values():
            self.write(path, head + line.format("passed"))
        self.write("src/a.cpp", REDUNDANT.format("passed"))
        self.commit()
        for path, _, line in wrong.values():
            self.write(path, line.format("added"), "a")
        _, found, last = self.lint("--passed", "HEAD")
        self.assertEqual(set(found), {f"{each[0]}:3" for name, each in wrong.items() if shutil.which(name)}, last)


if __name__ == "__main__":
    run_tests()
