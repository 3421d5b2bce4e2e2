"""What is applied has its effect, or fails; and two installations stay two."""

import base64
import dataclasses
import json
import re
import secrets

from installation import Installation, rules, workloads
from load import Tally, under_load
from pod_scenarios import admits_one_limit, dns_cache_s, evict, nodes_count
from rig.fast_node.pod import address_annotation

from cluster import Failure, Namespace


def reused_address(site: Installation, tally: Tally) -> None:
    """A pod of staging, which has `learning on`, gets the address of an evicted pod. Staging has the same names in another namespace."""
    with Namespace(site.cluster, f"{site.namespace.name}-staging") as other:
        _stay_apart(site, Installation(other, site.workload), tally)


def reused_address_next_door(site: Installation, tally: Tally) -> None:
    """The same with a release of the chart in the same namespace."""
    _stay_apart(site, Installation(site.namespace, dataclasses.replace(workloads["chart-deployment"], name="staging-starling")), tally)


def _stay_apart(site: Installation, staging: Installation, tally: Tally) -> None:
    staging.apply(site.cluster.current)
    site.install()
    staging.wait_for_rollout()
    staging.starling("learning", "on")
    staging.namespace.wait("learning mode in all of staging", lambda: all(_learns(staging)))
    with under_load(site, tally) as load:
        address = evict(site)
        wish = {"spec": {"template": {"metadata": {"annotations": {address_annotation: address}}}}}
        staging.namespace.kubectl("patch", staging.target, "--patch", json.dumps(wish))
        staging.namespace.wait(f"a pod of staging at {address}", lambda: address in [pod["status"].get("podIP") for pod in staging.pods()])
        load.watch(dns_cache_s)
    staging.wait_for_rollout()
    staging.wait_for_pods(nodes_count)
    if any(_learns(site)):
        tally.faults.append("production has taken over staging's `learning on`")
    if not all(_learns(staging)):
        tally.faults.append("staging has lost its `learning on`")


def _learns(site: Installation) -> list[bool]:
    return ["learning" in site.starling("override", "list", pod=pod["metadata"]["name"]) for pod in site.pods()]


def name_prefix(site: Installation, tally: Tally) -> None:
    """With kustomize's `namePrefix` the nodes still find each other, and the gateway finds them."""
    site.apply(site.cluster.current, namePrefix="prod-")
    site.prefix = "prod-"
    admits_one_limit(site, tally)


def sealed(site: Installation, tally: Tally) -> None:
    """With the components `sealed` and `admin-token`, all nodes seal their gossip and have the token."""
    keys = base64.b64encode(secrets.token_bytes(32)).decode()  # as `starling keygen`
    site.namespace.kubectl("create", "secret", "generic", "starling-keys", "--from-file=keys=/dev/stdin", text=keys)
    site.namespace.kubectl("create", "secret", "generic", "starling-admin-token", "--from-file=token=/dev/stdin", text=secrets.token_hex(32))
    site.apply(site.cluster.current, components=("sealed", "admin-token"))
    admits_one_limit(site, tally)
    pods = site.pods()
    for pod, peer in zip(pods, pods[1:] + pods[:1], strict=True):
        name = pod["metadata"]["name"]
        line = re.findall(r"(?m)^keys\s+(.*)", site.starling("status", pod=name))
        if not re.match(r"[0-9a-f]{8}\b", "".join(line)):
            tally.faults.append(f"expected the id of a key in the status of {name}, found {line}")
        # From another pod, a node takes a change only with the token.
        site.starling("ignore", "add", "nobody", "--server", peer["status"]["podIP"], pod=name)


def wrong_rules(site: Installation, tally: Tally) -> None:
    """`helm upgrade` refuses rules with a mistake and changes nothing. Afterwards it takes right ones."""
    site.ensure()
    with under_load(site, tally):
        site.rules_file.write_text(rules.replace("limits:", "limit:"), encoding="ascii")
        refused = site.namespace.attempt("helm", *site.helm_upgrade(site.cluster.current, "--wait"))
        in_force = _rules_in_the_cluster(site)
        site.rules_file.write_text(rules + "# changed\n", encoding="ascii")
        site.namespace.note(refused.stderr)
        site.namespace.helm(*site.helm_upgrade(site.cluster.current, "--wait"))
        if refused.returncode == 0 or in_force != rules:
            raise Failure("expected Helm to refuse `limit:` for `limits:`, found it in the ConfigMap")
        if "# changed" not in _rules_in_the_cluster(site):
            raise Failure("expected the right rules in the ConfigMap, found the old ones")


def teams(site: Installation, tally: Tally) -> None:
    """A release moves to a list of ConfigMaps, common labels and ids like OpenShift's. Helm refuses two files of one name."""
    site.install()
    other = "{domain: search, rules: [{name: closed, match: {user: '*'}, limits: [{requests: 0, per: 1d}]}]}"
    for name, file, text in (("ours", "rules.yaml", rules), ("twin", "rules.yaml", other), ("search", "search.yaml", other)):
        site.namespace.kubectl("create", "configmap", name, f"--from-file={file}=/dev/stdin", text=text)
    upgrade = ["upgrade", "starling", str(site.cluster.current.manifests / "chart"), "--reuse-values", "--set",
               "rules=,commonLabels.team=edge,podSecurityContext.runAsUser=1000680000,podSecurityContext.fsGroup=1000680000", "--set"]
    if "rules.yaml in both ours and twin" not in site.namespace.attempt("helm", *upgrade, "rulesConfigMap={ours,twin}").stderr:
        raise Failure("expected Helm to refuse two files called rules.yaml")
    with under_load(site, tally):
        site.namespace.helm(*upgrade, "rulesConfigMap={ours,search}")
        site.wait_for_rollout()
        site.wait_for_pods(nodes_count)
    if "closed" not in site.starling("check", "domain=search", "user=alice"):
        raise Failure("expected the rule of the second ConfigMap to apply")


def _rules_in_the_cluster(site: Installation) -> str:
    return site.namespace.kubectl("get", "configmap", site.workload.rules, "--output", r"jsonpath={.data.rules\.yaml}")
