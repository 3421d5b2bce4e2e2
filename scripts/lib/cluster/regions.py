"""Real nodes in regions: each in a network namespace, with a delay between the regions. The limit is 1,000 a second."""

import contextlib
import json
import pathlib
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from functools import partial

from chaos.links import Links
from cluster.network import Network
from launch import programs
from launch.admin_token import AdminToken
from launch.node import Node
from launch.waiting import wait_until

regions = ((1, 2, 3), (4, 5, 6), (7, 8, 9))
hosts = [host for region in regions for host in region]
limit = 1000
weights: dict[str, Callable[[int], float]] = {
    "even": lambda _: 1, "zipf": lambda host: 1 / host, "one-node": lambda host: int(host == 1), "one-region": lambda host: int(host in regions[0])}
Windows = list[dict[str, int]]  # offered, allowed, denied


@contextlib.contextmanager
def running(binary: pathlib.Path, delay_ms: float, admission: str) -> Iterator[Callable[[float, str, int], Windows]]:
    """Yields a function that offers (load, spread, windows) for a new caller."""
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="starling-regions-")))
        network = stack.enter_context(contextlib.closing(Network(len(hosts))))
        links = stack.enter_context(contextlib.closing(Links(hosts, 1, sealed=False)))
        network.partition(*regions)  # the bridge carries only what stays in a region
        links.set([{"delay_ms": delay_ms, "jitter_ms": 0, "late_percent": 0, "twice_percent": 0, "damaged_percent": 0}], [],
                  lambda a, b: any(a in region and b in region for region in regions))
        (folder / "rules.yaml").write_text(
            f'rules: [{{name: each, match: {{principal: "*"}}, admission: {admission}, limits: [{{requests: {limit}, per: 1s}}]}}]')
        settings = {"config": folder / "rules.yaml", "neighborhood_host": ",".join(map(network.host, hosts))}
        token = AdminToken(folder)
        nodes = [Node(str(binary), network.host(host), f"n{host}", folder / f"{host}.log", {}, settings, token=token,
                      before_exec=partial(network.enter, host)) for host in hosts]
        for node in nodes:
            stack.callback(node.start().close)
        for node in nodes:
            node.wait_ready()
        wait_until("all nodes to see each other", lambda: all(node.status()["cluster_size"] == len(hosts) for node in nodes))
        offer = partial(_offer, programs.generator(binary.parent.parent.parent), folder / "request", network)
        offer(0.1, "even", 2)  # meanwhile the nodes measure their distances
        yield offer


def _offer(generator: str, request: pathlib.Path, network: Network, load: float, spread: str, windows: int) -> Windows:
    start = int(time.time() + 1.2)
    request.write_text(f"GET /v1/check?explain=1&principal={start}-0000 HTTP/1.1\r\nHost: regions\r\n\r\n")
    command = [generator, "--protocol", "http", "--request", request, "--callers", 1, "--connections", 8, "--at", start, "--window-s", 1,
               "--rule", "each", "--phase", f"{windows + 1}:{load * limit:g}"]
    for host in hosts:
        command += ["--target", f"{network.host(host)}:8080={weights[spread](host):f}"]
    report = json.loads(subprocess.check_output([str(word) for word in command]))
    return [each for each in report["windows"] if start < each["window"] <= start + windows]  # the first one warms up, as in the simulator
