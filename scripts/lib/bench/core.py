"""`scripts/bench core`: the cost of the engine alone, measured by google-benchmark, and how it grows.

tests/bench/core_bench measures the CPU time of its thread, each figure next to its reference. This step
builds it, runs it several times, and turns its JSON into figures with goals and growth tables.
"""

import collections
import json
import re
import subprocess

from bench.figures import amount, between, figure, spread, table
from bench.processes import BenchError
from launch.process import die_with_parent

programs = (("ninja", "ninja-build"),)
program = "core_bench"
quick_filter = "^(absl/find_increment|decide/known|decide/new|decide/rules_by_value)/(1|10|100|1000|10000)$"

Row = collections.namedtuple("Row", "what unit name key scale goals other other_name other_key", defaults=({}, *[None] * 3))
absl = "abseil's flat_hash_map, find and increment"
rows = (
    Row("`decide`, known counter, one rule, 1,000,000 live counters, random order", "ns", "decide/known/1000000", "median_ns", 1,
        {"ratio_at_most": 2.5}, absl, "decide/known/1000000", "absl_ns"),
    Row("`decide`, known counter, 10,000 live counters", "ns", "decide/known/10000", "median_ns", 1, {"ratio_at_most": 11}, absl,
        "decide/known/10000", "absl_ns"),
    Row("`decide`, new counter, until 1,000,000", "ns", "decide/new/1000000", "median_ns", 1, {"ratio_at_most": 9.5}, absl,
        "decide/known/1000000", "absl_ns"),
    Row("a check by network, times one by address, IPv4", "x", "networks/ipv4", "over_plain", 1, {"at_most": 1.5}),
    Row("the same, IPv6", "x", "networks/ipv6", "over_plain", 1, {"at_most": 1.5}),
    Row("a check with 10,000 networks in `match`, times one with ten", "x", "networks/list/0", "over_plain", 1, {"at_most": 1.5}),
    Row("the same, beside 20 other rules", "x", "networks/list/20", "over_plain", 1, {"at_most": 1.5}),
    Row("the longest of 10,000,000 new counters", "ms", "decide/new/10000000", "max_stall_ns", 1e-6, {"at_most": 1}),
    Row("the longest turn of the loop between them", "ms", "decide/new/10000000", "max_tick_ns", 1e-6),
    Row("memory of a counter in the engine alone, 3 origins, 1,000,000 counters", "B", "memory/counters_origins/1000000/3",
        "bytes_per_counter", 1, {"at_most": 96}),
)

# Title, meaning of the axis, unit, and lines: name of the family, key, scale.
Growth = collections.namedtuple("Growth", "title along unit lines")
growths = (
    Growth("a decision, known counter", "live counters", "ns",
           (("a decision", "decide/known", "median_ns", 1), ("of it the key, by SipHash, alone", "key/alone", "median_ns", 1),
            ("and the counter, found and raised, alone", "count/alone", "median_ns", 1), (absl, "decide/known", "absl_ns", 1))),
    Growth("a decision, new counter", "principals of a window", "ns", (("a decision", "decide/new", "median_ns", 1),)),
    Growth("a decision, one rule of many applies", "rules", "ns",
           (("told apart by a value", "decide/rules_by_value", "median_ns", 1), ("by domain", "decide/rules_by_domain", "median_ns", 1),
            ("by key", "decide/rules_by_key", "median_ns", 1))),
)


def measure(options, folder, progress):
    repetitions = 1 if options.quick else 5
    progress(f"core: building {program}")
    _build(options.build_dir, program)
    command = [options.build_dir / "tests/bench" / program, f"--benchmark_out={folder / program}.json", "--benchmark_out_format=json",
               f"--benchmark_repetitions={repetitions}"]
    command += ["--benchmark_min_time=0.01", f"--benchmark_filter={quick_filter}"] if options.quick else []
    progress(f"core: {program}, {repetitions} times over (minutes)")
    _run(command)
    found = slim(json.loads((folder / f"{program}.json").read_text(encoding="utf-8")))
    return {"quick": options.quick, "repetitions": repetitions, "found": found}


def _build(build_dir, name):
    said = _run(["ninja", "-C", build_dir, "-t", "query", f"tests/bench/{name}"], check=False)
    if said.returncode != 0:
        raise BenchError(f"expected the target tests/bench/{name} in {build_dir}, found none; apt-get install libbenchmark-dev, then "
                         f"meson setup --reconfigure {build_dir}")
    _run(["ninja", "-C", build_dir, f"tests/bench/{name}"])


def _run(command, check=True):
    result = subprocess.run([str(word) for word in command], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False,
                            preexec_fn=die_with_parent)
    if check and result.returncode != 0:
        raise BenchError(f"expected {command[0]} to exit 0, found {result.returncode}: {(result.stderr or result.stdout).strip()[-300:]}")
    return result


def clean(name):
    """Removes google-benchmark's additions to a name, and blanks."""
    return re.sub(r"/(manual_time|real_time|process_time|iterations:\d+|repeats:\d+|min_time:[\d.]+)", "", name.replace(" ", ""))


def slim(said):
    """Returns {name: {key: [value of each repetition]}}; `ns` is the time of one iteration."""
    of_ns = {"ns": 1, "us": 1e3, "ms": 1e6, "s": 1e9}
    known = {"name", "run_name", "run_type", "family_index", "per_family_instance_index", "repetitions", "repetition_index", "threads",
             "iterations", "real_time", "cpu_time", "time_unit"}
    found = {}
    for each in said["benchmarks"]:
        if each["run_type"] != "iteration":
            continue
        if each.get("error_occurred"):
            raise BenchError(f"expected {each['name']} to measure, found: {each.get('error_message')}")
        row = found.setdefault(clean(each["run_name"]), {})
        timed = "real_time" if "manual_time" in each["run_name"] else "cpu_time"
        values = {"ns": each[timed] * of_ns[each["time_unit"]]} | {key: value for key, value in each.items() if key not in known}
        for key, value in values.items():
            if isinstance(value, (int, float)):
                row.setdefault(key, []).append(value)
    return found


def summarize(raw):
    found = raw["found"]
    figures = []
    for row in rows:
        mine = found.get(row.name, {}).get(row.key)
        other = found.get(row.other_name, {}).get(row.other_key)
        if mine is None and raw["quick"]:
            continue
        if mine is None:
            raise BenchError(f"expected {row.key} of {row.name} from {program}, found none; scripts/lib/bench/core.py names it")
        figures.append(figure(row.what, row.unit, [row.scale * value for value in mine], other=row.other,
                              other_values=[row.scale * value for value in other] if other else None, **row.goals))
    grown = [made for made in (_growth(each, found, raw["quick"]) for each in growths) if made["lines"]]
    return {"figures": figures, "growth": grown, "text": table(figures) + f"""
CPU time of the thread that does the work, by google-benchmark, {raw['repetitions']} run(s): medians, in brackets
the least and the most. What a figure is compared with is measured beside it, in the same process.

What it grows with; the last column is the largest size against the smallest:

""" + "\n".join(map(growth_table, grown))}


def _growth(growth, found, quick):
    lines = []
    for label, family, key, scale in growth.lines:
        points = sorted((int(name[len(family) + 1:]), spread([scale * value for value in row[key]])) for name, row in found.items()
                        if re.fullmatch(re.escape(family) + r"/\d+", name) and key in row)
        if points:
            lines.append({"label": label, "points": [{"at": at, **values} for at, values in points]})
        elif not quick:
            raise BenchError(f"expected {key} of {family}/SIZE from {program}, found none; scripts/lib/bench/core.py names it")
    return {"title": growth.title, "along": growth.along, "unit": growth.unit, "lines": lines}


def growth_table(growth):
    places = sorted({point["at"] for line in growth["lines"] for point in line["points"]})
    rows_of = [f"| {growth['title']}, {growth['unit']}; {growth['along']}: | " + " | ".join(f"{at:,}" for at in places) + " | growth |",
               "|---|" + "---|" * (len(places) + 1)]
    for line in growth["lines"]:
        values = {point["at"]: point for point in line["points"]}
        cells = [between(values[at]) if at in values else "" for at in places]
        first, last = line["points"][0], line["points"][-1]
        rows_of.append(f"| {line['label']} | " + " | ".join(cells) + f" | {amount(last['median'] / first['median'])}x |")
    return "\n".join(rows_of) + "\n"
