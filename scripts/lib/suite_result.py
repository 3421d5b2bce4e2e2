"""Prints the end of scripts/test from Meson's logs: suite_result.py BUILD [SUITE THAT WAS LEFT OUT]

It says what was skipped and why, also within a file that has passed, and how to add it. The last line counts the tests.
"""

import collections
import json
import os
import pathlib
import re
import sys
import textwrap

kinds = {"OK": "passed", "EXPECTEDFAIL": "passed", "SKIP": "skipped"}
# As tests/integration/harness/outcome.py and doctest's MESSAGE print it.
reason_line = re.compile(r"(?m)(?:^|MESSAGE: )skipped: (.+)$")


def main(build: pathlib.Path, left_out: str = "") -> None:
    count: collections.Counter[str] = collections.Counter()
    skipped = collections.defaultdict(list)
    for log in build.glob("meson-logs/testlog*.json"):  # a test setup (--setup X) names its log testlog-X.json
        for test in map(json.loads, log.read_text(encoding="utf-8").splitlines()):
            kind = kinds.get(test["result"], "failed")
            count[kind] += 1
            name = re.split(r" / |starling:", test["name"])[-1]
            for reason in set(reason_line.findall(test.get("stdout") or "")) or ({"no reason given"} if kind == "skipped" else set()):
                skipped[reason].append(name if kind == "skipped" else f"{name} (in part)")
    if left_out:
        for test in json.loads((build / "meson-info/intro-tests.json").read_text(encoding="utf-8")):
            if f"starling:{left_out}" in test["suite"]:
                count["skipped"] += 1
                skipped["these take long; run scripts/test --all"].append(test["name"])
    if skipped:
        print("\nSkipped:")
        for reason, names in sorted(skipped.items()):
            print(textwrap.fill(f"{', '.join(sorted(names))}: {reason}", 130, initial_indent="  ", subsequent_indent="      ",
                                break_on_hyphens=False))
        # Root gets a build folder of its own, because the user could not replace its files.
        command = "scripts/test --all --install" if os.geteuid() == 0 else "sudo scripts/test --all --install --dir build-root"
        print(f"This runs all tests whose programs can be installed: {command}")
    print(f"\n{count['passed']} passed, {count['failed']} failed" + (f", {count['skipped']} skipped" if count["skipped"] else ""))


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]), *sys.argv[2:])
