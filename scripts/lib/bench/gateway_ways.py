"""The ways in which `scripts/bench gateways` lets nginx, HAProxy and Envoy limit: each is a configuration made of the shipped files."""

import dataclasses
import json
import os
import pathlib
import re
import shutil
import subprocess

from bench.proxies import build_module, find_envoy

tree = pathlib.Path(__file__).resolve().parents[3]
no_limit, own_limiter = "no limit", "its own limiter"


@dataclasses.dataclass
class Way:
    gateway: str
    name: str
    command: list[str | pathlib.Path]

    def asks(self) -> bool:
        return self.name not in (no_limit, own_limiter)


def _program(name: str) -> str:
    return shutil.which(name, path=f"{os.environ.get('PATH', '')}:/usr/sbin") or name


def _version(program: str, flag: str = "-v") -> str:
    said = subprocess.run([program, flag], capture_output=True, text=True, check=False)
    found = re.search(r"[ /](\d+\.\d+)", said.stdout + said.stderr)
    return found[1] if found else "?"


class Ways:
    """Gateway, node and service have their usual ports on `address`. The node's Unix sockets are in `folder`."""

    def __init__(self, folder: pathlib.Path, address: str, build_dir: pathlib.Path) -> None:
        self._folder, self._address, self._build_dir = folder, address, build_dir
        self._count = 0
        self._envoy = find_envoy(build_dir)
        self._today = self._adapt(shutil.copytree(tree / "scripts/gateways", folder / "today"))

    def _adapt(self, files: pathlib.Path) -> pathlib.Path:
        for path in (*files.glob("nginx*/*"), *files.glob("haproxy/*"), *files.glob("envoy/*")):
            text = path.read_text(encoding="utf-8").replace("127.0.0.1", self._address).replace("abns@", f"abns@{self._address}")
            path.write_text(re.sub("/etc/nginx/starling|/var/log/nginx|/etc/haproxy|/etc/envoy", str(path.parent), text), encoding="utf-8")
        return files

    def _write(self, text: str, suffix: str = "conf") -> pathlib.Path:
        self._count += 1
        path = self._folder / f"{self._count}.{suffix}"
        path.write_text(text, encoding="utf-8")
        return path

    def nginx_command(self, http: str, top: str = "") -> list[str | pathlib.Path]:
        folders = "".join(f"{kind}_temp_path {kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        config = self._write(f"{top} daemon off; master_process off; pid {self._count}.pid; events {{ worker_connections 4096; }}\n"
                             f"http {{ access_log off; keepalive_requests 1000000; {folders}\n{http} }}")
        return [_program("nginx"), "-e", "stderr", "-p", self._folder, "-c", config]

    def of_nginx(self) -> list[Way]:
        site = (self._today / "nginx-module/site.conf").read_text(encoding="utf-8")
        site = site.replace("principal=$remote_addr", "principal=$http_x_api_key|$remote_addr")
        plain = re.sub(r"(?m)^ *starling_.*", "", site)
        zone = "limit_req_zone $http_x_api_key zone=keys:1m rate=1000000r/s; limit_req zone=keys burst=1000000 nodelay;\n"
        sites = {no_limit: plain, own_limiter: zone + plain, "module": site,
                 "module, Unix socket": site.replace(f"{self._address}:8080", f"unix:{self._folder}/http.sock"),
                 "`auth_request`": f"include {self._today}/nginx/site.conf;"}
        load = f'load_module "{build_module(self._build_dir)}";'
        return [Way(f"nginx {_version(_program('nginx'))}", name, self.nginx_command(text, load if "module" in name else ""))
                for name, text in sites.items()]

    def for_models(self) -> list[Way]:
        """nginx and Envoy are left out if they are not installed with Lua."""
        ways = []
        modules = [pathlib.Path("/usr/lib/nginx/modules") / name for name in ("ndk_http_module.so", "ngx_http_lua_module.so")]
        if modules[1].exists():
            ways.append(Way(f"nginx {_version(_program('nginx'))}", "Lua", self.nginx_command(
                f"include {self._today}/nginx-lua/calls.conf;", "".join(f"load_module {module};" for module in modules))))
        calls = self._write("global\n nbthread 1\n maxconn 100\n" + (self._today / "haproxy/calls.cfg").read_text(encoding="utf-8"))
        for program in map(_program, filter(None, ("haproxy", os.environ.get("STARLING_HAPROXY")))):
            ways.append(Way(f"HAProxy {_version(program)}", "Lua", [program, "-db", "-f", calls]))
        return ways + self._envoy_ways({"Lua": (self._today / "envoy/token-budget.yaml").read_text(encoding="utf-8")})

    def of_envoy(self) -> list[Way]:
        """Empty if Envoy is not installed."""
        shipped = (self._today / "envoy/ratelimit.yaml").read_text(encoding="utf-8")
        # The access log and all filters before the router serve the limit.
        plain = re.sub(r"(?s)access_log:.*?(?=\n *- name: envoy.filters.http.router)", "http_filters:", shipped)
        always = {"default_value": {"numerator": 100}}
        bucket = {"max_tokens": 10**9, "tokens_per_fill": 10**9, "fill_interval": "60s"}
        local = json.dumps({"name": "local", "typed_config": {
            "@type": "type.googleapis.com/envoy.extensions.filters.http.local_ratelimit.v3.LocalRateLimit", "stat_prefix": "local",
            "filter_enabled": always, "filter_enforced": always, "token_bucket": bucket,
            "descriptors": [{"entries": [{"key": "principal"}], "token_bucket": bucket}]}})
        return self._envoy_ways({no_limit: plain, own_limiter: re.sub(r"http_filters:(\n *- )", rf"\g<0>{local}\1", plain), "gRPC": shipped})

    def _envoy_ways(self, configs: dict[str, str]) -> list[Way]:
        if not self._envoy:
            return []
        gateway = f"Envoy {_version(self._envoy, '--version')}"
        return [Way(gateway, name, [self._envoy, "--concurrency", "1", "--disable-hot-restart", "-c",
                                    self._write(re.sub(r"domain: \w+", "domain: default", text), "yaml")]) for name, text in configs.items()]

    def of_haproxy(self, program: str) -> list[Way]:
        spoe = (self._today / "haproxy/spoe.cfg").read_text(encoding="utf-8")
        plain = re.sub(r".*starling.*", "", spoe.partition("defaults starling")[0])
        table = ("stick-table type string size 1k expire 1m store http_req_rate(1m)\n http-request track-sc0 req.fhdr(x-api-key)\n"
                 " http-request deny if { sc_http_req_rate(0) gt 1000000000 }\n default_backend")
        sites = {no_limit: plain, own_limiter: plain.replace("default_backend", table), "SPOE": spoe,
                 "SPOE, Unix socket": spoe.replace(f"{self._address}:8082", f"unix@{self._folder}/spoe.sock"),
                 "Lua": (self._today / "haproxy/haproxy.cfg").read_text(encoding="utf-8")}
        return [Way(f"HAProxy {_version(_program(program))}", name,
                    [_program(program), "-db", "-f", self._write("global\n nbthread 1\n maxconn 4096\n" + text)])
                for name, text in sites.items()]
