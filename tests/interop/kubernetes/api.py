"""As much of Kubernetes' API as Helm needs to answer a template's `lookup`."""

import http.server
import json
import threading

kinds = {"v1": {"serviceaccounts": "ServiceAccount", "services": "Service", "configmaps": "ConfigMap"},
         "apps/v1": {"deployments": "Deployment", "statefulsets": "StatefulSet"},
         "policy/v1": {"poddisruptionbudgets": "PodDisruptionBudget"},
         "autoscaling/v2": {"horizontalpodautoscalers": "HorizontalPodAutoscaler"}}


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        found = self.server.pages.get(self.path.partition("?")[0])
        self.send_response(200 if found else 404)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(found or {"apiVersion": "v1", "kind": "Status", "reason": "NotFound", "code": 404}).encode())

    def log_message(self, *_):
        pass


class Api(http.server.ThreadingHTTPServer):
    """Serves `workloads` in the namespace `gateways` until the end of a `with`. `flags` lead `helm template` to it."""

    def __init__(self, workloads, folder):
        super().__init__(("127.0.0.1", 0), Handler)
        groups = [{"name": each.split("/")[0], "versions": [{"groupVersion": each, "version": each.split("/")[1]}]}
                  for each in kinds if "/" in each]
        self.pages = {"/version": {"gitVersion": "v1.30.0"}, "/api": {"versions": ["v1"]}, "/apis": {"groups": groups}}
        for version, plurals in kinds.items():
            self.pages[f"/apis/{version}" if "/" in version else "/api/v1"] = {"groupVersion": version, "resources": [
                {"name": plural, "kind": kind, "namespaced": True, "verbs": ["get"]} for plural, kind in plurals.items()]}
        for each in workloads:
            self.pages[f"/apis/apps/v1/namespaces/gateways/{each['kind'].lower()}s/{each['metadata']['name']}"] = each
        (folder / "kubeconfig").touch(0o600)
        (folder / "kubeconfig").write_text(json.dumps({
            "current-context": "test", "contexts": [{"name": "test", "context": {"cluster": "test"}}],
            "clusters": [{"name": "test", "cluster": {"server": f"http://127.0.0.1:{self.server_port}"}}]}), encoding="utf-8")
        self.flags = ("--dry-run=server", "--disable-openapi-validation", "--take-ownership",
                      "--kubeconfig", folder / "kubeconfig", "--kube-context", "test")
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()
