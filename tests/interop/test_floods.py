#!/usr/bin/env python3
"""The lines of docs/floods.md keep a flood away from the node. test_nginx_module.py has the module's own defences."""

import textwrap
import threading
import time
from types import MappingProxyType, SimpleNamespace

from gateways import GatewayCase, main, shipped
from gateways.printed import printed
from gateways.service import Service
from harness import patience


def lines(language, *slower):
    """With a longer period, so that a starved machine also exceeds the limit."""
    return printed("floods", "Limit each address", language).replace(*slower)


class CoarseLimit:
    def test_the_node_sees_little_of_a_flood_and_another_address_passes(self):
        node = self.beside(1, log_level="info")
        self.gateway(node)
        node.hit(1, principal="mallory")
        self.assertLessEqual(set(self.flood("mallory", requests_count=500, connections_count=10)), {429, 503})
        self.assertIn(node.status()["decisions"]["denied"], range(100, 250))
        with self.client(source=self.client_address()) as client:
            self.assertEqual(client.get(key="alice").status, 200)


class Spoe(CoarseLimit, shipped.HaProxy, GatewayCase):
    file = "haproxy/spoe.cfg"
    edits = (("frontend gateway\n", "frontend gateway\n" + lines("haproxy", "(1s)", "(1m)")), ("check 1s", "check 10s"))
    node_settings = MappingProxyType({"spoe_port": "8082"})


class Envoy(CoarseLimit, shipped.Envoy, GatewayCase):
    edits = (("http_filters:\n", "http_filters:\n" + textwrap.indent(lines("yaml", ": 1s", ": 60s"), " " * 18)),
             ("domain: gateway", "domain: default"))


class Nginx(CoarseLimit, shipped.NginxModule, GatewayCase):
    edits = (("server {", lines("nginx", "r/s", "r/m") + "server {"), ("principal=$remote_addr;", "principal=$http_x_api_key;"))


class LuaTurns(shipped.NginxLua, GatewayCase):
    def test_a_slow_node_gets_128_checks_at_a_time_and_decides_all(self):
        held, counts, is_full = [], [], threading.Event()

        def hold(check):
            held.append(check)
            counts.append(len(held))
            if len(held) >= 128:
                is_full.set()
            is_full.wait(20 * patience())
            time.sleep(0.2)  # the node's work
            held.pop()

        slow = SimpleNamespace(address=self.subnet.host(9))
        self.addCleanup(Service(slow.address, self.beside(0, log_level="info"), hold).close)
        self.gateway(slow)
        self.assertEqual(self.flood("mallory", requests_count=200, connections_count=200), {429: 200})
        self.assertEqual(max(counts), 128)


if __name__ == "__main__":
    main()
