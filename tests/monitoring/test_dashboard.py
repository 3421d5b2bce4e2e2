#!/usr/bin/env python3
"""The dashboard: what Grafana needs is there, nothing overlaps, every query is PromQL and asks only for what there is."""

import json
import pathlib
import re
import tempfile
import unittest

from contract import (
    HISTOGRAMS,
    METRICS,
    NOT_SUMMED,
    OF_PROMETHEUS,
    labels_of,
    values_of,
)
from product import (
    dashboard_file,
    displayed,
    first_screen,
    need,
    panel_named,
    panels,
    run,
    run_tests,
    written_out,
)
from promql import scan

grid_width = 24
tolerance = 2**-20  # a power of two, so that its multiples are exact floats
units = {"none", "short", "reqps", "pps", "Bps", "bytes", "s", "percentunit", "bool"}  # of Grafana's, those that are used
units |= {"suffix:/s", "suffix: per hour", "suffix: cores"}
units |= {f"suffix: {each}/s" for each in ("calls", "connections", "counters", "errors", "flushes", "handshakes", "lines", "lookups", "tokens")}
deprecated = {"graph", "singlestat", "table-old", "grafana-singlestat-panel"}


def read():
    return json.loads(dashboard_file.read_text(encoding="utf-8"))


def queries():
    """(panel, target) of every query."""
    return [(panel, target) for panel in panels() for target in panel["targets"]]


class Shape(unittest.TestCase):
    def test_it_can_be_imported_anywhere(self):
        board = read()
        self.assertIsNone(board["id"])
        self.assertRegex(board["uid"], r"^[a-z0-9-]{1,40}$")
        self.assertGreaterEqual(board["schemaVersion"], 39)
        variables = {each["name"]: each for each in board["templating"]["list"]}
        self.assertEqual(list(variables), ["datasource", "job", "namespace", "pod", "instance", "rule"])
        self.assertEqual((variables["datasource"]["type"], variables["datasource"]["query"]), ("datasource", "prometheus"))
        text = dashboard_file.read_text(encoding="utf-8")
        self.assertEqual(set(re.findall(r'"uid": "([^"]*)"', text)), {board["uid"], "${datasource}"}, "no data source of somebody's")
        for each in [*panels(), *(target for _, target in queries()), *board["annotations"]["list"], *board["templating"]["list"][1:]]:
            self.assertEqual(each["datasource"], {"type": "prometheus", "uid": "${datasource}"})

    def test_it_fits_into_a_configmap(self):
        self.assertLess(dashboard_file.stat().st_size, 250_000)  # kubectl apply keeps a second copy of it in an annotation of 262,144

    def test_rows_cover_what_there_is_to_see(self):
        rows = [panel["title"] for panel in read()["panels"] if panel["type"] == "row"]
        self.assertEqual(rows, ["At a glance", "Nodes and advice", "Limits and budgets", "Decisions", "Latency", "Neighborhood", "Gossip",
                                "Counters and memory", "Front ends", "Configuration and overrides", "Process"])

    def test_one_screen_is_open(self):
        self.assertEqual([row["title"] for row in read()["panels"] if row["type"] == "row" and not row["collapsed"]], ["At a glance"])
        self.assertLessEqual(max(panel["gridPos"]["y"] + panel["gridPos"]["h"] for panel in first_screen()), 20)  # of 38 pixels each

    def test_no_figure_of_the_past_looks_like_the_present(self):
        for panel, target in queries():
            if panel["type"] == "stat":
                self.assertEqual((target.get("instant"), target.get("range")), (True, False), panel["title"])
                self.assertNotEqual(displayed(panel, None)[1], "green", panel["title"])
            else:
                self.assertEqual(panel["options"]["legend"]["calcs"], ["max"], panel["title"])

    def test_axes_of_shares_end_at_the_whole(self):
        for panel in panels():
            if (panel["type"], panel["fieldConfig"]["defaults"]["unit"]) == ("timeseries", "percentunit"):
                self.assertEqual(panel["fieldConfig"]["defaults"].get("max"), 1, panel["title"])

    def test_panels_do_not_overlap(self):
        self.assert_apart(read()["panels"])
        for row in read()["panels"]:
            self.assert_apart([row, *row.get("panels", [])])

    def assert_apart(self, placed):
        taken = {}
        for panel in placed:
            grid = panel["gridPos"]
            self.assertLessEqual(grid["x"] + grid["w"], grid_width, panel["title"])
            for x in range(grid["x"], grid["x"] + grid["w"]):
                for y in range(grid["y"], grid["y"] + grid["h"]):
                    self.assertNotIn((x, y), taken, f"{panel['title']} and {taken.get((x, y))}")
                    taken[x, y] = panel["title"]

    def test_ids_and_titles_are_unique(self):
        everything = [panel for each in read()["panels"] for panel in (each, *each.get("panels", []))]
        self.assertEqual(len({panel["id"] for panel in everything}), len(everything))
        self.assertEqual(len({panel["title"] for panel in everything}), len(everything))
        for panel in panels():
            names = [target["refId"] for target in panel["targets"]]
            self.assertEqual(len(set(names)), len(names), panel["title"])

    def test_each_panel_says_what_it_shows(self):
        for panel in panels():
            with self.subTest(panel=panel["title"]):
                self.assertNotIn(panel["type"], deprecated)
                self.assertIn(panel["type"], ("timeseries", "stat"))
                self.assertGreater(len(panel["description"]), 5)
                self.assertIn(panel["fieldConfig"]["defaults"]["unit"], units)
                self.assertTrue(panel["targets"])
                for override in panel["fieldConfig"]["overrides"]:
                    self.assertIn(override["matcher"]["options"], [target["legendFormat"] for target in panel["targets"]])


class Queries(unittest.TestCase):
    def test_promtool_parses_each(self):
        rules = [{"record": f"panel{panel['id']}:{target['refId']}", "expr": written_out(target["expr"])} for panel, target in queries()]
        rules += [{"record": "annotation", "expr": written_out(each["expr"])} for each in read()["annotations"]["list"]]
        with tempfile.TemporaryDirectory(prefix="starling-dashboard-") as folder:
            path = pathlib.Path(folder) / "queries.yaml"
            path.write_text(json.dumps({"groups": [{"name": "dashboard", "rules": rules}]}), encoding="utf-8")
            result = run("promtool", "check", "rules", path)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        self.assertIn(f"{len(rules)} rules found", result.stdout)

    def test_they_ask_only_for_metrics_and_labels_that_there_are(self):
        for panel, target in queries():
            selectors, listed = scan(target["expr"])
            self.assertTrue(selectors, target["expr"])
            known = set()
            for metric, matchers in selectors:
                with self.subTest(panel=panel["title"], metric=metric):
                    labels = labels_of(metric)
                    self.assertIsNotNone(labels, "no such metric")
                    known |= labels
                    for label, _, value in matchers:
                        self.assertIn(label, labels)
                        allowed = values_of(metric, label)
                        if allowed is not None:
                            self.assertLessEqual(set(value.split("|")), allowed)
                    if metric not in OF_PROMETHEUS:
                        self.assertLessEqual({(each, "=~", f"${each}") for each in ("job", "namespace", "pod", "instance")}, set(matchers))
            self.assertLessEqual(listed, known, target["expr"])

    def test_variables_and_annotations_ask_for_what_there_is(self):
        for variable in read()["templating"]["list"][1:]:
            if "regex" in variable:
                series, label = variable["query"]["query"], re.search(r'\\b(\w+)="\(\?<value>', variable["regex"]).group(1)
            else:
                series, label = re.fullmatch(r"label_values\((.*), (\w+)\)", variable["query"]["query"]).groups()
            (metric, matchers), = scan(series)[0]
            self.assertLessEqual({label, *(each for each, _, _ in matchers)}, labels_of(metric))
            self.assertEqual(label, variable["name"])
        for annotation in read()["annotations"]["list"]:
            for metric, matchers in scan(annotation["expr"])[0]:
                self.assertLessEqual({each for each, _, _ in matchers}, labels_of(metric))

    def test_legends_use_labels_of_the_result(self):
        for panel, target in queries():
            used = set(re.findall(r"{{(\w+)}}", target["legendFormat"]))
            selectors, listed = scan(target["expr"])
            if not re.search(r"\b(sum|max|min|count)\b", re.sub(r"_(sum|max|min|count)\b", "", target["expr"])):
                listed = set.union(*(labels_of(selector.metric) for selector in selectors))  # not aggregated
            self.assertLessEqual(used, listed, f"{panel['title']}: {target['expr']}")

    def test_counters_are_looked_at_by_rate_over_the_interval_that_grafana_chooses(self):
        for panel, target in queries():
            for metric, _ in scan(target["expr"])[0]:
                is_counter = re.search(r"_total$|_bucket$|_(?:sum|count)$", metric) is not None
                ranges = re.findall(rf"(\w+)\({metric}{{[^}}]*}}\[([^\]]*)\]", target["expr"])
                with self.subTest(panel=panel["title"], metric=metric):
                    self.assertEqual(bool(ranges), is_counter)
                    for function, over in ranges:
                        self.assertIn(function, ("rate", "increase"))
                        self.assertIn(over, ("$__rate_interval", "$__range"))

    def test_what_each_node_tells_of_the_whole_cluster_is_not_summed(self):
        for panel, target in queries():
            for metric in NOT_SUMMED:
                for before in target["expr"].split(metric)[:-1]:
                    self.assertNotIn(re.findall(r"\b(sum|count|max|min)\b", before)[-1:], (["sum"], ["count"]), panel["title"])

    def test_every_metric_is_on_it(self):
        shown = {re.sub(r"_(bucket|sum|count)$", "", selector.metric) if selector.metric not in METRICS else selector.metric
                 for _, target in queries() for selector in scan(target["expr"])[0]}
        self.assertEqual(set(METRICS) - shown, set())
        self.assertLessEqual(HISTOGRAMS, shown)


class Figures(unittest.TestCase):
    """What panels show in the tenth minute of an invented node outside Kubernetes, which is scraped every 15 s."""

    def assert_shows(self, title, changes, value, labels="{}"):
        series = {"starling_ready{}": "1+0x40", 'starling_node_info{node="gw1"}': "1+0x40", 'starling_rule_learning{rule="a"}': "0+0x40",
                  'starling_verdicts_total{result="allowed"}': "0+150x40", **changes}
        # promtool compares exactly, but the last digits of a rate differ between its versions.
        query = f"round({written_out(panel_named(title)['targets'][0]['expr'])}, {tolerance})"
        samples = [] if value is None else [{"labels": labels, "value": round(value / tolerance) * tolerance}]
        test = {"interval": "15s",
                "input_series": [{"series": name.replace("{", '{job="starling", instance="a", '), "values": values}
                                 for name, values in series.items()],
                "promql_expr_test": [{"expr": query, "eval_time": "10m", "exp_samples": samples}]}
        with tempfile.TemporaryDirectory(prefix="starling-dashboard-") as folder:
            path = pathlib.Path(folder) / "figures.yaml"
            path.write_text(json.dumps({"tests": [test]}), encoding="utf-8")
            result = run("promtool", "test", "rules", path)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)

    def test_limits_are_green_only_while_they_are_enforced(self):
        causes = {
            "enforced": {},
            "no node ready": {"starling_ready{}": "1+0x39 stale"},
            "learning on": {'starling_rule_learning{rule="a"}': "1+0x40"},
            "some rules learn": {'starling_rule_learning{rule="b"}': "1+0x40"},
            "not asked": {'starling_verdicts_total{result="allowed"}': "0+150x30 4500+0x10"},
            "decisions fail": {'starling_verdicts_total{result="failed"}': "0+1x40"},
            "table full": {"starling_uncounted_limits_total{}": "0+1x40"},
            "node isolated": {"starling_isolated{}": "1+0x40"},
            "some match no rule": {'starling_unmatched_requests_total{reason="keys"}': "0+15x40"},
        }
        for number in range(len(causes)):
            words, color = displayed(panel_named("Limits"), number)
            with self.subTest(words):
                self.assert_shows("Limits", causes[words], number)
                self.assertEqual(color == "green", words == "enforced")

    def test_the_rate_ends_with_the_first_scrape_that_fails(self):
        self.assert_shows("Requests", {}, 10)
        self.assert_shows("Requests", {"starling_ready{}": "1+0x39 stale", 'starling_verdicts_total{result="allowed"}': "0+150x39 stale"}, None)

    def test_an_alert_has_its_name_and_the_colour_of_its_severity(self):
        for number, (severity, color) in enumerate((("critical", "red"), ("warning", "orange"), ("info", "blue"))):
            alert = f'ALERTS{{alertname="StarlingX", alertstate="firing", severity="{severity}"}}'
            self.assert_shows("Alerts", {alert: "1+0x40"}, number, '{alertname="StarlingX"}')
            self.assertEqual(displayed(panel_named("Alerts"), number), (severity, color))

    def test_a_queue_shows_its_waiters_and_their_mean_wait(self):
        # Two requests a second wait 3 s each, so six wait at any time.
        seconds, requests = (f'starling_queue_{name}_total{{domain="d", rule="gpu"}}' for name in ("wait_seconds", "requests"))
        busy, idle = {seconds: "0+90x40", requests: "0+30x40"}, {seconds: "90+0x40", requests: "30+0x40"}
        self.assert_shows("Waiting in queues", busy, 6, '{domain="d", rule="gpu"}')
        self.assert_shows("Wait in queues", busy, 3, '{domain="d", rule="gpu"}')
        self.assert_shows("Wait in queues", idle, None)

    def test_only_the_reasons_for_which_requests_pass_unconfirmed_have_a_line(self):
        late, far = (f'starling_unconfirmed_total{{reason="{reason}"}}' for reason in ("timeout", "far_peer"))
        self.assert_shows("Passed unconfirmed", {late: "0+30x40", far: "7+0x40"}, 2, '{reason="timeout"}')
        self.assert_shows("Passed unconfirmed", {late: "30+0x40", far: "0+0x40"}, None)

    def test_waits_for_confirmation_are_not_shown_as_waits_of_strict_limits(self):
        # Four requests a second wait 1/32 s each.
        seconds, waits = (f"starling_confirmation_{name}_total{{}}" for name in ("wait_seconds", "waits"))
        busy = {seconds: "0+1.875x40", waits: "0+60x40", "starling_strict_wait_seconds_total{}": "0+0x40",
                "starling_strict_waits_total{}": "0+0x40"}
        self.assert_shows("Waits for confirmation", busy, 4)
        self.assert_shows("Time to confirm", busy, 1 / 32)
        self.assert_shows("Wait under strict limits", busy, 0)
        self.assert_shows("Time to confirm", {seconds: "2+0x40", waits: "60+0x40"}, None)

    def test_what_is_switched_off_has_no_line(self):
        for title, metric, off, on in (("TLS: certificate", "starling_tls_certificate_expiry_timestamp_seconds{}", 0, 607),
                                       ("Counts on disk", "starling_saved_counts_age_seconds{}", -1, 7)):
            self.assert_shows(title, {metric: f"{off}+0x40"}, None)
            self.assert_shows(title, {metric: f"{on}+0x40"}, 7, '{instance="a", node="gw1"}')


if __name__ == "__main__":
    need("promtool", "apt-get install prometheus")
    run_tests()
