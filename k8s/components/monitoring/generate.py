#!/usr/bin/env python3
"""Usage: generate.py [--check]

Writes prometheusrule.yaml from alerts.yaml, and dashboard.json from panels.py, in the folder of this script. Both results are kept
as files because kubectl reads only files. Also writes the alerts into k8s/runbook.md, which needs PyYAML.
--check writes nothing and reports which files are out of date.

Exit codes: 0 done, 1 out of date, 2 wrong usage.
"""

import itertools
import json
import pathlib
import re
import sys

import panels
import runbook

folder = pathlib.Path(__file__).resolve().parent
runbook_file = folder.parents[1] / "runbook.md"
grid_width = 24
schema_version = 39  # of Grafana 11; older versions read it too

rule_head = """\
# Written by generate.py from alerts.yaml. Edit alerts.yaml, then run generate.py.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: starling
  labels: {app.kubernetes.io/name: starling, app.kubernetes.io/component: monitoring}
spec:
"""


def prometheus_rule():
    text = (folder / "alerts.yaml").read_text(encoding="utf-8")
    lines = text[text.index("\ngroups:") + 1:].splitlines()
    return rule_head + "".join(f"  {line}\n" if line else "\n" for line in lines)


# --- the dashboard

datasource = {"type": "prometheus", "uid": "${datasource}"}
chosen = 'job=~"$job", namespace=~"$namespace", pod=~"$pod", instance=~"$instance"'


def promql(query):
    """Expands the shorthand of panels.py to PromQL."""
    def selector(match):
        inner = match.group(2)
        return f"{match.group(1)}{{{inner + ', ' if inner else ''}{chosen}}}"
    query = re.sub(r"\b((?:starling|process)_\w+|up)\{([^}]*)\}", selector, query)
    return query.replace("[rate]", "[$__rate_interval]")


def named(query):
    """Adds the labels node and cluster. topk keeps the join valid while Prometheus has two names for one address."""
    return f"({query}) * on (pod, instance) group_left (node, cluster) topk {panels.NODE} (1, starling_node_info{{}})"


def stat_style(panel):
    """(defaults of the fields, options)"""
    steps = [{"color": color, "value": value} for color, value in panel.get("thresholds", [("text", None)])]
    defaults = {"color": {"mode": "thresholds"}, "thresholds": {"mode": "absolute", "steps": steps}}
    if "words" in panel:
        defaults["mappings"] = [{"type": "value", "options": {
            str(number): {"text": words, "color": color, "index": number} for number, (words, color) in enumerate(panel["words"])}}]
    options = {"colorMode": "value", "graphMode": "none", "reduceOptions": {"calcs": ["last"]}, "textMode": "value"}
    if panel.get("listed"):
        options.update(textMode="value_and_name", orientation="horizontal", text={"titleSize": 14, "valueSize": 18})
    return defaults, options


def graph_style(panel):
    """(defaults of the fields, options)"""
    defaults = {
        "color": {"mode": "shades", "fixedColor": panel["color"]} if "color" in panel else {"mode": "palette-classic"},
        "custom": {"lineWidth": 1, "fillOpacity": 20 if panel.get("stack") else 0, "showPoints": "always" if panel.get("points") else "never",
                   "stacking": {"mode": "normal" if panel.get("stack") else "none", "group": "A"}, "axisSoftMin": 0}}
    if panel["unit"] == "percentunit":
        defaults.update(min=0, max=1)  # Grafana gives a line at zero an axis up to 100, which is 10000 %
    # The last value of a line that has ended would be taken for the present, so legends have none.
    legend = {"showLegend": True, "displayMode": "table", "placement": "right", "calcs": ["max"], "sortBy": "Max", "sortDesc": True}
    return defaults, {"legend": legend, "tooltip": {"mode": "multi", "sort": "desc"}}


def draw(panel, identity, x, y):
    is_stat = panel["type"] == "stat"
    defaults, options = stat_style(panel) if is_stat else graph_style(panel)
    defaults["unit"] = panel["unit"]
    if "empty" in panel:
        defaults["noValue"] = panel["empty"]
    overrides = [] if "dashed" not in panel else [
        {"matcher": {"id": "byName", "options": panel["dashed"]},
         "properties": [{"id": "custom.lineStyle", "value": {"fill": "dash", "dash": [10, 10]}}]}]
    targets = [{"refId": chr(ord("A") + index), "datasource": datasource, "legendFormat": legend, "instant": is_stat, "range": not is_stat,
                "expr": promql(named(query) if panels.NODE_LEGEND in legend else query)}
               for index, (query, legend) in enumerate(panel["queries"])]
    drawn = {"id": identity, "type": panel["type"], "title": panel["title"], "description": panel["description"],
             "datasource": datasource, "gridPos": {"x": x, "y": y, "w": panel["width"], "h": panel["height"]},
             "fieldConfig": {"defaults": defaults, "overrides": overrides}, "options": options, "targets": targets}
    if is_stat and any("[rate]" in query for query, _ in panel["queries"]):
        drawn.update(timeFrom="5m", hideTimeOverride=True)  # $__rate_interval grows with the time range
    return drawn


def lay_out():
    """Places panels from left to right; one that does not fit starts a new line. A collapsed row holds its panels itself."""
    drawn, top, identities = [], 0, itertools.count(1)
    for title, row in panels.ROWS:
        head = {"id": next(identities), "type": "row", "title": title, "collapsed": bool(drawn),
                "gridPos": {"x": 0, "y": top, "w": grid_width, "h": 1}, "panels": []}
        drawn.append(head)
        place = head["panels"] if head["collapsed"] else drawn
        x, y, height = 0, top + 1, 0
        for panel in row:
            if x + panel["width"] > grid_width:
                x, y, height = 0, y + height, 0
            # Links name a panel by its id. So a new panel brings its own, and the later panels keep theirs.
            place.append(draw(panel, panel.get("id") or next(identities), x, y))
            x, height = x + panel["width"], max(height, panel["height"])
        top = top + 1 if head["collapsed"] else y + height
    return drawn


def variable(name, label, query):
    # "All" is .* and not a list of values: outside of Kubernetes no series has a pod or a namespace, and all nodes must be shown.
    return {"name": name, "label": label, "type": "query", "datasource": datasource, "definition": query,
            "query": {"query": query, "refId": f"variable-{name}"}, "refresh": 2, "sort": 1, "multi": True, "includeAll": True,
            "allValue": ".*", "current": {"selected": True, "text": ["All"], "value": ["$__all"]}, "options": []}


def dashboard():
    variables = [
        {"name": "datasource", "label": "Data source", "type": "datasource", "query": "prometheus", "refresh": 1, "current": {},
         "options": []},
        variable("job", "Job", "label_values(starling_node_info, job)"),
        variable("namespace", "Namespace", 'label_values(starling_node_info{job=~"$job"}, namespace)'),
        variable("pod", "Pod", 'label_values(starling_node_info{job=~"$job", namespace=~"$namespace"}, pod)'),
        # It shows names and selects addresses, because only starling_node_info has the name.
        {**variable("instance", "Node",
                    'query_result(last_over_time(starling_node_info{job=~"$job", namespace=~"$namespace", pod=~"$pod"}[$__range]))'),
         "regex": r'/\bnode="(?<text>[^"]+)|\binstance="(?<value>[^"]+)/g'},
        variable("rule", "Rule", f"label_values(starling_decisions_total{{{chosen}}}, rule)"),
    ]
    return {
        "id": None, "uid": "starling-cluster", "title": "Starling", "tags": ["starling", "rate-limiting"], "editable": True,
        "description": "A cluster of Starling rate limiter nodes: decisions, traffic between nodes, and use of resources.",
        "schemaVersion": schema_version, "version": 1, "graphTooltip": 1, "refresh": "30s", "timezone": "browser",
        "time": {"from": "now-1h", "to": "now"}, "links": [],
        "annotations": {"list": [{
            "name": "Node starts", "enable": True, "iconColor": "purple", "datasource": datasource, "titleFormat": "start",
            "textFormat": panels.NODE_LEGEND, "expr": promql(named("process_start_time_seconds{} * 1000")), "useValueForTime": True}]},
        "templating": {"list": variables}, "panels": lay_out(),
    }


def as_lines(document):
    """JSON with one line per panel, so that a diff shows which panels changed."""
    head = {**document, "panels": "PANELS"}
    lines = ",\n".join("    " + json.dumps(panel) for panel in document["panels"])
    lines = re.sub(r'(?<=[\[,]) ?(?={"id": \d)', "\n      ", lines)  # those in collapsed rows
    return json.dumps(head, indent=1).replace('"PANELS"', f"[\n{lines}\n ]") + "\n"


def main(arguments):
    if arguments not in ([], ["--check"]):
        wanted_help = arguments in (["--help"], ["-h"])
        print(__doc__ if wanted_help else f"generate.py: {' '.join(arguments)}: expected --check or nothing",
              file=sys.stdout if wanted_help else sys.stderr)
        return 0 if wanted_help else 2
    verdict = 0
    results = {
        folder / "prometheusrule.yaml": prometheus_rule(),
        folder / "dashboard.json": as_lines(dashboard()),
        runbook_file: runbook.page(runbook_file, (folder / "alerts.yaml").read_text(encoding="utf-8")),
    }
    for path, text in results.items():
        if not arguments:
            path.write_text(text, encoding="utf-8")
        elif not path.exists() or path.read_text(encoding="utf-8") != text:
            print(f"{path}: out of date; run generate.py", file=sys.stderr)
            verdict = 1
    return verdict


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
