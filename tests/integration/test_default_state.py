#!/usr/bin/env python3
"""A node saves plans, blocks and bills without any setting, and never takes those of another project."""

import csv
import io
import stat

from harness import ClusterCase, main

RULES = 'rules: [{name: plan, match: {customer: "*"}, limits: [{requests: 100, per: year}]}]'


class DefaultState(ClusterCase):
    def setUp(self):
        super().setUp()
        self.home = self.directory / "home"
        self.home.mkdir()
        self.config = self.rules(RULES)

    def start(self, number=1, variables=None, **settings):
        environment = {"HOME": str(self.home), "XDG_STATE_HOME": "", "STATE_DIRECTORY": "", **(variables or {})}
        return self.node(number, environment, **{"config": self.config, **settings}).wait_ready()

    def command(self, node, line):
        done = self.starling(*line.split(), "--server", node.address)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done

    def store(self, node):
        self.assertEqual(self.command(node, "override set --rule plan customer=acme --limit 1000/year").stderr, "")
        self.command(node, "block add customer=mallory")
        self.assertEqual(node.check(customer="acme", hits="700").status, 200)

    def assert_stored(self, node):
        bill = csv.DictReader(io.StringIO(self.command(node, "usage -o csv").stdout))
        self.assertEqual([(row["principal"], row["used"]) for row in bill], [("customer=acme", "700")])
        self.assertEqual(node.check(customer="acme", hits="0").status, 200)
        self.assertEqual(node.check(customer="mallory").status, 429)

    def assert_empty(self, node):
        self.assertEqual(node.total(customer="acme"), 0)
        self.assertEqual(node.get("/v1/overrides").json()["overrides"], [])

    def assert_saves_nothing(self, node):
        said = self.command(node, "block add customer=mallory").stderr
        self.assertIn("the change is in force, but this node has not saved it: it has no --state-dir", said)
        self.assertEqual(node.check(customer="mallory").status, 429)
        self.assertEqual(list(self.home.iterdir()), [])

    def test_a_plan_a_block_and_a_named_bill_survive_a_stop_and_a_kill(self):
        node = self.start()
        self.store(node)
        self.assertEqual(node.terminate(), 0)

        node = self.start()
        self.assert_stored(node)
        self.wait_all_saved([node])
        node.kill()
        self.assert_stored(self.start())

    def test_only_the_user_can_read_the_files(self):
        self.store(self.start())
        (folder,) = (self.home / ".local/state/starling").iterdir()
        (file,) = folder.iterdir()
        self.assertEqual([stat.S_IMODE(each.stat().st_mode) for each in (folder, file)], [0o700, 0o600])

    def test_the_name_of_the_folder_never_changes(self):
        """A later version that chose another name would start empty."""
        node = self.node(1, {"HOME": str(self.home), "XDG_STATE_HOME": ""}, heartbeat_port="4391").wait_ready()
        folder = self.home / f".local/state/starling/4391-{node.address}-7d641a3f15ca021d"
        self.assertEqual(node.status()["saved"]["directory"], str(folder))

    def test_other_rules_or_another_address_start_empty(self):
        node = self.start()
        self.store(node)
        node.terminate()

        other_project = self.start(config=self.rules(RULES, "other.yaml"))
        self.assert_empty(other_project)
        other_project.terminate()
        self.assert_empty(self.start(2))
        self.assert_stored(self.start(config=f"{self.directory}/./rules.yaml"))

    def test_systemd_and_xdg_name_the_place(self):
        service, states = self.directory / "service", self.directory / "states"
        both = {"STATE_DIRECTORY": f"{service}:/var/lib/other", "XDG_STATE_HOME": str(states)}
        self.assertEqual(self.start(1, both).status()["saved"]["directory"], str(service))
        found = self.start(2, {"XDG_STATE_HOME": str(states)}).status()["saved"]["directory"]
        self.assertTrue(found.startswith(f"{states}/starling/4291-"), found)
        self.assertEqual(list(self.home.iterdir()), [])

    def test_off_saves_nothing_and_says_so(self):
        self.assert_saves_nothing(self.start(state_dir="off"))

    def test_a_pod_without_a_volume_saves_nothing_and_says_so(self):
        in_pod = {"KUBERNETES_SERVICE_HOST": "10.96.0.1", "STATE_DIRECTORY": str(self.home / "state")}
        self.assert_saves_nothing(self.start(1, in_pod))

    def test_a_node_without_a_place_still_limits(self):
        self.assert_saves_nothing(self.start(1, {"HOME": ""}))
        self.assert_saves_nothing(self.start(2, {"HOME": self.config}))  # no folder can be made below a file


if __name__ == "__main__":
    main()
