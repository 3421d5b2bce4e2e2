"""`scripts/bench rivals`: one node beside envoyproxy/ratelimit with Redis, Gubernator and throttlecrab, by gRPC.

The rivals must be in PATH. For one that is missing, the command that installs it is named.
"""

import argparse
import contextlib
import pathlib
import shutil
import subprocess
from collections.abc import Callable
from typing import Any, NamedTuple

from bench.figures import figure, page_row, table
from bench.frontends import rate_limit_request
from bench.nodes import network
from bench.processes import BenchError, Load, Server, h2load
from bench.tls import framed, method, shapes

programs = (("taskset", "util-linux"), ("h2load", "nghttp2-client"), ("redis-server", "redis-server"))
installs = {"service_cmd": "go install github.com/envoyproxy/ratelimit/src/service_cmd@v1.4.1-0.20260122083618-3fb702589d36",
            "gubernator": "go install github.com/gubernator-io/gubernator/v2/cmd/gubernator@v2.21.0",
            "throttlecrab-server": "apt-get install protobuf-compiler && cargo install --locked throttlecrab-server@0.4.40"}
limit, port, steady_rate = 1_000_000_000, 8081, 5000
says_allowed = b"\x08\x01"  # the only beginning of an answer that tests/load knows


class Contender(NamedTuple):
    commands: dict[int, list[object]]  # by the port that each opens
    method: str
    request: bytes
    allowed: bytes = says_allowed  # in an answer that allows


def check() -> None:
    for program, command in installs.items():
        if not shutil.which(program):
            raise BenchError(f"expected {program} in PATH, found none; {command}")


def _varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + _varint(number >> 7)


def _message(*fields: int | bytes) -> bytes:
    """Protobuf, with field numbers from 1 on."""
    return b"".join(_varint(number << 3) + _varint(value) if isinstance(value, int) else _varint(number << 3 | 2) + _varint(len(value)) + value
                    for number, value in enumerate(fields, 1))


def write_rules(folder: pathlib.Path, per_hour: int, admission: str = "default") -> None:
    config = folder / "ratelimit/config"
    config.mkdir(parents=True, exist_ok=True)
    (config / "bench.yaml").write_text(f"domain: bench\ndescriptors: [{{key: principal, rate_limit: {{unit: hour, requests_per_unit: {per_hour}}}}}]")
    option = "" if admission == "default" else f"admission: {admission}, "
    (folder / "rules.yaml").write_text(f'domain: bench\nrules: [{{name: all, match: {{principal: "*"}}, {option}'
                                       f'limits: [{{requests: {per_hour}, per: 1h}}]}}]')


def redis(folder: pathlib.Path, host: str) -> list[object]:
    return ["redis-server", "--bind", host, "--protected-mode", "no", "--save", "", "--dir", folder]


def ratelimit(folder: pathlib.Path, host: str, redis_host: str) -> list[object]:
    return ["env", f"RUNTIME_ROOT={folder}", "RUNTIME_SUBDIRECTORY=ratelimit", "RUNTIME_WATCH_ROOT=false", "USE_STATSD=false",
            "DISABLE_STATS=true", "LOG_LEVEL=error", "REDIS_SOCKET_TYPE=tcp", f"REDIS_URL={redis_host}:6379", "REDIS_PIPELINE_WINDOW=150us",
            f"HOST={host}", f"GRPC_HOST={host}", f"DEBUG_HOST={host}", "service_cmd"]


def _contenders(binary: pathlib.Path, folder: pathlib.Path, host: str) -> dict[str, Contender]:
    write_rules(folder, limit)
    node = [binary, "node", "--bind", host, "--config", folder / "rules.yaml"]
    bucket = folder / "bucket.yaml"
    bucket.write_text((folder / "rules.yaml").read_text().replace("per: 1h", f"per: 1h, burst: {limit}"))
    request = rate_limit_request("caller-0000")
    return {
        "node": Contender({port: [*node, "--headers", "none"]}, method, request),
        "with headers": Contender({port: node}, method, request),
        "bucket": Contender({port: [*node[:-1], bucket, "--headers", "none"]}, method, request),
        "ratelimit + Redis": Contender({6379: redis(folder, host), port: ratelimit(folder, host, host)}, method, request),
        "Gubernator": Contender({
            port: ["env", f"GUBER_GRPC_ADDRESS={host}:{port}", f"GUBER_ADVERTISE_ADDRESS={host}:{port}", f"GUBER_HTTP_ADDRESS={host}:8080",
                   *(f"GUBER_MEMBERLIST_{name}={host}:7946" for name in ("ADDRESS", "BIND_ADDRESS", "KNOWN_NODES")),
                   "GUBER_PEER_DISCOVERY_TYPE=member-list", "OTEL_TRACES_EXPORTER=none", "GUBER_LOG_LEVEL=error", "gubernator"]},
            "/pb.gubernator.V1/GetRateLimits", _message(_message(b"all", b"caller-0000", 1, limit, 3_600_000)),
            allowed=b"\x10" + _varint(limit) + b"\x18"),  # the limit, and that something remains
        "throttlecrab": Contender({port: ["throttlecrab-server", "--grpc", "--grpc-host", host, "--grpc-port", port, "--log-level", "warn"]},
                                  "/throttlecrab.RateLimiter/Throttle", _message(b"caller-0000", limit, limit, 3600, 1))}


def _round(contender: Contender, host: str, folder: pathlib.Path, load: Load, seconds: float) -> dict[str, float]:
    body, message = folder / "body", folder / "message"
    body.write_bytes(framed(contender.request))
    message.write_bytes(contender.request)
    with contextlib.ExitStack() as running:
        for opens, command in contender.commands.items():
            running.callback(Server(command, 0, (host, opens), folder / f"{opens}.log").stop)
        h2load(1, 10, (host, port), seconds / 4, contender.method, body)  # warms up
        found = {f"{connections} x {streams}": h2load(1, connections, (host, port), seconds, contender.method, body, streams)["rate"]
                 for connections, streams in shapes}
        # h2load counts an error of gRPC as a success.
        answer = subprocess.run(["nghttp", "-t", "10", "-d", body, "-H", "content-type: application/grpc", "-H", "te: trailers",
                                 f"http://{host}:{port}{contender.method}"], capture_output=True, check=False).stdout
        if contender.allowed not in answer:
            raise BenchError(f"expected an answer of {contender.method} that allows, found {answer!r}")
        if contender.allowed == says_allowed:
            found["p99"] = load("grpc", (host, port), message, seconds, rate=steady_rate, path=contender.method)["p99_us"]
    return found


def measure(options: argparse.Namespace, folder: pathlib.Path, progress: Callable[[str], None]) -> dict[str, Any]:
    rounds, seconds = (1, 0.4) if options.quick else (5, 1.5)
    host = f"{network(1)}.1"
    contenders = _contenders(options.build_dir / "src/app/starling", folder, host)
    load = Load(options.build_dir / "tests/load/starling-load", 1, 50)
    raw: dict[str, Any] = {name: [] for name in contenders}
    for number in range(rounds):
        for name, contender in contenders.items():
            progress(f"rivals: round {number + 1} of {rounds}, {name}")
            raw[name].append(_round(contender, host, folder, load, seconds))
    return raw


def summarize(raw: dict[str, Any]) -> dict[str, Any]:
    rows = [(f"{connections} x {streams}", f"gRPC, {connections} x {streams}", "/s", {"ratio_at_least": 2}) for connections, streams in shapes]
    rows.append(("p99", f"p99 at {steady_rate:,}/s", "us", {"ratio_at_most": 1}))
    figures = [figure(what, unit, [each[key] for each in raw["node"]], other=name, other_values=[each[key] for each in rounds],
                      **({} if name == "with headers" else goal))
               for key, what, unit, goal in rows for name, rounds in raw.items() if name not in ("node", "bucket") and key in rounds[0]]
    figures.append(figure("token bucket, 10 x 10", "/s", [each["10 x 10"] for each in raw["bucket"]], other="throttlecrab",
                          other_values=[each["10 x 10"] for each in raw["throttlecrab"]], ratio_at_least=2))
    titles = {"gRPC, 50 x 1": "gRPC checks, 50 connections",
              "gRPC, 10 x 10": "gRPC checks, 10 connections with 10 streams each",
              "token bucket, 10 x 10": "the same under a token bucket",
              f"p99 at {steady_rate:,}/s": f"p99 of a gRPC check at {steady_rate:,}/s"}
    shown = [page_row(title, *(made for made in figures if made["what"] == what and made["other"] != "with headers"))
             for what, title in titles.items()]
    return {"figures": figures, "rows": shown, "text": table(figures) + """
Connections x streams of h2load, which has one core; the server, with its Redis, has the other. One caller, always allowed. The node has
`--headers none`, because the rivals send no headers either; "with headers" is its default. envoyproxy/ratelimit is that of January 2026 with
a pipeline window of 150 us, Gubernator is 2.21, throttlecrab 0.4.40. The client for p99 (open loop) cannot read Gubernator's answers.
The token bucket has the same rate and burst as throttlecrab, which is a GCRA; the other rows have a fixed window.
To wake another process costs more on a virtual machine, so the distance to Redis is smaller on bare metal.
"""}
