"""What Kubernetes does to pods in ordinary operation. Limits must hold through all of it."""

import json
import random
import secrets
import time

from entrance import entrance
from installation import Installation, small_limit
from load import Load, Tally, under_load

from cluster import Failure

dns_cache_s = 30
nodes_count = 3


def first_start(site: Installation, tally: Tally) -> None:
    """One limit passes from the moment that the rollout is reported as done."""
    site.apply(site.cluster.current)
    admits_one_limit(site, tally)


def admits_one_limit(site: Installation, tally: Tally) -> None:
    caller = f"small-{secrets.token_hex(4)}"
    with entrance(site) as way:  # first, so that nothing is between the report and the first request
        site.wait_for_rollout()
        answers = []
        for _ in range(small_limit * 12 // 5):
            answers.append(way.ask(caller))
            time.sleep(0.05)  # the pace of the load
    site.is_installed = True
    admitted = sum(each.status == "200" for each in answers)
    errors = sum(each.is_error for each in answers)
    tally.requests += len(answers)
    tally.errors += errors
    tally.passed += max(0, admitted - small_limit)
    tally.denied += max(0, small_limit - admitted - errors)
    tally.remarks.append(f"admitted {admitted} for a limit of {small_limit}")
    # Admission is optimistic: each other node may admit one request before it hears of the last one.
    if not small_limit - errors <= admitted <= small_limit + nodes_count - 1:
        unchecked = sum(each.status == "200" and each.remaining is None for each in answers)
        tally.faults.append(f"expected {small_limit} of {len(answers)} to pass, found {admitted}, {unchecked} of them unchecked")
    if errors > len(answers) // 10:
        tally.faults.append(f"too few answers: {len(answers) - errors} of {len(answers)}")


def rollout(site: Installation, tally: Tally) -> None:
    """`kubectl rollout restart`, at a random moment of the DNS cache."""
    site.ensure()
    with under_load(site, tally) as load:
        load.watch(random.uniform(0, dns_cache_s))
        before = _uids(site)
        site.namespace.kubectl("rollout", "restart", site.target)
        _wait_until_replaced(site, before)


def upgrade(site: Installation, tally: Tally) -> None:
    """From the image and the manifests of the release."""
    site.install(site.cluster.released)
    with under_load(site, tally):
        before = _uids(site)
        if site.workload.folder == "chart" and not site.namespace.get("networkpolicies"):  # the chart demands a choice
            site.namespace.helm(*site.helm_upgrade(site.cluster.current, "--set", "networkPolicy.enabled=true"))
        else:
            site.apply(site.cluster.current)
        _wait_until_replaced(site, before)


def reuse_values(site: Installation, tally: Tally, *flags: str) -> None:
    """`helm upgrade --reuse-values` from the release, which leaves all newer values absent."""
    site.namespace.helm(*site.helm_upgrade(site.cluster.released, "--set", "networkPolicy.enabled=true", *flags))
    site.wait_for_rollout()
    with under_load(site, tally):
        before = _uids(site)
        site.namespace.helm(*site.helm_upgrade(site.cluster.current, "--reuse-values"))
        _wait_until_replaced(site, before)


def reuse_volumes(site: Installation, tally: Tally) -> None:
    """The same with saved counts. Kubernetes refuses a change of their volumeClaimTemplates."""
    reuse_values(site, tally, "--set", "savedCounts.enabled=true")


def eviction(site: Installation, tally: Tally) -> None:
    """What `kubectl drain` does to one pod."""
    site.ensure()
    with under_load(site, tally):
        evict(site)
        site.wait_for_pods(nodes_count)


def drain(site: Installation, tally: Tally) -> None:
    """All pods are evicted, as fast as the disruption budget allows. Unlike a rollout, this does not wait for minReadySeconds."""
    site.ensure()
    with under_load(site, tally):
        pods = site.pods()
        for pod in pods:
            _request_eviction(site, pod["metadata"]["name"])
        _wait_until_replaced(site, {pod["metadata"]["uid"] for pod in pods})


def evict(site: Installation) -> str:
    """Evicts one pod, and returns its address when it is gone."""
    pod = random.choice(site.pods())
    _request_eviction(site, pod["metadata"]["name"])
    site.namespace.wait("the end of the evicted pod", lambda: pod["metadata"]["uid"] not in _uids(site))
    return str(pod["status"]["podIP"])


def _request_eviction(site: Installation, name: str) -> None:
    path = f"/api/v1/namespaces/{site.namespace.name}/pods/{name}/eviction"
    request = json.dumps({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}})
    site.namespace.wait(f"the disruption budget's consent for {name}",
                        lambda: site.namespace.attempt("kubectl", "create", "--raw", path, "-f", "-", text=request).returncode == 0, pause_s_max=2)


def scale_to_one(site: Installation, tally: Tally) -> None:
    """Three pods, one, three."""
    site.ensure()
    with under_load(site, tally):
        _scale(site, 1)
        _scale(site, nodes_count)


def scale_to_zero(site: Installation, tally: Tally) -> None:
    """Three pods, none, three. Only saved counts survive that."""
    site.ensure()
    with under_load(site, tally) as load:
        pass_through_zero(site, load)


def pass_through_zero(site: Installation, load: Load) -> None:
    with load.outage():
        _scale(site, 0)
        _scale(site, nodes_count)


def wrong_image(site: Installation, tally: Tally) -> None:
    """A rollout to an image that does not exist, and its undo. The stuck pod has an address, but no process."""
    site.ensure()
    with under_load(site, tally) as load:
        site.namespace.kubectl("set", "image", site.target, "starling=starling.invalid/no-such-image:1")
        site.namespace.wait("a pod that cannot pull its image", lambda: any(
            "ImagePull" in json.dumps(pod["status"]) and pod["status"].get("podIP") for pod in site.pods()))
        load.watch(2 * dns_cache_s)
        site.namespace.kubectl("rollout", "undo", site.target)
        site.wait_for_rollout()
        site.wait_for_pods(nodes_count)


def _uids(site: Installation) -> set[str]:
    return {pod["metadata"]["uid"] for pod in site.pods()}


def _scale(site: Installation, count: int) -> None:
    site.namespace.kubectl("scale", site.target, f"--replicas={count}")
    site.wait_for_pods(count)


def _wait_until_replaced(site: Installation, before: set[str]) -> None:
    site.wait_for_rollout()
    site.wait_for_pods(nodes_count)
    if before & _uids(site):
        raise Failure("expected three new pods, found old ones")
