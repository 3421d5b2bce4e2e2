"""A site as docs/website.md sets it up: an application, three nodes and two gateways."""

import itertools
import re
import time

from gateways import GatewayCase, gateways, wait_until
from gateways.case import backend_host

from .page import attempts_max, page, row_of, shipped_path_line, without_rule
from .proxies import Proxies, trusted_hops

login_window_s = 600
office_host = 9


class SiteCase(GatewayCase):
    application_class = None
    gateway_names = ()

    def install(self, front, **settings):
        """Steps 1 and 2."""
        self.application = self.application_class(self, self.subnet.host(backend_host))
        shipped = re.search(r"sudo cp /usr/share/starling/scripts/gateways/(\S+)", page)[1]
        self.text = (gateways / shipped).read_text(encoding="utf-8")
        self.edit("192.0.2.0/24", self.client_address(office_host))
        self.write_login_rule()
        config = self.edit("trusted-hops: 1", trusted_hops(front))
        self.nodes = self.cluster(
            3, config=config, max_counters="10000", spoe_port="8082", strict_wait="2s", **settings
        )
        proxies = Proxies(self, front, self.site_edits())
        self.sites = [proxies.start(name, node) for name, node in zip(self.gateway_names, self.nodes, strict=False)]
        self.addresses = [site.public for site in self.sites]
        self.sources = map(self.client_address, itertools.count(office_host + 1))

    def row(self):
        return row_of(self.application.row_name)

    def write_login_rule(self):
        row = self.row()
        self.edit(shipped_path_line, row.path_line)
        self.edit(f"requests: {attempts_max},", f"requests: {row.attempts_max},")
        if row.deleted_rule:
            self.text = without_rule(self.text, row.deleted_rule)

    def site_edits(self):
        """What this site changes in the gateways' files after step 2: {file name: {old: new}}."""
        return {}

    def edit(self, old, new):
        self.assertIn(old, self.text)
        self.text = self.text.replace(old, new)
        return self.rules(self.text)

    def reload(self, old, new):
        digests = [node.status()["rules_digest"] for node in self.nodes]
        self.edit(old, new)
        for node, digest in zip(self.nodes, digests, strict=True):
            wait_until("the edited rules", lambda node=node, digest=digest: node.status()["rules_digest"] != digest)

    def enforce(self):
        self.reload("learning: true", "")

    def within_one_window(self, check):
        """Each call of `check` comes from a new address, so it can be repeated if the login's window has ended."""
        window = time.time() // login_window_s
        try:
            check()
        except AssertionError:
            if time.time() // login_window_s == window:
                raise
            check()
