"""Logins as a gateway sends them: a check by HTTP, and later a report of the status. tests/load cannot report."""

import asyncio
import math
import random
import re

from bench.nodes import answer_s_max, http_port
from bench.processes import BenchError

failing_share, login_s = 0.1, 0.1
_euler_gamma = 0.5772


class _Gateway:
    """Keeps its connections open, so that the node's CPU time is that of the requests."""

    def __init__(self, host: str) -> None:
        self._host = host
        self._idle: list[tuple[asyncio.StreamReader, asyncio.StreamWriter]] = []

    async def log_in(self, caller: str, status: int) -> None:
        head = await self._ask(f"GET /v1/check?domain=bench&principal={caller}")
        if head.startswith("HTTP/1.1 429"):
            return
        lease = re.search(r"Starling-Lease: (\S+)", head)
        if not lease:
            raise BenchError(f"expected a lease for a login, found {head!r}")
        await asyncio.sleep(login_s)
        head = await self._ask(f"POST /v1/report?starling-lease={lease[1]}&status={status}")
        if not head.startswith("HTTP/1.1 2"):
            raise BenchError(f"expected that the report of a login is accepted, found {head!r}")

    def close(self) -> None:
        for _, writer in self._idle:
            writer.close()

    async def _ask(self, request: str) -> str:
        reader, writer = self._idle.pop() if self._idle else await asyncio.open_connection(self._host, http_port)
        writer.write(f"{request} HTTP/1.1\r\nHost: n\r\n\r\n".encode())
        head = (await reader.readuntil(b"\r\n\r\n")).decode()
        if length := re.search(r"(?i)content-length: (\d+)", head):
            await reader.readexactly(int(length[1]))
        self._idle.append((reader, writer))
        return head


def _zipf(draw: random.Random, callers_count: int) -> int:
    """Inverts the harmonic sum, which is about ln(n) + gamma."""
    return round(math.exp(draw.uniform(-_euler_gamma, math.log(callers_count))))


def send(hosts: list[str], prefix: str, *, callers_count: int, rate: float, seconds: float) -> int:
    """Logins begin at random times, whether or not others are answered. Returns their number when all have ended."""
    async def run() -> int:
        draw, gateways, logins = random.Random(1), [_Gateway(host) for host in hosts], []
        now = asyncio.get_running_loop().time
        due = now()
        end = due + seconds
        while now() < end:
            status = 401 if draw.random() < failing_share else 200
            logins.append(asyncio.create_task(draw.choice(gateways).log_in(f"{prefix}-{_zipf(draw, callers_count)}", status)))
            due += draw.expovariate(rate)
            if due > now():
                await asyncio.sleep(due - now())
        try:
            await asyncio.wait_for(asyncio.gather(*logins), answer_s_max)
        except (TimeoutError, asyncio.IncompleteReadError):
            raise BenchError("expected an answer to every login, found a node that is silent or has hung up") from None
        finally:
            for gateway in gateways:
                gateway.close()
        return len(logins)

    return asyncio.run(run())
