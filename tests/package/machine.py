"""A Debian machine in namespaces: systemd as process 1, a network of its own with only a loopback interface, and a root whose
changes are discarded at the end. Needs root, and a folder that debootstrap has filled.
"""

import contextlib
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
from typing import Any, Self

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "integration"))
from harness import patience, wait_until

# What a container manager does before it starts /sbin/init: https://systemd.io/CONTAINER_INTERFACE. systemd asks for a cgroup of its
# own and for the usual files in /dev; without /dev/console it starts no login there.
enter = """
echo $$ >"$1/cgroup.procs"
shift
exec setpriv --pdeathsig KILL unshare --mount --pid --fork --kill-child --cgroup --uts --ipc --net sh -c "$@"
"""
boot = """
set -e
root=$1
mount --make-rprivate /
mount -t overlay overlay -o "lowerdir=$2,upperdir=$3/upper,workdir=$3/work" "$root"
mount -t proc proc "$root/proc"
mount -t sysfs -o ro sysfs "$root/sys"
mount -t cgroup2 cgroup2 "$root/sys/fs/cgroup"
mount -t tmpfs -o mode=755 tmpfs "$root/run"
mount -t tmpfs -o mode=755 tmpfs "$root/dev"
# Nodes of its own: systemd changes owner and mode of some, and bound ones would change for the whole host.
while read -r name major minor; do mknod -m 666 "$root/dev/$name" c "$major" "$minor"; done <<NODES
null 1 3
zero 1 5
full 1 7
random 1 8
urandom 1 9
tty 5 0
NODES
mkdir "$root/dev/pts" "$root/dev/shm"
mount -t devpts -o newinstance,ptmxmode=0666,mode=620 devpts "$root/dev/pts"
ln -s pts/ptmx "$root/dev/ptmx"
mount -t tmpfs -o mode=1777 tmpfs "$root/dev/shm"
ip link set lo up
hostname "$4"
cd "$root"
pivot_root . mnt
umount -l /mnt
mount --make-rshared /  # systemd mounts credentials in another namespace, and expects them to appear here
exec env -i container=starling-test PATH=/usr/sbin:/usr/bin:/sbin:/bin /sbin/init --log-target=journal --show-status=no
"""


class Machine:
    """Use it in `with`. The folder that `base` is in holds the changes, so it must not be in an overlay itself."""

    def __init__(self, base: pathlib.Path, name: str) -> None:
        self._base, self._name = base, name

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as stack:
            self._scratch = pathlib.Path(tempfile.mkdtemp(prefix="machine-", dir=self._base.parent))
            stack.callback(shutil.rmtree, self._scratch)
            for part in ("root", "upper", "work"):
                (self._scratch / part).mkdir()
            self._cgroup = self._own_cgroup()
            stack.callback(self._remove_cgroup)
            self._unshare = subprocess.Popen(
                ["sh", "-ec", enter, "enter", self._cgroup, boot, "boot", self._scratch / "root", self._base, self._scratch, self._name],
                stdin=subprocess.DEVNULL)
            stack.callback(self._end)
            wait_until("systemd as process 1",
                       lambda: pathlib.Path(f"/proc/{self._init()}/comm").read_text(encoding="ascii") == "systemd\n")
            wait_until("systemd to have started", lambda: self.run("systemctl", "is-system-running", check=False).stdout.strip()
                       in ("running", "degraded"), deadline_s=60)
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self._stack.close()

    def run(self, *command: str, check: bool = True, is_online: bool = False, timeout_s: float = 120,
            **more: Any) -> subprocess.CompletedProcess[str]:
        """As root on the machine. A failure shows what the command said. `is_online`: in the network of the host, for downloads."""
        done = subprocess.run(["nsenter", f"--target={self._init()}", "--mount", "--pid", "--cgroup", "--uts", "--ipc",
                               *([] if is_online else ["--net"]),
                               "env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "LANG=C.UTF-8", "SYSTEMD_PAGER=",
                               "DEBIAN_FRONTEND=noninteractive", *command],
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=timeout_s * patience(), check=False, **more)
        if check and done.returncode != 0:
            raise AssertionError(f"{' '.join(command)}: expected success, found exit code {done.returncode}\n{done.stdout}{done.stderr}")
        return done

    def shell(self, line: str) -> str:
        return self.run("sh", "-ec", line).stdout

    def beside(self, *command: str) -> subprocess.Popen[str]:
        """A program of this machine in the other one's network. The caller ends it."""
        return subprocess.Popen(["nsenter", f"--target={self._init()}", "--net", *command], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                text=True)

    def copy(self, file: pathlib.Path, name: str = "") -> str:
        """Puts a file into /root, and returns its path there."""
        path = f"/root/{name or file.name}"
        shutil.copy(file, f"/proc/{self._init()}/root{path}")
        return path

    def _init(self) -> int:
        """The process id, as seen from outside, of process 1."""
        child = pathlib.Path(f"/proc/{self._unshare.pid}/task/{self._unshare.pid}/children").read_text(encoding="ascii").split()
        assert self._unshare.poll() is None, "the machine has ended"
        return int(child[0]) if child else 0

    def _end(self) -> None:
        self._unshare.kill()  # and with it its child, process 1, and with that everything on the machine
        self._unshare.wait()

    @staticmethod
    def _own_cgroup() -> pathlib.Path:
        mounted = re.search(r"^\S+ (\S+) cgroup2 ", pathlib.Path("/proc/mounts").read_text(encoding="utf-8"), re.MULTILINE)
        assert mounted, "expected a mounted cgroup2, found none"
        return pathlib.Path(tempfile.mkdtemp(prefix="starling-test-", dir=mounted[1]))

    def _remove_cgroup(self) -> None:
        def removed() -> bool:
            for folder in sorted((path for path in self._cgroup.rglob("*") if path.is_dir()), reverse=True):
                folder.rmdir()
            self._cgroup.rmdir()
            return True
        wait_until("the processes of the machine to have ended", removed)  # until then the folders are busy, which is an OSError
