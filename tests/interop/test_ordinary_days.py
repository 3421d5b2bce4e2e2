#!/usr/bin/env python3
"""A cluster behind nginx lives through ordinary days. Other tests show what a change must catch, and this one what it
must leave alone. `ordinary_days/story.py` tells what happens.

    test_ordinary_days.py [BINARY]                            asserts what users see
    STARLING_COMPARE=OTHER test_ordinary_days.py [BINARY]     prints what they see differently, and asserts nothing

Both binaries get the gateway files of this tree. They must be of 0.6.0 or later.
"""

import os
from concurrent.futures import ThreadPoolExecutor

from gateways import GatewayCase, main, shipped
from harness import binary
from ordinary_days.site import Site
from ordinary_days.story import Story


def served(*api_limits):
    return ["login: 200, limit 5", *(f"orders: 200, limit {limit}" for limit in api_limits)]


def plans(**limits):
    return {key: [f"200, limit {limit}"] for key, limit in limits.items()}


healthy = {
    "customers": served(4000),
    "exports that pass": 0,
    "/readyz": [200],
    "doctor": [0],
    "status --strict": [0],
    "warnings": [],
    "notes": [],
}
started = healthy | {"start": "ready", "customers": served(5000)}
defended = healthy | {"notes": ["callers_banned", "denies_many"]}
first_plans = plans(stays=100, upgrades=100, cancels=100, joins=4000)
right_bill = {"exit code": 0, "exact": True}

expected = {
    "cold start": started | {"exports that pass": 3},
    "one dead machine": started | {"doctor": [3], "status --strict": [3], "warnings": ["peers_dead"]},
    "all machines dead": started | {"exports that pass": 3},
    "edit": healthy | {"customers": served(4000, 5000), "exports that pass": 2, "load": 0, "plans": first_plans},
    "rolling restart": healthy | {"starts and stops": [("ready", 0)] * 3, "plans": first_plans, "bill": right_bill},
    "nightly load": healthy | {"load": 0, "plans": plans(stays=100, upgrades=200, cancels=4000, joins=100)},
    "verify": healthy | {"worst exit code": 0},
    "attack": defended | {"guesses": {"401, limit 5": 200, "429, limit 5": 1400}, "bans": 40},
    "stop": {"customers": served(4000), "bill": right_bill, "exit codes": [0, 0, 0]},
}


def differences(old, new):
    return [
        f"{chapter}, {subject}: {old[chapter][subject]} -> {new[chapter][subject]}"
        for chapter in old | new
        for subject in old[chapter] | new[chapter]
        if old[chapter][subject] != new[chapter][subject]
    ]


class OrdinaryDays(shipped.NginxAuthRequest, GatewayCase):
    def test_customers_are_served_and_only_faults_raise_an_alarm(self):
        if other := os.environ.get("STARLING_COMPARE"):
            self.compare_with(other)
        elif found := differences(expected, Story(Site(self, binary(), 0)).record()):
            self.fail("\n".join(["expected -> found", *found]))

    def compare_with(self, other):
        """Side by side, so that both meet the same load on the machine."""
        self.assertTrue(os.access(other, os.X_OK), f"STARLING_COMPARE: expected a program at {other}, found none")
        self.backend()  # otherwise both threads would start it
        stories = [Story(Site(self, each, index)) for index, each in enumerate((os.path.abspath(other), binary()))]
        with ThreadPoolExecutor() as pool:
            found = differences(*pool.map(Story.record, stories))
        print(f"\n{other} -> {binary()}", *found or ["no difference"], sep="\n")


if __name__ == "__main__":
    main()
