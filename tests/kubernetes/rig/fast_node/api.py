"""The stand-in's client of the API server."""

import http.client
import json
import pathlib
import ssl
import time
from collections.abc import Iterator
from typing import Any

from .. import control_plane

Object = dict[str, Any]


def now() -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())


class Server:
    def __init__(self, folder: pathlib.Path) -> None:
        self._tls = ssl.create_default_context(cafile=folder / "cert")
        self._token = (folder / "tokens").read_text(encoding="ascii").split(",")[0]

    def call(self, method: str, path: str, body: Object | None = None) -> Object:
        """Returns nothing if the object is gone, or is another one of that name by now."""
        with self._request(method, path, body) as answer:
            if answer.status in (404, 409):
                return {}
            if answer.status >= 300:
                raise OSError(f"{method} {path}: {answer.status} {answer.read().decode()}")
            return dict(json.load(answer))

    def watch(self, path: str, query: str = "") -> Iterator[tuple[str, Object]]:
        """What exists, then every change. When the server ends the watch, it begins again with what exists."""
        while True:
            with self._request("GET", f"{path}?watch=1&resourceVersion=0&{query}", None) as answer:
                for event in map(json.loads, answer if answer.status == 200 else []):
                    if event["type"] != "ERROR":
                        yield event["type"], event["object"]
            time.sleep(1)

    def _request(self, method: str, path: str, body: Object | None) -> http.client.HTTPResponse:
        connection = http.client.HTTPSConnection(control_plane.address, control_plane.port, context=self._tls)
        kind = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
        connection.request(method, path, json.dumps(body) if body else None,
                           {"Authorization": f"Bearer {self._token}", "Content-Type": kind, "Connection": "close"})
        return connection.getresponse()
