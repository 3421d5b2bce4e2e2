#!/usr/bin/env python3
"""The sites of gateways/sites.py with and without Starling, for each way to add it (gateways/ways.py)."""

import dataclasses
import json
import re
import subprocess
import unittest
from types import MappingProxyType

import yaml
from envoy_proxy import envoy_binary, replaced
from gateways import (
    NODE,
    GatewayCase,
    Process,
    gateways,
    main,
    nginx_module,
    wait_until,
)
from gateways.case import backend_host, backend_port, gateway_port
from gateways.process import lua_modules, program
from gateways.shipped import (
    flags_at_the_top,
    start_caddy,
    traefik_flags,
    wait_for_traefik,
)
from gateways.sites import Caddy as CaddySite
from gateways.sites import Site, Visit, envoy_filter, sites
from gateways.ways import HaProxyWay, NginxWay, Way, second_host
from harness import request

by_headers = MappingProxyType({"attributes": "principal=X-Api-Key|@client_ip", "trusted_hops": "1"})


def shipped(name):
    return (gateways / name).read_text(encoding="utf-8")


def between(text, start, end):
    begin = text.index(start) + len(start)
    return text[begin:text.index(end, begin)]


def with_starling(text):
    return "".join(line for line in text.splitlines(keepends=True) if "starling" in line or "#balancer" in line)


def first_block(page, language):
    return between(shipped(f"../../{page}"), f"```{language}\n", "```")


def include(*names):
    return "".join(f"include {gateways}/nginx/{name}.conf;" for name in names)


@unittest.skipUnless(nginx_module.can_build(), nginx_module.missing)
class NginxModule(NginxWay, GatewayCase):
    file = "nginx-module/site.conf"
    logged_rule = "$starling_limit_rule"

    @property
    def modules(self):
        return [nginx_module.built()]

    def lines(self, site, node, scratch):
        return {"http": f"starling_node {node.address}:8080;", "location": "starling_limit principal=$http_x_api_key|$remote_addr;"}


class NginxModuleEverywhere(NginxModule):
    """Also error pages and the location of a login inherit the limit."""

    test_clients_behind_a_balancer_have_their_own_limits = None  # it counts no addresses

    def lines(self, site, node, scratch):
        return {"http": f"starling_node {node.address}; starling_limit principal=$http_x_api_key {'before_auth' * self.before_login};"}


class NginxModuleBeforeLogin(NginxModuleEverywhere):
    before_login = True


@unittest.skipUnless(program("nginx"), "no nginx; scripts/interop --install brings one")
class NginxLimit(NginxWay, GatewayCase):
    file = "nginx/site.conf"
    passes_message = False
    node_settings = by_headers
    guide = "docs/nginx-auth-request.md"
    fails_closed_on = MappingProxyType({"satisfy_any": "`satisfy any`"})
    loses_headers_on = ("own_add_header", "cors_in_the_location")
    not_for = MappingProxyType({
        "auth_request": "its own `auth_request`",
        **dict.fromkeys(("add_header", "add_header_in_http", "cors"), "`add_header`"),
        **dict.fromkeys(("error_page", "intercept_errors", "login_page", "login_page_with_401", "error_page_as_200", "page_for_5xx"), "`error_page`")})
    location_file = "limit"
    counts_strangers_on = ("login_by_lua",)

    def beside_their_kind(self):
        """Lines that would hide the site's own of this directive if they stood in another block."""
        return {"proxy_set_header": re.search("proxy_set_header X-Api-Key .*?;", first_block(self.guide, "nginx"))[0]}

    def lines(self, site, node, scratch):
        lines = {"http": f"upstream starling {{ server {node.address}:8080; keepalive 64; }}",
                 "server": include("check", "fail-open"), "location": include(self.location_file)}
        for directive, line in self.beside_their_kind().items():
            for block in [block for block in lines if directive in getattr(site, block)] or ["location"]:
                lines[block] += line
        return lines


class NginxAsk(NginxLimit):
    not_for = MappingProxyType({"auth_request": "its own `auth_request`", "login_page": "`error_page 401`", "login_page_with_401": "`error_page 401`"})
    location_file = "ask"

    def beside_their_kind(self):
        return {**super().beside_their_kind(), "add_header": include("headers"), "error_page": include("denial")}


@unittest.skipUnless(lua_modules[1].exists(), "no Lua for nginx; scripts/interop --install brings it")
class NginxLua(NginxWay, GatewayCase):
    file = "nginx-lua/site.conf"
    modules = lua_modules
    guide = f"scripts/gateways/{file}"
    fails_closed_on = MappingProxyType({"satisfy_any": "`satisfy any`"})
    not_for = MappingProxyType({"login_by_lua": "access_by_lua_block replaces one"})

    def lines(self, site, node, scratch):
        location = between(shipped("nginx-lua/site.conf"), "location / {", "proxy_pass")
        location = replaced(location, "principal = ", "path = ngx.var.uri, principal = ")  # a key that internal redirects change
        return {"http": f'lua_package_path "{gateways}/nginx-lua/?.lua;;";' + "".join(re.findall("(?m)^map .*", shipped(self.file))),
                "server": re.search("log_by_lua_block .*", shipped(self.file))[0],
                "location": replaced(location, '"unix:/run/starling/http.sock"', f'"{node.address}", port = 8080')}


class NginxLuaBeforeLogin(NginxLua):
    before_login = True
    fails_closed_on = not_for = MappingProxyType({})

    def lines(self, site, node, scratch):
        lines = super().lines(site, node, scratch)
        return {**lines, "location": replaced(lines["location"], "access_by", "rewrite_by").replace("satisfy all;", "")}


@unittest.skipUnless(program("haproxy"), "no HAProxy; scripts/interop --install brings one")
class HaProxyLua(HaProxyWay, GatewayCase):
    logged_rule = "%[var(txn.starling_rule)]"

    def lines(self, site, node, scratch):
        text = replaced(shipped("haproxy/haproxy.cfg"), "/etc/haproxy", f"{gateways}/haproxy")
        return {"global": with_starling(between(text, "\nglobal", "\ndefaults")),
                "frontend": replaced(with_starling(between(text, ":8000", "default_backend")), NODE, f"{node.address}:8080")}


@unittest.skipUnless(program("haproxy"), "no HAProxy; scripts/interop --install brings one")
class HaProxySpoe(HaProxyWay, GatewayCase):
    node_settings = MappingProxyType({"spoe_port": "8082"})
    logged_rule = "%[var(txn.starling.rule)]"

    def lines(self, site, node, scratch):
        text = replaced(shipped("haproxy/spoe.cfg"), "/etc/haproxy", f"{gateways}/haproxy")
        filters = "filter cache pages\n filter compression" if "compression" in site.frontend else ""  # as the file says
        return {"frontend": with_starling(between(text, ":8000", "default_backend")) + filters,
                "sections": replaced(text[text.index("\ndefaults starling"):], "127.0.0.1", node.address)}


@unittest.skipUnless(program("caddy"), "no Caddy; scripts/interop --install brings one")
class Caddy(Way, GatewayCase):
    kind = "caddy"
    balancer_settings = (("trusted_hops", "2"),)
    node_settings = by_headers
    test_the_access_log_has_the_rule_and_the_reason_and_the_client_does_not = None  # it can log only what the client gets
    guide = "docs/caddy.md"
    program_name = "caddy"
    counts_strangers_on = ("address", "error_page")
    scheme_and_host, servers, other_sites = "http://", "protocols h1 h2c", ""

    def start_site(self, site, node, listen, scratch):
        snippets = line = ours = ""
        if node:
            snippets = replaced(between(shipped("caddy/Caddyfile"), "# BEGIN starling", "# END starling"), NODE, f"{node.address}:8080")
            snippets, line = re.sub(r"127\.0\.0\.1\b", listen, snippets), re.search("import .*", first_block(self.guide, "caddyfile"))[0]
            ours = re.search(r"servers \S+ \{[^}]*\}", shipped(f"../../{self.guide}"))[0].replace("127.0.0.1", listen)
        options = f"{{\n admin {listen}:2019\n skip_install_trust\n auto_https disable_redirects\n servers {{\n{self.servers}\n}}\n{ours}\n}}"
        snippets += self.other_sites.replace("LISTEN", listen)
        after = site.after.replace("CLOSED", "import starling_closed" if node else "")
        config = self.write(scratch / "Caddyfile",
                            f"{options}\n{snippets}\n{self.scheme_and_host}:8000 {{\n bind {listen}\n{site.before}\n{line}\n{site.serve}\n{after}\n}}\n")
        return start_caddy([program(self.program_name)], config, scratch)

    def start_without_and_with(self, part):
        node = self.node(1, config=self.one_rule(2), max_counters="10000", **self.node_settings).wait_ready()
        return node, self._start_sites(Site("own", [], caddy=part), [None, node])

    def test_only_the_closed_part_of_an_open_site_needs_a_node(self):
        node, (plain, limited) = self.start_without_and_with(CaddySite(after="handle /login* {\nCLOSED\nreverse_proxy SECOND\n}"))
        self.assertEqual(self._visit(limited, Visit(200, "/login")), self._visit(plain, Visit(200, "/login")))
        node.kill()
        self.assertEqual(self._visit(limited, Visit(200)), self._visit(plain, Visit(200)))
        refused = self._visit(limited, Visit(200, "/login"))
        self.assertEqual((refused.status, refused.served_count), (503, 0))

    def test_sites_keep_their_names_and_options_in_the_admin_api(self):
        """Like :443, the second site's address sorts after a plain one of the relay."""
        self.other_sites = "http://:8443 {\nbind LISTEN\n}\n"
        for listen in self.start_without_and_with(CaddySite())[1]:
            servers = request(listen, 2019, "/config/apps/http/servers", headers={"Host": "localhost:2019"}).json()
            self.assertEqual([(servers[name]["listen"], servers[name]["protocols"]) for name in ("srv0", "srv1")],
                             [([f"{listen}:{port}"], ["h1", "h2c"]) for port in (8000, 8443)])

    def compare_with_listener_wrapper(self, wrapper, *curl_flags):
        self.scheme_and_host, self.servers = "https://shop.example", f"listener_wrappers {{\n{wrapper}\ntls\n}}"
        _, (plain, limited) = self.start_without_and_with(CaddySite("tls internal"))

        def status(listen):
            command = ["curl", "-sko", "/dev/null", "-m", "20", "-w", "%{http_code}", "--noproxy", "*", *curl_flags,
                       "--resolve", f"shop.example:8000:{listen}", "https://shop.example:8000/"]
            return wait_until("the certificate", lambda: int(subprocess.run(command, capture_output=True, check=False).stdout))

        self.assertEqual([[status(each) for _ in range(3)] for each in (plain, limited)], [[200, 200, 200], [200, 200, 429]])

    def test_a_global_redirect_to_https_leaves_the_checks_alone(self):
        self.compare_with_listener_wrapper("http_redirect")


@unittest.skipUnless(program("caddy_current"), "no current Caddy; scripts/interop --install brings one")
class CurrentCaddy(Caddy):
    program_name = "caddy_current"

    def test_a_global_demand_for_the_proxy_protocol_leaves_the_checks_alone(self):
        self.compare_with_listener_wrapper("proxy_protocol {\nfallback_policy require\n}", "--haproxy-protocol")


@unittest.skipUnless(program("traefik"), "no Traefik; scripts/interop --install brings one")
class Traefik(Way, GatewayCase):
    kind = "traefik"
    file, guide = "traefik/dynamic.yaml", "docs/traefik.md"
    node_settings = by_headers
    status_without_node, has_headers_on_allowed, grpc_code = 500, False, "UNAVAILABLE"  # as its guide says
    # test_denial_logs.py and test_traefik.py have these two, because they need flags.
    test_the_access_log_has_the_rule_and_the_reason_and_the_client_does_not = test_clients_behind_a_balancer_have_their_own_limits = None

    def start_site(self, site, node, listen, scratch):
        middlewares = yaml.safe_load(site.middlewares) or {}
        routers = {"all": {"rule": "PathPrefix(`/`)", "service": "app"}, **(yaml.safe_load(site.routers) or {})}
        for router in routers.values():
            router |= {"middlewares": [*middlewares, *(["starling"] if node else [])]}  # on all entry points, which is the default
        services = {name: {"loadBalancer": {"servers": [{"url": f"http://{place}"}]}} for name, place in (("app", "BACKEND"), ("second", "SECOND"))}
        parts = {"routers": routers, "services": services} | ({"middlewares": middlewares} if middlewares else {})
        if node:
            text = replaced(shipped(self.file), NODE, f"{node.address}:8080").replace("127.0.0.1:8079", f"{listen}:8079")
            for kind, ours in yaml.safe_load(text)["http"].items():
                parts[kind] = parts.get(kind, {}) | {name: each for name, each in ours.items() if name.startswith("starling")}
        flags = flags_at_the_top(self.file, listen) if node else []
        config = self.write(scratch / "dynamic.yaml", yaml.safe_dump({"http": parts}))
        return Process([program("traefik"), *flags, *traefik_flags(listen, config)], scratch.with_suffix(".log"))

    def _start_sites(self, site, nodes):
        started = super()._start_sites(site, nodes)
        for listen in started:
            wait_for_traefik(listen, "all@file")
        return started


class TraefikRelay(Traefik):
    file, status_without_node = "traefik/relay.yaml", None


@unittest.skipUnless(envoy_binary(), "no Envoy; scripts/interop --install brings one")
class EnvoyRateLimit(Way, GatewayCase):
    kind = "envoy"
    file = "envoy/ratelimit.yaml"
    node_settings = MappingProxyType({"headers": "ietf", "address_keys": "remote_address"})
    address_key = "remote_address"
    filter_name = "envoy.filters.http.ratelimit"
    guide = "docs/envoy.md"
    not_for = MappingProxyType({"odd_paths": "`normalize_path`", "not_at_the_edge": "`use_remote_address`",
                                "followed_redirect": "`internal_redirect_policy`"})

    @property
    def logged_rule(self):
        return f"%DYNAMIC_METADATA({self.filter_name}:starling-rule)%"

    def logging_site(self, site, text):
        log = json.dumps({"name": "why", "typed_config": {
            "@type": "type.googleapis.com/envoy.extensions.access_loggers.stream.v3.StderrAccessLog",
            "log_format": {"text_format_source": {"inline_string": text + "\n"}}}})
        return dataclasses.replace(site, manager=f"access_log: [{log}]")

    def test_the_tag_of_the_manual_puts_the_rule_on_a_span(self):
        tag = re.search("{tag: .*", shipped("../../docs/gateways.md"))[0].replace(EnvoyRateLimit.filter_name, self.filter_name)
        provider = json.dumps({"name": "zipkin", "typed_config": {
            "@type": "type.googleapis.com/envoy.config.trace.v3.ZipkinConfig", "collector_cluster": "app", "collector_endpoint": "/spans",
            "collector_endpoint_version": "HTTP_JSON"}})
        part = dataclasses.replace(sites[0].envoy, manager=f"tracing: {{provider: {provider}, custom_tags: [{tag}]}}")
        node = self.node(1, config=self.one_rule(0), max_counters="10000", **self.node_settings).wait_ready()
        listen, = self._start_sites(dataclasses.replace(sites[0], envoy=part), [node])
        wait_until("a span with the rule", lambda: self._visit(listen, sites[0].visits[0]) and b'"starling.rule":"' in self.backend().spans)

    def add_descriptors(self, host):
        descriptors = yaml.safe_load(between(shipped(f"../../{self.guide}"), "```yaml\nrate_limits:\n", "```"))
        host["rate_limits"] = descriptors
        for route in host["routes"]:
            route.get("route", {}).get("rate_limits", []).extend(descriptors)

    def add_starling(self, manager, clusters, node, scratch):
        """The steps of the guide."""
        text = shipped(self.file).replace("domain: gateway", "domain: default").replace("127.0.0.1", node.address)
        example = yaml.safe_load(self.write(scratch / "example.yaml", text).read_text(encoding="utf-8"))["static_resources"]
        ours = example["listeners"][0]["filter_chains"][0]["filters"][0]["typed_config"]
        clusters.append(example["clusters"][-1])
        manager["http_filters"][-1:-1] = ours["http_filters"][:-1]
        manager["access_log"] = manager.get("access_log", []) + ours["access_log"]
        manager |= {name: ours[name] for name in ("use_remote_address", "normalize_path", "merge_slashes", "xff_num_trusted_hops") if name in ours}
        self.add_descriptors(manager["route_config"]["virtual_hosts"][0])

    def start_site(self, site, node, listen, scratch):
        def address(host, port):
            return {"address": {"socket_address": {"address": host, "port_value": port}}}

        host = {"name": "all", "domains": ["*"], **(yaml.safe_load(site.host) or {}),
                "routes": [*yaml.safe_load(f"[{site.routes}]"), {"match": {"prefix": "/"}, "route": {"cluster": "app"}}]}
        manager = {"@type": "type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager",
                   "stat_prefix": "site", "use_remote_address": True, "route_config": {"virtual_hosts": [host]},
                   "http_filters": [*yaml.safe_load(f"[{site.filter}]"), yaml.safe_load(envoy_filter("router.v3.Router", ""))],
                   **(yaml.safe_load(site.manager) or {})}
        clusters = [{"name": name, "load_assignment": {"cluster_name": name, "endpoints": [
            {"lb_endpoints": [{"endpoint": address(self.subnet.host(number), backend_port)}]}]}}
                    for name, number in (("app", backend_host), ("second", second_host))]
        if node:
            self.add_starling(manager, clusters, node, scratch)
        listener = {**address(listen, gateway_port), "filter_chains": [{"filters": [{"name": "http", "typed_config": manager}]}]}
        text = json.dumps({"static_resources": {"listeners": [listener], "clusters": clusters}})
        return Process([envoy_binary(), "-c", self.write(scratch / "envoy.yaml", text), "--concurrency", "1", "--disable-hot-restart",
                        "--log-level", "warning", "--file-flush-interval-msec", "100"], scratch.with_suffix(".log"))


class EnvoyExtAuthz(EnvoyRateLimit):
    file = "envoy/ext_authz.yaml"
    node_settings = MappingProxyType({"attributes": "principal=X-Api-Key,client_ip=X-Client-Address", "address_keys": "client_ip"})
    address_key = "client_ip"
    filter_name = "envoy.filters.http.ext_authz"
    grpc_code = "UNAVAILABLE"  # as its file says

    def add_descriptors(self, host):
        """This filter has none."""


if __name__ == "__main__":
    main()
