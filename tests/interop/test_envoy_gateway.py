#!/usr/bin/env python3
"""The real Envoy Gateway, in its standalone mode, with the Envoy that it starts and three nodes as its rate limit service.

Needs root, Envoy, and the program of Envoy Gateway's release v1.9 in $STARLING_ENVOY_GATEWAY. Envoy Gateway has fixed ports, names
and paths, so all of it runs in network and mount namespaces of its own. The gateway fails closed: a check that is lost is a 500.
"""

import base64
import collections
import http.client
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "integration"))

import as_ratelimit
import yaml
from envoy_proxy import App, envoy_binary, need_envoy
from harness import main, skip, wait_equal, wait_until, why_not
from harness.breakage import BreakageCase, checked, libc, repeating
from harness.certificates import Authority

examples = pathlib.Path(__file__).resolve().parents[2] / "k8s/envoy-gateway"
service = "envoy-ratelimit.envoy-gateway-system.svc.cluster.local"
middle = "10.77.0.253"

resources = f"""
{{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {{name: eg}},
  spec: {{controllerName: gateway.envoyproxy.io/gatewayclass-controller}}}}
---
{{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {{name: eg, namespace: default}},
  spec: {{gatewayClassName: eg, listeners: [{{name: http, protocol: HTTP, port: 8888}}]}}}}
---
{{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {{name: backend, namespace: default}},
  spec: {{parentRefs: [{{name: eg}}], rules: [{{backendRefs: [{{group: gateway.envoyproxy.io, kind: Backend, name: app}}]}}]}}}}
---
{{apiVersion: gateway.envoyproxy.io/v1alpha1, kind: Backend, metadata: {{name: app, namespace: default}},
  spec: {{endpoints: [{{ip: {{address: {middle}, port: 9000}}}}]}}}}
---
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: EnvoyExtensionPolicy
metadata: {{name: cost, namespace: default}}
spec:
  targetRefs: [{{group: gateway.networking.k8s.io, kind: HTTPRoute, name: backend}}]
  lua: [{{type: Inline, inline: 'function envoy_on_response(r) r:streamInfo():dynamicMetadata():set("llm", "tokens", 400) end'}}]
"""

# Without `cost.request`: the standalone mode of v1.9.0 crashes on its `number` ("unsupported type: uint64").
more_rules = """
- {clientSelectors: [{headers: [{name: x-tokens, type: Distinct}]}], limit: {requests: 1000, unit: Year},
   cost: {response: {from: Metadata, metadata: {namespace: llm, key: tokens}}}}
- {clientSelectors: [{headers: [{name: x-shared, value: a}]}], limit: {requests: 2, unit: Year}, shared: true}
- {clientSelectors: [{headers: [{name: x-network, value: a}], sourceCIDR: {value: 127.0.0.0/8, type: Distinct}}], limit: {requests: 4, unit: Year}}
- {clientSelectors: [{headers: [{name: x-trial, value: a}]}], limit: {requests: 1, unit: Year}, shadowMode: true}
- {clientSelectors: [{headers: [{name: x-load, type: Distinct}]}], limit: {requests: 100000000, unit: Year}}
"""


def status_for(header, value="a"):
    connection = http.client.HTTPConnection("127.0.0.1", 8888, timeout=20)
    try:
        connection.request("GET", "/", headers={header: value})
        return connection.getresponse().status
    finally:
        connection.close()


class EnvoyGateway(BreakageCase):
    def prepare_machine(self):
        """What the pods would have: /certs, and a name for the Service."""
        if not os.path.exists("/certs"):
            self.addCleanup(os.rmdir, "/certs")
        self.ca = Authority(self.directory / "config/certs", key="rsa:2048")
        shutil.copy(self.ca.file, self.mount("/certs", "tmpfs", "") / "ca.crt")
        self.hosts = [self.subnet.host(number) for number in (1, 2, 3)]
        names = self.rules(f"127.0.0.1 localhost\n{middle} envoy-gateway\n" + "".join(f"{host} {service} starling-peers\n" for host in self.hosts), "hosts")
        checked(libc.mount(names.encode(), b"/etc/hosts", None, 0x1000, None))
        self.addCleanup(libc.umount2, b"/etc/hosts", 2)
        self.ca.issue("envoy-gateway", "envoy-gateway", "localhost")
        self.identity = self.ca.issue("envoy", "localhost")
        self.certs = self.ca.issue("envoy-rate-limit", service)[0].parent
        # Envoy Gateway downloads an Envoy unless it finds one here.
        for version in ("1.39.0", "1.39.1"):
            (self.directory / f"data/envoy-versions/{version}/bin").mkdir(parents=True)
            (self.directory / f"data/envoy-versions/{version}/bin/envoy").symlink_to(envoy_binary())
        self.rules(version, "config/envoy-version")

    def apply(self, requests):
        policy = yaml.safe_load((examples / "policy.yaml").read_text())
        rules = policy["spec"]["rateLimit"]["global"]["rules"]
        rules[0]["limit"] = {"requests": requests, "unit": "Year"}
        rules += yaml.safe_load(more_rules)
        secret = {"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/tls", "metadata": {"name": "envoy", "namespace": "envoy-gateway-system"},
                  "data": {path.name: base64.b64encode(path.read_bytes()).decode() for path in self.identity}}
        (self.directory / "resources").mkdir(exist_ok=True)
        os.rename(self.rules(yaml.safe_dump_all([*yaml.safe_load_all(resources), policy, secret])), self.directory / "resources/all.yaml")

    def start_gateway(self):
        limits = yaml.safe_load((examples / "values.yaml").read_text())["config"]["envoyGateway"]["rateLimit"]
        homes = {f"{name}Home": str(self.directory / name) for name in ("config", "data", "state")} | {"runtimeDir": str(self.directory / "run")}
        config = {"apiVersion": "gateway.envoyproxy.io/v1alpha1", "kind": "EnvoyGateway", "extensionApis": {"enableBackend": True, "enableLua": True},
                  "gateway": {"controllerName": "gateway.envoyproxy.io/gatewayclass-controller"},
                  "rateLimit": {**limits, "failClosed": True, "timeout": "2s"},
                  "provider": {"type": "Custom", "custom": {"resource": {"type": "File", "file": {"paths": [str(self.directory / "resources")]}},
                                                            "infrastructure": {"type": "Host", "host": homes}}}}
        with (self.directory / "gateway.log").open("wb") as log:
            gateway = subprocess.Popen([os.environ["STARLING_ENVOY_GATEWAY"], "server", "-c", self.rules(yaml.safe_dump(config), "config/gateway.yaml")],
                                       stdout=log, stderr=log, start_new_session=True)
        self.addCleanup(gateway.wait)
        self.addCleanup(os.killpg, gateway.pid, signal.SIGKILL)

    def used(self, node, caller):
        return sum(row["used"] for row in node.get("/v1/top").json()["rows"] if caller in (row["principal"] or ""))

    def passed(self, header, value="a", cost=0):
        """Of eight requests. Each waits until all nodes know the one before."""
        count = 0
        for _ in range(8):
            status = status_for(header, value)
            self.assertIn(status, (200, 429))
            count += status == 200
            for node in self.nodes:
                wait_until("the counts", lambda node=node, count=count: self.used(node, value) >= count * cost and not any(peer["unacked_versions"] for peer in node.peers() if peer["state"] == "alive"))
        return count

    def certificate_of(self, node):
        with self.ca.client(self.identity).wrap_socket(socket.create_connection((node.address, 8081)), server_hostname=service) as connection:
            return connection.getpeercert()

    def test_a_policy_holds_while_it_and_the_certificates_change(self):
        self.prepare_machine()
        self.addCleanup(App(middle).close)
        self.apply(3)
        self.start_gateway()
        environment = {**as_ratelimit.environment("envoy-gateway:18001", self.certs), "NEIGHBORHOOD_HOST": "starling-peers"}
        self.nodes = [self.node(number, program=as_ratelimit.program(self.directory), environment=environment, bind="*") for number in (1, 2, 3)]
        self.wait_together(self.nodes)
        wait_equal("the rules", lambda: [node.status()["rules_count"] for node in self.nodes], [6] * 3, 40)
        wait_equal("Envoy", lambda: status_for("x-load"), 200, 60)
        self.assertEqual([self.passed(header) for header in ("x-user-id", "x-shared", "x-network", "x-trial")], [3, 2, 4, 8])
        self.assertEqual(self.passed("x-tokens", "spender", cost=400), 3)

        statuses = collections.Counter()
        with repeating(lambda: statuses.update([status_for("x-load", "steady")])):
            for requests in (5, 7, 9):
                before = self.certificate_of(self.nodes[0]), self.nodes[0].status()["rules_digest"]
                self.ca.issue("envoy-rate-limit", service)
                self.identity = self.ca.issue("renewed", "localhost")
                self.apply(requests)
                for node in self.nodes:
                    wait_until("the new certificate", lambda node=node, before=before: self.certificate_of(node) != before[0])
                    wait_until("the new policy", lambda node=node, before=before: node.status()["rules_digest"] != before[1])
                self.assertEqual(self.passed("x-user-id"), 2)
            goal = statuses[200] + 2000
            wait_until("the load to go on", lambda: statuses[200] >= goal, 60)
        print(f"under load: {dict(statuses)}; by node: {[node.status()['decisions']['allowed'] for node in self.nodes]}")
        self.assertEqual(list(statuses), [200])
        for node in self.nodes:
            wait_equal("the count of the load", lambda node=node: self.used(node, "steady"), statuses[200])
            self.assertGreater(node.status()["decisions"]["allowed"], 0)
            self.assertEqual(node.status()["verdict"], "healthy", node.status()["advice"])


if __name__ == "__main__":
    need_envoy()
    if why_not() or "STARLING_ENVOY_GATEWAY" not in os.environ:
        skip(why_not() or "no Envoy Gateway: set STARLING_ENVOY_GATEWAY to the program of its release v1.9")
    main()
