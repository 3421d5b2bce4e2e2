"""Requests at the same moment."""

import concurrent.futures
import threading


def together(ask, clients):
    """Calls `ask` with each client, in threads that start together; returns the results."""
    start = threading.Barrier(len(clients))

    def run(client):
        start.wait()
        return ask(client)

    with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
        return list(pool.map(run, clients))
