#!/usr/bin/env python3
"""The guides to gateways show what their commands really print, through real gateways with the guides' rules."""

import http.server
import json
import re
import shlex
import shutil
import time
import unittest

import test_applications
import test_kong
from app_server import AppServer
from gateways import (
    GatewayCase,
    Process,
    for_models,
    gateways,
    main,
    shipped,
    wait_until,
)
from gateways.case import backend_host, backend_port, first_gateway_host, gateway_port
from gateways.kong import RealKong, StandInKong, consumer, real_kong
from gateways.process import tree
from gateways.verified import assert_verified, envoy, go_headers, usual_headers
from harness import HTTP_PORT, binary
from harness.transcript import Transcript, duration, repeat_if_window_ends

api_rule = 'rules: [{name: api, match: {principal: "*"}, limits: [{requests: 100, per: 1m}]}]'


def text_of(path):
    return (tree / path).read_text(encoding="utf-8")


def node_flags(path):
    """The settings of the first `starling node` command in a file, without its rules."""
    words = shlex.split(re.search(r"starling node (?:--config \S+)?([^&\n]*)", text_of(path))[1])
    return {name[2:].replace("-", "_"): value for name, value in zip(words[::2], words[1::2], strict=True)}


class Case(GatewayCase):
    def places(self, url="http://127.0.0.1:8000", host=first_gateway_host + 1):
        """The stand-ins for a page whose gateway is at `url`."""
        own = "client_ip=127.0.0.1"  # commands connect from there, whatever the test's network is
        return {url: f"http://{self.subnet.host(host)}:{gateway_port}", "node-1": "n1", own: own}

    def start_node(self, rules, **settings):
        return self.node(1, config=self.rules(rules), max_counters="10000", **settings).wait_ready()

    def use_site(self, lines):
        """Replaces the server of the shipped nginx file with that of a guide."""
        server = re.search(r"(?ms)^server \{.*", (gateways / self.file).read_text(encoding="utf-8"))[0]
        self.edits = {server: lines.replace("server {", "server { listen 127.0.0.1:8000;")}


class Nginx(shipped.NginxModule, Case):
    def test_guide(self):
        with Transcript(self, "docs/nginx.md", stand_ins=self.places("http://127.0.0.1")) as guide:
            self.use_site("starling_node 127.0.0.1:8080; starling_timeout 1s;" + guide.block("nginx"))
            self.gateway(self.start_node(guide.block("yaml")))
            guide.run("curl")
            assert_verified(self, guide)

    def test_verify_explains_a_misspelled_key(self):
        with Transcript(self, "docs/verify.md", stand_ins=self.places()) as guide:
            self.edits = {self.directive: "starling_limit principle=$http_x_api_key;"}
            self.gateway(self.start_node(api_rule))
            guide.run(code=3)


class NginxAuthRequest(shipped.NginxAuthRequest, Case):
    def test_guide(self):
        with Transcript(self, "docs/nginx-auth-request.md", stand_ins=self.places("http://127.0.0.1")) as guide:
            self.use_site(guide.block("nginx").partition("}\n")[2])  # the shipped file has the upstream
            self.gateway(self.start_node(guide.block("yaml"), **node_flags("docs/nginx-auth-request.md")))
            guide.run("curl")
            assert_verified(self, guide)


class HaProxy(shipped.HaProxy, Case):
    file = "haproxy/spoe.cfg"
    edits = (("timeout check 1s", "timeout check 10s"), ("fall 2", "fall 100"))

    def test_guide(self):
        with Transcript(self, "docs/haproxy.md", stand_ins=self.places()) as guide:
            self.gateway(self.start_node(guide.block("yaml"), spoe_port="8082"))
            guide.run("curl")
            assert_verified(self, guide, headers=usual_headers.lower())


class Caddy(shipped.Caddy, Case):
    def test_guide(self):
        with Transcript(self, "docs/caddy.md", stand_ins=self.places()) as guide:
            self.gateway(self.start_node(guide.block("yaml"), **node_flags("docs/caddy.md")))
            guide.run("curl")
            assert_verified(self, guide, headers=go_headers)


class Traefik(shipped.Traefik, Case):
    @repeat_if_window_ends(60)
    def test_guide(self):
        with Transcript(self, "docs/traefik.md", stand_ins=self.places()) as guide:
            self.gateway(self.start_node(guide.block("yaml"), **node_flags("docs/traefik.md")))
            guide.run("curl")
            guide.run("counters reset")
            assert_verified(self, guide, headers=go_headers)

    def test_one_route_has_a_limit_for_each_client(self):
        rules, route, rule = re.findall(r"(?s)```yaml\n(.*?)```", text_of("docs/traefik.md"))
        self.edits = {part[1]: part[0] for part in re.finditer(r"(\n  \w+:)(?:\n    .*)+", route)}
        node = self.start_node(
            (rules + rule).replace("60, per", "5, per").replace("1m", "year"), **node_flags("docs/traefik.md")
        )
        self.gateway(node)
        for source in map(self.client_address, (1, 2)):
            with self.client(source=source) as client:
                found = [client.get(path).status for path in ["/search"] * 5 + ["/SEARCH?zone=a", "/"]]
            self.assertEqual((found, node.total(client_ip=source)), ([200] * 5 + [429, 200], 6))


class Envoy(shipped.Envoy, Case):
    @repeat_if_window_ends(60)
    def test_guide(self):
        with Transcript(self, "docs/envoy.md", stand_ins=self.places()) as guide:
            self.gateway(self.start_node(text_of(gateways / "envoy/rules.yaml"), **node_flags("docs/envoy.md")))
            guide.run("curl")
            assert_verified(self, guide, **envoy)

    @repeat_if_window_ends(60)
    def test_guide_to_kubernetes(self):
        """Without Kubernetes. test_kubernetes.py proves that the example gateway has this Envoy's configuration."""
        token = self.directory / "token"
        token.touch(0o600)
        token.write_text("a-token-of-twenty-four-by", encoding="ascii")
        places = (
            self.places("http://127.0.0.1:18000")
            | self.places("http://gateway.shop.svc")
            | {
                "/tmp/token": token,
                "kubectl -n gateways exec statefulset/starling -- starling": binary(),
                "kubectl -n monitoring exec starling-tools -- starling": binary(),
            }
        )
        for number in (1, 2, 3):
            places |= {f"starling-{number - 1}": f"n{number}", f"10.244.0.{number + 4}": self.subnet.host(number)}
        with Transcript(self, "k8s/README.md", stand_ins=places, environment={"node": self.subnet.host(1)}) as guide:
            rules = re.search(r"(?s)    # rules.yaml\n.*?\n\n", text_of("k8s/README.md"))[0]
            access = {"admin_token_file": str(token), "admin_token_required": "on"}  # as for a client in another pod
            self.gateway(self.cluster(3, config=self.rules(rules), max_counters="10000", **access)[0])
            guide.run("curl")
            guide.run("peers", wait=True, columns=["AGE", "RTT", "LAG"], varies=[rf"up to ({duration})"])
            guide.run("verify")


@(test_kong.with_kong if real_kong else test_kong.with_nginx)
class Kong(Case):
    @repeat_if_window_ends(60)
    def test_guide(self):
        with Transcript(self, "docs/kong.md", stand_ins=self.places()) as guide:
            (plugin,) = test_kong.yaml.safe_load(guide.block("yaml", "route: orders"))["plugins"]
            plugin["config"]["timeout"] = 10000
            declared = {
                "services": [{"name": "shop", "url": f"http://{self.subnet.host(backend_host)}:{backend_port}"}],
                "routes": [{"name": "orders", "service": "shop", "paths": ["/orders"]}],
                "consumers": [consumer(f"{name}-key", username=name) for name in ("alice", "test")],
                "plugins": [test_kong.login, plugin],
            }
            self.backend()
            node = self.node(1, max_counters="10000").wait_ready()
            addresses = self.subnet.host(first_gateway_host + 1), f"{node.address}:{HTTP_PORT}"
            (RealKong if real_kong else StandInKong)(self, self.directory / "kong", *addresses, declared)
            for words in ("curl", "counters show", "override set"):
                guide.run(words, columns=["ENDS IN"])
            assert_verified(
                self,
                guide,
                rule="rule kong:route:orders",
                headers="RateLimit-Limit, RateLimit-Remaining, RateLimit-Reset, Retry-After",
                untested=["rule per-principal", "whether the gateway caches its checks"],
            )


@unittest.skipUnless(test_applications.python, f"expected FastAPI, found none; {test_applications.advice}")
class Application(test_applications.Commands, Case):
    def start_proxy(self, node_address, listen, scratch, variant):
        shutil.copytree(test_applications.shipped, scratch, dirs_exist_ok=True)
        lines = test_applications.blocks("python")[0].replace("127.0.0.1", node_address)
        command = self.python_command(scratch, lines + 'app.get("/")(lambda: "hello")')
        return Process([*command, listen, gateway_port], scratch.with_suffix(".log"))

    @repeat_if_window_ends(60)
    def test_guide(self):
        with Transcript(self, "docs/applications.md", stand_ins=self.places()) as guide:
            node = self.start_node(guide.block("yaml"), **node_flags("docs/applications.md"))
            self.gateway(node)
            guide.run("curl")
            self.rules(guide.block("yaml", "per-user"))
            wait_until("the second rule", lambda: len(node.status()["rules"]) == 2)
            assert_verified(self, guide, rule="rule per-user", headers=usual_headers.lower(), untested=["rule api"])


class Completion(http.server.BaseHTTPRequestHandler):
    """A language model that always uses all of `max_tokens`."""

    def do_POST(self):
        asked = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        usage = {"prompt_tokens": 12, "completion_tokens": asked["max_tokens"]}
        self.send_response_only(200)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps({"model": "small", "usage": usage}).encode())


class Models(for_models.ByNginx, Case):
    def test_guide(self):
        # Shortly before a budget resets, a denial has another code, so that SDKs retry.
        wait_until("a day that does not end soon", lambda: -time.time() % 86400 > 180, 200)
        with Transcript(self, "docs/models.md", stand_ins=self.places(host=100)) as guide:
            self.addCleanup(AppServer(self.subnet.host(101), Completion).close)
            settings = node_flags("docs/models.md") | {"state_dir": self.directory / "counts"}
            self.nodes, self.address = [self.start_node(guide.block("yaml"), **settings)], self.subnet.host(100)
            self.start_gateway()
            guide.run("echo")
            guide.run("curl")
            self.wait_used("sk-alice", "tokens", 32)
            guide.run("curl", varies=[r' in (\d[^"]*)"'])
            guide.run("usage", wait=True)
            headers = [
                f"X-RateLimit-{part}-{unit}"
                for part in ("Limit", "Remaining", "Reset")
                for unit in ("Requests", "Tokens")
            ]
            assert_verified(
                self,
                guide,
                rule="rules money, tokens",
                headers=", ".join(["Retry-After", *headers]),
                flood=None,
                cost="0.00023 usd and 32 tokens",
                untested=[
                    "rule per-address",
                    "whether the gateway caches its checks",
                    "whether that cost is the service's own figure",
                    "whether a made-up API key passes",
                ],
            )


class Moving(Case):
    @repeat_if_window_ends(3600)
    def test_guide(self):
        with Transcript(self, "docs/moving.md", stand_ins=self.places()) as guide:
            (self.directory / "config").mkdir()
            self.rules(guide.block("yaml"), "config/gateway.yaml")
            guide.run("config import")
            imported = guide.run("cat")
            node = self.start_node("learning: true\n" + imported)
            node.hit(120, user="alice")
            node.hit(85, user="bob")
            guide.run("top", wait=True, varies=[r"[\d.]+/s"])
            guide.run("learning off")
            self.assertEqual(node.check(user="alice").status, 429)
            guide.run("learning clear", varies=[r"set by ([^)]*)"])


if __name__ == "__main__":
    main()
