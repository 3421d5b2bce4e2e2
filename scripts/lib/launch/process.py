"""Starts child processes that end with the process that started them, even if that one is killed."""

import asyncio
import contextlib
import ctypes
import os
import shutil
import signal
import subprocess
import time
from collections.abc import Callable, Iterable
from typing import Any

from launch.waiting import patience

Path = str | os.PathLike[str]
exit_deadline_s = 20.0
_system_path = os.pathsep.join([os.environ.get("PATH", ""), "/usr/sbin", "/sbin"])
_libc = ctypes.CDLL(None, use_errno=True)
_pr_set_pdeathsig = 1
_sys_pidfd_open = 434  # on every architecture
_clone_newns = 0x00020000
_ms_bind, _ms_rec, _ms_private = 4096, 16384, 1 << 18


def find(program: str) -> str | None:
    """The path of a program, also searched in the folders that only root has in PATH; or None."""
    return shutil.which(program, path=_system_path)


def die_with_parent() -> None:
    """Call this in the child before exec. The kernel then kills the child when the thread that started it ends, even by
    SIGKILL."""
    _libc.prctl(_pr_set_pdeathsig, signal.SIGKILL)


def see_file(path: str, instead_of: str) -> None:
    """Call this in the child before exec: it and its children then read `path` instead of the file `instead_of`. Other
    processes are not affected."""
    if _libc.unshare(_clone_newns) != 0:
        raise OSError(ctypes.get_errno(), "unshare")
    for source, target, flags in (("none", "/", _ms_rec | _ms_private), (path, instead_of, _ms_bind)):
        if _libc.mount(source.encode(), target.encode(), None, flags, None) != 0:
            raise OSError(ctypes.get_errno(), f"mount {target}")


def spawn(command: Iterable[object], log_path: Path, environment: dict[str, str] | None = None,
          before_exec: Callable[[], None] | None = None, outlives: bool = False, **more: Any) -> subprocess.Popen:
    """Starts `command` and appends its output to `log_path`. Ctrl-C at the terminal does not reach it. One that `outlives`
    its parent is the caller's to stop."""
    def prepare() -> None:
        if not outlives:
            die_with_parent()
        if before_exec is not None:
            before_exec()

    with open(log_path, "ab") as log:
        usual: dict[str, Any] = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log, "start_new_session": True}
        return subprocess.Popen([str(part) for part in command], env=environment, **usual | more,
                                preexec_fn=prepare)  # noqa: PLW1509  Popen has no other way to prctl or into a namespace


def open_pidfd(pid: int) -> int:
    """As os.pidfd_open, which a Python lacks that was built with old kernel headers, such as conda-forge's."""
    descriptor = _libc.syscall(_sys_pidfd_open, pid, 0)
    if descriptor < 0:
        raise OSError(ctypes.get_errno(), "pidfd_open")
    return descriptor


async def exited(process: subprocess.Popen) -> int:
    """Waits until the process has ended; returns its exit code, or minus the number of the signal."""
    if process.poll() is None:
        descriptor = open_pidfd(process.pid)
        loop, ended = asyncio.get_running_loop(), asyncio.Event()
        loop.add_reader(descriptor, ended.set)
        try:
            await ended.wait()
        finally:
            loop.remove_reader(descriptor)
            os.close(descriptor)
    return process.wait()


def last_lines(path: Path, count: int = 15) -> list[str]:
    try:
        with open(path, encoding="utf-8", errors="replace") as log:
            return log.read().splitlines()[-count:]
    except OSError:
        return []


class Process:
    """A server with a log, which can be started again. `how`: more arguments of `spawn`. Unless they say otherwise it stays in the
    caller's session, because Linux may share the processors by sessions, which would change what is measured."""

    def __init__(self, name: str, command: list[object], log_path: Path, **how: Any) -> None:
        self.name, self.log_path = name, log_path
        self._command, self._how = command, {"start_new_session": False, **how}
        self._process: Any = None

    def start(self, **how: Any) -> Process:
        assert not self.running(), f"{self.name} runs already"
        self._process = spawn(self._command, self.log_path, **self._how | how)
        return self

    def poll(self) -> int | None:
        return self._process.poll()

    def running(self) -> bool:
        return self._process is not None and self.poll() is None

    def pid(self) -> int:
        return self._process.pid

    def cpu_s(self) -> float:
        """CPU time since its start, of all threads, including those that have ended."""
        return time.clock_gettime(~self.pid() << 3 | 2)  # clock_getcpuclockid(3), CPUCLOCK_SCHED

    def log(self) -> str:
        with open(self.log_path, encoding="utf-8", errors="replace") as log:
            return log.read()

    def signal(self, number: int) -> None:
        self._process.send_signal(number)

    def pause(self) -> None:
        """The process stands still, as in a long garbage collection or on a frozen machine."""
        self.signal(signal.SIGSTOP)

    def resume(self) -> None:
        self.signal(signal.SIGCONT)

    def kill(self) -> None:
        """A crash: nothing is said to anybody."""
        self.signal(signal.SIGKILL)
        self._process.wait()

    def ends_within(self, seconds: float) -> bool:
        with contextlib.suppress(subprocess.TimeoutExpired):
            self._process.wait(seconds)
        return not self.running()

    def wait_exit(self) -> int:
        if not self.ends_within(exit_deadline_s * patience()):
            raise AssertionError(f"expected {self.name} to end within {exit_deadline_s * patience():g} s, it runs on")
        return self._process.returncode

    def close(self) -> None:
        if self.running():
            self.kill()


def stop_all(processes: Iterable[Process], within_s: float) -> None:
    """SIGTERM for all at once, so that they drain side by side; SIGKILL for each that takes too long."""
    running = [each for each in processes if each.running()]
    for each in running:
        each.signal(signal.SIGTERM)
    for each in running:
        if not each.ends_within(within_s):
            each.kill()
