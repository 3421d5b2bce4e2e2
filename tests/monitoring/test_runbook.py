#!/usr/bin/env python3
"""The runbook in k8s/runbook.md has the words of the alerts, and its commands work as printed: those of starling and curl at real
nodes, those of the real kubectl at a stand-in for Kubernetes' API that serves our manifests.
"""

import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "integration"))

import yaml
from api_server import NAMESPACE, NO_STREAMS, POD, ApiServer
from harness import ClusterCase, main, patience
from product import alerts_file, component, manual, run, tree

# These look at the machine itself, so no test runs them.
on_the_machine = {"chronyc tracking"}
# This needs the history of a release in a real cluster.
with_helm = {"helm rollback RELEASE"}


def runbook(alert=None):
    text = manual.read_text(encoding="utf-8")
    return re.search(rf'<a id="{alert.lower()}">.*', text).group() if alert else text


def commands(text):
    """Everything in backticks that has several words and is no YAML."""
    return list(dict.fromkeys(each for each in re.findall(r"`([^`]+)`", text) if re.match(r"[^\s:]+\s", each)))


def starling_commands(text):
    inner = (each.split(" -- ")[-1] for each in commands(text))
    return list(dict.fromkeys(each for each in inner if each.startswith("starling ")))


def filled(command, **values):
    values = {"NAMESPACE": NAMESPACE, "POD": POD, "RULE": "each", "LIMIT": "2000/10s", "COUNT": "4", **values}
    return shlex.split(re.sub(r"\b[A-Z]{2,}\b", lambda word: values[word.group()], command))


class Words(unittest.TestCase):
    def test_the_table_is_current(self):
        result = run(sys.executable, component / "generate.py", "--check")
        self.assertEqual(result.returncode, 0, result.stderr)

    def test_an_edit_of_the_table_is_reported_and_undone(self):
        with tempfile.TemporaryDirectory(prefix="starling-runbook-") as folder:
            copy = shutil.copytree(tree / "k8s", pathlib.Path(folder) / "k8s")
            (copy / "runbook.md").write_bytes(manual.read_bytes().replace(b"| critical |", b"| info |"))
            result = run(sys.executable, copy / "components/monitoring/generate.py", "--check")
            self.assertEqual(result.returncode, 1)
            self.assertIn("runbook.md: out of date", result.stderr)
            run(sys.executable, copy / "components/monitoring/generate.py")
            self.assertEqual((copy / "runbook.md").read_bytes(), manual.read_bytes())

    def test_each_row_has_all_words_of_its_alert(self):
        for group in yaml.safe_load(alerts_file.read_text(encoding="utf-8"))["groups"]:
            for rule in group["rules"]:
                row = re.sub(r"\[(.*?)\]\(.*?\)", r"\1", runbook(rule["alert"]))
                for words in re.split(r"{{.*?}}| Next: ", "{summary}. {description}".format(**rule["annotations"])):
                    self.assertIn(words, row)

    def test_the_codes_that_alerts_select_are_documented(self):
        selected = re.findall(r'starling_advice{[^}]*code=~?"([^"]+)"', alerts_file.read_text(encoding="utf-8"))
        self.assertTrue(selected)
        for code in "|".join(selected).split("|"):
            self.assertIn(f"`{code}`", (tree / "docs/advice.md").read_text(encoding="utf-8"))

    def test_each_advice_to_undo_a_rollout_names_the_way_with_helm(self):
        rows = [row for row in runbook().splitlines() if "rollout undo" in row]
        self.assertTrue(rows)
        for row in rows:
            self.assertLessEqual(with_helm, set(commands(row)), row)

    def test_no_command_escapes_the_tests(self):
        self.assertNotRegex(re.sub(r"`[^`]+`", "", runbook()), r"\b(kubectl|starling|curl|helm|sysctl|netstat|chronyc) ")
        for command in commands(runbook()):
            if command in on_the_machine:
                self.assertIn(f"`{command}` on the machine", runbook())
            elif command not in with_helm:
                self.assertIn(command.split()[0], ("kubectl", "starling", "curl"))


class AtNodes(ClusterCase):
    def setUp(self):
        super().setUp()
        self.file = self.one_rule(100, "year")  # `starling usage` needs a calendar limit
        self.nodes = self.cluster(2, config=self.file)
        for node in self.nodes:
            node.hit(1, principal="alice")

    def call(self, command):
        """STARLING_SERVER stands for the pod's own address."""
        instance = f"{self.nodes[0].address}:9090"
        result = self.starling(*filled(command, FILE=self.file, INSTANCE=instance)[1:], environment={"STARLING_SERVER": f"http://{instance}"})
        judges = command in ("starling doctor", "starling status --strict")  # a busy machine gives them something to do
        self.assertIn(result.returncode, (0, 3) if judges else (0,), f"{command}\n{result.stdout}{result.stderr}")
        return result.stdout

    def test_each_command_of_starling_succeeds(self):
        self.call("starling learning on")
        self.call("starling learning on --rule RULE")
        found = starling_commands(runbook())
        self.assertGreater(len(found), 10)
        for command in found:
            with self.subTest(command=command):
                self.assertTrue(self.call(command))

    def test_the_commands_for_learning_mode_remove_both_kinds_of_override(self):
        self.call("starling learning on")
        self.call("starling learning on --rule RULE")
        look, *removals = starling_commands(runbook("StarlingLearningLeftOn"))
        for command in removals:
            self.assertIn("learning", self.call(look))
            self.call(command)
        self.assertIn(b'starling_overrides{kind="learning"} 0\n', self.nodes[0].get("/metrics").body)

    def test_the_fields_and_settings_that_it_names_exist(self):
        fields = set(re.findall(r"`datagrams\.(\w+)`", runbook()))
        settings = re.findall(r"`(STARLING_[A-Z_]+|--[a-z-]+)`", runbook())
        self.assertTrue(fields and settings)
        self.assertLessEqual(fields, set(json.loads(self.call("starling status -o json"))["datagrams"]))
        told = self.starling("node", "--help").stdout
        for setting in settings:
            self.assertIn(setting, told)

    @unittest.skipUnless(shutil.which("curl"), "needs curl")
    def test_curl_gets_a_decision(self):
        command, = (each for each in commands(runbook()) if each.startswith("curl "))
        result = run(*filled(command.replace("127.0.0.1", self.nodes[0].address)), "--noproxy", "*")
        self.assertRegex(result.stdout, r"(?is)^HTTP/1.1 200.*ratelimit")


@unittest.skipUnless(shutil.which("kubectl"), "needs kubectl 1.27 or newer")
class Kubectl(unittest.TestCase):
    def serve(self, path, components=("monitoring", "networkpolicy")):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="starling-runbook-")))
        (self.folder / "kustomization.yaml").write_text(json.dumps({
            "resources": [os.path.relpath(tree / "k8s" / path, self.folder)],
            "components": [os.path.relpath(tree / "k8s/components" / each, self.folder) for each in components]}), encoding="utf-8")
        built = run("kubectl", "kustomize", self.folder)
        self.assertEqual(built.returncode, 0, built.stderr)
        self.api = ApiServer(list(yaml.safe_load_all(built.stdout)))
        self.addCleanup(self.api.close)
        (self.folder / "config").write_text(self.api.kubeconfig(), encoding="utf-8")
        lookup, = commands(re.search(r"\| WORKLOAD \|.*", runbook()).group())
        self.workload, = self.kubectl(filled(lookup)).stdout.split()

    def kubectl(self, words):
        """With a home and a configuration of its own, so that it cannot reach a cluster of the user."""
        return subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=30 * patience(), check=False,
                              env={"PATH": os.environ["PATH"], "HOME": str(self.folder), "KUBECONFIG": str(self.folder / "config")})

    def check(self, command):
        words = filled(command, WORKLOAD=self.workload)
        asked = self.api.asked = {}
        result = self.kubectl(words)
        if asked.keys() & {"exec", "portforward"}:
            self.assertIn(NO_STREAMS, result.stderr)
        else:
            self.assertEqual(result.returncode, 0, result.stderr)
            self.assertTrue(result.stdout and "items: []" not in result.stdout, "it finds nothing")
        pod = self.api.workload["spec"]["template"]["spec"]
        node, = (each for each in pod["containers"] + pod.get("initContainers", []) if each["image"].startswith("starling:"))
        for subresource in asked.keys() & {"exec", "log"}:
            self.assertEqual(asked[subresource]["container"], [node["name"]])
        if "exec" in asked:
            self.assertEqual(asked["exec"]["command"][0], "starling", "the image has no other program")
        if "log" in asked:
            self.assertNotIn("tailLines", asked["log"], "with a selector, kubectl shows only ten lines by default")
        if "portforward" in asked:
            self.assertIn(int(words[-1]), [port["containerPort"] for port in node["ports"]])

    def check_all(self, pattern=""):
        found = [each for each in commands(runbook()) if each.startswith("kubectl ") and re.search(pattern, each)]
        self.assertTrue(found)
        for command in found:
            with self.subTest(command=command):
                self.check(command)

    def test_each_command_works_with_the_base(self):
        self.serve("base")
        self.check_all()

    def test_each_command_works_with_a_sidecar(self):
        self.serve("overlays/sidecar-nginx", ["monitoring"])
        self.check_all()

    def test_a_statefulset_is_rolled_back_and_scaled(self):
        self.serve("overlays/statefulset")
        self.check_all("WORKLOAD")

    def test_a_daemonset_is_rolled_back(self):
        self.serve("overlays/daemonset")
        self.check_all("rollout")

    def test_wrong_commands_are_noticed(self):
        self.serve("overlays/sidecar-nginx", ["monitoring"])
        for wrong in ("exec POD -- starling status", "exec POD -c starling -- netstat -su", "rollout status deployment/starling",
                      "rollout undo", "scale WORKLOAD --replicas=N+1", "get pods -l app=starling", "port-forward POD 80",
                      "logs -l app.kubernetes.io/name=starling -c starling --since=10m"):
            with self.subTest(command=wrong), self.assertRaises(AssertionError):
                self.check("kubectl -n NAMESPACE " + wrong)
        with self.assertRaises(AssertionError):
            self.check("kubectl get networkpolicies")


if __name__ == "__main__":
    main()
