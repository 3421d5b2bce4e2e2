#!/usr/bin/env python3
"""HAProxy with Lua, as scripts/gateways/haproxy has it."""

import itertools
import types

from gateways import NODE, TIMEOUT, Contract, GatewayCase, Process, copied, main, need
from gateways.scripted import Scripted
from gateways.service import Service

haproxy, = need("haproxy", "haproxy")


class HaProxy(Contract, Scripted, GatewayCase):
    variants_limited = ("open", "closed", "unix")
    keeps_connection_with_refused_body = False  # closes when the body was not there yet
    unchecked_mark = "\nstarling: no answer from the node"  # in the foreground, HAProxy 2.6 also prints a copy with a prefix
    avoids_hung_node = True
    waits_for_slow_node = True
    has_cramped_variant = True

    def start_proxy(self, node_address, listen, scratch, variant):
        way = f"abns@starling-{listen}"  # abstract names are those of the whole machine
        copied("haproxy/starling.lua", scratch / "starling.lua", {"abns@starling": way, **self.hurried(variant)})
        substitutes = {**self.substitutes(node_address, listen), "/etc/haproxy/": f"{scratch}/"}
        del substitutes[TIMEOUT]
        if variant == "cramped":
            substitutes["\nglobal\n"] = "\nglobal\n    maxconn 50\n"
            substitutes["mode http"] = "mode http\n    backlog 1024"  # or clients wait for the retries of their kernel
        if variant == "unix":
            substitutes[NODE] = f"unix@{self.socket_path()}"
        if variant == "closed":
            substitutes["#fail-closed "] = ""
        config = copied("haproxy/haproxy.cfg", scratch / "haproxy.cfg", substitutes)
        return Process([haproxy, "-db", "-f", config], self.directory / f"{scratch.name}.log")

    def hurried(self, variant):
        return {"relay_timeout_s = 3": "relay_timeout_s = 0.3"} if variant == "cramped" else {}

    def assert_log_is_quiet(self, process):
        super().assert_log_is_quiet(process)
        self.assertNotIn("ALERT", process.log())
        self.assertNotIn("WARNING", process.log())

    def test_a_check_that_times_out_while_the_node_answers_is_sent_again(self):
        service, numbers = types.SimpleNamespace(address=self.subnet.host(9)), itertools.count()
        self.addCleanup(Service(service.address, self.beside(1), lambda _: next(numbers) == 0).close)
        self.gateway(service)
        self.assertEqual([self._status("alice") for _ in range(2)], [200, 429])


if __name__ == "__main__":
    main()
