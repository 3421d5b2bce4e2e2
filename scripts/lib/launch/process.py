"""Starts child processes that end with the process that started them, even if that one is killed."""

import asyncio
import ctypes
import os
import shutil
import signal
import subprocess

_system_path = os.pathsep.join([os.environ.get("PATH", ""), "/usr/sbin", "/sbin"])
_libc = ctypes.CDLL(None, use_errno=True)
_pr_set_pdeathsig = 1
_clone_newns = 0x00020000
_ms_bind, _ms_rec, _ms_private = 4096, 16384, 1 << 18


def find(program):
    """The path of a program, also searched in the folders that only root has in PATH; or None."""
    return shutil.which(program, path=_system_path)


def die_with_parent():
    """Call this in the child before exec. The kernel then kills the child when the thread that started it ends, even by
    SIGKILL."""
    _libc.prctl(_pr_set_pdeathsig, signal.SIGKILL)


def see_file(path, instead_of):
    """Call this in the child before exec: it and its children then read `path` instead of the file `instead_of`. Other
    processes are not affected."""
    if _libc.unshare(_clone_newns) != 0:
        raise OSError(ctypes.get_errno(), "unshare")
    for source, target, flags in (("none", "/", _ms_rec | _ms_private), (path, instead_of, _ms_bind)):
        if _libc.mount(source.encode(), target.encode(), None, flags, None) != 0:
            raise OSError(ctypes.get_errno(), f"mount {target}")


def spawn(command, log_path, environment=None, before_exec=None, **more):
    """Starts `command` and appends its output to `log_path`. Ctrl-C at the terminal does not reach it."""
    def prepare():
        die_with_parent()
        if before_exec is not None:
            before_exec()

    with open(log_path, "ab") as log:
        return subprocess.Popen([str(part) for part in command], env=environment, preexec_fn=prepare, start_new_session=True,
                                **{"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log, **more})


async def exited(process):
    """Waits until the process has ended; returns its exit code, or minus the number of the signal."""
    if process.poll() is None:
        descriptor = os.pidfd_open(process.pid)
        loop, ended = asyncio.get_running_loop(), asyncio.Event()
        loop.add_reader(descriptor, ended.set)
        try:
            await ended.wait()
        finally:
            loop.remove_reader(descriptor)
            os.close(descriptor)
    return process.wait()


def last_lines(path, count=15):
    try:
        with open(path, encoding="utf-8", errors="replace") as log:
            return log.read().splitlines()[-count:]
    except OSError:
        return []
