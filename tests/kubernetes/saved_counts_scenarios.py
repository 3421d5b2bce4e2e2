"""The ways of k8s/changes.md from a running installation to saved counts. They must lose nothing, also when all pods go afterwards."""

from installation import Installation, workloads
from load import Load, Tally, under_load
from pod_scenarios import nodes_count, pass_through_zero

from cluster import deadline_s

handover_s = 40  # the manual's `sleep 40`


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
