#!/usr/bin/env python3
"""The sites of gateways/sites.py with and without Starling, for each way to add it (gateways/ways.py)."""

import dataclasses
import json
import re
import unittest
from types import MappingProxyType

from envoy_proxy import envoy_binary, replaced
from gateways import (
    BACKEND,
    NODE,
    GatewayCase,
    Process,
    gateways,
    main,
    nginx_module,
    wait_until,
)
from gateways.case import backend_host
from gateways.process import lua_modules, program
from gateways.sites import sites
from gateways.ways import HaProxyWay, NginxWay, Way

by_headers = MappingProxyType({"attributes": "principal=X-Api-Key|@client_ip", "trusted_hops": "1"})


def shipped(name):
    return (gateways / name).read_text(encoding="utf-8")


def between(text, start, end):
    begin = text.index(start) + len(start)
    return text[begin:text.index(end, begin)]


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
    fails_closed_on = ("satisfy_any",)
    loses_headers_on = ("own_add_header", "cors_in_the_location")
    key_line = ""  # it would hide the proxy_set_header lines that other sites inherit
    not_for = ("auth_request", "error_page", "intercept_errors", "add_header", "add_header_in_http", "cors", "login_page",
               "login_page_with_401", "error_page_as_200", "page_for_5xx")

    def _start_plain_site(self, rules, **settings):
        self.key_line = re.search("proxy_set_header X-Api-Key .*?;", shipped(self.file))[0]
        return super()._start_plain_site(rules, **settings)

    def lines(self, site, node, scratch):
        return {"http": f"upstream starling {{ server {node.address}:8080; keepalive 64; }}",
                "server": include("check", "fail-open"), "location": include("limit") + self.key_line}


class NginxAsk(NginxLimit):
    not_for = ("auth_request", "login_page", "login_page_with_401")

    def lines(self, site, node, scratch):
        lines = {**super().lines(site, node, scratch), "location": include("ask") + self.key_line}
        for directive, name in (("add_header", "headers"), ("error_page", "denial")):
            for block in [block for block in lines if directive in getattr(site, block)] or ["location"]:
                lines[block] += include(name)
        return lines


@unittest.skipUnless(lua_modules[1].exists(), "no Lua for nginx; scripts/interop --install brings it")
class NginxLua(NginxWay, GatewayCase):
    file = "nginx-lua/site.conf"
    modules = lua_modules
    fails_closed_on = ("satisfy_any",)

    def lines(self, site, node, scratch):
        location = between(shipped("nginx-lua/site.conf"), "location / {", "proxy_pass")
        return {"http": f'lua_package_path "{gateways}/nginx-lua/?.lua;;";' + "".join(re.findall("(?m)^map .*", shipped(self.file))),
                "server": re.search("log_by_lua_block .*", shipped(self.file))[0],
                "location": replaced(location, '"unix:/run/starling/http.sock"', f'"{node.address}", port = 8080')}


class NginxLuaBeforeLogin(NginxLua):
    before_login = True
    fails_closed_on = ()

    def lines(self, site, node, scratch):
        lines = super().lines(site, node, scratch)
        return {**lines, "location": replaced(lines["location"], "access_by", "rewrite_by").replace("satisfy all;", "")}


@unittest.skipUnless(program("haproxy"), "no HAProxy; scripts/interop --install brings one")
class HaProxyLua(HaProxyWay, GatewayCase):
    logged_rule = "%[var(txn.starling_rule)]"

    def lines(self, site, node, scratch):
        text = replaced(shipped("haproxy/haproxy.cfg"), "/etc/haproxy", f"{gateways}/haproxy")
        return {"global": between(text, "\nglobal", "\ndefaults"),
                "frontend": replaced(between(text, ":8000", "default_backend"), NODE, f"{node.address}:8080")}


@unittest.skipUnless(program("haproxy"), "no HAProxy; scripts/interop --install brings one")
class HaProxySpoe(HaProxyWay, GatewayCase):
    node_settings = MappingProxyType({"spoe_port": "8082"})
    logged_rule = "%[var(txn.starling.rule)]"

    def lines(self, site, node, scratch):
        text = replaced(shipped("haproxy/spoe.cfg"), "/etc/haproxy", f"{gateways}/haproxy")
        filters = "filter cache pages\n filter compression" if "compression" in site.frontend else ""  # as the file says
        return {"frontend": between(text, ":8000", "default_backend") + filters,
                "sections": replaced(text[text.index("\ndefaults starling"):], "127.0.0.1", node.address)}


@unittest.skipUnless(program("caddy"), "no Caddy; scripts/interop --install brings one")
class Caddy(Way, GatewayCase):
    kind = "caddy"
    balancer_settings = (("trusted_hops", "2"),)
    node_settings = by_headers
    test_the_access_log_has_the_rule_and_the_reason_and_the_client_does_not = None  # it can log only what the client gets

    def start_site(self, site, node, listen, scratch):
        if node:
            text = replaced(shipped("caddy/Caddyfile"), NODE, f"{node.address}:8080")
        else:
            text = f"{{\n admin off\n auto_https off\n}}\nhttp://:8000 {{\n bind 127.0.0.1\n reverse_proxy {BACKEND}\n}}\n"
        text = replaced(text, "auto_https off", "auto_https off\n servers {\n protocols h1 h2c\n }")
        text = replaced(text, "bind 127.0.0.1", f"bind {listen}\n{site.before}").replace(BACKEND, "BACKEND")
        config = self.write(scratch / "Caddyfile", text.removesuffix("}\n") + site.after + "\n}\n")
        return Process([program("caddy"), "run", "--adapter", "caddyfile", "--config", config], scratch.with_suffix(".log"),
                       dict.fromkeys(("HOME", "XDG_DATA_HOME", "XDG_CONFIG_HOME"), str(scratch)))


@unittest.skipUnless(envoy_binary(), "no Envoy; scripts/interop --install brings one")
class EnvoyRateLimit(Way, GatewayCase):
    kind = "envoy"
    file = "envoy/ratelimit.yaml"
    node_settings = MappingProxyType({"headers": "ietf", "address_keys": "remote_address"})
    address_key = "remote_address"
    filter_name = "envoy.filters.http.ratelimit"
    access_log = ""

    @property
    def logged_rule(self):
        return f"%DYNAMIC_METADATA({self.filter_name}:starling-rule)%"

    def logging_site(self, site, text):
        self.access_log = "- " + json.dumps({"name": "why", "typed_config": {
            "@type": "type.googleapis.com/envoy.extensions.access_loggers.stream.v3.StderrAccessLog",
            "log_format": {"text_format_source": {"inline_string": text + "\n"}}}})
        return site

    def test_the_tag_of_the_manual_puts_the_rule_on_a_span(self):
        tag = re.search("{tag: .*", shipped("../../docs/gateways.md"))[0].replace(EnvoyRateLimit.filter_name, self.filter_name)
        provider = json.dumps({"name": "zipkin", "typed_config": {
            "@type": "type.googleapis.com/envoy.config.trace.v3.ZipkinConfig", "collector_cluster": "app", "collector_endpoint": "/spans",
            "collector_endpoint_version": "HTTP_JSON"}})
        part = dataclasses.replace(sites[0].envoy, manager=f"tracing: {{provider: {provider}, custom_tags: [{tag}]}}")
        node = self.node(1, config=self.one_rule(0), max_counters="10000", **self.node_settings).wait_ready()
        listen, = self._start_sites(dataclasses.replace(sites[0], envoy=part), [node])
        wait_until("a span with the rule", lambda: self._visit(listen, sites[0].visits[0]) and b'"starling.rule":"' in self.backend().spans)

    def start_site(self, site, node, listen, scratch):
        text, indent = shipped(self.file), "\n" + " " * 16
        if not node:
            text = replaced(text, between(text, "http_filters:", f"{indent}  - name: envoy.filters.http.router"), "")
            text = text[:text.index("    - name: starling\n")]
        text = replaced(text, "access_log:", f"access_log:{indent}  {self.access_log}")
        text = text.replace("domain: gateway", "domain: default")
        text = replaced(text, "http_filters:", f"{site.manager}{indent}http_filters:" + (site.filter and f"{indent}  - {site.filter}"))
        text = replaced(text, "route_config:", f"route_config:{indent}  {site.routes}")
        hosts = {"8000": listen, "9901": listen, "9000": self.subnet.host(backend_host)}
        text = re.sub(r"127\.0\.0\.1(?=, port_value: (\d+))", lambda found: hosts.get(found[1]) or node.address, text)
        return Process([envoy_binary(), "-c", self.write(scratch / "envoy.yaml", text), "--concurrency", "1", "--disable-hot-restart",
                        "--log-level", "warning", "--file-flush-interval-msec", "100"], scratch.with_suffix(".log"))


class EnvoyExtAuthz(EnvoyRateLimit):
    file = "envoy/ext_authz.yaml"
    node_settings = MappingProxyType({"attributes": "principal=X-Api-Key,client_ip=X-Client-Address", "address_keys": "client_ip"})
    address_key = "client_ip"
    filter_name = "envoy.filters.http.ext_authz"
    grpc_code = "UNAVAILABLE"  # as its file says


if __name__ == "__main__":
    main()
