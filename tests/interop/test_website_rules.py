#!/usr/bin/env python3
"""The website's rules with those of docs/crawlers.md and docs/basic-auth.md, after the edits that the pages advise.

These tests ask a node directly. test_website.py, test_crawlers.py and test_basic_auth.py have the gateways.
"""

import collections
import re
import urllib.parse

from gateways import gateways
from gateways.printed import printed
from harness import HTTP_PORT, ClusterCase, long_window, main, request
from website.page import attempts_max, page, row_of, without_rule

shipped = (gateways / "website-rules.yaml").read_text(encoding="utf-8")
enforced = shipped.replace("learning: true", "")
crawlers = printed("crawlers", "1. Add the rules", "yaml").replace("learning: true", "")
basic_auth = printed("basic-auth", "2. Add the rules", "yaml")
raised_address, raised_amount = re.search(r"# - \{match: \{client_ip: (.*?)\}.*requests: (\d+)", shipped).groups()
raised_amount = int(raised_amount)


class Case(ClusterCase):
    def start(self, text):
        """No window ends during a test."""
        self.window = long_window()[0]
        config = self.rules(re.sub(r"per: 10?m\b", f"per: {self.window}", text))
        done = self.starling("config", "validate", "--strict", config)
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.asked = self.node(1, config=config, max_counters="10000").wait_ready()

    def override(self, rule, amount, *caller):
        words = ("--rule", rule, *caller, "--limit", f"{amount}/{self.window}", "--server", self.asked.address)
        done = self.starling("override", "set", *words)
        self.assertEqual(done.returncode, 0, done.stderr)

    def check(self, address, method="GET", path="/login", **keys):
        headers = {"X-Forwarded-For": address, "X-Forwarded-Method": method, "X-Forwarded-Uri": path}
        return request(self.asked.address, HTTP_PORT, "/v1/check?" + urllib.parse.urlencode(keys), headers=headers)

    def passing(self, count, address, *arguments, **keys):
        """`{}` in the address stands for the number of the request."""
        return sum(self.check(address.format(each), *arguments, **keys).status == 200 for each in range(count))


class Logins(Case):
    def assert_only_attempts_count(self, address, amount):
        found = collections.Counter()
        for number in range(amount + 10):
            for method in ("GET", "HEAD", "OPTIONS", "POST"):
                found[method] += self.check(address, method, ("/login", "/LOGIN/")[number % 2]).status == 200
        self.assertEqual(found, {"GET": amount + 10, "HEAD": amount + 10, "OPTIONS": amount + 10, "POST": amount})

    def test_the_form_stays_free_under_the_override_in_the_file(self):
        self.start(enforced.replace("# - {match", "- {match"))
        self.assert_only_attempts_count(raised_address, raised_amount)
        self.assert_only_attempts_count("203.0.113.7", attempts_max)

    def test_the_form_stays_free_under_runtime_overrides(self):
        self.start(enforced)
        for caller, address in (("203.0.113.7", "203.0.113.7"), ("198.18.0.0/24", "198.18.0.7")):
            self.override("login", 30, f"client_ip={caller}")
            self.assert_only_attempts_count(address, 30)
        self.override("login-network", 5, "client_ip=2001:db8:5::/56")
        self.assert_only_attempts_count("2001:db8:5::1", 5)
        self.override("login", 25)
        self.assert_only_attempts_count("203.0.113.8", 25)

    def test_the_usual_logins_count_and_pages_about_logins_do_not(self):
        self.start(enforced)
        logins = ("/login.json", "/index.php/login", "/de/login", "/accounts/login/")
        others = ("/acme/login-service/issues", "/wiki/Login_page", "/account/login-history")
        found = [
            self.passing(30, f"203.0.113.{host}", "POST", path) for host, path in enumerate(logins + others, start=1)
        ]
        self.assertEqual(found, [attempts_max] * len(logins) + [30] * len(others))

    def test_learning_mode_counts_attempts_but_no_form(self):
        self.start(shipped)
        self.assertEqual([self.passing(30, "203.0.113.7", method) for method in ("GET", "POST")], [30, 30])
        counters = self.asked.counters(client_ip="203.0.113.7", method="POST", path="/login")
        self.assertEqual({each["rule"]: each["total"] for each in counters}, {"per-address": 60, "login": 30})

    def test_without_the_rule_for_the_form_a_get_is_an_attempt(self):
        self.start(without_rule(enforced, row_of("Tomcat").deleted_rule))
        self.assertEqual(self.passing(30, "203.0.113.7"), attempts_max)
        self.assertEqual(self.passing(120, "2001:db8:5:{:x}::1"), 100)

    def test_a_site_without_login_rules_takes_the_rules_of_the_other_pages(self):
        self.assertIn("delete the three login rules", row_of("DokuWiki").text)
        text = enforced
        for name in ("login", "login-network", "login-form"):
            text = without_rule(text, name)
        self.start(text + basic_auth + crawlers)
        self.assertEqual(self.passing(30, "203.0.113.7", "POST"), 30)

    def test_a_rollback_removes_the_rules_with_by_network_and_their_names(self):
        text = enforced + basic_auth + crawlers
        for name in ("login-network", "basic-auth-network", "per-network"):
            text = re.sub(rf"{name}, |, {name}", "", without_rule(text, name))
        self.assertNotIn("by_network", text)
        self.start(text)
        self.assert_only_attempts_count("203.0.113.7", attempts_max)

    def test_the_clients_of_a_nat64_share_one_limit(self):
        self.assertIn("NAT64", page)
        self.start(enforced)
        self.assertEqual(self.passing(30, "64:ff9b::203.0.{}.7", "POST"), attempts_max)


class Crawlers(Case):
    def test_robots_and_challenges_stay_open_under_runtime_overrides(self):
        self.start(enforced + crawlers)
        for rule, address, agent in (
            ("per-network", "203.0.113.7", "Firefox"),
            ("named-crawlers", "198.18.0.7", "GPTBot"),
        ):
            self.override(rule, 5, f"client_ip={address.removesuffix('7')}0/24")
            paths = ("/robots.txt", "/", "/robots.txt", "/.well-known/acme-challenge/token")
            self.assertEqual([self.passing(9, address, path=each, agent=agent) for each in paths], [9, 5, 9, 9])

    def test_one_address_cannot_spend_the_costly_paths(self):
        self.start(enforced + crawlers)
        self.assertEqual(sum(self.passing(160, "203.0.113.7", path=each) for each in ("/search", "/Export/1")), 60)
        self.assertEqual(self.passing(250, "198.18.{}.7", path="/search"), 240)


if __name__ == "__main__":
    main()
