#!/usr/bin/env python3
"""An arm64 node under qemu-user, in one cluster with two amd64 nodes. `scripts/check arm64` builds both, and calls this file."""

import collections
import os
import pathlib
import sys
from unittest import mock

tree = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(tree / "tests/integration"))
from harness import ClusterCase, main
from harness.burst import together
from launch.admin_token import AdminToken


class TwoArchitectures(ClusterCase):
    def test_they_hold_one_strict_limit_over_encrypted_gossip(self):
        self.remote_token = AdminToken(self.directory)  # under qemu-user, a node cannot ask the kernel who its client is
        keys = self.rules(self.starling("keygen").stdout, "keys")
        os.chmod(keys, 0o600)
        rules = self.rules('rules: [{name: login, match: {user: "*"}, limits: [{requests: 25, per: 366d}], admission: strict}]')
        settings = {"config": rules, "key_file": keys, "neighborhood_host": self.neighborhood(3), "strict_wait": "5s", "max_counters": "10000"}
        with mock.patch.dict(os.environ, STARLING_TEST_UNDER="qemu-aarch64 -cpu cortex-a72"):
            arm64 = self.node(1, program=str(tree / "build-arm64/src/app/starling"), **settings)
        nodes = [arm64, self.node(2, **settings), self.node(3, **settings)]
        self.wait_together(nodes)
        clients = [self.enterContext(node.session()) for node in nodes * 20]
        for user in ("alice", "zoë", "東京"):  # bytes above 127 are negative only on amd64
            arm64.hit(1, user=user)
            found = together(lambda client, user=user: client.check(user=user).status, clients)
            self.assertEqual(collections.Counter(found), {200: 24, 429: 36}, user)
        self.assertEqual([node.metrics().sum("starling_strict_unproved_total") for node in nodes], [0, 0, 0])


if __name__ == "__main__":
    main()
