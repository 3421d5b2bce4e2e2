#!/usr/bin/env python3
"""The ledger against three real nodes. STARLING_SEED=100 STARLING_ROUNDS=50 plays 50 stories from seed 100 on."""

import contextlib
import dataclasses
import itertools
import os
import pathlib
import sys
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "integration"))

from answers import Difference
from draw_story import StoryDrawer
from harness import ClusterCase, main
from judge import Judge
from nodes import Nodes
from steps import Edit, Learn, Override, Story
from windows import Window

STORY_MS_MAX = 300_000


def windows_last(story: Story) -> bool:
    """On a real clock it is not known in which window a request falls if one ends meanwhile."""
    parts = [*story.rules, *(dataclasses.replace(story.rules[0], **step.changes) for step in story.steps if isinstance(step, Edit))]
    lists = [rule.limits for rule in parts] + [each.limits for rule in parts for each in rule.overrides]
    lists += [step.limits for step in story.steps if isinstance(step, Override) and step.limits]
    windows: set[Window] = {limit.window for limits in lists for limit in limits}
    now = time.time_ns() // 10**6
    return all(window.around(now)[1] > now + STORY_MS_MAX for window in windows)


def edits_load(story: Story) -> bool:
    """A node refuses to reload a file that lacks a rule with runtime overrides. The engines do not check that."""
    overridden = set()
    for step in story.steps:
        if isinstance(step, Override | Learn):
            overridden.add(step.rule)
        elif isinstance(step, Edit) and step.rule in overridden and step.changes.get("renamed_from") == "":
            return False
    return True


class RealNodes(ClusterCase):
    def test_every_node_shows_what_the_ledger_says(self) -> None:
        stories = (StoryDrawer(seed, without=("time", "full")).story() for seed in itertools.count(int(os.environ.get("STARLING_SEED", "1"))))
        for story in itertools.islice(filter(windows_last, filter(edits_load, stories)), int(os.environ.get("STARLING_ROUNDS", "3"))):
            with self.subTest(seed=story.seed), contextlib.closing(Nodes(self)) as nodes:
                judge, begin = Judge(nodes, story), nodes.now()
                try:
                    judge.play()
                except Difference as difference:
                    played = dataclasses.replace(story, steps=tuple(judge.played), begin=begin, delay_ms=0)
                    raise AssertionError(f"seed {story.seed}: {difference}\n{played}") from None


if __name__ == "__main__":
    main()
