#!/usr/bin/env python3
"""Every way to ask keeps the contract of contract/points.py, with the files that users copy.

A class here says only how its gateway starts, and what a user writes to get a second site.
"""

import re
import shutil
import unittest
from types import MappingProxyType

import test_applications
import test_kong
from contract.applications import Application
from contract.points import Points, callers, flooders
from gateways import BACKEND, GATEWAY, GatewayCase, gateways, main, shipped, sites
from gateways.case import backend_port, first_gateway_host, gateway_port
from gateways.kong import RealKong, StandInKong, consumer, real_kong
from harness import HTTP_PORT
from test_features import table, untested

by_attributes = MappingProxyType({"attributes": "principal=X-Api-Key|@client_ip,site=@host", "trusted_hops": "1"})
with_password = next(site for site in sites.sites if site.name == "password")


class FromFile(Points):
    """`site_pattern` finds the part of the file that a user copies. `as_site` adapts it."""

    def add_shop(self):
        text = (gateways / self.file).read_text(encoding="utf-8")
        for old, new in self.edits:
            text = text.replace(old, new)
        example = re.search(self.site_pattern, text, re.DOTALL)[0]
        listen = f"{self.subnet.host(first_gateway_host + 1)}:{self.shop_port}"
        shop = example.replace(GATEWAY, listen).replace(BACKEND, f"{self.service_of('shop')}:{backend_port}", 1)
        self.edits = (*self.edits, (example, self.as_site(example, "staff") + self.as_site(shop, "shop")))


class Nginx(FromFile):
    site_pattern = "upstream backend.*"

    def as_site(self, text, name):
        users = self.directory / "users"
        users.write_text(sites.files["users"])
        login = f"auth_basic staff; auth_basic_user_file {users};" if name == "staff" else ""
        if name == "shop":
            text = re.sub("log_format starling.*", "", text)  # nginx refuses a second one
        text = text.replace("limit client_ip=", f"limit site={name} client_ip=")
        text = text.replace("starling.limit({", f'starling.limit({{ site = "{name}",')
        return text.replace("backend", name).replace("\nserver {", f"\nserver {{ {login}")


class NginxModule(Nginx, shipped.NginxModule, GatewayCase):
    row = "nginx module"
    edits = (("#starling_cost", "starling_cost"), ("principal=$remote_addr", "principal=$http_x_api_key"))


class NginxLua(Nginx, shipped.NginxLua, GatewayCase):
    row = "nginx with Lua"
    edits = (("principal = ", "path = ngx.var.uri, principal = "),)


class NginxAuthRequest(Nginx, shipped.NginxAuthRequest, GatewayCase):
    row = "nginx, `auth_request`"
    node_settings = by_attributes


class HaProxy(FromFile):
    site_pattern = r"frontend gateway.*server one [^\n]*\n"

    def as_site(self, text, name):
        text = text.replace("frontend gateway", f"frontend {name}").replace(" protected", f" {name}-service")
        if name == "shop":
            return text
        login = with_password.haproxy
        return f"{login.sections}\n" + text.replace("# Put these lines", f"{login.frontend}\n#")


class HaProxyLua(HaProxy, shipped.HaProxy, GatewayCase):
    row = "HAProxy with Lua"
    file = "haproxy/calls.cfg"

    def as_site(self, text, name):
        check = "http-request lua.starling\n"
        prefix = f"http-request set-var-fmt(txn.starling_principal) {name}:%[var(txn.starling_principal)]\n"
        return super().as_site(text.replace(check, prefix + check), name)

    def match_of(self, site):
        return {"principal": f"{site}:*"}


class HaProxySpoe(HaProxy, shipped.HaProxy, GatewayCase):
    row = "HAProxy by SPOE"
    file = "haproxy/spoe.cfg"
    edits = (("#calls ", ""),)
    more_arguments = "site=fe_name"


class Envoy(FromFile):
    site_pattern = "    - name: gateway.*?(?=  clusters:)"

    def as_site(self, text, name):
        text = re.sub(r"( +)- metadata:\n +descriptor_key: principal", self.site_action(name), text)
        if name == "staff":
            return re.sub(r"http_filters:\n( +)", rf"\g<0>- {with_password.envoy.filter}\n\1", text)
        listen = f"{self.subnet.host(first_gateway_host + 1)}, port_value: {self.shop_port}"
        text = text.replace("name: gateway", "name: shop").replace("cluster: app", "cluster: shop")
        return text.replace("127.0.0.1, port_value: 8000", listen)

    @staticmethod
    def site_action(name):
        return rf"\1- generic_key: {{descriptor_key: site, descriptor_value: {name}}}\n\g<0>"

    def add_shop(self):
        super().add_shop()
        app = re.search("(?s)    - name: app\n.*?\n\n", (gateways / self.file).read_text(encoding="utf-8"))[0]
        shop = app.replace(": app", ": shop").replace("127.0.0.1", self.service_of("shop"))
        self.edits = (*self.edits, (app, app + shop))


class EnvoyRateLimit(Envoy, shipped.Envoy, GatewayCase):
    row = "Envoy's rate limit filter"
    file = "envoy/token-budget.yaml"
    edits = (("domain: ai", "domain: default"), ("/etc/envoy", f"{gateways}/envoy"))


class EnvoyExtAuthz(Envoy, shipped.Envoy, GatewayCase):
    row = "Envoy, `ext_authz`"
    file = "envoy/ext_authz.yaml"
    node_port = HTTP_PORT
    node_settings = by_attributes


class Caddy(FromFile, shipped.Caddy, GatewayCase):
    row = "Caddy"
    node_settings = by_attributes
    site_pattern = "http://:8000.*"

    def as_site(self, text, name):
        if name == "shop":
            return text.replace(":8000", f":{self.shop_port}")
        return text.replace("{\n", f"{{\n{with_password.caddy.before}\n", 1)


class Traefik(Points, shipped.Traefik, GatewayCase):
    row = "Traefik"
    node_settings = by_attributes
    shop_port, without_node = gateway_port, 500

    def add_shop(self):
        router = "shop: {rule: Host(`shop`), priority: 99, middlewares: [starling], service: shop}"
        service = f"shop: {{loadBalancer: {{servers: [{{url: 'http://{self.service_of('shop')}:{backend_port}'}}]}}}}"
        login = f"login: {{basicAuth: {{users: ['ann:{sites.password_by_bcrypt}']}}}}"
        added = {"routers": router, "services": service, "middlewares": login}
        self.edits = {"[starling]": "[login, starling]"}
        self.edits |= {f"\n  {part}:\n": f"\n  {part}:\n    {line}\n" for part, line in added.items()}


class Kong(Points):
    key_header, login = "apikey", MappingProxyType({"apikey": callers[0]})
    shop_port = gateway_port

    def add_shop(self):
        """The configuration always has it."""

    def match_of(self, site):
        return {"service": site}

    def service(self, name, route, *plugins):
        url = f"http://{self.service_of(name)}:{backend_port}"
        routes = [{"name": name, "paths": ["/"], "strip_path": False, **route}]
        return {"name": name, "url": url, "routes": routes, "plugins": [*plugins, self.plugin(name)]}

    def instance(self, node, number):
        self.backend()
        self.node_address = node.address
        declared = {
            "services": [self.service("staff", {}, test_kong.login), self.service("shop", {"hosts": ["shop"]})],
            "consumers": [consumer(name, username=name) for name in (*callers, *flooders)],
        }
        folder = shutil.copytree(gateways / "kong", self.directory / f"kong-{number}")
        addresses = self.subnet.host(first_gateway_host + number), f"{node.address}:{HTTP_PORT}"
        kind = RealKong if real_kong else StandInKong
        kong = kind(self, folder, *addresses, declared, workers=2)
        return kong.pid, kong.log


with_any_kong = test_kong.with_kong if real_kong else test_kong.with_nginx


@with_any_kong
class KongPlugin(Kong, GatewayCase):
    row = "Kong's plugin"

    def plugin(self, _):
        return {"name": "starling", "config": {"rules": True, **({"timeout": 10000} if self.is_patient else {})}}


@with_any_kong
class KongPostFunction(Kong, GatewayCase):
    row = "Kong's `post-function`"

    def options(self):
        return f'address = "{self.node_address}", port = {HTTP_PORT},' + " timeout_ms = 10000," * self.is_patient

    def plugin(self, name):
        plugin = test_kong.PostFunction.by_rules(self)
        plugin["config"]["access"][0] = plugin["config"]["access"][0].replace("ask({", f'ask({{ service = "{name}",')
        return plugin


@unittest.skipUnless(test_applications.python, f"expected FastAPI, found none; {test_applications.advice}")
class FastApi(Application, GatewayCase):
    language = "python"


class Express(Application, GatewayCase):
    language = "js"


class Go(Application, GatewayCase):
    language = "go"


class Table(unittest.TestCase):
    def test_each_way_is_run_or_says_that_it_is_not(self):
        ways = {each.row for each in globals().values() if isinstance(each, type) and issubclass(each, Points)}
        self.assertEqual(ways - {None}, {row for row in table if not row.endswith(untested)})


if __name__ == "__main__":
    main()
