"""The defaults that keep strangers out let operators in, and come to no running release unasked."""

import http.client
import json

from entrance import forwarded
from installation import Installation
from load import Tally
from pod_scenarios import nodes_count

from cluster import Failure


def one_variable(site: Installation, tally: Tally) -> None:
    """Pods with only `neighborhood.host` form a cluster. `kubectl exec` and `port-forward` need no token."""
    only = [{"name": "neighborhood.host", "value": "starling-peers"}]
    patch = [{"op": "replace", "path": "/spec/template/spec/containers/0/env", "value": only}]
    site.install(patches=[{"target": {"kind": "Deployment"}, "patch": json.dumps(patch)}])
    first, *others = (pod["metadata"]["name"] for pod in site.pods())

    def alive_peers(pod: str) -> int:
        peers = json.loads(site.starling("peers", "-o", "json", pod=pod))["peers"]
        return sum(peer["state"] == "alive" for peer in peers)

    site.namespace.wait("one cluster", lambda: all(alive_peers(pod) == nodes_count - 1 for pod in (first, *others)))
    override = json.dumps({"kind": "ignoring", "principal": "forwarded"})
    with forwarded(site, first, 9090) as port:
        statuses = [
            _status(port, "GET", "/"),
            _status(port, "GET", "/v1/page"),
            _status(port, "PUT", "/v1/overrides", override),
        ]
    if statuses != [200] * 3:
        raise Failure(f"expected the status page and a change to work through port-forward, found {statuses}")
    site.namespace.wait(
        "the change in another pod", lambda: "forwarded" in site.starling("ignore", "list", pod=others[0])
    )


def _status(port: int, method: str, target: str, body: str | None = None) -> int:
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
    try:
        connection.request(method, target, body, {"Content-Type": "application/json"} if body else {})
        return connection.getresponse().status
    except (OSError, http.client.HTTPException) as error:
        raise Failure(f"expected an answer to {method} {target} through port-forward, found {error!r}") from None
    finally:
        connection.close()


def add_policy(site: Installation, tally: Tally) -> None:
    """Helm adds a NetworkPolicy to a running release only on request, and later upgrades keep it."""
    without_pods = ("--set", "replicas=0,validateRules=false")  # the chart looks only at objects
    site.namespace.helm(
        *site.helm_upgrade(site.cluster.released, *without_pods, "--set", "networkPolicy.enabled=false")
    )
    for flags, expected in (
        ((), "refused"),
        (("--reuse-values",), "no policy"),
        (("--reset-then-reuse-values",), "no policy"),
        (("--set", "networkPolicy.enabled=true"), "Ingress, Egress"),
        ((), "Ingress"),
        (("--reuse-values",), "Ingress"),
    ):
        done = site.namespace.attempt("helm", *site.helm_upgrade(site.cluster.current, *without_pods, *flags))
        kinds = [kind for policy in site.namespace.get("networkpolicies") for kind in policy["spec"]["policyTypes"]]
        found = ", ".join(kinds) or "no policy"
        if done.returncode != 0:
            found = "refused" if "networkPolicy.enabled: expected true or false" in done.stderr else done.stderr
        if found != expected:
            raise Failure(f"helm upgrade {' '.join(flags)}: expected {expected}, found {found}")
