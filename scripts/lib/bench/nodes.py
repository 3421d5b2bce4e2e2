"""Starts real nodes for a benchmark, each on its own address in 127.0.0.0/8. They find each other by a list of addresses."""

import contextlib
import http.client
import os
import pathlib
import re
import time

import launch.node
from bench.processes import BenchError
from launch.process import last_lines
from launch.web import Session
from loadtest.cluster import LoadtestError, free_network

admin_port, http_port = 9090, 8080
answer_s_max = 20.0
_sample = re.compile(r"^([a-zA-Z_:][\w:]*)(\{.*\})? (\S+)$")


def network(count):
    """Returns a prefix 127.A.B on which the ports of `count` nodes are free."""
    try:
        return free_network(count)
    except LoadtestError as problem:
        raise BenchError(str(problem)) from None


class Node(launch.node.Node):
    """One node process. It starts at once; `wait` waits for a state."""

    def __init__(self, binary, address, folder, neighborhood="", config=None, under=(), **settings):
        usual = {"cluster": "bench", "log_level": "warn", "neighborhood_host": neighborhood, "config": config}
        super().__init__(binary, address, address, pathlib.Path(folder) / f"{address}.log", {},
                         {name: value for name, value in usual.items() if value} | settings, under=under)
        self.start()

    def get(self, target, port=admin_port):
        """Waits longer than a test does, because a benchmark may keep every core busy."""
        with Session(self.address, port, answer_s_max) as session:
            return session.request(target)

    def metrics(self):
        """Returns {name or name{labels}: value} from /metrics."""
        found = (_sample.match(line) for line in self.get("/metrics").body.decode().splitlines())
        return {each[1] + (each[2] or ""): float(each[3]) for each in found if each}

    def alive_count(self):
        """Number of live nodes that this node sees, including itself."""
        return int(self.metrics()["starling_nodes"])

    def wait(self, what, condition, within_s):
        """Waits until `condition(self)` holds. If the node ends or the time is over, raises an error with the last lines of
        its log."""
        ends = time.monotonic() + within_s
        while True:
            if not self.running():
                raise BenchError(f"expected the node at {self.address} to run, it ended with {self.poll()}: {self._said()}")
            with contextlib.suppress(OSError, http.client.HTTPException):
                if condition(self):
                    return
            if time.monotonic() > ends:
                raise BenchError(f"expected {what} of the node at {self.address} within {within_s:g} s, it did not come: {self._said()}")
            time.sleep(0.02)

    def resident_bytes(self):
        fields = pathlib.Path(f"/proc/{self.pid()}/statm").read_text(encoding="ascii").split()
        return int(fields[1]) * os.sysconf("SC_PAGE_SIZE")

    def _said(self):
        return " / ".join(last_lines(self.log_path, 3)) or "it said nothing"


class Nodes:
    """Starts `count` nodes that list each other's addresses; all are stopped at the end of the `with` block."""

    def __init__(self, binary, folder, count, config=None, **settings):
        prefix = network(count + 1)  # one more, for the node that joins later
        self._addresses = [f"{prefix}.{number}" for number in range(1, count + 2)]
        self._make = lambda address, **more: Node(binary, address, folder, ",".join(self._addresses), config, **settings, **more)
        self._count = count
        self.spare_address = self._addresses[count]
        self.all = []

    def __enter__(self):
        try:
            self.all += [self._make(address) for address in self._addresses[:self._count]]
            for node in self.all:
                node.wait("readiness", Node.ready, 60 + self._count)
            for node in self.all:
                node.wait("the sight of all others", lambda each: each.alive_count() == self._count, 60 + self._count)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for node in self.all:  # killed, because their counts are not needed and a graceful stop takes time
            node.kill()

    def join(self, **settings):
        """Starts one more node, at the address that the others expect."""
        self.all.append(self._make(self.spare_address, **settings))
        return self.all[-1]
