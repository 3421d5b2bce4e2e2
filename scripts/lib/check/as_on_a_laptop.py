#!/usr/bin/env python3
"""Runs a command with ports 8080 and 9090 taken and with small receive buffers: as_on_a_laptop.py COMMAND...

net.core.rmem_max is one value for the whole machine. So a seccomp filter lets each SO_RCVBUF of the command succeed without an effect.
Needs root: another user's filter would keep sudo from working.
"""

import contextlib
import ctypes
import platform
import socket
import struct
import subprocess
import sys


def ignore_receive_buffer_sizes() -> None:
    load, jump_if_equal, answer = 0x20, 0x15, 0x06  # linux/bpf_common.h
    succeed, allow = 0x0005_0000, 0x7FFF_0000  # linux/seccomp.h: errno 0, and the real call
    setsockopt = {"x86_64": 54, "aarch64": 208}[platform.machine()]
    steps = []
    for offset, value in ((0, setsockopt), (24, socket.SOL_SOCKET), (32, socket.SO_RCVBUF)):  # in struct seccomp_data
        steps += [(load, 0, 0, offset), (jump_if_equal, 1, 0, value), (answer, 0, 0, allow)]
    steps.append((answer, 0, 0, succeed))
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    set_seccomp, mode_filter = 22, 2
    if ctypes.CDLL(None).prctl(set_seccomp, mode_filter, struct.pack("HP", len(steps), ctypes.addressof(code)), 0, 0) != 0:
        sys.exit("expected the right to set a seccomp filter, found none; run this as root")


def main() -> int:
    ignore_receive_buffer_sizes()
    with socket.socket() as web, socket.socket() as prometheus:
        for holder, port in ((web, 8080), (prometheus, 9090)):
            with contextlib.suppress(OSError):  # it is taken already
                holder.bind(("", port))  # without listening, so that nobody can connect
        return subprocess.call(sys.argv[1:])


if __name__ == "__main__":
    sys.exit(main())
