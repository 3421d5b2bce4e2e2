#!/usr/bin/env python3
"""Nine real nodes in three regions that are 40 ms apart."""

import pathlib
import statistics
import sys
import unittest

from harness import binary, main, skip, why_not

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "scripts/lib"))
from cluster import regions


class Regions(unittest.TestCase):
    def test_a_guarded_limit_is_used_and_kept_wherever_the_callers_go(self):
        with regions.running(pathlib.Path(binary()), 40, "guarded") as offer:
            # Equal shares let one node use 60 % of the limit; without any, the nodes admit 110 %.
            for load, spread in ((1.5, "one-node"), (3, "even")):
                with self.subTest(spread=spread):
                    allowed = [window["allowed"] for window in offer(load, spread, 7)]
                    self.assertAlmostEqual(statistics.median(allowed), regions.limit, delta=50, msg=allowed)


if __name__ == "__main__":
    if reason := why_not():
        skip(reason)
    main()
