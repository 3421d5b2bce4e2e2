"""One address for several nodes, like a Service of Kubernetes. One of them hangs, and a real node stands for the others."""

import contextlib
import select
import socket
import socketserver
import threading

from harness import HTTP_PORT


class _Connection(socketserver.BaseRequestHandler):
    def handle(self):
        with contextlib.suppress(OSError), socket.create_connection((self.server.node.address, HTTP_PORT)) as node:
            while True:
                side = select.select([node, self.request], [], [])[0][0]
                if not (data := side.recv(65536)):
                    return
                if side is node:
                    self.request.sendall(data)
                elif not self.server.hangs(data):
                    node.sendall(data)


class Service(socketserver.ThreadingTCPServer):
    """A request is never answered if `hangs(its bytes)` is true."""

    daemon_threads = allow_reuse_address = True
    request_queue_size = socket.SOMAXCONN

    def __init__(self, address, node, hangs):
        super().__init__((address, HTTP_PORT), _Connection)
        self.node, self.hangs = node, hangs
        threading.Thread(target=self.serve_forever, kwargs={"poll_interval": 0.05}, daemon=True).start()

    def close(self):
        self.shutdown()
        self.server_close()
