"""Finds the nginx and HAProxy that scripts/lib/unpack-gateways has put into a build folder, or else those of the machine."""

import os
import pathlib

from launch.process import find


class Gateways:
    def __init__(self, build: pathlib.Path) -> None:
        self._unpacked = build / "gateways"
        root = self._unpacked if self._unpacked.is_dir() else pathlib.Path("/")
        self.nginx_sources = root / "usr/share/nginx/src"
        self.lua_modules = tuple(root / "usr/lib/nginx/modules" / name for name in ("ndk_http_module.so", "ngx_http_lua_module.so"))

    def program(self, name: str) -> str | None:
        path = self._unpacked / "bin" / name
        return str(path) if os.access(path, os.X_OK) else find(name)
