"""A part of `scripts/bench gateways`: what it costs a gateway to read the usage from a model's stream.

This process is both the model's server and the client. It sends an event only when the last one has arrived, so that the gateway gets
each by itself, as from a real model. The reference is a GET through the same gateway, whose answer is not read.
"""

import json
import socket
from collections.abc import Callable

from bench.figures import between, spread
from bench.gateway_ways import Way
from bench.nodes import Node
from bench.processes import BenchError, Server

rule = '{name: models, match: {principal: "model*"}, limits: [{tokens: 1000000000, per: 366d}], expected_cost: 1}'
_event = b"data: %s\n\n" % json.dumps({
    "id": "chatcmpl-xWPSLEM2QAFlJR8eS5FvHPFn0qHr3HmD", "object": "chat.completion.chunk", "created": 1798000000, "model": "model-x",
    "system_fingerprint": "fp_3c585b3", "choices": [{"index": 0, "delta": {"content": " word"}, "finish_reason": None}],
}, separators=(",", ":")).encode()
_wait_s = 30


def _read_until(link: socket.socket, end: bytes) -> None:
    seen = b""
    while end not in seen:
        more = link.recv(65536)
        if not more:
            raise BenchError(f"expected {end!r} from the gateway, found {seen[:200]!r}")
        seen += more


def _stream_us(gateway: Server, listener: socket.socket, method: str, key: str, events_count: int) -> float:
    with socket.create_connection(gateway.listens, _wait_s) as client:
        client.sendall(f"{method} / HTTP/1.1\r\nHost: a\r\nX-Api-Key: {key}\r\nContent-Length: 0\r\n\r\n".encode())
        with listener.accept()[0] as server:
            server.settimeout(_wait_s)
            server.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            _read_until(server, b"\r\n\r\n")
            server.sendall(b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\nConnection: close\r\n\r\n")
            before_s = gateway.cpu_s()
            for _ in range(events_count):
                server.sendall(b"%x\r\n%s\r\n" % (len(_event), _event))
                _read_until(client, b"}\n\n")
            spent_s: float = gateway.cpu_s() - before_s
            server.sendall(b"0\r\n\r\n")
            _read_until(client, b"0\r\n\r\n")
    return 1e6 * spent_s / events_count


def measure(ways: list[Way], node: Node, rounds: int, events_count: int, progress: Callable[[str], None]) -> dict[str, dict[str, list[float]]]:
    raw: dict[str, dict[str, list[float]]] = {}
    with socket.create_server((node.address, 9000)) as listener:
        listener.settimeout(_wait_s)
        for number, way in enumerate(ways):
            progress(f"gateways: events through {way.gateway}")
            key, found = f"model-{number}", raw.setdefault(way.gateway, {"GET": [], "POST": []})
            gateway = Server(way.command, 0, (node.address, 8000), f"{node.log_path}.gateway")
            try:
                for _ in range(rounds):
                    for method, values in found.items():
                        values.append(_stream_us(gateway, listener, method, key, events_count))
                node.wait(f"a token for each event through {way.gateway}",
                          lambda each, key=key: sum(one["used"] for one in each.counters(principal=key)) >= rounds * events_count, _wait_s)
            finally:
                gateway.stop()
    return raw


def text(raw: dict[str, dict[str, list[float]]]) -> str:
    rows = "".join(f"| {gateway} | {between(spread(found['GET']))} | "
                   f"{between(spread([read - plain for read, plain in zip(found['POST'], found['GET'], strict=True)]))} |\n"
                   for gateway, found in raw.items())
    return f"""| stream of a language model through | CPU an event that is not read, us | added by reading its usage, us |
|---|---|---|
{rows}
An event has {len(_event)} bytes and one token, and arrives by itself.
"""
