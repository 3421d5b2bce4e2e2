#!/usr/bin/env python3
"""The manual names everything that the product offers, its examples work, and it stays short.

test_settings.py does this for the flags of a node, test_metrics.py for the metrics, and tests/purity/links.py for the links.
"""

import ast
import json
import os
import pathlib
import re
import subprocess
import textwrap

from harness import ClusterCase, binary, long_window, main, wait_equal
from harness.transcript import ShellTranscript, duration, repeat_if_window_ends, steps

tree = pathlib.Path(__file__).resolve().parents[2]
pages = {path.stem: path.read_text(encoding="utf-8") for path in sorted(tree.glob("docs/*.md"))}
pages |= {"index": pages["README"], "README": (tree / "README.md").read_text(encoding="utf-8")}


def sources(*patterns):
    return "".join(path.read_text(encoding="utf-8") for pattern in patterns for path in tree.glob("src/" + pattern))


def words(*names):
    """Of prose: code blocks, fenced or indented, and the bars of tables do not count."""
    code = r"(?s:```.*?```)|\n\n(?:    .*\n)+|\|(?:-+\|)*"
    return sum(len(re.sub(code, "\n", pages[name]).split()) for name in names)


def tested_sections():
    """(page, heading) of each `with Transcript(...)` in the tests. The heading None stands for the whole page."""
    found = {("docs/plans.md", None)}  # interop/test_plans.py runs it, with PostgreSQL
    for path in tree.glob("tests/*/test_*.py"):
        source = path.read_text(encoding="utf-8")
        for item in ast.walk(ast.parse(source if "Transcript(" in source else "")):
            if isinstance(item, ast.withitem) and ast.unparse(item).startswith(("Transcript(", "ShellTranscript(")):
                page, *headings = map(ast.literal_eval, item.context_expr.args[1:])
                found |= {(page, heading) for heading in headings or [None]}
    return found


def linked(text):
    return set(re.findall(r"\(([\w-]+)\.md", text))


def rules_files(name):
    return [block for block in re.findall(r"(?s)```yaml\n(.*?)```", pages[name]) if re.search(r"(?m)^rules:", block)]


class Names(ClusterCase):
    def assert_documented(self, found, *names):
        """Each must be a word of some `code` on these pages."""
        prose = re.sub(r"(?s)```.*?```", "", "".join(pages[name] for name in names))
        written = set(re.findall(r"[\w/]+", " ".join(re.findall(r"`([^`]+)`", prose))))
        self.assertGreater(len(found), 10, "this test no longer finds the product's names")
        self.assertEqual(sorted(set(found) - written), [], f"not in {names}")

    def test_every_key_of_the_rules_file_is_documented(self):
        unknown = "{zzzz: 1, prices: {usd: {m: {zzzz: 1}}}, rules: [{zzzz: 1, limits: [{zzzz: 1}], overrides: [{zzzz: 1}]}]}"
        lists = re.findall(r"expected one of: (.*)", self.starling("config", "validate", self.rules(unknown)).stderr)
        self.assertEqual(len(lists), unknown.count("zzzz"))
        self.assert_documented(", ".join(lists).split(", "), "rules", "budgets")

    def test_every_command_is_documented(self):
        self.assert_documented(re.findall(r"(?m)^  ([a-z]+)  +[A-Z]", self.starling("help").stdout), "operating")

    def test_every_route_is_documented(self):
        routes = re.findall(r'path [=!]?= "(/[\w/]*)"', sources("api/admin/*pp", "api/check/*_api.*pp"))
        self.assert_documented(routes, "asking", "admin-api")

    def test_every_route_shows_a_response(self):
        shown = set()
        for step in steps(pages["asking"] + pages["admin-api"]):
            if step.output.strip():
                port, path = re.search(r"127\.0\.0\.1:(\d+)(/[\w/.]*)", step.command).groups()
                methods = re.findall(r"-X (\w+)", step.command) or ["POST" if " -d " in step.command else "GET"]
                shown.add((port, methods[0].lower(), re.sub(r"(?<=^/v1/check/).+", "{path}", path)))
        paths = json.loads((tree / "protocol/openapi.json").read_text(encoding="utf-8"))["paths"]
        routes = {
            ({"check": "8080", "admin": "9090"}[operation["tags"][0]], method, path)
            for path, item in paths.items()
            for method, operation in item.items()
            if isinstance(operation, dict) and "responses" in operation
        }
        self.assertGreater(len(routes), 20)
        self.assertEqual(sorted(routes - shown), [])

    def test_the_advice_codes_are_those_of_the_product(self):
        advice, doctor = sources("host/health/*/*advice*.cpp"), sources("cli/commands/doctor.cpp")
        codes = re.findall(r'"([a-z]+(?:_[a-z]+)+)"', advice)
        codes += re.findall(r'(?:\.code = |\b(?:add|note|cause)\(\s*)"([a-z]+)"', advice)
        codes += re.findall(r'(?m)^ +"([a-z_]+)"\);', doctor)
        self.assert_documented(codes, "advice")
        listed = re.findall(r"`(\w+)`", " ".join(re.findall(r"(?m)^\| (`.*?) \|", pages["advice"])))
        everything = sources("host/health/**/*pp", "base/result.hpp") + doctor
        self.assertEqual([code for code in listed if f'"{code}"' not in everything], [])

    def test_the_refused_combinations_are_those_of_the_product(self):
        source = sources("limits/rules_file/combinations.cpp")
        names = dict(re.findall(r'RuleTrait (\w+)\{"([^"]+)"', source))
        clashes = re.search(r"(?s)to_array<Clash>\(\{\n(.*?)\n  \}\);", source)[1]
        trait = r'(\w+|\{"[^"]+"[^}]*\})'  # a variable, or a trait that is written in place
        pairs = re.findall(rf"(?m)^ {{6}}\{{{trait},\s+{trait},", clashes)
        self.assertEqual(len(pairs), len(re.findall(r"(?m)^ {6}\{", clashes)), "this test no longer reads every clash")
        self.assertGreater(len(pairs), 10)
        refused = [tuple(names.get(each) or each.split('"')[1] for each in pair) for pair in pairs]

        section = pages["rules"].split("\n## Refused combinations\n")[1].partition("\n## ")[0]
        rows = re.findall(r"(?m)^\| (.+) \| (.+) \|$", section)[1:]  # without the header
        self.assertCountEqual([(one, other) for one, others in rows for other in others.split("; ")], refused)


class Examples(ClusterCase):
    def run_curl_of(self, name, nodes_count):
        """Only the addresses and the window differ from the page, so that no window ends during the test."""
        self.cluster(nodes_count, config=self.rules(re.sub(r"per: \w+", f"per: {long_window()[0]}", rules_files(name)[0])))
        command, output = re.search(r"(?m)^    (.*curl .*)\n\n((?:    .*\n)+)", pages[name]).groups()
        command = command.replace("127.0.0.", self.subnet.host(1).removesuffix("1")).replace("curl ", "curl --noproxy '*' ")
        done = subprocess.run(["bash", "-c", command], capture_output=True, text=True, timeout=60, check=True)
        self.assertEqual(done.stdout.split(), output.split(), done.stderr)

    @repeat_if_window_ends(3600)
    def test_the_cluster_of_the_readme_runs_as_printed(self):
        (self.directory / "scripts").symlink_to(tree / "scripts")
        hosts = {"127.0.0.$n": self.subnet.host("$n")}
        folders = [os.path.abspath(f"{binary()}/{each}") for each in ("..", "../../../tests/load")]  # of any build
        variables = {"STARLING_BINARY": binary(), "no_proxy": "*", "PATH": ":".join([*folders, os.environ["PATH"]])}
        with ShellTranscript(self, "README.md", stand_ins=hosts, environment=variables) as readme:
            self.rules(readme.block("yaml"))
            readme.run("PATH=")
            readme.run("starling node")
            readme.run("peers", wait=True, columns=["AGE", "RTT", "LAG"], varies=[rf"up to ({duration})"])
            for words in ("curl", "kill", "curl"):
                readme.run(words)
            row = re.search(r"(?m)^even .*?http  (.*)", readme.run("loadtest", varies=[r"(?m)^even (.*)"]))[1]
            offered, limit, allowed = map(int, row.replace(",", "").split()[2:5])
            self.assertTrue(limit <= allowed < 2 * limit < offered, row)  # two separate nodes would allow twice the limit
            readme.run("kill")
            self.assertEqual(readme.shell("wait"), (0, ""))

    def test_the_guide_to_exact_limits_passes_five_of_thirty(self):
        self.run_curl_of("strict", 3)

    def test_the_examples_of_runtime_changes_keep_the_bill(self):
        rules = 'rules: [{name: api, match: {user: "*"}, limits: [{requests: 99, per: 1m}, {requests: 999, per: month}]}]'
        node = self.node(1, config=self.rules(rules)).wait_ready()
        commands = re.findall(r"(?m)^\$ starling (.*--rule api[^#\n]*)", pages["overrides"])
        self.assertGreater(len(commands), 3)
        for command in commands:
            node.hit(1, user="alice")
            done = self.starling(*command.split(), "--server", node.address)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertNotIn("bill", done.stderr, command)
        wait_equal("the bill", lambda: [row["used"] for row in node.get("/v1/usage").json()["rows"]], [len(commands)])

    def test_every_console_block_has_a_test(self):
        tested = tested_sections()
        untested = [
            (page, step.command)
            for page in [str(path.relative_to(tree)) for each in ("", "docs", "k8s") for path in (tree / each).glob("*.md")]
            for step in steps((tree / page).read_text(encoding="utf-8"))
            if not tested & {(page, None), (page, step.heading)}
        ]
        self.assertEqual(untested, [])

    def test_every_rules_file_is_valid_without_a_warning(self):
        for name in pages:
            for text in rules_files(name):
                done = self.starling("config", "validate", self.rules(text))
                self.assertEqual(done.returncode, 0, f"{name}: {done.stderr}")
                self.assertNotIn("warning", done.stdout + done.stderr, name)
                self.assertNotIn("can never allow", done.stderr, name)

    def test_the_page_on_logins_prints_the_shipped_rule(self):
        self.assert_is_excerpt("logins", "scripts/gateways/website-rules.yaml")

    def test_the_guide_to_envoy_prints_the_shipped_filter(self):
        self.assert_is_excerpt("envoy", "scripts/gateways/envoy/ratelimit.yaml")

    def assert_is_excerpt(self, name, path):
        """The page's first YAML block is a run of the file's lines. Only the comments and the left margin differ."""

        def without_comments(text):
            return "".join(f"{line}\n" for line in re.sub(r" *#.*", "", text).splitlines() if line)

        block = textwrap.dedent(without_comments(re.search(r"(?s)```yaml\n(.*?)```", pages[name])[1]))
        shipped = without_comments((tree / path).read_text(encoding="utf-8"))
        margin = re.search(rf"(?m)^( *){re.escape(block.splitlines()[0])}$", shipped)[1]
        self.assertIn(textwrap.indent(block, margin), shipped)

    def test_the_website_is_installed_by_the_tested_commands_of_the_first_guide(self):
        commands = re.search(r"(?m)^    scripts/install-deps.*\n(?:    .*\n)+", pages["first-limit"])[0]
        self.assertIn(commands, pages["website"])

    def test_no_shipped_rule_hides_another(self):
        paths = [path for folder in ("k8s", "scripts", "src") for path in (tree / folder).rglob("*rules.yaml")]
        self.assertGreater(len(paths), 15)
        self.assertNotIn("can never allow", self.starling("config", "validate", *paths).stderr)


class Shape(ClusterCase):
    def test_the_index_has_every_page(self):
        self.assertEqual(linked(pages["index"]), set(pages) - {"README", "index"})
        self.assertIn("(docs/README.md)", pages["README"])

    def test_each_guide_stays_short(self):
        self.assertLessEqual(words("README", "first-limit", "concepts"), 1_500)
        for guide in linked(re.search(r"(?s)## Guides\n.*?\n## ", pages["index"])[0]) - {"recipes"}:
            # A page that grows beyond this is split, and never compressed.
            self.assertLessEqual(words(guide), 1_500, guide)

    def test_only_the_pages_on_upgrades_and_benchmarks_name_versions(self):
        version = re.compile(r"(?<![\w.:])0\.\d+\.\d+\b")
        self.assertEqual(version.findall("0.9.0, 0.10.0, 10.0.0.1, starling:0.10.0"), ["0.9.0", "0.10.0"])
        texts = {name: re.sub(r"(?s)```console.*?```", "", text) for name, text in pages.items()}
        naming = {name for name, text in texts.items() if version.search(text)}
        self.assertEqual(naming, {"CHANGELOG", "upgrading", "benchmarks"})


if __name__ == "__main__":
    main()
