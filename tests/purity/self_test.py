#!/usr/bin/env python3
"""The purity checks must see what they are for: each kind of offence is committed once and has to be found."""
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

HERE = pathlib.Path(__file__).parent
SOURCE = HERE.parent.parent / "src"


class Includes(unittest.TestCase):
    def check_with(self, path, line):
        with tempfile.TemporaryDirectory() as folder:
            copy = pathlib.Path(folder) / "src"
            shutil.copytree(SOURCE, copy)
            with open(copy / path, "a") as file:
                file.write(line + "\n")
            return subprocess.run([sys.executable, HERE / "includes.py", copy], capture_output=True, text=True)

    def test_a_layer_above_is_found(self):
        result = self.check_with("limits/counter/counter_table.cpp", '#include "gossip/gossip.hpp"')
        self.assertEqual(result.returncode, 1)
        self.assertIn("`counter` may not use `gossip`", result.stdout)

    def test_yaml_in_the_engine_is_found(self):
        self.assertIn("`engine` may not use", self.check_with("cluster/engine/engine.cpp", '#include "rules_file/config_file.hpp"').stdout)

    def test_libuv_in_the_core_is_found(self):
        self.assertIn("the library uv", self.check_with("cluster/engine/engine.hpp", "#include <uv.h>").stdout)

    def test_a_system_header_for_io_in_the_core_is_found(self):
        self.assertIn("sans-IO", self.check_with("cluster/gossip/gossip.cpp", "#include <sys/socket.h>").stdout)

    def test_the_tree_as_it_is_passes(self):
        result = self.check_with("cluster/engine/engine.cpp", "// nothing")
        self.assertEqual(result.returncode, 0, result.stdout)


class Symbols(unittest.TestCase):
    def test_a_clock_and_a_file_are_found(self):
        with tempfile.TemporaryDirectory() as folder:
            source = pathlib.Path(folder) / "offence.cpp"
            source.write_text("#include <chrono>\n#include <cstdio>\n"
                              "long f() { return std::chrono::steady_clock::now().time_since_epoch().count(); }\n"
                              'void* g() { return std::fopen("x", "r"); }\n')
            archive = pathlib.Path(folder) / "libstarling_counter.a"
            subprocess.run(["g++", "-std=c++23", "-c", source, "-o", f"{folder}/offence.o"], check=True)
            subprocess.run(["ar", "rcs", archive, f"{folder}/offence.o"], check=True)
            result = subprocess.run([sys.executable, HERE / "symbols.py", SOURCE, archive], capture_output=True, text=True)
        self.assertEqual(result.returncode, 1)
        self.assertIn("steady_clock::now", result.stdout)
        self.assertIn("fopen", result.stdout)


class Links(unittest.TestCase):
    """Commits all offences in one copy of the tree, to save time."""
    gone = "gone" + ".md"  # in two parts, because links.py also checks this file

    def offences_of(self, lines):
        """Adds texts to files of a copy; returns the reported lines as (file, line)."""
        with tempfile.TemporaryDirectory() as folder:
            copy = pathlib.Path(folder) / "tree"
            shutil.copytree(SOURCE.parent, copy, ignore=shutil.ignore_patterns(".git", ".cache", "build*", "corpus", "__pycache__"))
            for path, text in lines:
                with open(copy / path, "a", encoding="utf-8") as file:
                    file.write(f"\n{text}\n")
            said = subprocess.run([sys.executable, HERE / "links.py", copy], capture_output=True, text=True, check=False)
            self.assertEqual(said.returncode, 1, said.stdout + said.stderr)
            found = [line.split(":", 2)[:2] for line in said.stdout.splitlines()[:-1]]
            texts = {path: (copy / path).read_text(encoding="utf-8").split("\n") for path, _ in found}
        return {(path, texts[path][int(number) - 1]) for path, number in found}

    def test_each_offence_is_found_and_what_is_sound_is_not(self):
        offences = {
            ("README.md", "[a file](docs/gone.png)"),
            ("README.md", "[a file outside](../gone.png)"),
            ("README.md", "[a heading](docs/rules.md" + "#gone)"),
            ("README.md", "[a heading of this page](#gone)"),
            ("README.md", "[a third heading of the same name](#twice-2)"),
            ("README.md", "[defined below]: docs/gone.png"),
            ("README.md", "`limiter/gone`"),
            ("docs/rules.md", f"{self.gone} is a page that nobody has"),
            ("src/cluster/gossip/egress.hpp", f"/// Source: `{self.gone}` section 4."),
            ("src/cluster/gossip/egress.hpp", "int a;  // as limiter/egress.hpp does"),
            ("src/cluster/gossip/egress.hpp", "// gone.cpp"),
            ("scripts/build", "# as scripts/gone does"),
            ("scripts/build", f"echo 'see docs/{self.gone}'"),
            ("tests/purity/layers.py", '"""tests/gone has more."""'),
            ("tests/meson.build", "# tests/unit/gone.cpp"),
        }
        sound = {
            ("README.md", "## `a_b --c`: what's (new)?\n## Twice\n## Twice\n```\n## Fenced\n[code](gone)\n```"),
            ("README.md", "[1](#a_b---c-whats-new) [2](#twice-1) [3](docs) [4](https://example.org/gone#gone) `[5](gone)`"),
            ("src/cluster/gossip/egress.hpp", "// gossip/egress.hpp, `gossip/egress`, tests/unit/<layer>, scripts/NAME, test_*.py, HTTP/2"),
            ("src/cluster/gossip/egress.hpp", 'auto b = "scripts/gone";'),
        }
        found = self.offences_of(offences | sound)
        self.assertEqual(offences - found, set())
        self.assertEqual({(path, line) for path, text in sound for line in text.split("\n")} & found, set())


if __name__ == "__main__":
    unittest.main()
