"""The way by which the load reaches a Service.

In the check's own cluster it asks the cluster IP, which exists only in its network namespace. The cluster IPs of a named cluster
may mean something else on this machine. So there the load goes by `kubectl port-forward` to an nginx in a pod, which asks the
Service. A port-forward to the Service itself would stay with one pod, and end with it.
"""

import contextlib
import dataclasses
import http.client
import json
import re
import subprocess
import time
from collections.abc import Iterator

from installation import Installation

from cluster import Failure, Namespace, deadline_s

relay_settings = """daemon off; pid /tmp/pid; events {{}}
http {{
  access_log off;
  client_body_temp_path /tmp/1; proxy_temp_path /tmp/2; fastcgi_temp_path /tmp/3; uwsgi_temp_path /tmp/4; scgi_temp_path /tmp/5;
  server {{ listen 8000; location / {{ proxy_pass http://{address}:{port}; proxy_http_version 1.1; }} }}
}}
"""


@dataclasses.dataclass(frozen=True)
class Answer:
    sent: float
    took_s: float
    status: str  # or the name of an error
    remaining: str | None  # None if no node has decided

    @property
    def is_error(self) -> bool:
        return self.status not in ("200", "429")


class Entrance:
    """Each request reaches the Service on a new connection, so that every pod is asked."""

    def __init__(self, host: str, port: int, is_relay: bool) -> None:
        self._host, self._port, self._is_relay = host, port, is_relay
        self._connections: dict[str, http.client.HTTPConnection] = {}

    def ask(self, caller: str) -> Answer:
        connection = self._connections.setdefault(caller, http.client.HTTPConnection(self._host, self._port, timeout=15))
        sent = time.time()
        try:
            # A node reads the query, and a gateway the header.
            connection.request("GET", f"/v1/check?principal={caller}", headers={"X-Api-Key": caller})
            answer = connection.getresponse()
            answer.read()
        except (OSError, http.client.HTTPException) as error:
            connection.close()
            return Answer(sent, time.time() - sent, type(error).__name__, None)
        if not self._is_relay:  # the relay makes the new connections; forwarded ones are slow to open
            connection.close()
        return Answer(sent, time.time() - sent, str(answer.status), answer.getheader("X-RateLimit-Remaining"))


@contextlib.contextmanager
def entrance(site: Installation) -> Iterator[Entrance]:
    address = site.namespace.kubectl("get", "service", site.prefix + site.workload.service, "--output", "jsonpath={.spec.clusterIP}")
    if site.cluster.kind != "named":
        yield Entrance(address, site.workload.port, is_relay=False)
        return
    relay = f"relay-{site.workload.name}"
    _ensure_relay(site.namespace, relay, relay_settings.format(address=f"[{address}]" if ":" in address else address, port=site.workload.port))
    with forwarded(site, relay, 8000) as port:
        yield Entrance("127.0.0.1", port, is_relay=True)


@contextlib.contextmanager
def forwarded(site: Installation, pod: str, port: int) -> Iterator[int]:
    """The port of 127.0.0.1 that `kubectl port-forward` leads to this port of a pod."""
    command = site.namespace.command("kubectl", "port-forward", "--address", "127.0.0.1", f"pod/{pod}", f":{port}")
    log = site.namespace.folder / f"{pod}.log"
    with open(log, "wb") as file, subprocess.Popen(command, stdout=file, stderr=file, env=site.cluster.environment()) as forward:
        try:
            site.namespace.wait("a forwarded port", lambda: forward.poll() is not None or "Forwarding" in log.read_text(encoding="utf-8"))
            found = re.search(r"127\.0\.0\.1:(\d+)", log.read_text(encoding="utf-8"))
            if not found or forward.poll() is not None:
                raise Failure(f"expected a forwarded port, found: {log.read_text(encoding='utf-8')}")
            yield int(found[1])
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
