#!/usr/bin/env python3
"""k8s/chart without Kubernetes: each of its options makes what kustomize makes of k8s/base and the matching component; wrong values
are refused in words."""

import copy
import functools
import json
import pathlib
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile

from kubernetes.chart import Helm, differences, kubernetes_version
from kubernetes.checks import complaints, pod_of
from kubernetes.facts import Facts
from kubernetes.manifests import Kustomize, components, of_kind
from kubernetes.pods import environment_of, node_container

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "integration"))

from harness import ClusterCase, binary, free_of_settings, main, skip

tree = pathlib.Path(__file__).resolve().parents[2]
chart = tree / "k8s/chart"
kustomize = Kustomize()
helm = Helm(getattr(kustomize, "load", None))

# Each component of k8s/, and the values that do the same.
options = {
    "components/admin-token": ("adminTokenSecret=starling-admin-token",),
    "components/dns-clients": ("dnsClients=true",),
    "components/hpa": ("hpa.enabled=true",),
    "components/monitoring": ("monitoring.enabled=true",),
    "components/networkpolicy": ("networkPolicy.enabled=true",),
    "components/sealed": ("keysSecret=starling-keys",),
}
sidecar = ("sidecar.nginx.enabled=true", "networkPolicy.enabled=true", "fullnameOverride=gateway")
# What people add, all at once.
extras = """
replicas: 5
image: {repository: registry.example/starling, digest: "sha256:%s", pullPolicy: Always, pullSecrets: [one, two]}
env: {STARLING_MAX_COUNTERS: 2000000, STARLING_LOG_FORMAT: json, STARLING_LOG_DENIALS: "on", STARLING_NODE_NAME: me}
monitoring: {enabled: true, labels: {release: prometheus}, alerts: false, dashboard: false}
podLabels: {team: edge}
podAnnotations: {example.com/a: b}
nodeSelector: {kubernetes.io/os: linux}
tolerations: [{key: edge, operator: Exists}]
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: a, operator: Exists}]}]}
topologySpreadConstraints: [{maxSkew: 2, topologyKey: rack, whenUnsatisfiable: DoNotSchedule, labelSelector: {}}]
priorityClassName: high
terminationGracePeriodSeconds: 60
""" % ("0123456789abcdef" * 4)


def sets(values):
    return [part for value in values for part in ("--set", value)]


@functools.cache
def manifests(resource, *more):
    """As kustomize makes them for the namespace of `Helm.template`."""
    lines = ["apiVersion: kustomize.config.k8s.io/v1beta1", "kind: Kustomization", "namespace: gateways",
             f"resources: ['{{k8s}}/{resource}']", f"components: [{', '.join(f'{{k8s}}/{each}' for each in more)}]"]
    return kustomize.build_text("\n".join(lines) + "\n")


class Chart(ClusterCase):
    def values(self, text):
        path = self.directory / "values.yaml"
        path.write_text(text, encoding="utf-8")
        return "--values", path

    def test_each_option_makes_what_kustomize_makes(self):
        self.assertEqual(sorted(options), components())
        for chosen in ((), *((each,) for each in options), tuple(options)):
            with self.subTest(components=chosen):
                expected = copy.deepcopy(manifests("base", *chosen))
                for each in of_kind(expected, "PodMonitor"):  # the chart's chooses one release, so that two can be side by side
                    each["spec"]["selector"]["matchLabels"]["app.kubernetes.io/instance"] = "starling"
                found = helm.template(*sets(value for each in chosen for value in options[each]))
                self.assertEqual(differences(expected, found), [])

    def test_the_sidecar_is_that_of_the_overlay(self):
        text = json.dumps(manifests("overlays/sidecar-nginx"))
        text = re.sub(r"gateway-nginx-\w{10}", "gateway-nginx", text)  # the chart restarts pods by an annotation, not by a name
        expected = json.loads(text.replace("rate-limit-discovery", "gateway-peers"))
        found = helm.template(*sets(sidecar), release="gateway")
        node = node_container(pod_of(of_kind(expected, "Deployment")[0]))
        defaults = ("neighborhood.heartbeat.port", "policy.rate-limit.sync.port")  # there only to show Azure's names
        node["env"] = [each for each in node["env"] if each["name"] not in defaults]
        annotations = pod_of(of_kind(found, "Deployment")[0])["metadata"].pop("annotations")
        self.assertEqual(list(annotations), ["checksum/nginx"])
        rules = next(each["data"] for each in of_kind(expected, "ConfigMap") if each["metadata"]["name"] == "gateway-rules")
        rules["rules.yaml"] = re.sub(r"^#.*\n", "", rules["rules.yaml"])
        self.assertEqual(differences(expected, found), [])

    def test_a_difference_is_named_with_object_and_path(self):
        base = manifests("base")
        for change, said in (
                (lambda docs: of_kind(docs, "Deployment")[0]["spec"]["template"]["spec"]["containers"][0]["env"][1].update(value="x"),
                 "Deployment starling: spec.template.spec.containers[0].env[1].value: expected /etc/starling, found x"),
                (lambda docs: of_kind(docs, "Deployment")[0]["spec"].pop("replicas"),
                 "Deployment starling: spec.replicas: expected 3, found nothing"),
                (lambda docs: docs.remove(of_kind(docs, "PodDisruptionBudget")[0]),
                 "PodDisruptionBudget starling: expected it, found nothing"),
                (lambda docs: docs[0]["metadata"]["labels"].pop("app.kubernetes.io/part-of"), "metadata.labels.app.kubernetes.io/part-of")):
            with self.subTest(said=said):
                changed = copy.deepcopy(base)
                change(changed)
                found, = differences(base, changed)
                self.assertIn(said, found)

    def test_its_copies_are_current(self):
        def check(where):
            return subprocess.run([sys.executable, where / "chart/generate.py", "--check"], capture_output=True, text=True, check=False)

        done = check(tree / "k8s")
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        shutil.copytree(tree / "k8s", self.directory / "k8s")
        with open(self.directory / "k8s/base/rules.yaml", "a", encoding="utf-8") as rules:
            rules.write("# changed\n")
        done = check(self.directory / "k8s")
        self.assertEqual(done.returncode, 1)
        self.assertIn("files/rules.yaml: differs from k8s/base/rules.yaml; run k8s/chart/generate.py", done.stderr)

    def test_lint_finds_nothing(self):
        for values in ((), sidecar, tuple(value for each in options.values() for value in each)):
            done = helm.run("lint", "--strict", "k8s/chart", *sets(values))
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_what_people_add_arrives(self):
        documents = helm.template(*self.values(extras))
        deployment, = of_kind(documents, "Deployment")
        pod = pod_of(deployment)
        container, = pod["spec"]["containers"]
        self.assertEqual(deployment["spec"]["replicas"], 5)
        self.assertEqual((container["image"], container["imagePullPolicy"]),
                         ("registry.example/starling@sha256:" + "0123456789abcdef" * 4, "Always"))
        self.assertEqual(pod["spec"]["imagePullSecrets"], [{"name": "one"}, {"name": "two"}])
        environment = environment_of(container, "pod")
        self.assertEqual(len(environment), len(container["env"]))  # no name twice
        self.assertEqual([environment[f"STARLING_{name}"] for name in ("MAX_COUNTERS", "LOG_FORMAT", "LOG_DENIALS", "NODE_NAME")],
                         ["2000000", "json", "on", "me"])
        self.assertEqual((pod["metadata"]["labels"]["team"], pod["metadata"]["annotations"]), ("edge", {"example.com/a": "b"}))
        given = kustomize.load(extras)[0]
        for name in ("nodeSelector", "tolerations", "affinity", "topologySpreadConstraints", "priorityClassName",
                     "terminationGracePeriodSeconds"):
            self.assertEqual(pod["spec"][name], given[name])
        self.assertEqual(of_kind(documents, "PodMonitor")[0]["metadata"]["labels"]["release"], "prometheus")
        self.assertEqual(of_kind(documents, "PrometheusRule"), [])
        try:
            import kubernetes_validate
        except ImportError:
            self.skipTest("no kubernetes-validate; scripts/interop --install --only kubernetes brings it")
        for document in documents:
            if document["kind"] != "PodMonitor":
                kubernetes_validate.validate(document, kubernetes_version.rpartition(".")[0], strict=True)

    def test_two_releases_share_a_namespace(self):
        facts = Facts(binary(), free_of_settings())
        flags = sets(("monitoring.enabled=true", "networkPolicy.enabled=true"))
        first, second = (helm.template(*flags, release=name) for name in ("starling", "shop"))
        names = [{(each["kind"], each["metadata"]["name"]) for each in documents} for documents in (first, second)]
        self.assertEqual(names[0] & names[1], set())
        self.assertEqual(complaints(first + second, facts), [])
        jobs = [of_kind(documents, "PodMonitor")[0]["spec"] for documents in (first, second)]
        self.assertEqual([each["podMetricsEndpoints"][0]["relabelings"][0]["replacement"] for each in jobs],
                         ["starling", "starling-shop-starling"])
        self.assertNotEqual(jobs[0]["selector"], jobs[1]["selector"])

    def test_changed_rules_restart_nothing_and_changed_nginx_files_do(self):
        def pods(*flags):
            return pod_of(of_kind(helm.template(*flags), "Deployment")[0])

        rules = self.rules("rules:\n  - name: changed\n    match: {path: /x}\n    limits: [{requests: 1, per: 1h}]\n")
        before, after = helm.template(), helm.template("--set-file", f"rules={rules}")
        self.assertEqual([each["kind"] for each in after if each not in before], ["ConfigMap"])
        self.assertIn({"rules.yaml": pathlib.Path(rules).read_text(encoding="utf-8")},
                      [each["data"] for each in of_kind(after, "ConfigMap")])
        nginx = ("--set", "sidecar.nginx.enabled=true")
        self.assertEqual(pods(*nginx), pods(*nginx, "--set-file", f"rules={rules}"))
        self.assertNotEqual(pods(*nginx), pods(*nginx, "--set", "sidecar.nginx.site=server {}"))

    def test_rules_of_ones_own_configmap(self):
        documents = helm.template("--set", "rulesConfigMap=mine")
        self.assertEqual(of_kind(documents, "ConfigMap"), [])
        self.assertIn({"name": "rules", "configMap": {"name": "mine"}}, pod_of(of_kind(documents, "Deployment")[0])["spec"]["volumes"])

    def notes(self, *flags):
        """What `helm install` would say. It asks a cluster first; so a ConfigMap of a copy of the chart says it instead."""
        copy_of_chart = self.directory / "chart"
        shutil.copytree(chart, copy_of_chart, dirs_exist_ok=True)
        (copy_of_chart / "templates/NOTES.txt").rename(copy_of_chart / "files/notes")
        (copy_of_chart / "templates/notes.yaml").write_text(
            'kind: ConfigMap\nmetadata: {name: notes}\ndata:\n  {{- toYaml (dict "notes" (tpl (.Files.Get "files/notes") .)) | nindent 2 }}\n',
            encoding="utf-8")
        documents = helm.template(*flags, chart=copy_of_chart, release="shop")
        return next(each["data"]["notes"] for each in documents if each["metadata"]["name"] == "notes"), documents

    def test_its_notes_name_what_is_there(self):
        for values, words in (((), ("100 requests per 10 s", "false counts", "kind load", "?principal=")),
                              (("networkPolicy.enabled=true", "rulesConfigMap=x", "image.repository=r/s"), ()),
                              (("sidecar.nginx.enabled=true",), ("-c starling", "X-Api-Key", "placeholder"))):
            with self.subTest(values=values):
                text, documents = self.notes(*sets(values))
                there = {(each["kind"], each["metadata"]["name"]) for each in documents}
                named = re.findall(r"\b(deploy|deployment|service)/([\w-]+)", text)
                self.assertEqual(len(named), 3)
                for kind, name in named:
                    self.assertIn(("Service" if kind == "service" else "Deployment", name), there)
                for each in words:
                    self.assertIn(each, text)
                self.assertEqual("false counts" in text, "networkPolicy.enabled=true" not in values)

    def test_wrong_values_are_refused_in_words(self):
        for values, said in (
                (("replicas=three",), "at '/replicas': got string, want integer"),
                (("replica=3",), "additional properties 'replica' not allowed"),
                (("image.digest=abc",), "at '/image/digest'"),
                (("image.pullPolicy=Sometimes",), "at '/image/pullPolicy'"),
                (("hpa=true",), "at '/hpa': got boolean, want object"),
                (("keysSecret=My Secret",), "at '/keysSecret'"),
                (("rules.rules=x",), "at '/rules': got object, want string"),
                (("rules=a: [",), "rules: expected the text of a rules file, found invalid YAML"),
                (("rules=rules: []", "rulesConfigMap=mine"), "expected `rules` or `rulesConfigMap`, found both; remove one of them")):
            with self.subTest(values=values):
                done = helm.run("template", "starling", "k8s/chart", *sets(values))
                self.assertEqual(done.returncode, 1, done.stdout[:200])
                self.assertIn(said, done.stderr)

    def test_every_value_and_those_that_the_guide_names_have_a_default_and_a_schema(self):
        def names(schema, values, path=""):
            for name, inner in schema["properties"].items():
                if path + name != "global":  # Helm's own
                    self.assertIn(name, values, path)
                if "properties" in inner and name != "resources":  # those are of Kubernetes
                    names(inner, values[name], f"{path}{name}.")

        schema = json.loads((chart / "values.schema.json").read_text(encoding="utf-8"))
        values, = kustomize.load((chart / "values.yaml").read_text(encoding="utf-8"))
        names(schema, values)
        guide = (tree / "k8s/README.md").read_text(encoding="utf-8")
        told = re.findall(r"--set(?:-file)? ([\w.]+)=", guide) + re.findall(r"`(\w+\.enabled)`", guide)
        self.assertGreater(len(told), 5)
        for name in told:
            functools.reduce(lambda inner, step: inner[step], name.split("."), values)

    def test_a_package_holds_what_the_folder_makes(self):
        with tempfile.TemporaryDirectory(prefix="starling-chart-") as folder:
            done = helm.run("package", "k8s/chart", "--destination", folder)
            self.assertEqual(done.returncode, 0, done.stderr)
            package, = pathlib.Path(folder).iterdir()
            self.assertEqual(package.name, f"starling-{Facts(binary(), free_of_settings()).version}.tgz")
            with tarfile.open(package) as archive:
                self.assertNotIn("starling/generate.py", archive.getnames())
            flags = sets(("monitoring.enabled=true", "sidecar.nginx.enabled=true"))
            self.assertEqual(helm.template(*flags, chart=package), helm.template(*flags))


if __name__ == "__main__":
    for why_not in (kustomize.why_not, helm.why_not):
        if why_not:
            skip(why_not)
    main()
