"""The files under test, and the programs that judge them."""

import json
import os
import pathlib
import shutil
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "integration"))

from harness.outcome import run_tests, skip  # noqa: F401  for the tests of this folder

tree = pathlib.Path(__file__).resolve().parents[2]
component = tree / "k8s/components/monitoring"
overlay = tree / "k8s/overlays/monitoring"
alerts_file = component / "alerts.yaml"
dashboard_file = component / "dashboard.json"
manual = tree / "k8s/runbook.md"
alert_tests = pathlib.Path(__file__).resolve().parent / "alerts"


def need(program, package):
    """Ends the test as skipped without it."""
    if shutil.which(program) is None:
        skip(f"needs {program} ({package})")


def run(*command):
    return subprocess.run([str(part) for part in command], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=200,
                          check=False, env={**os.environ, "PYTHONDONTWRITEBYTECODE": "1"})


def panels(dashboard=None):
    """Those that show something: rows are left out."""
    top = (dashboard or json.loads(dashboard_file.read_text(encoding="utf-8")))["panels"]
    return [panel for each in top for panel in each.get("panels", [each])]


def first_screen():
    """The panels that are not in a collapsed row."""
    return [panel for panel in json.loads(dashboard_file.read_text(encoding="utf-8"))["panels"] if panel["type"] != "row"]


def panel_named(title):
    return next(panel for panel in panels() if panel["title"] == title)


def displayed(panel, value):
    """(words or value, colour) of a stat, by its mappings and thresholds. None stands for no data."""
    defaults = panel["fieldConfig"]["defaults"]
    if value is not None and "mappings" in defaults:
        found = defaults["mappings"][0]["options"][f"{value:g}"]
        return found["text"], found["color"]
    reached = [step for step in defaults["thresholds"]["steps"] if step["value"] is None or (value is not None and value >= step["value"])]
    return value, reached[-1]["color"]


def written_out(expression, job=".*", namespace=".*", pod=".*", rule=".*", instance=".*", rate="1m", range_="1h"):
    """A dashboard's query with Grafana's variables replaced as Grafana does."""
    for name, value in (("$__rate_interval", rate), ("$__range", range_), ("$job", job), ("$namespace", namespace), ("$pod", pod),
                        ("$rule", rule), ("$instance", instance)):
        expression = expression.replace(name, value)
    return expression
