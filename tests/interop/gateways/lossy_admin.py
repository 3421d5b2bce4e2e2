"""An address before a real node's admin port, at which one request is lost."""

import contextlib
import http.client
import http.server
import threading

admin_port = 9090


class _Relay(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        is_lost = self.server.loses(self.requestline)
        if is_lost and not self.server.loses_only_answer:
            return
        with contextlib.closing(http.client.HTTPConnection(self.server.node.address, admin_port)) as connection:
            connection.request(self.command, self.path, body, dict(self.headers))
            answer = connection.getresponse()
            content = answer.read()
        if is_lost:
            return
        self.send_response_only(answer.status)
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    do_PUT = do_DELETE = do_GET


class LossyAdmin(http.server.HTTPServer):
    """Waits for requests that begin with `awaited`, in that order, and closes the connection of the last."""

    def __init__(self, address, node, awaited, loses_only_answer=False):
        super().__init__((address, admin_port), _Relay)
        self.address, self.node, self.get, self._awaited = address, node, node.get, list(awaited)
        self.loses_only_answer = loses_only_answer
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def loses(self, line):
        if not self._awaited or not line.startswith(self._awaited[0]):
            return False
        self._awaited.pop(0)
        return not self._awaited

    def close(self):
        self.shutdown()
        self.server_close()
