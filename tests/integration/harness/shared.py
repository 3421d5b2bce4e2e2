"""Importing this prepares a test's process: it can import from `scripts/lib`, uses no proxy, and saves nothing in the user's home."""

import os
import pathlib
import sys
import tempfile

scripts = pathlib.Path(__file__).resolve().parents[3] / "scripts/lib"
if str(scripts) not in sys.path:
    sys.path.append(str(scripts))

# Tests talk only to their own servers, whose addresses the usual `no_proxy` does not list.
for name in [name for name in os.environ if name.lower() in ("http_proxy", "https_proxy", "all_proxy", "grpc_proxy")]:
    del os.environ[name]

# A node saves its counts there by default. The folder goes when the process ends.
states = tempfile.TemporaryDirectory(prefix="starling-states-", ignore_cleanup_errors=True)
os.environ["XDG_STATE_HOME"] = states.name
