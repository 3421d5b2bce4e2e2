"""Runs a real DNS server (dnsmasq) whose names can be changed while it runs."""

import os
import signal
from collections.abc import Iterable
from typing import Any

from launch.process import Path, Process, find
from launch.waiting import Timeout, wait_until

dns_port = 5391


class DnsServer(Process):
    """Answers for names below cluster.local and for names without a dot: with the addresses from `set`, else with NXDOMAIN."""

    def __init__(self, address: str, directory: Path, port: int = dns_port, ttl_s: int = 0, log_queries: bool = True, **how: Any) -> None:
        self.server = f"{address}:{port}"
        self._hosts_path = os.path.join(directory, "hosts")
        self._names: dict[str, list[str]] = {}
        self._write()
        # --no-daemon also stops dnsmasq from changing its user, which may not be permitted, and from writing a pid file.
        super().__init__(
            "dnsmasq",
            [find("dnsmasq") or "dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--log-facility=-", "--no-resolv",
             "--no-hosts", f"--addn-hosts={self._hosts_path}", "--local=/cluster.local/", "--domain-needed", f"--local-ttl={ttl_s}",
             f"--listen-address={address}", "--bind-interfaces", f"--port={port}", *["--log-queries"][:log_queries]],
            os.path.join(directory, "dnsmasq.log"), start_new_session=True, **how)
        try:
            self.start()
            self._wait_for_load(1)
        except BaseException:  # the caller gets no object that it could close
            self.close()
            raise

    def set(self, name: str, addresses: Iterable[str]) -> None:
        """Sets the addresses of `name`; no address means NXDOMAIN. The change is active when this returns."""
        loads = self._loads()
        self.change(name, addresses)
        self._wait_for_load(loads + 1)

    def change(self, name: str, addresses: Iterable[str]) -> None:
        """Like `set`, but does not wait until the change is active."""
        self._names[name] = list(addresses)
        self._write()
        self.signal(signal.SIGHUP)

    def queries(self, name: str) -> int:
        """How many queries for `name` have arrived."""
        return self.log().count(f"] {name} from ")

    def _write(self) -> None:
        with open(self._hosts_path + ".new", "w", encoding="ascii") as hosts:
            hosts.writelines(f"{address} {name}\n" for name, addresses in self._names.items() for address in addresses)
        os.replace(self._hosts_path + ".new", self._hosts_path)

    def _loads(self) -> int:
        assert self.running(), f"dnsmasq has ended: {self.log()}"
        return self.log().count(f"read {self._hosts_path} ")

    def _wait_for_load(self, count: int) -> None:
        try:
            wait_until("dnsmasq to read its names", lambda: self._loads() >= count)
        except Timeout:
            raise Timeout(f"expected dnsmasq to read its names, found: {self.log()}") from None
