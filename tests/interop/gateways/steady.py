"""Clients that go on asking while a test reloads a gateway or stops a node."""

import collections
import threading

from harness import wait_until

requests_max = 50_000  # of each client


class SteadyClients:
    """Use it in `with`. `connect` returns a Client; each request has a connection of its own."""

    def __init__(self, connect, key, count=6):
        self._connect, self._key = connect, key
        self._results = []
        self._stop = threading.Event()
        self._threads = [threading.Thread(target=self._ask) for _ in range(count)]

    def _ask(self):
        for _ in range(requests_max):
            if self._stop.is_set():
                return
            try:
                with self._connect() as client:
                    self._results.append(client.get(key=self._key).status)
            except OSError:
                self._results.append("no answer")

    def wait_more(self):
        wanted = len(self._results) + 50
        wait_until("more requests", lambda: len(self._results) >= wanted)

    def results(self):
        return collections.Counter(self._results)

    def __enter__(self):
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self._stop.set()
        for thread in self._threads:
            thread.join()
