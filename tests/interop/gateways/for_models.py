"""The three gateways with their files for language models, each from a copy of its folder: mixins for an EnvoyCase.

`start(rules)` starts three nodes as the top of the gateway's file says, and the gateway on host 100. The model's server is on host 101.
"""

import re
import shlex
import shutil
import socket
import unittest

from app_server import app_port
from envoy_proxy import envoy_binary, gateway_port
from harness import wait_equal, wait_until

from .case import BACKEND, GATEWAY, NODE
from .copied import copied, gateways
from .nginx_conf import nginx_conf
from .process import Process, lua_modules, program


class _Gateway:
    file = None
    domain = "default"
    http_2_port = gateway_port  # without TLS
    site_lines = ""  # what a site has beside the lines of the file

    def start(self, rules, **settings):
        flags = shlex.split(re.search(r"starling node --config \S+ (.*)", (gateways / self.file).read_text(encoding="utf-8"))[1])
        settings.update({name[2:].replace("-", "_"): value for name, value in zip(flags[::2], flags[1::2])})
        self.nodes = self.cluster(3, config=self.rules(f"domain: {self.domain}\n{rules}"), max_counters="10000", **settings)
        self.address = self.subnet.host(100)
        self.start_gateway()

    def used(self, node, key, rule):
        return sum(each["used"] for each in node.counters(principal=key, domain=self.domain) if each["rule"] == rule)

    def wait_used(self, key, rule, hits):
        for node in self.nodes:
            wait_equal(f"what {key} has used of {rule} on {node.name}", lambda node=node: self.used(node, key, rule), hits)

    def copy(self, substitutes):
        folder = shutil.copytree((gateways / self.file).parent, self.directory / "gateway")
        return copied(self.file, folder / "site.conf", {
            GATEWAY: f"{self.address}:{gateway_port}", BACKEND: f"{self.subnet.host(101)}:{app_port}", **substitutes})

    def run_gateway(self, command):
        self.gateway = Process(command, self.directory / "gateway.log")
        self.addCleanup(self.gateway.kill)

        def listens():
            self.gateway.check_running()
            socket.create_connection((self.address, gateway_port)).close()
            return True

        wait_until("the gateway to listen", listens)


@unittest.skipUnless(program("nginx") and lua_modules[1].exists(), "no nginx with Lua; scripts/interop --install brings one")
class ByNginx(_Gateway):
    file = "nginx-lua/calls.conf"
    http_2_port = 8002

    def start_gateway(self):
        folder = self.copy({"\nserver {": f"\nserver {{ listen {self.address}:{self.http_2_port} http2; {self.site_lines}",
                            "/etc/nginx/starling/": f"{self.directory}/gateway/",
                            'address = "127.0.0.1"': f'timeout_ms = 10000, address = "{self.nodes[0].address}"'}).parent
        self.run_gateway([program("nginx"), "-p", folder, "-e", "stderr", "-c", nginx_conf(folder, lua_modules)])


@unittest.skipUnless(program("haproxy"), "no HAProxy; scripts/interop --install brings one")
class ByHaProxy(_Gateway):
    file = "haproxy/calls.cfg"

    def start_gateway(self):
        node = self.nodes[0].address
        config = self.copy({"\ndefaults\n": f"\ndefaults\n{self.site_lines}\n",
                            "/etc/haproxy/": f"{self.directory}/gateway/", NODE: f"{node}:8080", "127.0.0.1:4292": f"{node}:4292"})
        copied("haproxy/starling.lua", config.parent / "starling.lua", {"timeout_s = 1 ": "timeout_s = 10 "})
        self.run_gateway([program("haproxy"), "-db", "-n", "500", "-f", config])


@unittest.skipUnless(envoy_binary(), "no Envoy; scripts/interop --install brings one")
class ByEnvoy(_Gateway):
    file = "envoy/token-budget.yaml"
    domain = "ai"

    def start_gateway(self):
        self.gateway = self.envoy(self.example("token-budget.yaml"), self.nodes)
