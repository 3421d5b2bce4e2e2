"""Runs the tests of a file at the same time, for tests that mostly wait for a timer of the product.

Write `from gateways.side_by_side import load_tests` in that file. Tests that the command line names without -k still run in turn.
"""

import concurrent.futures
import unittest

tests_at_once_max = 24


class _Outcome(unittest.TestResult):
    """The result of one test. It is passed on as a whole, so that the lines of different tests do not mix."""

    def __init__(self):
        super().__init__()
        self.events = []

    def addSuccess(self, test):
        self.events.append(lambda result: result.addSuccess(test))

    def addSkip(self, test, reason):
        self.events.append(lambda result: result.addSkip(test, reason))

    def addFailure(self, test, err):
        self.events.append(lambda result: result.addFailure(test, err))
        super().addFailure(test, err)  # a case shows its logs if its result has a failure

    def addError(self, test, err):
        self.events.append(lambda result: result.addError(test, err))
        super().addError(test, err)

    def addSubTest(self, test, subtest, err):
        self.events.append(lambda result: result.addSubTest(test, subtest, err))
        super().addSubTest(test, subtest, err)


class _SideBySide(unittest.TestSuite):
    def run(self, result, debug=False):
        with concurrent.futures.ThreadPoolExecutor(tests_at_once_max) as pool:
            for test, outcome in zip(self, pool.map(lambda test: test.run(_Outcome()), self), strict=True):
                result.startTest(test)
                for event in outcome.events:
                    event(result)
                result.stopTest(test)
        return result


def load_tests(_loader, suites, _pattern):
    return _SideBySide(test for suite in suites for test in suite)
