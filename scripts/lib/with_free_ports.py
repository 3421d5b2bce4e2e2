"""Runs a command where the ports of the tests are free: with_free_ports.py COMMAND...

Tests use the standard ports, each on loopback addresses of its own. So only a program that listens on all addresses is in their way.
Then the command runs in a network namespace, as the same user and with the same rights as outside.
"""

import os
import shutil
import subprocess
import sys
from collections.abc import Iterator

from launch.ports import is_free
from launch.process import find

unused_address = f"127.63.{os.getppid() % 256}.1"  # not one for all, or two runs would see each other's probes
# Those of nodes, DNS, Redis, gateways and their backends, with the neighbors that tests take as second ports.
ports = [*range(4289, 4300), 5391, 6379, 7070, *range(8000, 8010), *range(8080, 8090), 8443, *range(9000, 9010), *range(9090, 9100), 9901]


def ways() -> Iterator[list[str]]:
    """Commands that run their arguments in a new namespace."""
    loopback_up = ["sh", "-c", '"$0" link set lo up && exec "$@"', find("ip") or "ip"]
    if os.geteuid() == 0:
        yield ["unshare", "--net", *loopback_up]
        return
    yield ["unshare", "--net", "--map-current-user", "--keep-caps", *loopback_up, "setpriv", "--inh-caps=-all", "--ambient-caps=-all"]
    # Ubuntu and chroots allow no user namespaces. sudo replaces some variables even if it is told to keep all.
    replaced = [f"{name}={os.environ[name]}" for name in ("PATH", "HOME", "USER", "LOGNAME", "LD_LIBRARY_PATH", "TMPDIR") if name in os.environ]
    yield ["sudo", "--preserve-env", "unshare", "--net", *loopback_up,
           "setpriv", f"--reuid={os.getuid()}", f"--regid={os.getgid()}", "--init-groups", "env", *replaced]


def main(command: list[str]) -> None:
    taken = ", ".join(str(port) for port in ports if not is_free(unused_address, port))
    if not taken:
        os.execvp(command[0], command)
    print(f"test: other programs listen on {taken}, so the tests need a network namespace", file=sys.stderr, flush=True)
    for way in ways():
        if shutil.which(way[0]) and subprocess.run([*way, "true"], capture_output=True, check=False).returncode == 0:
            os.execvp(way[0], way + command)
    sys.exit("test: expected the right to make a network namespace, by a user namespace or by sudo, found neither; let these programs "
             "listen on 127.0.0.1 only, or stop them ('ss -lntup' names them)")


if __name__ == "__main__":
    main(sys.argv[1:])
