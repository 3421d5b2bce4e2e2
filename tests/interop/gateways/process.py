"""A proxy's process: started in the foreground, its output in a log that a failed test shows, ended with the test."""

import os
import pathlib
import shutil
import subprocess

from harness import binary, skip
from launch import process
from launch.gateways import Gateways
from launch.waiting import patience

end_deadline_s = 10.0
tree = pathlib.Path(__file__).resolve().parents[3]
build = pathlib.Path(binary()).resolve().parent.parent.parent
installed = Gateways(build)
lua_modules = installed.lua_modules
more_folders = ("/usr/local/sbin", *map(str, tree.glob("build*/interop/bin")))


def program(name):
    """Its path; None if it is not installed. $STARLING_HAPROXY, $STARLING_TRAEFIK and so on name another one."""
    name = os.environ.get(f"STARLING_{name.upper()}") or name
    return installed.program(name) or shutil.which(name, path=os.pathsep.join(more_folders))


def need(theme, *programs):
    """The paths of these programs. Without one of them the test file ends as skipped."""
    found = [program(each) for each in programs]
    missing = [each for each, where in zip(programs, found) if where is None]
    if missing:
        skip(f"expected {' and '.join(missing)}, found none; run scripts/interop --install --only {theme}")
    return found


def first_line_of(*command):
    """What a program says first, on stdout or stderr."""
    said = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=20 * patience(), check=False)
    return (said.stdout + said.stderr).strip().partition("\n")[0]


class Process(process.Process):
    def __init__(self, command, log_path, environment=None):
        super().__init__("the proxy", command, log_path, environment={**os.environ, **(environment or {})})
        self.start()

    def check_running(self):
        assert self.running(), f"expected the proxy to run, it ended with {self.poll()}:\n{self.log()}"

    def close(self):
        process.stop_all([self], end_deadline_s * patience())
