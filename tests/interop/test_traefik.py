#!/usr/bin/env python3
"""Traefik with ForwardAuth, as scripts/gateways/traefik has it."""

from types import MappingProxyType

from gateways import (
    BACKEND,
    NODE,
    Contract,
    GatewayCase,
    Process,
    copied,
    main,
    need,
    wait_until,
)
from harness import request

traefik, = need("traefik", "traefik")


class Traefik(Contract, GatewayCase):
    node_settings = MappingProxyType({"attributes": "principal=X-Api-Key|@client_ip", "trusted_hops": "1"})
    tells_original = True
    headers_on_allowed = False
    fails_open = False
    unavailable_status = 500
    unavailable_retry_after = False
    has_timeout = False
    keeps_connection_with_refused_body = False  # Go reads 256 KiB of it and then gives up

    def start_proxy(self, node_address, listen, scratch, variant):
        substitutes = {name: self.substitutes(node_address, listen)[name] for name in (NODE, BACKEND)}
        flags = [f"--entrypoints.web.address={listen}:8000", f"--entrypoints.traefik.address={listen}:8001", "--api.insecure",
                 "--global.checknewversion=false", "--global.sendanonymoususage=false", "--log.level=WARN",
                 "--providers.providersthrottleduration=10ms"]
        if variant == "balancer":
            substitutes["trustForwardHeader: false"] = "trustForwardHeader: true"
            flags.append(f"--entrypoints.web.forwardedheaders.trustedips={self.client_address()}")
        if variant == "logging":
            flags += ["--accesslog.format=json", *(f"--accesslog.fields.headers.names.Starling-{name}=keep" for name in ("Rule", "Reason"))]
        config = copied("traefik/dynamic.yaml", scratch / "dynamic.yaml", substitutes)
        process = Process([traefik, *flags, f"--providers.file.filename={config}"], self.directory / f"{scratch.name}.log")
        self.addCleanup(process.close)
        wait_until("Traefik to read the file", lambda: request(listen, 8001, "/api/http/routers/protected@file").status == 200)
        return process

    def assert_log_is_quiet(self, process):
        self.assertNotRegex(process.log(), "ERR|starling@file")

    def test_behind_a_balancer_each_address_has_its_own_limit(self):
        self.gateway(self.beside(1, trusted_hops="2"), variant="balancer")
        with self.client(source=self.client_address()) as client:
            statuses = [client.get(X_Forwarded_For=f"203.0.113.{host}").status for host in (1, 2, 1)]
        self.assertEqual(statuses, [200, 200, 429])

    def test_the_access_log_has_the_rule_and_the_reason_of_a_denial(self):
        process = self.gateway(self.beside(1), variant="logging")
        self.assertEqual([self._status("alice") for _ in range(2)], [200, 429])
        wait_until("the access log", lambda: 'Starling-Reason":"limit"' in process.log())
        self.assertIn("Starling-Rule", process.log())


if __name__ == "__main__":
    main()
