"""A private network for tests: each node in a network namespace with its own address, all on one bridge, with faults.

    host 1           host 2                  host 5
    eth0 10.77.0.1   eth0 10.77.0.2   ...    eth0 10.77.0.5      and fd77::1, fd77::2, ...
      |                |                       |
      n1 ------------- n2 ------ bridge ------ n5          the middle: 10.77.0.253, the calling process and its DNS server
                                    |
                                   r1 -- eth0 10.78.0.1    a routed host: its packets pass the IP layer of the middle

The namespaces have no names. Only file descriptors of the calling process and the processes inside keep them open. So the
kernel removes them with all links, addresses and rules when that process ends, in whatever way. Nothing is left behind, the
machine's own network does not change, and several such networks can use the same addresses at the same time.

The main thread of the caller moves into the middle; threads and processes that it starts later begin there. The bridge
forwards packets between nodes, and the faults are rules on that path (nftables, family bridge). Packets from the caller to
a node come from the bridge itself and pass no rule. So clients and observers always reach the nodes, and their counts are
reliable.

`scripts/cluster` and the integration tests (`tests/integration/harness`) both use this.
"""

import contextlib
import ctypes
import json
import os
import subprocess
from collections.abc import Iterator

from launch.process import find

middle_host = 253
network, routed_network = "10.77.0", "10.78.0"
hosts_max = 250

_libc = ctypes.CDLL(None, use_errno=True)
_clone_newnet = 0x40000000

# All hosts get permanent neighbour entries (address -> MAC address). Entries that the kernel learns by broadcasts go into one
# table for the whole machine. About 30 hosts that all exchange packets fill it (gc_thresh3: 1,024 entries), and then no new
# neighbour is found anywhere on the machine. Permanent entries do not count towards this limit.
_hardware_address = "02:77:00:00:00:{:02x}".format
_neighbours = "".join(
    f"neigh replace {{address}} lladdr {_hardware_address(number)} nud permanent dev {{device}}\n".replace("{address}", address)
    for number in (*range(1, hosts_max + 1), middle_host) for address in (f"{network}.{number}", f"fd77::{number}"))

_faults = """
table bridge faults {
  counter swallowed { }
  chain forward { type filter hook forward priority 0; policy accept; }
}
"""


class Unavailable(Exception):
    """This machine, or the rights of this user, do not allow such a network."""


def why_not():
    """One sentence on what is missing for such networks here, or None. Creates a small one to find out, and removes it."""
    if os.geteuid() != 0:
        return f"expected root, which network namespaces need, found user id {os.geteuid()}; run it as root, or by sudo"
    for program, package in (("ip", "iproute2"), ("nft", "nftables")):
        if find(program) is None:
            return f"expected {program} (Debian package {package}), found none; run scripts/install-deps --for test"
    try:
        made = Network(2)
        try:
            made.lose(10)
            made.swallowed_count()
        finally:
            made.close()
    except (Unavailable, OSError) as problem:
        return str(problem)
    return None


class Network:
    """Has the hosts 1 to `hosts_count` (more can be added and removed) and the middle. The calling thread is in the middle
    until `close`."""

    def __init__(self, hosts_count=0):
        self._outside = self._middle = None
        self._hosts, self._routed = {}, {}
        self._outside = _this_namespace()
        try:
            self._middle = _new_namespace(self._outside)
            _enter(self._middle)
            run("ip", "-batch", "-", text="\n".join([
                # The bridge gets a fixed MAC address. By default it uses the lowest one of its ports, which changes when
                # ports are added or removed.
                f"link add bridge address {_hardware_address(middle_host)} type bridge", "link set lo up",
                f"address add {self.host(middle_host)}/24 dev bridge", "link set bridge up",
                _neighbours.format(device="bridge")]))
            for number in range(1, hosts_count + 1):
                self.add_host(number)
            run("nft", "-f", "-", text=_faults)
        except BaseException:
            self.close()
            raise

    def host(self, number):
        return f"{network}.{number}"

    def host_v6(self, number):
        return f"fd77::{number}"

    def routed_host(self, number):
        return f"{routed_network}.{number}"

    def enter(self, number):
        """Moves the calling thread into the namespace of host `number`; usually in a child before exec."""
        _enter(self._hosts[number])

    def enter_routed(self, number):
        _enter(self._routed[number])

    @contextlib.contextmanager
    def outside(self):
        """While this context is active, the calling thread is in the machine's own network: sockets created here belong to
        it."""
        _enter(self._outside)
        try:
            yield
        finally:
            _enter(self._middle)

    @contextlib.contextmanager
    def inside(self, number: int) -> Iterator[None]:
        """The same for the namespace of host `number`."""
        self.enter(number)
        try:
            yield
        finally:
            _enter(self._middle)

    def close(self):
        """Moves the thread back to the machine's own network. End all processes in the namespaces first."""
        if self._middle is not None:
            _enter(self._outside)
        for descriptor in (*self._hosts.values(), *self._routed.values(), self._middle, self._outside):
            if descriptor is not None:
                os.close(descriptor)
        self._hosts, self._routed, self._middle, self._outside = {}, {}, None, None

    # --- hosts

    def add_host(self, number):
        """Adds a host on the bridge. The number of a removed host may be used again."""
        self._hosts[number] = self._link(f"n{number}", _hardware_address(number))
        run("ip", "-batch", "-", text=f"link set n{number} master bridge\nlink set n{number} up")
        run("ip", "-batch", "-", namespace=self._hosts[number], text="\n".join([
            "link set lo up", f"address add {self.host(number)}/24 dev eth0",
            f"address add {self.host_v6(number)}/64 dev eth0 nodad", "link set eth0 up",
            f"route add default via {self.host(middle_host)}", _neighbours.format(device="eth0")]))

    def add_routed(self, number):
        """Adds a host outside of the bridge, whose packets the middle routes. So address translation (of a Service) works in
        both directions."""
        self._routed[number] = self._link(f"r{number}", f"02:78:00:00:00:{number:02x}")
        _forward_packets()
        run("ip", "-batch", "-", text="\n".join([
            f"address add {self.routed_host(middle_host)} peer {self.routed_host(number)} dev r{number}", f"link set r{number} up"]))
        run("ip", "-batch", "-", namespace=self._routed[number], text="\n".join([
            "link set lo up", f"address add {self.routed_host(number)} peer {self.routed_host(middle_host)} dev eth0",
            "link set eth0 up", f"route add default via {self.routed_host(middle_host)}"]))

    def remove_host(self, number):
        """Removes a host. Its link is removed at once, its namespace when the last process in it ends."""
        run("ip", "link", "delete", f"n{number}")
        os.close(self._hosts.pop(number))

    def _link(self, name, hardware_address):
        descriptor = _new_namespace(self._middle)
        try:
            run("ip", "link", "add", name, "type", "veth", "peer", "name", "eth0", "address", hardware_address,
                "netns", f"/proc/{os.getpid()}/fd/{descriptor}")
        except BaseException:
            os.close(descriptor)
            raise
        return descriptor

    # --- faults, all of them between hosts; they add up until `heal`

    def cut(self, *pairs):
        """For each (a, b), drops the packets from `a` to `b`; the other direction still works."""
        self._add(*(f'iifname "n{a}" oifname "n{b}"' for a, b in pairs))

    def partition(self, *groups):
        """Drops all packets between hosts of different groups."""
        self.cut(*((a, b) for one in groups for other in groups if one is not other for a in one for b in other))

    def lose(self, percent):
        """Drops each datagram with this probability. Address resolution (ARP, neighbour discovery) is spared, because one
        loss there causes a second of silence, which is a different fault."""
        self._add(f"meta protocol ip numgen random mod 100 < {percent}")

    def lose_ipv4(self):
        """Drops IPv4 between hosts; IPv6 still works."""
        self._add("meta protocol ip")

    def leave_datagrams(self):
        """Drops all datagrams on the bridge, because chaos/links.py carries them instead."""
        self._add("meta protocol ip ip protocol udp")

    def deafen(self, number, port):
        """Drops all packets to this UDP port between host `number` and the others; `heal` does not end this."""
        run("nft", "-f", "-", text=(
            "table bridge deaf { chain forward { type filter hook forward priority 1;\n"
            f'iifname "n{number}" meta protocol ip udp dport {port} drop\noifname "n{number}" meta protocol ip udp dport {port} drop\n}}\n}}\n'))

    def close_port(self, number: int, port: int) -> None:
        """Drops what arrives at this UDP port of host `number`, as its firewall would."""
        self._add(f'oifname "n{number}" meta protocol ip udp dport {port}')

    def heal(self):
        run("nft", "flush chain bridge faults forward")

    def swallowed_count(self):
        """Number of frames that the faults have dropped so far."""
        answer = json.loads(run("nft", "-j", "list counter bridge faults swallowed"))
        return next(each["counter"]["packets"] for each in answer["nftables"] if "counter" in each)

    def _add(self, *matches):
        run("nft", "-f", "-", text="".join(
            f"add rule bridge faults forward {match} counter name swallowed drop\n" for match in matches))


def run(program, *arguments, text=None, namespace=None):
    """Runs `program` (ip, nft) in the caller's namespace or in the given one, and returns its output."""
    result = subprocess.run([find(program), *arguments], input=text, capture_output=True, text=True,
                            check=False, start_new_session=True, preexec_fn=None if namespace is None else lambda: _enter(namespace))
    if result.returncode != 0:
        said = " ".join((result.stderr or result.stdout).split())
        raise Unavailable(f"expected `{program}` to change a network namespace of its own, found: {said}")
    return result.stdout


@contextlib.contextmanager
def own_loopback() -> Iterator[None]:
    """Moves the calling thread into a namespace that has only a loopback device. Its new threads and processes begin there."""
    with contextlib.ExitStack() as stack:
        outside = _this_namespace()
        stack.callback(os.close, outside)
        inside = _new_namespace(outside)
        stack.callback(os.close, inside)
        _enter(inside)
        stack.callback(_enter, outside)
        run("ip", "link", "set", "lo", "up")
        yield


def _forward_packets():
    """Enables IP forwarding. /proc has the settings of the namespace in which the thread is."""
    with open("/proc/sys/net/ipv4/ip_forward", "w", encoding="ascii") as setting:
        setting.write("1")


def _this_namespace():
    return os.open("/proc/thread-self/ns/net", os.O_RDONLY)


def _new_namespace(current):
    """Creates a namespace and returns its descriptor; the calling thread stays in `current`."""
    if _libc.unshare(_clone_newnet) != 0:
        raise Unavailable(f"expected the right to make network namespaces, found: {os.strerror(ctypes.get_errno())}")
    try:
        return _this_namespace()
    finally:
        _enter(current)


def _enter(namespace):
    if _libc.setns(namespace, _clone_newnet) != 0:
        raise Unavailable(f"expected to enter a network namespace, found: {os.strerror(ctypes.get_errno())}")
