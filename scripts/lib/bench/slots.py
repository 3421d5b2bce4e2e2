"""Plays the clients and the service of `scripts/bench queue`. The service counts the running calls itself, so no figure
depends on what the nodes believe."""

import asyncio
import contextlib
import itertools
import random
import time
from collections.abc import AsyncIterator, Sequence
from typing import Any, NamedTuple

from bench.proxies import Listens, service_port, status_of

call_s = (1, 2)
retry_s = 1


class Load(NamedTuple):
    slots_count: int
    users_per_s: float
    seed: int  # pools with the same one draw the same lengths of calls, and the same arrivals of users


class Pool:
    """The slots of one rule, which matches the caller `name`. Its clients ask for `path`, at most `tries` times."""

    def __init__(self, name: str, path: str, tries: int, load: Load) -> None:
        self.name, self._path, self._tries, self._load = name, path, tries, load
        self._lengths = random.Random(load.seed)
        self._numbers = itertools.count()
        self._began_at: dict[int, float] = {}
        self._changes: list[tuple[float, int]] = []  # when a call began (1) or ended (-1)
        self._user_waits_s: list[float] = []
        self._users_count = 0

    async def call(self, gateway: Listens, caller_class: str = "batch") -> tuple[int, float]:
        """Returns the last status, and the time from the first try until the call began."""
        number, arrived_at = next(self._numbers), time.monotonic()
        for tries in itertools.count(1):
            status = await status_of(gateway, f"{self._path}/{self.name}/{number}", self.name, caller_class)
            if status != 429 or tries == self._tries:
                break
            await asyncio.sleep(retry_s)
        return status, self._began_at.pop(number, arrived_at) - arrived_at

    async def work(self, gateway: Listens) -> None:
        """One worker of a batch. It ends only when it is cancelled."""
        while True:
            status, _ = await self.call(gateway)
            if status != 200:
                await asyncio.sleep(retry_s)

    async def send_users(self, gateways: Sequence[Listens], seconds: float) -> None:
        """Users arrive at random. Returns when the last one has its answer."""

        async def user(arrives_s: float, gateway: Listens) -> None:
            await asyncio.sleep(arrives_s)
            status, wait_s = await self.call(gateway, "user")
            self._users_count += 1
            if status == 200:
                self._user_waits_s.append(wait_s)

        draw = random.Random(self._load.seed + 1)
        arrivals = (draw.uniform(0, seconds) for _ in range(round(seconds * self._load.users_per_s)))
        await asyncio.gather(*(user(each, draw.choice(gateways)) for each in arrivals))

    async def serve(self, number: int) -> None:
        self._began_at[number] = time.monotonic()
        self._changes.append((time.monotonic(), 1))
        await asyncio.sleep(self._lengths.uniform(*call_s))
        self._changes.append((time.monotonic(), -1))

    def results(self, since: float, until: float) -> dict[str, Any]:
        """The two times bound only the busy share."""
        peak, busy_pct = occupancy(self._changes, self._load.slots_count, since, until)
        return {"users": self._users_count, "waits_s": self._user_waits_s, "busy_pct": busy_pct, "peak": peak}


def occupancy(changes: list[tuple[float, int]], slots_count: int, since: float, until: float) -> tuple[int, float]:
    """The most calls that ever ran, and the busy share of the slots between two times, which is at most 100 %."""
    running, peak, busy_s = 0, 0, 0.0
    for (at, change), (next_at, _) in itertools.pairwise([*changes, (until, 0)]):
        running += change
        peak = max(peak, running)
        busy_s += min(running, slots_count) * max(0, min(next_at, until) - max(at, since))
    return peak, 100 * busy_s / slots_count / (until - since)


@contextlib.asynccontextmanager
async def service(address: str, pools: Sequence[Pool]) -> AsyncIterator[None]:
    named = {pool.name: pool for pool in pools}

    async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        # The last calls of a batch are cut off when a case ends.
        with contextlib.closing(writer), contextlib.suppress(OSError, EOFError, asyncio.CancelledError):
            head = await reader.readuntil(b"\r\n\r\n")
            *_, name, number = head.split()[1].decode().split("/")
            await named[name].serve(int(number))
            writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")

    with contextlib.closing(await asyncio.start_server(answer, address, service_port)):
        yield
