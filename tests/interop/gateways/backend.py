"""What the proxies protect: answers every request with what it got, so that a test sees what came through.

/socket, /stream and /crash are a WebSocket, a stream of events, and a request that gets no answer.
A request with X-Hold is answered only after `end_stream`. X-Want-Tokens comes back as X-Tokens. What is posted to /spans is kept.
/redirect/NAME answers with X-Want-Target in the header NAME. /session is a login service, and does not count as a request.
"""

import http.server
import json
import socket
import threading


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    timeout = 60

    def _body(self):
        if self.headers.get("Transfer-Encoding", "").lower() != "chunked":
            return self.rfile.read(int(self.headers.get("Content-Length", "0")))
        body = b""
        while size := int(self.rfile.readline().split(b";")[0], 16):
            body += self.rfile.read(size)
            self.rfile.readline()
        self.rfile.readline()
        return body

    def _answer(self):
        body = self._body()
        if self.path.startswith("/session"):
            self._check_session()
            return
        with self.server.lock:
            self.server.requests_count += 1
            self.server.arrived.append(self.headers.items())
            if self.path == "/spans":
                self.server.spans += body
        if "X-Hold" in self.headers:
            self.server.stream_ends.acquire(timeout=self.timeout)
        {"/socket": self._socket, "/stream": self._stream, "/crash": self._crash}.get(self.path, lambda: self._tell(body))()

    def _check_session(self):
        self.send_response(200 if "session=1" in self.headers.get("Cookie", "") else 401)
        self.send_header("Remote-User", "ann")
        self.send_header("Content-Length", "0")
        self.end_headers()

    def _socket(self):
        """After the handshake a proxy only copies bytes, so a line does for a frame."""
        self.wfile.write(b"HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                         b"Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n")
        self.wfile.write(self.rfile.readline().upper())
        self.close_connection = True

    def _stream(self):
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nX-Accel-Buffering: no\r\n"
                         b"Transfer-Encoding: chunked\r\n\r\n9\r\ndata: 1\n\n\r\n")
        self.server.stream_ends.acquire(timeout=self.timeout)
        self.wfile.write(b"9\r\ndata: 2\n\n\r\n0\r\n\r\n")

    def _crash(self):
        self.server.crashes_count += 1
        self.close_connection = True

    def _tell(self, body):
        told = json.dumps({"method": self.command, "target": self.path, "headers": dict(self.headers),
                           "body_bytes": len(body), "service": self.server.server_address[0]}).encode()
        self.send_response(302 if self.path == "/redirect/Location" else int(self.headers.get("X-Want-Status", "200")))
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(told)))
        if "X-Want-Tokens" in self.headers:
            self.send_header("X-Tokens", self.headers["X-Want-Tokens"])
        if self.path.startswith("/redirect/"):
            self.send_header(self.path.removeprefix("/redirect/"), self.headers["X-Want-Target"])
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(told)

    do_GET = do_HEAD = do_POST = do_PUT = do_DELETE = do_OPTIONS = do_PROPFIND = do_FOO = do_post = _answer

    def log_message(self, *_):
        pass


class _Server(http.server.ThreadingHTTPServer):
    daemon_threads = True

    def handle_error(self, *_):
        """A proxy that drops a connection is no news."""

    request_queue_size = socket.SOMAXCONN


class Backend:
    def __init__(self, address, port):
        self._server = _Server((address, port), _Handler)
        self._server.lock = threading.Lock()
        self._server.requests_count = self._server.crashes_count = 0
        self.arrived = self._server.arrived = []  # the headers of each request
        self.spans = self._server.spans = bytearray()
        self._server.stream_ends = threading.Semaphore(0)
        threading.Thread(target=self._server.serve_forever, kwargs={"poll_interval": 0.05}, daemon=True).start()

    def requests_count(self):
        with self._server.lock:
            return self._server.requests_count

    def crashes_count(self):
        return self._server.crashes_count

    def end_stream(self):
        self._server.stream_ends.release()

    def close(self):
        self._server.shutdown()
        self._server.server_close()
