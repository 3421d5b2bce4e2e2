"""What the nodes tell an operator, without the warnings that a crowded test machine causes."""

import json

machine_codes = {
    "stood_still",
    "loop_busy",
    "receive_buffer",
    "receive_dropped",
    "send_dropped",
    "packet_loss",
    "peer_lag",
    "log_lost",
    "strict_wait_short",
    # These notes stay for ten minutes after a peer has been late once.
    "passed_unconfirmed",
    "strict_passed_unproved",
    "joined_incomplete",
}


def health(site):
    """Each value is the union over all nodes, because chance decides which of them meets a caller."""
    views = [_view(site, pod) for pod in site.serving]
    return {name: sorted(set().union(*(view[name] for view in views))) for name in views[0]}


def _view(site, pod):
    status, doctor = site.run("status", "--strict", pod=pod), site.run("doctor", pod=pod)
    items = json.loads(status.stdout)["advice_items"]
    warnings = {item["code"] for item in items if item["kind"] != "note"}
    notes = {item["code"] for item in items if item["kind"] == "note"}
    failed = [check for check in json.loads(doctor.stdout)["checks"] if check["result"] == "failed"]
    return {
        "/readyz": {pod.node.get("/readyz").status},
        "doctor": {_exit_code(doctor, {code for check in failed for code in _causes(check)})},
        "status --strict": {_exit_code(status, warnings)},
        "warnings": warnings - machine_codes,
        "notes": notes - machine_codes,
    }


def _causes(check):
    """Only the text names the codes of another node. That node's own `doctor` fails if it has further ones."""
    if check["code"] == "other_node" and (named := {code for code in machine_codes if code in check["text"]}):
        return named
    return {check["code"]}


def _exit_code(done, causes):
    return 0 if causes and causes <= machine_codes else done.returncode
