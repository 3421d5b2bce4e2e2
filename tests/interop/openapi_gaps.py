"""A hook for Schemathesis: what the schemas of protocol/openapi.json do not say about requests.

No failure that concerns a response is dropped. Add a line here only if a schema cannot say it, or would make generated clients awkward.
"""

import re

import schemathesis
from schemathesis.core.failures import AcceptedNegativeData
from schemathesis.openapi.checks import RejectedPositiveData, UnsupportedMethodResponse

# How the node's message begins if it rightly refuses a request that fits the schemas.
refusals = [
    # It depends on the node's rules or calls.
    r"rule: expected (the name of a rule|a rule that counts)",
    r"rule .* has no limit per",
    r"rule .* has no `at_once`",
    r"used: expected 0, because calls",
    r"starling-lease: expected that of a running call",
    r"per: expected .* and one is a bill, found none",
    r"limits: expected \w+, the unit of rule",
    r"at_once: rule .* does not count running calls",
    r"rule: expected a rule of this node",
    r"after: expected the `next` of (a recent|the previous) page",
    r"starling-lease: expected a lease of this cluster",
    r"not counted: expected a cost in the unit",
    # One parameter depends on another.
    r"starling-name: .* found none",
    r"domain: expected none beside starling-limit",
    r"limits: a limit: expected (`requests`, found none|the same in `requests` and `amount`)",
    r"offset: expected a number, and no other parameter",
    r"all: expected true, and no `match`",
    r"set_by: expected the author whose overrides `sync` replaces",
    r".*or send it without `sync`$",
    r"a key beside starling-limit",
    r"expected starling-lease, `hits` or a unit",
    r"cache\w+_tokens: expected at most",
    # The fields of an override depend on its kind.
    r"rule: expected the name of the rule whose limits change",
    r"(enforcing|ignoring|blocking): expected a principal or a match",
    r"learning: expected (a rule, or none|none with kind|true or false, found none)",
    r"limits: (a limit: expected one amount|expected (at least one limit|limits or unlimited|none with kind|the callers as a match))",
    r"extends: expected it only where a block with `expires` is set",
    # A batch has no `extends`. A schema of its own would rename the type in generated clients.
    r'unknown key "extends"',
    # A text has a grammar, or a range that depends on its unit.
    r"starling-limit: ",
    r"vendor_\w+: expected one REMAINING/LIMIT",
    r"keys: expected each key as a parameter",
    r"starling-headers: .*(each once|share no header)",
    r"(limits: )?(per|expires): expected (whole seconds|a duration|a real time|a time with its zone|a window|the window)",
    r"(limits: \w+|limit|used|usd): expected an amount",
    r"(limits?: )?(burst|starts_on|time_zone): ",
    r".*without control characters",
    # JSON Schema takes 5.0 for an integer.
    r"(used|at_once|limits: requests): .* found [\d.]+(\.0|e\+\d+)$",
]


def is_exported(entry):
    """Whether an override has a value in a form that only databases write. Generated clients keep their plain types."""
    numbers = [entry.get("at_once"), *(limit.get("requests") for limit in entry.get("limits") or [])]
    return (
        None in entry.values()
        or re.fullmatch(r"|\d{10}(\.\d*)?", str(entry.get("expires")))
        or any(repr(entry.get(key)) in ("0", "1", "0.0", "1.0", "'true'", "'false'") for key in ("unlimited", "learning"))
        or any(isinstance(value, int) for value in entry.get("match", {}).values())
        or any(isinstance(number, str) and re.fullmatch(r"\d+(\.0*)?", number) for number in numbers)
    )


def is_lenient(failure, case, url):
    """Whether the node may take this request, although it does not fit the schemas."""
    if "`keys` in query" in failure.message:  # In a URL, every value is a string.
        return True
    if case.path.startswith("/v1/overrides") and isinstance(case.body, dict) and any(map(is_exported, case.body.get("overrides", [case.body]))):
        return True
    if (case.method, case.path) == ("DELETE", "/v1/overrides"):  # Only setting refuses a long name.
        return "set_by" in failure.message and "maxLength" in failure.message
    if case.path == "/v1/report":
        if any(f"`{name}`" in failure.message for name in re.findall(r"[?&](\w+)=-?(?=&|$)", url)):  # An amount may be empty or `-`.
            return True
        # These can also be keys of a caller.
        return re.search(r"`(status|estimated|vendor_\w+)`", failure.message) and "starling-lease" not in case.query
    # Here null is the same as a missing field.
    return case.path in ("/json", "/v1/counters") and ": None" in repr(case.body)


@schemathesis.hook
def filter_failure(context, failure, case, response):
    if isinstance(failure, RejectedPositiveData) and response.status_code in (400, 410):
        message = re.sub(r"^entry \d+: ", "", response.json()["message"])  # of a batch
        return not any(re.match(each, message) for each in refusals)
    if isinstance(failure, AcceptedNegativeData):
        return not is_lenient(failure, case, response.request.url)
    # A check takes any method.
    return not (isinstance(failure, UnsupportedMethodResponse) and case.path.startswith("/v1/check"))
