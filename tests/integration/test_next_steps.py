#!/usr/bin/env python3
"""What the scripts tell a newcomer to do next works. Each test has a copy of the scripts, and a Meson that compiles nothing."""

import os
import pathlib
import re
import shutil
import subprocess

from harness import ClusterCase, binary, free_of_settings, main, patience

tree = pathlib.Path(__file__).resolve().parents[2]
node = pathlib.Path(binary()).resolve()
generator = node.parents[2] / "tests/load/starling-load"
demo = "scripts/demo --limit 200/1s --load 600"
local_load = "scripts/loadtest --local 3 --limit 20/1s --windows 1"


class Case(ClusterCase):
    def setUp(self):
        super().setUp()
        shutil.copytree(tree / "scripts", self.directory / "scripts")
        self.program("scripts/install-deps", ":")
        self.program("bin/meson", "echo 'Meson version is 0.61.2 but project requires >=1.0.0'; exit 1")

    def program(self, name, body):
        path = self.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"#!/bin/bash\n{body}\n", encoding="utf-8")
        path.chmod(0o755)

    def enter(self, line, code=0):
        done = subprocess.run(
            ["bash", "-c", f"unset STARLING_BINARY; exec 2>&1; {line}"],
            cwd=self.directory,
            env={**free_of_settings(), "PATH": f"{self.directory}/bin:{os.environ['PATH']}"},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=60 * patience(),
            check=False,
        )
        self.assertEqual(done.returncode, code, f"{line}\n{done.stdout}")
        return done.stdout


class AfterTheDemo(Case):
    def setUp(self):
        super().setUp()
        self.program(
            "bin/meson",
            f"""if [[ $1 == setup ]]; then
              mkdir -p "$2"/{{src/app,tests/load}} && echo 'build tests/load/starling-load: link' >"$2/build.ninja"
            fi
            for target in "${{@:4}}"; do
              case ${{target%:executable}} in
                *starling) ln -s '{node}' "$3/src/app/" ;;
                *starling-load) ln -s '{generator}' "$3/tests/load/" ;;
              esac
            done""",
        )

    def test_the_load_test_needs_no_other_build(self):
        self.enter(demo)
        self.enter(local_load)

    def test_the_printed_steps_work_with_a_ready_binary_and_another_folder(self):
        (self.directory / "my starling").symlink_to(node)
        self.addCleanup(self.enter, "scripts/demo --build-dir 'a b' --stop")
        said = self.enter(f"{demo} --keep --binary 'my starling' --build-dir 'a b'").partition("Next steps:")[2]
        self.assertNotIn("--plot", said, "nothing installs matplotlib")
        *steps, stop = re.findall(r"(?m)^(?:  watch the nodes|  load it|Stop it:| (?! look)) +(.*)", said)
        self.assertEqual(len(steps), 6, said)
        for step in steps:
            self.enter(step.replace(" --watch", "").replace("--pattern", "--windows 1 --pattern"))
        self.assertEqual(self.enter(stop), "demo: stopped\n")


class ReadyPrograms(Case):
    def test_the_flag_comes_first_then_the_variable_the_build_folder_and_path(self):
        self.program("bin/starling-load", ":")
        for place, variable, flag in (
            ("bin/starling", "", ""),
            ("build/src/app/starling", "", ""),
            ("variable", "STARLING_BINARY=variable", ""),
            ("flag", "STARLING_BINARY=variable", "--binary flag"),
        ):
            self.program(place, f"echo 'this is {place}' >&2; exit 1")
            for script in ("demo", "loadtest --local 1", "simulate-scale 1"):
                with self.subTest(place=place, script=script):
                    self.assertIn(f"this is {place}", self.enter(f"{variable} scripts/{script} {flag}", 1))

    def test_no_other_program_replaces_one_that_is_named(self):
        self.program("bin/starling", ":")
        for script in ("demo", "loadtest --local 1", "cluster 1", "chaos", "simulate-scale 1", "simulate-distance"):
            said = self.enter(f"STARLING_BINARY=gone scripts/{script}", 1)
            self.assertIn(f"{script.split()[0]}: STARLING_BINARY: expected a program at gone, found none\n", said)

    def test_the_demo_brings_its_own_build_up_to_date(self):
        for name in ("src/app/starling", "tests/load/starling-load", "build.ninja"):
            self.program(f"build/{name}", ":")
        self.assertIn("the build failed", self.enter(demo, 1))


class OldSystem(Case):
    def test_each_script_prints_the_commands_of_the_manual(self):
        """As Ubuntu 22.04, which has no llhttp."""
        shutil.copy(tree / "scripts/install-deps", self.directory / "scripts")
        for name in ("sleep", "dpkg-query", "apt-cache"):
            self.program(f"bin/{name}", ":")
        self.program("bin/sudo", 'shift; exec "$@"')
        self.program("bin/apt-get", "[[ $* != *llhttp* ]]")
        for script in ("demo", "build", "install-deps"):
            end = self.enter(f"scripts/{script}", 1).splitlines()[-8:]
            commands = [line.strip() for line in end if line.startswith("    ")]
            self.assertEqual([each.split()[0] for each in commands], ["docker"] * 3, end)
            text = (tree / "docs/install.md").read_text(encoding="utf-8")
            self.assertEqual([each for each in commands if each not in text], [])

    def test_the_generator_needs_no_call_of_a_recent_kernel(self):
        self.assertFalse(b"epoll_pwait2" in generator.read_bytes())


if __name__ == "__main__":
    main()
