"""Kong, real or as a stand-in in nginx, with the plugin installed as from a ConfigMap. Both take a declarative configuration."""

import json
import os
import pathlib
import shutil
import signal
import subprocess
import uuid

from harness import patience, request, wait_until

from .case import gateway_port
from .copied import gateways
from .nginx_conf import nginx_conf
from .process import Process, lua_modules, program
from .workers import kill_with_workers

real_kong = os.environ.get("STARLING_KONG")
admin_port, http_2_port, tls_port = 8001, 8002, 8443
_overwrite_freed_memory = {"MALLOC_PERTURB_": "165"}  # so that a worker crashes if it uses a request that has ended


def consumer(*keys, **names):
    return {"id": str(uuid.uuid4()), **names, "keyauth_credentials": [{"id": str(uuid.uuid4()), "key": key} for key in keys]}


def tls_lines(address, certificate):
    """For a server of nginx. `certificate` has the paths of a certificate and its key, or is None."""
    if not certificate:
        return ""
    return f"listen {address}:{tls_port} ssl; ssl_certificate {certificate[0]}; ssl_certificate_key {certificate[1]};"


def _install(folder):
    """Returns Lua's search path. The files of post-function are not on it unless a test copies them to `folder`."""
    shutil.copytree(gateways / "kong", folder / "kong/plugins/starling")
    folder.parent.chmod(0o755)  # for workers that are not root
    return f"{folder}/?.lua;;"


def _as_lua(value):
    if isinstance(value, dict):
        return "{" + ",".join(f"[{_as_lua(key)}]={_as_lua(each)}" for key, each in value.items()) + "}"
    if isinstance(value, list):
        return "{" + ",".join(map(_as_lua, value)) + "}"
    return "nil" if value is None else json.dumps(value, ensure_ascii=False)


class StandInKong:
    def __init__(self, case, folder, address, node, declared, *, workers=1, certificate=None):
        lua_path = _install(folder)
        shutil.copy(pathlib.Path(__file__).with_name("kong_stand_in.lua"), folder)
        (folder / "declared.lua").write_text("return " + _as_lua(declared), encoding="utf-8")
        (folder / "site.conf").write_text(f"""
            lua_package_path "{lua_path}";
            init_by_lua_block {{ require("kong_stand_in").init(require("declared")) }}
            server {{
                listen {address}:{gateway_port};
                listen {address}:{http_2_port} http2;
                {tls_lines(address, certificate)}
                proxy_http_version 1.1;
                client_max_body_size 0;
                location /buffered {{ internal; proxy_pass $service_url$request_uri; }}
                location / {{
                    set $service_url "";
                    access_by_lua_block {{ require("kong_stand_in").access() }}
                    header_filter_by_lua_block {{ require("kong_stand_in").run("header_filter") }}
                    body_filter_by_lua_block {{ require("kong_stand_in").run("body_filter") }}
                    log_by_lua_block {{ require("kong_stand_in").run("log") }}
                    proxy_pass $service_url;
                }}
            }}""")
        config = nginx_conf(folder, lua_modules)
        config.write_text(config.read_text().replace("master_process off;", f"worker_processes {workers};"))  # a reload needs a master
        self._process = Process([program("nginx"), "-p", folder, "-e", "stderr", "-c", config], folder.with_suffix(".log"),
                                {"KONG_STARLING_NODE": node, **_overwrite_freed_memory})
        case.addCleanup(self._process.close)
        self._workers_count = workers
        self._wait_started(0)

    def _wait_started(self, earlier_count):
        count = earlier_count + self._workers_count
        wait_until("nginx to start or to end", lambda: self._started_count() >= count or not self._process.running())
        self._process.check_running()
        self.pid = self._process.pid()

    def _started_count(self):
        return self.log().count("start worker process ")

    def log(self):
        return self._process.log()

    def reload(self):
        self._process.signal(signal.SIGHUP)

    def restart(self):
        """As `kong restart`, which cuts the running requests."""
        self._process.close()
        earlier_count = self._started_count()
        self._process.start()
        self._wait_started(earlier_count)

    def kill(self):
        kill_with_workers(self.pid)


class RealKong:
    def __init__(self, case, folder, address, node, declared, *, workers=1, certificate=None):
        self._log, self._folder, self._address = folder.with_suffix(".log"), folder, address
        settings = {
            "prefix": folder / "prefix", "database": "off", "declarative_config": folder / "declared.json",
            "plugins": "starling,rate-limiting,key-auth,jwt,ai-proxy,post-function,file-log,opentelemetry",
            "lua_package_path": _install(folder), "tracing_instrumentations": "request", "tracing_sampling_rate": 1,
            "untrusted_lua": "sandbox", "untrusted_lua_sandbox_requires": "starling", "starling_node": node,
            "proxy_listen": f"{address}:{gateway_port}, {address}:{http_2_port} http2", "admin_listen": f"{address}:{admin_port}",
            "status_listen": f"{address}:8007", "admin_gui_listen": "off", "anonymous_reports": "off", "dns_resolver": address,
            "nginx_worker_processes": workers, "proxy_error_log": self._log, "trusted_ips": "127.0.0.0/8",
            "upstream_keepalive_pool_size": 0,  # the stand-in for vendors closes its connections without saying so
        }
        if certificate:
            settings["proxy_listen"] += f", {address}:{tls_port} ssl"
            settings["ssl_cert"], settings["ssl_cert_key"] = certificate
        self._environment = {**os.environ, **_overwrite_freed_memory,
                             **{f"KONG_{name.upper()}": str(value) for name, value in settings.items()}}
        settings["declarative_config"].write_text(json.dumps({"_format_version": "3.0", **declared}))
        self._run("start")
        self._is_killed = False
        case.addCleanup(lambda: self._is_killed or self._run("stop"))
        self._wait_ready()

    def _wait_ready(self):
        wait_until("Kong to be ready", lambda: request(self._address, 8007, "/status/ready").status == 200)
        self.pid = int((self._folder / "prefix/pids/nginx.pid").read_text())

    def _run(self, command):
        done = subprocess.run([real_kong, command], env=self._environment, capture_output=True, text=True, timeout=120 * patience(),
                              check=False)
        assert done.returncode == 0, f"kong {command}: {done.stdout}{done.stderr}"

    def log(self):
        return self._log.read_text(errors="replace")

    def reload(self):
        self._run("reload")

    def restart(self):
        self._run("restart")
        self._wait_ready()

    def kill(self):
        self._is_killed = True
        kill_with_workers(self.pid)
