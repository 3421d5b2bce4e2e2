"""The cluster under test: nodes on hosts of a private network, an address for clients that leads to each node, DNS and files.

Slot i is the node that reports call node i. Its process runs on host i, or on host i + 100 after it has moved. Clients use a
fixed address (10.96.1.i) that leads to the current host while the node is ready, and refuses connections otherwise, like a
Service with a single pod.
"""

import json
import os
import pathlib
import socket
import struct
import threading

from chaos.rules import rules_text
from cluster.network import middle_host, run
from launch.admin_token import AdminToken
from launch.dns import DnsServer
from launch.node import Node

check_port = 8080
moved_by = 100
peers_name = "starling-peers.chaos.svc.cluster.local"
endpoints_network = "10.96.1"
servfail = 2
lib = pathlib.Path(__file__).resolve().parent

_endpoints = f"""
table ip endpoints {{
  chain output {{ type nat hook output priority -100; }}
  chain nobody {{ type filter hook output priority 0; ip daddr {endpoints_network}.0/24 reject with tcp reset; }}
}}
"""


class Slot:
    """`state`: down, starting, up, stopped or leaving. `lives`: one (process id, start time) for each start."""

    def __init__(self, number, host):
        self.number, self.host = number, host
        self.name = f"n{number}"
        self.node = None
        self.state, self.since = "down", 0.0
        self.fault = None         # the fault that ends when the node is ready again
        self.floor = 0            # counts of its peers when it was started
        self.floor_at = 0.0

    def pid(self):
        return self.node.pid()


class Site:
    """`flags`: settings of all nodes. `odd`: slot number -> different settings of that node. `factors`: slot number -> factor
    for its limits."""

    def __init__(self, network, directory, binary, slots_count, flags, clock_library=None, odd=None, factors=None):
        self.network, self.directory, self._binary = network, pathlib.Path(directory), binary
        self._flags, self._odd, self._clock_library = flags, odd or {}, clock_library
        self._factors = factors or {}
        self.token = AdminToken(directory)
        self.slots = [Slot(number, number) for number in range(1, slots_count + 1)]
        self.lock = threading.RLock()
        self._servfail = None
        for slot in self.slots:
            network.add_host(slot.number)
            network.add_host(slot.number + moved_by)
            self._write(f"clock-{slot.number}", bytes(8))
        run("ip", "route", "add", f"{endpoints_network}.0/24", "dev", "bridge")
        run("nft", "-f", "-", text=_endpoints)
        self.dns, self._dns_count = None, 0
        self.start_dns()

    def close(self):
        for slot in self.slots:
            if slot.node is not None:
                slot.node.close()
        self.stop_dns()

    # --- nodes

    def start(self, slot):
        """Starts a node. Call it only in the main thread, because the process ends with the thread that started it
        (die_with_parent)."""
        environment = {"PATH": "/usr/bin:/bin"}
        if self._clock_library:
            environment |= {"LD_PRELOAD": self._clock_library, "STARLING_CHAOS_CLOCK": str(self.directory / f"clock-{slot.number}")}
            environment["ASAN_OPTIONS"] = "verify_asan_link_order=0"
        for key in ("ASAN_OPTIONS", "UBSAN_OPTIONS", "TSAN_OPTIONS"):
            if key in os.environ:
                environment[key] = ":".join(filter(None, [os.environ[key], environment.get(key)]))
        settings = {"config": self.directory / f"config-{slot.number}/rules.yaml", "cluster": "chaos",
                    "neighborhood_host": peers_name + ".", "dns_servers": self._dns_at(), **self._flags, **self._odd.get(slot.number, {})}
        settings = {key: str(value).replace("{number}", str(slot.number)) for key, value in settings.items()}
        host = slot.host
        slot.node = Node(self._binary, self.network.host(host), slot.name, str(self.directory / f"{slot.name}.log"), environment,
                         settings, token=self.token, before_exec=lambda: self.network.enter(host))
        slot.node.start()

    def move(self, slot):
        slot.host = slot.number + (moved_by if slot.host == slot.number else 0)
        self.list_all()

    def lead(self):
        """Updates the clients' addresses, so that they lead to the slots that are up."""
        with self.lock:
            lines = ["flush chain ip endpoints output"]
            lines += [f"add rule ip endpoints output ip daddr {endpoint(slot)} tcp dport {check_port} dnat to "
                      f"{self.network.host(slot.host)}" for slot in self.slots if slot.state in ("up", "stopped")]
            run("nft", "-f", "-", text="\n".join(lines) + "\n")

    def step_clock(self, slot, offset_s):
        """Writes the offset of the clock into the existing file, because the process has it mapped."""
        with open(self.directory / f"clock-{slot.number}", "r+b") as file:
            file.write(struct.pack("=q", round(offset_s * 1e9)))

    # --- files of nodes, updated as the kubelet does it: by renaming a symlink

    def push_rules(self, slot, version, text):
        self.push(f"config-{slot.number}", version, "rules.yaml", text)

    def push(self, folder, version, name, text, mode=0o644):
        folder = self.directory / folder
        (folder / version).mkdir(parents=True, exist_ok=True)
        path = folder / version / name
        path.touch(mode=mode)
        path.write_text(text, encoding="utf-8")
        (folder / "..data_tmp").symlink_to(version)
        (folder / "..data_tmp").rename(folder / "..data")
        if not (folder / name).is_symlink():
            (folder / name).symlink_to(f"..data/{name}")

    def rules_text(self, slot, requests):
        return rules_text(requests, self._factors.get(slot.number, 1))

    def _write(self, name, content):
        (self.directory / name).write_bytes(content)

    # --- DNS

    def start_dns(self):
        self._dns_count += 1
        directory = self.directory / f"dns-{self._dns_count}"      # a new folder each time, because its log shows whether this server has started
        directory.mkdir()
        self.dns = DnsServer(self.network.host(middle_host), str(directory), log_queries=False)
        self.list_all()

    def stop_dns(self):
        if self.dns is not None:
            self.dns.close()
            self.dns = None

    def list_all(self):
        self.list([slot.host for slot in self.slots])

    def list(self, hosts):
        if self.dns is not None:
            self.dns.change(peers_name, [self.network.host(host) for host in hosts])

    def trouble_dns(self, trouble):
        if trouble == "empty":
            self.list([])
        elif trouble == "stale":    # unused addresses and only a few correct ones
            self.list([slot.number + moved_by if slot.host == slot.number else slot.number for slot in self.slots] + [1])
        else:
            self.stop_dns()
            if trouble == "servfail":
                self._servfail = ServfailServer(self._dns_at())

    def mend_dns(self):
        if self._servfail is not None:
            self._servfail.close()
            self._servfail = None
        if self.dns is None:
            self.start_dns()
        self.list_all()

    def _dns_at(self):
        return f"{self.network.host(middle_host)}:5391"


class ServfailServer:
    """A DNS server that answers every query with SERVFAIL (RFC 1035, RCODE 2)."""

    def __init__(self, at):
        host, _, port = at.rpartition(":")
        self._socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self._socket.bind((host, int(port)))
        self._socket.settimeout(0.1)
        self._ending = False
        self._thread = threading.Thread(target=self._serve, daemon=True)
        self._thread.start()

    def close(self):
        self._ending = True
        self._thread.join()
        self._socket.close()

    def _serve(self):
        while not self._ending:
            try:
                question, client = self._socket.recvfrom(4096)
            except TimeoutError:
                continue
            if len(question) >= 12:
                flags = struct.unpack("!H", question[2:4])[0] | 0x8000
                self._socket.sendto(question[:2] + struct.pack("!H", flags & 0xFFF0 | servfail) + question[4:], client)


def endpoint(slot):
    return f"{endpoints_network}.{slot.number}"


def ledger_view(node, principal, kind):
    """Returns origin -> hits in the ledger of the principal, as the node reports it."""
    counters = [each for each in node.counters(principal=principal, kind=kind) if each["rule"] == "ledger"]
    return {part["origin"]: part["hits"] for each in counters for part in each["components"]}


def as_json(answer, what):
    if answer.status != 200:
        raise OSError(f"{what}: expected 200, found {answer}")
    return json.loads(answer.body)
