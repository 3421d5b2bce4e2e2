"""The cluster of scripts/demo, which checks the arguments, installs and builds, and then calls: demo.py BUILD find|run|running|stop ...

The pid and start time of each process are kept in a file, so that --stop only ever stops what the demo started.
"""

import collections
import contextlib
import os
import pathlib
import re
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable

from cluster.keep import born
from demo_load import Window, flood
from launch import programs
from launch.dns import DnsServer, dns_port
from launch.gateways import Gateways
from launch.node import (
    ADMIN_PORT,
    GRPC_PORT,
    HEARTBEAT_PORT,
    HTTP_PORT,
    SYNC_PORT,
    Node,
)
from launch.ports import free_port
from launch.process import Path, Process, last_lines
from launch.waiting import Timeout, wait_until
from launch.web import Answer, request

scripts = pathlib.Path(__file__).resolve().parents[1]
peers_name = "starling-peers.demo.svc.cluster.local"
addresses, dns_address = ("127.0.0.1", "127.0.0.2", "127.0.0.3"), "127.0.0.9"
over_admission_percent_max = 5
settle_s_max = 20  # for one node to find its peers and become ready
stop_s_max = 12    # a node drains for at most 10 s
gateway_port, backend_port = 8000, 9000  # as scripts/gateways/nginx/site.conf has them
curl = "curl --noproxy '*'" if "http_proxy" in os.environ else "curl"
logins_limit, logins_count = 5, 60
caller, caller_limit, caller_window = "alice", 5, "10s"  # a low limit, so that a denial comes soon


class Failed(AssertionError):
    """Why a step failed."""


def ready_binary(build: pathlib.Path, given: str) -> str:
    """Empty if the demo has to build: a program is missing, or the folder is Meson's and may be older than the sources."""
    if given or os.environ.get("STARLING_BINARY"):
        return programs.node(build, given)
    with contextlib.suppress(programs.Missing):
        if not (build / "build.ninja").exists() and programs.generator(build):
            return programs.node(build)
    return ""


def running(state: pathlib.Path) -> list[int]:
    lines = (state / "pids").read_text().splitlines() if (state / "pids").exists() else []
    return [int(pid) for pid, since, _ in map(str.split, lines) if str(born(pid)) == since]


def stop(state: pathlib.Path) -> None:
    def signal_all(number: int) -> None:
        for pid in running(state):
            with contextlib.suppress(OSError):
                os.kill(pid, number)

    signal_all(signal.SIGTERM)
    try:
        wait_until("all to stop", lambda: not running(state), stop_s_max)
    except Timeout:
        print(f"demo: something did not stop within {stop_s_max} s and was killed", file=sys.stderr)
        signal_all(signal.SIGKILL)
    if state.exists():
        shutil.rmtree(state)


class Ports:
    """The standard ports, or others for those that are taken."""

    def __init__(self) -> None:
        self.http, self.grpc, self.admin, self.sync, self.heartbeat = (
            free_port(addresses, usual) for usual in (HTTP_PORT, GRPC_PORT, ADMIN_PORT, SYNC_PORT, HEARTBEAT_PORT))
        self.gateway, self.backend = (free_port(["127.0.0.1"], usual) for usual in (gateway_port, backend_port))
        self.dns = free_port([dns_address], dns_port)
        self.check_urls, self.admin_urls = ([f"http://{address}:{port}" for address in addresses] for port in (self.http, self.admin))
        self.gateway_url = f"http://127.0.0.1:{self.gateway}/"

    def settings(self) -> dict[str, int]:
        return {"http_port": self.http, "grpc_port": self.grpc, "admin_port": self.admin, "sync_port": self.sync,
                "heartbeat_port": self.heartbeat}


def write_nginx(folder: pathlib.Path, ports: Ports) -> None:
    """The files that users copy, adapted to the demo's nodes, for a single process that writes only into `folder`."""
    shutil.copytree(scripts / "gateways/nginx", folder)
    site = (folder / "site.conf").read_text()
    for old, new in (("server 127.0.0.1:8080;", "".join(f"server {each}:{ports.http}; " for each in addresses)),
                     (f":{gateway_port};", f":{ports.gateway};"), (f":{backend_port};", f":{ports.backend};"), ("/etc/nginx/starling/", ""),
                     ("/var/log/nginx/", "")):
        if old not in site:
            raise Failed(f"expected '{old}' in scripts/gateways/nginx/site.conf, found none; adapt the demo to the file")
        site = site.replace(old, new)
    (folder / "site.conf").write_text(site)
    paths = "".join(f"  {each}_temp_path temp-{each};\n" for each in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (folder / "nginx.conf").write_text(
        "daemon off;\nmaster_process off;\npid pid;\nerror_log stderr notice;\nevents { worker_connections 512; }\n"
        f"http {{\n  access_log off;\n  default_type text/plain;\n{paths}  include site.conf;\n}}\n")


def ask_nginx(ports: Ports, key: str) -> Answer:
    return request("127.0.0.1", ports.gateway, "/", headers={"X-Api-Key": key})


def burst(ports: Ports, query: str) -> int:
    """How many pass. All connections are open before the first request is sent."""
    with contextlib.ExitStack() as cleanup:
        links = [cleanup.enter_context(socket.create_connection((addresses[number % 3], ports.http), settle_s_max))
                 for number in range(logins_count)]
        for link in links:
            link.sendall(f"GET /v1/check?{query} HTTP/1.1\r\nHost: demo\r\nX-Forwarded-For: 192.0.2.1\r\n\r\n".encode())
        return sum(link.recv(4096).startswith(b"HTTP/1.1 200") for link in links)


def fresh_metrics(node: Node) -> str:
    """A node caches the page for a moment. Each request changes the next page, so one that differs was made after this call."""
    first = node.get("/metrics").body
    fresh: bytes = wait_until(f"fresh metrics of {node.name}", lambda: (page := node.get("/metrics").body) != first and page, settle_s_max)
    return fresh.decode()


def count_unconfirmed(nodes: list[Node]) -> collections.Counter[str]:
    """The requests that have passed without a proof since the nodes started, by reason."""
    counts: collections.Counter[str] = collections.Counter()
    for node in nodes:
        for reason, count in re.findall(r'(?m)^starling_unconfirmed_total\{reason="(\w+)"\} (\S+)$', fresh_metrics(node)):
            counts[reason] += int(float(count))
    return counts


def judge_windows(windows: list[Window], limit: int) -> None:
    """A busy machine can send less than the limit in a window. That is no failure if another window has shown that the limit holds."""
    most = limit * (1 + over_admission_percent_max / 100)
    counts = [(sum(each.allowed.values()), sum(each.received.values())) for each in windows]
    if any(received > most for _, received in counts):
        counts = [(allowed, received) for allowed, received in counts if not allowed == received < limit]
    if not counts or not all(limit <= allowed <= most for allowed, _ in counts):
        raise Failed(f"expected every full window to admit from {limit} to {over_admission_percent_max} % more; see above")


def judge_default(passed: int, unconfirmed: collections.Counter[str]) -> None:
    """The default is exact only while the peers answer in time. So an excess is no failure if the nodes have reported it."""
    print(f"the default lets {passed} pass")
    unconfirmed_count = sum(unconfirmed.values())
    if not logins_limit <= passed <= logins_limit + unconfirmed_count:
        raise Failed(f"expected {logins_limit} to pass by default, found {passed}; the nodes report {unconfirmed_count} as unconfirmed")
    if passed > logins_limit:
        reasons = ", ".join(f"{reason}: {count}" for reason, count in unconfirmed.most_common())
        print(f"  {unconfirmed_count} of them passed unconfirmed ({reasons}). The default is exact only while the peers answer\n"
              "  within 50 ms, which they may not do on a busy machine. See docs/accuracy.md#the-default.")


class Demo:
    _ports: Ports
    _nodes: list[Node]

    def __init__(self, build: pathlib.Path, binary: str, steps_count: str, requests: str, window: str, load: str, seconds: str,
                 gateway: str, keep: str) -> None:
        self._build, self._state, self._starling = build, build / "demo", binary
        self._requests, self._window, self._load, self._seconds = requests, window, load, seconds
        self._gateway, self._keep = bool(gateway), keep == "true"
        self._step, self._steps_count, self._step_text = 2, steps_count, ""
        self._log_of_step: Path = ""

    def run(self) -> None:
        with contextlib.ExitStack() as cleanup:
            try:
                self._next_step("find free ports")
                self._ports = Ports()
                self._state.mkdir(parents=True, exist_ok=True)
                cleanup.callback(stop, self._state)
                self._start_cluster()
                self._send_load()
                self._send_burst()
                if self._gateway:
                    self._run_gateway()
            except (AssertionError, OSError) as problem:
                if lines := last_lines(self._log_of_step):
                    print(f"--- last lines of {os.path.basename(self._log_of_step)}", *lines, "---", sep="\n", file=sys.stderr)
                sys.exit(f"demo: step {self._step}/{self._steps_count} failed ({self._step_text}): {problem}")
            self._next_step("leave the cluster running" if self._keep else "stop the nodes and remove the demo's files")
            if self._keep:
                cleanup.pop_all()
                self._tell_how_to_talk()

    def _start_cluster(self) -> None:
        rules = f'rules:\n  - name: demo\n    match: {{principal: "*"}}\n    limits: [{{requests: {self._requests}, per: {self._window}}}]\n'
        settings = {"cluster": "demo", "neighborhood_host": f"{peers_name}.", "dns_servers": f"{dns_address}:{self._ports.dns}",
                    "config": self._state / "rules.yaml", **self._ports.settings()}
        if self._gateway:
            rules += (f"    overrides:\n      - match: {{principal: {caller}}}\n"
                      f"        limits: [{{requests: {caller_limit}, per: {caller_window}}}]\n")
            settings |= {"attributes": "principal=X-Api-Key|@client_ip", "trusted_hops": 1}
        for key, option in (("login", ""), ("search", ", admission: optimistic")):
            rules += f'  - {{name: {key}, match: {{{key}: "*"}}, limits: [{{requests: {logins_limit}, per: 12h}}]{option}}}\n'
        (self._state / "rules.yaml").write_text(rules)
        one, two, three = nodes = [Node(self._starling, address, f"node-{number}", self._state / f"node-{number}.log", {}, settings)
                                   for number, address in enumerate(addresses, 1)]
        for node in nodes:
            node.admin_port = self._ports.admin
        self._nodes = nodes

        self._next_step(f"start the DNS server on {dns_address}:{self._ports.dns} with {peers_name}")
        dns = DnsServer(dns_address, self._state, self._ports.dns, log_queries=False, outlives=self._keep)
        self._record(dns)
        dns.set(peers_name, addresses)

        self._next_step(f"start nodes 1 and 2 ({one.address}, {two.address})")
        self._start(two, one)
        self._wait(one, "nodes 1 and 2 to see each other", lambda: one.alive_peers() and two.alive_peers())
        self._wait(one, "nodes 1 and 2 to be ready", lambda: one.ready() and two.ready())

        self._next_step(f"start node 3 ({three.address})")
        began = time.monotonic()
        self._start(three)
        self._wait(three, "all three nodes to see two alive peers", lambda: all(len(node.alive_peers()) >= 2 for node in nodes))
        print(f"all three nodes see each other alive {1000 * (time.monotonic() - began):.0f} ms after the start of the third")
        self._wait(three, "all three nodes to be ready", lambda: all(node.ready() for node in nodes))
        print(f"\n$ starling peers --server {self._ports.admin_urls[0]}")
        if subprocess.call([self._starling, "peers", "--server", self._ports.admin_urls[0]]) != 0:
            raise Failed("starling peers failed")
        print()

    def _send_load(self) -> None:
        self._next_step(f"send {self._load} requests/s to all three for {self._seconds} s; the limit is {self._requests} per {self._window}")
        self._log_of_step = self._state / "node-1.log"
        limit, windows = int(self._requests), []
        row = "{:<6}" + "{:>19}" * (len(addresses) + 1) + "{:>13}"
        print("Requests allowed, of those received:", row.format("WINDOW", *addresses, "CLUSTER", "OVER LIMIT"), sep="\n")
        for window in flood(addresses, self._ports.http, int(self._load), int(self._seconds)):
            windows.append(window)
            total = sum(window.allowed.values())
            print(row.format(len(windows), *(f"{window.allowed[each]} of {window.received[each]}" for each in addresses),
                             f"{total} of {sum(window.received.values())}", f"{100 * (total - limit) / limit:.1f} %"))
        judge_windows(windows, limit)
        print(f"three nodes have held one limit of {limit} per {self._window}\n")

    def _send_burst(self) -> None:
        self._next_step(f"send {logins_count} requests at the same moment; the limit is {logins_limit}")
        before = count_unconfirmed(self._nodes)
        passed = burst(self._ports, "login=alice")
        judge_default(passed, count_unconfirmed(self._nodes) - before)
        print(f"admission: optimistic lets {burst(self._ports, 'search=alice')} pass\n")

    def _run_gateway(self) -> None:
        self._next_step(f"start nginx on {self._ports.gateway_url} in front of the three nodes, and a backend behind it")
        folder, pages = self._state / "nginx", self._state / "backend"
        write_nginx(folder, self._ports)
        pages.mkdir()
        (pages / "index.html").write_text("Hello from the backend: the rate limit let you pass.\n")
        backend = Process("backend", [sys.executable, "-m", "http.server", "--bind", "127.0.0.1", "--directory", pages, self._ports.backend],
                          self._state / "backend.log")
        nginx = Process("nginx", [Gateways(self._build).program("nginx") or "nginx", "-p", folder, "-e", "stderr", "-c", folder / "nginx.conf"],
                        self._state / "nginx.log", environment={})
        self._start(backend, nginx)
        self._wait(nginx, "nginx to answer with the backend's page", lambda: ask_nginx(self._ports, "demo-start").status == 200)

        self._next_step(f"ask through nginx as {caller}, who may ask {caller_limit} times per {caller_window}, until it denies")
        answers = [ask_nginx(self._ports, caller)]
        while answers[-1].status == 200 and len(answers) < 4 * caller_limit:
            answers.append(ask_nginx(self._ports, caller))
        last = answers[-1]
        print(f"$ curl -i -H 'X-Api-Key: {caller}' {self._ports.gateway_url}    # again and again:", *(each.status for each in answers))
        print(f"\nHTTP/1.1 {last.status} {last.reason}", *map(": ".join, last.headers.items()), "", last.body.decode(), sep="\n")
        if (answers[0].status, last.status) != (200, 429):
            raise Failed("expected some 200 and then a 429, found otherwise; see above")

    def _tell_how_to_talk(self) -> None:
        check, admin = self._ports.check_urls, self._ports.admin_urls
        (self._state / "nodes").write_text(f"{' '.join(check)}\n{' '.join(admin)}\n")  # for scripts/loadtest
        starling, folder = shlex.quote(self._starling), shlex.quote(os.path.relpath(scripts))
        load = f"{folder}/loadtest{self._build_flag('--build-dir')} --pattern even,burst"
        try:
            programs.generator(self._build)
        except programs.Missing:
            load = f"{folder}/install-deps --for build && {folder}/build{self._build_flag('--dir')} --target {programs.GENERATOR} && {load}"
        print(f"""
The cluster runs on. Next steps:
  look at it       {admin[0]}/ in a browser
  watch the nodes  {starling} peers --server {admin[0]} --watch
  load it          {load}
Talk to it:
  {curl} -i '{check[0]}/v1/check?principal=alice'
  {curl} -s '{check[1]}/v1/check?principal=alice&explain=1'
  {starling} status --server {admin[2]}
  {starling} check --server {admin[1]} principal=alice""")
        if self._gateway:
            print(f"Ask through nginx ({caller} may {caller_limit} times per {caller_window}, others as often as the limit says):\n"
                  f"  {curl} -i -H 'X-Api-Key: {caller}' {self._ports.gateway_url}")
        print(f"Logs: {self._state}/node-1.log, node-2.log, node-3.log{', nginx.log' if self._gateway else ''}")
        print(f"Stop it: {folder}/demo{self._build_flag('--build-dir')} --stop")

    def _build_flag(self, name: str) -> str:
        return "" if self._build == scripts.parent / "build" else f" {name} {shlex.quote(str(self._build))}"

    def _next_step(self, text: str) -> None:
        self._step, self._step_text, self._log_of_step = self._step + 1, text, ""
        print(f"[{self._step}/{self._steps_count}] {text}", file=sys.stderr)

    def _start(self, *processes: Process) -> None:
        for process in processes:  # each in its own session, so that Ctrl-C reaches only the demo
            self._record(process.start(start_new_session=True, outlives=self._keep))

    def _record(self, process: Process) -> None:
        self._log_of_step = process.log_path
        with open(self._state / "pids", "a", encoding="ascii") as pids:
            print(process.pid(), born(process.pid()) or "gone", process.name, file=pids)

    def _wait(self, process: Process, what: str, condition: Callable[[], object]) -> None:
        try:
            wait_until(what, lambda: not process.running() or condition(), settle_s_max)
        except Timeout:
            raise Failed(f"expected {what} within {settle_s_max} s, it did not come") from None
        if not process.running():
            raise Failed(f"expected {process.name} to run, it has ended")


def main(build: pathlib.Path, action: str, *arguments: str) -> None:
    for each in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        if signal.getsignal(each) != signal.SIG_IGN:  # as under nohup
            signal.signal(each, lambda number, _: sys.exit(128 + number))
    if action == "run":
        Demo(build, *arguments).run()
    elif action == "find":
        try:
            print(ready_binary(build, *arguments))
        except programs.Missing as problem:
            sys.exit(f"demo: {problem}")
    elif action == "stop":
        stop(build / "demo")
    else:
        sys.exit(0 if running(build / "demo") else 1)


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]), *sys.argv[2:])
