"""`scripts/bench tls`: what TLS costs a request by gRPC, beside nghttp2's own server."""

import argparse
import contextlib
import pathlib
import subprocess
from collections.abc import Callable
from typing import Any

from bench.figures import figure, page_row, table
from bench.frontends import rate_limit_request
from bench.nodes import network
from bench.processes import Server, h2load

programs = (("taskset", "util-linux"), ("h2load", "nghttp2-client"), ("nghttpd", "nghttp2-server"), ("openssl", "openssl"))
method = "/envoy.service.ratelimit.v3.RateLimitService/ShouldRateLimit"
shapes = ((50, 1), (10, 10))  # connections, streams of each
schemes = {"http": "without TLS", "https": "with TLS"}


def framed(message: bytes) -> bytes:
    return b"\0" + len(message).to_bytes(4, "big") + message


def _commands(binary: pathlib.Path, folder: pathlib.Path, address: str, scheme: str) -> dict[str, list[object]]:
    pem, has_tls = folder / "both.pem", scheme == "https"
    return {"node": [binary, "node", "--bind", address, "--config", folder / "rules.yaml", "--headers", "none",
                     *(["--tls-cert-file", pem] if has_tls else [])],
            "nghttpd": ["/usr/sbin/nghttpd", "-a", address, "-d", folder, "--trailer", "grpc-status: 0", 8081,
                        *([pem, pem] if has_tls else ["--no-tls"])]}


def measure(options: argparse.Namespace, folder: pathlib.Path, progress: Callable[[str], None]) -> dict[str, Any]:
    rounds, seconds = (1, 0.3) if options.quick else (5, 2.0)
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=bench", "-keyout", folder / "both.pem",
                    "-out", folder / "both.pem"], check=True, capture_output=True)
    (folder / "rules.yaml").write_text('domain: bench\nrules: [{name: all, match: {principal: "*"}, limits: [{requests: 1000000000, per: 1m}]}]')
    (folder / "request").write_bytes(framed(rate_limit_request("alice")))
    answer = folder / method[1:]
    answer.parent.mkdir()
    answer.write_bytes(framed(bytes(32)))
    listens = (f"{network(1)}.1", 8081)
    raw: dict[str, Any] = {}
    for number in range(rounds):
        progress(f"tls: round {number + 1} of {rounds}")
        for scheme in schemes:
            for name, command in _commands(options.build_dir / "src/app/starling", folder, listens[0], scheme).items():
                with contextlib.ExitStack() as running:
                    server = Server(command, 0, listens, folder / "log")
                    running.callback(server.stop)
                    for connections, streams in shapes:
                        before = server.cpu_s()
                        found = h2load(1, connections, listens, seconds, method, folder / "request", streams, scheme)
                        cpu_us = 1e6 * (server.cpu_s() - before) / found["requests"]
                        raw.setdefault(f"{name} {scheme} {streams}", []).append({"rate": found["rate"], "cpu_us": cpu_us})
    return raw


def summarize(raw: dict[str, Any]) -> dict[str, Any]:
    figures = [figure(f"gRPC {words}, {connections} x {streams}: {what}", unit, [each[key] for each in raw[f"node {scheme} {streams}"]],
                      other="nghttpd", other_values=[each[key] for each in raw[f"nghttpd {scheme} {streams}"]])
               for key, what, unit in (("rate", "requests", "/s"), ("cpu_us", "CPU a request", "us"))
               for connections, streams in shapes for scheme, words in schemes.items()]
    named = {made["what"]: made for made in figures}
    rows = [page_row("CPU for a gRPC check", named["gRPC without TLS, 50 x 1: CPU a request"]),
            page_row("the same with TLS", named["gRPC with TLS, 50 x 1: CPU a request"])]
    return {"figures": figures, "rows": rows, "text": table(figures) + """
Connections x streams of h2load, which has one core; the server has the other. TLS 1.3 with an RSA key of 2,048 bits, handshakes included.
The node decides each request and has `--headers none`, as under Envoy Gateway. nghttpd sends a file of the same size and a trailer.
"""}
