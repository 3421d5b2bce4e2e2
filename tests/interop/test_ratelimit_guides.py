#!/usr/bin/env python3
"""What the manual says to those who replace envoyproxy/ratelimit, also behind Envoy AI Gateway. Processes stand for the pods."""

import json
import re

from gateways.process import tree
from harness import HTTP_PORT, ClusterCase, binary, main, request, wait_until

steps = (tree / "docs/other-limiters.md").read_text(encoding="utf-8").split("\n## envoyproxy/ratelimit\n")[1]
probe_path = re.search(r"readiness probe\*\* for `(.*?)`", steps)[1]
quota = "domain: api\ndescriptors: [{key: user, rate_limit: {unit: year, requests_per_unit: 10}}]"
buckets = """
domain: api
descriptors:
  - {key: tenant, quota_mode: true, rate_limit: {unit: year, requests_per_unit: 10}}
  - {key: default, quota_mode: true, rate_limit: {unit: year, requests_per_unit: 25}}
"""


class Case(ClusterCase):
    def setUp(self):
        super().setUp()
        (self.directory / "data/config").mkdir(parents=True)
        self.program = self.directory / re.search(r"`command: \[/bin/(\w+)\]`", steps)[1]
        self.program.symlink_to(binary())

    def pod(self, number, config=quota, **environment):
        """Returns when its readiness probe passes."""
        self.rules(config, "data/config/api.yaml")
        environment |= {"RUNTIME_ROOT": str(self.directory), "RUNTIME_SUBDIRECTORY": "data", "REDIS_URL": "unused:6379"}
        node = self.node(number, program=str(self.program), environment=environment)
        wait_until("the probe to pass", lambda: node.get(probe_path, HTTP_PORT).status == 200)
        return node

    def passing(self, node, count, *keys):
        descriptors = [{"entries": [{"key": key, "value": "a"}]} for key in keys]
        body = json.dumps({"domain": "api", "descriptors": descriptors}).encode()
        return sum(request(node.address, HTTP_PORT, "/json", "POST", body).status == 200 for _ in range(count))


class Rollouts(Case):
    def passing_after_recreate(self, **environment):
        old = self.pod(1, **environment)
        self.assertEqual(self.passing(old, 12, "user"), 10)
        old.terminate()
        return self.passing(self.pod(2, **environment), 12, "user")

    def test_recreate_resets_the_quotas(self):
        self.assertEqual(self.passing_after_recreate(), 10)

    def test_a_state_directory_keeps_them(self):
        name = re.search(r"set `(\w+)` to a persistent volume", steps)[1]
        self.assertEqual(self.passing_after_recreate(**{name: str(self.directory / "counts")}), 0)

    def test_a_rolling_update_of_one_replica_keeps_them(self):
        name = re.search(r"Set `(\w+)` to a headless Service", steps)[1]
        environment = {name: "peers.test", "STARLING_DNS_SERVERS": self.dns().server}
        self.dns().set("peers.test", [self.subnet.host(1)])
        old = self.pod(1, **environment)
        self.assertEqual(self.passing(old, 12, "user"), 10)
        self.dns().set("peers.test", [self.subnet.host(1), self.subnet.host(2)])
        new = self.pod(2, **environment)
        self.assertEqual((old.terminate(), self.passing(new, 12, "user")), (0, 0))


class AiGateway(Case):
    def test_a_tenant_passes_its_quota_until_the_default_bucket_is_spent(self):
        self.assertEqual(self.passing(self.pod(1, buckets), 40, "tenant", "default"), 25)


if __name__ == "__main__":
    main()
