"""One address for some nodes, like a Service of Kubernetes. It passes everything on, and notes the renewals."""

import contextlib
import dataclasses
import itertools
import re
import selectors
import socket
import socketserver
import threading
import time

from harness import HTTP_PORT, patience


@dataclasses.dataclass
class Renewal:
    lease: str
    node: str  # its name
    time: float


class _Connection(socketserver.BaseRequestHandler):
    def handle(self):
        node, unfinished = next(self.server.nodes), b""
        with contextlib.suppress(OSError), socket.create_connection((node.address, HTTP_PORT)) as to_node:
            sides = selectors.PollSelector()  # select() takes no descriptor above 1023
            for side in (to_node, self.request):
                sides.register(side, selectors.EVENT_READ)
            while True:
                side = sides.select()[0][0].fileobj
                if not (data := side.recv(65536)):
                    return
                if side is to_node:
                    self.request.sendall(data)
                    continue
                *requests, unfinished = (unfinished + data).split(b"\r\n\r\n")
                to_node.sendall(data)
                self.server.note(node, requests)


class RenewalTap(socketserver.ThreadingTCPServer):
    """Each new connection leads to the next of the nodes."""

    daemon_threads = allow_reuse_address = True
    request_queue_size = socket.SOMAXCONN

    def __init__(self, address, nodes):
        super().__init__((address, HTTP_PORT), _Connection)
        self.address, self.nodes = address, itertools.cycle(nodes)
        self.renewals, self._grows = [], threading.Condition()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def note(self, node, requests):
        with self._grows:
            for request in requests:
                if found := re.match(rb"POST /v1/renew\?starling-lease=(\S+)", request):
                    self.renewals.append(Renewal(found[1].decode(), node.name, time.monotonic()))
            self._grows.notify_all()

    def wait(self, what, condition):
        """Until `condition(renewals)`, for the renewals that come after this call. Returns those."""
        with self._grows:
            first = len(self.renewals)
            is_met = self._grows.wait_for(lambda: condition(self.renewals[first:]), 40 * patience())
            assert is_met, f"expected {what}, found {self.renewals[first:]}"
            return self.renewals[first:]

    def wait_renewed_for(self, seconds):
        """Until a renewal comes after so much more time."""
        until = time.monotonic() + seconds
        return self.wait(f"renewals for {seconds} s", lambda renewals: renewals and renewals[-1].time > until)

    def close(self):
        self.shutdown()
        self.server_close()
