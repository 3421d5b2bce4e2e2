"""A Helm release that is installed and upgraded without a cluster.

Helm itself merges the values, so flags such as --reuse-values have their real effect. With its memory driver it applies nothing, and
reads earlier revisions from a file. The templates' `lookup` sees the objects of the last revision.
"""

import io
import json
import os
import pathlib
import subprocess
import tarfile
from collections.abc import Callable
from typing import Any

from .api import Api
from .chart import Helm
from .checks import workloads
from .manifests import tree


def released_chart(version: str, folder: pathlib.Path) -> pathlib.Path | None:
    """Writes the chart of a released version below `folder`, and returns its path; None without the git history."""
    commits = dict(map(str.split, (tree / "tests/releases/list").read_text(encoding="ascii").splitlines()))
    done = subprocess.run(
        ["git", "-C", tree, "archive", commits[version], "k8s/chart"], capture_output=True, check=False
    )
    if done.returncode != 0:
        return None
    with tarfile.open(fileobj=io.BytesIO(done.stdout)) as archive:
        archive.extractall(folder)
    return folder / "k8s/chart"


class Release:
    """The release `starling` in the namespace `gateways`. `objects` are those of its last revision, as the API would show them."""

    def __init__(self, helm: Helm, load: Callable[[str], list[dict[str, Any]]], folder: pathlib.Path) -> None:
        self._helm, self._load, self._folder = helm, load, folder
        self._revisions: list[dict[str, Any]] = []
        self.objects: list[dict[str, Any]] = []
        self.has_volumes = True  # without, the pods of a StatefulSet stay Pending

    def upgrade(self, chart: pathlib.Path, *flags: str | pathlib.Path) -> str | None:
        """Installs or upgrades. Returns None, or Helm's error if it refuses."""
        history = self._folder / "revisions.json"
        history.write_text(json.dumps(self._revisions), encoding="utf-8")
        environment = {**os.environ, "HELM_DRIVER": "memory", "HELM_MEMORY_DRIVER_DATA": str(history)}
        with Api(self.objects, self._folder) as api:
            done = self._helm.run(
                "upgrade" if self._revisions else "install",
                "starling",
                chart,
                "--namespace",
                "gateways",
                "--output",
                "json",
                *api.address_flags,
                *flags,
                environment=environment,
            )
        if done.returncode != 0:
            return done.stderr
        revision = json.loads(done.stdout[done.stdout.index('{"name":"starling"') :])
        self._revisions = [revision]
        self.objects = self._load(revision["manifest"])
        for each in self.objects:
            each["metadata"].setdefault("annotations", {})["meta.helm.sh/release-name"] = "starling"
        for each in workloads(self.objects):
            is_ready = self.has_volumes or each["kind"] == "Deployment"
            each["status"] = {"replicas": 3, "readyReplicas": 3 if is_ready else 0}
        return None

    def ready_kinds(self) -> set[str]:
        return {each["kind"] for each in workloads(self.objects) if each["status"]["readyReplicas"]}
