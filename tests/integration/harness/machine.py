"""A machine for tests of what the node finds around it: the marks of a container, the package's token, other users.

Its processes share the network of a `NetworkCase` with the test, and have a root folder of their own. So they find
neither the `/.dockerenv` nor the `/etc/starling` of the real machine.
"""

import os

from launch.node import ADMIN_PORT
from launch.waiting import wait_until
from launch.web import request

from .case import binary
from .container import Container
from .namespaces import NetworkCase

root_uid, node_uid, other_uid = 0, 61001, 61002
libraries = ("/usr", "/lib", "/lib64")  # for a binary that is not static


class MachineCase(NetworkCase):
    nodes_count = 1

    def setUp(self):
        super().setUp()
        self.root = self.directory / "root"
        self.root.mkdir()
        self.root.chmod(0o755)
        self._starts_count = 0

    def write(self, path, text, uid=root_uid):
        """Writes a file of the machine that only this user can read; returns `path`."""
        file = self.root / path.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.touch(mode=0o600)
        os.chown(file, uid, uid)
        file.write_text(text, encoding="utf-8")
        return path

    def start(self, *command, environment=None):
        """Starts a node as its own user, and waits until it is ready. The log's path is then in `log_path`."""
        self._starts_count += 1
        self.log_path = self.directory / f"{self._starts_count}-node.log"
        process = self._as(node_uid, environment).start(command, self.log_path)
        self.addCleanup(self.stop, process)
        wait_until("the node", lambda: process.poll() is not None or self._is_ready())
        self.assertIsNone(process.poll())
        return process

    def start_node(self, *flags, environment=None):
        return self.start("/opt/starling", "node", *flags, environment=environment)

    def stop(self, process):
        process.kill()
        process.wait()

    def command(self, *words, uid=root_uid):
        return self._as(uid).run("/opt/starling", *words)

    def log(self):
        return self.log_path.read_text(encoding="utf-8")

    def _is_ready(self):
        return request("127.0.0.1", ADMIN_PORT, "/readyz").status == 200

    def _as(self, uid, environment=None):
        mounts = {path: path for path in libraries if os.path.isdir(path)}
        mounts |= {"/opt/starling": binary(), "/opt/ratelimit": binary()}
        return Container(self.root, environment or {}, mounts, uid=uid, gid=uid)
