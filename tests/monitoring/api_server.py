"""As much of Kubernetes' API as the real kubectl needs for the runbook. It serves the objects of a kustomization, one pod of its
workload, and two revisions. It changes nothing, and refuses streams (exec, port-forward) once it has noted the request."""

import copy
import http.server
import json
import re
import threading
from urllib.parse import parse_qs, urlsplit

NAMESPACE, POD = "gw", "pod-0"
NO_STREAMS = "this server has no streams"
KINDS = {
    "v1": {"pods": "Pod", "events": "Event"},
    "apps/v1": {"deployments": "Deployment", "statefulsets": "StatefulSet", "daemonsets": "DaemonSet", "replicasets": "ReplicaSet",
                "controllerrevisions": "ControllerRevision", "deployments/scale": "Scale", "statefulsets/scale": "Scale"},
    "networking.k8s.io/v1": {"networkpolicies": "NetworkPolicy"},
    "monitoring.coreos.com/v1": {"podmonitors": "PodMonitor"},
    "metrics.k8s.io/v1beta1": {"pods": "PodMetrics"},
}


def failure(code, message):
    return code, {"apiVersion": "v1", "kind": "Status", "status": "Failure", "code": code, "message": message}


def children(workload):
    """What Kubernetes' controllers make of a workload."""
    template = workload["spec"]["template"]
    owner = {"kind": workload["kind"], "uid": workload["metadata"]["uid"], "controller": True}
    metadata = {**template["metadata"], "name": POD, "namespace": NAMESPACE, "ownerReferences": [owner]}
    yield {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": template["spec"], "status": {"phase": "Running"}}
    yield {"kind": "PodMetrics", "metadata": metadata, "containers": [{"name": "starling", "usage": {"cpu": "1m", "memory": "11Mi"}}]}
    for revision in (1, 2):
        then = copy.deepcopy(template)
        if revision == 1:
            then["spec"]["containers"][0]["image"] = "older"
        named = {**metadata, "name": f"r{revision}", "uid": f"r{revision}", "annotations": {"deployment.kubernetes.io/revision": str(revision)}}
        yield {"kind": "ReplicaSet", "metadata": named, "spec": {"replicas": 1, "template": then}}
        yield {"kind": "ControllerRevision", "metadata": named, "revision": revision, "data": {"spec": {"template": then}}}


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        url = urlsplit(self.path)
        code, answer = self.server.answer(url.path, parse_qs(url.query))
        self.send_response(code)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(answer).encode() + b"\n")

    do_POST = do_PATCH = do_GET

    def log_message(self, *_):
        pass


class ApiServer(http.server.ThreadingHTTPServer):
    def __init__(self, objects):
        super().__init__(("127.0.0.1", 0), Handler)
        for each in objects:
            each["metadata"].update(namespace=NAMESPACE, uid=each["metadata"]["name"], resourceVersion="1")
        self.workload, = (each for each in objects if "template" in each.get("spec", {})
                          and each["metadata"]["labels"]["app.kubernetes.io/name"] == "starling")
        if self.workload["kind"] != "Deployment":
            self.workload["spec"].setdefault("updateStrategy", {}).setdefault("type", "RollingUpdate")  # Kubernetes' default
        self.objects = [*objects, *children(self.workload)]
        self.asked = {}  # subresource, such as log or exec -> its last query
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def close(self):
        self.shutdown()
        self.server_close()

    def kubeconfig(self):
        return json.dumps({"apiVersion": "v1", "kind": "Config", "current-context": "test",
                           "clusters": [{"name": "test", "cluster": {"server": f"http://127.0.0.1:{self.server_port}"}}],
                           "contexts": [{"name": "test", "context": {"cluster": "test"}}]})

    def answer(self, path, query):
        if path == "/api":
            return 200, {"versions": ["v1"]}
        if path == "/apis":
            return 200, {"groups": [{"name": each.split("/")[0], "versions": [{"groupVersion": each, "version": each.split("/")[1]}]}
                                    for each in KINDS if "/" in each]}
        parts = re.fullmatch(rf"/apis?/({'|'.join(KINDS)})(?:/namespaces/{NAMESPACE})?(?:/(\w+)(?:/([\w.-]+)(?:/(\w+))?)?)?", path)
        if not parts:
            return failure(404, f"no {path}")
        version, plural, name, subresource = parts.groups()
        if not plural:
            return 200, {"groupVersion": version, "resources": [
                {"name": each, "kind": kind, "namespaced": True, "verbs": ["get", "list"]} for each, kind in KINDS[version].items()]}
        kind = KINDS[version].get(plural)
        labels = {tuple(pair.split("=")) for selector in query.get("labelSelector", []) for pair in selector.split(",")}
        found = [each for each in self.objects if each["kind"] == kind and name in (None, each["metadata"]["name"])
                 and labels <= each["metadata"].get("labels", {}).items()]
        if "watch" in query:
            return 200, {"type": "ADDED", "object": self.workload}
        if kind and not name:
            return 200, {"apiVersion": version, "kind": kind + "List", "metadata": {"resourceVersion": "1"}, "items": found}
        if not found:
            return failure(404, f"no {path}")
        self.asked[subresource] = query
        if subresource in ("exec", "portforward"):
            return failure(400, NO_STREAMS)
        if subresource == "scale":
            return 200, {"apiVersion": "autoscaling/v1", "kind": "Scale"}
        return 200, "a line" if subresource == "log" else found[0]
