#!/usr/bin/env python3
"""docs/basic-auth.md as printed, with nginx and HAProxy: honest clients notice nothing, and guessers stop."""

import collections
import concurrent.futures
import itertools
import os
import re
import subprocess

from gateways import Client, main, need, nginx_module, skip, wait_until
from gateways.case import gateway_port
from gateways.printed import printed
from harness import patience
from python_libraries import has_libraries
from website import applications
from website.applications import password, user
from website.case import SiteCase, office_host
from website.private_files import PrivateFiles, basic, files_count
from website.proxies import (
    BALANCER,
    NOTHING,
    balancer_host,
    blocks,
    connecting,
    section,
)

rules = printed("basic-auth", "2. Add the rules", "yaml")
amount, network_amount = map(int, re.findall(r"requests: (\d+)", rules))
sending = "3. Send the key"
polls_count = 30
probed_paths = re.findall(r"https://git.example(\S+)", section("basic-auth", "1. Check the application"))


class Case(SiteCase):
    gateway_names = ("nginx", "haproxy")
    front = NOTHING

    def setUp(self):
        super().setUp()
        self.install(self.front, report_port="4292")
        self.enforce()

    def write_login_rule(self):
        self.text += rules.replace("    when_full:", "    overrides: [*office]\n    when_full:")

    def site_edits(self):
        nginx_map, directive = blocks("basic-auth", sending, "nginx")
        arguments, haproxy_lines = blocks("basic-auth", sending, "haproxy")
        return {
            "site.conf": {
                "upstream backend": nginx_map + "upstream backend",
                printed("website", connecting, "nginx").splitlines()[0]: directive.strip(),
                "# These five": f"listen {self.subnet.host(100)}:8002 http2;\n#",
            },
            "site.cfg": {"#calls ": "", "filter spoe": haproxy_lines + "filter spoe"},
            "starling-spoe.conf": {
                "#calls timeout processing 3s": "",
                "#calls ": "",
                "spoe-group check": arguments + "spoe-group check",
            },
        }

    def status(self, gateway, source, path, authorization=None):
        with Client(self.addresses[gateway % 2], gateway_port, source) as client:
            return client.send("GET", path, None, {"Authorization": authorization} if authorization else {}).status

    def failures(self, node, source, rule="basic-auth"):
        view = node.get(f"/v1/counters?auth=basic&client_ip={source}").json()
        return next(each["used"] for each in view["limits"] if each["rule"] == rule)

    def wait_for_failures(self, source, count, rule="basic-auth"):
        wait_until(
            f"{count} failures", lambda: all(self.failures(each, source, rule) == count for each in self.nodes), 30
        )

    def assert_nothing_was_denied(self):
        self.assertEqual([node.status()["decisions"]["denied"] for node in self.nodes], [0, 0, 0])


class Gitea(Case):
    application_class = applications.Gitea
    api = "/api/v1/user"

    def git(self, *arguments):
        environment = os.environ | {"HOME": str(self.directory), "no_proxy": "*", "GIT_TERMINAL_PROMPT": "0"}
        command = ["git", "-c", "user.name=Ann", "-c", "user.email=ann@shop.example", *arguments]
        done = subprocess.run(
            command, cwd=self.directory, env=environment, capture_output=True, timeout=60 * patience(), check=False
        )
        self.assertEqual(done.returncode, 0, done)

    def assert_git_works(self):
        with Client(self.addresses[0], gateway_port) as client:
            headers = {"Authorization": basic(password), "Content-Type": "application/json"}
            created = client.send("POST", f"{self.api}/repos", '{"name": "notes", "private": true}', headers)
        self.assertEqual(created.status, 201, created)
        # Each command asks without the password first, so there are more such requests than the rule's amount.
        for number in range(amount // 2 + 1):
            url = f"http://{user}:{password}@{self.addresses[number % 2]}:{gateway_port}/{user}/notes.git"
            self.git("clone", url, f"clone-{number}")
            self.git("-C", f"clone-{number}", "commit", "--allow-empty", "--message", f"Version {number}")
            self.git("-C", f"clone-{number}", "push", "origin", f"HEAD:refs/heads/version-{number}")
        self.assert_nothing_was_denied()
        self.assertEqual(self.failures(self.nodes[0], "127.0.0.1"), 0)

    def assert_serial_guesses_stop(self):
        source = next(self.sources)
        paths = (*probed_paths, f"/{user}/notes.git/info/refs?service=git-upload-pack")
        for number in range(amount):
            header = basic("wrong", ("Basic", "basic", "BASIC")[number // 2 % 3])
            self.assertEqual(self.status(number, source, paths[number % 3], header), 401)
        self.wait_for_failures(source, amount)
        for gateway in range(2):
            self.assertEqual({self.status(gateway, source, path, basic(password)) for path in paths}, {429})
            self.assertEqual(self.status(gateway, source, "/explore/repos"), 200)
            self.assertEqual(self.status(gateway, next(self.sources), self.api, basic(password)), 200)
        self.assertEqual(self.nodes[0].get("/v1/bans").json()["bans"], [])

    def test_git_works_and_guessers_stop(self):
        self.assert_git_works()
        self.within_one_window(self.assert_serial_guesses_stop)


class ManyRequests(Case):
    application_class = PrivateFiles

    def while_held(self, count, *calls):
        """Runs the calls together, and lets the service respond when `count` requests are in progress."""
        self.application.held.clear()
        self.application.release.clear()
        with concurrent.futures.ThreadPoolExecutor(len(calls)) as pool:
            running = [pool.submit(each) for each in calls]
            try:
                wait_until(f"{count} requests in progress", lambda: len(self.application.held) >= count, 30)
            finally:
                self.application.release.set()
            return [each.result() for each in running]

    def in_parallel(self, count, source, typed):
        calls = [lambda each=each: self.status(each, source, "/held/poll", basic(typed)) for each in range(count)]
        return collections.Counter(self.while_held(count, *calls))

    def test_a_page_loads_its_files_over_http2_and_long_polls_stay_open(self):
        for place in (f"{self.addresses[0]}:8002", f"{self.addresses[1]}:{gateway_port}"):
            command = ["nghttp", "-ans", "-H", f"Authorization: {basic(password)}", f"http://{place}/"]
            (table,) = self.while_held(
                3 * amount,
                lambda command=command: subprocess.check_output(command, text=True, timeout=90 * patience()),
            )
            self.assertEqual(re.findall(r" (\d+) +\d+ /held/", table), ["200"] * files_count)
        self.assertEqual(self.in_parallel(polls_count, next(self.sources), password), {200: polls_count})
        self.assert_nothing_was_denied()

    def test_other_schemes_and_the_office_are_never_denied(self):
        source, office = next(self.sources), self.client_address(office_host)
        for sender, header in ((source, None), (source, "Bearer basic"), (office, basic("wrong"))):
            self.assertEqual({self.status(each, sender, "/", header) for each in range(2 * amount)}, {401})
        self.assertEqual(self.failures(self.nodes[0], source), 0)

    def test_a_burst_of_guesses_passes_once(self):
        def check():
            source = next(self.sources)
            self.assertEqual(self.in_parallel(2 * amount, source, "wrong"), {401: 2 * amount})
            self.wait_for_failures(source, 2 * amount)
            self.assertEqual({self.status(each, source, "/", basic("wrong")) for each in range(2)}, {429})

        self.within_one_window(check)

    def test_doctor_passes_before_any_password_has_arrived(self):
        source = next(self.sources)
        for number in range(300):
            self.status(number, source, "/")
        for node in self.nodes[:2]:
            wait_until("the node's verdict", lambda node=node: "rule_never_matched" in str(node.advice()))
            done = self.starling("doctor", "--server", node.address)
            self.assertEqual(done.returncode, 0, done.stdout)


class Networks(Case):
    """The test takes the place of the load balancer, so that it can name IPv6 clients."""

    application_class, front = PrivateFiles, BALANCER

    def status_from(self, number, address, typed):
        with Client(self.sites[number % 2].direct, gateway_port, self.subnet.host(balancer_host)) as client:
            return client.get("/", X_Forwarded_For=address, Authorization=basic(typed)).status

    def test_a_home_network_has_one_amount_of_guesses(self):
        homes = itertools.count(5)

        def check():
            home = f"2001:db8:{next(homes)}"
            found = {self.status_from(each, f"{home}:{each:x}::1", "wrong") for each in range(network_amount)}
            self.assertEqual(found, {401})
            self.wait_for_failures(f"{home}::1", network_amount, "basic-auth-network")
            self.assertEqual({self.status_from(each, f"{home}:ff::1", "wrong") for each in range(2)}, {429})
            self.assertEqual({self.status_from(each, f"{home}:100::1", password) for each in range(2)}, {200})

        self.within_one_window(check)


class GatewaysCheckPasswords(Case):
    """nginx checks them by `auth_request`, and HAProxy by `http-request auth`. The service sees no wrong one."""

    application_class = PrivateFiles

    def site_edits(self):
        edits = super().site_edits()
        edits["site.conf"] |= {
            "auth=$starling_auth;": "auth=$starling_auth before_auth;",
            "location / {": "location = /verify { internal; proxy_pass http://backend; }\n"
            "location / { auth_request /verify;",
        }
        edits["site.cfg"] |= {
            "    default_backend": "http-request auth unless { http_auth(staff) }\ndefault_backend",
            "\nbackend protected": f"\nuserlist staff\nuser {user} insecure-password {password}\nbackend protected",
        }
        return edits

    def test_guesses_stop_and_right_passwords_pass(self):
        def check():
            for gateway in range(2):
                source = next(self.sources)
                self.assertEqual([self.status(gateway, source, "/", basic(password)) for _ in range(60)], [200] * 60)
                self.assertEqual({self.status(gateway, source, "/", basic("wrong")) for _ in range(amount)}, {401})
                self.wait_for_failures(source, amount)
                self.assertEqual(
                    {self.status(gateway, source, "/", basic(each)) for each in ("wrong", password)}, {429}
                )

        self.within_one_window(check)

    def test_guesses_with_a_shortened_scheme_stop_in_haproxy(self):
        """Before 3.4, HAProxy's login takes any beginning of the word for Basic."""
        haproxy, schemes = self.gateway_names.index("haproxy"), ("B", "ba", "BAS", "Basi")

        def check():
            source = next(self.sources)
            for number in range(amount):
                self.assertEqual(self.status(haproxy, source, "/", basic("wrong", schemes[number % 4])), 401)
            self.wait_for_failures(source, amount)
            self.assertEqual({self.status(haproxy, source, "/", basic(password, each)) for each in schemes}, {429})
            self.assertEqual(self.status(haproxy, source, "/", "Bearer expired"), 401)

        self.within_one_window(check)


class SiteWithFurtherKeys(Case):
    """Before the steps, nginx already sends the key of docs/crawlers.md."""

    application_class, gateway_names = PrivateFiles, ("nginx", "nginx")

    def write_login_rule(self):
        super().write_login_rule()
        self.text += "  - {name: crawler, match: {agent: GPTBot}, limits: [{requests: 0, per: 1m}]}\n"

    def site_edits(self):
        edits = super().site_edits()
        stock = printed("website", connecting, "nginx").splitlines()[0]
        step = re.search(r"Add `(\S+)` to the site's `starling_limit`", section("basic-auth", sending))
        self.assertTrue(step, "expected a step that adds a key to the site's directive, found none")
        self.assertEqual(stock.replace(";", f" {step[1]};"), edits["site.conf"][stock].strip())
        edits["site.conf"][stock] = stock.replace(";", f" agent=$http_user_agent {step[1]};")
        return edits

    def test_the_step_for_nginx_keeps_the_other_keys(self):
        source = next(self.sources)
        with Client(self.addresses[0], gateway_port, source) as client:
            self.assertEqual(client.get("/", User_Agent="GPTBot").status, 429)

        def check():
            source = next(self.sources)
            self.assertEqual(self.status(0, source, "/", basic("wrong")), 401)
            self.wait_for_failures(source, 1)

        self.within_one_window(check)


class Radicale(Case):
    """By the steps of docs/logins.md for another application. It takes its passwords at `/`, and has no form to post."""

    application_class = applications.Radicale

    def send(self, number, source, method, path, typed, body=None):
        with Client(self.addresses[number % 2], gateway_port, source) as client:
            return client.send(method, path, body, {"Authorization": basic(typed)}).status

    def test_with_the_printed_settings_a_wrong_password_gets_its_401_without_a_wait(self):
        source = next(self.sources)
        self.assertEqual({self.send(each, source, "GET", "/", f"wrong-{each}") for each in range(6)}, {401})
        self.assertEqual(self.application.waits(), [])

    def test_a_calendar_is_synchronized_and_guessers_stop(self):
        source, calendar = next(self.sources), f"/{user}/meetings/"
        self.assertEqual(self.send(0, source, "MKCALENDAR", calendar, password), 201)
        found = {self.send(each, source, "PROPFIND", calendar, password) for each in range(250)}
        self.assertEqual(found, {207})

        def check():
            source = next(self.sources)
            self.assertEqual({self.send(each, source, "GET", "/", "wrong") for each in range(amount)}, {401})
            self.wait_for_failures(source, amount)
            self.assertEqual({self.send(each, source, "PROPFIND", calendar, password) for each in range(2)}, {429})
            self.assertEqual(self.status(0, source, self.application.form_path), 200)

        self.within_one_window(check)


if __name__ == "__main__":
    need("basic-auth", "nginx", "haproxy", "gitea", "git", "nghttp")
    if not has_libraries("radicale"):
        skip("expected Radicale, found none; run scripts/interop --install --only basic-auth")
    if not nginx_module.can_build():
        skip(nginx_module.missing)
    main()
