"""The address at which the load reaches a Service.

In the check's own cluster that is the cluster IP, which exists only in its network namespace. The cluster IPs of a named cluster
may mean something else on this machine. So there the load goes by `kubectl port-forward` to an nginx in a pod, which asks the
Service. A port-forward to the Service itself would stay with one pod, and end with it.
"""

import contextlib
import json
import re
import subprocess
from collections.abc import Iterator

from cluster import Failure, Namespace, deadline_s
from installation import Installation

relay_settings = """daemon off; pid /tmp/pid; events {{}}
http {{
  access_log off;
  client_body_temp_path /tmp/1; proxy_temp_path /tmp/2; fastcgi_temp_path /tmp/3; uwsgi_temp_path /tmp/4; scgi_temp_path /tmp/5;
  server {{ listen 8000; location / {{ proxy_pass http://{address}:{port}; proxy_http_version 1.1; }} }}
}}
"""


@contextlib.contextmanager
def entrance(site: Installation) -> Iterator[tuple[str, int]]:
    address = site.namespace.kubectl("get", "service", site.prefix + site.workload.service, "--output", "jsonpath={.spec.clusterIP}")
    if site.cluster.kind != "named":
        yield address, site.workload.port
        return
    relay = f"relay-{site.workload.name}"
    _ensure_relay(site.namespace, relay, relay_settings.format(address=f"[{address}]" if ":" in address else address, port=site.workload.port))
    command = site.namespace.command("kubectl", "port-forward", "--address", "127.0.0.1", f"pod/{relay}", ":8000")
    log = site.namespace.folder / f"{relay}.log"
    with open(log, "wb") as file, subprocess.Popen(command, stdout=file, stderr=file, env=site.cluster.environment()) as forward:
        try:
            site.namespace.wait("a forwarded port", lambda: forward.poll() is not None or "Forwarding" in log.read_text(encoding="utf-8"))
            found = re.search(r"127\.0\.0\.1:(\d+)", log.read_text(encoding="utf-8"))
            if not found or forward.poll() is not None:
                raise Failure(f"expected a forwarded port, found: {log.read_text(encoding='utf-8')}")
            yield "127.0.0.1", int(found[1])
        finally:
            forward.terminate()


def _ensure_relay(namespace: Namespace, name: str, settings: str) -> None:
    sidecar = (namespace.cluster.current.manifests / "overlays/sidecar-nginx/kustomization.yaml").read_text(encoding="utf-8")
    tag = re.findall(r'name: nginx\s+newTag: "?([^"\s]+)', sidecar)[0]
    container = {"name": "nginx", "image": f"nginx:{tag}", "command": ["nginx", "-e", "stderr", "-c", "/etc/relay/nginx.conf"],
                 "readinessProbe": {"tcpSocket": {"port": 8000}, "periodSeconds": 2},
                 "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}},
                 "volumeMounts": [{"name": "settings", "mountPath": "/etc/relay"}, {"name": "tmp", "mountPath": "/tmp"}]}
    pod = {"containers": [container], "terminationGracePeriodSeconds": 1, "automountServiceAccountToken": False,
           "securityContext": {"runAsNonRoot": True, "runAsUser": 101, "seccompProfile": {"type": "RuntimeDefault"}},
           "volumes": [{"name": "settings", "configMap": {"name": name}}, {"name": "tmp", "emptyDir": {}}]}
    namespace.kubectl("apply", "-f", "-", text=json.dumps({"apiVersion": "v1", "kind": "List", "items": [
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": {"nginx.conf": settings}},
        {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": pod}]}))
    namespace.kubectl("wait", "--for", "condition=Ready", f"pod/{name}", f"--timeout={deadline_s}s")
