"""Finds out which ports other programs have taken."""

import socket
from collections.abc import Iterable


def is_free(address: str, port: int) -> bool:
    """For TCP and UDP alike."""
    with socket.socket() as stream, socket.socket(type=socket.SOCK_DGRAM) as datagrams:
        stream.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            stream.bind((address, port))
            stream.listen()
            datagrams.bind((address, port))
        except OSError:
            return False
    return True


def free_port(addresses: Iterable[str], usual: int) -> int:
    """The usual port if it is free on all addresses, else one that ends in the same digits: 18080 or 28080 for 8080."""
    wanted, candidates = list(addresses), range(usual, 65536, 10_000)
    for port in candidates:
        if all(is_free(address, port) for address in wanted):
            return port
    raise OSError(f"expected a free port among {', '.join(map(str, candidates))} on {', '.join(wanted)}, found none; "
                  "see who has them with 'ss -lntup'")
