"""`scripts/bench latency`: the time from a decision on one node until another node has the count, by real UDP on loopback.

tests/bench/count_delay sends a request for a new caller to node A and polls node B until it has the count. It measures this
without other load, and while tests/load sends requests of callers near their limits to both nodes.
"""

import json
import subprocess

from bench.figures import between, figure, quantile, table
from bench.nodes import Nodes
from bench.processes import BenchError
from launch.process import die_with_parent

limit = 4             # limit of each new caller: so low that with two nodes each hit is sent at once
peek_pause_us = 50
run_s_max = 300.0     # limit for count_delay, which needs about 10 s for a thousand samples and has its own timeout for a node that hangs
load_callers, load_limit = 1000, 100
# By default, the first check of such a caller waits for a claim, which is no part of the delay of gossip.
rules = f"""domain: bench
admission: optimistic
rules:
  - name: delay
    match: {{principal: "delay-*"}}
    limits: [{{requests: {limit}, per: 1h}}]
  - name: load
    match: {{principal: "load-*"}}
    limits: [{{requests: {load_limit}, per: 1s}}]
"""
request = "GET /v1/check?principal=load-0000 HTTP/1.1\r\nHost: load\r\n\r\n"


def measure(options, folder, progress):
    samples, rounds, rate = (50, 1, 500) if options.quick else (1000, 5, 5000)
    config, ask = folder / "rules.yaml", folder / "load.request"
    config.write_text(rules, encoding="ascii")
    ask.write_bytes(request.encode())
    raw = {"rate": rate, "idle": [], "loaded": []}
    with Nodes(options.build_dir / "src/app/starling", folder, 2, config) as nodes:
        a, b = nodes.all
        probe = [options.build_dir / "tests/bench/count_delay", a.address, b.address, peek_pause_us, samples, limit]
        _run(probe[:4] + [20, limit])  # warm up, not counted
        for number in range(rounds):
            progress(f"latency: round {number + 1} of {rounds}, idle")
            raw["idle"].append(_run(probe))
            progress(f"latency: round {number + 1} of {rounds}, loaded")
            load = [options.build_dir / "tests/load/starling-load", "--protocol", "http", "--request", ask, "--callers", load_callers,
                    "--zipf", "1.0", "--connections", 10, "--rate", rate, "--seconds", 600]
            for node in (a, b):
                load += ["--target", f"{node.address}:8080"]
            with subprocess.Popen([str(word) for word in load], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                                  preexec_fn=die_with_parent) as process:  # noqa: PLW1509  a system call, which takes no lock
                try:
                    raw["loaded"].append(_run(probe))
                    if process.poll() is not None:
                        raise BenchError(f"expected load until it is stopped, it ended: {process.stderr.read().decode().strip()[-300:]}")
                finally:
                    process.kill()
    return raw


def _run(command):
    try:
        result = subprocess.run([str(word) for word in command], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False,
                                preexec_fn=die_with_parent, timeout=run_s_max)
    except subprocess.TimeoutExpired:
        raise BenchError(f"expected count_delay to end within {run_s_max:g} s, it did not; does a node hang?") from None
    if result.returncode != 0:
        raise BenchError(f"expected count_delay to exit 0, found {result.returncode}: {result.stderr.strip()[-300:]}")
    return json.loads(result.stdout)


def summarize(raw):
    for name in ("idle", "loaded"):
        for each in raw[name]:
            if not each["samples"]:
                raise BenchError(f"expected counts to come to B within 2 s, nodes {name}, found all {each['lost']} samples of a round lost")

    def of(rounds, key, share):
        return [quantile([sample[key] for sample in each["samples"]], share) / 1000 for each in rounds]

    figures = []
    for name, what in (("idle", "nodes idle"), ("loaded", f"nodes at {raw['rate']:,} requests/s")):
        rounds = raw[name]
        goals = (1.5, 3.0) if name == "idle" else (None, None)
        figures += [figure(f"decision on A to count on B, {what}, p50", "ms", of(rounds, "most_us", 0.5), at_most=goals[0],
                           other="A's own answer", other_values=of(rounds, "answer_us", 0.5)),
                    figure(f"decision on A to count on B, {what}, p99", "ms", of(rounds, "most_us", 0.99), at_most=goals[1],
                           other="A's own answer", other_values=of(rounds, "answer_us", 0.99))]
    everything = [sample for name in ("idle", "loaded") for each in raw[name] for sample in each["samples"]]
    lost = sum(each["lost"] for name in ("idle", "loaded") for each in raw[name])
    rows = [["p99 until an idle peer has a count, on loopback", between(figures[1], "ms"), ""]]
    return {"figures": figures, "rows": rows, "text": table(figures) + f"""
Two optimistic nodes, and a client that asks A for a caller nobody knows and then looks at B, {peek_pause_us} us after each answer, until the hit is there:
{len(everything):,} samples, {lost} of them not there within 2 s. The time is from before A is asked to after B's answer, so it has A's HTTP, B's
HTTP and the wait between two looks in it: {quantile([each['peek_us'] for each in everything], 0.5):.0f} us in the median \
({quantile([each['peek_us'] for each in everything], 0.99):,.0f} us at the 99th percentile) lie between the beginning of the last look that
saw nothing and the end of the one that saw it. From A's answer to the last look that saw nothing, which is surely too short: \
{quantile([each['least_us'] for each in everything], 0.5) / 1000:.2f} ms in the median, \
{quantile([each['least_us'] for each in everything], 0.99) / 1000:.2f} ms at the 99th percentile.
"""}
