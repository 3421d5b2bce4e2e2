#!/usr/bin/env python3
"""Starling as a Meson subproject: a program finds `dependency('starling')` by a wrap file that names a Git repository, and
gets the library alone.

Run alone:   python3 tests/interop/test_subproject.py [unittest arguments]
The library is compiled without optimisation, which takes two minutes of processor time. Meson's unity files name their
sources by absolute paths, so the folder is always the same, in the build folder: ccache then has everything next time.
"""

import json
import os
import pathlib
import shutil
import subprocess
import sys
import unittest

tree = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(tree / "tests/integration"))

from harness import Subnet, skip
from harness.outcome import run_tests

root = pathlib.Path(os.environ.get("STARLING_BUILD") or tree / "build") / "tests/interop/subproject"
parts = ("include", "protocol", "src", "meson.build", "meson_options.txt")
program = """\
project('gateway', 'cpp', default_options: ['cpp_std=c++20'])
executable('gateway', 'gateway.cpp', dependencies: dependency('starling'), install: true)
"""
wrap = """\
[wrap-git]
url = file://{repository}
revision = HEAD
depth = 1
"""


def run(*command, cwd=None):
    done = subprocess.run(command, capture_output=True, text=True, check=False, cwd=cwd)
    assert done.returncode == 0, f"{' '.join(map(str, command))}:\n{done.stdout[-5000:]}{done.stderr[-5000:]}"
    return done.stdout


def make_repository(folder):
    """What this tree has now, committed or not."""
    folder.mkdir()
    for part in parts:
        copy = shutil.copytree if (tree / part).is_dir() else shutil.copy
        copy(tree / part, folder / part)
    run("git", "init", "-q", cwd=folder)
    run("git", "add", ".", cwd=folder)
    run("git", "-c", "user.name=test", "-c", "user.email=test@invalid", "commit", "-q", "-m", "test", cwd=folder)


class Subproject(unittest.TestCase):
    def test_a_wrap_file_gives_a_program_the_library_and_nothing_else(self):
        shutil.rmtree(root, ignore_errors=True)
        self.addCleanup(shutil.rmtree, root, ignore_errors=True)
        root.mkdir(parents=True)
        make_repository(root / "starling")
        (root / "gateway/subprojects").mkdir(parents=True)
        (root / "gateway/subprojects/starling.wrap").write_text(wrap.format(repository=root / "starling"))
        (root / "gateway/meson.build").write_text(program)
        shutil.copy(tree / "tests/interop/embed/quickstart.cpp", root / "gateway/gateway.cpp")
        build, stage = root / "build", root / "stage"
        run("meson", "setup", build, root / "gateway", "--prefix", "/usr", "--libdir", "lib", "-Doptimization=0", "-Ddebug=false")

        asked = {each["name"] for each in json.loads(run("meson", "introspect", "--dependencies", build))}
        self.assertIn("libuv", asked)
        self.assertFalse(asked & {"CLI11", "nlohmann_json", "libnghttp2", "libllhttp", "doctest"}, asked)

        run("meson", "install", "-C", build, "--destdir", stage)
        installed = sorted(str(each.relative_to(stage / "usr")) for each in stage.rglob("*") if each.is_file())
        headers = [f"include/starling/{each}.hpp" for each in ("engine", "error", "node", "request", "version", "view")]
        self.assertEqual(installed, ["bin/gateway", *headers, "lib/libstarling.a", "lib/pkgconfig/starling.pc"])
        subnet = Subnet()
        self.addCleanup(subnet.close)
        self.assertEqual(run(stage / "usr/bin/gateway", subnet.host(1)), "200\n")


if __name__ == "__main__":
    for tool in ("meson", "git"):
        if shutil.which(tool) is None:
            skip(f"{tool} is not installed")
    run_tests()
