"""A gateway's master process and its workers."""

import os
import pathlib
import re
import signal


def workers_of(master):
    return set(map(int, pathlib.Path(f"/proc/{master}/task/{master}/children").read_text().split()))


def catches(pid, signal_number):
    mask = re.search(r"SigCgt:\s*(\w+)", pathlib.Path(f"/proc/{pid}/status").read_text())[1]
    return int(mask, 16) >> (signal_number - 1) & 1 == 1


def kill_with_workers(master):
    """As when their machine is lost. The master goes first, or it would start new workers."""
    for pid in (master, *workers_of(master)):
        os.kill(pid, signal.SIGKILL)
