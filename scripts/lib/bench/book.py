"""Writes the results of scripts/bench into tests/bench/README.md, a part for each step between two marks. The tables of
docs/benchmarks.md are an extract of that page, so the two agree whichever steps were measured last.

Each part names the machine, the commit, the time of the measurement, and whether other processes used the machine meanwhile.
"""

import datetime
import os
import re
import shutil
import subprocess
import textwrap

from bench.figures import table
from bench.processes import BenchError, machine

mark = "<!-- {}: scripts/bench {} -->"
idle_share_min = 0.9
columns_max = 130
# The rows of docs/benchmarks.md: step, title, and a pattern for the node's figure and its reference in the step's part.
_cells = r" \|[^|]*\| ([^|]*) \| (?!with headers)([^|]*) \|"
extracted = (
    ("rivals", "gRPC checks, 50 connections", "gRPC, 50 x 1" + _cells),
    ("rivals", "gRPC checks, 10 connections with 10 streams each", "gRPC, 10 x 10" + _cells),
    ("rivals", "the same under a token bucket", "token bucket, 10 x 10" + _cells),
    ("rivals", "p99 of a gRPC check at 5,000/s", "p99 at 5,000/s" + _cells),
    ("frontends", "HTTP checks a second, beside Redis with `INCR` in Lua", r"HTTP .* the same client \| (.*?) \| (.*?) \|"),
    ("tls", "CPU for a gRPC check", "without TLS, 50 x 1: CPU a request" + _cells),
    ("tls", "the same with TLS", "with TLS, 50 x 1: CPU a request" + _cells),
    ("latency", "p99 until an idle peer has a count, on loopback", r"nodes idle, p99 \|.*?\| (.*?) \|()"),
    ("memory", "resident memory of an empty node", r"beyond\sthe\s(\S+\sMiB)()"),
    ("memory", "each of a million counters, counted on three nodes", "3 origins, 1,000,000 counters" + _cells),
    ("idle", "share of a core that an idle node with 100 peers uses", "100 live peers, of a core" + _cells),
)


def about(tree, build_dir, idle):
    """The conditions of a measurement; `idle`: the part of the machine that was idle before it."""
    def git(*words):
        try:
            result = subprocess.run(["git", "-C", str(tree), *words], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        except OSError:
            return ""
        return result.stdout.strip() if result.returncode == 0 else ""
    return {"machine": machine(), "commit": git("rev-parse", "--short=10", "HEAD") or "unknown", "committed": git("log", "-1", "--format=%cs"),
            "changed": bool(git("status", "--porcelain", "--untracked-files=no", "--", "src", "include", "protocol", "tests", "scripts",
                                "meson.build", ":!tests/bench/README.md", ":!tests/bench/growth.png")),
            "measured": datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%d %H:%M UTC"), "flags": build_flags(build_dir),
            "idle_pct": round(100 * idle), "noisy": idle < idle_share_min}


def build_flags(build_dir):
    """The compiler's flags that matter for speed. Meson's `buildtype` says "debug" for the optimised default."""
    try:
        command = re.search(r'"command": .* -o src/app/.*', (build_dir / "compile_commands.json").read_text(encoding="utf-8"))
    except OSError:
        return None
    return command and " ".join(re.findall(r" (-O\w|-D_GLIBCXX_\w+|-(?:flto|fsanitize|march)\S*)", command[0]))


def about_line(known):
    changed = " with changes that are not committed" if known["changed"] else ""
    noisy = f" **Others used {100 - known['idle_pct']} % of the machine when it began.**" if known["noisy"] else ""
    return (f"{known['machine']}; commit {known['commit']} of {known['committed']}{changed}, "
            f"built with {known.get('flags') or 'unknown flags'}; measured {known['measured']}.{noisy}")


def flow(text):
    """Wraps paragraphs again, because new figures have other lengths; tables, lists and pictures stay as they are."""
    def broken(block):
        prose = not block.startswith(("|", "-", "!"))
        return textwrap.fill(block, columns_max, break_long_words=False, break_on_hyphens=False) if prose else block
    return "\n\n".join(broken(block.strip()) for block in text.split("\n\n") if block.strip()) + "\n"


def part(step, known, text):
    return flow(f"`scripts/bench {step}`: {about_line(known)}\n\n{text}")


def headline(abouts, figures):
    """All figures that have a goal. `abouts`: conditions of the steps, which must be of one commit; the worst of them are
    reported."""
    commits = sorted({known["commit"] for known in abouts})
    if len(commits) > 1:
        raise BenchError(f"expected figures of one commit, found those of {', '.join(commits)}; run scripts/bench all without --again")
    known = min(abouts, key=lambda each: each["idle_pct"]) | {"changed": any(each["changed"] for each in abouts)}
    judged = [made for made in figures if made["met"] is not None]
    met = sum(made["met"] for made in judged)
    return flow(f"{met} of {len(judged)} goals met. {about_line(known)}\n\n{table(judged)}")


def extract(record):
    """The parts of docs/benchmarks.md by their marks. `record`: the text of tests/bench/README.md."""
    def find(step, pattern):
        found = re.findall(pattern, record.partition(mark.format("begin", step))[2].partition(mark.format("end", step))[0])
        if not found:
            raise BenchError(f"expected '{pattern}' in tests/bench/README.md, found none; run scripts/bench {step} --write")
        return found

    def conditions(step):
        line = find(step, r"(?s)`scripts/bench [^`]*`:\s(.*?)\n\n")[0].replace("\n", " ")
        return re.sub(r" of [\d-]+[^,]*(?=, built)|; measured [^.]*", "", line)  # the record keeps the story of the run
    rows = ["| what | Starling | others, in the same run | step |", "|---|---|---|---|"]
    for step, title, pattern in extracted:
        ours, others = zip(*find(step, pattern), strict=True)
        rows.append(f"| {title} | {' '.join(ours[0].split())} | {'<br>'.join(others)} | `{step}` |")
    ways = [row for row in find("gateways", r"(?s)\| gateway \|.*?(?=\n\n)")[0].splitlines() if not re.search("files of |Unix socket", row)]
    costs = find("cluster", r"(\d+ (?:shared )?nodes), (?!idle)([^|]*): CPU" + _cells + r" ([^|]*) \|")
    steps = dict.fromkeys([step for step, *_ in extracted] + ["cluster", "gateways", "looking"])
    return {"node": "\n".join(rows), "cluster": _cost_table(costs), "looking": find("looking", r"(?s)\| p99, ms \|.*?(?=\n\n)")[0],
            "gateways": "\n".join(ways), "conditions": stated_once({step: conditions(step) for step in steps})}


def _cost_table(costs: list[tuple[str, ...]]) -> str:
    """A row of ratios for each case. The rival's time in the first case gives the scale."""
    ratios: dict[str, list[str]] = {}
    scale: dict[str, str] = {}
    for size, case, _, theirs, ratio in costs:
        ratios.setdefault(case, []).append(ratio)
        scale.setdefault(size, theirs.partition(": ")[2])
    rows = {"callers and rule": list(scale), **ratios, "ratelimit + Redis, Zipf": list(scale.values())}
    head, *body = (f"| {title} | {' | '.join(cells)} |" for title, cells in rows.items())
    return "\n".join([head, "|---" * (len(scale) + 1) + "|", *body])


def stated_once(conditions):
    """A paragraph with the conditions that most steps share, and the exceptions. `conditions`: a text for each step."""
    steps = {}
    for step, text in conditions.items():
        steps.setdefault(text, []).append(f"`{step}`")
    usual = max(steps, key=lambda text: len(steps[text]))
    exceptions = [f"For {', '.join(names)}: {text}" for text, names in steps.items() if text != usual]
    return " ".join([*exceptions, f"For all {'other ' if exceptions else ''}steps: {usual}"])


def write(tree, step, text):
    record = tree / "tests/bench/README.md"
    replace(record, step, text)
    for name, extracted_text in extract(record.read_text(encoding="utf-8")).items():
        replace(tree / "docs/benchmarks.md", name, extracted_text)


def replace(path, step, text):
    """Puts `text` between the marks of `step`. The file is replaced as a whole, so that a reader, or a crash, never leaves
    half a page."""
    old = path.read_text(encoding="utf-8")
    begin, end = mark.format("begin", step), mark.format("end", step)
    if old.count(begin) != 1 or old.count(end) != 1 or old.index(begin) > old.index(end):
        raise BenchError(f"expected {begin} and {end} once each, in this order, in {path}, found otherwise; add the two lines")
    before, rest = old.split(begin)
    new = path.with_name(f".{path.name}.{os.getpid()}.new")
    try:
        new.write_text(f"{before}{begin}\n{text.rstrip()}\n{end}{rest.split(end)[1]}", encoding="utf-8")
        shutil.copymode(path, new)
        new.replace(path)
    finally:
        new.unlink(missing_ok=True)
