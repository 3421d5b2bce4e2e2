"""kubectl and helm for one namespace of a cluster. Every call names kubeconfig and context, so none can reach the current one."""

import dataclasses
import json
import os
import pathlib
import subprocess
import time
from collections.abc import Callable
from typing import Any, Self

deadline_s = 900  # for one step, such as a rollout in the guest of a busy machine


class Failure(Exception):
    """A scenario has not seen what it expected."""


@dataclasses.dataclass(frozen=True)
class Version:
    manifests: pathlib.Path  # a copy of k8s/
    image: str


@dataclasses.dataclass(frozen=True)
class Cluster:
    kind: str  # native, guest or named
    kubeconfig: pathlib.Path
    context: str
    folder: pathlib.Path  # for the files of this run
    current: Version
    released: Version

    def environment(self) -> dict[str, str]:
        """Keeps caches out of the home folder, and variables from naming another cluster."""
        kept = {name: value for name, value in os.environ.items() if not name.startswith(("HELM_", "KUBERNETES_"))}
        homes = {f"HELM_{part}_HOME": str(self.folder / "helm") for part in ("CACHE", "CONFIG", "DATA")}
        return kept | homes | {"KUBECONFIG": str(self.kubeconfig), "KUBECACHEDIR": str(self.folder / "cache"), "GOGC": "800"}  # saves CPU

    @property
    def mark(self) -> str:
        """The value of the label `starling-check` on the namespaces of this run."""
        return f"{self.folder.parent.name}.{self.folder.name}"

    def command(self, program: str, *arguments: str) -> list[str]:
        context = "--context" if program == "kubectl" else "--kube-context"
        return [program, "--kubeconfig", str(self.kubeconfig), context, self.context, *arguments]

    def delete_namespaces(self) -> None:
        subprocess.run(self.command("kubectl", "delete", "namespaces", "--selector", f"starling-check={self.mark}", "--wait=false"),
                       stdout=subprocess.DEVNULL, env=self.environment(), timeout=deadline_s, check=False)


class Namespace:
    def __init__(self, cluster: Cluster, name: str) -> None:
        self.cluster, self.name = cluster, name
        self.folder = cluster.folder / "namespaces" / name
        self.folder.mkdir(parents=True)
        self.note("begins")

    def __enter__(self) -> Self:
        self.kubectl("create", "-f", "-", text=json.dumps({"apiVersion": "v1", "kind": "Namespace", "metadata": {
            "name": self.name, "labels": {"pod-security.kubernetes.io/enforce": "restricted", "starling-check": self.cluster.mark}}}))
        return self

    def __exit__(self, *_: object) -> None:
        self.note(self.attempt("kubectl", "get", "pods,events", "--output", "wide").stdout)
        self.attempt("kubectl", "delete", "namespace", self.name, "--wait=false")

    def note(self, text: str) -> None:
        """Adds to the story that one reads after a failure. The times are UTC, as in the nodes' logs."""
        with open(self.folder / "story", "a", encoding="utf-8") as story:
            print(time.strftime("%H:%M:%S", time.gmtime()), text, file=story)

    def command(self, program: str, *arguments: str) -> list[str]:
        return self.cluster.command(program, "--namespace", self.name, *arguments)

    def attempt(self, program: str, *arguments: str, text: str = "") -> subprocess.CompletedProcess[str]:
        if arguments[0] != "get":
            self.note(" ".join([program, *arguments]))
        try:
            return subprocess.run(self.command(program, *arguments), input=text, text=True, capture_output=True, check=False,
                                  env=self.cluster.environment(), timeout=deadline_s + 60)
        except subprocess.TimeoutExpired:
            raise Failure(f"expected `{program} {' '.join(arguments)}` to end within {deadline_s} s") from None

    def kubectl(self, *arguments: str, text: str = "") -> str:
        return _output(self.attempt("kubectl", *arguments, text=text))

    def helm(self, *arguments: str) -> str:
        return _output(self.attempt("helm", *arguments))

    def get(self, kinds: str, *arguments: str) -> list[dict[str, Any]]:
        return list(json.loads(self.kubectl("get", kinds, "--output", "json", *arguments))["items"])

    def wait(self, what: str, condition: Callable[[], object], pause_s_max: int = 5) -> None:
        ends = time.monotonic() + deadline_s
        pause_s = 1
        while not condition():
            if time.monotonic() > ends:
                raise Failure(f"expected {what} within {deadline_s} s")
            time.sleep(pause_s)
            pause_s = min(pause_s + 1, pause_s_max)  # most looks start a kubectl
        self.note(f"seen: {what}")


def _output(done: subprocess.CompletedProcess[str]) -> str:
    if done.returncode != 0:
        raise Failure(f"`{done.args[0]} {' '.join(done.args[7:])}` has failed: {(done.stderr or done.stdout).strip()[-400:]}")
    return done.stdout
