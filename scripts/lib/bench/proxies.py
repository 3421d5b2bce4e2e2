"""Starts nginx, HAProxy and Envoy in front of a cluster, for the steps that count what passes, and sends requests to them.

A request names its caller in X-Api-Key, and rules see that as `principal`. For the path /classes, they also see X-Class
as `class`, and a request may wait longer. Other timeouts, and the behaviour while no node answers, are those of the
shipped files.
"""

import asyncio
import contextlib
import os
import pathlib
import shutil
import subprocess
from collections.abc import Sequence

from bench.nodes import http_port
from bench.processes import BenchError, Server
from launch.gateways import Gateways
from launch.node import GRPC_PORT

tree = pathlib.Path(__file__).resolve().parents[3]
nginx_port, envoy_port, haproxy_port, service_port, report_port = 8000, 8001, 8002, 9000, 4292
classes_wait_s = 120
no_answer = 0  # in place of a status
answer_s_max = 60
Listens = tuple[str, int]


def find_envoy(build_dir: pathlib.Path) -> str | None:
    folders = f"{os.environ.get('PATH', '')}:{build_dir}/venv/bin"
    return shutil.which(os.environ.get("STARLING_ENVOY", "envoy"), path=folders)


def build_module(build_dir: pathlib.Path, *flags: str | pathlib.Path) -> str:
    """Returns the path of nginx's module."""
    command = [tree / "scripts/build-nginx-module", "--dir", build_dir / "nginx", *flags]
    built = subprocess.run(command, capture_output=True, text=True, check=False)
    if built.returncode != 0:
        raise BenchError(built.stderr.strip()[-300:])
    return built.stdout.strip()


class Proxies(contextlib.ExitStack):
    """The gateways forward to the service at the address `service`, and stop at the end of the `with` block."""

    def __init__(self, folder: pathlib.Path, build_dir: pathlib.Path, service: str) -> None:
        super().__init__()
        self._folder, self._build_dir, self._service = folder, build_dir.absolute(), service
        self._installed = Gateways(self._build_dir)

    def start_service(self) -> None:
        """A service that answers at once."""
        listens = (self._service, service_port)
        self._start_nginx(listens, [], f"server {{ listen {self._service}:{service_port}; return 200; }}")

    def start_nginx(self, nodes: Sequence[str], with_lua: bool = False) -> Listens:
        """It has the address of the first node. `/module` has the other nodes as backups; other paths do not."""
        modules: list[object] = [build_module(self._build_dir, "--source", self._installed.nginx_sources)]
        forward = f"proxy_pass http://{self._service}:{service_port};"
        http = ""
        server = f"""location /module {{
            starling_node {" ".join(f"{node}:{http_port}" for node in nodes)}; starling_log_level off;
            starling_limit principal=$http_x_api_key; {forward} }}
            location /classes {{
            starling_node {nodes[0]}:{http_port}; starling_log_level off; starling_wait {classes_wait_s}s;
            starling_limit principal=$http_x_api_key class=$http_x_class; {forward} }}"""
        if with_lua:
            if not all(module.exists() for module in self._installed.lua_modules):
                raise BenchError("expected nginx with Lua, found none; apt-get install libnginx-mod-http-lua")
            modules += self._installed.lua_modules
            http = f'lua_package_path "{tree}/scripts/gateways/nginx-lua/?.lua;;";'
            server += f"""location /lua {{
                access_by_lua_block {{ require("starling").limit({{ principal = ngx.var.http_x_api_key }},
                    {{ address = "{nodes[0]}", port = {http_port}, log_level = "off" }}) }}
                log_by_lua_block {{ require("starling").report() }} {forward} }}"""
        http += f"server {{ listen {nodes[0]}:{nginx_port}; {server} }}"
        return self._start_nginx((nodes[0], nginx_port), modules, http)

    def start_envoy(self, nodes: Sequence[str]) -> Listens:
        """It has the address of the first node, and asks all nodes in turn."""
        program = find_envoy(self._build_dir)
        if not program:
            raise BenchError(
                "expected envoy in PATH or STARLING_ENVOY, found none; scripts/interop --install brings one"
            )
        shipped = (tree / "scripts/gateways/envoy/ratelimit.yaml").read_text(encoding="utf-8")
        # The file ends with the list of nodes.
        head, item, _ = shipped.rpartition("              - endpoint:\n")
        head = head.replace("127.0.0.1, port_value: 8000", f"{nodes[0]}, port_value: {envoy_port}")
        head = head.replace("127.0.0.1", self._service).replace("domain: gateway", "domain: default")
        endpoints = (
            f"{item}{' ' * 18}address: {{socket_address: {{address: {node}, port_value: {GRPC_PORT}}}}}\n"
            for node in nodes
        )
        config = self._folder / "envoy.yaml"
        config.write_text(head + "".join(endpoints), encoding="utf-8")
        return self._start(
            [program, "--concurrency", "1", "--disable-hot-restart", "-c", config], (nodes[0], envoy_port)
        )

    def start_haproxy(self, node: str) -> Listens:
        """The shipped calls.cfg, for `/classes`. It has the address of its node, which needs `report_port`."""
        files = tree / "scripts/gateways/haproxy"
        check = "    http-request lua.starling\n"
        before_check = f"""
            http-request set-var(txn.class) req.hdr(x-class)
            http-request set-var(txn.starling_keys) str(class)
            http-request set-var(txn.starling_wait_ms) int({1000 * classes_wait_s})\n"""
        text = (files / "calls.cfg").read_text(encoding="utf-8").replace(check, before_check + check)
        text = text.replace("127.0.0.1:8000", f"{node}:{haproxy_port}").replace("127.0.0.1:9000", "SERVICE")
        text = text.replace("127.0.0.1", node).replace("SERVICE", f"{self._service}:{service_port}")
        return self._start_haproxy(node, text.replace("/etc/haproxy", str(files)))

    def start_haproxy_with_priorities(self, address: str, callers: Sequence[str], slots_count: int) -> Listens:
        """It asks no node. Each caller has its own slots, and the class `user` goes first."""
        backends = (
            f"backend {caller}\n server one {self._service}:{service_port} maxconn {slots_count}\n"
            for caller in callers
        )
        text = f"""
            defaults
                mode http
                option http-server-close
                timeout connect 5s
                timeout client 60s
                timeout server 60s
                timeout queue {classes_wait_s}s
            frontend gateway
                bind {address}:{haproxy_port}
                http-request set-priority-class int(-1) if {{ req.hdr(x-class) -m str user }}
                use_backend %[req.hdr(x-api-key)]\n"""
        return self._start_haproxy(address, text + "".join(backends))

    def _start_haproxy(self, address: str, text: str) -> Listens:
        program = self._installed.program("haproxy")
        if not program:
            raise BenchError("expected haproxy, found none; apt-get install haproxy")
        config = self._folder / f"haproxy-{address}.cfg"
        config.write_text(f"global\n nbthread 1\n maxconn 1000\n{text}", encoding="utf-8")
        return self._start([program, "-db", "-f", config], (address, haproxy_port))

    def _start_nginx(self, listens: Listens, modules: list[object], http: str) -> Listens:
        program = self._installed.program("nginx")
        if not program:
            raise BenchError("expected nginx, found none; apt-get install nginx")
        loads = "".join(f'load_module "{module}";' for module in modules)
        folders = "".join(f"{kind}_temp_path {kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        config = self._folder / f"nginx-{listens[0]}-{listens[1]}.conf"
        config.write_text(
            f"{loads} daemon off; master_process off; pid {config.stem}.pid; events {{ worker_connections 1000; }}\n"
            f"http {{ access_log off; {folders}\n{http} }}",
            encoding="utf-8",
        )
        return self._start([program, "-e", "stderr", "-p", self._folder, "-c", config], listens)

    def _start(self, command: list[object], listens: Listens) -> Listens:
        self.callback(Server(command, None, listens, self._folder / f"{listens[0]}-{listens[1]}.log").stop)
        return listens


async def status_of(gateway: Listens, target: str, caller: str, caller_class: str = "") -> int:
    """Sends one request on a connection of its own."""
    of_class = f"X-Class: {caller_class}\r\n" if caller_class else ""
    head = f"GET {target} HTTP/1.1\r\nHost: bench\r\nX-Api-Key: {caller}\r\n{of_class}Connection: close\r\n\r\n"
    try:
        async with asyncio.timeout(answer_s_max):
            reader, writer = await asyncio.open_connection(*gateway)
            with contextlib.closing(writer):
                writer.write(head.encode())
                answer = await reader.read()
    except OSError:
        return no_answer
    return int(answer.split()[1]) if answer else no_answer
