"""Leaves out steps and parts of rules for as long as a story still fails."""

import dataclasses
from collections.abc import Callable, Iterator

from rules import Rule
from steps import Full, FullEnd, Race, Step, Story, Together

UNUSED = (("tier", "nobody"),)  # steps name rules by their place, so none is removed


def shrink(story: Story, fails: Callable[[Story], bool]) -> Story:
    for size in (8, 4, 2, 1, 1):
        for end in range(len(story.steps), 0, -size):
            shorter = dataclasses.replace(story, steps=story.steps[:max(0, end - size)] + story.steps[end:])
            story = shorter if fails(shorter) else story
    while simpler := next(filter(fails, _simpler_stories(story)), None):
        story = simpler
    return story


def _simpler_stories(story: Story) -> Iterator[Story]:
    for place, rule in enumerate(story.rules):
        for simpler in _simpler_rules(rule):
            if simpler != rule:
                yield dataclasses.replace(story, rules=(*story.rules[:place], simpler, *story.rules[place + 1:]))
    for place, step in enumerate(story.steps):
        for instead in _simpler_steps(step):
            yield dataclasses.replace(story, steps=story.steps[:place] + instead + story.steps[place + 1:])


def _simpler_rules(rule: Rule) -> Iterator[Rule]:
    yield Rule(rule.name, rule.unit, rule.limits[:1], UNUSED)
    if rule.match == UNUSED:
        return
    for limit in rule.limits:
        yield dataclasses.replace(rule, limits=(limit,))
    for field in dataclasses.fields(rule):
        if field.default is not dataclasses.MISSING:
            yield dataclasses.replace(rule, **{field.name: field.default})


def _simpler_steps(step: Step) -> Iterator[tuple[Step, ...]]:
    yield ()
    if isinstance(step, Together | Race | Full):
        yield step.requests
    if isinstance(step, FullEnd):
        yield (step.end,)
    if isinstance(step, Together | Full) and len(step.requests) > 1:
        for place in range(len(step.requests)):
            yield (step._replace(requests=step.requests[:place] + step.requests[place + 1:]),)
