#!/usr/bin/env python3
"""The scripts that people run: every one explains itself, refuses nonsense in one line, and passes shellcheck.

`test_scripts.py Shellcheck` and so on runs one part.
"""

import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import unittest

from harness import ClusterCase, binary, main, patience, skip
from harness.skopeo import copy_as_ordinary_user

tree = pathlib.Path(__file__).resolve().parents[2]


def run(*command, environment=None, directory="/"):
    return subprocess.run([str(part) for part in command], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          cwd=directory, env=environment, timeout=60 * patience(), check=False)


def first_line(path):
    with open(path, "rb") as file:
        return file.readline()


def bash_files():
    folders = [tree / name for name in ("scripts", ".ci", "k8s", "tests")]
    paths = [path for folder in folders for path in folder.rglob("*") if path.is_file()]
    return sorted(path for path in paths if path.suffix == ".sh" or first_line(path).rstrip().endswith(b"bash"))


def scripts():
    return sorted(path for path in (tree / "scripts").iterdir() if path.is_file() and os.access(path, os.X_OK))


class Shellcheck(unittest.TestCase):
    def test_every_bash_script_passes(self):
        self.assertIn(tree / ".ci/run", bash_files())
        result = run("shellcheck", "--external-sources", *bash_files(), directory=tree)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)

    def test_every_bash_script_stops_at_the_first_error(self):
        for path in bash_files():
            if path.suffix != ".sh":
                self.assertIn("\nset -euo pipefail\n", path.read_text(encoding="utf-8"), path)


class Explains(unittest.TestCase):
    def test_every_script_answers_help(self):
        expected = {"bench", "build", "chaos", "check", "cluster", "demo", "fuzz", "image-root", "install-deps", "interop",
                    "loadtest", "package", "release",
                    "simulate-calls", "simulate-distance", "simulate-nightly", "simulate-report", "simulate-scale", "test"}
        self.assertGreaterEqual({path.name for path in scripts()}, expected)
        for path in scripts():
            with self.subTest(script=path.name):
                result = run(path, "--help")
                self.assertEqual((result.returncode, result.stderr), (0, ""))
                self.assertTrue(result.stdout.lower().startswith(f"usage: scripts/{path.name} "), result.stdout)

    def test_nonsense_is_refused_in_one_line(self):
        for name, *arguments in (
                ("build", "--bogus"), ("build", "--jobs"), ("build", "--jobs", "0"), ("build", "--type", "fast"),
                ("install-deps", "--for", "fun"), ("install-deps", "--dir"), ("install-deps", "--bogus"), ("test", "--dir"),
                ("test", "--only"), ("test", "--only", "limits"), ("test", "--only", ""), ("build", "--target"),
                ("demo", "--binary"), ("demo", "--binary", "/"), ("install-deps", "--for", "build,"), ("install-deps", "--for", ""),
                ("demo", "--bogus"), ("demo", "--limit", "5"), ("demo", "--limit", "0/5s"), ("demo", "--load", "1"),
                ("demo", "--seconds", "1"), ("demo", "--seconds"), ("demo", "--gateway"), ("demo", "--gateway", "apache"),
                ("simulate-nightly", "--bogus"), ("simulate-nightly", "--minutes"), ("simulate-nightly", "--minutes", "x"),
                ("simulate-nightly", "--jobs", "0"), ("simulate-nightly", "--first-seed", "-1"),
                ("check", "--bogus"), ("check", "linted"), ("check", "tidy", "--jobs"), ("check", "--jobs", "0"),
                ("interop", "--bogus"), ("interop", "--only"), ("interop", "--only", ""), ("interop", "--only", "nginx,fun"),
                ("interop", "--without", "fun"), ("test", "--without"),
                ("simulate-report", "--windows", "0"), ("simulate-report", "--bogus"),
                ("simulate-calls", "--windows", "0"), ("simulate-calls", "--bogus"),
                ("simulate-distance", "--windows", "0"), ("simulate-distance", "--bogus"),
                ("bench",), ("bench", "backends"), ("bench", "frontends", "--rounds", "0"), ("bench", "frontends", "--seconds", "x"),
                ("bench", "all", "--bogus"), ("bench", "idle", "--rounds", "1"), ("bench", "latency", "-o", "xml"), ("bench", "all", "--write"),
                ("cluster",), ("cluster", "0"), ("cluster", "61"), ("cluster", "3", "--phase", "fun"), ("cluster", "3", "--load", "5"),
                ("cluster", "3", "--limit", "0/5s"), ("cluster", "3", "--lag", "2-1"), ("cluster", "3", "--gateway", "envoy"),
                ("cluster", "3", "--gateway-timeout", "fast"), ("cluster", "3", "--bogus"),
                ("fuzz", "nothing"), ("fuzz", "query", "0"), ("fuzz", "query", "1", "2"), ("fuzz", "query", "1", "--seconds", "1"),
                ("fuzz", "../main"), ("fuzz", "query", "--seconds", "0"), ("fuzz", "--bogus"),
                ("package", "--bogus"), ("package", "a", "b"), ("package", "--dir"),
                ("package", "--arch", "vax"), ("package", "--arch", "arm64", "--dir", "a"),
                ("release",), ("release", "a", "b"), ("release", "a", "--tag", "v0.0.0"), ("release", "a", "--image", "starling:1"),
                ("image-root",), ("image-root", "--bogus"), ("image-root", "a", "b"), ("image-root", "a", "--dir"),
                ("simulate-scale", "0"), ("simulate-scale", "1001"), ("simulate-scale", "--bogus")):
            with self.subTest(script=name, arguments=arguments):
                result = run(tree / "scripts" / name, *arguments)
                self.assertEqual((result.returncode, result.stdout), (2, ""), result)
                self.assertEqual(len(result.stderr.splitlines()), 1, result.stderr)
                self.assertTrue(result.stderr.startswith(name + ": "), result.stderr)

    def test_a_run_of_no_test_at_all_has_not_passed(self):
        """Meson finds nothing wrong with a suite that nobody has. The folder is a copy with steps that do nothing."""
        with tempfile.TemporaryDirectory() as folder:
            copy = pathlib.Path(folder) / "scripts"
            copy.mkdir()
            shutil.copytree(tree / "scripts/lib", copy / "lib")
            for name in ("test", "lib.sh"):
                shutil.copy(tree / "scripts" / name, copy)
            for name in ("install-deps", "build", "meson", "lib/unpack-gateways"):
                (copy / name).write_text("#!/bin/sh\n", encoding="ascii")
                (copy / name).chmod(0o755)
            environment = {**os.environ, "PATH": f"{copy}:{os.environ['PATH']}"}
            result = run(copy / "test", "--suite", "fun", environment=environment)
            self.assertEqual((result.returncode, result.stdout), (1, ""), result)
            self.assertIn("--suite fun", result.stderr)
            self.assertEqual(run(copy / "test", "--list", environment=environment).returncode, 0)


@unittest.skipUnless(shutil.which("clang-tidy-22") and shutil.which("clang++-22"), "clang 22 is not installed")
class UnsignedChar(ClusterCase):
    def test_the_linter_finds_what_only_a_signed_char_can_do(self):
        shutil.copytree(tree / "scripts/lib/check", self.directory / "scripts/lib/check")
        shutil.copy(tree / ".clang-tidy", self.directory)
        for name in ("src", "build"):
            (self.directory / name).mkdir()
        build = self.directory / "build"
        (build / "compile_commands.json").write_text(json.dumps(
            [{"file": "../src/a.cpp", "directory": str(build), "command": "clang++ -c ../src/a.cpp"}]), encoding="utf-8")
        for condition, findings in (("c >= 0 && c < ' '", 1), ("c == -1", 1), ("static_cast<unsigned char>(c) < ' '", 0)):
            (self.directory / "src/a.cpp").write_text(f"bool f(char c) {{ return {condition}; }}\n", encoding="ascii")
            result = run(self.directory / "scripts/lib/check/tidy.py", build, 1, "clang-tidy-22", "clang++-22", "src")
            self.assertEqual((result.returncode, result.stdout.count("src/a.cpp:1:")), (findings, findings), result)


class Release(ClusterCase):
    """In a copy of the tree whose scripts/package makes only a tiny image, and whose helm only copies the chart's values."""

    def release(self, source):
        copy = self.directory
        run("cp", "-r", "--parents", "scripts/release", "scripts/lib.sh", "scripts/lib/package", "k8s/chart", "k8s/Dockerfile", copy,
            directory=tree).check_returncode()
        (copy / "meson.build").write_text("  version: '7.8.9',\n", encoding="ascii")
        programs = {"helm": 'cp "$2/values.yaml" values', "package": f"""
            mkdir -p "$1" root/var/lib/dpkg/status.d
            mkdir -p root/usr/share/doc/gcc && echo 'Compiler: GCC 16.2.0' >root/usr/share/doc/gcc/copyright
            printf 'Package: libssl-dev\\nSource: {source} (3)\\nVersion: 3+%s\\n' "$3" >root/var/lib/dpkg/status.d/libssl-dev
            SOURCE_DATE_EPOCH=1 python3 scripts/lib/package/oci_archive.py root k8s/Dockerfile s:7 "$3" "$1/starling-7.8.9-oci-$3.tar"
            """}
        for name, text in programs.items():
            (copy / "scripts" / name).write_text(f"#!/bin/sh -e\n{text}\n", encoding="ascii")
            (copy / "scripts" / name).chmod(0o755)
        return run("scripts/release", "out", "--tag", "v7.8.9", "--image", "registry.example/a/b", directory=copy,
                   environment={**os.environ, "PATH": f"{copy}/scripts:{os.environ['PATH']}"})

    def test_it_has_both_platforms_their_libraries_and_a_sum_of_every_file(self):
        result, out = self.release("openssl"), self.directory / "out"
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertEqual(set(run("sha256sum", "--check", "SHA256SUMS", directory=out).stdout.splitlines()),
                         {f"{name}: OK" for name in os.listdir(out) if name != "SHA256SUMS"})
        self.assertIn("\n  repository: registry.example/a/b\n", (out / "values").read_text(encoding="utf-8"))
        self.assertEqual((out / "starling-7.8.9-libraries.tsv").read_text(encoding="utf-8").splitlines()[1:],
                         [row for arch in ("amd64", "arm64") for row in (
                             f"{arch}\tlibstdc++\t16.2.0\tgcc\tGPL-3.0-or-later WITH GCC-exception-3.1",
                             f"{arch}\tlibssl-dev\t3+{arch}\topenssl\tApache-2.0")])
        with tarfile.open(out / "starling-7.8.9-oci.tar") as tar:
            def blob(of):
                return json.load(tar.extractfile("blobs/" + of["digest"].replace(":", "/")))
            image, = json.load(tar.extractfile("index.json"))["manifests"]
            found = {each["platform"]["architecture"]: blob(blob(each)["config"])["architecture"] for each in blob(image)["manifests"]}
        self.assertEqual(found, {"amd64": "amd64", "arm64": "arm64"})

    def test_an_ordinary_user_can_copy_each_image_with_skopeo(self):
        self.release("openssl").check_returncode()
        copied = {path.name: copy_as_ordinary_user(path) for path in (self.directory / "out").glob("*-oci*.tar")}
        # Each platform has a manifest, a configuration and a layer. An index joins the two.
        self.assertEqual(copied, {"starling-7.8.9-oci-amd64.tar": 3, "starling-7.8.9-oci-arm64.tar": 3, "starling-7.8.9-oci.tar": 7})

    def test_a_library_without_a_known_licence_stops_it(self):
        result = self.release("novelty")
        self.assertEqual(result.returncode, 1)
        self.assertIn("expected a licence for novelty", result.stderr)
        self.assertFalse((self.directory / "out").exists())


class PaperMachine(ClusterCase):
    """With a package manager made of paper: it writes down what it was asked and plays back what the test wants."""

    def setUp(self):
        super().setUp()
        self.bin = self.directory / "bin"
        self.bin.mkdir()
        self.calls = self.directory / "calls"
        self.installed = self.directory / "installed"
        self.installed.write_text("", encoding="ascii")
        self.program("dpkg-query", f'for each in $(cat {self.installed}); do printf "installed:%s " "$each"; done')
        self.program("sudo", 'while [ "$1" = -- ]; do shift; done; exec "$@"')
        self.program("sleep", ":")
        self.program("apt-cache", 'echo "Package: $2"')
        self.pip_calls = self.directory / "pip-calls"
        (self.directory / "venv/bin").mkdir(parents=True)
        for name in ("pip", "python3"):
            self.program(f"../venv/bin/{name}", f'echo "$@" >>{self.pip_calls}')

    def program(self, name, body):
        path = self.bin / name
        path.write_text(f"#!/bin/sh\n{body}\n", encoding="ascii")
        path.chmod(0o755)

    def apt_get(self, failures_count):
        """Fails so many installs, then succeeds."""
        count = self.directory / "failures"
        count.write_text(str(failures_count), encoding="ascii")
        self.program("apt-get", f"""echo "$@" >>{self.calls}
[ "$1" = install ] || exit 0
left=$(cat {count})
if [ "$left" -gt 0 ]; then echo $((left - 1)) >{count}; echo "E: no luck"; exit 100; fi
for each in "$@"; do echo "$each"; done >>{self.installed}""")

    def install(self, *arguments):
        environment = {**os.environ, "PATH": f"{self.bin}:{os.environ['PATH']}"}
        result = run(tree / "scripts/install-deps", "--dir", self.directory, *arguments, environment=environment)
        self.asked = self.calls.read_text(encoding="ascii").splitlines() if self.calls.exists() else []
        return result


class InstallDeps(PaperMachine):
    def test_with_everything_there_nothing_is_asked_of_apt(self):
        self.apt_get(0)
        self.assertEqual(self.install("--for", "all").returncode, 0)
        self.calls.unlink()
        result = self.install("--for", "all", "--quiet")
        self.assertEqual((result.returncode, result.stdout + result.stderr, self.asked), (0, "", []))

    def test_proxies_that_are_there_are_not_asked_of_apt_either(self):
        self.apt_get(0)
        self.installed.write_text("caddy prometheus", encoding="ascii")
        self.program("caddy_current", ":")  # Go would otherwise compile it
        result = run(tree / "scripts/interop", "--install-only", "--only", "caddy,prometheus", "--dir", self.directory,
                     environment={**os.environ, "PATH": f"{self.bin}:{os.environ['PATH']}"})
        self.assertEqual((result.returncode, result.stdout + result.stderr, self.calls.exists()), (0, "", False))

    def test_only_what_is_missing_is_installed_after_one_update(self):
        self.apt_get(0)
        self.installed.write_text("python3 shellcheck binutils procps iproute2 nftables libfaketime openssl curl jq make libpcre2-dev\n",
                                  encoding="ascii")
        self.assertEqual(self.install("--for", "test").returncode, 0)
        self.assertEqual(self.asked, ["update", "install --yes --no-install-recommends dnsmasq-base"])

    def test_the_demo_gets_only_what_it_needs(self):
        self.apt_get(0)
        self.assertEqual(self.install("--for", "demo").returncode, 0)
        self.assertEqual(self.asked[-1], "install --yes --no-install-recommends curl dnsmasq-base")
        self.assertFalse(self.pip_calls.exists())

    def test_python_libraries_come_from_the_one_list_into_the_build_folder(self):
        self.apt_get(0)
        self.assertEqual(self.install("--for", "test,plots").returncode, 0)
        self.assertEqual(self.pip_calls.read_text(encoding="utf-8").split()[-2:],
                         [f"--group={tree}/scripts/pyproject.toml:{group}" for group in ("test", "plots")])

    def test_llhttp_comes_as_sources_where_apt_has_no_library(self):
        self.apt_get(0)
        for apt_cache, expected in (('echo "Package: $2"', "libllhttp-dev"), ("exit 100", "node-llhttp")):
            self.installed.write_text("", encoding="ascii")
            self.program("apt-cache", apt_cache)
            self.assertEqual(self.install("--for", "build").returncode, 0)
            self.assertEqual([word for word in self.asked[-1].split() if "llhttp" in word], [expected])

    def test_without_apt_it_names_what_is_missing_and_succeeds(self):
        for name in ("bash", "dirname", "basename", "sort"):
            (self.bin / name).symlink_to(shutil.which(name))
        self.program("pkg-config", '[ "$2" != libsodium ]')
        for name in ("meson", "ninja", "cc", "c++", "python3", "flatc"):
            self.program(name, ":")
        result = run(tree / "scripts/install-deps", "--for", "build", "--quiet", environment={"PATH": str(self.bin)})
        self.assertEqual((result.returncode, result.stderr.splitlines()[1:]), (0, ["  the library libsodium (in Debian: libsodium-dev)"]))

    def test_one_failure_is_tried_again(self):
        self.apt_get(1)
        self.assertEqual(self.install("--for", "build").returncode, 0)
        self.assertEqual([call.split()[0] for call in self.asked], ["update", "install"] * 2)

    def test_two_failures_are_reported_with_what_apt_said(self):
        self.apt_get(2)
        result = self.install("--for", "build", "--quiet")
        self.assertEqual(result.returncode, 1)
        self.assertIn("E: no luck", result.stderr)
        self.assertIn("\ninstall-deps: apt-get install: ", result.stderr)


class Toolchain(PaperMachine):
    """On a machine with the compiler and the Python of Debian 13. `scripts/check debian13` tries the real ones."""

    def setUp(self):
        super().setUp()
        self.apt_get(0)
        for name in "bash basename cat chmod dirname env grep head ln mkdir mktemp mv realpath rm sort uname".split():  # noqa: SIM905
            (self.bin / name).symlink_to(shutil.which(name))
        self.program("python3", '[ "$1" = --version ] && echo Python 3.13.5')
        self.program("c++", '[ "$1" = --version ] && echo "c++ (Debian 14.2.0-19) 14.2.0"')
        self.toolchain = self.directory / "tool chain"
        self.fetched = self.directory / "fetched"

    def conda(self, name, before=""):
        """Its Python and its compiler print their arguments. Its last two are the folder and the package."""
        self.program(name, f"""{before}
            shift $(($# - 2)); echo "$2" >>{self.fetched}; mkdir -p "$1/bin"
            for each in python3 "$(uname -m)-conda-linux-gnu-g++"; do
              printf '#!/bin/sh\\ncase $1 in -print-*) echo "$0" ;; *) echo "$@" ;; esac\\n' >"$1/bin/$each"; chmod +x "$1/bin/$each"
            done""")

    def enter(self, script, *arguments, **more):
        return run(tree / "scripts" / script, *arguments, environment={"PATH": str(self.bin), "STARLING_TOOLCHAIN": str(self.toolchain), **more})

    def test_without_conda_each_script_stops_with_one_message_and_changes_nothing(self):
        build = self.directory / "build"
        for script, *arguments in (("install-deps", "--dir", build), ("test", "--dir", build), ("demo", "--build-dir", build)):
            with self.subTest(script=script):
                result = self.enter(script, *arguments)
                self.assertEqual(result.returncode, 3 if script == "install-deps" else 1)
                lines = result.stderr.removeprefix("[1/9] install what is missing\n").splitlines()
                self.assertRegex(lines[0], "^install-deps: Starling needs GCC 16 and Python 3.15, but this machine has Python 3.13.5")
                self.assertRegex(lines[1], "^Install micromamba .* or conda")
                self.assertIn("    docker run --rm starling-tools demo", lines)
                self.assertEqual(len(lines), 7, result.stderr)
                self.assertEqual([path for path in (self.calls, self.toolchain, build) if path.exists()], [])

    def test_micromamba_or_conda_fetches_each_part_once(self):
        for name, variables in (("micromamba", {}), ("conda", {}), ("../elsewhere", {"MAMBA_EXE": str(self.directory / "elsewhere")})):
            with self.subTest(name=name):
                self.conda(name)
                for _ in range(2):
                    self.enter("install-deps", "--for", "build", **variables).check_returncode()
                self.assertRegex(self.fetched.read_text(encoding="ascii"), r"^python=3.15\ngxx_impl_linux-\w+=16\n$")
                self.assertEqual(sorted(os.listdir(self.toolchain / "bin")), ["c++", "g++", "python3"], "nginx keeps its cc")
                run("rm", "-r", self.bin / name, self.fetched, self.toolchain).check_returncode()

    def test_no_compiler_is_fetched_for_the_demo_of_a_ready_binary_or_beside_a_chosen_one(self):
        self.conda("micromamba")
        self.enter("install-deps", "--for", "demo").check_returncode()
        self.enter("install-deps", "--for", "build", CXX="clang++-22").check_returncode()
        self.assertEqual(self.fetched.read_text(encoding="ascii"), "python=3.15\n")

    def test_the_system_gets_a_python_of_its_own_only_beside_a_fetched_one(self):
        self.conda("micromamba")
        self.enter("install-deps", "--for", "demo").check_returncode()
        self.assertIn("python3", self.installed.read_text(encoding="ascii").split())

        self.installed.write_text("", encoding="ascii")
        shutil.rmtree(self.toolchain)
        self.program("python3", ":")  # a current one that is no package, as in the image of the tools
        self.enter("install-deps", "--for", "demo").check_returncode()
        self.assertNotIn("python3", self.installed.read_text(encoding="ascii").split())

    def test_the_compiler_takes_the_libraries_of_the_system_and_a_static_program_gets_no_path(self):
        self.conda("micromamba")
        self.enter("install-deps", "--for", "build").check_returncode()
        compiler = self.toolchain / "bin/c++"
        self.assertEqual(run(compiler, "a.o").stdout, f"--sysroot=/ a.o -Wl,-rpath,{self.toolchain}/gcc/bin\n")
        for flag in ("-static", "-static-pie"):
            self.assertEqual(run(compiler, flag, "a.o").stdout, f"--sysroot=/ {flag} a.o\n")

    def test_a_failed_download_stops_the_script_and_is_repeated_next_time(self):
        self.conda("micromamba", before="echo no network; exit 1")
        result = self.enter("test", "--dir", self.directory / "build")
        self.assertEqual((result.returncode, self.calls.exists()), (1, False))
        self.assertIn("no network\nfetch-toolchain: python=3.15 could not be fetched", result.stderr)
        self.conda("micromamba")
        self.enter("install-deps", "--for", "build").check_returncode()


class LargeThemes(ClusterCase):
    rows = tuple((themes.split(","), paths) for themes, *paths in (
        line.split() for line in (tree / ".ci/large-themes").read_text(encoding="utf-8").splitlines() if line and not line.startswith("#")))
    themes = frozenset(theme for themes, _ in rows for theme in themes)

    def test_each_path_exists_and_each_theme_has_its_test_among_them(self):
        self.assertEqual([path for _, paths in self.rows for path in paths if not (tree / path).exists()], [])
        for theme in self.themes:
            self.assertIn(f"tests/interop/test_{theme.replace('-', '_')}.py", [path for themes, paths in self.rows if theme in themes for path in paths])

    def test_a_theme_that_is_left_out_loses_its_own_tests_and_programs_and_no_others(self):
        tests = json.loads((pathlib.Path(binary()).parents[2] / "meson-info/intro-tests.json").read_bytes())
        for name in (theme.replace("-", "_") for theme in self.themes):
            files = re.compile(rf"/tests/(interop/test_{name}|{name}/test_\w+)\.py$")
            own = [test["name"] for test in tests if any(map(files.search, test["cmd"]))]
            self.assertTrue(own, name)
            self.assertEqual([test["name"] for test in tests if f"starling:{name}" in test["suite"]], own)

        def listed(*flags):
            return {line.split()[0] for line in run(tree / "scripts/interop", "--list", *flags).stdout.splitlines()}
        self.assertEqual(listed() - listed("--without", ",".join(self.themes)), self.themes)

    def test_a_theme_runs_when_one_of_its_files_is_changed_added_or_deleted(self):
        def git(*arguments):
            environment = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")}
            run("git", "-c", "user.name=test", "-c", "user.email=test@invalid", *arguments, environment=environment,
                directory=self.directory).check_returncode()

        def unchanged(revision="passed"):
            result = run("scripts/lib/unchanged-themes", "table", revision, directory=self.directory)
            self.assertEqual((result.returncode, result.stderr), (0, ""))
            return result.stdout.strip()

        run("cp", "--parents", "scripts/lib.sh", "scripts/lib/unchanged-themes", self.directory, directory=tree).check_returncode()
        (self.directory / "folder").mkdir()
        for name, text in {"table": "# a  other\n\na,b  shared\na  own\nc  folder\n", "shared": "", "own": "", "other": ""}.items():
            (self.directory / name).write_text(text, encoding="ascii")
        for command in (["init"], ["add", "."], ["commit", "-m", "first"], ["tag", "passed"], ["rm", "other"]):
            git(*command)
        self.assertEqual((unchanged(), unchanged("0" * 40)), ("a,b,c", ""))
        (self.directory / "own").write_text("new", encoding="ascii")
        git("commit", "-am", "second")
        self.assertEqual(unchanged(), "b,c")
        (self.directory / "folder/new").touch()
        self.assertEqual(unchanged(), "b")
        (self.directory / "shared").unlink()
        self.assertEqual(unchanged(), "")


class Bench(unittest.TestCase):
    """Whether it measures, not what: a tenth of a second on a machine that does other things says nothing."""

    def test_it_measures_everything_and_judges_it(self):
        for program in ("redis-server", "redis-benchmark", "h2load"):
            if not shutil.which(program):
                self.skipTest(f"expected {program}, found none; apt-get install redis-server redis-tools nghttp2-client")
        cores = sorted(os.sched_getaffinity(0))
        if len(cores) < 2:
            self.skipTest("expected two cores, found one")
        build_dir = pathlib.Path(os.environ["STARLING_BINARY"]).parents[2]
        result = run(tree / "scripts/bench", "frontends", "--build-dir", build_dir, "--rounds", "1", "--seconds", "0.1",
                     "--connections", "4", "--server-core", cores[0], "--client-core", cores[1], "-o", "json")
        self.assertEqual(result.returncode, 0, result.stderr)
        report = json.loads(result.stdout)
        self.assertEqual(len(report["comparisons"]), 10 + bool(shutil.which("nginx")))
        for row in report["comparisons"]:
            self.assertGreater(row["rate"]["median"], 0, row)
            self.assertGreater(row["cpu_us"], 0, row)
            self.assertEqual(row["reached"], row["goal_pct"] is None or row["judged_pct"] >= row["goal_pct"])
            self.assertEqual(row["reached"], f"goal missed: {row['name']}: " not in result.stderr, result.stderr)
        self.assertEqual(len(report["latency"]), 5)
        for row in report["latency"]:
            self.assertTrue(0 < row["p50_us"] <= row["p99_us"] <= row["p999_us"], row)


if __name__ == "__main__":
    if "Shellcheck" in sys.argv and shutil.which("shellcheck") is None:
        skip("expected shellcheck, found none; run scripts/install-deps")
    main()
