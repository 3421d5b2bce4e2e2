#!/usr/bin/env python3
"""A real Prometheus at three real nodes under load: every query of the dashboard finds data, no alert is even pending while all
is well, and the right one fires when a node dies, rules are refused, DNS goes, a disk fills, a stranger or a hermit appears, or
somebody floods.

All waits of the alerts are two seconds here; what they ask is the product's.
"""

import math
import pathlib
import re
import shutil
import sys
import threading
import uuid

here = pathlib.Path(__file__).resolve()
sys.path[:0] = [str(here.parents[1] / "integration"), str(here.parents[1] / "monitoring")]

from contract import HISTOGRAMS, METRICS
from harness import Clients, ClusterCase, main, skip, wait_equal, wait_until, why_not
from harness.breakage import Mounts
from harness.grpc import RATE_LIMIT, GrpcClient, rate_limit_request
from product import (
    alerts_file,
    component,
    displayed,
    first_screen,
    panel_named,
    panels,
    written_out,
)
from prometheus import Prometheus, rate_window

# What a machine that is busy with other things may add.
weather = {"StarlingLoopStalls", "StarlingLoopSaturated", "StarlingCountsLate", "StarlingPeersFlapping", "StarlingStandsStill"}
# It repeats what a node advises, so it fires beside the alert for a certain fault.
general = "StarlingNeedsAttention"
service = "starling-peers.gw.svc.cluster.local"
prometheus_host = 200
deadline_s = 60.0
good_rules = """\
domain: gateway
rules:
  - {name: each, match: {principal: "*"}, limits: [{requests: 100, per: 1s}]}
  - {name: tried, match: {trial: "*"}, limits: [{requests: 2, per: 10s}], learning: true}
  - {name: narrow, match: {flood: "*"}, limits: [{requests: 1, per: 1s}], admission: guarded}
  - {name: capacity, match: {tenant: "*"}, by: [], limits: [{requests: 200, per: 1s, burst: 400}]}
  - {name: tenants, match: {tenant: "*"}, limits: [{requests: 400, per: 2s}], algorithm: sliding_window, shrinks_with: capacity}
  - {name: money, match: {team: "*"}, limits: [{usd: 10, per: year}]}
  - {name: tokens, match: {app: "*"}, limits: [{tokens: 1000, per: 1h}]}
  - {name: bytes, match: {app: "*"}, limits: [{bytes: 1000, per: 1h}]}
"""
bad_rules = good_rules.replace("per: 1s", "per: soon")

# Queries that find nothing while all is well, and why.
empty_when_well = {
    "Problems and bans": "there are none",
    "Advice by code": "shows only codes that occur",
    "Advice now": "shows only codes that occur",
    "Alerts": "shows only alerts that fire",
    "Counts on disk": "has no line without --state-dir; test_dashboard.py gives it one",
    "TLS: certificate": "has no line without TLS; test_dashboard.py gives it one",
    "Passed unconfirmed": "shows only reasons that occur",
    "Waiting in queues": "has no line until a request waits; test_dashboard.py gives it one",
    "Wait in queues": "the same",
    "Packets refused": "shows only reasons that occur",
    "UDP errors": "shows only reasons that occur",
    "Errors by reason": "shows only reasons that occur",
}


def parsed(page):
    """[(name, {label: value})] of a page of metrics."""
    found = [re.match(r"(\w+)(?:\{(.*)\})? \S+$", line) for line in page.splitlines() if line and not line.startswith("#")]
    return [(each.group(1), dict(re.findall(r'(\w+)="((?:[^"\\]|\\.)*)"', each.group(2) or ""))) for each in found]


class Traffic:
    """By HTTP, POST /json and gRPC, a third of it over a limit, until it is stopped."""

    def __init__(self, nodes):
        self._ending = threading.Event()
        self._checks = Clients(nodes, pause_s=0.02, domain="gateway", principal="alice")
        self._problems = []
        self._other = threading.Thread(target=self._run, args=(nodes,), daemon=True)
        self._other.start()

    def _run(self, nodes):
        try:
            with nodes[0].session() as json, GrpcClient(nodes[1].address) as grpc:
                while not self._ending.wait(0.05):
                    answer = json.request("/json", "POST", '{"domain": "gateway", "descriptors": [{"entries": [{"key": "principal", "value": "bob"}]}]}')
                    assert answer.status == 200, answer
                    assert grpc.call(RATE_LIMIT, rate_limit_request("gateway", trial=uuid.uuid4().hex)) is not None
        except Exception as problem:  # shown by `stop`
            self._problems.append(problem)

    def stop(self):
        self._ending.set()
        self._other.join()
        self._checks.stop()
        assert not self._problems, self._problems


class Monitoring(Mounts, ClusterCase):
    def setUp(self):
        super().setUp()
        self.pods = {f"n{number}": self.subnet.host(number) for number in (1, 2, 3)}
        self.dns().set(service, self.pods.values())
        for name in self.pods:
            (self.directory / name).mkdir()
            self.rules(good_rules, f"{name}/rules.yaml")
        self.nodes = [self.start(number) for number in (1, 2, 3)]
        self.wait_together(self.nodes)
        self.prometheus = Prometheus(self.subnet.host(prometheus_host), self.directory, component / "scrape.yaml", alerts_file)
        self.addCleanup(self.prometheus.close)
        self.prometheus.set_pods(self.pods)

    def start(self, number, **settings):
        settings = {"neighborhood_host": service + ".", "config": str(self.directory / f"n{number}/rules.yaml"), "log_level": "info", **settings}
        return self.node(number, dns_servers=self.dns().server, resolve_interval="200ms", **settings)

    def wait_scraped(self):
        wait_until("Prometheus to scrape the pods", lambda: self.prometheus.targets() == {name: "up" for name in self.pods}, deadline_s)

    def wait_quiet(self):
        wait_until("a scrape", lambda: self.prometheus.query("up"), deadline_s)
        wait_equal("the alerts", lambda: [alert["labels"]["alertname"] for alert in self.prometheus.alerts()], [], deadline_s)

    def wait_firing(self, *names):
        """Until these fire; then what people read of them is complete."""
        wait_until(f"{', '.join(names)} to fire", lambda: set(names) <= set(self.prometheus.alert_names("firing")) or None, deadline_s)
        for alert in self.prometheus.alerts():
            for text in alert["annotations"].values():
                self.assertNotRegex(text, r"<no value>|<error|%!", alert)
        # One answer in a second that came too late makes a node look down for a second: pending, no more.
        pending = set(self.prometheus.alert_names("pending")) - {"StarlingNodeDown"}
        return (pending | set(self.prometheus.alert_names("firing"))) - weather - {general}

    def results(self):
        """(panel's title, query) -> its values."""
        found = {}
        for panel in panels():
            for target in panel["targets"]:
                query = written_out(target["expr"], job="starling", namespace="gw", rate=rate_window, range_="1m")
                found[panel["title"], query] = [value for _, value in self.prometheus.query(query)]
        return found

    def test_the_dashboard_finds_data_and_no_alert_fires_while_all_is_well(self):
        traffic = Traffic(self.nodes)
        self.wait_scraped()

        def missing():
            return [(title, query) for (title, query), values in self.results().items()
                    if title not in empty_when_well and not any(math.isfinite(value) for value in values)]
        last = []
        try:
            wait_until("every query of the dashboard to find data", lambda: not last.append(missing()) and last[-1] == [], deadline_s)
        except AssertionError:
            self.fail("no data for:\n" + "\n".join(f"{title}: {query}" for title, query in last[-1]))
        self.wait_quiet()
        found = {}

        def all_nodes_move():
            found.update({title: values for (title, _), values in self.results().items()})
            return len([value for value in found["Verdicts per node"] if value > 0]) == 3
        wait_until("all three nodes to decide", all_nodes_move, deadline_s)
        for title in ("Requests", "Packets", "Bytes", "Round trip", "CPU", "Memory", "Uptime"):
            self.assertTrue(any(value != 0 for value in found[title]), title)
        traffic.stop()
        self.wait_quiet()

    def shown(self, title, **chosen):
        """Legend -> value. Rates look back for an hour here, so none ends only because time passes."""
        return {re.sub(r"{{(\w+)}}", r"{\1}", target["legendFormat"]).format(**labels): value for target in panel_named(title)["targets"]
                for labels, value in self.prometheus.query(written_out(target["expr"], rate="1h", **chosen))}

    def wait_limits(self, words, color):
        wait_equal("the panel Limits", lambda: displayed(panel_named("Limits"), self.shown("Limits").get("limits")), (words, color), deadline_s)

    def test_the_first_screen_tells_what_happens_and_shows_no_life_once_all_nodes_are_dead(self):
        clients = Clients(self.nodes, pause_s=0.02, flood="yes")
        self.wait_limits("some rules learn", "orange")
        wait_until("denials", lambda: self.shown("Denied by reason").get("gateway narrow: limit"), deadline_s)
        for mode, words, color in (("off --rule tried", "enforced", "green"), ("clear --rule tried", "some rules learn", "orange"),
                                   ("on", "learning on", "orange")):
            self.assertEqual(self.starling("learning", *mode.split(), "--server", self.nodes[0].address).returncode, 0)
            self.wait_limits(words, color)
        wait_equal("names", lambda: set(self.shown("Memory")), {"n1", "n2", "n3"}, deadline_s)
        wait_equal("one node", lambda: set(self.shown("Memory", instance=self.pods["n2"] + ":9090")), {"n2"}, deadline_s)
        self.nodes[1].check(team="search", hits=8_100_000)
        self.wait_firing("StarlingBudgetsNearEnd")
        wait_equal("budgets", lambda: self.shown("Budgets near their end"), {"gateway money, year": 1}, deadline_s)
        for title in ("Nodes ready", "Requests", "Share denied", "Denied by rule", "Would be denied in learning mode"):
            wait_until(title, lambda title=title: any(self.shown(title).values()), deadline_s)
        clients.stop()

        for node in self.nodes:
            node.kill()
        # One failed scrape is enough, which takes 15 s with the shipped configuration.
        wait_equal("up", lambda: [value for _, value in self.prometheus.query("up")], [0, 0, 0], deadline_s)
        left = {panel["title"]: found for panel in first_screen() if (found := self.shown(panel["title"]))}
        self.assertEqual(set(left) - {"Alerts", "Spent in this time range"}, {"Nodes ready", "Nodes not ready", "Limits"})
        for title, value in (("Nodes ready", 0), ("Nodes not ready", 3), ("Limits", "no node ready")):
            self.assertEqual(displayed(panel_named(title), *left[title].values()), (value, "red"))
        wait_until("the alert on the screen", lambda: "StarlingNoNodeReady" in self.shown("Alerts"), deadline_s)

    def test_a_node_serves_exactly_the_metrics_of_the_contract(self):
        traffic = Traffic(self.nodes)
        wait_until("requests by all protocols", lambda: all(
            f'protocol="{name}"' in self.nodes[0].get("/metrics").body.decode() + self.nodes[1].get("/metrics").body.decode()
            for name in ("http", "json", "grpc")), deadline_s)
        traffic.stop()
        with self.nodes[0].session() as session:  # a cost above the limit
            self.assertEqual(session.request("/v1/report?principal=reported&hits=101", "POST").status, 200)
        self.rules(bad_rules, "n1/rules.yaml")
        wait_until("a thing to do", lambda: b'starling_advice{code="reload_refused",kind="to_do"} 1' in self.nodes[0].get("/metrics").body,
                   deadline_s)
        wait_until("a denial", lambda: self.nodes[0].check(flood="yes").status == 429)
        for name in ("starling_sampled_callers", "starling_limit_used_ratio_count", "starling_budget_callers"):
            wait_until(name, lambda name=name: self.nodes[0].metrics().values(name), deadline_s)
        lines = [line for node in self.nodes for line in parsed(node.get("/metrics").body.decode())]
        names, values = {}, {}
        for name, labels in lines:
            base = re.sub(r"_(bucket|sum|count)$", "", name)
            name = base if base in HISTOGRAMS else name
            names.setdefault(name, set()).update(set(labels) - {"le"})
            for label, value in labels.items():
                values.setdefault((name, label), set()).add(value)
        expected = {name: set(labels) for name, labels in METRICS.items()}
        self.assertIn(b"# TYPE starling_budget_unknown_callers gauge", self.nodes[0].get("/metrics").body)
        del expected["starling_budget_unknown_callers"]  # has no series while all limits are known
        del expected["starling_banned_callers"]  # nor this without a ban; test_incidents.py has some
        del expected["starling_queue_requests_total"], expected["starling_queue_wait_seconds_total"]  # nor these until a request waits
        self.assertEqual(names, expected)
        for name, labels in METRICS.items():
            for label, allowed in labels.items():
                if allowed is not None and name in ("starling_advice", "starling_problem"):
                    self.assertLessEqual(values[name, label], allowed, f"{name} {label}")
                elif allowed is not None and name != "starling_requests_total":
                    self.assertEqual(values[name, label], allowed, f"{name} {label}")

    def test_each_fault_fires_its_alert_and_no_other(self):
        self.wait_scraped()
        self.wait_quiet()
        first, second, third = self.nodes

        self.rules(bad_rules, "n1/rules.yaml")
        self.assertEqual(self.wait_firing("StarlingReloadRefused"), {"StarlingReloadRefused"})
        self.rules(good_rules, "n1/rules.yaml")
        self.wait_quiet()

        self.dns().set(service, [])
        self.assertEqual(self.wait_firing("StarlingDnsFailing"), {"StarlingDnsFailing"})
        self.dns().set(service, self.pods.values())
        self.wait_quiet()

        third.kill()
        fired = self.wait_firing("StarlingNodeDown", "StarlingPeersLost")
        self.assertEqual(fired, {"StarlingNodeDown", "StarlingPeersLost"})
        second.kill()
        fired = self.wait_firing("StarlingIsolated")
        self.assertNotIn("StarlingPartition", fired)
        first.kill()
        self.wait_firing("StarlingNoNodeReady")
        for node in self.nodes:
            node.start()
        self.wait_together(self.nodes)
        self.wait_quiet()

    def test_a_full_disk_fires_an_alert_until_there_is_room(self):
        if why_not():
            self.skipTest(why_not())
        disk = self.mount("disk", "tmpfs", "size=128k")
        self.nodes[2].terminate()
        self.nodes[2] = node = self.start(3, state_dir=str(disk), state_interval="200ms")
        self.wait_together(self.nodes)
        node.hit(1, team="first")
        self.wait_scraped()
        self.wait_quiet()

        with self.assertRaisesRegex(OSError, "No space left"):
            (disk / "filler").write_bytes(bytes(1 << 20))
        with node.session() as session:
            for number in range(300):  # more than the last block of the file holds
                self.assertEqual(session.request(f"/v1/report?team={number}&usd=1", "POST").status, 200)
        firing = f'ALERTS{{alertname="{general}", alertstate="firing", code="counts_not_saved"}}'
        wait_equal("the pods with the alert", lambda: [labels["pod"] for labels, _ in self.prometheus.query(firing)], ["n3"], deadline_s)
        self.assertEqual(self.wait_firing(general), set())
        (disk / "filler").unlink()
        self.wait_quiet()

    def test_a_hermit_and_a_stranger_are_noticed(self):
        hermit = self.start(4, neighborhood_host="", config=str(self.directory / "n1/rules.yaml"))
        self.prometheus.set_pods({**self.pods, "n4": hermit.address})
        fired = self.wait_firing("StarlingPartition")
        self.assertNotIn("StarlingIsolated", fired)
        self.prometheus.set_pods(self.pods)
        self.wait_scraped()
        hermit.close()
        self.wait_quiet()

        stranger = self.start(5, cluster="strangers", config=str(self.directory / "n1/rules.yaml"))
        self.dns().set(service, [*self.pods.values(), stranger.address])
        fired = self.wait_firing("StarlingWrongCluster", "StarlingPeersLost")
        self.assertEqual(fired, {"StarlingWrongCluster", "StarlingPeersLost"})
        stranger.close()
        self.dns().set(service, self.pods.values())
        self.wait_quiet()

    def test_a_flood_and_a_learning_rule_are_told_and_wake_nobody(self):
        self.wait_scraped()
        clients = [Clients(self.nodes, domain="gateway", flood="yes"), Clients(self.nodes, domain="gateway", trial="yes")]
        self.wait_firing("StarlingDenialsSurge", "StarlingLearningWouldDeny")
        severities = {alert["labels"]["severity"] for alert in self.prometheus.alerts()
                      if alert["labels"]["alertname"] in ("StarlingDenialsSurge", "StarlingLearningWouldDeny")}
        self.assertEqual(severities, {"info"})
        rules = {alert["labels"]["rule"] for alert in self.prometheus.alerts() if "rule" in alert["labels"]}
        self.assertEqual(rules, {"narrow", "tried"})
        for each in clients:
            each.stop()


if __name__ == "__main__":
    if not shutil.which("prometheus"):
        skip("needs prometheus (apt-get install prometheus)")
    main()
