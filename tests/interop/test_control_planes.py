#!/usr/bin/env python3
"""The gateways' files for Kubernetes. No control plane runs here: a real Envoy gets what one makes of the files."""

import collections
import concurrent.futures
import functools
import json
import re
import time
import unittest

import yaml
from envoy_proxy import (
    Envoy,
    EnvoyCase,
    admin_port,
    app_port,
    gateway_port,
    need_envoy,
    tree,
)
from gateways.verified import assert_verified, envoy
from harness import main, wait_until
from harness.transcript import Transcript

istio = "scripts/gateways/envoy/istio.yaml"
peers = "k8s/envoy-gateway/peers.yaml"
extensions = "type.googleapis.com/envoy.extensions."
http_options = "envoy.extensions.upstreams.http.v3.HttpProtocolOptions"


def documents(path, kind=None):
    found = yaml.safe_load_all((tree / path).read_text(encoding="utf-8"))
    return [each for each in found if kind in (None, each.get("kind"))]


def place(host, port):
    return {"address": {"socket_address": {"address": host, "port_value": port}}}


def cluster_of(name, hosts, port):
    endpoints = [{"lb_endpoints": [{"endpoint": place(host, port)} for host in hosts]}]
    return {"name": name, "connect_timeout": "10s", "load_assignment": {"cluster_name": name, "endpoints": endpoints}}


def grpc_cluster_of(name, hosts):
    options = {"@type": f"type.googleapis.com/{http_options}", "explicit_http_config": {"http2_protocol_options": {}}}
    more = {"lb_policy": "LEAST_REQUEST", "typed_extension_protocol_options": {http_options: options}}
    return cluster_of(name, hosts, 8081) | more


class Holds:
    """For an EnvoyCase whose `translated` returns the rate limit filter and its cluster. Every caller is blocked."""

    def setUp(self):
        super().setUp()
        rule = {"name": "key", "match": {"principal": "*"}, "limits": [{"requests": 0, "per": "1d"}]}
        rules = self.rules(yaml.safe_dump({"domain": "gateway", "rules": [rule]}))
        self.nodes = [self.node(number, config=rules) for number in (1, 2, 3)]
        for node in self.nodes:
            node.wait_ready()
        self.app()
        self.limit, self.upstream = self.translated([node.address for node in self.nodes])

    def start(self):
        self.start_envoy()
        self.assert_denies()

    def start_envoy(self):
        actions = [{"request_headers": {"header_name": "x-api-key", "descriptor_key": "principal"}}]
        route = {"match": {"prefix": "/"}, "route": {"cluster": "app", "rate_limits": [{"actions": actions}]}}
        router = {"@type": extensions + "filters.http.router.v3.Router"}
        manager = {
            "@type": extensions + "filters.network.http_connection_manager.v3.HttpConnectionManager",
            "stat_prefix": "gateway",
            "http_filters": [{"name": "limit", "typed_config": self.limit}, {"name": "router", "typed_config": router}],
            "route_config": {"virtual_hosts": [{"name": "all", "domains": ["*"], "routes": [route]}]},
        }
        host, port = self.dns().server.split(":")
        resolver = {
            "@type": extensions + "network.dns_resolver.cares.v3.CaresDnsResolverConfig",
            "resolvers": [place(host, int(port))["address"]],
        }
        address = self.subnet.host(100)
        chains = [{"filters": [{"name": "http", "typed_config": manager}]}]
        config = {
            "admin": place(address, admin_port),
            "typed_dns_resolver_config": {"name": "envoy.network.dns_resolver.cares", "typed_config": resolver},
            "static_resources": {
                "listeners": [place(address, gateway_port) | {"filter_chains": chains}],
                "clusters": [cluster_of("app", [self.subnet.host(101)], app_port), self.upstream],
            },
        }
        self.gateway = Envoy(address, json.dumps(config), self.directory)
        self.addCleanup(self.gateway.close)

    def ask(self, _=None):
        return self.gateway.get("/", {"X-Api-Key": "alice"}).status

    def assert_denies(self):
        with concurrent.futures.ThreadPoolExecutor(10) as pool:
            self.assertEqual(collections.Counter(pool.map(self.ask, range(200))), {429: 200})

    def test_nodes_that_are_late_still_deny(self):
        self.start()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for node in self.nodes:
                node.pause()
            status = pool.submit(self.ask)
            wait_until("the request", lambda: self.gateway.stats("http.gateway.")["downstream_rq_total"] == 201)
            time.sleep(0.2)  # the delay under test
            for node in self.nodes:
                node.resume()
        self.assertEqual(status.result(), 429)

    def test_nothing_passes_while_a_dead_pod_is_listed(self):
        self.upstream.pop("outlier_detection", None)  # it would hide most faults of the retries
        self.start()
        self.nodes[0].kill()
        self.assert_denies()

    def test_nothing_passes_a_silent_pod_and_envoy_avoids_it(self):
        self.start()
        self.nodes[0].pause()
        self.addCleanup(self.nodes[0].resume)

        def is_avoided():
            self.assert_denies()
            return self.gateway.stats("cluster.").get(f"{self.upstream['name']}.outlier_detection.ejections_active")

        wait_until("Envoy to avoid the pod", is_avoided)

    def test_a_lost_machine_leaves_time_for_a_retry(self):
        self.assertLessEqual(2 * float(self.upstream["connect_timeout"][:-1]), float(self.limit["timeout"][:-1]))


class Istio(Holds, EnvoyCase):
    def translated(self, hosts):
        """As istiod 1.31 does."""
        patches = [patch for each in documents(istio, "EnvoyFilter") for patch in each["spec"]["configPatches"]]
        values = {patch["applyTo"]: patch["patch"]["value"] for patch in patches}
        limit = values["HTTP_FILTER"]["typed_config"]
        name = limit["rate_limit_service"]["grpc_service"]["envoy_grpc"]["cluster_name"]
        unlimited = dict.fromkeys(("max_pending_requests", "max_requests", "max_retries"), 2**32 - 1)
        cluster = grpc_cluster_of(name, hosts) | {"circuit_breakers": {"thresholds": [unlimited]}}
        for rule in documents(istio, "DestinationRule"):
            policy = rule["spec"]["trafficPolicy"]
            cluster["connect_timeout"] = policy["connectionPool"]["tcp"]["connectTimeout"]
            outliers = cluster["outlier_detection"] = policy["outlierDetection"]
            outliers["consecutive_5xx"] = outliers.pop("consecutive5xxErrors")
        return limit, cluster | values.get("CLUSTER", {})

    def test_the_guide_has_the_real_output(self):
        settings = re.findall(r"env\.(\w+)=(\w+)", (tree / "docs/istio.md").read_text(encoding="utf-8"))
        hosts = ",".join(self.subnet.host(number) for number in (4, 5, 6))
        rules = tree / "scripts/gateways/envoy/rules.yaml"
        nodes = [self.node(number, dict(settings), config=rules, neighborhood_host=hosts) for number in (4, 5, 6)]
        self.wait_together(nodes)
        node = nodes[0].wait_ready()
        self.limit, self.upstream = self.translated([node.address])
        # No short timeout and no pings, so that a stalled machine lets no request pass.
        self.limit["timeout"] = "30s"
        self.upstream |= grpc_cluster_of(self.upstream["name"], [node.address])
        self.start_envoy()
        places = {"GATEWAY": f"{self.gateway.address}:{gateway_port}", "STARLING_SERVER": node.address}
        with Transcript(self, "docs/istio.md", environment=places) as guide:
            assert_verified(self, guide, node=node.name, nodes_count=3, **envoy)


class EnvoyGateway(Holds, EnvoyCase):
    def translated(self, hosts):
        """As Envoy Gateway 1.9 does, but without TLS. The cluster IP leads to the first pod."""
        values = documents("k8s/envoy-gateway/values.yaml")[0]["config"]["envoyGateway"]
        limit = {
            "@type": extensions + "filters.http.ratelimit.v3.RateLimit",
            "domain": "gateway",
            "timeout": values["rateLimit"].get("timeout", "0.02s"),
            "rate_limit_service": {"grpc_service": {"envoy_grpc": {"cluster_name": "ratelimit_cluster"}}},
        }
        cluster = grpc_cluster_of("ratelimit_cluster", hosts[:1])
        dns = {"@type": extensions + "clusters.dns.v3.DnsCluster", "dns_lookup_family": "V4_PREFERRED"}
        cluster["cluster_type"] = {"name": "envoy.cluster.dns", "typed_config": dns}
        for service in documents(peers, "Service"):
            self.dns().set("{name}.{namespace}.svc.cluster.local".format(**service["metadata"]), hosts)
        if values.get("extensionApis", {}).get("enableEnvoyPatchPolicy"):
            for patch in documents("k8s/envoy-gateway/patch.yaml")[0]["spec"]["jsonPatches"]:
                self.assertEqual((patch["name"], patch["operation"]["op"]), (cluster["name"], "add"))
                _, *steps, last = (
                    int(step) if step.isdigit() else step for step in patch["operation"]["path"].split("/")
                )
                functools.reduce(lambda part, step: part[step], steps, cluster)[last] = patch["operation"]["value"]
        return limit, cluster

    def test_the_circuit_breakers_are_those_that_hold_in_a_flood(self):
        flooded = documents("scripts/gateways/envoy/ratelimit.yaml")[0]["static_resources"]["clusters"][-1]
        self.assertEqual(self.upstream.get("circuit_breakers"), flooded["circuit_breakers"])


class Files(unittest.TestCase):
    def manifests(self):
        texts = {path: path.read_text(encoding="utf-8") for path in tree.glob("scripts/gateways/*/*.yaml")}
        found = {path: text for path, text in texts.items() if "\napiVersion:" in text}
        self.assertIn(tree / istio, found)
        return found

    def test_istio_selects_a_gateway_of_the_gateway_api(self):
        first, second = (each["spec"] | each["metadata"] for each in documents(istio, "EnvoyFilter"))
        self.assertNotIn("workloadSelector", first | second)
        self.assertEqual([each["kind"] for each in first["targetRefs"]], ["Gateway"])
        self.assertEqual((first["namespace"], first["targetRefs"]), (second["namespace"], second["targetRefs"]))

    def test_all_agree_on_the_namespace_and_the_label(self):
        for path, text in self.manifests().items():
            with self.subTest(path.name):
                self.assertRegex(text, r'starling-client"?: ?"true"')
                named = re.findall(
                    r"starling\.(\w+)\.svc|name: starling, namespace: (\w+)|Service: (\w+)/starling", text
                )
                self.assertEqual(set(map("".join, named)), {"gateways"})

    def test_each_reference_to_the_service_has_its_grant(self):
        for path in self.manifests():
            for each in documents(path):
                if "backendRef" not in str(each):
                    continue
                with self.subTest(path.name):
                    (grant,) = documents(path, "ReferenceGrant")
                    source = {"group": each["apiVersion"].split("/")[0], "kind": each["kind"]}
                    self.assertEqual(grant["metadata"]["namespace"], "gateways")
                    self.assertEqual(grant["spec"]["from"], [source | {"namespace": each["metadata"]["namespace"]}])
                    self.assertEqual(grant["spec"]["to"], [{"group": "", "kind": "Service", "name": "starling"}])

    def test_none_replaces_the_configuration_of_a_gateway(self):
        self.assertEqual([path.name for path in self.manifests() if documents(path, "ConfigMap")], [])

    def test_the_middleware_is_the_one_that_runs_in_traefik(self):
        tested = documents("scripts/gateways/traefik/dynamic.yaml")[0]["http"]["middlewares"]["starling"]
        tested["forwardAuth"]["address"] = "http://starling.gateways.svc.cluster.local:8080/v1/check"
        self.assertEqual(documents("scripts/gateways/traefik/middleware.yaml")[0]["spec"], tested)

    def test_other_pods_reach_only_tls_and_metrics_of_envoy_gateways_nodes(self):
        (policy,) = (each["spec"] for each in documents(peers, "NetworkPolicy"))
        nodes = {"matchLabels": documents(peers, "Service")[0]["spec"]["selector"]}
        self.assertEqual((policy["podSelector"], policy["policyTypes"]), (nodes, ["Ingress"]))
        self.assertEqual(
            [
                (rule.get("from"), ["{protocol} {port}".format(**each) for each in rule["ports"]])
                for rule in policy["ingress"]
            ],
            [([{"podSelector": nodes}], ["UDP 4290", "UDP 4291"]), (None, ["TCP 8081", "TCP 19001"])],
        )


if __name__ == "__main__":
    need_envoy()
    main()
