#!/usr/bin/env python3
"""Caddy, as scripts/gateways/caddy has it."""

import re
import subprocess
import unittest

from gateways import Contract, GatewayCase, main, need, shipped, wait_until
from gateways.case import first_gateway_host
from gateways.copied import gateways
from gateways.process import program

need("caddy", "caddy")


class Caddy(Contract, shipped.Caddy, GatewayCase):
    node_settings = {"attributes": "principal=X-Api-Key|@client_ip", "trusted_hops": "1"}
    tells_original = True
    variants_limited = ("open", "closed", "unix")
    keeps_connection_with_refused_body = False  # Go reads 256 KiB of it and then gives up
    unchecked_mark = "Starling-Unchecked"
    has_cramped_variant = True

    def test_an_allowed_request_gets_the_headers_of_each_family(self):
        node = self.beside(9, headers="ietf,spinnaker,openai")
        self.gateway(node)
        with self.client() as client:
            through, direct = ({name.lower() for name in each.headers if "ratelimit" in name.lower()}
                               for each in (client.get(key="alice"), node.check(principal="alice")))
        self.assertEqual(through, direct | {"x-ratelimit-capacity"})

    def test_a_client_cannot_give_orders_to_the_relay(self):
        node = self.beside(0)
        self.gateway(node, variant="closed")
        orders = {"Starling-Passed": "counted", "Starling-Fail": "open"}
        for status in (429, 503):
            with self.client() as client:
                self.assertEqual(client.get(**orders).status, status)
                self.assertEqual(client.get(Connection=", ".join([*orders, "Starling-Dropped"])).status, status)
                self.assertEqual(client.get(Connection="Starling-Dropped, x-forwarded-FOR").status, 400)
            node.kill()

    def test_huge_headers_do_not_look_like_a_missing_node(self):
        self.edits = {"auto_https off": "auto_https off\nservers {\nmax_header_size 25MB\n}", "max_header_size 1MiB": "max_header_size 25MB",
                      "\tlog\n": ""}
        self.gateway(self.beside(0))
        for size in (70_000, 1_000_000, 8_000_000) * 15:
            with self.client() as client:
                answer = client.get(key="alice", X_Padding="x" * size)
            self.assertIsNone(answer.headers["Starling-Unchecked"], size)
        self.assertEqual(self.backend().requests_count(), 0)

    def test_the_relay_takes_the_headers_that_the_site_takes(self):
        self.edits = {"auto_https off": "auto_https off\nservers {\nmax_header_size 1MB\n}", "\tlog\n": ""}
        self.gateway(self.beside(2))
        with self.client() as client:
            self.assert_allowed(client.get("/?q=" + "x" * 25_000, key="alice"), 1)
            self.assert_allowed(client.get(key="alice", Authorization="Bearer " + "x" * 60_000), 0)  # the backend takes 64 KiB
            self.assert_denied(client.get(key="alice", Authorization="Bearer " + "x" * 990_000))

    def test_the_relay_gives_its_files_back_after_a_flood(self):
        """If idle connections to the relay hold all of Caddy's files, it cannot open one to the node."""
        node = self.beside(0, log_level="info")
        self.gateway(node)
        self.assertEqual(self.flood("alice", requests_count=100, connections_count=50), {429: 100})
        command = ["ss", "-Htn", "state", "established", "dst", f"{self.subnet.host(first_gateway_host + 1)}:8079"]
        wait_until("no connection to the relay", lambda: not subprocess.check_output(command))

    def test_a_request_that_meets_two_imports_counts_once(self):
        self.edits = {"\treverse_proxy 127.0.0.1:9000": "handle {\nimport starling\nreverse_proxy 127.0.0.1:9000\n}"}
        self.gateway(self.beside(2))
        with self.client() as client:
            for remaining in (1, 0):
                self.assert_allowed(client.get(key="alice"), remaining)
            self.assert_denied(client.get(key="alice"))

    def test_closed_fails_closed_wherever_it_stands(self):
        names = {"o": "import starling", "c": "import starling_closed"}
        orders, blocks = ("oc", "co", "ooc", "oco", "cc", "ooo"), ""
        for order in orders:
            nested = "".join(f"handle {{\n{names[each]}\n" for each in order) + "respond ok" + "\n}" * len(order)
            flat = "".join(f"{names[each]}\n" for each in order) + "respond ok"
            blocks += f"handle /nested/{order} {{\n{nested}\n}}\nhandle /flat/{order} {{\n{flat}\n}}\nroute /route/{order} {{\n{flat}\n}}\n"
        self.edits = {"import starling # or starling_closed": blocks}
        without_node = {f"/{shape}/{order}": 503 if "c" in order else 200 for shape in ("nested", "flat", "route") for order in orders}
        node = self.beside(100)
        self.gateway(node)
        with self.client() as client:
            for count, path in enumerate(without_node, 1):
                self.assert_allowed(client.get(path, key="alice"), 100 - count)
            node.kill()
            self.assertEqual({path: client.get(path).status for path in without_node}, without_node)
            self.assertEqual(client.get("/nested/ooo").headers.get_all("Starling-Unchecked"), ["true"])


@unittest.skipUnless(program("caddy_current"), "no current Caddy; scripts/interop --install brings one")
class CurrentCaddy(Caddy):
    program_name = "caddy_current"

    def test_it_is_a_version_that_the_guide_recommends(self):
        def version_in(text):
            return [int(part) for part in re.search(r"(\d+)\.(\d+)\.(\d+)", text).groups()]

        advice = re.search(r"Prefer Caddy \S+", (gateways / "../../docs/caddy.md").read_text(encoding="utf-8"))[0]
        found = re.search(r"caddy/v2\s+v\S+", subprocess.check_output([program(self.program_name), "build-info"], text=True))[0]
        self.assertGreaterEqual(version_in(found), version_in(advice), "delete build/interop, and run scripts/interop --install")


if __name__ == "__main__":
    main()
