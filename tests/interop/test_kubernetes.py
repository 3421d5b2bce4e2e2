#!/usr/bin/env python3
"""k8s/ without Kubernetes: every overlay and component built by a real kustomize, held against the schemas of many versions of
Kubernetes and against the binary itself; pods of them started as far as addresses of one machine go, with nginx in front."""

import copy
import functools
import http.client
import json
import pathlib
import re
import subprocess
import sys
import tempfile
import textwrap
import unittest

from envoy_proxy import Envoy, envoy_binary, replaced
from kubernetes import (
    Facts,
    Kustomize,
    complaints,
    components,
    configmap_volume,
    environment_of,
    node_container,
    of_kind,
    overlays,
)
from kubernetes.checks import nodes, pod_of, rollouts, starts, workloads
from kubernetes.kubelet import Kubelet
from kubernetes.platforms import allows, open_ports, take_ids

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "integration"))

from harness import (
    ClusterCase,
    binary,
    free_of_settings,
    long_window,
    main,
    request,
    skip,
    wait_until,
)

tree = pathlib.Path(__file__).resolve().parents[2]
gateways = tree / "scripts/gateways"
kustomize = Kustomize()
kubernetes_minor_min = 30  # from which on preStop sleeps without a shell; k8s/README.md says so
with_crds = {"PodMonitor", "PrometheusRule", "ServiceMonitor"}


@functools.cache
def sets():
    """name -> documents of everything that a user may apply: overlays alone, and base with each component and with all of them."""
    found = {name: kustomize.build(name) for name in overlays()}
    for name in components():
        found[f"base + {name}"] = kustomize.build("base", name)
    found["base + everything"] = kustomize.build("base", *components())
    found["overlays/statefulset + admin-token"] = kustomize.build("overlays/statefulset", "components/admin-token")
    found["overlays/daemonset + sealed"] = kustomize.build("overlays/daemonset", "components/sealed")
    found["overlays/envoy-ratelimit + networkpolicy"] = kustomize.build("overlays/envoy-ratelimit", "components/networkpolicy")
    return found


def envoy_parts(documents):
    """The text of Envoy's file, and its command with the variables filled in as by the kubelet."""
    text = next(each["data"]["envoy.yaml"] for each in of_kind(documents, "ConfigMap") if "envoy.yaml" in each["data"])
    container, = (each for workload in workloads(documents) for each in pod_of(workload)["spec"]["containers"] if each["name"] == "envoy")
    variables = environment_of(container, "gateway")
    return text, [re.sub(r'"\$\((\w+)\)"', lambda name: variables[name[1]], each) for each in container.get("command", [])]


def envoy_config(documents):
    """Both parts as one file, in which the cluster has the name of its statistics."""
    text, command = envoy_parts(documents)
    text += command[-1].partition("  clusters:\n")[2]
    return re.sub(r"name: starling-nodes\b.*", "name: starling", replaced(text, "      alt_stat_name: starling\n", "", 1))


class ManifestCase(ClusterCase):
    @classmethod
    def setUpClass(cls):
        cls.sets = sets()
        cls.facts = Facts(binary(), free_of_settings())


class Manifests(ManifestCase):
    def test_all_of_them_hold_together_and_fit_the_binary(self):
        for name, documents in self.sets.items():
            with self.subTest(set=name):
                self.assertEqual(complaints(documents, self.facts), [])

    def test_every_version_of_kubernetes_knows_every_field(self):
        try:
            import kubernetes_validate
        except ImportError:
            self.skipTest("no kubernetes-validate; scripts/interop --install --only kubernetes brings it")
        utils = kubernetes_validate.utils
        self.addCleanup(setattr, utils, "schema_contents", utils.schema_contents)
        utils.schema_contents = functools.cache(utils.schema_contents)  # else a megabyte is read for each document
        versions = [each for each in kubernetes_validate.utils.all_versions() if int(each.split(".")[1]) >= kubernetes_minor_min]
        self.assertGreater(len(versions), 2)
        checked = {}
        for name, documents in self.sets.items():
            for document in documents:
                if document["kind"] not in with_crds:
                    checked[repr(document)] = (name, document)
        for version in versions:
            for name, document in checked.values():
                with self.subTest(set=name, kind=document["kind"], version=version):
                    kubernetes_validate.validate(document, version, strict=True)
        broken = copy.deepcopy(self.sets["base"])
        of_kind(broken, "Deployment")[0]["spec"]["template"]["spec"]["containers"][0]["readynessProbe"] = {}
        with self.assertRaises(kubernetes_validate.ValidationError):
            for document in broken:
                kubernetes_validate.validate(document, versions[-1], strict=True)

    def test_rules_are_such_that_a_node_takes_them(self):
        for name, documents in self.sets.items():
            for each in of_kind(documents, "ConfigMap"):
                for file, text in each["data"].items():
                    if file.endswith(".yaml") and "rules:" in text:
                        done = self.starling("config", "validate", self.rules(text))
                        self.assertEqual(done.returncode, 0, f"{name} {file}: {done.stderr}")

    def test_a_broken_manifest_is_complained_about(self):
        """Each way to break one, and the check that must notice."""
        deployment, container, service, policy = self.parts
        for check, breakage in (
                ("selectors", lambda docs: deployment(docs)["spec"]["template"]["metadata"]["labels"].pop("app.kubernetes.io/instance")),
                ("selectors", lambda docs: of_kind(docs, "PodDisruptionBudget")[0]["spec"]["selector"]["matchLabels"].update(app="x")),
                ("selectors", lambda docs: service(docs, "starling")["spec"]["selector"].update({"app.kubernetes.io/version": "0.2.0"})),
                ("references", lambda docs: deployment(docs)["spec"]["template"]["spec"].update(serviceAccountName="default")),
                ("references", lambda docs: deployment(docs)["spec"].update(replicas=3)),
                ("services", lambda docs: service(docs, "starling")["spec"]["ports"][0].update(targetPort="web")),
                ("services", lambda docs: service(docs, "starling-nodes")["spec"]["ports"][1].update(appProtocol="grpc")),
                ("services", lambda docs: service(docs, "starling-peers")["spec"]["ports"][0].update(protocol="TCP")),
                ("discovery", lambda docs: service(docs, "starling-peers")["spec"].pop("publishNotReadyAddresses")),
                ("discovery", lambda docs: service(docs, "starling-peers")["spec"]["ports"].pop()),
                ("discovery", lambda docs: container(docs)["env"][0].update(value="starling-pears")),
                ("node_containers", lambda docs: container(docs)["ports"].pop()),
                ("node_containers", lambda docs: container(docs)["env"].append({"name": "STARLING_DRAIN", "value": "5s"})),
                ("node_containers", lambda docs: container(docs).update(command=["sh", "-c", "starling node"])),
                ("probes", lambda docs: container(docs)["livenessProbe"]["httpGet"].update(path="/readyz")),
                ("probes", lambda docs: container(docs).pop("startupProbe")),
                ("endings", lambda docs: deployment(docs)["spec"]["template"]["spec"].update(terminationGracePeriodSeconds=15)),
                ("starts", lambda docs: container(docs)["startupProbe"].update(failureThreshold=30)),
                ("rollouts", lambda docs: (deployment(docs)["spec"].pop("minReadySeconds"), container(docs).pop("lifecycle"))),
                ("endings", lambda docs: container(docs).pop("lifecycle")),
                ("endings", lambda docs: container(docs)["env"].append({"name": "STARLING_DRAIN_TIMEOUT", "value": "25s"})),
                ("restricted", lambda docs: container(docs)["securityContext"].pop("readOnlyRootFilesystem")),
                ("restricted", lambda docs: deployment(docs)["spec"]["template"]["spec"]["securityContext"].update(runAsUser=0)),
                ("volumes", lambda docs: container(docs)["volumeMounts"][0].update(subPath="rules.yaml")),
                ("volumes", lambda docs: deployment(docs)["spec"]["template"]["spec"]["volumes"][0]["configMap"].update(name="rules")),
                ("volumes", lambda docs: deployment(docs)["spec"]["template"]["spec"]["volumes"][-1]["secret"].update(defaultMode=0o444)),
                ("labels", lambda docs: service(docs, "starling")["metadata"]["labels"].pop("app.kubernetes.io/part-of")),
                ("policies", lambda docs: policy(docs)["egress"].pop(1)),
                ("policies", lambda docs: policy(docs)["egress"][0]["ports"].pop()),
                ("policies", lambda docs: policy(docs)["ingress"][0].pop("from")),
                ("policies", lambda docs: policy(docs)["ingress"][1]["ports"][0].update(port=8088)),
                ("resources", lambda docs: container(docs)["resources"].pop("limits")),
                ("images", lambda docs: container(docs).update(image="starling:latest")),
                ("images", lambda docs: deployment(docs)["spec"]["template"]["metadata"]["labels"].update(
                    {"app.kubernetes.io/version": "0.0.9"}))):
            with self.subTest(check=check):
                broken = copy.deepcopy(self.sets["base + everything"])
                breakage(broken)
                self.assertIn(check, {each.partition(":")[0] for each in complaints(broken, self.facts)})

    def test_a_service_that_names_a_sidecars_port_is_complained_about(self):
        broken = copy.deepcopy(self.sets["overlays/sidecar-nginx"])
        _, _, service, _ = self.parts
        service(broken, "rate-limit-discovery")["spec"]["ports"][0].update(targetPort="rate-limit-dc")
        self.assertEqual([each.partition(":")[0] for each in complaints(broken, self.facts)], ["services"])

    @property
    def parts(self):
        def deployment(all_of):
            return of_kind(all_of, "Deployment")[0]

        def service(all_of, name):
            return next(each for each in of_kind(all_of, "Service") if each["metadata"]["name"] == name)

        return (deployment, lambda all_of: deployment(all_of)["spec"]["template"]["spec"]["containers"][0], service,
                lambda all_of: of_kind(all_of, "NetworkPolicy")[0]["spec"])


class OwnKustomizations(ManifestCase):
    """What people write on top of k8s/ has its effect, or fails."""

    @staticmethod
    def text(overlay, *names, **more):
        return json.dumps({"resources": [f"{{k8s}}/{overlay}"], "components": [f"{{k8s}}/components/{each}" for each in names], **more})

    def complaints(self, documents):
        """A StatefulSet's serviceName cannot be changed, so it stays without prefix."""
        return [each for each in complaints(documents, self.facts) if not each.endswith("expected the Service starling-peers")]

    def test_each_component_has_its_effect_on_each_overlay_or_fails_in_words(self):
        refused = {("overlays/daemonset", "hpa"), ("overlays/sidecar-nginx", "networkpolicy"), ("overlays/sidecar-nginx", "dns-clients")}
        for overlay in overlays():
            names = {each.removeprefix("components/") for each in components()} - {overlay.removeprefix("overlays/")}
            for name in [each for each in names if (overlay, each) in refused]:
                names.remove(name)
                with self.subTest(overlay=overlay, component=name), self.assertRaisesRegex(AssertionError, f"remove the component {name}"):
                    kustomize.build_text(self.text(overlay, name))
            with self.subTest(overlay=overlay):
                documents = kustomize.build_text(self.text(overlay, *sorted(names)))
                self.assertEqual(complaints(documents, self.facts), [])
                (workload, container), = nodes(documents)
                mounted = {each["mountPath"] for each in container["volumeMounts"]}
                for variable in ("STARLING_KEY_FILE", "STARLING_ADMIN_TOKEN_FILE"):
                    self.assertIn(environment_of(container, "pod").get(variable, "").rpartition("/")[0], mounted, variable)
                scaled = [each["spec"]["scaleTargetRef"] for each in of_kind(documents, "HorizontalPodAutoscaler")]
                self.assertEqual([(each["kind"], each["name"]) for each in scaled],
                                 [(workload["kind"], workload["metadata"]["name"])] if "hpa" in names else [])
                monitor, = of_kind(documents, "PodMonitor")
                self.assertLessEqual(monitor["spec"]["selector"]["matchLabels"].items(), pod_of(workload)["metadata"]["labels"].items())
                for other in workloads(documents):
                    if other is not workload:
                        self.assertIn(other, self.sets[overlay])

    def test_for_openshift_only_the_ids_are_removed(self):
        for overlay in (*overlays(), "example-gateway"):
            with self.subTest(overlay=overlay):
                usual, fitted = (kustomize.build_text(self.text(overlay, "sealed", "admin-token", namePrefix="a-", transformers=each))
                                 for each in ([], ["{k8s}/openshift"]))
                self.assertTrue(take_ids(usual))
                self.assertEqual(fitted, usual)

    def test_names_follow_prefix_suffix_and_namespace(self):
        for overlay in overlays():
            with self.subTest(overlay=overlay):
                inner = {"inner/kustomization.yaml": self.text(overlay, namePrefix="prod-")}
                more = [] if overlay == "overlays/daemonset" else ["{k8s}/components/hpa"]
                documents = kustomize.build_text(
                    json.dumps({"resources": ["inner"], "components": more, "nameSuffix": "-eu", "namespace": "shop"}), inner)
                self.assertEqual(self.complaints(documents), [])
                self.assertEqual([each for each in documents if each["apiVersion"].startswith("starling.")], [])
                if overlay == "overlays/envoy-ratelimit":
                    self.assertIn("{address: prod-starling-nodes-eu, port_value: 8081}", "".join(envoy_parts(documents)[1]))

    def test_a_prefix_changes_no_other_variable(self):
        variables = {"STARLING_CLUSTER": "starling", "neighborhood.host": "elsewhere"}
        patch = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "starling"}, "spec": {"template": {"spec": {
            "containers": [{"name": "starling", "env": [{"name": name, "value": value} for name, value in variables.items()]}]}}}}
        (_, container), = nodes(kustomize.build_text(self.text("base", namePrefix="prod-", patches=[{"patch": json.dumps(patch)}])))
        self.assertLessEqual(variables.items(), environment_of(container, "pod").items())

    def test_two_installations_share_a_namespace(self):
        for overlay, policy in (("overlays/envoy-ratelimit", ["networkpolicy"]), ("overlays/saved-counts", ["networkpolicy"]),
                                ("overlays/sidecar-nginx", []), ("base", [])):
            with self.subTest(overlay=overlay):
                files = {f"{name}/kustomization.yaml": self.text(overlay, "own-selectors", *policy, namePrefix=f"{name}-") for name in "ab"}
                documents = kustomize.build_text("resources: [a, b]\n", files)
                self.assertEqual(len(nodes(documents)), 2)
                self.assertEqual(self.complaints(documents), [])

    def test_what_cannot_be_changed_is_as_released(self):
        for overlay in overlays():
            for workload in workloads(kustomize.build_text(self.text(overlay, namePrefix="prod-"))):
                with self.subTest(overlay=overlay):
                    spec, name = workload["spec"], workload["metadata"]["name"].removeprefix("prod-")
                    program = "starling" if node_container(pod_of(workload)) else "envoy"
                    self.assertEqual(spec["selector"],
                                     {"matchLabels": {"app.kubernetes.io/name": program, "app.kubernetes.io/instance": name}})
                    if workload["kind"] == "StatefulSet":
                        self.assertEqual((spec["serviceName"], spec["podManagementPolicy"]), ("starling-peers", "Parallel"))

    def test_envoy_takes_its_command_with_our_file_and_with_a_copy_of_the_example(self):
        if envoy_binary() is None:
            self.skipTest("no Envoy; scripts/interop --install --only envoy-ratelimit brings it")
        ours, command = envoy_parts(self.sets["overlays/envoy-ratelimit"])
        example = (gateways / "envoy/ratelimit.yaml").read_text(encoding="utf-8")
        for text, clusters in ((ours, 2), (example, 3)):
            done = subprocess.run([envoy_binary(), *command[1:], "--mode", "validate", "--config-path", self.rules(text, "envoy.yaml")],
                                  capture_output=True, text=True, timeout=60, check=False)
            self.assertEqual(done.returncode, 0, done.stderr[-500:])
            self.assertIn(f"loading {clusters} cluster(s)", done.stderr)


class Policies(ManifestCase):
    """Who reaches which port of a node, if the network plugin enforces policies."""

    def reach(self, documents, namespace, labels):
        (workload, _), = nodes(documents)
        policy, = of_kind(documents, "NetworkPolicy")
        return open_ports(policy, pod_of(workload), namespace, labels)

    def test_by_default_only_the_own_namespace_and_labelled_pods_reach_the_ports_for_gateways(self):
        of_gateways = {"http", "grpc", "admin"}
        for overlay in sorted(set(overlays()) - {"overlays/sidecar-nginx"}):
            with self.subTest(overlay=overlay):
                documents = self.sets[overlay]
                of_nodes = pod_of(nodes(documents)[0][0])["metadata"]["labels"]
                self.assertEqual(self.reach(documents, "gateways", of_nodes), of_gateways | {"rate-limit-dc", "dc-heartbeat"})
                self.assertEqual(self.reach(documents, "gateways", {}), of_gateways)
                self.assertEqual(self.reach(documents, "shop", {"starling-client": "true"}), of_gateways)
                for labels in ({}, {"starling-client": "false"}, of_nodes):
                    self.assertEqual(self.reach(documents, "shop", labels), {"admin"})
                self.assertEqual(of_kind(documents, "NetworkPolicy")[0]["spec"]["policyTypes"], ["Ingress"])

    def test_labels_in_selectors_lock_out_no_gateway(self):
        documents = kustomize.build_text(OwnKustomizations.text("base", labels=[{"pairs": {"team": "edge"}, "includeSelectors": True}]))
        for namespace, labels in (("gateways", {}), ("shop", {"starling-client": "true"})):
            self.assertEqual(self.reach(documents, namespace, labels), {"http", "grpc", "admin"})

    def test_the_component_leaves_nothing_of_the_default_policy(self):
        """Policies add up. Under another name, the wider one would stay in the cluster."""
        alone = kustomize.build_text("components: ['{k8s}/components/networkpolicy']\n")
        narrowed = self.sets["base + components/networkpolicy"]
        self.assertEqual(of_kind(narrowed, "NetworkPolicy"), alone)
        self.assertEqual(alone[0]["metadata"]["name"], of_kind(self.sets["base"], "NetworkPolicy")[0]["metadata"]["name"])
        self.assertEqual([self.reach(narrowed, namespace, {}) for namespace in ("gateways", "shop", "monitoring")], [set(), set(), {"admin"}])

    def test_the_patches_of_the_reference_have_their_effect(self):
        text = (tree / "k8s/reference.md").read_text(encoding="utf-8")
        opens, removes = map(textwrap.dedent, re.findall(r"(?m)^    patches:\n(?:     .*\n)+", text))
        opened, = of_kind(kustomize.build_text("resources: ['{k8s}/base']\n" + opens), "NetworkPolicy")
        self.assertEqual([allows(opened, "ingress", namespace, {}, 8082) for namespace in ("gateways", "shop")], [True, False])
        self.assertEqual(kustomize.build_text("resources: ['{k8s}/base']\n" + removes),
                         [each for each in self.sets["base"] if each["kind"] != "NetworkPolicy"])

    def test_only_a_sidecar_keeps_its_ports_for_gateways_on_loopback(self):
        for overlay in overlays():
            (_, container), = nodes(self.sets[overlay])
            self.assertEqual(environment_of(container, "pod").get("STARLING_BIND"), "local" if "sidecar" in overlay else None, overlay)


class EnvoyGateway(ManifestCase):
    def test_its_pods_start_and_stop_like_ours(self):
        values, = kustomize.load((tree / "k8s/envoy-gateway/values.yaml").read_text(encoding="utf-8"))
        provider = values["config"]["envoyGateway"]["provider"]["kubernetes"]
        self.assertEqual(provider.get("rateLimitPDB", {}).get("maxUnavailable"), 1)
        given = provider["rateLimitDeployment"]
        workload = {"kind": "Deployment", "metadata": {"name": "envoy-ratelimit"}, **given["patch"]["value"]}
        container, = pod_of(workload)["spec"]["containers"]
        self.assertEqual(container["name"], "envoy-ratelimit")  # any other name would add a container
        self.assertGreater(container["lifecycle"]["preStop"]["sleep"]["seconds"], 0)
        container.update(given["container"], startupProbe={"periodSeconds": 10, "failureThreshold": 30})  # as in its version 1.9
        self.assertEqual(len(nodes([workload])), 1)
        self.assertEqual([*starts([workload], self.facts), *rollouts([workload], self.facts)], [])

    def test_its_guide_gives_the_nodes_a_key_and_keeps_their_other_settings(self):
        plain, keyed = (
            kustomize.load((tree / "k8s/envoy-gateway" / name).read_text(encoding="utf-8"))[0]
            ["config"]["envoyGateway"]["provider"]["kubernetes"]["rateLimitDeployment"] for name in ("values.yaml", "keys.yaml"))
        (mount,), (volume,) = keyed["container"]["volumeMounts"], keyed["pod"]["volumes"]
        key_file = {"name": "STARLING_KEY_FILE", "value": f"{mount['mountPath']}/keys"}
        self.assertEqual(keyed["container"]["env"], [*plain["container"]["env"], key_file])
        self.assertEqual((volume["name"], volume["secret"]["defaultMode"]), (mount["name"], 0o440))
        self.assertRegex((tree / "docs/envoy-gateway.md").read_text(encoding="utf-8"),
                         rf"(?s)create secret generic {volume['secret']['secretName']} --from-literal=keys=.*values.yaml -f \S+/keys.yaml")

    def test_its_guide_creates_the_service_before_the_pods(self):
        text = (tree / "docs/envoy-gateway.md").read_text(encoding="utf-8")
        self.assertLess(text.index("apply -f k8s/envoy-gateway/peers.yaml"), text.index("helm upgrade --install"))


class Guide(unittest.TestCase):
    """The pages in k8s/ and the Dockerfile."""

    def test_it_tells_of_everything_and_quotes_what_is_said(self):
        text = (tree / "k8s/reference.md").read_text(encoding="utf-8")
        for name in overlays() + components():
            self.assertIn(name, text)
        sources = "".join(path.read_text(encoding="utf-8") for path in sorted((tree / "src").rglob("*.cpp")))
        sources = re.sub(r'"\s*\n\s*"', "", sources)
        quoted = [phrase for row in re.findall(r"^\| ([^\n]*) \|$", text.partition("says most often")[2], re.MULTILINE)
                  for phrase in re.findall(r"`([^`]+)`", row.split(" | ")[1] if len(row.split(" | ")) > 2 else "")]
        self.assertGreater(len(quoted), 8)
        for phrase in quoted:
            with self.subTest(phrase=phrase):
                words = re.sub(r"\b4290\b", "{}", phrase)
                self.assertTrue(words in sources, f"expected src to say {words!r}")

    def test_its_commands_for_any_pod_name_the_container(self):
        text = "".join(page.read_text(encoding="utf-8") for page in sorted(tree.glob("k8s/*.md")))
        self.assertEqual(re.findall(r'kubectl (?:-n gateways )?exec "\$pod" (\S+ \S+)', text), ["-c starling"])

    def test_its_kustomization_to_copy_builds(self):
        text = (tree / "k8s/README.md").read_text(encoding="utf-8")
        lines = text.partition("    # kustomization.yaml\n")[2].partition("\n\n")[0].splitlines()
        documents = kustomize.build_text("\n".join(line[4:] for line in lines).replace("k8s/", "{k8s}/"),
                                         {"rules.yaml": "rules: []\n"})
        self.assertEqual({each["metadata"]["namespace"] for each in documents}, {"gateways"})
        workload, = workloads(documents)
        container = node_container(pod_of(workload), "registry.example/starling")
        claim, = workload["spec"]["volumeClaimTemplates"]
        self.assertIn({"name": claim["metadata"]["name"], "mountPath": environment_of(container, "pod")["STARLING_STATE_DIR"]},
                      container["volumeMounts"])
        self.assertLess(text.index("kubectl get storageclass"), text.index("### With Helm"))
        self.assertEqual(set(re.findall(r"-n gateways .* (\w+)/starling\b", text)), {workload["kind"].lower()})
        self.assertEqual(container["image"], "registry.example/starling:0.13.0")
        self.assertIn({"rules.yaml": "rules: []\n"}, [each["data"] for each in of_kind(documents, "ConfigMap")])
        self.assertEqual(len(of_kind(documents, "NetworkPolicy")), 1)
        volumes = pod_of(workload)["spec"]["volumes"]
        self.assertEqual({each["secret"]["secretName"] for each in volumes if "secret" in each},
                         set(re.findall(r"create secret generic (\S+)", text)))

    def test_the_policy_admits_its_gateway_by_the_label(self):
        policy, = of_kind(sets()["base + components/networkpolicy"], "NetworkPolicy")
        gateway, = workloads(kustomize.build("example-gateway"))
        namespace, labels = gateway["metadata"]["namespace"], pod_of(gateway)["metadata"]["labels"]
        self.assertNotEqual(namespace, "gateways")
        self.assertEqual([allows(policy, "ingress", namespace, labels, port) for port in (8080, 8081, 9090)], [True, True, False])
        del labels["starling-client"]
        self.assertFalse(allows(policy, "ingress", namespace, labels, 8081))

    def test_the_policy_admits_its_tools_pod_to_the_check_port_and_the_admin_port(self):
        text = (tree / "k8s/README.md").read_text(encoding="utf-8")
        (namespace, label, value), = re.findall(r"kubectl -n (\S+) run starling-tools .*--labels=(\S+)=(\S+)", text)
        policy, = of_kind(sets()["base + components/networkpolicy"], "NetworkPolicy")
        self.assertEqual([allows(policy, "ingress", namespace, {label: value}, port) for port in (8080, 9090)], [True, True])
        self.assertEqual(set(re.findall(r"kubectl -n (\S+) .*starling-tools", text)), {namespace})

    def test_it_needs_no_compiler_and_builds_each_image_that_it_names(self):
        text = (tree / "k8s/README.md").read_text(encoding="utf-8")
        commands = "\n".join(re.findall(r"(?m)^(?:    |[$>] ).*", text))
        self.assertEqual(re.findall(r"\b(?:build|scripts)/\S+", commands), [])
        built = re.findall(r"docker build -f k8s/Dockerfile (?:--target (\S+) )?-t (\S+) \.", commands)
        stages = re.findall(r"(?m)^FROM \S+(?: AS (\S+))?$", (tree / "k8s/Dockerfile").read_text(encoding="utf-8"))
        self.assertEqual([target for target, _ in built], [stages[-1], stages[-2]])
        self.assertEqual(set(re.findall(r"registry\.example/[\w-]+:\S+", commands)), {image for _, image in built})
        self.assertEqual({image.rpartition(":")[2] for _, image in built}, {Facts(binary(), free_of_settings()).version})

    def test_its_commands_name_their_namespace(self):
        text = "".join(page.read_text(encoding="utf-8") for page in sorted(tree.glob("k8s/*.md")))
        commands = re.findall(r"(?:kubectl|helm) [^|&#\n]*", "\n".join(re.findall(r"(?m)^(?:    |\$ ).*", text)))
        self.assertGreater(len(commands), 20)
        self.assertEqual([each for each in commands if not re.search(r" -n |create namespace|get storageclass|apply -k (\.|k8s/example-gateway)", each)], [])

    def test_the_dockerfile_passes_a_linter(self):
        linter = next((path for path in sorted(tree.glob("build*/interop/node_modules/.bin/dockerfilelint"))), None)
        if linter is None:
            self.skipTest("no dockerfilelint; scripts/interop --install --only kubernetes brings it")
        good = (tree / "k8s/Dockerfile").read_text(encoding="utf-8")
        for text, fine in ((good, True), (good.replace("USER ", "USR "), False), (good.replace("debian:bookworm", "debian"), False)):
            with tempfile.NamedTemporaryFile("w", suffix="Dockerfile", encoding="utf-8") as file:
                file.write(text)
                file.flush()
                done = subprocess.run([linter, file.name], capture_output=True, text=True, timeout=60, check=False)
            self.assertEqual(done.returncode == 0, fine, done.stdout + done.stderr)


class Copies(ManifestCase):
    """Kustomize reads no file above its folder, so what people copy from scripts/gateways is there a second time."""

    def test_nginx(self):
        data = self.data("overlays/sidecar-nginx", "gateway-nginx")
        for name in ("check.conf", "limit.conf", "fail-open.conf"):
            self.assertEqual(data[name], (gateways / "nginx" / name).read_text(encoding="utf-8"), name)
        self.assertEqual(self.instructions(data["site.conf"].replace("unix:/run/starling/http.sock", "127.0.0.1:8080")
                                           .replace("listen 8000", "listen 127.0.0.1:8000").replace("/dev/stdout", "/var/log/nginx/starling.log")),
                         self.instructions((gateways / "nginx/site.conf").read_text(encoding="utf-8")))
        grace = of_kind(self.sets["overlays/sidecar-nginx"], "Deployment")[0]["spec"]["template"]["spec"]
        clients_s = int(re.search(r"worker_shutdown_timeout (\d+)s;", data["nginx.conf"])[1])
        sleep_s = grace["containers"][0]["lifecycle"]["preStop"]["sleep"]["seconds"]
        drain_s = self.facts.drain_seconds(grace["initContainers"][0])
        self.assertGreater(grace["terminationGracePeriodSeconds"], sleep_s + clients_s + drain_s)

    def test_envoy(self):
        ours = envoy_config(self.sets["overlays/envoy-ratelimit"])
        theirs = (gateways / "envoy/ratelimit.yaml").read_text(encoding="utf-8")
        ours = ours.replace("0.0.0.0", "127.0.0.1").replace("address: starling-nodes", "address: 127.0.0.1")
        self.assertIn("retry_back_off: {base_interval: 0.01s, max_interval: 3s}", ours)  # stopped pods are silent
        backend = ours[ours.index("    - name: backend\n"):ours.index("  clusters:\n")]
        self.assertEqual(self.instructions(ours.replace(backend, "")), self.instructions(theirs))
        self.assertEqual(self.data("overlays/envoy-ratelimit", "starling-rules")["rules.yaml"],
                         (gateways / "envoy/rules.yaml").read_text(encoding="utf-8"))

    def data(self, name, configmap):
        return next(each["data"] for each in of_kind(self.sets[name], "ConfigMap")
                    if re.fullmatch(configmap + "(-[a-z0-9]{10})?", each["metadata"]["name"]))

    @staticmethod
    def instructions(text):
        """Without comments and empty lines."""
        lines = [re.sub(r"(^|\s+)#.*", "", line) for line in text.splitlines()]
        return [re.sub(r"\s+$", "", line) for line in lines if line.strip()]


class Pods(Kubelet, ManifestCase):
    """Pods of each overlay, three of each where there is no other number: their command, environment and volumes."""

    def test_they_listen_answer_their_probes_and_find_each_other(self):
        for index, name in enumerate(overlays()):
            documents = self.sets[name]
            hosts = range(1 + 3 * index, 4 + 3 * index)
            for workload, container in nodes(documents):
                with self.subTest(overlay=name, kind=workload["kind"]):
                    pods = [self.pod(documents, workload, number, hosts) for number in hosts]
                    started = [node for node, _environment in pods]
                    self.wait_together(started)
                    status = started[0].status()
                    listening = {int(address.rpartition(":")[2]) for address in status["listeners"].values()}
                    self.assertEqual(listening, {port["containerPort"] for port in container["ports"]})
                    ports = {port["name"]: port["containerPort"] for port in container["ports"]}
                    for probe in ("startupProbe", "readinessProbe", "livenessProbe"):
                        asked = container[probe]["httpGet"]
                        self.assertEqual(started[0].get(asked["path"], ports[asked["port"]]).status, 200, probe)
                    for port, path in (("http", "/v1/check?principal=probe"), ("admin", "/v1/status")):
                        self.assertEqual(started[0].get(path, ports[port]).status, 200)
                    self.assertIn(ports["rate-limit-dc"], [int(status["listeners"]["sync"].rpartition(":")[2])])
                    self.assertIn(ports["dc-heartbeat"], [int(status["listeners"]["heartbeat"].rpartition(":")[2])])
                    sources = {each["name"]: each["source"] for each in status["settings"]}
                    for variable in pods[0][1]:
                        flag = self.facts.variables[variable].removeprefix("--")
                        if flag not in ("config", "bind"):  # the harness gives each node its address as a flag
                            self.assertNotIn(sources[flag], ("default", "flag"), flag)
                    for node in started:
                        self.assertEqual(node.terminate(), 0)

    def test_a_changed_configmap_reaches_a_running_pod(self):
        documents = self.sets["base"]
        node, environment = self.pod(documents, of_kind(documents, "Deployment")[0], 1)
        node.wait_ready()
        configmap_volume(environment["STARLING_CONFIG"],
                         {"rules.yaml": "rules: [{name: changed, match: {path: /x}, limits: [{requests: 1, per: 1h}]}]\n"})
        wait_until("the new rule", lambda: "changed" in str(node.get("/v1/rules").json()))

    def test_a_sealed_deployment_gets_another_key_without_a_restart(self):
        """The three Secrets of k8s/changes.md, one after the other, each on one pod before the next."""
        documents = self.sets["base + components/sealed"]
        workload = of_kind(documents, "Deployment")[0]
        old, new = (self.starling("keygen").stdout for _ in range(2))
        made = [self.pod(documents, workload, number, (1, 2), {"starling-keys": {"keys": old}}) for number in (1, 2)]
        pods = [node for node, _environment in made]
        self.wait_together(pods)
        rings = [pods[0].status()["keys"]["ring"]]
        for text in (old + new, new + old, new):
            for node, environment in made:
                configmap_volume(pathlib.Path(environment["STARLING_KEY_FILE"]).parent, {"keys": text}, 0o440)
                ids = self.starling("keygen", "--ids", environment["STARLING_KEY_FILE"]).stdout.split()
                wait_until("the new keys", lambda: node.status()["keys"]["ids"] == ids)
            self.assertEqual({node.status()["keys"]["ring"] for node in pods}, {",".join(ids)})
            rings.append(pods[0].status()["keys"]["ring"])
        self.assertEqual(rings[1].split(","), [rings[0], rings[3]])
        self.assertEqual(rings[2].split(","), [rings[3], rings[0]])
        for node in pods:
            dropped = node.status()["datagrams"]["dropped"]
            self.assertEqual([dropped[reason] for reason in ("unknown_key", "bad_seal", "not_sealed", "sealed")], [0] * 4)
            wait_until("the new key's packets", lambda: {peer["key"] for peer in node.peers()} == {rings[3]})

    def test_nginx_and_its_node_are_one_gateway(self):
        nginx = next((path for path in ("/usr/sbin/nginx", "/usr/local/sbin/nginx") if pathlib.Path(path).exists()), None)
        if nginx is None:
            self.skipTest("no nginx; scripts/interop --install --only nginx brings it")
        documents = self.sets["overlays/sidecar-nginx"]
        workload = of_kind(documents, "Deployment")[0]
        rules = next(each for each in of_kind(documents, "ConfigMap") if each["metadata"]["name"] == "gateway-rules")["data"]
        before = rules["rules.yaml"]
        self.addCleanup(rules.update, {"rules.yaml": before})
        limit = "requests: 100, per: 10s"
        self.assertIn(limit, before)
        rules["rules.yaml"] = before.replace(limit, f"requests: 3, per: {long_window()[0]}")
        node, environment = self.pod(documents, workload, 1)
        node.wait_ready()
        proxy = self.nginx(nginx, documents, workload, environment)
        address = self.subnet.host(100)

        def get(key=None):
            return request(address, 8000, "/", headers={"X-Api-Key": key} if key else {})

        answers = [get("alice") for _ in range(4)]
        self.assertEqual([each.status for each in answers], [200, 200, 200, 429])
        self.assertEqual(answers[0].body, b"hello from the backend\n")
        self.assertTrue(answers[3].headers["Retry-After"])
        self.assertEqual([get().status for _ in range(4)], [200, 200, 200, 429])  # by address
        self.assertEqual(node.total(principal="alice"), 3)
        # The pod goes: nginx first, then the node.
        proxy.send_signal(subprocess.signal.SIGQUIT)
        self.assertEqual(proxy.wait(20), 0)
        self.assertEqual(node.terminate(), 0)
        self.assertFalse(pathlib.Path(environment["STARLING_HTTP_LISTEN"].removeprefix("unix:")).exists())

    def test_envoy_asks_the_nodes(self):
        if envoy_binary() is None:
            self.skipTest("no Envoy; scripts/interop --install --only envoy-ratelimit brings it")
        documents = self.sets["overlays/envoy-ratelimit"]
        workload = next(each for each, _container in nodes(documents))
        rules = next(each for each in of_kind(documents, "ConfigMap") if each["metadata"]["name"] == "starling-rules")["data"]
        self.addCleanup(rules.update, dict(rules))
        rules["rules.yaml"] = replaced(rules["rules.yaml"], "requests: 500, per: 1m", f"requests: 3, per: {long_window()[0]}", 1)
        pods = [self.pod(documents, workload, number, (1, 2))[0] for number in (1, 2)]
        self.wait_together(pods)
        address = self.subnet.host(100)
        config = envoy_config(documents)
        for port, here in (("8000", "0.0.0.0"), ("9901", "127.0.0.1"), ("9000", "127.0.0.1")):
            config = replaced(config, f"address: {here}, port_value: {port}", f"address: {address}, port_value: {port}")
        # Two endpoints instead of one name with two addresses, which this machine's resolv.conf does not know.
        start = config.index("              - endpoint:\n", config.index("    - name: starling\n"))
        endpoint = config[start:]
        config = config[:start] + "".join(replaced(endpoint, "starling-nodes", pod.address, 1) for pod in pods)
        config = re.sub(r"timeout: [13]s", "timeout: 10s", config)
        envoy = Envoy(address, config, self.directory)
        self.addCleanup(envoy.close)
        wait_until("Envoy to see both nodes healthy", lambda: envoy.healthy_count() == 2, deadline_s=60)
        answers = []
        for number in range(1, 5):
            answers.append(envoy.get("/", {"X-Api-Key": "alice"}))
            self.wait_totals(pods, min(number, 3), principal="alice")
        self.assertEqual([each.status for each in answers], [200, 200, 200, 429])
        self.assertEqual(answers[0].body, b"hello from the backend\n")
        self.assertEqual(answers[0].headers["x-ratelimit-remaining"], "2")
        self.assertIn("q=3;", answers[0].headers["ratelimit-policy"])

    def nginx(self, program, documents, workload, environment):
        """nginx as its container starts it; of its files only paths and addresses are changed."""
        container = workload["spec"]["template"]["spec"]["containers"][0]
        folder, scratch = self.directory / "nginx", self.directory / "tmp"
        folder.mkdir()
        scratch.mkdir(mode=0o777)
        scratch.chmod(0o777)
        self.directory.chmod(0o755)
        names = {volume["name"]: volume for volume in workload["spec"]["template"]["spec"]["volumes"]}
        where = {mount["name"]: mount["mountPath"] for mount in container["volumeMounts"]}
        address = self.subnet.host(100)
        changes = {where["nginx"]: str(folder), f"unix:{where['socket']}/http.sock": environment["STARLING_HTTP_LISTEN"],
                   f"{where['tmp']}/": f"{scratch}/", "listen 8000": f"listen {address}:8000",
                   "127.0.0.1:9000": f"{address}:9000"}
        data = next(each["data"] for each in of_kind(documents, "ConfigMap")
                    if each["metadata"]["name"] == names["nginx"]["configMap"]["name"])
        used = set()

        def change(found):
            used.add(found[0])
            return changes[found[0]]

        for name, text in data.items():
            text = re.sub("|".join(map(re.escape, changes)), change, text)
            (folder / name).write_text(re.sub(r"(proxy_\w+_timeout) 1s", r"\1 5s", text), encoding="utf-8")
        self.assertEqual(used, set(changes))
        command = [program, *(part.replace(where["nginx"], str(folder)) for part in container["command"][1:])]
        with open(self.directory / "nginx.log", "wb") as log:
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

        def answers():
            self.assertIsNone(process.poll(), (self.directory / "nginx.log").read_text(encoding="utf-8"))
            try:
                return request(address, 9000, "/").status == 200
            except (OSError, http.client.HTTPException):
                return False

        wait_until("nginx to answer", answers)
        return process


if __name__ == "__main__":
    if kustomize.why_not:
        skip(kustomize.why_not)
    main()
