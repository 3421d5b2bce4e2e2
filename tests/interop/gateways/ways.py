"""Adding Starling to a site changes nothing but 429s and rate limit headers.

A way is how one adds it: a class with `NginxWay` or `HaProxyWay`, a GatewayCase, and a method `lines`. It gets a test for each
site. That test starts the site once without Starling and three times with it, each beside one node of a cluster. It compares
what clients and services see below the limit, and again after a node is killed.
"""

import contextlib
import dataclasses
import functools
import http.client
import json
import re
import socket
import subprocess
import sys
from types import MappingProxyType

from harness import patience, wait_equal, wait_until
from python_libraries import has_libraries

from . import spellings
from .backend import Backend
from .case import backend_host, backend_port, first_gateway_host, gateway_port
from .client import Client
from .copied import gateways
from .nginx_conf import nginx_conf
from .process import Process, lua_modules, program, tree
from .sites import files, site_headers, sites

limit, nodes_count, key = 12, 3, "alice"
balancer_host, second_host = 120, 201
grpc_client = """
import grpc, sys
try:
    grpc.insecure_channel(sys.argv[1]).unary_unary("/shop.Shop/Buy")(b"", timeout=60, metadata=[("x-api-key", "alice")])
except grpc.RpcError as error:
    print(error.code().name)
"""
# These differ between any two requests, or two gateways.
_volatile = re.compile("date|age|x-request-id|x-envoy-expected-rq-timeout-ms|x-envoy-upstream-service-time")
_ours = re.compile(".*ratelimit.*|starling-unchecked|x-envoy-auth-failure-mode-allowed")


@dataclasses.dataclass
class Seen:
    status: int
    headers: list
    body: object    # of the service: the request as it has arrived
    served_count: int   # requests that the services have got
    remaining: str | None = dataclasses.field(compare=False)


class Way:
    kind = None             # the field of a Site that this gateway reads
    before_login = False    # failed logins count too
    counts_strangers_on = ()    # sites whose kind of login the gateway runs after the check
    guide = "docs/gateways.md"
    # The exceptions. Each maps sites to words with which the guide warns of them before its first step.
    not_for = MappingProxyType({})
    fails_closed_on = MappingProxyType({})  # it may refuse more than the site does
    loses_headers_on = ()       # sites whose own headers a denial lacks, as the manual says
    status_without_node = None  # of a gateway that cannot fail open
    has_headers_on_allowed = True
    passes_message = True   # of a rule, to the client
    grpc_code = "RESOURCE_EXHAUSTED"
    http_2_port = gateway_port  # without TLS
    address_key = "principal"   # under which the node gets the client's address
    balancer_settings = ()      # of the nodes, as the gateway's file says
    is_behind_balancer = False
    logged_rule = None          # the rule of a denial, in the format of an access log

    def __init_subclass__(cls):
        super().__init_subclass__()
        for site in sites:
            applies = cls.kind and getattr(site, cls.kind) and site.name not in cls.not_for
            setattr(cls, f"test_only_the_limit_changes_on_{site.name}", (lambda self, site=site: self.compare(site)) if applies else None)

    def start_site(self, site, node, listen, scratch):
        """Returns the Process. `site` is the part for this gateway; `node` is None for the site without Starling."""
        raise NotImplementedError

    def start_nodes(self):
        return self.cluster(nodes_count, config=self.one_rule(limit), max_counters="10000", **self.node_settings)

    def write(self, path, text):
        if self.is_behind_balancer:
            text = text.replace("#balancer ", "").replace("10.0.0.0/8", "OFFICE")
        places = {"BACKEND": f"{self.subnet.host(backend_host)}:{backend_port}", "OFFICE": self.client_address(1),
                  "SECOND": f"{self.subnet.host(second_host)}:{backend_port}", "SCRATCH": path.parent, "WWW": self.directory / "www"}
        path.write_text(re.sub("|".join(places), lambda found: str(places[found[0]]), text), encoding="utf-8")
        return path

    def compare(self, site):
        nodes = self.start_nodes()
        plain, *limited = self._start_sites(site, [None, *nodes])
        counts_strangers = self.before_login or site.name in self.counts_strangers_on
        counted, waiting = 0, list(site.visits)
        while counted < limit:
            visit, turn = waiting.pop(0) if waiting else site.visits[0], counted % nodes_count
            found = self._compare_visit(site, visit, plain, limited[turn])
            if found is None:
                continue
            added = nodes[turn].total(principal=key) - counted
            self.assertIn(added, [visit.logged_in or counts_strangers] if visit.is_served or found.served_count else [0, 1], visit)
            counted += added
            if visit.status == 200 and visit.logged_in and self.has_headers_on_allowed:
                self.assertEqual(found.remaining, str(limit - counted))
            self.wait_totals(nodes, counted, principal=key)
        self.assertEqual(self._visit(limited[0], site.visits[0], None), self._visit(plain, site.visits[0], None))
        self._assert_all_deny(site, plain, limited)
        nodes[0].kill()
        for visit in site.visits:
            if self.status_without_node and visit.logged_in:
                found = self._visit(limited[0], dataclasses.replace(visit, body=None))
                self.assertEqual((found.status, found.served_count), (self.status_without_node, 0))
            else:
                self._compare_visit(site, visit, plain, limited[0])

    def _compare_visit(self, site, visit, plain, limited):
        """Returns what is seen with Starling, or None if it refuses as its guide says."""
        expected, found = self._visit(plain, visit), self._visit(limited, visit)
        self.assertEqual(expected.status, visit.status, expected)
        if site.name in self.fails_closed_on and visit is not site.visits[0]:
            self.assertIn(found.status, (401, 403))
            return None
        if site.name == "cache":  # each gateway has its own, which is empty at first
            found.served_count = expected.served_count
        self.assertEqual(found, expected)
        return found

    def _assert_all_deny(self, site, plain, limited):
        own = [each for each in self._visit(plain, site.visits[0]).headers if each[0] in site_headers]
        for listen in limited:
            denied = self._visit(listen, site.visits[0])
            self.assertEqual((denied.status, denied.remaining, denied.served_count), (429, "0", 0), denied)
            self.assertNotIn("html", dict(denied.headers).get("content-type", ""))
            self.assertEqual([name for name, _ in denied.headers].count("retry-after"), 1)
            if site.name not in self.loses_headers_on:
                self.assertEqual([each for each in denied.headers if each[0] in site_headers], own)
        self.assertLessEqual(self.backend().crashes_count(), 2, "a request has been sent to the service twice")

    def test_the_guide_warns_of_each_exception_before_its_steps(self):
        warnings = re.split(r"(?m)^\**1\. |^lua_package_path", (tree / self.guide).read_text(encoding="utf-8"))[0]
        for name, words in {**self.not_for, **self.fails_closed_on}.items():
            self.assertIn(name, [site.name for site in sites])
            self.assertIn(words, warnings, name)

    def test_no_spelling_of_a_spent_key_gets_through(self):
        node, listen = self._start_plain_site(self.one_rule(1))
        self.assertEqual([self._visit(listen, sites[0].visits[0]).status for _ in range(2)], [200, 429])
        senders = [functools.partial(spellings.send_by_http_1, listen, gateway_port),
                   functools.partial(spellings.send_by_http_2, listen, self.http_2_port)]
        spellings.assert_none_gets_through(self, key, spellings.one_header, senders, self.backend().arrived, [node])

    def test_a_denial_has_the_message_of_its_rule_and_the_wait_in_milliseconds(self):
        message = r"""Say "später" or '待って': 100% %s %[src] %REQ(host)% $host ${uri} {uri} \n \\ <b>"""
        rule = {"name": "slow", "match": {"principal": "*"}, "limits": [{"requests": 1, "per": "1h", "burst": 1}], "message": message}
        _, listen = self._start_plain_site(self.rules(json.dumps({"rules": [rule]}, ensure_ascii=False)))
        with Client(listen, gateway_port) as client:
            passed, denied = client.get(key=key), client.get(key=key)
        self.assertEqual((passed.status, passed.headers["Retry-After-Ms"], denied.status), (200, None, 429))
        self.assertAlmostEqual(int(denied.headers["Retry-After-Ms"]) / 1000, int(denied.headers["Retry-After"]), delta=1)
        self.assertEqual(denied.headers.get_all("Content-Type"), ["application/json"])
        self.assertEqual(denied.json()["message"], message if self.passes_message else "rate limit exceeded")

    def logging_site(self, site, text):
        """Returns this gateway's part of a site, with an access log of this format."""
        raise NotImplementedError

    def test_the_access_log_has_the_rule_and_the_reason_and_the_client_does_not(self):
        rules = [{"name": name, "match": {"principal": name}, "limits": [{"requests": 1, "per": "year"}], "learning": name == "trial"}
                 for name in ("real", "trial")]
        node = self.node(1, config=self.rules(json.dumps({"rules": rules})), max_counters="10000", **self.node_settings).wait_ready()
        part = self.logging_site(getattr(sites[0], self.kind), f"why={self.logged_rule},{self.logged_rule.replace('rule', 'reason')}")
        listen, = self._start_sites(dataclasses.replace(sites[0], **{self.kind: part}), [node])
        with Client(listen, gateway_port) as client:
            answers = [client.get(key=name) for name in ("real", "real", "trial", "trial")]
        self.assertEqual([(each.status, each.headers["Starling-Rule"]) for each in answers], [(status, None) for status in (200, 429, 200, 200)])
        wait_equal("the access log", lambda: re.findall(r"(?m)^why=-?(\w*),-?(\w*)", (self.directory / "gateway-0.log").read_text()),
                   [("", ""), ("real", "limit"), ("", ""), ("trial", "limit")])

    def test_a_denied_client_of_a_grpc_service_is_told_why(self):
        if not has_libraries("grpc"):
            self.skipTest("no grpcio; scripts/interop --install brings it")
        _, listen = self._start_plain_site(self.one_rule(0))
        said = subprocess.run([sys.executable, "-c", grpc_client, f"{listen}:{self.http_2_port}"], env={}, capture_output=True, text=True, check=True)
        self.assertEqual(said.stdout.strip(), self.grpc_code)

    def test_clients_behind_a_balancer_have_their_own_limits(self):
        if not program("haproxy"):
            self.skipTest("no HAProxy as the balancer; scripts/interop --install brings one")
        self.is_behind_balancer = True
        rules = self.rules(f'rules: [{{name: each, match: {{{self.address_key}: "*"}}, limits: [{{requests: 1, per: 366d}}]}}]')
        _, listen = self._start_plain_site(rules, **dict(self.balancer_settings))
        balancer = self.subnet.host(balancer_host)
        config = self.write(self.directory / "balancer.cfg", f"""
            listen balancer
                mode http
                option forwardfor
                http-reuse always
                bind {balancer}:{gateway_port}
                server one {listen}:{gateway_port} source OFFICE
            """.rstrip(" "))
        self.addCleanup(Process([program("haproxy"), "-db", "-n", "50", "-f", config], self.directory / "balancer.log").close)
        wait_until("the balancer to listen", lambda: Client(balancer, gateway_port).close() or True)

        def status(address, source, forwarded):
            with Client(address, gateway_port, self.client_address(source)) as client:
                return client.get(X_Forwarded_For=forwarded).status

        self.assertEqual([status(balancer, source, f"203.0.113.{claim}") for claim, source in enumerate((2, 3, 2, 3))], [200, 200, 429, 429])
        # The loopback has only one IPv6 address, so these come as the balancer would send them.
        self.assertEqual([status(listen, 1, each) for each in ("2001:db8::1", "2001:db8::2", "2001:db8:1::1")], [200, 429, 200])

    def _start_plain_site(self, rules, **settings):
        node = self.node(1, config=rules, max_counters="10000", **{**self.node_settings, **settings}).wait_ready()
        return node, self._start_sites(sites[0], [node])[0]

    def _start_sites(self, site, nodes):
        self.services = [self.backend(), Backend(self.subnet.host(second_host), backend_port)]
        self.addCleanup(self.services[1].close)
        (self.directory / "www").mkdir()
        for name, text in files.items():
            (self.directory / "www" / name).write_text(text, encoding="utf-8")
        started = {}
        for number, node in enumerate(nodes):
            scratch, listen = self.directory / f"gateway-{number}", self.subnet.host(first_gateway_host + number)
            scratch.mkdir()
            started[listen] = self.start_site(getattr(site, self.kind), node, listen, scratch)
            self.addCleanup(started[listen].close)

        def all_listen():
            for listen, process in started.items():
                process.check_running()
                socket.create_connection((listen, gateway_port)).close()
            return True

        wait_until("the gateways to listen", all_listen)
        return list(started)

    def _served_count(self):
        return sum(service.requests_count() for service in self.services)

    def _visit(self, listen, visit, api_key=key):
        source, served_before = (self.client_address(1 if visit.from_office else 2), 0), self._served_count()
        with contextlib.closing(http.client.HTTPConnection(listen, gateway_port, 10 * patience(), source)) as client:
            client.request("GET" if visit.body is None else "POST", visit.target, visit.body,
                           {"Host": "shop.example", **({"X-Api-Key": api_key} if api_key else {}), **visit.headers})
            try:
                wire, answer, body = client.sock, client.getresponse(), b""
            except ConnectionResetError:
                return Seen(0, [], b"", self._served_count() - served_before, None)
            if answer.status == 101:
                wire.sendall(b"ping\n")
                self.assertEqual(answer.fp.readline(), b"PING\n")
            elif answer.headers["Content-Type"] == "text/event-stream":
                body = answer.readline()  # a gateway that holds the stream back never sends this
                self.backend().end_stream()
            body += answer.read()
        if body.startswith(b'{"method"'):
            body = json.loads(body)
            if "Content-Length" in answer.headers:
                answer.headers.replace_header("Content-Length", "of the echo, with our headers")
            body["headers"] = _lasting(body["headers"])
        return Seen(answer.status, _lasting(answer.headers), body, self._served_count() - served_before, answer.headers["X-RateLimit-Remaining"])


def _lasting(headers):
    lowered = ((name.lower(), value) for name, value in headers.items())
    return sorted(each for each in lowered if not _volatile.fullmatch(each[0]) and not _ours.fullmatch(each[0]))


class NginxWay(Way):
    """`lines(site, node, scratch)` returns what to add to the blocks "http", "server" and "location"."""

    kind = "nginx"
    modules = ()
    file = None  # that has the lines for a balancer
    http_2_port = 8002
    logged_rule = "$starling_rule"

    def logging_site(self, site, text):
        """It has an internal redirect, which the variables must outlast."""
        return dataclasses.replace(site, http=f"log_format why {text};", server="access_log SCRATCH.log why;", location="root WWW;")

    def start_site(self, site, node, listen, scratch):
        ours = self.lines(site, node, scratch) if node else {}
        http, server, location = (f"{ours.get(block, '')}\n{getattr(site, block)}" for block in ("http", "server", "location"))
        server += "".join(f"location {name} {{ {ours.get('location', '')}\n{text} }}" for name, text in site.more.items())
        if "_by_lua" in site.server and not lua_modules[1].exists():
            self.skipTest("no Lua for nginx; scripts/interop --install brings it")
        modules = dict.fromkeys([*(lua_modules if "_by_lua" in site.server else ()), *(self.modules if node else ())])
        balancer = "".join(re.findall("#balancer .*\n", (gateways / self.file).read_text(encoding="utf-8")))
        self.write(scratch / "site.conf", f"{http}\nserver {{ listen {listen}:{gateway_port}; listen {listen}:{self.http_2_port} http2;\n"
                                          f"{balancer}{server}\nlocation / {{ {location} }} }}")
        return Process([program("nginx"), "-p", scratch, "-e", "stderr", "-c", nginx_conf(scratch, modules)],
                       scratch.with_suffix(".log"))


class HaProxyWay(Way):
    """`lines(site, node, scratch)` returns what to add to "global" and "frontend", and further "sections"."""

    kind = "haproxy"

    def logging_site(self, site, text):
        return dataclasses.replace(site, frontend=f"log stderr format raw local0\n option dontlognull\n log-format {text}")

    def start_site(self, site, node, listen, scratch):
        ours = self.lines(site, node, scratch) if node else {}
        before, allow, after = site.frontend.partition("http-request allow")  # as the guide says
        config = self.write(scratch / "haproxy.cfg", f"""
global
    maxconn 100
    {ours.get("global", "")}
defaults
    mode http
    timeout connect 5s
    timeout client 60s
    timeout server 60s
{site.sections}
frontend gateway
    bind {listen}:{gateway_port}
    {before}
    {ours.get("frontend", "")}
    {allow}{after}
    default_backend protected
backend protected
    {site.backend}
    server one BACKEND
{ours.get("sections", "")}
""")
        return Process([program("haproxy"), "-db", "-f", config], scratch.with_suffix(".log"))
