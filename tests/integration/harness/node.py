"""A node of `scripts/lib/launch`, with the questions that only tests ask it."""

import contextlib
import signal
import tempfile
import threading
import time
from urllib.parse import urlencode

import launch.node
from launch.node import HTTP_PORT
from launch.waiting import wait_until
from launch.web import Session

from .exposition import Page
from .shared import states


class Node(launch.node.Node):
    def start(self, **how):
        """Each run gets an empty default state directory, so that a restarted node has its counts from its peers. A test of files
        names `state_dir`, or an XDG_STATE_HOME of its own."""
        environment = self._how["environment"]
        if environment.get("XDG_STATE_HOME") == states.name:
            how.setdefault("environment", environment | {"XDG_STATE_HOME": tempfile.mkdtemp(dir=states.name)})
        return super().start(**how)

    def get(self, target, port=None):
        """An answer from /metrics is never older than this call.

        The node caches that page for a moment. The page counts the turns of the event loop, and each request takes a turn. So a
        page that differs from the first answer was made after it.
        """
        ask = super().get
        first = ask(target, port)
        if target != "/metrics" or first.status != 200:
            return first

        def newer():
            answer = ask(target, port)
            return answer.body != first.body and answer

        return wait_until(f"a fresh page of metrics from {self.name}", newer)

    @contextlib.contextmanager
    def slowed(self):
        """Meanwhile the node runs for only a thirtieth of the time, so that its long jobs are long on a fast machine too."""
        has_ended = threading.Event()

        def interrupt():
            while not has_ended.is_set():
                self.pause()
                has_ended.wait(0.03)
                self.resume()
                time.sleep(0.001)

        interrupter = threading.Thread(target=interrupt)
        interrupter.start()
        try:
            yield
        finally:
            has_ended.set()
            interrupter.join()

    def terminate(self):
        """A graceful stop; returns the exit code."""
        self.signal(signal.SIGTERM)
        return self.wait_exit()

    def wait_log(self, words="listening admin-port"):
        """Until the log, whose thread may lag behind what the node does, has `words`; returns it. By default: all of the start."""
        wait_until(f"{words!r} in the log of {self.name}", lambda: words in self.log())
        return self.log()

    def advice(self):
        """The items of its status, without the note that every node gives on a kernel with a small `net.core.rmem_max`."""
        return [item for item in self.status()["advice_items"] if item["code"] != "receive_buffer"]

    def check(self, **entries):
        return self.get("/v1/check?" + urlencode(entries), HTTP_PORT)

    def session(self):
        return Session(self.address, HTTP_PORT)

    def hit(self, count, **entries):
        """`count` admitted requests over one connection."""
        with self.session() as session:
            for number in range(count):
                answer = session.check(**entries)
                assert answer.status == 200, f"hit {number + 1} of {count} on {self.name}: expected 200, found {answer}"

    def process_status(self):
        """Linux's view of the process: /proc/<pid>/status as a dict."""
        with open(f"/proc/{self._process.pid}/status", encoding="ascii") as lines:
            return {name: value.strip() for name, _, value in (line.partition(":") for line in lines)}

    def metrics(self):
        """The page of metrics, read strictly."""
        answer = self.get("/metrics")
        assert answer.status == 200, f"{self.name} /metrics: expected 200, found {answer}"
        return Page(answer.body.decode("utf-8"))

    def view(self, **entries):
        """(the node's own origin, origin -> hits) of the one counter these entries lead to, read at one moment."""
        answer = self._json("/v1/counters?" + urlencode(entries))
        counters = answer["counters"]
        assert len(counters) <= 1, f"expected at most one counter on {self.name}, found {counters}"
        return answer["origin"], {part["origin"]: part["hits"] for counter in counters for part in counter["components"]}

    def components(self, **entries):
        """origin -> hits of the one counter these entries lead to; empty before the first hit."""
        return self.view(**entries)[1]

    def total(self, **entries):
        counters = self.counters(**entries)
        assert len(counters) <= 1, f"expected at most one counter on {self.name}, found {counters}"
        return counters[0]["total"] if counters else 0

    def origin(self):
        return self.status()["node"]["origin"]

    def setting(self, name):
        """(value as text, source)"""
        found = [each for each in self.status()["settings"] if each["name"] == name]
        assert len(found) == 1, f"expected one setting {name} on {self.name}, found {found}"
        return str(found[0]["value"]), found[0]["source"]

    def states(self):
        """name -> state of every peer that has told its name"""
        return {peer["name"]: peer["state"] for peer in self.peers()}

    def wait_live(self):
        wait_until(f"{self.name} to answer /livez", lambda: self.get("/livez").status == 200)
        return self
