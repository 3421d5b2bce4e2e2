#!/usr/bin/env python3
"""Traefik with ForwardAuth, as scripts/gateways/traefik has it."""

from types import MappingProxyType

from gateways import Contract, GatewayCase, main, need, shipped

need("traefik", "traefik")


class Traefik(Contract, shipped.Traefik, GatewayCase):
    node_settings = MappingProxyType({"attributes": "principal=X-Api-Key|@client_ip", "trusted_hops": "1"})
    tells_original = True
    headers_on_allowed = False
    fails_open = False
    unavailable_status = 500
    unavailable_retry_after = False
    has_timeout = False
    keeps_connection_with_refused_body = False  # Go reads 256 KiB of it and then gives up

    def assert_log_is_quiet(self, process):
        self.assertNotRegex(process.log(), "ERR|starling@file")

    def test_behind_a_balancer_each_address_has_its_own_limit(self):
        self.gateway(self.beside(1, trusted_hops="2"), variant="balancer")
        with self.client(source=self.client_address()) as client:
            statuses = [client.get(X_Forwarded_For=f"203.0.113.{host}").status for host in (1, 2, 1)]
        self.assertEqual(statuses, [200, 200, 429])


class Relay(Traefik):
    file = "traefik/relay.yaml"
    fails_open, unavailable_status, has_timeout = True, None, True

    def test_parallel_checks_keep_their_connections_to_the_node(self):
        node = self.beside(5, log_level="info")
        self.gateway(node)
        self.flood("alice", requests_count=2000, connections_count=50)
        self.assertLess(node.metrics().value("starling_connections_accepted_total", front_end="http"), 300)


if __name__ == "__main__":
    main()
