"""A proxy's process: started in the foreground, its output in a log that a failed test shows, ended with the test."""

import os
import pathlib
import shutil
import subprocess

from harness import skip
from launch.process import die_with_parent
from launch.waiting import patience

end_deadline_s = 10.0
tree = pathlib.Path(__file__).resolve().parents[3]
more_folders = ("/usr/sbin", "/usr/local/sbin", *map(str, tree.glob("build*/interop/bin")))


def program(name):
    """Its path; None if it is not installed. $STARLING_HAPROXY, $STARLING_TRAEFIK and so on name another one."""
    name = os.environ.get(f"STARLING_{name.upper()}") or name
    return shutil.which(name, path=os.pathsep.join((os.environ.get("PATH", ""), *more_folders)))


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


class Process:
    def __init__(self, command, log_path, environment=None):
        self.log_path = log_path
        with open(log_path, "ab") as log:
            self._process = subprocess.Popen([str(part) for part in command], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                             env={**os.environ, **(environment or {})}, preexec_fn=die_with_parent)

    def check_running(self):
        assert self._process.poll() is None, f"expected the proxy to run, it ended with {self._process.poll()}:\n{self.log()}"

    def log(self):
        with open(self.log_path, encoding="utf-8", errors="replace") as log:
            return log.read()

    def signal(self, number):
        self._process.send_signal(number)

    def kill(self):
        """A crash."""
        self._process.kill()
        self._process.wait()

    def close(self):
        self._process.terminate()
        try:
            self._process.wait(end_deadline_s * patience())
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
