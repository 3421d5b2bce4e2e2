"""The life of one pod, in the order that the kubelet keeps."""

import dataclasses
import pathlib
import threading
import time

from .. import control_plane, images
from . import api, container, network, volumes

address_annotation = "check.starling/address"  # a scenario asks with it for an address that was used before
start_s = 1  # about what a real machine takes from the sandbox to the first process


@dataclasses.dataclass
class Machine:
    server: api.Server
    network: network.Network
    folder: pathlib.Path
    store: pathlib.Path


class Pod:
    def __init__(self, machine: Machine, manifest: api.Object) -> None:
        self._machine, self._manifest = machine, manifest
        self._metadata, self._spec = manifest["metadata"], manifest["spec"]
        self._path = f"/api/v1/namespaces/{self._metadata['namespace']}/pods/{self._metadata['name']}"
        self._first: list[container.Container] = []  # init containers, sidecars among them
        self._main: list[container.Container] = []
        self._reported: api.Object = {}
        self._ready_since = (False, api.now())
        self.sandbox: network.Sandbox | None = None
        self.uid = self._metadata["uid"]
        self.deleted = threading.Event()

    def container(self, name: str) -> container.Container:
        return next(each for each in self._first + self._main if each.spec["name"] == name)

    def live(self) -> None:
        folder = self._machine.folder / "pods" / self.uid
        mounts = self._wait_for_volumes(folder / "volumes")
        if mounts is not None:
            sandbox = self._machine.network.add(self._metadata["name"], self._metadata.get("annotations", {}).get(address_annotation))
            self.sandbox = sandbox
            self._make_containers(folder, sandbox, mounts)
            self.deleted.wait(start_s)
            while not self.deleted.is_set() and not self._is_finished():
                volumes.refresh_secrets(self._machine.server, self._manifest, mounts)
                self._step()
                self._report(sandbox.address, "Running" if any(each.started for each in self._main) else "Pending")
                self.deleted.wait(1 if self._ready_since[0] else 0.25)  # no probe has a period below 1 s
            self._stop()
            self._machine.network.remove(sandbox)
            time.sleep(start_s)  # the kubelet looks at its containers once a second
            self._report(sandbox.address, "Succeeded" if all(each.exit_code == 0 for each in self._main) else "Failed")
        self.deleted.wait()
        self._machine.server.call("DELETE", self._path, {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})

    def _wait_for_volumes(self, folder: pathlib.Path) -> dict[str, pathlib.Path] | None:
        folder.mkdir(parents=True)
        while not self.deleted.is_set():
            try:
                return volumes.prepare(self._machine.server, self._manifest, folder, self._machine.folder / "disks")
            except volumes.NotYet:
                self.deleted.wait(1)
        return None

    def _make_containers(self, folder: pathlib.Path, sandbox: network.Sandbox, mounts: dict[str, pathlib.Path]) -> None:
        namespace = self._metadata["namespace"]
        resolver = folder / "resolv.conf"
        resolver.write_text(f"search {namespace}.svc.cluster.local svc.cluster.local cluster.local\nnameserver {control_plane.address}\n"
                            "options ndots:5\n", encoding="ascii")
        logs = self._machine.folder / "logs" / namespace / f"{self._metadata['name']}.{sandbox.address}"
        logs.parent.mkdir(exist_ok=True)
        around = container.Surroundings(self._manifest, sandbox, mounts, resolver, logs)
        self._first, self._main = ([container.Container(spec, images.Image.named(self._machine.store, spec["image"]), around)
                                    for spec in self._spec.get(kind, [])] for kind in ("initContainers", "containers"))

    def _step(self) -> None:
        restarts = self._spec["restartPolicy"] != "Never"
        for each in self._first:
            if _is_sidecar(each) or each.exit_code != 0:
                each.step(restarts)
            is_through = each.started if _is_sidecar(each) else each.exit_code == 0
            if not is_through and not any(main.started for main in self._main):
                return
        for each in self._main:
            each.step(restarts)

    def _is_finished(self) -> bool:
        codes = [each.exit_code for each in self._main]
        return {"Always": False, "OnFailure": set(codes) == {0}, "Never": None not in codes}[self._spec["restartPolicy"]]

    def _stop(self) -> None:
        ends = time.monotonic() + self._spec["terminationGracePeriodSeconds"]
        stoppers = [threading.Thread(target=each.stop, args=(ends,)) for each in self._main]
        for stopper in stoppers:
            stopper.start()
        for stopper in stoppers:
            stopper.join()
        for each in reversed(self._first):
            each.stop(ends)

    def _report(self, address: str, phase: str) -> None:
        ready = all(each.ready for each in [*filter(_is_sidecar, self._first), *self._main])
        if ready != self._ready_since[0]:
            self._ready_since = (ready, api.now())  # minReadySeconds counts from this time
        status = {"phase": phase, "podIP": address, "podIPs": [{"ip": address}], "hostIP": control_plane.address,
                  "conditions": [{"type": kind, "status": str(ready), "lastTransitionTime": self._ready_since[1]}
                                 for kind in ("Ready", "ContainersReady")],
                  "initContainerStatuses": [each.status() for each in self._first], "containerStatuses": [each.status() for each in self._main]}
        if status != self._reported:
            self._machine.server.call("PATCH", f"{self._path}/status", {"metadata": {"uid": self.uid}, "status": status})
            self._reported = status


def _is_sidecar(each: container.Container) -> bool:
    return each.spec.get("restartPolicy") == "Always"
