#!/usr/bin/env python3
"""The table of applications in docs/website.md, and sites that rewrite their login, before the real applications.

test_website.py runs the rows of Django and Gitea.
"""

import collections
import fnmatch
import functools
import itertools
import types
import unittest

from gateways import main, need, nginx_module, skip
from gateways.case import gateway_port
from website import applications, php_applications, unpacked
from website.applications import password, user
from website.case import SiteCase
from website.page import Row, row_of, rows
from website.proxies import NOTHING
from website.tomcat import Tomcat

try:
    from website import editors
    from website.entrances import ACCEPTED, REFUSED, ActionApi, Form, XmlRpc
except ImportError:
    skip("expected selenium, found none; run scripts/interop --install --only website-rows")

saves_count = 30
further_guesses_count = 4
to_index = {"nginx": "location / { rewrite ^ /index.php last; }", "caddy": "try_files {path} /index.php"}


class Case(SiteCase):
    entrances = ()

    def start(self):
        self.install(NOTHING)
        self.enforce()

    def open(self, entrance, source):
        return entrance.open(self.application, self.addresses[0], source)

    def guess(self, entrances, source, count):
        """How often each outcome comes, over both gateways in turn. Each guess has a new name, or Tomcat locks it."""
        ways = itertools.cycle(itertools.product([self.open(each, source) for each in entrances], self.addresses))
        return collections.Counter(
            attempt(address, f"name{number}", "wrong")
            for number, (attempt, address) in zip(range(count), ways, strict=False)
        )

    def guessers(self):
        """The entrances that each of them uses."""
        return [[each] for each in self.entrances]

    def assert_guesses_stop_at(self, entrances):
        source, amount = next(self.sources), self.row().attempts_max
        others = [self.open(each, source) for each in self.entrances]
        found = self.guess(entrances, source, amount + further_guesses_count)
        self.assertEqual(found, {REFUSED: amount, 429: further_guesses_count}, entrances)
        outcomes = {attempt(address, user, password) for attempt in others for address in self.addresses}
        self.assertEqual(outcomes, {429}, f"the right password, after guesses at {entrances}")

    def assert_all_entrances_are_limited(self):
        paths = [each.path.partition("?")[0] for each in self.entrances]
        for pattern in self.row().patterns:
            self.assertTrue(fnmatch.filter(paths, pattern), f"no entrance tries {pattern}")
        for entrances in self.guessers():
            self.within_one_window(functools.partial(self.assert_guesses_stop_at, entrances))
        # Each is a real entrance, and others can still use it.
        for entrance, address in itertools.product(self.entrances, self.addresses):
            self.assertEqual(self.open(entrance, next(self.sources))(address, user, password), ACCEPTED, entrance)

    def assert_an_editor_gets_no_429(self, save):
        statuses = editors.edit(self.application, self.addresses[0], save, saves_count)
        counters = self.nodes[0].get("/v1/counters?client_ip=127.0.0.1&path=/wp-login.php").json()["counters"]
        attempts = sum(each["total"] for each in counters if each["rule"] == "login")
        print(f"{self.id()}: {saves_count} saves got {len(statuses)} responses, and counted as {attempts} attempts")
        self.assertNotIn(429, statuses)
        self.assertEqual([node.status()["decisions"]["denied"] for node in self.nodes], [0, 0, 0])


class WordPress(Case):
    application_class, gateway_names = php_applications.WordPress, ("nginx", "traefik")
    entrances = (
        Form("/wp-login.php"),
        Form("/x/wp-login.php"),
        XmlRpc("/xmlrpc.php"),
        XmlRpc("/x/xmlrpc.php"),
    )

    def test_an_editor_works_and_guessers_stop(self):
        self.start()
        self.assert_an_editor_gets_no_429(editors.save_in_wordpress)
        self.assert_all_entrances_are_limited()


class MediaWiki(Case):
    application_class, gateway_names = php_applications.MediaWiki, ("haproxy", "caddy")
    entrances = (Form("/?title=Special:UserLogin"), ActionApi("/api.php"))

    def guessers(self):
        """One is enough, because the row prints one path and a large amount."""
        return [self.entrances]

    def test_an_editor_works_and_guessers_stop(self):
        self.start()
        self.assert_an_editor_gets_no_429(editors.save_in_mediawiki)
        self.assert_all_entrances_are_limited()


class TomcatsForm(Case):
    application_class, gateway_names = Tomcat, ("nginx", "haproxy")
    entrances = (
        Form("/shop/account/j_security_check"),
        Form("/shop/j_security_check"),
        Form("/shop/other;a=b/j_security_check;c=d"),
    )

    def test_guessers_stop_in_every_folder_and_with_every_method(self):
        self.start()
        self.assert_all_entrances_are_limited()

        def check():
            """The newest Tomcats respond with 400, and others check the password."""
            found = self.guess([Form("/shop/j_security_check", "GET")], next(self.sources), self.row().attempts_max + 1)
            self.assertEqual(found[429], 1, found)

        self.within_one_window(check)


class Symfony(Case):
    application_class, gateway_names = php_applications.Symfony, ("caddy", "haproxy")
    entrances = (Form("/login"), Form("/index.php/login"), Form("/index.php/%6cogin"))

    def test_guessers_stop(self):
        self.start()
        self.assert_all_entrances_are_limited()


class Translated(Symfony):
    gateway_names = ("nginx", "traefik")
    entrances = (Form("/login"), Form("/de/login"), Form("/de/anmelden"), Form("/index.php/de/anmelden"))

    def row(self):
        return row_of("Translated")


class Rewrites(Case):
    """nginx and Caddy run PHP themselves, so their own rewrites come between the client and the check."""

    application_class, gateway_names = php_applications.Symfony, ("nginx", "caddy")
    entrances = (Form("/login"),)
    path_line = 'path: "/login*"'
    edits = types.MappingProxyType({"site.conf": {}, "Caddyfile": {}})

    def row(self):
        return Row(f"`{self.path_line}`")

    def start_with(self, nginx, caddy):
        self.routing = {"nginx": nginx, "caddy": caddy}
        self.start()

    def site_edits(self):
        site = self.application
        php = f"root * {site.document_root}\n{self.routing['caddy']}\nphp_fastcgi unix/{site.php_socket}\n#"
        return {
            "site.conf": {"location / {": site.nginx_lines(self.routing["nginx"]) + "location /unused {"}
            | self.edits["site.conf"],
            "Caddyfile": {f"reverse_proxy {site.address}": php} | self.edits["Caddyfile"],
        }

    def test_try_files_in_nginx_and_php_fastcgi_in_caddy_need_nothing(self):
        self.start_with(self.application_class.routing, "")
        self.assert_all_entrances_are_limited()

    def test_a_path_that_is_rewritten_to_the_login_is_counted_under_its_own_name(self):
        self.entrances, self.path_line = (Form("/de/login"), Form("/login")), 'path: ["/login*", "/*/login"]'
        self.start_with("rewrite ^/de(/.*) $1;" + self.application_class.routing, "rewrite /de/login /login")
        self.assert_all_entrances_are_limited()

    def test_the_row_of_wordpress_counts_the_sites_of_a_multisite(self):
        self.application_class = php_applications.WordPress
        self.entrances, self.path_line = WordPress.entrances, row_of("WordPress").path_line
        self.start_with(
            self.application_class.routing, "rewrite /x/wp-login.php /wp-login.php\nrewrite /x/xmlrpc.php /xmlrpc.php"
        )
        self.assert_all_entrances_are_limited()

    def test_a_login_that_is_rewritten_away_is_counted(self):
        self.start_with(**to_index)
        self.assert_all_entrances_are_limited()

    def test_verify_names_the_path_if_a_gateway_sends_the_rewritten_one(self):
        self.edits = {
            "site.conf": {"path=$starling_path": "path=$uri"},
            "Caddyfile": {"header_up X-Forwarded-Uri {http.request.orig_uri}": ""},
        }
        self.start_with(**to_index)
        for node, address in zip(self.nodes, self.addresses, strict=False):
            url, keys = f"http://{address}:{gateway_port}/login", ("client_ip=127.0.0.1", "method=POST", "path=/login")
            done = self.starling("verify", url, "-X", "POST", *keys, "--server", node.address)
            self.assertEqual(done.returncode, 3, done)
            self.assertRegex(done.stdout, r"another (value|one) for (method or )?path\. If it rewrites the path")


class Table(unittest.TestCase):
    def test_each_row_is_run_or_says_that_it_is_not(self):
        classes = (*php_applications.PhpApplication.__subclasses__(), Tomcat, applications.Django, applications.Gitea)
        tested = ("Translated", *(each.row_name for each in classes))
        for name in rows():
            self.assertNotEqual(name.startswith(tested), "no test runs this row" in name, name)


if __name__ == "__main__":
    need("website-rows", "nginx", "haproxy", "caddy_current", "traefik", "java", "chromium", "chromedriver")
    if not unpacked.root.is_dir():
        skip(unpacked.missing)
    if not nginx_module.can_build():
        skip(nginx_module.missing)
    main()
