#!/usr/bin/env python3
"""Plays drawn stories on three engines with a virtual clock, and compares them with the ledger. Exit code 1: one differs."""

import argparse
import contextlib
import dataclasses
import pathlib
import sys
from collections.abc import Collection

from answers import Difference
from draw_story import FEATURES, StoryDrawer
from engines import Engines
from judge import Judge
from shrink import shrink
from steps import Story

DEFAULT_PROGRAM = pathlib.Path(__file__).resolve().parents[2] / "build/tests/ledger/ledger-engines"


def play(engines: Engines, story: Story, without: Collection[str]) -> tuple[Difference | None, Story]:
    """The first difference, and the story up to it."""
    judge = Judge(engines, story, without)
    try:
        judge.play()
    except Difference as difference:
        return difference, dataclasses.replace(story, steps=tuple(judge.played))
    return None, story


def tell(engines: Engines, story: Story, subject: str, without: Collection[str]) -> None:
    def fails(other: Story) -> bool:
        difference, _ = play(engines, other, without)
        return difference is not None and difference.subject == subject

    difference, shrunk = play(engines, shrink(story, fails), without)
    print(f"seed {story.seed}, shrunk: {difference}\n{shrunk}\n", flush=True)


def seed_range(text: str) -> range:
    first, _, last = text.partition(":")
    seeds = range(int(first), int(last or first) + 1)
    if not seeds:
        raise ValueError(text)
    return seeds


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=seed_range, required=True, metavar="FIRST[:LAST]")
    parser.add_argument("--engines", default=str(DEFAULT_PROGRAM), metavar="PROGRAM")
    parser.add_argument("--without", nargs="+", default=[], choices=[*FEATURES, "parts", "top"],
                        help="what is not drawn, or not compared; parts: slid in, held and running in `counters`")
    parser.add_argument("--tell", type=int, default=1, metavar="N", help="shrink and print N stories for each kind of difference")
    options = parser.parse_args()
    failed: dict[str, list[int]] = {}
    with contextlib.closing(Engines(options.engines)) as engines:
        for seed in options.seeds:
            difference, story = play(engines, StoryDrawer(seed, options.without).story(), options.without)
            if difference:
                failed.setdefault(difference.subject, []).append(seed)
                if len(failed[difference.subject]) <= options.tell:
                    tell(engines, story, difference.subject, options.without)
    for subject, seeds in failed.items():
        print(f"{subject}: {len(seeds)}, such as seeds", *seeds[:12])
    print(f"{sum(map(len, failed.values()))} of {len(options.seeds)} seeds from {options.seeds[0]} differ from the ledger")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
