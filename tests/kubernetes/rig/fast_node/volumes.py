"""The folders behind a pod's volumes."""

import base64
import contextlib
import os
import pathlib

from . import api


class NotYet(Exception):
    """A ConfigMap or Secret is missing. The kubelet waits for it."""


def prepare(server: api.Server, pod: api.Object, folder: pathlib.Path, disks: pathlib.Path) -> dict[str, pathlib.Path]:
    """The folder of each volume, by its name."""
    here = f"/api/v1/namespaces/{pod['metadata']['namespace']}"
    group = pod["spec"].get("securityContext", {}).get("fsGroup", 0)
    paths = {}
    for volume in pod["spec"].get("volumes", []):
        path = folder / volume["name"]
        if claim := volume.get("persistentVolumeClaim"):
            path = disks / server.call("GET", f"{here}/persistentvolumeclaims/{claim['claimName']}")["spec"]["volumeName"]
        path.mkdir(parents=True, exist_ok=True)
        os.chown(path, 0, group)
        path.chmod(0o777 if "emptyDir" in volume else 0o2775 if group else 0o755)
        projected = volume.get("projected", {})
        for source in (projected | each["configMap"] for each in projected.get("sources", [volume]) if "configMap" in each):
            _fill(path, source, {key: text.encode() for key, text in _data(server, f"{here}/configmaps/{source['name']}").items()}, group)
        if source := volume.get("secret"):
            _fill(path, source, secret(server, pod, source["secretName"]), group)
        paths[volume["name"]] = path
    return paths


def refresh_secrets(server: api.Server, pod: api.Object, paths: dict[str, pathlib.Path]) -> None:
    """The kubelet passes a changed Secret on to a running pod."""
    for volume in pod["spec"].get("volumes", []):
        if "secret" in volume:
            with contextlib.suppress(NotYet):
                for key, data in secret(server, pod, volume["secret"]["secretName"]).items():
                    file = paths[volume["name"]] / key
                    if file.exists() and file.read_bytes() != data:
                        file.write_bytes(data)


def secret(server: api.Server, pod: api.Object, name: str) -> dict[str, bytes]:
    path = f"/api/v1/namespaces/{pod['metadata']['namespace']}/secrets/{name}"
    return {key: base64.b64decode(text) for key, text in _data(server, path).items()}


def _data(server: api.Server, path: str) -> dict[str, str]:
    found = server.call("GET", path)
    if not found:
        raise NotYet(path)
    return dict(found.get("data", {}))


def _fill(folder: pathlib.Path, source: api.Object, data: dict[str, bytes], group: int) -> None:
    for item in source.get("items") or [{"key": key, "path": key} for key in data]:
        file = folder / item["path"]
        file.write_bytes(data[item["key"]])
        os.chown(file, 0, group)
        file.chmod(source["defaultMode"] | (0o440 if group else 0))
