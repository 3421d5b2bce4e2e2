"""Gateways as docs/website.md and docs/load-balancers.md set them up, with real HAProxies as load balancer and CDN.

Beside addresses, only the time that nginx and HAProxy wait for a node differs from the shipped files. It is longer,
so that a stalled machine lets no request pass unchecked.
"""

import dataclasses
import itertools
import re
import socket

from gateways import (
    BACKEND,
    GATEWAY,
    NODE,
    Process,
    copied,
    nginx_conf,
    nginx_module,
    wait_until,
)
from gateways.case import backend_host, backend_port, gateway_port
from gateways.printed import printed
from gateways.process import program, tree
from gateways.shipped import (
    flags_at_the_top,
    start_caddy,
    traefik_flags,
    wait_for_traefik,
)
from harness import HTTP_PORT

# What stands before a gateway. Each but the first is the heading of a section of docs/load-balancers.md.
NOTHING, BALANCER, TCP_BALANCER, CDN = "", "X-Forwarded-For", "PROXY protocol", "A CDN before the balancer"
balancer_host, cdn_host = 20, 21
connecting = "2. Connect nginx"  # in docs/website.md
for_a_website = "Protect a website"  # in the guides of the other gateways

# The site's own lines, which it also has without Starling.
nginx_site = """proxy_set_header Host $http_host;
    proxy_set_header Upgrade $http_upgrade;
    proxy_set_header Connection $http_connection;"""


def section(page, heading):
    text = (tree / f"docs/{page}.md").read_text(encoding="utf-8")
    return text.split(f"\n## {heading}\n")[1].partition("\n## ")[0]


def blocks(page, heading, language):
    return re.findall(rf"(?s)```{language}\n(.*?)```", section(page, heading))


def code_in_row(heading, gateway):
    """What the table of a section of docs/load-balancers.md shows as code for this gateway."""
    row = re.search(rf"(?m)^\| [\w, ]*\b{gateway}\b.*", section("load-balancers", heading))[0]
    return re.findall("`(.*?)`", row)


def trusted_hops(front):
    """The line for the settings of the rules file."""
    if front in (BALANCER, CDN):
        return next(each for each in code_in_row(front, "Caddy") if each.startswith("trusted-hops"))
    return "trusted-hops: 1"


@dataclasses.dataclass
class Entrances:
    public: str  # the address of the outermost proxy
    direct: str  # that of the gateway


class Proxies:
    def __init__(self, case, front, site_edits=()):
        """`site_edits` change the finished files: {file name: {old: new}}."""
        self._case, self._front, self._site_edits = case, front, dict(site_edits)
        self._hosts = itertools.count(100)
        self._backend = f"{case.subnet.host(backend_host)}:{backend_port}"

    def start(self, gateway, node, edits=()):
        """`gateway` names a method below. `edits` are further substitutes for its file."""
        direct = self._launch(
            lambda listen, scratch: getattr(self, gateway)(node.address, listen, scratch, dict(edits))
        )
        port = 8001 if (gateway, self._front) == ("nginx", TCP_BALANCER) else gateway_port
        public = direct if self._front == NOTHING else self._start_balancer(f"{direct}:{port}", balancer_host)
        if self._front == CDN:
            public = self._start_balancer(f"{public}:{gateway_port}", cdn_host)
        return Entrances(public, direct)

    def nginx(self, node, listen, scratch, edits):
        lines = printed("website", connecting, "nginx")
        if self._front in (TCP_BALANCER, CDN):
            lines += code_in_row(self._front, "nginx")[-1].replace("listen ", f"listen {listen}:")
        edits |= {
            nginx_module.shipped_directive: self._local(lines),
            'proxy_set_header Connection "";': nginx_site,
            "starling_timeout 1s": "starling_timeout 10s",
            GATEWAY: f"{listen}:{gateway_port}",
        }
        self._copy("nginx-module/site.conf", scratch / "site.conf", node, edits)
        config = nginx_conf(scratch, [nginx_module.built()])
        return Process([program("nginx"), "-p", scratch, "-e", "stderr", "-c", config], scratch.with_suffix(".log"))

    def haproxy(self, node, listen, scratch, edits):
        arguments, lines = blocks("haproxy", for_a_website, "haproxy")
        spoe_edits = {"args client_ip=src": arguments, "processing 1s": "processing 10s"}
        self._edit_for_site(copied("haproxy/starling-spoe.conf", scratch / "starling-spoe.conf", spoe_edits), node)
        if self._front == TCP_BALANCER:
            lines = f"{self._local(code_in_row(TCP_BALANCER, 'HAProxy')[-1])}\n{lines}"
        if self._front == CDN:
            edits["x-forwarded-for,-1"] = code_in_row(CDN, "HAProxy")[-1]
        edits |= {
            "filter spoe": f"{lines}filter spoe",
            "/etc/haproxy": str(scratch),
            "timeout check 1s": "timeout check 10s",
            "fall 2": "fall 100",
            "127.0.0.1:8082": f"{node}:8082",
            GATEWAY: f"{listen}:{gateway_port}",
        }
        config = self._copy("haproxy/spoe.cfg", scratch / "site.cfg", node, edits)
        return Process([program("haproxy"), "-db", "-n", "500", "-f", config], scratch.with_suffix(".log"))

    def caddy(self, node, listen, scratch, edits, name="caddy_current"):
        if self._front == TCP_BALANCER:
            edits["admin off"] = "admin off\n" + self._local(printed("load-balancers", TCP_BALANCER, "caddyfile"))
        edits |= {
            "\tlog\n": "\tlog\n" + printed("caddy", for_a_website, "caddyfile"),
            "bind 127.0.0.1": f"bind {listen}",
            "127.0.0.1:8079": f"{listen}:8079",
            "tcp4/127.0.0.1": f"tcp4/{listen}",
        }
        config = self._copy("caddy/Caddyfile", scratch / "Caddyfile", node, edits)
        return start_caddy([program(name)], config, scratch)

    def debians_caddy(self, node, listen, scratch, edits):
        return self.caddy(node, listen, scratch, edits, "caddy")

    def traefik(self, node, listen, scratch, edits, file="traefik/dynamic.yaml"):
        flags = flags_at_the_top(file, listen)
        edits["PathPrefix(`/`)"] = "PathPrefix(`/`) " + printed("traefik", for_a_website, "text").strip()
        if self._front != NOTHING:
            code = code_in_row(TCP_BALANCER if self._front == TCP_BALANCER else BALANCER, "Traefik")
            flags += [self._local(each) for each in code if each.startswith("--")]
            if "trustForwardHeader: true" in code:
                edits["trustForwardHeader: false"] = "trustForwardHeader: true"
        config = self._copy(file, scratch / "dynamic.yaml", node, edits)
        process = Process([program("traefik"), *flags, *traefik_flags(listen, config)], scratch.with_suffix(".log"))
        self._case.addCleanup(process.close)
        wait_for_traefik(listen, "protected@file")
        return process

    def traefik_with_relay(self, node, listen, scratch, edits):
        return self.traefik(node, listen, scratch, edits | {"127.0.0.1:8079": f"{listen}:8079"}, "traefik/relay.yaml")

    def _local(self, text):
        host = self._case.subnet.host
        return text.replace("10.0.0.0/8", f"{host(balancer_host)}/32").replace("198.51.100.0/24", host(cdn_host))

    def _copy(self, file, target, node, edits):
        places = {BACKEND: self._backend} | ({} if file.startswith("haproxy") else {NODE: f"{node}:{HTTP_PORT}"})
        text = copied(file, target, edits | places).read_text(encoding="utf-8")
        if self._front in (BALANCER, CDN):
            text = re.sub(r"(?m)^(\s*)#balancer ", r"\1", text)
        target.write_text(self._local(text), encoding="utf-8")
        return self._edit_for_site(target, node)

    def _edit_for_site(self, target, node):
        text = target.read_text(encoding="utf-8")
        for old, new in self._site_edits.get(target.name, {}).items():
            assert old in text, f"{target.name}: expected {old!r} in it, found none"
            text = text.replace(old, new)
        target.write_text(text.replace("127.0.0.1:4292", f"{node}:4292"), encoding="utf-8")
        return target

    def _start_balancer(self, behind, source_host):
        """Like most load balancers, it passes on all headers of the client."""
        is_tcp = self._front == TCP_BALANCER

        def start(listen, scratch):
            config = scratch / "balancer.cfg"
            lines = [
                "listen balancer",
                f"bind {listen}:{gateway_port}",
                "mode tcp" if is_tcp else "mode http\noption forwardfor",
                *(f"timeout {each} 60s" for each in ("connect", "client", "server")),
                f"server one {behind} source {self._case.subnet.host(source_host)} {'send-proxy' * is_tcp}\n",
            ]
            config.write_text("\n".join(lines), encoding="utf-8")
            return Process([program("haproxy"), "-db", "-n", "500", "-f", config], scratch.with_suffix(".log"))

        return self._launch(start)

    def _launch(self, start):
        host = next(self._hosts)
        listen, scratch = self._case.subnet.host(host), self._case.directory / f"proxy-{host}"
        scratch.mkdir()
        process = start(listen, scratch)
        self._case.addCleanup(process.close)

        def listens():
            process.check_running()
            socket.create_connection((listen, gateway_port)).close()
            return True

        wait_until("the proxy to listen", listens)
        return listen
