"""Starling in one namespace, installed as k8s/README.md says: a kustomization of one's own, or the chart with values.

Only the image and the rules differ from the project's files.
"""

import dataclasses
import json
import os
from typing import Any

from cluster import Cluster, Failure, Namespace, Version, deadline_s

small_limit = 100
large_limit = 100_000
# Per day, so that no window ends during a scenario, however slow the machine is.
rules = f"""domain: gateway
rules:
  - name: small
    match: {{principal: "small-*"}}
    limits: [{{requests: {small_limit}, per: 1d}}]
  - name: large
    match: {{principal: "large-*"}}
    limits: [{{requests: {large_limit}, per: 1d}}]
  - name: shared
    match: {{principal: "shared-*"}}
    limits: [{{requests: {large_limit}, per: 1d}}]
    when_isolated: share
"""


@dataclasses.dataclass(frozen=True)
class Workload:
    folder: str  # below k8s/
    kind: str = "deployment"
    name: str = "starling"
    service: str = "starling"  # what the load asks
    port: int = 8080
    rules: str = "starling-rules"
    values: tuple[str, ...] = ()  # of the chart


workloads = {
    "deployment": Workload("base"),
    "statefulset": Workload("overlays/statefulset", kind="statefulset"),
    "sidecar": Workload("overlays/sidecar-nginx", name="gateway", service="gateway", port=80, rules="gateway-rules"),
    "envoy": Workload("overlays/envoy-ratelimit", service="gateway", port=80),
    "saved-counts": Workload("overlays/saved-counts", kind="statefulset"),
    "chart": Workload("chart", kind="statefulset"),
    "chart-deployment": Workload("chart", values=("savedCounts.enabled=false",)),
}


class Installation:
    def __init__(self, namespace: Namespace, workload: Workload) -> None:
        self.namespace, self.workload = namespace, workload
        self.cluster: Cluster = namespace.cluster
        self.is_installed = False
        self.prefix = ""  # kustomize's namePrefix
        self.rules_file = namespace.folder / "rules.yaml"
        self.rules_file.write_text(rules, encoding="ascii")

    @property
    def target(self) -> str:
        return f"{self.workload.kind}/{self.prefix}{self.workload.name}"

    def install(self, version: Version | None = None, components: tuple[str, ...] = (), **settings: Any) -> None:
        """Installs or upgrades, and returns as soon as kubectl reports the rollout as done."""
        self.apply(version or self.cluster.current, components, **settings)
        self.wait_for_rollout()
        self.is_installed = True

    def ensure(self) -> None:
        if not self.is_installed:
            self.install()

    def apply(self, version: Version, components: tuple[str, ...] = (), **settings: Any) -> None:
        """`settings` are further fields of the kustomization."""
        if self.workload.folder == "chart":
            self.namespace.helm(*self.helm_upgrade(version))
            return
        repository, _, tag = version.image.rpartition(":")

        def path(folder: str) -> str:
            return os.path.relpath(version.manifests / folder, self.namespace.folder)  # kustomize refuses absolute ones

        (self.namespace.folder / "kustomization.yaml").write_text(json.dumps({
            "resources": [path(self.workload.folder)], "components": [path(f"components/{name}") for name in components],
            "images": [{"name": "starling", "newName": repository, "newTag": tag}],
            "configMapGenerator": [{"name": self.workload.rules, "behavior": "replace", "files": ["rules.yaml"],
                                    "options": {"disableNameSuffixHash": True}}], **settings}), encoding="utf-8")
        self.namespace.kubectl("apply", "-k", str(self.namespace.folder))

    def helm_upgrade(self, version: Version, *more: str) -> list[str]:
        repository, _, tag = version.image.rpartition(":")
        known = (version.manifests / "chart/values.yaml").read_text(encoding="utf-8")  # an old chart refuses newer values
        values = [f"--set={value}" for value in self.workload.values if value.partition(".")[0] in known]
        return ["upgrade", "--install", self.workload.name, str(version.manifests / "chart"), "--timeout", f"{deadline_s}s",
                "--set-string", f"image.repository={repository},image.tag={tag}", "--set-file", f"rules={self.rules_file}", *values, *more]

    def wait_for_rollout(self) -> None:
        self.namespace.kubectl("rollout", "status", self.target, f"--timeout={deadline_s}s")
        if self.workload.folder == "overlays/envoy-ratelimit":
            self.namespace.kubectl("rollout", "status", f"deployment/{self.prefix}gateway", f"--timeout={deadline_s}s")
        self.namespace.note("the rollout is done")

    def pods(self) -> list[dict[str, Any]]:
        """Those with a node, also while they stop."""
        found = self.namespace.get("pods", "--selector", f"app.kubernetes.io/name=starling,app.kubernetes.io/instance={self.workload.name}")
        return [pod for pod in found if any(owner["kind"] != "Job" for owner in pod["metadata"].get("ownerReferences", []))]

    def wait_for_pods(self, count: int) -> None:
        """Until there are so many, all ready, and those that were to stop are gone."""
        def are_there() -> bool:
            pods = self.pods()
            # A watch costs less than many looks. It needs a timeout, since a StatefulSet uses the name again.
            if stopping := [pod["metadata"]["name"] for pod in pods if "deletionTimestamp" in pod["metadata"]]:
                self.namespace.attempt("kubectl", "wait", "--for=delete", "--timeout=30s", f"pod/{stopping[-1]}")
            return list(map(is_ready, pods)) == [True] * count

        self.namespace.wait(f"{count} ready pods and no others", are_there, pause_s_max=3)

    def ready_pod(self) -> str:
        return str(next(each["metadata"]["name"] for each in self.pods() if is_ready(each)))

    def starling(self, *arguments: str, pod: str = "") -> str:
        """Runs the command line in a pod. Exit code 3 is an answer too: denied, or something to do."""
        pod = pod or self.ready_pod()
        done = self.namespace.attempt("kubectl", "exec", pod, "--container", "starling", "--", "starling", *arguments)
        if done.returncode not in (0, 3):
            raise Failure(f"`starling {' '.join(arguments)}` has failed in {pod}: {done.stderr.strip()}")
        return done.stdout


def is_ready(pod: dict[str, Any]) -> bool:
    return "deletionTimestamp" not in pod["metadata"] and any(
        (each["type"], each["status"]) == ("Ready", "True") for each in pod["status"].get("conditions", []))
