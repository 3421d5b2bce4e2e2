"""A node that lists the cluster, but has no key and is listed by nobody. Nothing that it does may arrive.

It does what the checks of a round would find: its hits are in no client's count, learning mode lets too many requests
pass, and its override denies callers who are far below their limit.
"""

import subprocess

from chaos.rules import kinds, limit, principal
from chaos.site import Site
from launch.node import HTTP_PORT, Node
from launch.waiting import wait_until

host = 240
command_s_max = 20.0


def start(site: Site, binary: str) -> Node:
    """Call it only in the main thread, like `Site.start`."""
    rules = site.directory / "stranger.yaml"
    rules.write_text(site.rules_text(site.slots[0], limit), encoding="utf-8")
    listed = ",".join(site.network.host(slot.host) for slot in site.slots)
    node = Node(
        binary,
        site.network.host(host),
        "stranger",
        site.directory / "stranger.log",
        {},
        {"config": rules, "cluster": "chaos", "neighborhood_host": listed, "max_counters": 1000},
        token=site.token,
        before_exec=lambda: site.network.enter(host),
    )
    node.start()
    return node


def meddle(site: Site, binary: str, node: Node) -> None:
    wait_until("the stranger to run", lambda: node.get("/livez").status == 200)
    for kind in kinds:
        answer = node.get(f"/v1/check?kind={kind.name}&principal={principal(kind, 0)}&hits={limit}", HTTP_PORT)
        assert answer.status in (200, 429), f"expected the stranger to decide, found {answer}"
    for words in (["override", "set", "--rule", "below", "--limit", "1/4s"], ["learning", "on", "--rule", "over"]):
        command = [binary, *words, "--server", node.address, "--token-file", str(site.token.path)]
        done = subprocess.run(command, capture_output=True, text=True, timeout=command_s_max, check=False)
        assert done.returncode == 0, f"expected the stranger to take `{' '.join(words)}`, found: {done.stderr}"
