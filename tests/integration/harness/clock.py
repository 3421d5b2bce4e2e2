"""A wall clock that a test sets, so that days pass at once. Nodes read it through libfaketime."""

import glob
import os
import time

from .case import binary


class FakeClock:
    def __init__(self, case):
        """Skips the test if nodes cannot have such a clock here."""
        libraries = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        if not libraries or case.is_sanitized():
            case.skipTest("needs libfaketime, and no sanitizer")
        self._case, self._library = case, libraries[0]

    def set(self, moment):
        os.replace(self._case.rules(f"{moment - time.time():+.0f}", "clock.new"), self._case.directory / "clock")

    def node_settings(self):
        """Arguments of `ClusterCase.node`. The usual binary is static, and would not load the library."""
        dynamic = binary().replace("src/app/starling", "tests/integration/starling-dynamic")
        return {
            "program": os.environ.get("STARLING_DYNAMIC", dynamic),
            "environment": {
                "LD_PRELOAD": self._library,
                "FAKETIME_TIMESTAMP_FILE": str(self._case.directory / "clock"),
                "FAKETIME_NO_CACHE": "1",
                "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            },
        }

    def clean_up_after(self, nodes):
        """libfaketime removes its shared memory only if a node ends in order."""
        for node in nodes:
            self._case.addCleanup(_remove_shared_memory, node.pid())


def _remove_shared_memory(pid):
    for path in glob.glob(f"/dev/shm/*faketime_*_{pid}"):
        os.remove(path)
