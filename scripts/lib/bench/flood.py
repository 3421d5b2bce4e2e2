"""A flood: many connections are opened first, and then all send at once. Each sends its next request when it has an answer."""

import asyncio
import collections
import contextlib
import resource
from collections.abc import Mapping

no_answer = 0  # in place of a status: the connection has failed, or the time is over
opening_s_max = 3  # a full gateway accepts the last connections only when the first ones are done
Connection = tuple[asyncio.StreamReader, asyncio.StreamWriter]


def allow_many_files() -> None:
    """The usual soft limit is 1,024. Call this before starting the gateway and the node, which inherit it."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, min(hard, 16384)), hard))


def flood(address: str, port: int, *, requests_count: int = 3000, connections_count: int = 1000, target: str = "/",
          headers: Mapping[str, str] | None = None, deadline_s: float = 60) -> collections.Counter[int]:
    """Returns how many requests got each status; the sum is `requests_count`. No request is sent twice."""
    allow_many_files()
    fields = "".join(f"{name}: {value}\r\n" for name, value in {"Host": address, **(headers or {})}.items())
    request = f"GET {target} HTTP/1.1\r\n{fields}\r\n".encode()
    statuses: collections.Counter[int] = collections.Counter()

    async def connect() -> Connection | None:
        with contextlib.suppress(OSError):
            return await asyncio.open_connection(address, port)
        return None

    async def send(opening: asyncio.Task[Connection | None], count: int) -> None:
        connection = await opening
        try:
            for _ in range(count):
                if connection := connection or await connect():
                    status, stays_open = await _exchange(connection, request)
                    statuses[status] += 1
                    if not stays_open:
                        connection[1].close()
                        connection = None
        finally:
            if connection:
                connection[1].close()

    async def run() -> None:
        openings = [asyncio.create_task(connect()) for _ in range(connections_count)]
        await asyncio.wait(openings, timeout=opening_s_max)
        each, rest = divmod(requests_count, connections_count)
        await asyncio.gather(*(send(opening, each + (index < rest)) for index, opening in enumerate(openings)))

    with contextlib.suppress(TimeoutError):
        asyncio.run(asyncio.wait_for(run(), deadline_s))
    statuses[no_answer] += requests_count - statuses.total()
    return +statuses


async def _exchange(connection: Connection, request: bytes) -> tuple[int, bool]:
    """The status, and whether the connection can be used again. A body of unknown length is not read."""
    reader, writer = connection
    try:
        writer.write(request)
        first, *lines = (await reader.readuntil(b"\r\n\r\n")).lower().split(b"\r\n")
        fields = {name: value.strip() for name, _, value in (line.partition(b":") for line in lines)}
        await reader.readexactly(int(fields.get(b"content-length", b"0")))
    except (OSError, asyncio.IncompleteReadError):
        return no_answer, False
    version, status = first.split()[:2]
    return int(status), version == b"http/1.1" and b"content-length" in fields and fields.get(b"connection") != b"close"
