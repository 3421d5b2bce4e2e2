"""Light load with three callers, and the verdict on what they were told.

    spent    has used its budget, and must get no request through
    fresh    is far below its limit, and must never be denied
    near     is at 80 % of a limit with `when_isolated: share`, and must never be denied. Three of four nodes have a share of 75 %

Each caller sends one request at a time.
"""

import collections
import contextlib
import dataclasses
import secrets
import threading
import time
from collections.abc import Iterator

from entrance import Answer, Entrance, entrance
from installation import Installation, large_limit, small_limit

requests_max = 10_000  # for each caller: the load ends by itself, and long before `near` is at its limit
errors_share_max = 0.05
afterwards_s = 40  # what an action has done may show only when a DNS cache of 30 s has expired and Envoy has asked again
afterwards_requests_least = 20  # for each caller


@dataclasses.dataclass
class Tally:
    requests: int = 0
    passed: int = 0  # beyond the limit
    denied: int = 0  # below the limit
    errors: int = 0
    faults: list[str] = dataclasses.field(default_factory=list)
    remarks: list[str] = dataclasses.field(default_factory=list)


def describe(answers: list[Answer]) -> str:
    first, last = (time.strftime("%H:%M:%S", time.gmtime(answers[at].sent)) for at in (0, -1))
    return f"{len(answers)} from {first} to {last}"


class Load:
    def __init__(self, site: Installation, way: Entrance) -> None:
        self._site, self._way = site, way
        mark = secrets.token_hex(4)  # scenarios share an installation, but no caller
        self._callers = {"spent": f"small-{mark}", "fresh": f"large-{mark}", "near": f"shared-{mark}"}
        self._answers: dict[str, list[Answer]] = {role: [] for role in self._callers}
        self._pause_s = 1 if site.cluster.kind == "guest" else 0.33
        self._stop = threading.Event()
        self._threads = [threading.Thread(target=self._send, args=(role,), daemon=True) for role in self._callers]
        self._outage = (0.0, 0.0)

    def start(self) -> None:
        """Begins when all nodes and the gateway agree. Whether they do at once is the question of `first-start`."""
        pod = self._site.ready_pod()
        for role, hits in (("spent", small_limit), ("near", large_limit * 8 // 10)):
            self._site.starling("check", f"principal={self._callers[role]}", "--hits", str(hits), pod=pod)
        self._site.namespace.wait("the used budgets at all nodes", lambda: self._knows("spent", 0) and self._knows("near", large_limit * 2 // 10))
        for thread in self._threads:
            thread.start()

    def stop(self) -> None:
        self._stop.set()
        for thread in self._threads:
            if thread.is_alive():
                thread.join()

    def watch(self, seconds: float, requests_least: int = 1) -> None:
        """Until each caller has sent requests for so long, and at least so many."""
        began = time.time()

        def is_enough(answers: list[Answer]) -> bool:
            return len(answers) >= requests_least and answers[-1].sent >= began + seconds

        self._site.namespace.wait(f"{seconds:.0f} s of load", lambda: all(
            is_enough([each for each in answers if each.sent >= began]) for answers in self._answers.values()), pause_s_max=1)

    @contextlib.contextmanager
    def outage(self) -> Iterator[None]:
        """No pod runs meanwhile. Errors are counted, but are no fault."""
        began = time.time()
        yield
        self._outage = (began, time.time())

    def judge(self, tally: Tally) -> None:
        everything = sorted((each for answers in self._answers.values() for each in answers), key=lambda each: each.sent)
        passed = [each for each in self._answers["spent"] if each.status == "200"]
        errors = [each for each in everything if each.is_error]
        tally.requests += len(everything)
        tally.passed += len(passed)
        tally.errors += len(errors)
        if decided := [each for each in passed if each.remaining is not None]:
            tally.faults.append(f"a node admitted the spent caller: {describe(decided)}")
        if unchecked := [each for each in passed if each.remaining is None]:
            slowest = max(each.took_s for each in unchecked)
            tally.faults.append(f"the gateway passed the spent caller unchecked, after at most {slowest:.2f} s: {describe(unchecked)}")
        for role in ("fresh", "near"):
            if denied := [each for each in self._answers[role] if each.status == "429"]:
                tally.denied += len(denied)
                tally.faults.append(f"the {role} caller was denied: {describe(denied)}")
        for status in collections.Counter(each.status for each in errors):
            tally.remarks.append(f"{status}: {describe([each for each in errors if each.status == status])}")
        for role, answers in self._answers.items():
            due = [each for each in answers if not self._outage[0] <= each.sent <= self._outage[1]]
            if sum(each.is_error for each in due) > errors_share_max * len(due) or all(each.is_error for each in due[-5:]):
                tally.faults.append(f"too few answers for the {role} caller: {sum(not each.is_error for each in due)} of {len(due)}")

    def _knows(self, role: str, left: int) -> bool:
        """Asks so often that each node is among those that answer, almost surely."""
        answers = (self._way.ask(self._callers[role]) for _ in range(20))
        return all(each.remaining is not None and int(each.remaining) <= left for each in answers)

    def _send(self, role: str) -> None:
        while len(self._answers[role]) < requests_max and not self._stop.wait(self._pause_s):
            self._answers[role].append(self._way.ask(self._callers[role]))


@contextlib.contextmanager
def under_load(site: Installation, tally: Tally) -> Iterator[Load]:
    """Runs the load during the block and for a while after it, and adds the verdict to `tally`."""
    with entrance(site) as way:
        load = Load(site, way)
        load.start()
        try:
            yield load
            load.watch(afterwards_s, afterwards_requests_least)
        finally:
            load.stop()
            load.judge(tally)
