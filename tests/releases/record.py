#!/usr/bin/env python3
"""Usage: tests/releases/record.py BINARY [PART...]

Lets a released binary write what later versions must read, into the folder of its version. The default is all parts:

    counts    every kind of row, override and lease, for `unit/host/node/released_state_test.cpp`
    xds       rules from an xDS server and their counts, for `integration/test_released_files.py`; needs grpcio
    keys      a key file, for the same test
    packets   the largest packet of each kind between two nodes, for `unit/cluster/wire/recorded_test.cpp`; needs root

Add the release to `list` too, and copy `protocol/starling.fbs` into `packets`. Never record a part again.
"""

import contextlib
import json
import pathlib
import re
import socket
import subprocess
import sys
import tempfile
import time

here = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(here.parents[1] / "scripts/lib"))

from launch.waiting import wait_until
from launch.web import request

address, peer_address = "127.0.99.1", "127.0.99.2"
# By the minor version that has brought them. Each matches the key of its own name.
rules = [
    (2, "plan", "limits: [{requests: 100, per: month}]"),
    (2, "fixed", "limits: [{requests: 100, per: 1d}]"),
    (2, "sliding", "limits: [{requests: 100, per: 1d}], algorithm: sliding_window"),
    (2, "budget", "limits: [{tokens: 1000, per: month}], expected_cost: 100, lease: 1h"),
    (2, "calls", "at_once: 5, lease: 1h"),
    (2, "trial", "limits: [{requests: 0, per: 1d}]"),
    (3, "api_key", "limits: [{requests: 100, per: month}]"),
    (4, "bucket", "limits: [{requests: 10, per: 1h, burst: 100}]"),
    (4, "banned", "limits: [{requests: 1, per: 1s, burst: 1}], ban: 12h"),
    (4, "login", "limits: [{requests: 3, per: 1d}], count_statuses: [401], lease: 1h"),
    (4, "tries", "limits: [{requests: 1, per: 1h, burst: 3}], count_statuses: [401], lease: 1h"),
    (12, "rolling", "limits: [{requests: 100, per: 1d}], algorithm: rolling_window, admission: strict"),
]
commands = [
    (2, "override set --rule plan --match plan=paid --limit 500/month"),
    (2, "override set --rule plan --match plan=free --unlimited"),
    (2, "override set --rule plan --match plan=cancelled --limit 500/month"),
    (2, "override delete --rule plan --match plan=cancelled"),
    (2, "override set --rule plan --match plan=10.0.0.0/8 --limit 300/month --expires 1h"),
    (2, "learning on --rule trial"),
    (2, "enforce add --rule trial enforced"),
    (2, "ignore add --rule fixed ignored"),
    (2, "counters set --rule plan plan=corrected --used 4"),
    (3, "override set --rule api_key --match api_key=secret --limit 200/month"),
    (5, "override set --rule plan --match plan=layered --limit 600/month"),
    (5, "override set --rule plan --match plan=layered --limit 700/month --expires 1h"),
    (6, "override set --rule plan --match plan=billed --limit 800/month --starts-on 17 --time-zone Asia/Tokyo"),
    (6, "override set --rule bucket --match bucket=wide --limit 20/1h --burst 200"),
    (6, "override set --rule calls --match calls=many --at-once 9"),
    (7, "block add plan=blocked"),
    (7, "block add --rule fixed fixed=192.0.2.0/24 --expires 1h"),
]


def check(query):
    answer = request(address, 8080, f"/v1/check?{query}")
    assert answer.status in (200, 429), answer
    return answer.headers["Starling-Lease"]


def report(query):
    answer = request(address, 8080, f"/v1/report?{query}", "POST")
    assert answer.status == 200, answer


def play(binary, minor):
    """Returns leases by their names."""
    for query in ("plan=a", "plan=corrected", "fixed=a", "sliding=a", "api_key=secret", "bucket=a"):
        check(f"{query}&hits=10")
    report("plan=a&hits=-3")
    for since, command in commands:
        if minor >= since:
            subprocess.run([binary, *command.split(), "--server", address, "--as", "test"], check=True)
    leases = {"ended": check("budget=a"), "open": check("budget=b"), "call": check("calls=a")}
    report(f"starling-lease={leases['ended']}&tokens=30")
    report(f"starling-lease={check('calls=a')}")
    if minor >= 4:
        report("bucket=a&hits=-3")
        check("sent=a&starling-name=sent&starling-limit=100/month&hits=10")
        for query in ("login=a", "tries=a"):
            for status in (200, 401, 401):
                report(f"starling-lease={check(query)}&status={status}")
        leases["login"] = check("login=a")
        wait_until("a ban", lambda: check("banned=a") or request(address, 9090, "/v1/bans").json()["bans"])
    if minor >= 6:
        check("plan=billed&hits=10")
        leases["estimate"] = check("budget=c&starling-estimate=200,50")
    if minor >= 12:
        check("rolling=a&hits=10")
    return leases


@contextlib.contextmanager
def running(binary, *flags, at=address):
    with subprocess.Popen([binary, "node", "--bind", at, *flags]) as node:
        try:
            wait_until("the node", lambda: request(at, 9090, "/readyz").status == 200)
            yield
        finally:
            node.terminate()


def write_rules(file, minor):
    lines = [f'  - {{name: {name}, match: {{{name}: "*"}}, {rest}}}\n' for since, name, rest in rules if minor >= since]
    file.write_text("rules:\n" + "".join(lines))
    return file


def record_counts(binary, minor, folder):
    flags = ["--config", write_rules(folder / "rules.yaml", minor), "--state-dir", folder]
    with running(binary, "--node-name", "node", *flags, *["--state-names", "on"] * (minor >= 3)):
        facts = play(binary, minor)
    facts["stopped_ms"] = int(time.time() * 1000)
    (folder / "facts").write_text("".join(f"{name} {value}\n" for name, value in facts.items()))


def record_xds(binary, _minor, folder):
    sys.path[:0] = [str(here.parent / "interop"), str(here.parent / "integration")]
    from xds_server import XdsServer, descriptor

    server = XdsServer(f"{peer_address}:18001")
    server.publish("7", shop=[descriptor("user", limit=9), descriptor("tenant", "acme", limit=9)])
    flags = ["--xds-server", f"http://{peer_address}:18001", "--xds-timeout", "0s", "--state-dir", folder]
    with running(binary, "--node-name", "node", *flags):
        for caller in ("user=a", "tenant=acme"):
            check(f"domain=shop&{caller}&hits=4")
        wait_until("the file", lambda: list(folder.glob("*.xds")))
    server.stop()
    (folder / "facts.json").write_text(json.dumps({"stopped_s": int(time.time())}) + "\n")


def record_keys(binary, _minor, folder):
    first, second = (subprocess.check_output([binary, "keygen"], text=True) for _ in range(2))
    (folder / "keys").write_text(f"# These keys are public. Only tests may use them.\n{first}{second}plain\n")
    (folder / "keys").chmod(0o600)
    with tempfile.TemporaryDirectory() as state, running(binary, "--key-file", folder / "keys", "--state-dir", state):
        ids = request(address, 9090, "/v1/status").json()["keys"]["ids"]
    (folder / "facts.json").write_text(json.dumps({"ids": ids}) + "\n")


def record_packets(binary, minor, folder):
    udp_starts_at, kind_at = 28, 5  # behind the headers of IPv4 and UDP; in Starling's header
    largest = {}
    with (
        socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_UDP) as tap,
        tempfile.TemporaryDirectory() as scratch,
    ):
        tap.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 22)
        config = write_rules(pathlib.Path(scratch) / "rules.yaml", minor)
        flags = ["--config", config, "--neighborhood-host", f"{address},{peer_address}", "--join-timeout", "1s"]
        with running(binary, "--node-name", "node", *flags, "--state-dir", f"{scratch}/node"):
            play(binary, minor)
            with running(binary, "--node-name", "peer", *flags, "--state-dir", f"{scratch}/peer", at=peer_address):
                check("rolling=b&hits=90")
                for command in ("top", "nodes"):
                    subprocess.run([binary, command, "--server", peer_address], check=True)

        tap.setblocking(False)
        with contextlib.suppress(BlockingIOError):
            while packet := tap.recv(65536)[udp_starts_at:]:
                if packet.startswith(b"STLG"):
                    largest[packet[kind_at]] = max(largest.get(packet[kind_at], b""), packet, key=len)
    for kind, packet in largest.items():
        (folder / f"{kind}.hex").write_text(packet.hex("\n", -32) + "\n")


parts = {"counts": record_counts, "xds": record_xds, "keys": record_keys, "packets": record_packets}


def main(binary, *chosen):
    version = re.search(r"\d+\.\d+\.\d+", subprocess.check_output([binary, "version"], text=True))[0]
    for part in chosen or parts:
        folder = here / version if part == "counts" else here / version / part
        folder.mkdir()
        parts[part](binary, int(version.split(".")[1]), folder)


if __name__ == "__main__":
    main(*sys.argv[1:])
