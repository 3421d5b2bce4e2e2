"""The flood of scripts/demo. Unlike scripts/loadtest it needs no compiler, and measures no latency, so a busy machine does not spoil it."""

import collections
import contextlib
import dataclasses
import itertools
import re
import socket
import time
from collections.abc import Iterator, Sequence
from typing import BinaryIO

question = b"GET /v1/check?principal=demo&explain=1 HTTP/1.1\r\nHost: demo\r\n\r\n"
answer_s_max = 20


@dataclasses.dataclass
class Window:
    """The requests of one window, by the address of the node."""

    received: collections.Counter[str] = dataclasses.field(default_factory=collections.Counter)
    allowed: collections.Counter[str] = dataclasses.field(default_factory=collections.Counter)


def read_answer(stream: BinaryIO) -> tuple[bool, int]:
    """Whether the request was allowed, and the id of the window in which the node has judged it."""
    status, length = stream.readline(), 0
    while line := stream.readline().strip():
        name, _, value = line.partition(b":")
        if name.lower() == b"content-length":
            length = int(value)
    window = re.search(rb'"window_id":(\d+)', stream.read(length))
    if window is None:
        raise OSError(f"expected a node's decision, found {status.decode(errors='replace').strip() or 'a closed connection'}")
    return status.startswith(b"HTTP/1.1 200"), int(window[1])


def flood(addresses: Sequence[str], port: int, rate: int, seconds: int) -> Iterator[Window]:
    """Asks the nodes in turn, and yields each full window when it has ended."""
    windows: dict[int, Window] = collections.defaultdict(Window)
    is_first = True  # it has begun before the flood
    with contextlib.ExitStack() as cleanup:
        links = [cleanup.enter_context(socket.create_connection((address, port), answer_s_max)) for address in addresses]
        streams = [cleanup.enter_context(link.makefile("rb")) for link in links]
        due = time.monotonic()
        ends = due + seconds
        turns = itertools.cycle(zip(addresses, links, streams))
        while time.monotonic() < ends:
            address, link, stream = next(turns)
            link.sendall(question)
            is_allowed, window_id = read_answer(stream)
            windows[window_id].received[address] += 1
            windows[window_id].allowed[address] += is_allowed
            if len(windows) > 1:
                ended = windows.pop(min(windows))
                if not is_first:
                    yield ended
                is_first = False
            due += 1 / rate
            if (early_s := due - time.monotonic()) > 0:
                time.sleep(early_s)
