"""Usage: python3 -m rig.fast_node FOLDER_OF_THE_CLUSTER FOLDER_OF_THE_IMAGES"""

import os
import pathlib
import sys
import threading
import traceback

from .. import control_plane
from . import api, network, pod, services, streams


def register(server: api.Server) -> None:
    room = {"cpu": "1000", "memory": "1000Gi", "pods": "1000"}
    server.call("POST", "/api/v1/nodes", {
        "metadata": {"name": "node1", "labels": {"kubernetes.io/hostname": "node1"}},
        "status": {"capacity": room, "allocatable": room, "addresses": [{"type": "InternalIP", "address": control_plane.address}],
                   "daemonEndpoints": {"kubeletEndpoint": {"Port": streams.port}},
                   "conditions": [{"type": "Ready", "status": "True", "lastHeartbeatTime": api.now()}]}})


def give_up(failure: threading.ExceptHookArgs) -> None:
    """A pod or a Service that silently stands still would look like a fault of Starling."""
    traceback.print_exception(failure.exc_value)
    os._exit(1)


def main() -> None:
    threading.excepthook = give_up
    if os.getppid() != 1:
        sys.exit("fast_node: runs only in the namespaces of the check's own cluster")
    folder, store = map(pathlib.Path, sys.argv[1:])
    server = api.Server(folder)
    machine = pod.Machine(server, network.Network(), folder, store)
    pods: dict[str, pod.Pod] = {}
    services.Proxy(server).start()
    streams.serve(folder, pods)
    register(server)
    for kind, manifest in server.watch("/api/v1/pods", "fieldSelector=spec.nodeName=node1"):
        metadata = manifest["metadata"]
        name = f"{metadata['namespace']}/{metadata['name']}"
        if name not in pods or pods[name].uid != metadata["uid"]:  # a StatefulSet uses its names again
            pods[name] = pod.Pod(machine, manifest)
            threading.Thread(target=pods[name].live, daemon=True).start()
        if kind == "DELETED" or "deletionTimestamp" in metadata:
            pods[name].deleted.set()


main()
