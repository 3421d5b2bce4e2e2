"""The table at the end of a run."""

import collections
import json
import pathlib

counts = ("passed", "denied", "errors", "requests")


def print_table(files: list[pathlib.Path], planned_count: int) -> bool:
    """Returns whether every planned scenario ran, and was right."""
    results = [json.loads(line) for file in files for line in file.read_text(encoding="utf-8").splitlines()]
    groups = collections.defaultdict(list)
    for result in results:
        groups[result["cluster"], result["workload"], result["scenario"]].append(result)
    row = "{:10} {:13} {:17} {:>5} {:>7} {:>7} {:>7} {:>7} {:>9}"
    print("\npassed: requests beyond the limit that got through; denied: requests below the limit that got a 429")
    print(row.format("CLUSTER", "WORKLOAD", "SCENARIO", "RUNS", "FAILED", *map(str.upper, counts)))
    for names, runs in sorted(groups.items()):
        print(row.format(*names, len(runs), sum(bool(run["faults"]) for run in runs), *(sum(run[name] for run in runs) for name in counts)))
    right_count = sum(not result["faults"] for result in results)
    print(f"{right_count} of {planned_count} scenarios right; " + ", ".join(f"{sum(each[name] for each in results)} {name}" for name in counts))
    return right_count == planned_count
