#!/usr/bin/env python3
"""Mistakes of a first installation: the node names their cause at once, and the shipped files do not lead to them."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import unittest
from unittest import mock

from harness import ClusterCase, NetworkCase, binary, main, wait_until, why_not

tree = pathlib.Path(__file__).resolve().parents[2]


def advice(status):
    return {item["code"]: item["text"] for item in status["advice_items"]}


class Keys(ClusterCase):
    def start(self, credential, **settings):
        os.chmod(self.rules(self.starling("keygen").stdout, credential), 0o400)
        return self.node(1, environment={"CREDENTIALS_DIRECTORY": str(self.directory)}, **settings).wait_ready()

    def test_a_key_of_systemd_that_is_not_used_is_a_problem(self):
        node, remedy = self.start("keys"), f"STARLING_KEY_FILE={self.directory}/keys"
        self.assertIn(remedy, advice(node.status())["key_unused"])
        self.assertNotEqual(node.status()["verdict"], "healthy")
        self.assertIn(remedy, node.wait_log())
        self.assertIn(remedy, self.starling("doctor", "--server", node.address).stdout)

    def test_a_used_key_is_none(self):
        self.assertNotIn("key_unused", advice(self.start("keys", key_file=str(self.directory / "keys")).status()))

    def test_another_credential_is_none(self):
        self.assertNotIn("key_unused", advice(self.start("token").status()))


class Permissions(ClusterCase):
    def start(self, **settings):
        """Root keeps its user id, but loses the right to ignore permissions."""
        under = "setpriv --bounding-set=-dac_override,-dac_read_search --inh-caps=-all" if os.geteuid() == 0 else ""
        with mock.patch.dict(os.environ, STARLING_TEST_UNDER=under):
            return self.node(1, program=shutil.copy(binary(), self.directory), **settings)  # the tree may be another user's

    def test_a_state_directory_that_cannot_be_written_is_told_before_the_first_write(self):
        state = self.directory / "state"
        state.mkdir(mode=0o555)
        node = self.start(state_dir=str(state), state_interval="10m").wait_ready()
        cause = f"user {os.geteuid()} cannot write in the directory"
        self.assertIn(cause, advice(node.status())["counts_not_saved"])
        node.wait_log(cause)

    def test_rules_that_cannot_be_read_name_the_user(self):
        rules = self.one_rule(5)
        os.chmod(rules, 0)
        node = self.start(config=rules)
        self.assertEqual(node.wait_exit(), 1)
        self.assertIn(f"let user {os.geteuid()} read it", node.log())


class Commands(ClusterCase):
    def test_one_that_finds_no_node_names_the_flag(self):
        self.assertIn("--server", self.starling("status", environment={"STARLING_SERVER": self.subnet.host(1)}).stderr)


@unittest.skipIf(why_not(), why_not())
class Loopback(NetworkCase):
    nodes_count = 2

    def test_a_node_with_neighbors_elsewhere_names_its_bind_address(self):
        self.node(1, bind="127.0.0.1", neighborhood_host=self.neighborhood(2))

        def told():
            said = subprocess.run([binary(), "status", "--server", "127.0.0.1", "-o", "json"], preexec_fn=lambda: self.subnet.enter(1),
                                  capture_output=True, check=False).stdout
            return said and advice(json.loads(said)).get("send_failed")
        self.assertRegex(wait_until("advice about sending", told), r"only on 127\.0\.0\.1.*STARLING_BIND=local")


class ShippedFiles(unittest.TestCase):
    def found(self, pattern, *names):
        return {each for name in names for path in tree.glob(name) for each in re.findall(pattern, path.read_text(encoding="utf-8"))}

    def test_the_offered_socket_is_the_one_that_gateways_ask(self):
        offered, = self.found(r"/run/starling/\w+\.sock", "src/install/settings")
        self.assertIn(offered, self.found(r"/run/starling/\w+\.sock", "scripts/gateways/*/*.lua"))

    def test_the_key_is_named_in_a_way_that_systemd_247_knows(self):
        self.assertEqual(self.found(r"Environment=STARLING_KEY_FILE=(\S+)", "docs/*.md", "src/install/man/*"),
                         {"/run/credentials/starling.service/keys"})

    def test_the_unit_does_not_hide_the_boot_id(self):
        self.assertEqual(self.found(r"(?m)^ProcSubset=pid", "src/install/starling.service.in"), set())


if __name__ == "__main__":
    main()
