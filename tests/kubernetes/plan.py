"""Which scenario runs with which workload, and how they run side by side.

Most of a scenario's time is waiting. So many run at once, each series in a namespace of its own. The scenarios of a series share
one installation, because starting pods is what costs CPU.
"""

import collections
import contextlib
import dataclasses
import json
import secrets
import threading
import time
import traceback
from collections.abc import Callable

import access_scenarios
import guide_scenarios
import key_scenarios
import pod_scenarios
import saved_counts_scenarios
import setup_scenarios
from installation import Installation, workloads
from load import Tally

from cluster import Cluster, Failure, Namespace

series_length_max = 3
day_s = 86400


@dataclasses.dataclass(frozen=True)
class Scenario:
    play: Callable[[Installation, Tally], None]
    workloads: tuple[str, ...]
    installs: bool = False  # needs an empty namespace
    spoils: bool = False  # leaves an installation that is no longer the workload
    only_native: bool = False  # chooses the address of a pod, or the name of a namespace


kustomized = ("deployment", "statefulset", "sidecar", "envoy")
scenarios = {
    "first-start": Scenario(pod_scenarios.first_start, (*kustomized, "saved-counts", "chart"), installs=True),
    "upgrade": Scenario(pod_scenarios.upgrade, (*kustomized, "saved-counts", "chart-deployment"), installs=True),
    "reuse-values": Scenario(pod_scenarios.reuse_values, ("chart-deployment",), installs=True, spoils=True),
    "reuse-volumes": Scenario(pod_scenarios.reuse_volumes, ("chart",), installs=True, spoils=True),
    "guide": Scenario(guide_scenarios.guide, ("saved-counts", "chart"), installs=True, spoils=True, only_native=True),
    "rollout": Scenario(pod_scenarios.rollout, (*kustomized, "saved-counts")),
    "eviction": Scenario(pod_scenarios.eviction, kustomized),
    "drain": Scenario(pod_scenarios.drain, kustomized),
    "3-1-3": Scenario(pod_scenarios.scale_to_one, (*kustomized, "saved-counts")),
    "3-0-3": Scenario(pod_scenarios.scale_to_zero, ("saved-counts",)),
    "wrong-image": Scenario(pod_scenarios.wrong_image, kustomized),
    "wrong-rules": Scenario(setup_scenarios.wrong_rules, ("chart",)),
    "teams": Scenario(setup_scenarios.teams, ("chart",), installs=True, spoils=True),
    "to-saved-counts": Scenario(saved_counts_scenarios.move_to_saved_counts, ("deployment", "statefulset", "chart-deployment"), installs=True, spoils=True),
    "all-pods-deleted": Scenario(saved_counts_scenarios.all_pods_deleted, ("saved-counts", "chart"), installs=True, spoils=True),
    "refused-upgrades": Scenario(saved_counts_scenarios.refused_upgrades, ("chart",), installs=True, spoils=True),
    "reused-address": Scenario(setup_scenarios.reused_address, ("deployment",), installs=True, spoils=True, only_native=True),
    "reused-next-door": Scenario(setup_scenarios.reused_address_next_door, ("deployment",), installs=True, spoils=True, only_native=True),
    "name-prefix": Scenario(setup_scenarios.name_prefix, ("deployment", "sidecar", "envoy"), installs=True, spoils=True),
    "change-keys": Scenario(key_scenarios.change_keys, ("deployment", "chart-deployment"), installs=True, spoils=True),
    "cluster-name": Scenario(key_scenarios.change_cluster_name, ("chart",), installs=True, spoils=True),
    "one-variable": Scenario(access_scenarios.one_variable, ("deployment",), installs=True, spoils=True),
    "add-policy": Scenario(access_scenarios.add_policy, ("chart",), installs=True, spoils=True),
    "sealed": Scenario(setup_scenarios.sealed, ("sidecar",), installs=True, spoils=True),
}


@dataclasses.dataclass
class Series:
    workload: str
    scenarios: list[str]


def make(kind: str, chosen_scenarios: list[str], chosen_workloads: list[str], rollouts_count: int) -> list[Series]:
    plan = []
    for workload in chosen_workloads:
        names = [name for name in chosen_scenarios for _ in range(rollouts_count if name == "rollout" and workload in kustomized else 1)
                 if workload in scenarios[name].workloads and (kind == "native" or not scenarios[name].only_native)]
        own = [Series(workload, [name]) for name in names if scenarios[name].installs]
        for name in (name for name in names if not scenarios[name].installs):
            free = [each for each in own if len(each.scenarios) < series_length_max and not scenarios[each.scenarios[0]].spoils]
            if free:
                min(free, key=lambda each: len(each.scenarios)).scenarios.append(name)
            else:
                own.append(Series(workload, [name]))
        plan += own
    return sorted(plan, key=lambda each: -len(each.scenarios))


def run(cluster: Cluster, label: str, plan: list[Series], jobs: int) -> None:
    """Prints a line for each scenario, and adds one to the file `results`."""
    waiting = collections.deque(plan)

    def work(turn: int) -> None:
        time.sleep(2 * turn)  # spreads the CPU time of the installations
        with contextlib.suppress(IndexError):
            while True:
                _play_series(cluster, label, waiting.popleft())

    workers = [threading.Thread(target=work, args=(turn,), daemon=True) for turn in range(min(jobs, len(plan)))]
    try:
        for worker in workers:
            worker.start()
        for worker in workers:
            worker.join()
    finally:  # after an interruption, too, a named cluster is left as it was
        waiting.clear()
        cluster.delete_namespaces()


def _play_series(cluster: Cluster, label: str, series: Series) -> None:
    left = list(series.scenarios)
    while left:
        with Namespace(cluster, f"check-{series.workload}-{secrets.token_hex(3)}") as namespace:
            site = Installation(namespace, workloads[series.workload])
            is_sound = True
            while left and is_sound:  # after a fault, the rest gets a new installation
                began = time.time()
                tally = _play(site, left[0])
                is_sound = not tally.faults
                if is_sound or began // day_s == time.time() // day_s:  # else again: budgets begin anew at midnight
                    _record(site, {"cluster": label, "workload": series.workload, "scenario": left.pop(0)}, tally, time.time() - began)


def _play(site: Installation, name: str) -> Tally:
    tally = Tally()
    site.namespace.note(f"scenario {name}")
    try:
        scenarios[name].play(site, tally)
    except Failure as failure:
        tally.faults.insert(0, str(failure))
    except (LookupError, ValueError, StopIteration):  # an answer of an unexpected form must not end the other scenarios
        tally.faults.insert(0, traceback.format_exc())
    return tally


def _record(site: Installation, names: dict[str, str], tally: Tally, took_s: float) -> None:
    with open(site.cluster.folder / "results", "a", encoding="utf-8") as results:
        print(json.dumps(names | dataclasses.asdict(tally)), file=results)
    counts = f"{tally.passed} passed, {tally.denied} denied, {tally.errors} errors, {tally.requests} requests, {took_s:.0f} s"
    lines = [f"{'FAILED' if tally.faults else 'ok':6} {' '.join(names.values())}: {counts}", *tally.faults, *tally.remarks]
    if tally.faults:
        lines.append(f"see {site.namespace.folder}/story")
    site.namespace.note("\n".join(lines))
    print("\n         ".join(lines) + "\n", end="", flush=True)
