"""Makes the table of alerts in k8s/runbook.md from the annotations of alerts.yaml, word for word."""

import pathlib
import re
from typing import Any

import yaml  # type: ignore[import-untyped]

BEGIN = "<!-- Written by components/monitoring/generate.py from alerts.yaml. Edit alerts.yaml, then run generate.py. -->\n"
END = "<!-- End of what generate.py writes. -->\n"
HEAD = "| alert | severity | meaning | what to do |\n|---|---|---|---|\n"
VALUES = {
    "with $labels.namespace": "",
    ".": "NAMESPACE",
    "end": "",
    "if $labels.level": "",
    "else": ", or ",
    "$labels.per": "PERIOD",
    "$value": "N",
    'printf "%.0f" $value': "N",
    'printf "%.1f" $value': "N",
    "$value | humanizePercentage": "N%",
    "$value | humanizeDuration": "N seconds",
}


def placeholder(template: re.Match[str]) -> str:
    """What stands in the table where Prometheus fills in a label or the value."""
    inner = template.group(1).strip()
    if inner in VALUES:
        return VALUES[inner]
    if label := re.fullmatch(r"(?:or )?\$labels\.(\w+)(?: \S+)?", inner):
        return label.group(1).upper()
    if "| query |" in inner:
        return "RULE" if inner.endswith('label "rule"') else "N "
    raise SystemExit(f"alerts.yaml: expected a label or one of VALUES in runbook.py, found {template.group()}")


def cell(text: str) -> str:
    text = re.sub(r"{{(.*?)}}", placeholder, text)
    return re.sub(r"k8s/(\w+\.md#[\w-]+)", r"[\g<0>](\1)", text).replace("|", r"\|")


def row(rule: dict[str, Any]) -> str:
    name, notes = rule["alert"], rule["annotations"]
    meaning, _, action = notes["description"].partition(" Next: ")
    if not action:
        raise SystemExit(f"alerts.yaml: {name}: expected ' Next: ' and what to do in the description, found none")
    return (f'| <a id="{name.lower()}"></a>`{name}` | {cell(rule["labels"]["severity"])} '
            f'| {cell(notes["summary"])}. {cell(meaning)} | {cell(action)} |\n')


def updated(page: pathlib.Path, text: str) -> str:
    """The text of the page, with `text` between its two marks."""
    before, _, rest = page.read_text(encoding="utf-8").partition(BEGIN)
    _, end, after = rest.partition(END)
    if not end:
        raise SystemExit(f"{page}: expected these lines around the alerts:\n{BEGIN}{END}")
    return f"{before}{BEGIN}\n{text}\n{END}{after}"


def page(file: pathlib.Path, alerts: str) -> str:
    """The new text of the runbook."""
    rules = [rule for group in yaml.safe_load(alerts)["groups"] for rule in group["rules"]]
    return updated(file, HEAD + "".join(map(row, rules)))
