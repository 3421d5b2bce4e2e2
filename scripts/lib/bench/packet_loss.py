"""Drops gossip, in the network namespace of the caller. Nodes gossip by UDP, so checks and questions lose nothing.

Use it only within `cluster.network.own_loopback`.
"""

from cluster.network import run

programs = (("ip", "iproute2"), ("nft", "nftables"))


def lose_share(percent: int) -> None:
    _drop(f"numgen random mod 100 < {percent}")


def lose_all_to(address: str) -> None:
    _drop(f"ip daddr {address}")


def heal() -> None:
    run("nft", "delete table ip loss")


def _drop(condition: str) -> None:
    chain = f"type filter hook input priority 0; meta l4proto udp {condition} drop;"
    run("nft", "-f", "-", text=f"table ip loss {{ chain input {{ {chain} }}; }}\n")
