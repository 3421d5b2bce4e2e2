"""The gateways that hold waiting requests and renew calls, each with a master process and one worker: mixins for a GatewayCase.

`launch(node_address, number)` starts one from its shipped file, and returns it with `pid`, `log()`, `reload()` and `kill()`.
The case's `edits` are further substitutes for that file, and its `lua_edits` for starling.lua in nginx and APISIX.
With a `certificate`, the gateways that run Lua in nginx also serve TLS.
"""

import shutil
import signal
import unittest

import yaml
from harness import HTTP_PORT, wait_until

from . import nginx_module, shipped
from .case import NODE, backend_host, backend_port, first_gateway_host, gateway_port
from .copied import copied, gateways
from .kong import RealKong, StandInKong, real_kong, tls_lines
from .nginx_conf import nginx_conf
from .phases import phases
from .process import Process, lua_modules, program
from .workers import catches, kill_with_workers

with_lua = unittest.skipUnless(
    program("nginx") and lua_modules[1].exists(), "no nginx with Lua; scripts/interop --install brings one"
)


class _Master:
    def __init__(self, case, command, scratch, reload_signal, environment=None):
        self._process, self._reload_signal = Process(command, scratch.with_suffix(".log"), environment), reload_signal
        case.addCleanup(self._process.close)
        self.pid, self.log = self._process.pid(), self._process.log

    def reload(self):
        # HAProxy's master ignores the signal for a moment after its worker has begun to serve.
        wait_until("the master to catch the signal", lambda: catches(self.pid, self._reload_signal))
        self._process.signal(self._reload_signal)

    def kill(self):
        kill_with_workers(self.pid)


def _nginx(case, scratch, modules, environment=None):
    config = nginx_conf(scratch, modules)
    config.write_text(config.read_text().replace("master_process off;", "worker_processes 1;"))
    command = [program("nginx"), "-p", scratch, "-e", "stderr", "-c", config]
    return _Master(case, command, scratch, signal.SIGHUP, environment)


class _Reloadable:
    certificate = None  # the paths of a certificate and its key
    edits = lua_edits = ()

    def launch(self, node_address, number=1):
        self.backend()
        self.directory.chmod(0o755)  # for workers that are not root
        scratch = self.directory / f"gateway-{number}"
        scratch.mkdir()
        gateway = self.start_master(node_address, self.subnet.host(first_gateway_host + number), scratch)
        self.addCleanup(lambda: self.assertNotRegex(gateway.log(), "exited on signal|runtime error|Sanitizer"))
        wait_until("the gateway to listen", lambda: self.client(number).close() or True)
        return gateway

    def copy_lua(self, folder, node_address, scratch):
        defaults = {
            '"unix:/run/starling/http.sock"': f'"{node_address}"',
            "port = nil": f"port = {HTTP_PORT}",
            "  timeout_ms = 1000,": "  timeout_ms = 10000,",  # so that a stalled machine lets no request pass unchecked
            "wait_ms = 30000": "wait_ms = 300000",
        }
        copied(f"{folder}/starling.lua", scratch / "starling.lua", defaults | dict(self.lua_edits))


@with_lua
class NginxLua(_Reloadable, shipped.NginxLua):
    def start_master(self, node_address, listen, scratch):
        self.copy_lua("nginx-lua", node_address, scratch)
        substitutes = {
            "/etc/nginx/starling": str(scratch),
            'address = "unix:/run/starling/http.sock",': "",
            "\nserver {": f"\nserver {{ {tls_lines(listen, self.certificate)}",
        }
        self.copy(listen, scratch / "site.conf", substitutes)
        return _nginx(self, scratch, lua_modules)


@with_lua
class Apisix(_Reloadable):
    """The route with Lua of route.yaml, in its phases of a plain nginx."""

    server_snippet = "lua_check_client_abort on;"  # as the top of the file says

    def start_master(self, node_address, listen, scratch):
        self.copy_lua("apisix", node_address, scratch)
        route = yaml.safe_load((gateways / "apisix/route.yaml").read_text(encoding="utf-8"))["routes"][1]
        (scratch / "site.conf").write_text(f"""
            lua_package_path "{scratch}/?.lua;;";
            server {{
                listen {listen}:{gateway_port}; {tls_lines(listen, self.certificate)} {self.server_snippet}
                location / {{ {phases(route)} proxy_pass http://{self.subnet.host(backend_host)}:{backend_port}; }}
            }}""")
        return _nginx(self, scratch, lua_modules)


@with_lua
class KongPlugin(_Reloadable):
    """A real Kong if $STARLING_KONG names one."""

    plugin_fields = other_plugins = consumers = ()

    def start_master(self, node_address, listen, scratch):
        config = {"rules": True, "timeout": 10000, "wait_ms": 300000, **dict(self.plugin_fields)}
        declared = {
            "services": [{"name": "shop", "url": f"http://{self.subnet.host(backend_host)}:{backend_port}"}],
            "routes": [{"name": "all", "service": "shop", "paths": ["/"], "strip_path": False}],
            "consumers": list(self.consumers),
            "plugins": [{"name": "starling", "config": config}, *self.other_plugins],
        }
        kind = RealKong if real_kong else StandInKong
        return kind(self, scratch, listen, f"{node_address}:{HTTP_PORT}", declared, certificate=self.certificate)


class NginxModule(_Reloadable, shipped.NginxModule):
    def start_master(self, node_address, listen, scratch):
        substitutes = {NODE: node_address, "starling_timeout 1s": "starling_timeout 10s", "wait 30s": "wait 5m"}
        self.copy(listen, scratch / "site.conf", substitutes)
        return _nginx(self, scratch, [nginx_module.built(sanitized=True)], nginx_module.sanitizer_environment())


class HaProxyCalls(_Reloadable, shipped.HaProxy):
    """It reports by datagrams, to the case's `report_address`."""

    file = "haproxy/calls.cfg"

    def start_master(self, node_address, listen, scratch):
        shutil.copytree(gateways / "haproxy", scratch, dirs_exist_ok=True)
        patient = {"timeout_s = 1 ": "timeout_s = 10 ", "default_wait_ms = 30000": "default_wait_ms = 300000"}
        copied("haproxy/starling.lua", scratch / "starling.lua", patient)
        substitutes = {
            "/etc/haproxy": str(scratch),
            NODE: f"{node_address}:{HTTP_PORT}",
            "127.0.0.1:4292": f"{self.report_address}:4292",
        }
        config = self.copy(listen, scratch / "site.cfg", substitutes)
        return _Master(self, [program("haproxy"), "-W", "-db", "-n", "500", "-f", config], scratch, signal.SIGUSR2)
