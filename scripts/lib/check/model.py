#!/usr/bin/env python3
"""Searches all schedules of the models in tests/model with spin: model.py BUILD JOBS

A search of the protocol must be complete and find nothing. A search of a broken variant must find the violation that is
named for it. Each search has a folder in BUILD, where `./pan -r` prints the schedule that it has found.

Prints a line for each search, and a last one for all. Exit codes: 0 all are as expected, 1 some are not.
"""

import concurrent.futures
import dataclasses
import pathlib
import re
import shutil
import subprocess
import sys
from typing import ClassVar

MODELS = pathlib.Path(__file__).resolve().parents[3] / "tests/model"
MEMORY_MB_MAX = 500
DEPTH_MAX = 200_000


@dataclasses.dataclass(frozen=True)
class Sizes:
    """The head of the model explains them."""

    model: ClassVar[str] = "claim.pml"

    nodes: int
    limit: int
    claims: int
    waiting: int = 1
    cost: int = 1
    want_min: int = 1
    gossip: bool = True
    join: bool = False
    gone: int = 0
    leave: bool = False
    raise_: int = 0


@dataclasses.dataclass(frozen=True)
class HomeSizes:
    """The head of the model explains them."""

    model: ClassVar[str] = "homes.pml"

    nodes: int
    limit: int
    home: int = 0
    fulls: int = 1
    shorts: int = 1
    want: int = 1
    refills: bool = True
    gossip: bool = True
    join: bool = False
    leave: bool = False
    resettle: bool = False
    sliding: bool = False


@dataclasses.dataclass(frozen=True)
class Search:
    name: str  # of a broken variant: its switch
    sizes: Sizes | HomeSizes
    violates: str = ""


FREE_PARTS = Sizes(nodes=2, limit=4, claims=2, waiting=0)
COSTS = Sizes(nodes=2, limit=3, claims=2, waiting=2, cost=2)
THREE_NODES = Sizes(nodes=3, limit=1, claims=2)
JOIN_WITH_FREE_PARTS = Sizes(nodes=3, limit=6, claims=1, waiting=0, want_min=6, gossip=False, join=True)
JOIN_TIMES_OUT = Sizes(nodes=2, limit=6, claims=2, waiting=0, join=True, gone=2)
LOST_LEAVE = Sizes(nodes=3, limit=2, claims=1, leave=True)
RAISED_BY_HAND = Sizes(nodes=2, limit=4, claims=2, waiting=0, raise_=2)
CLAIM_SEARCHES = (
    Search("free_parts", FREE_PARTS),
    Search("costs", COSTS),
    Search("three_claims", Sizes(nodes=2, limit=2, claims=3)),
    Search("three_nodes", THREE_NODES),
    Search("three_nodes_refill", Sizes(nodes=3, limit=2, claims=2, waiting=0)),
    Search("second_joins", Sizes(nodes=2, limit=6, claims=1, waiting=2, cost=2, join=True)),
    Search("third_joins", Sizes(nodes=3, limit=2, claims=1, join=True)),
    Search("third_joins_with_free_parts", JOIN_WITH_FREE_PARTS),
    Search("join_times_out", JOIN_TIMES_OUT),
    Search("lost_leave", LOST_LEAVE),
    Search("raised_by_hand", RAISED_BY_HAND),
    Search("broken_timeout_forgets_counts", JOIN_TIMES_OUT, violates="within_limit"),
    Search("broken_vacancy_ignored", LOST_LEAVE, violates="refusal_ends"),
    Search("broken_grants_survive_raise", RAISED_BY_HAND, violates="within_limit"),
    Search("broken_earlier_not_counted", THREE_NODES, violates="within_limit"),
    Search("broken_own_not_counted", FREE_PARTS, violates="within_limit"),
    Search("broken_clock_stands", FREE_PARTS, violates="within_limit"),
    Search("broken_free_part_stays", Sizes(nodes=2, limit=4, claims=1), violates="within_limit"),
    Search("broken_new_peer_not_asked", JOIN_WITH_FREE_PARTS, violates="within_limit"),
    Search("broken_grants_survive_join", JOIN_WITH_FREE_PARTS, violates="within_limit"),
    Search("broken_new_node_keeps", JOIN_WITH_FREE_PARTS, violates="within_limit"),
    Search("broken_ceilings_deny", THREE_NODES, violates="denial_is_right"),
    Search("broken_later_counted", THREE_NODES, violates="makes_progress"),
    Search("broken_peers_keep", THREE_NODES, violates="makes_progress"),
)

HOME_OF_THREE = HomeSizes(nodes=3, limit=1)
HOME_WITH_FREE_PARTS = HomeSizes(nodes=2, limit=4, shorts=2)
HOME_WITH_WANTS = HomeSizes(nodes=2, limit=3, shorts=2, want=2)
HOME_WITH_TWO_FULL_CLAIMS = HomeSizes(nodes=3, limit=2, fulls=2, refills=False, gossip=False)
HOME_JOINS = HomeSizes(nodes=3, limit=2, home=2, join=True)
HOME_LEAVES = HomeSizes(nodes=3, limit=2, home=2, shorts=2, gossip=False, leave=True)
HOME_SETTLES_ANEW = HomeSizes(nodes=2, limit=2, shorts=2, resettle=True)
SLIDING_ON_TWO = HomeSizes(nodes=2, limit=2, sliding=True)
SLIDING_ON_THREE = HomeSizes(nodes=3, limit=1, refills=False, gossip=False, sliding=True)
SLIDING_WITH_WANTS = HomeSizes(nodes=2, limit=3, want=2, gossip=False, sliding=True)
HOME_SEARCHES = (
    Search("home_of_three", dataclasses.replace(HOME_OF_THREE, shorts=2)),
    Search("home_with_two_short_claims", HomeSizes(nodes=3, limit=2, shorts=2, refills=False)),
    Search("home_with_two_full_claims", dataclasses.replace(HOME_WITH_TWO_FULL_CLAIMS, gossip=True)),
    Search("home_with_free_parts", HOME_WITH_FREE_PARTS),
    Search("home_with_wants", HOME_WITH_WANTS),
    Search("home_joins", HOME_JOINS),
    Search("home_stays_at_join", HomeSizes(nodes=3, limit=2, gossip=False, join=True)),
    Search("home_leaves", HOME_LEAVES),
    Search("home_settles_anew", HOME_SETTLES_ANEW),
    Search("sliding_on_two", SLIDING_ON_TWO),
    Search("sliding_on_three", SLIDING_ON_THREE),
    Search("broken_no_marks", HOME_OF_THREE, violates="within_limit"),
    Search("broken_only_home_heeds_mark", HOME_OF_THREE, violates="within_limit"),
    Search("broken_answers_omit_short_claims", HOME_OF_THREE, violates="within_limit"),
    Search("broken_total_omits_free_parts", HOME_WITH_FREE_PARTS, violates="within_limit"),
    Search("broken_last_promise_counts", HOME_WITH_WANTS, violates="within_limit"),
    Search("broken_home_denies", HOME_OF_THREE, violates="denial_is_right"),
    Search("broken_unsettled_home_answers", HOME_LEAVES, violates="within_limit"),
    Search("broken_settling_ignores_views", HOME_LEAVES, violates="within_limit"),
    Search("broken_short_claims_survive", HOME_LEAVES, violates="within_limit"),
    Search("broken_settling_forgets_promises", HOME_SETTLES_ANEW, violates="within_limit"),
    Search("broken_promise_replaces_mark", HOME_WITH_TWO_FULL_CLAIMS, violates="within_limit"),
    Search("broken_mark_ends_with_grant", SLIDING_ON_TWO, violates="within_limit"),
    Search("broken_promised_not_kept", SLIDING_ON_TWO, violates="within_limit"),
    Search("broken_promised_renews_grant", SLIDING_WITH_WANTS, violates="within_limit"),
    Search("broken_claim_outlives_window", SLIDING_ON_THREE, violates="within_limit"),
)
SEARCHES = CLAIM_SEARCHES + HOME_SEARCHES


def run_spin(search: Search, folder: pathlib.Path) -> str:
    """Returns what the verifier has printed. Raises CalledProcessError."""
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    shutil.copy(MODELS / search.sizes.model, folder)
    switches = [f"-D{name.rstrip('_').upper()}={value:d}" for name, value in dataclasses.asdict(search.sizes).items()]
    if search.violates:
        switches.append(f"-D{search.name.upper()}")

    def run(*command: str) -> str:
        return subprocess.check_output(command, cwd=folder, stderr=subprocess.STDOUT, text=True)

    run("spin", *switches, "-a", search.sizes.model)
    # Every step uses global variables, so partial order reduction would gain nothing.
    run("cc", "-O1", "-w", "-DSAFETY", "-DNOREDUCE", f"-DMEMLIM={MEMORY_MB_MAX}", "-o", "pan", "pan.c")
    return run("./pan", "-n", "-w22", f"-m{DEPTH_MAX}")


def finding_in(output: str) -> str:
    """Empty only after a complete search. The verifier exits with 0 also if it has run out of depth or memory."""
    if error := re.search(r"^pan:\d+: (?:assertion violated )?(.*) \(at depth", output, re.MULTILINE):
        return error[1]
    if re.search(r"depth too small|Search not completed|MEMLIM|out of memory", output) or "errors: 0" not in output:
        return "an incomplete search"
    return ""


def check(search: Search, build: pathlib.Path) -> tuple[bool, int]:
    """Returns whether the outcome is the expected one, and the number of states."""
    try:
        output = run_spin(search, build / search.name)
    except subprocess.CalledProcessError as error:
        print(f"{search.name}: {error}\n{error.output}", flush=True)
        return False, 0
    found = finding_in(output)
    stored = re.search(r"(\S+) states, stored", output)
    states_count = int(float(stored[1])) if stored else 0
    if found != search.violates:
        outcome = f"expected {search.violates or 'no violation'}, found {found or 'none'}; see {build / search.name}"
    else:
        outcome = f"violates {found}, as it must" if found else "no violation"
    print(f"{search.name:32} {states_count:9,} states  {outcome}", flush=True)
    return found == search.violates, states_count


def main() -> int:
    build, jobs = pathlib.Path(sys.argv[1]), int(sys.argv[2])
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        outcomes = list(pool.map(lambda search: check(search, build), SEARCHES))
    wrong_count = sum(not is_expected for is_expected, _ in outcomes)
    sound = [count for search, (_, count) in zip(SEARCHES, outcomes, strict=True) if not search.violates]
    print(f"{sum(sound):,} states in {len(sound)} searches, {len(SEARCHES) - len(sound)} broken variants; "
          f"{wrong_count} not as expected")
    return 1 if wrong_count else 0


if __name__ == "__main__":
    sys.exit(main())
