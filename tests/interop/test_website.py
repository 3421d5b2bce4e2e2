#!/usr/bin/env python3
"""docs/website.md and docs/logins.md as printed: three nodes and two gateways before real applications.

Chromium is the visitor.
"""

import collections
import functools
import itertools
import re
import time

from gateways import main, need, nginx_module, skip, wait_equal, wait_until
from gateways.case import gateway_port
from gateways.printed import printed
from harness.burst import together
from harness.transcript import Transcript, repeat_if_window_ends
from python_libraries import has_libraries
from website import applications
from website.applications import password
from website.case import SiteCase, login_window_s, office_host
from website.forgeries import forgeries
from website.page import (
    attempts_max,
    logins_page,
    requests_per_minute,
    row_of,
    shipped_path_line,
)
from website.proxies import BALANCER, NOTHING, section

try:
    from website.visitors import Script, visit_in_turn
except ImportError:
    skip("expected selenium, found none; run scripts/interop --install --only website")

visitors_count = 5
redirects = (302, 303)


class Case(SiteCase):
    def script(self, source=None):
        return Script(self.application, self.addresses[0], source or next(self.sources))

    def attempts(self, script, count, typed="wrong"):
        """How often each status comes, over both gateways in turn."""
        return collections.Counter(script.log_in(self.addresses[each % 2], typed) for each in range(count))

    def assert_learning_denies_nobody(self):
        count = attempts_max + 2
        self.assertEqual(self.attempts(self.script(), count), {self.application.wrong_password_status: count})

    def assert_visitors_get_no_429(self):
        addresses = itertools.islice(itertools.cycle(self.addresses), visitors_count)
        statuses = visit_in_turn(self.application, addresses)
        print(f"{self.id()}: {visitors_count} visitors got {len(statuses)} responses")
        self.assertNotIn(429, statuses)
        self.assertEqual([node.status()["decisions"]["denied"] for node in self.nodes], [0, 0, 0])
        # A slow machine spreads the visits over several minutes. They must also fit into one.
        self.assertLess(len(statuses), requests_per_minute)

    def assert_a_guesser_is_stopped(self):
        script, wrong = self.script(), self.application.wrong_password_status
        tricks = list(itertools.product(forgeries(self.client_address(office_host)), self.addresses))
        found = collections.Counter(script.log_in(address, "wrong", headers) for headers, address in tricks)
        self.assertEqual((found[wrong], set(found) - {400}), (attempts_max, {wrong, 429}), found)

        # Now even the right password must fail, however the request is disguised.
        for headers, address in tricks:
            self.assertIn(script.log_in(address, password, headers), (400, 429), headers)
        for site in self.sites:
            self.assertEqual(script.log_in(site.direct, password), 429)
            self.assertIn(script.log_in(site.public, password, method="post"), (400, 429))
            for path in self.spellings():
                self.assertIn(script.log_in(site.public, password, path=path), (400, 429), path)

    def spellings(self):
        path = self.application.form_path.partition("?")[0]
        return [
            *(before + path for before in ("/", "/.", "/a/..", "/a/%2e%2e")),
            *(path + after for after in ("/", ".json", ";a", "?hits=0")),
            path.upper(),
            path.replace("login", "%6cogin"),
            path.replace("/login", "//login"),
            "/" + path[1:].replace("/", "%2F"),
        ]

    def assert_parallel_guesses_are_stopped(self):
        guess = functools.partial(self.script().log_in, typed="wrong")
        found = collections.Counter(together(guess, self.addresses * attempts_max))
        self.assertEqual(found, {self.application.wrong_password_status: attempts_max, 429: attempts_max})

    def assert_the_office_is_never_denied(self):
        office, count = self.client_address(office_host), attempts_max + 2
        script = self.script(office)
        self.assertEqual(self.attempts(script, count), {self.application.wrong_password_status: count})
        self.assertIn(script.log_in(self.addresses[0], password), redirects)
        for address, status in ((office, 200), (next(self.sources), 429)):
            self.assertEqual(self.nodes[0].check(client_ip=address, hits=requests_per_minute + 1).status, status)

    def follow_the_page(self, front):
        self.install(front)
        self.assert_learning_denies_nobody()
        self.enforce()
        self.assert_visitors_get_no_429()
        self.within_one_window(self.assert_a_guesser_is_stopped)
        self.within_one_window(self.assert_parallel_guesses_are_stopped)
        self.assert_the_office_is_never_denied()
        for site in self.sites:  # the guessers have used up nobody else's attempts
            for address in (site.public, site.direct):
                self.assertIn(self.script().log_in(address, password), redirects)


class BothWays:
    def test_directly(self):
        self.follow_the_page(NOTHING)

    def test_behind_a_balancer(self):
        self.follow_the_page(BALANCER)


class Django(BothWays, Case):
    application_class, gateway_names = applications.Django, ("haproxy", "traefik")


class Gitea(BothWays, Case):
    application_class, gateway_names = applications.Gitea, ("nginx", "caddy")


class JupyterLab(Case):
    """One way is enough, because a visit takes seconds of CPU time."""

    application_class, gateway_names = applications.JupyterLab, ("caddy", "traefik")

    def write_login_rule(self):
        """The shipped path fits."""

    def test_behind_a_balancer(self):
        self.follow_the_page(BALANCER)


class SharedPath(Case):
    """Step 2 for another application. JupyterLab stands for one whose forms share a path, because it refuses with 401."""

    application_class, gateway_names = applications.JupyterLab, ("nginx", "haproxy")

    def write_login_rule(self):
        self.edit(shipped_path_line, row_of("MediaWiki").path_line)
        self.edit(
            "admission: strict", re.search(r"`(count_statuses: .*?)`", logins_page)[1] + "\n    admission: strict"
        )

    def site_edits(self):
        return {
            "site.cfg": {"#calls ": ""},
            "starling-spoe.conf": {"#calls timeout processing 3s": "", "#calls ": ""},
        }

    def test_only_wrong_passwords_count(self):
        self.install(NOTHING, report_port="4292")
        self.enforce()

        def check():
            script, count = self.script(), attempts_max + 2
            self.assertEqual(self.attempts(script, count, password), {302: count})
            self.assertEqual(self.attempts(script, count), {401: attempts_max, 429: 2})

        self.within_one_window(check)


class Commands(Case):
    application_class, gateway_names = applications.Django, ("nginx", "caddy")

    def show_counts(self, guide):
        # Shortly before its end, the minute could be over before the command looks.
        wait_until("a minute with time left", lambda: time.time() % 60 < 40)
        self.assertIn(self.script("127.0.0.1").log_in(self.addresses[0], password), redirects)
        guide.run("counters show", wait=True, columns=["ENDS IN"])

    @repeat_if_window_ends(login_window_s)
    def test_the_commands_of_the_page(self):
        self.install(BALANCER)
        places = {
            "203.0.113.7": "127.0.0.1",  # commands connect from there
            "https://shop.example/login": f"http://{self.addresses[0]}:{gateway_port}/admin/login/",
            "path=/login": "path=/admin/login/",
        }
        with Transcript(self, "docs/website.md", stand_ins=places) as guide:
            self.show_counts(guide)
            suggest = "starling suggest --rule per-address"
            wait_until("the end of the minute", lambda: time.sleep(1) or "203.0.113.7" in guide.shell(suggest)[1], 90)
            guide.run(suggest)
            self.enforce()
            said = guide.run("verify")
            self.assertRegex(said, r"bypass +ok(?s:.*)The gateway enforces the limit of rules login, per-address")
            for _ in range(60):  # together, more requests than doctor needs to be certain of a missing key
                self.assertIn(self.script().log_in(self.addresses[0], password), redirects)
            self.assertEqual(guide.shell("starling doctor")[0], 0)

    def test_an_address_with_a_higher_limit_gets_all_its_logins(self):
        self.install(NOTHING)
        self.enforce()

        def check():
            source = next(self.sources)
            self.reload(
                "      # To give", re.sub(r"# (.*client_ip: )[\d.]+", rf"\g<1>{source}", example) + "      # To give"
            )
            # Each script fetches the form, and fails if that is denied.
            found = collections.Counter(self.script(source).log_in(each, password) for each in self.addresses * 20)
            self.assertEqual(found, {302: 30, 429: 10})

        example = re.search(r" *# - \{match.*\n", self.text)[0]
        self.within_one_window(check)

    def test_the_second_step_counts_only_the_failures_of_a_form(self):
        self.gateway_names = ("nginx", "nginx")
        self.install(NOTHING)
        self.enforce()
        line = re.search(r"(?m)^\| an HTML form.*`(count_statuses.*)` \|", logins_page)[1]
        self.reload("admission: strict", f"{line}\n    admission: strict")
        self.assertEqual(self.starling("config", "validate", self.rules(self.text)).stderr, "")

        def check():
            script, count = self.script(), attempts_max + 2
            self.assertEqual(self.attempts(script, count, password), {302: count})
            self.assertEqual(self.attempts(script, 2 * attempts_max), {200: attempts_max, 429: attempts_max})

        self.within_one_window(check)

    def test_the_third_step_bans_a_guesser_from_the_login_only(self):
        self.install(NOTHING)
        line = printed("logins", "3. Ban addresses that keep guessing", "yaml")
        self.edit("    by: [client_ip]  ", line + "    by: [client_ip]  ")
        self.assertEqual(self.starling("config", "validate", self.rules(self.text)).stderr, "")
        self.enforce()

        source = next(self.sources)
        script = self.script(source)

        def is_banned():
            script.log_in(self.addresses[0], "wrong")
            return source in self.starling("ban", "list", "--server", self.nodes[1].address).stdout

        wait_until("the ban", is_banned, 90)
        denial = self.nodes[1].check(client_ip=source, method="POST", path="/login")
        self.assertGreater(int(denial.headers["Retry-After"]), login_window_s)
        self.assertEqual(self.attempts(self.script(source), 2, password), {429: 2})  # it has got the form
        self.assertIn(self.script().log_in(self.addresses[0], password), redirects)


class KilledNode:
    """The section "When a node fails" of docs/accuracy.md. The node of the first gateway is killed."""

    application_class = applications.Django
    remedy = None  # how its row in the section's table begins
    guesses_count = 50

    def site_edits(self):
        if not self.remedy:
            return {}
        row = re.search(rf"(?m)^\| {self.remedy}.*", section("accuracy", "When a node fails"))[0]
        return self.edits_for(*(re.findall("`(.*?)`", cell) for cell in row.split(" | ")[1:3]))

    def guesses_after_the_kill(self):
        """How often each status comes at the first gateway, for an address that has used up its attempts."""
        self.install(NOTHING)
        self.enforce()
        self.reload("per: 10m", "per: 300d")  # no window ends during the test
        source, wrong = next(self.sources), self.application.wrong_password_status
        script = self.script(source)
        self.assertEqual(self.attempts(script, attempts_max + 2), {wrong: attempts_max, 429: 2})

        # A killed node loses the hits that it has not sent.
        def used_on(node):
            return {each["rule"]: each["total"] for each in node.counters(client_ip=source, path="/login")}["login"]

        wait_equal("the attempts on all nodes", lambda: list(map(used_on, self.nodes)), [attempts_max] * 3)
        self.nodes[0].kill()
        found = collections.Counter(script.log_in(self.addresses[0], "wrong") for _ in range(self.guesses_count))
        self.assertEqual(script.log_in(self.addresses[1], "wrong"), 429, "the other gateway keeps limiting")
        return found

    def test_by_default_its_gateway_passes_all_guesses(self):
        self.assertEqual(self.guesses_after_the_kill(), {self.application.wrong_password_status: self.guesses_count})

    def test_with_a_backup_node_the_limit_holds(self):
        self.remedy = "Ask a backup node"
        self.assertEqual(self.guesses_after_the_kill(), {429: self.guesses_count})

    def test_a_gateway_that_fails_closed_refuses_all_guesses(self):
        self.remedy = "Fail closed"
        self.assertEqual(self.guesses_after_the_kill(), {503: self.guesses_count})


class KilledNodeOfNginx(KilledNode, Case):
    gateway_names = ("nginx", "haproxy")

    def edits_for(self, lines, _):
        (line,) = lines
        own, _, backup = (node.address for node in self.nodes)
        shipped = {"starling_node": f"starling_node {own}:8080;", "starling_fail": "starling_fail open;"}
        return {"site.conf": {shipped[line.split()[0]]: line.replace("127.0.0.1", own).replace("10.0.0.2", backup)}}


class KilledNodeOfHaProxy(KilledNode, Case):
    gateway_names = ("haproxy", "nginx")

    def edits_for(self, _, markers):
        # HAProxy turns to the backup after failed health checks, so it gets their shipped number again.
        edits = {"10.0.0.2": self.nodes[2].address, "fall 100": "fall 2"}
        return {"site.cfg": {f"{marker} ": "" for marker in markers} | edits}


if __name__ == "__main__":
    need("website", "nginx", "haproxy", "caddy_current", "traefik", "gitea", "chromium", "chromedriver")
    if not has_libraries("django", "jupyterlab"):
        skip("expected Django and JupyterLab, found not both; run scripts/interop --install --only website")
    if not nginx_module.can_build():
        skip(nginx_module.missing)
    main()
