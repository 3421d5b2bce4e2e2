"""Sends checks to a node, and measures how long they wait for its event loop."""

import contextlib
import multiprocessing
import os
import pathlib
import socket
from collections.abc import Callable
from multiprocessing.connection import Connection

from bench.nodes import Node, http_port
from bench.processes import BenchError
from launch.process import die_with_parent

probe = "customer=probe&hits=0"
wait_s_max = 300
pause_s = 0.001


def send_checks(line: socket.socket, queries: list[str]) -> None:
    line.sendall("".join(f"GET /v1/check?{query} HTTP/1.1\r\nHost: bench\r\n\r\n" for query in queries).encode())
    answers = b""
    while answers.count(b"\r\n\r\n") < len(queries):
        more = line.recv(1 << 20)
        if not more:
            raise BenchError("expected answers to checks, found a closed connection")
        answers += more


def loop_ms(node: Node) -> float:
    """The CPU time of the event loop. A busy machine lengthens it far less than the time on the clock."""
    return int(pathlib.Path(f"/proc/{node.pid()}/schedstat").read_text(encoding="ascii").split()[0]) / 1e6


def longest_wait_ms(node: Node, work: Callable[[], object]) -> float:
    """Sends a check every millisecond until `work` returns, from another process so that `work` cannot delay it."""
    ours, theirs = multiprocessing.Pipe()
    prober = multiprocessing.get_context("fork").Process(target=_probe, args=(node, theirs))
    prober.start()
    theirs.close()
    try:
        ours.recv()
        work()
        ours.send("stop")
        return float(ours.recv())
    except (EOFError, BrokenPipeError):
        raise BenchError("expected answers to all checks, found the error above") from None
    finally:
        prober.kill()
        prober.join()
        ours.close()


def _probe(node: Node, parent: Connection) -> None:
    die_with_parent()
    # The kernel updates the CPU time of a running thread only at its ticks, which are milliseconds apart. If the probe
    # shares the loop's core, the loop never runs while its time is read. With priority, it is read as soon as the
    # answer is there.
    core = {min(os.sched_getaffinity(0))}
    os.sched_setaffinity(node.pid(), core)
    os.sched_setaffinity(0, core)
    with contextlib.suppress(PermissionError):
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))

    longest_ms = 0.0
    with socket.create_connection((node.address, http_port), wait_s_max) as line:
        send_checks(line, [probe])  # the first check of a connection costs more
        parent.send("ready")
        while not parent.poll(pause_s):
            before_ms = loop_ms(node)
            send_checks(line, [probe])
            longest_ms = max(longest_ms, loop_ms(node) - before_ms)
    parent.send(longest_ms)
