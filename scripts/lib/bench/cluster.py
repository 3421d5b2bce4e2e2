"""`scripts/bench cluster`: what a whole cluster spends on a request, beside as many envoyproxy/ratelimit with one Redis.

With --rate 400, only the cheapest case and those with reports are measured, without the three plain nodes. That load leaves the
machine idle in part. The rival must be in PATH, as for `scripts/bench rivals`.
"""

import argparse
import contextlib
import functools
import json
import pathlib
import re
import subprocess
import time
from collections.abc import Callable, Sequence
from statistics import median
from typing import Any, NamedTuple

from bench import logins, rivals, strict
from bench.figures import amount, between, figure, grid, spread, table
from bench.frontends import rate_limit_request
from bench.nodes import Node, network
from bench.processes import BenchError, run_client
from bench.tls import method
from launch.process import Process

programs = (*strict.programs, ("ss", "iproute2"))
check = strict.check
rate_default, rate_low, callers_count = 1000, 400, 1_000_000
seconds_default = 4.0
udp_header_bytes, tcp_header_bytes = 28, 52  # with IPv4, and with TCP's timestamps
Totals = dict[str, float]


class Callers(NamedTuple):
    prefix: str  # of their names, which selects the rule
    rule: dict[str, Any]
    are_new: bool = False  # otherwise Zipf


class Size(NamedTuple):
    nodes_count: int
    gateways_per_node: int = 1


class Cost(NamedTuple):
    title: str
    unit: str


costs = {"cpu": Cost("CPU", "us"), "packets": Cost("packets", ""), "bytes": Cost("bytes", "B")}
cluster_sizes = {"3": Size(3), "10": Size(10), "30": Size(30), "3 shared": Size(3, gateways_per_node=10)}
baseline = "the baseline"
baseline_version = "0.12.0"  # for which the goals are set; its default is `optimistic`, and its claims ask all peers
baseline_sizes = ("3", "10", "30")


def _per_minute(requests: int, **more: object) -> dict[str, Any]:
    return {"limits": [{"requests": requests, "per": "1m"}], **more}


def _bucket(**more: object) -> dict[str, Any]:
    return {"limits": [{"requests": 10, "per": "1s", "burst": 20}], **more}


zipf, new, zipf_strict, bucket, login = "Zipf, 60/1m", "all new, 5/1m", "Zipf, 100/1m, strict", "Zipf, 10/1s, burst 20", "Zipf, logins"
daily, at_once, new_strict = "Zipf, 100/1m and 5000/day", "Zipf, `at_once: 10`", f"{new}, strict"
zipf_optimistic, new_optimistic, bucket_optimistic = (f"{case}, optimistic" for case in (zipf, new, bucket))
# Cheap cases come first, because the last counts of a case are sent during the next one.
cases = {zipf: Callers("zipf", _per_minute(60)),
         zipf_optimistic: Callers("optimistic-zipf", _per_minute(60, admission="optimistic")),
         new: Callers("new", _per_minute(5), are_new=True),
         new_optimistic: Callers("optimistic-new", _per_minute(5, admission="optimistic"), are_new=True),
         zipf_strict: Callers("hundred", _per_minute(100, admission="strict")),
         bucket: Callers("bucket", _bucket()),
         bucket_optimistic: Callers("optimistic-bucket", _bucket(admission="optimistic")),
         daily: Callers("daily", {"limits": [{"requests": 100, "per": "1m"}, {"requests": 5000, "per": "day"}]}),
         new_strict: Callers("strict", _per_minute(5, admission="strict"), are_new=True),
         login: Callers("login", _per_minute(5, count_statuses=[401, 403], ban=["5m", "1h", "1d"])),
         at_once: Callers("calls", {"at_once": 10, "lease": "1m"})}
reported_cases = (login, at_once)
strict_cases = (zipf_strict, new_strict, login)
optimistic_cases = (zipf_optimistic, new_optimistic, bucket_optimistic)
default_cases = tuple(case for case in cases if case not in strict_cases + optimistic_cases)
rival_cases = (zipf, new)  # it has only fixed windows, and asks Redis once whatever the limit
low_rate_cases, low_rate_sizes = (zipf, *reported_cases), ("10", "30", "3 shared")

# What an exact default may cost beside `optimistic`: factors of the CPU time and of a bucket's packets, and the round trip to the home.
cpu_price, flood_cpu_price, bucket_packets_price, round_trip_packets = 2, 2.5, 3, 2
# By the size, the case and the cost. Ratios are to the rival.
goals: dict[tuple[str, str, str], dict[str, float]] = {
    ("3", zipf, "cpu"): {"ratio_at_most": 0.25}, ("10", zipf, "cpu"): {"ratio_at_most": 0.4}, ("30", zipf, "cpu"): {"ratio_at_most": 0.6},
    ("30", zipf_strict, "cpu"): {"ratio_at_most": 1}, ("30", bucket, "cpu"): {"ratio_at_most": 1.1 * cpu_price},
    ("30", new, "packets"): {"at_most": 4 + round_trip_packets}, ("30", daily, "cpu"): {"ratio_at_most": 1 * cpu_price}}
# The highest ratios to the baseline. Strict rules pay no price, and homes must save where claims are most frequent.
baseline_goals: dict[tuple[str, str, str], float] = {
    **{(size, case, "cpu"): 1 if case in strict_cases else flood_cpu_price if callers.are_new else cpu_price
       for size in baseline_sizes for case, callers in cases.items() if case not in optimistic_cases},
    ("30", new_strict, "cpu"): 0.6, ("10", login, "cpu"): 0.8, ("30", bucket, "packets"): bucket_packets_price}


def label(rate: int) -> str:
    return "cluster" if rate == rate_default else f"cluster --rate {rate}"


def _cases_at(rate: int) -> Sequence[str]:
    return low_rate_cases if rate == rate_low else list(cases)


def _write_rules(folder: pathlib.Path) -> None:
    rules = [{"name": each.prefix, "match": {"principal": f"{each.prefix}*"}, **each.rule} for each in cases.values()]
    (folder / "rules.yaml").write_text(json.dumps({"domain": "bench", "rules": rules}))
    descriptors = [{"key": "principal", "value": f"{cases[name].prefix}*",
                    "rate_limit": {"unit": "minute", "requests_per_unit": cases[name].rule["limits"][0]["requests"]}} for name in rival_cases]
    (folder / "ratelimit/config").mkdir(parents=True)
    (folder / "ratelimit/config/bench.yaml").write_text(json.dumps({"domain": "bench", "descriptors": descriptors}))


class Cluster(NamedTuple):
    processes: Sequence[Process]
    traffic: Callable[[], Totals]  # between its processes, since their start

    def cpu_us(self) -> float:
        return 1e6 * sum(each.cpu_s() for each in self.processes)

    def memory_mib(self) -> float:
        """Without the code, which processes on one machine share."""
        statuses = "".join(pathlib.Path(f"/proc/{each.pid()}/status").read_text(encoding="utf-8") for each in self.processes)
        return sum(map(int, re.findall(r"RssAnon:\s+(\d+)", statuses))) / 1024


def _gossip(nodes: list[Node]) -> Totals:
    samples = [sample for node in nodes for sample in node.metrics().items()]
    sent = [(name, value) for name, value in samples if 'direction="sent"' in name]
    packets = [(name, value) for name, value in sent if name.startswith("starling_gossip_packets_total")]
    payload = sum(value for name, value in sent if name.startswith("starling_gossip_bytes_total"))
    return {"packets": sum(value for name, value in packets if '"heartbeat"' not in name),
            "bytes": payload + udp_header_bytes * sum(value for _, value in packets),
            "unconfirmed": sum(value for name, value in samples if name.startswith("starling_unconfirmed_total"))}


def _redis_traffic(host: str) -> Totals:
    sockets = subprocess.run(["ss", "-tinH", "src", f"{host}:6379"], capture_output=True, text=True, check=True).stdout
    packets = sum(map(int, re.findall(r"\bsegs_(?:in|out):(\d+)", sockets)))
    return {"packets": packets, "bytes": sum(map(int, re.findall(r"\bbytes_(?:sent|received):(\d+)", sockets))) + tcp_header_bytes * packets}


def _start_nodes(hosts: list[str], build: pathlib.Path, folder: pathlib.Path, running: contextlib.ExitStack) -> Cluster:
    nodes = strict.start_nodes(hosts, build, folder, running)
    return Cluster(nodes, lambda: _gossip(nodes))


def _load(callers: Callers, run: str, hosts: list[str], build: pathlib.Path, folder: pathlib.Path, seconds: float, *, rate: int) -> float:
    """Returns the number of answered requests. `run` makes the callers new ones. `hosts` has the node of each gateway."""
    if any(callers == cases[name] for name in reported_cases):
        return logins.send(hosts, callers.prefix + run, callers_count=callers_count, rate=rate, seconds=seconds)
    message = folder / "message"
    message.write_bytes(rate_limit_request(f"{callers.prefix}{run}-000000"))
    targets = [word for host in hosts for word in ("--target", f"{host}:{rivals.port}")]
    result = json.loads(run_client([build / "tests/load/starling-load", "--protocol", "grpc", "--path", method, "--request", message, *targets,
                                    "--connections", 4, "--seconds", seconds, "--rate", rate, "--callers", callers_count,
                                    *([] if callers.are_new else ["--zipf", 1])], 1))
    if result["failed"] or not result["requests"]:
        raise BenchError(f"expected answers that allow or deny, found {result['failed']} others among {result['requests']}")
    return float(result["requests"])


def _spent(cluster: Cluster, work: Callable[[], float]) -> Totals:
    """For each unit of the work. Asking for the traffic costs CPU, so that is read outside."""
    before = cluster.traffic()
    cpu_before = cluster.cpu_us()
    units = work()
    cpu_us = cluster.cpu_us() - cpu_before
    return {"cpu": cpu_us / units, "units": units} | {key: (value - before[key]) / units for key, value in cluster.traffic().items()}


def _rest(seconds: float) -> float:
    time.sleep(seconds)
    return seconds


def _round(who: str, size: Size, build: pathlib.Path, folder: pathlib.Path, seconds: float, *, rate: int) -> dict[str, Totals]:
    prefix = network(size.nodes_count)
    hosts = [f"{prefix}.{number}" for number in range(1, size.nodes_count + 1)]
    asked = hosts * size.gateways_per_node
    with contextlib.ExitStack() as running:
        cluster = (Cluster(strict.start_rival(hosts, folder, running), lambda: _redis_traffic(hosts[0])) if who == strict.rival
                   else _start_nodes(hosts, build, folder, running))
        _load(cases[zipf], "warm", asked, build, folder, seconds / 4, rate=rate)
        _rest(min(seconds, 1))
        found = {} if rate == rate_low else {"idle": _spent(cluster, lambda: _rest(seconds / 2))}
        for name in _cases_at(rate):
            callers = cases[name]
            if who == strict.rival and name not in rival_cases:
                found[name] = found[new if callers.are_new else zipf]
                continue
            found[name] = _spent(cluster, functools.partial(_load, callers, "", asked, build, folder, seconds, rate=rate))
            found[name]["rate"] = found[name]["units"] / seconds
        return found | {"end": {"memory": cluster.memory_mib()}}


def measure(options: argparse.Namespace, folder: pathlib.Path, progress: Callable[[str], None]) -> dict[str, Any]:
    all_names = low_rate_sizes if options.rate == rate_low else tuple(cluster_sizes)
    rounds, seconds, names = (1, 0.4, ("3",)) if options.quick else (3, options.seconds, all_names)
    _write_rules(folder)
    sizes: dict[str, Any] = {name: {} for name in names}
    for number in range(rounds):
        for name in names:
            builds = {strict.rival: options.build_dir, "nodes": options.build_dir}
            if options.baseline and name in baseline_sizes:
                builds[baseline] = options.baseline
            for who, build in builds.items():
                progress(f"cluster: round {number + 1} of {rounds}, {name} x {who}")
                sizes[name].setdefault(who, []).append(_round(who, cluster_sizes[name], build, folder, seconds, rate=options.rate))
    return {"seconds": seconds, "rate": options.rate, "sizes": sizes}


def _grid(title: str, counts: Sequence[str], rows: list[list[str]]) -> str:
    return grid([title, *(f"{count} nodes" for count in counts)], rows)


def _beside_baseline(sizes: dict[str, Any]) -> list[dict[str, Any]]:
    def values(size: str, who: str, case: str, key: str) -> list[float]:
        return [each[case][key] for each in sizes[size][who]]

    return [figure(f"{size} nodes, {case}: {costs[key].title} beside {baseline}", costs[key].unit, values(size, "nodes", case, key),
                   other=baseline, other_values=values(size, baseline, case, key), ratio_at_most=most)
            for (size, case, key), most in baseline_goals.items() if baseline in sizes.get(size, {})]


def _unconfirmed_table(sizes: dict[str, Any]) -> str:
    """Nodes that wait for a core stop confirming, and then look cheaper than they are."""
    rows = [[case, *(between(spread([100 * each[case]["unconfirmed"] for each in results["nodes"]])) for results in sizes.values())]
            for case in default_cases]
    return _grid("passed unconfirmed, % of the checks", list(sizes), rows)


def _traffic_table(sizes: dict[str, Any]) -> str:
    """Only medians, because the traffic varies little between rounds."""
    def row(title: str, who: str, case: str) -> list[str]:
        return [title, *("; ".join(amount(median(each[case][key] for each in results[who])) for key in ("packets", "bytes"))
                         for results in sizes.values())]

    rows = [*(row(case, "nodes", case) for case in cases), row(f"{strict.rival}, Zipf", strict.rival, zipf)]
    return _grid("packets; bytes", list(sizes), rows)


def _compared(results: dict[str, Any], case: str, key: str) -> Any:
    ours, theirs = ([each[case][key] for each in results[who]] for who in ("nodes", strict.rival))
    return figure(case, "", ours, other=strict.rival, other_values=theirs)


def _cpu_table(sizes: dict[str, Any], shown: Sequence[str]) -> str:
    """A row of ratios for each case. The rival's time in the first case gives the scale."""
    rows = [[case, *(between(_compared(results, case, "cpu")["ratio"]) for results in sizes.values())] for case in shown]
    scale = [between(_compared(results, zipf, "cpu")["of_other"], "us") for results in sizes.values()]
    return _grid("callers and rule", list(sizes), [*rows, [f"{strict.rival}, Zipf, per check", *scale]])


def _upkeep_table(sizes: dict[str, Any]) -> str:
    def row(title: str, case: str, key: str, scale: float) -> list[str]:
        return [title, *("; ".join(amount(scale * median(each[case][key] for each in results[who])) for who in ("nodes", strict.rival))
                         for results in sizes.values())]

    rows = [row("CPU without checks, % of a core", "idle", "cpu", 1e-4), row("memory, MiB", "end", "memory", 1)]
    return _grid(f"Starling; {strict.rival}", list(sizes), rows)


def summarize(raw: dict[str, Any]) -> dict[str, Any]:
    sizes, rate = raw["sizes"], raw.get("rate", rate_default)
    tables = {label(rate): _cpu_table(sizes, _cases_at(rate))}
    if rate == rate_low:
        return {"figures": [], "tables": tables, "text": f"{tables[label(rate)]}\nCPU time, as a multiple of the rival's.\n"}
    tables |= {"cluster, traffic": _traffic_table(sizes), "cluster, upkeep": _upkeep_table(sizes)}
    rows = [(case, key, f"{case}: {title}", unit) for case in cases for key, (title, unit) in costs.items()]
    rows += [("idle", "cpu", "idle: CPU", "us/s"), ("end", "memory", "memory", "MiB")]
    figures = [figure(f"{count} nodes, {title}", unit, [each[case][key] for each in results["nodes"]], other=strict.rival,
                      other_values=[each[case][key] for each in results[strict.rival]], **goals.get((count, case, key), {}))
               for count, results in sizes.items() for case, key, title, unit in rows]
    figures += [figure(f"{count} nodes, idle: bytes", "B/s", [each["idle"]["bytes"] for each in results["nodes"]]) for count, results in sizes.items()]
    figures += _beside_baseline(sizes)
    least = min(each[case]["rate"] for results in sizes.values() for rounds in results.values() for each in rounds for case in cases)
    traffic = tuple(f"{case}: {key}" for case in cases for key in ("packets", "bytes"))
    shown = [each for each in figures if each["met"] is not None or not each["what"].endswith(traffic)]
    return {"figures": figures, "tables": tables, "text": table(shown) + f"""
{_traffic_table(sizes)}
{_unconfirmed_table(sizes)}
Sums of all processes, for one request. They share the machine, and get {rate:,} gRPC requests a second in all; the slowest run answered
{least:,.0f}. Zipf is over a million callers. CPU and bytes include heartbeats, and packets do not. Bytes include the headers of IP and UDP or
TCP. The client's own traffic is left out. Memory is what the processes hold after all cases, without their code.

A case lasts {raw["seconds"]:g} s. The rival has only fixed windows, so its 60/1m stands beside all Zipf cases, also beside two limits.
Each node has one gateway with 4 connections. The 3 shared nodes have 30 such gateways in all, and so have the rival's 3 instances.
Logins have 5/1m with `count_statuses` and `ban`, and come by HTTP. Each is reported after {logins.login_s:g} s, and {100 * logins.failing_share:g} % fail.
Calls under `at_once` are sent and reported in the same way. Logins are strict. Other rules have the default admission, unless they name another.
"""}
