#!/usr/bin/env python3
"""Lists the branches that no test has reached: llvm-cov export ... | unreached.py LIST

Writes them to LIST as FILE:LINE:COLUMN: TEXT, and prints a summary. It reads LLVM's regions, because a line such as
`if (bad) return error;` counts as reached even if it never returns. The file `covered` names the folders. The simulator
is left out, because it is a test itself.
"""

import fnmatch
import json
import pathlib
import sys

here = pathlib.Path(__file__).resolve().parent
tree = here.parents[2]


def main(listed: pathlib.Path) -> int:
    patterns = [line.removeprefix("src:") for line in (here / "covered").read_text(encoding="utf-8").split()]
    reached: dict[tuple[str, int, int], bool] = {}
    for file in json.load(sys.stdin)["data"][0]["files"]:
        path = "src/" + file["filename"].rpartition("src/")[2]
        is_covered = any(fnmatch.fnmatch(path, pattern) for pattern in patterns)
        if not is_covered or path.startswith("src/cluster/sim/") or not (tree / path).exists():
            continue
        for line, column, count, has_count, begins_region, is_gap in file["segments"]:
            if has_count and begins_region and not is_gap:
                reached[path, line, column] = reached.get((path, line, column), False) or count > 0
    if not reached:
        print(f"expected counts for the folders in {here / 'covered'}, found none")
        return 1
    unreached = sorted(place for place, is_reached in reached.items() if not is_reached)
    texts = {path: (tree / path).read_text(encoding="utf-8").splitlines() for path in {place[0] for place in unreached}}
    rows = (f"{path}:{line}:{column}: {texts[path][line - 1]}\n" for path, line, column in unreached)
    listed.write_text("".join(rows), encoding="utf-8")
    print(f"{len(reached) - len(unreached)} of {len(reached)} branches are reached; {listed} lists the others")
    return 0


if __name__ == "__main__":
    sys.exit(main(pathlib.Path(sys.argv[1])))
