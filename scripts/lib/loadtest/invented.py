"""The pattern `invented` of scripts/loadtest: floods one rule with invented keys, and asks whether the other rules still hold."""

import concurrent.futures
import contextlib
import dataclasses
import itertools
import pathlib
import re
import socket
import threading
import time
from collections.abc import Iterator, Sequence
from typing import Any

from launch.web import Session
from loadtest.cluster import LoadtestError, Node, wait_until

NAME = "invented"
TEXT = "invented keys flood one rule, while new callers try the limits of four others; needs --local"
KEYS_DEFAULT = 10_000_000
KEYS_PER_BATCH = 500
GUESSES = 30
ANSWER_S_MAX = 30.0
ROUNDS_AFTER = 3
MEMORY_MIB_MAX = 180  # docs/sizing.md, for the default --max-counters


@dataclasses.dataclass(frozen=True)
class Bystander:
    """A rule that is not flooded. It counts by the key with its name."""
    name: str
    admission: str
    limit: int
    window_s: int


FLOODED_WINDOW_S = 86_400
BYSTANDERS = (Bystander("login-day", "strict", 5, FLOODED_WINDOW_S), Bystander("login-minute", "strict", 5, 60),
              Bystander("api-day", "confirmed", 10, FLOODED_WINDOW_S), Bystander("api-minute", "confirmed", 10, 60))


def rules_text() -> str:
    rules = (Bystander("keys", "confirmed", 1000, FLOODED_WINDOW_S), *BYSTANDERS)
    return "rules:\n" + "".join(f'  - {{name: {rule.name}, match: {{{rule.name}: "*"}}, admission: {rule.admission}, '
                                f"limits: [{{requests: {rule.limit}, per: {rule.window_s}s}}]}}\n" for rule in rules)


@contextlib.contextmanager
def connections(nodes: Sequence[Node], count: int) -> Iterator[list[socket.socket]]:
    """To the nodes in turn."""
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(socket.create_connection((node.host, node.port), ANSWER_S_MAX))
               for node in itertools.islice(itertools.cycle(nodes), count)]


def checks(rule: str, callers: Sequence[object]) -> bytes:
    return "".join([f"GET /v1/check?{rule}={caller} HTTP/1.1\r\nHost: a\r\n\r\n" for caller in callers]).encode()


def passed_of(line: socket.socket, count: int) -> int:
    """Reads so many answers."""
    passed, rest = 0, b""
    while count > 0:
        got = line.recv(1 << 20)
        if not got:
            raise LoadtestError("expected answers to checks, found that a node has closed its connection")
        text = rest + got
        passed += text.count(b"HTTP/1.1 200")
        count -= text.count(b"HTTP/1.1 200") + text.count(b"HTTP/1.1 429")
        rest = text[-11:]  # a status line may be cut
    return passed


def flood(nodes: Sequence[Node], keys: int, stop: threading.Event) -> int:
    """Sends each key once. Returns how many were denied."""
    denied = 0
    with connections(nodes, len(nodes)) as lines:
        for first, line in zip(range(0, keys, KEYS_PER_BATCH), itertools.cycle(lines)):
            if stop.is_set():
                break
            batch = range(first, min(first + KEYS_PER_BATCH, keys))
            line.sendall(checks("keys", batch))
            denied += len(batch) - passed_of(line, len(batch))
    return denied


def guess_at_once(nodes: Sequence[Node], rule: Bystander, caller: str) -> int:
    with connections(nodes, GUESSES) as lines:
        for line in lines:
            line.sendall(checks(rule.name, [caller]))
        return sum(passed_of(line, 1) for line in lines)


def ask_in_turn(nodes: Sequence[Node], rule: Bystander, caller: str, window: float) -> int:
    """Under a flood the default may stop confirming, and is then exact only for hits that have arrived. So each node must first
    show those of the others."""
    passed = 0
    for node in itertools.islice(itertools.cycle(nodes), GUESSES):
        with Session(node.host, node.port, ANSWER_S_MAX) as session:
            left = str(max(0, rule.limit - passed))

            def knows_all(session: Session = session, left: str = left) -> bool:
                told = session.check(**{rule.name: caller, "hits": "0"}).headers["X-RateLimit-Remaining"]
                return bool(told == left) or time.time() // rule.window_s != window
            wait_until(f"{node.url} to show that a caller of rule {rule.name} has {left} left", knows_all)
            passed += session.check(**{rule.name: caller}).status == 200
    return passed


def try_limit(nodes: Sequence[Node], rule: Bystander) -> int:
    """How many requests of a new caller pass within one window."""
    while True:
        window, caller = time.time() // rule.window_s, f"caller-{time.monotonic_ns()}"
        passed = guess_at_once(nodes, rule, caller) if rule.admission == "strict" else ask_in_turn(nodes, rule, caller, window)
        if time.time() // rule.window_s == window:
            return passed


def peak_mib(node: Node) -> int:
    found = re.search(r"VmHWM:\s*(\d+) kB", pathlib.Path(f"/proc/{node.pid}/status").read_text(encoding="ascii"))
    return int(found[1]) // 1024 if found else 0


def run(nodes: Sequence[Node], keys: int) -> dict[str, Any]:
    passed: dict[str, dict[str, list[int]]] = {rule.name: {"during": [], "after": []} for rule in BYSTANDERS}

    def try_all(when: str) -> None:
        for rule in BYSTANDERS:
            passed[rule.name][when].append(try_limit(nodes, rule))

    began, stop = time.monotonic(), threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        try:
            flooding = pool.submit(flood, nodes, keys, stop)
            try_all("during")
            while not concurrent.futures.wait([flooding], timeout=0.5).done:
                try_all("during")
            denied, seconds = flooding.result(), time.monotonic() - began
            for _ in range(ROUNDS_AFTER):
                try_all("after")
        except OSError as problem:
            raise LoadtestError(f"expected all nodes to answer during the flood, found: {problem}") from None
        finally:
            stop.set()
    return {"keys": keys, "seconds": round(seconds, 1), "keys_denied": denied,
            "rules": [dataclasses.asdict(rule) | passed[rule.name] for rule in BYSTANDERS],
            "nodes": [{"url": node.url, "memory_mib": peak_mib(node), "counters": node.ask_admin("/v1/status")[1]["counters"]}
                      for node in nodes]}


def faults(result: dict[str, Any]) -> list[str]:
    found = [f"rule {rule['name']}: expected {rule['limit']} to pass {when} the flood, found {sorted(set(rule[when]))}"
             for rule in result["rules"] for when in ("during", "after") if set(rule[when]) != {rule["limit"]}]
    if result["keys_denied"]:
        found.append(f"expected each invented key to pass its first request, found {result['keys_denied']:,} denied")
    for node in result["nodes"]:
        if node["counters"]["max"] <= 1_000_000 and node["memory_mib"] > MEMORY_MIB_MAX:
            found.append(f"{node['url']}: expected at most {MEMORY_MIB_MAX} MiB of memory, found {node['memory_mib']}")
    return found


def print_result(result: dict[str, Any]) -> None:
    def spread(passed: list[int]) -> str:
        return f"{min(passed)}{'' if min(passed) == max(passed) else f' to {max(passed)}'} ({len(passed)} callers)"

    nodes = result["nodes"]
    print(f"{result['keys']:,} invented keys in {result['seconds']} s. The fullest table has "
          f"{max(node['counters']['used'] for node in nodes):,} counters; the largest node took {max(node['memory_mib'] for node in nodes)} MiB.")
    print(f"\n{'RULE':14}{'ADMISSION':12}{'LIMIT':14}{f'PASSED OF {GUESSES}, DURING':24}AFTER")
    for rule in result["rules"]:
        limit = f"{rule['limit']}/{rule['window_s']}s"
        print(f"{rule['name']:14}{rule['admission']:12}{limit:14}{spread(rule['during']):24}{spread(rule['after'])}")
