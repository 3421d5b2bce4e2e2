"""Starts etcd, the API server, the controllers, the scheduler and CoreDNS.

Call it only in new namespaces for the network and for processes. The first keeps the cluster's addresses from reaching anyone
else. The second ends every process of the cluster when the caller ends, in whatever way.
"""

import base64
import json
import os
import pathlib
import secrets
import subprocess
import sys
import threading
import time
from collections.abc import Callable

from . import programs

address = "10.200.0.1"
port = 6443
services = "10.96.0.0/16"
context = "starling-check"
volumes_count = 96

# The times are those of kubeadm. Until 1.33 it cached the cluster's names; since then it does not.
corefile = """
cluster.local {{
  bind {address}
  kubernetes cluster.local {{
    kubeconfig {kubeconfig} {context}
    ttl 30
  }}
  {cache}
  loadbalance
}}
. {{
  bind {address}
  template ANY ANY {{
    rcode NXDOMAIN
  }}
}}
"""


def ip(*lines: str) -> None:
    subprocess.run(["ip", "-batch", "-"], input="\n".join(lines) + "\n", text=True, check=True)


class ControlPlane:
    def __init__(self, folder: pathlib.Path) -> None:
        if os.getpid() != 1 or len(json.loads(programs.output("ip", "-json", "route"))) != 0:
            raise programs.Missing("expected new namespaces for the network and for processes, found used ones")
        self.folder = folder
        self.kubeconfig = folder / "kubeconfig"
        (folder / "logs").mkdir(parents=True)
        ip("link set lo up", f"address add {address}/32 dev lo")
        self._write_credentials()

    def start(self, name: str, *command: str | pathlib.Path) -> None:
        """Starts a part of the cluster. If it ends, all ends: no scenario would mean anything afterwards."""
        def run() -> None:
            with open(self.folder / "logs" / name, "wb") as log:
                subprocess.run(command, cwd=self.folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True, check=False)
            print(f"kubernetes: expected {name} to run, found that it has ended; see {log.name}", file=sys.stderr, flush=True)
            os._exit(1)

        threading.Thread(target=run, daemon=True).start()

    def kubectl(self, *arguments: str, text: str = "") -> bool:
        command = ["kubectl", "--kubeconfig", str(self.kubeconfig), "--context", context, *arguments]
        return subprocess.run(command, input=text, text=True, capture_output=True, check=False).returncode == 0

    def wait(self, what: str, condition: Callable[[], bool]) -> None:
        ends = time.monotonic() + 900
        while not condition():
            if time.monotonic() > ends:
                raise programs.Missing(f"expected {what} within 900 s; see {self.folder}/logs")
            time.sleep(2)

    def up(self, dns_cache_s: int, has_kubelet: bool) -> None:
        self.start("etcd", "etcd", "--data-dir", "etcd", "--unsafe-no-fsync", "--log-level", "warn")
        # Without the translation, `kubectl exec` reaches the stand-in kubelet as a WebSocket, which is simpler than SPDY.
        gates = [] if has_kubelet else ["--feature-gates", "TranslateStreamCloseWebsocketRequests=false"]
        self.start("apiserver", "kube-apiserver", "--etcd-servers", "http://127.0.0.1:2379", "--bind-address", address,
                   "--advertise-address", address, "--tls-cert-file", "cert", "--tls-private-key-file", "key", "--token-auth-file", "tokens",
                   "--authorization-mode", "RBAC", "--service-account-key-file", "cert", "--service-account-signing-key-file", "key",
                   "--service-account-issuer", "https://kubernetes.default.svc", "--service-cluster-ip-range", services,
                   "--kubelet-preferred-address-types", "InternalIP", "--kubelet-client-certificate", "cert", "--kubelet-client-key", "key",
                   *gates)
        self.wait("the API server", lambda: self.kubectl("get", "--raw", "/readyz"))
        # With the default of 20 requests a second, scenarios that run side by side would slow down each other's rollouts.
        client = ["--kubeconfig", "kubeconfig", "--leader-elect=false", "--secure-port", "0", "--kube-api-qps", "200", "--kube-api-burst", "400"]
        # No machine fails here, so nothing may evict the pods of one that is only slow.
        self.start("controllers", "kube-controller-manager", *client, "--root-ca-file", "cert", "--service-account-private-key-file", "key",
                   "--node-monitor-grace-period", "24h", "--flex-volume-plugin-dir", self.folder / "flex")
        self.start("scheduler", "kube-scheduler", *client)
        (self.folder / "Corefile").write_text(corefile.format(address=address, kubeconfig=self.kubeconfig, context=context,
                                                              cache=f"cache {dns_cache_s}" if dns_cache_s else ""), encoding="utf-8")
        self.start("coredns", "coredns", "-conf", "Corefile")
        self.wait("volumes", lambda: self.kubectl("apply", "-f", "-", text=_volumes()))
        self.wait("the controllers", lambda: self.kubectl("get", "serviceaccount", "default"))

    def wait_for_node(self) -> None:
        self.wait("a ready node", lambda: self.kubectl("wait", "--for", "condition=Ready", "node/node1"))

    def _write_credentials(self) -> None:
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj",
                        "/CN=starling-check", "-keyout", "key", "-out", "cert", "-addext", f"subjectAltName=IP:{address},IP:10.96.0.1"],
                       cwd=self.folder, capture_output=True, check=True)
        token = secrets.token_hex(16)
        authority = base64.b64encode((self.folder / "cert").read_bytes()).decode()
        (self.folder / "tokens").write_text(f"{token},admin,admin,system:masters\n", encoding="ascii")
        self.kubeconfig.touch(0o600)
        self.kubeconfig.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": context,
            "clusters": [{"name": context, "cluster": {"server": f"https://{address}:{port}", "certificate-authority-data": authority}}],
            "users": [{"name": context, "user": {"token": token}}],
            "contexts": [{"name": context, "context": {"cluster": context, "user": context}}]}), encoding="ascii")


def _volumes() -> str:
    """Of the type `local`, because the kubelet applies no fsGroup to `hostPath`."""
    anywhere = {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}]}}
    return json.dumps({"apiVersion": "v1", "kind": "List", "items": [
        {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": f"volume-{number}"},
         "spec": {"capacity": {"storage": "10Gi"}, "accessModes": ["ReadWriteOnce"], "local": {"path": f"/volumes/{number}"},
                  "nodeAffinity": anywhere}} for number in range(volumes_count)]})
