"""Saved counts, and the ways to them from a running installation. They must lose nothing, also when all pods go afterwards."""

import csv
import re
import shlex

from installation import Installation, rules, workloads
from load import Load, Tally, under_load
from pod_scenarios import nodes_count, pass_through_zero

from cluster import Failure, deadline_s

handover_s = 40  # the manual's `sleep 40`
rules_with_a_bill = rules + """  - name: plan
    match: {customer: "*"}
    limits: [{requests: 100, per: month}]
"""


def all_pods_deleted(site: Installation, _: Tally) -> None:
    """Without any setting, a plan, a block and a named bill survive the deletion of all pods."""
    site.rules_file.write_text(rules_with_a_bill, encoding="ascii")
    site.install()
    _store(site)
    # kubectl could wait for ever, since a StatefulSet uses the names again.
    site.namespace.kubectl("delete", "pods", "--selector", "app.kubernetes.io/name=starling", "--wait=false")
    site.wait_for_pods(nodes_count)
    _expect_stored(site)
    _stop_all_pods_and_start_again(site)
    _expect_stored(site)


def refused_upgrades(site: Installation, tally: Tally) -> None:
    """No upgrade deletes the Deployment of the release. The refusal's advice moves its counts to volumes, and adds no policy."""
    site.rules_file.write_text(rules_with_a_bill, encoding="ascii")
    site.apply(site.cluster.released)
    if not site.namespace.get("deployments"):
        tally.remarks.append("nothing to refuse: this release has volumes by default; name an older one with --release")
        return
    site.wait_for_pods(nodes_count)
    _store(site)
    policies_count = len(site.namespace.get("networkpolicies"))
    values_file = site.namespace.folder / "values.yaml"
    values_file.write_text("podLabels: {team: edge}\n", encoding="ascii")
    plain = ["upgrade", "starling", str(site.cluster.current.manifests / "chart")]
    for flags in (("--reset-then-reuse-values",), ("--reset-values",), ("--values", str(values_file)), ()):
        refusal = site.namespace.attempt("helm", *plain, *flags).stderr
        if "all counts would be lost" not in refusal:
            raise Failure(f"helm upgrade {' '.join(flags)}: expected a refusal, found {refusal or 'none'}")
    site.namespace.helm(*plain, "--reuse-values", "--wait", "--timeout", f"{deadline_s}s")
    if site.namespace.get("statefulsets"):
        raise Failure("helm upgrade --reuse-values: expected only the Deployment, found a StatefulSet")
    move = site.helm_upgrade(site.cluster.current, *shlex.split(re.findall(r"To move to the StatefulSet, add `(.*?)`", refusal)[0]))
    site.namespace.helm(*move)
    site.namespace.helm(*move, "--set", re.findall(r"repeat that with (\S+)\. ", refusal)[0])
    site.wait_for_pods(nodes_count)
    if site.namespace.get("deployments") or len(site.namespace.get("networkpolicies")) != policies_count:
        raise Failure("expected only a StatefulSet after the move, found a Deployment or a new NetworkPolicy")
    _stop_all_pods_and_start_again(site)
    _expect_stored(site)


def _store(site: Installation) -> None:
    pod = site.ready_pod()
    site.starling("override", "set", "--rule", "plan", "customer=acme", "--limit", "5000/month", pod=pod)
    site.starling("block", "add", "customer=eve", pod=pod)
    # Bob has no override, so only the bill knows his name.
    for customer, hits in (("acme", 700), ("bob", 7)):
        site.starling("check", f"customer={customer}", "--hits", str(hits), pod=pod)


def _expect_stored(site: Installation) -> None:
    expected = {"customer=acme": ("700", "5000"), "customer=bob": ("7", "100")}
    for pod in (each["metadata"]["name"] for each in site.pods()):
        rows = csv.DictReader(site.starling("usage", "--rule", "plan", "-o", "csv", pod=pod).splitlines())
        bill = {row["principal"]: (row["used"], row["limit"]) for row in rows}
        if bill != expected:
            raise Failure(f"{pod}: expected the bill {expected}, found {bill}")
        if "customer=eve" not in site.starling("block", "list", pod=pod):
            raise Failure(f"{pod}: expected the block of eve, found none")


def _stop_all_pods_and_start_again(site: Installation) -> None:
    """No new pod starts before the last old one has ended, so only the volumes can pass anything on."""
    for count in (0, nodes_count):
        site.namespace.kubectl("scale", site.target, f"--replicas={count}")
        site.wait_for_pods(count)


def move_to_saved_counts(site: Installation, tally: Tally) -> None:
    """The manual's way to saved counts, then three pods, none, three."""
    site.install()
    with under_load(site, tally) as load:
        way = {"base": _from_deployment, "overlays/statefulset": _from_statefulset, "chart": _with_helm}[site.workload.folder]
        way(site, load)
        site.wait_for_pods(nodes_count)
        pass_through_zero(site, load)


def _from_deployment(site: Installation, load: Load) -> None:
    site.workload = workloads["saved-counts"]
    site.install()
    load.watch(handover_s)
    site.namespace.kubectl("delete", "deployment", "starling")


def _from_statefulset(site: Installation, load: Load) -> None:
    kubectl = site.namespace.kubectl
    kubectl("delete", "statefulset", "starling", "--cascade=orphan")
    site.workload = workloads["saved-counts"]
    site.apply(site.cluster.current)
    for number in range(nodes_count):
        pod = f"pod/starling-{number}"
        kubectl("delete", pod)
        kubectl("wait", "--for=create", pod, f"--timeout={deadline_s}s")
        kubectl("wait", "--for=condition=Ready", pod, f"--timeout={deadline_s}s")
        load.watch(15)


def _with_helm(site: Installation, load: Load) -> None:
    upgrade = ["upgrade", "starling", str(site.cluster.current.manifests / "chart"), "--reuse-values", "--wait", "--timeout", f"{deadline_s}s"]
    site.namespace.helm(*upgrade, "--set", "savedCounts.enabled=true", "--set", "savedCounts.moving=true")
    load.watch(handover_s)
    site.namespace.helm(*upgrade, "--set", "savedCounts.moving=false")
    site.workload = workloads["saved-counts"]  # the same names
