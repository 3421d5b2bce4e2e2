#!/usr/bin/env python3
"""The nginx module in a real nginx, under AddressSanitizer. test_sites.py and test_calls.py use the plain build."""

import collections
import contextlib
import http.client
import pathlib
import re
import select
import signal
import socket
import subprocess
import time
import types

from gateways import (
    NODE,
    Contract,
    GatewayCase,
    Process,
    copied,
    main,
    nginx_conf,
    nginx_module,
    skip,
    wait_equal,
    wait_until,
)
from gateways.case import first_gateway_host, gateway_port
from gateways.printed import printed
from gateways.process import program
from gateways.service import Service
from gateways.sites import files, password
from gateways.slow import SlowNode, streams
from gateways.steady import SteadyClients
from harness import HTTP_PORT, patience
from harness.outcome import in_suite_long

by_key = "starling_limit principal=$http_x_api_key|$remote_addr;"
one_call = ('rules: [{name: calls, match: {principal: "*"}, at_once: 1, expected_cost: 1, lease: 10m,'
            " limits: [{tokens: 1000, per: 366d}]}]")


class ModuleCase(GatewayCase):
    lines = by_key  # in the server
    maps = ""       # before the server
    timeout = "1s"
    workers = ""    # lines at the top of nginx.conf, for an nginx with a master
    is_sanitized = True

    def command(self, node_address, listen, scratch, variant):
        substitutes = {**self.substitutes(node_address, listen), "starling_timeout 1s": f"starling_timeout {self.timeout}",
                       nginx_module.shipped_directive: self.lines,
                       "server {": "log_format told '$status $starling_limit_status $starling_limit_time';\n"
                                   f"{self.maps} server {{ listen {listen}:8001 http2; access_log {self.directory}/access told;"}
        if variant == "unix":
            substitutes[NODE] = f"unix:{self.socket_path()}"
        if variant in ("closed", "two"):
            substitutes["starling_fail open"] = "starling_fail closed"
        if variant == "two":
            substitutes[NODE] += f" {self.subnet.host(2)}"
        copied("nginx-module/site.conf", scratch / "site.conf", substitutes)
        config = nginx_conf(scratch, [nginx_module.built(sanitized=self.is_sanitized)], 64 if variant == "cramped" else 4096)
        if self.workers:
            config.write_text(config.read_text(encoding="utf-8").replace("master_process off;", self.workers), encoding="utf-8")
        return [program("nginx"), "-p", scratch, "-e", "stderr", "-c", config]

    def start_proxy(self, node_address, listen, scratch, variant):
        process = Process(self.command(node_address, listen, scratch, variant), scratch.with_suffix(".log"),
                          nginx_module.sanitizer_environment() if self.is_sanitized else None)
        self.addCleanup(lambda: self.assertNotRegex(process.log(), "Sanitizer|runtime error|exited on signal|open socket"))
        return process

    def with_rules(self, text, **settings):
        return self.node(1, config=self.rules(text), **self.settings_beside(), **settings).wait_ready()

    def get(self, target="/", key="alice", **headers):
        with self.client() as client:
            return client.get(target, key, **headers)

    def statuses(self, count, *arguments, **headers):
        return [self.get(*arguments, **headers).status for _ in range(count)]

    def begin(self, key="alice", target="/"):
        """A socket whose request is sent."""
        client = self.enterContext(socket.create_connection((self.subnet.host(first_gateway_host + 1), gateway_port), 20 * patience()))
        client.sendall(f"GET {target} HTTP/1.1\r\nHost: a\r\nX-Api-Key: {key}\r\n\r\n".encode())
        return client

    def logged(self, text):
        return (self.directory / "access").read_text(encoding="ascii").count(text)

    def wait_logged(self, *lines):
        wait_equal("the access log", lambda: re.sub(r" (\d+\.\d{3}|-)$", "", (self.directory / "access").read_text(encoding="ascii"),
                                                    flags=re.MULTILINE).splitlines(), list(lines))


class Promises(Contract, ModuleCase):
    lines = by_key.replace(";", " method=$request_method host=$host path=$uri;")
    node_settings = types.MappingProxyType({"attributes": "principal=@client_ip"})
    tells_original = True
    variants_limited = ("open", "closed", "unix")
    unchecked_mark = "starling: the request passes unchecked"
    avoids_hung_node = True
    waits_for_slow_node = True
    has_cramped_variant = True


class MappedAddresses(ModuleCase):
    maps = """map $uri $rate_limit_key { default $binary_remote_addr; /text $remote_addr; /free ""; }
              set_real_ip_from 127.0.0.0/8;"""
    lines = "starling_limit principal=$http_authorization|$http_x_api_key|$rate_limit_key;"
    timeout = "20s"

    def status(self, address, target="/", key=None, **headers):
        return self.get(target, key, X_Real_IP=address, **headers).status

    def test_bytes_and_text_are_one_caller_under_the_name_of_its_address(self):
        node = self.beside(2)
        self.gateway(node)
        # The bytes 32 and 9 are white space.
        for address, caller in {"192.0.2.32": "192.0.2.32", "192.0.2.9": "192.0.2.9", "2001:db8::20": "2001:db8::/64"}.items():
            self.assertEqual([self.status(address, each) for each in ("/", "/text", "/", "/free")], [200, 200, 429, 200])
            self.assertEqual(node.total(principal=caller), 2)
            self.assertIn(caller, self.starling("top", "--server", node.address).stdout)

    def test_a_key_comes_before_the_address_and_cannot_hide_behind_it(self):
        self.gateway(self.beside(1))
        own = "192.0.2.1"
        self.assertEqual([self.status(own, key=each) for each in ("k1", "k1", None)], [200, 429, 200])
        self.assertEqual([self.status(own, key="k1", Authorization=own), self.status(own, key=own, Authorization="k2")], [400, 400])

    def test_a_client_cannot_pose_as_another_address(self):
        self.gateway(self.beside(1))
        for other, key in {"192.168.65.66": b"\xc0\xa8AB", "192.0.2.2": "192.0.2.2", "192.0.2.3": "Bearer 192.0.2.3",
                           "2001:db8::1": "2001:db8::1", "2001:db8:1::1": "2001:db8:1::/64"}.items():
            self.assertEqual([self.status("192.0.2.1", key=key), self.status(other)], [200, 200], other)

    def test_the_error_page_of_a_refusal_counts_for_it(self):
        self.lines += "error_page 403 = @app; location @app { proxy_pass http://backend; } location /hidden { deny all; }"
        self.gateway(self.beside(1))
        self.assertEqual([self.status("192.0.2.1", "/hidden", each) for each in ("k1", "k2")], [200, 429])

    def test_a_path_or_an_amount_with_the_bytes_of_the_address_stays_what_it_is(self):
        self.lines = "starling_limit principal=$uri hits=$arg_n;"
        node = self.beside(5000)
        self.gateway(node)
        self.assertEqual([self.status(socket.inet_ntoa(each), "/api?n=1000") for each in (b"/api", b"1000")], [200, 200])
        self.assertEqual(node.total(principal="/api"), 2000)


class Directives(ModuleCase):
    def test_a_mistake_is_one_error_with_its_line(self):
        for self.lines, expected in {
            "starling_limit $remote_addr;": "KEY=VALUE", "starling_limit a=;": "a variable or a text",
            "starling_limit a=$uri|;": "a variable or a text", "starling_limit a&b=1;": "a key of letters",
            "starling_limit a=1 a=2;": "each key once", "starling_limit hits=2;": "a key for the rules",
            "starling_limit a=1 hits=x;": "a number", "starling_limit a=1 secret=b;": "one key of this line",
            "starling_limit explain=1;": "a key that the node", "starling_limit off; starling_limit a=1;": "either off",
            "starling_limit a=1;" * 9: "at most 8", f"starling_limit {' '.join(f'k{n}=1' for n in range(33))};": "at most 32",
            "starling_cost 5;": "UNIT=VALUE", "starling_node http://127.0.0.1:8080;": "HOST:PORT",
            "starling_timeout 5ms;": "a time", "starling_fail never;": "open or closed", "starling_spread yes;": "on or off",
            "starling_wait soon;": "off or a time", "starling_wait 2h;": "off or a time",
            "starling_limit a=1 starling-wait=$arg_wait;": "a key that the node",
        }.items():
            said = subprocess.run([*self.command(self.subnet.host(1), self.subnet.host(2), self.directory, "open"), "-t"],
                                  env=nginx_module.sanitizer_environment(), capture_output=True, text=True, check=False).stderr
            self.assertRegex(said, rf"starling_\w+: expected {expected}.*, found .*site.conf:\d+")

    def test_a_location_inherits_replaces_or_turns_off_the_limit(self):
        self.lines += """location /free { starling_limit off; proxy_pass http://backend; }
                         location /dear { starling_limit principal=dear hits=$arg_n; proxy_pass http://backend; }
                         location /named { starling_limit principal=$arg_name; proxy_pass http://backend; }"""
        self.gateway(self.beside(2))
        for target in ("/", "/", "/", "/free", "/named", "/dear?n=x", "/dear?n=2", "/dear"):
            self.get(target)
        self.wait_logged("200 PASSED", "200 PASSED", "429 REJECTED", "200 -", "200 -", "400 INVALID", "200 PASSED", "429 REJECTED")

    def test_failed_logins_count_for_the_address_and_not_for_the_user_that_they_claim(self):
        (self.directory / "users").write_text(files["users"], encoding="ascii")
        self.lines = f"""auth_basic staff; auth_basic_user_file {self.directory}/users;
                         error_page 401 /sorry; location /sorry {{ auth_basic off; proxy_pass http://backend; }}
                         starling_limit principal=$binary_remote_addr before_auth; starling_limit principal=$remote_user;"""
        node = self.beside(3)
        self.gateway(node)
        self.assertEqual(self.statuses(1, **password) + self.statuses(3, Authorization="Basic YW5uOng="), [200, 401, 401, 429])  # ann:x
        self.assertEqual((node.total(principal="ann"), node.total(principal="127.0.0.1")), (1, 3))

    def test_the_error_page_of_a_refusal_counts_for_the_address_and_for_no_claimed_user(self):
        (self.directory / "users").write_text(files["users"], encoding="ascii")
        self.lines = f"""error_page 401 403 = @app; location @app {{ proxy_pass http://backend; }}
                         location /staff {{ auth_basic staff; auth_basic_user_file {self.directory}/users; proxy_pass http://backend; }}
                         location /hidden {{ deny all; }}
                         location /again {{ recursive_error_pages on; deny all; }}
                         location /missing {{ root {self.directory}; error_page 404 = @app; }}
                         starling_limit principal=$remote_user|$remote_addr path=$uri;"""
        node = self.beside(3)
        self.gateway(node)
        wrong = {"Authorization": "Basic YW5uOng="}  # ann:x
        self.assertEqual([self.get(each, **wrong).status for each in ("/staff", "/hidden", "/again", "/hidden")], [200, 200, 200, 429])
        self.assertEqual([self.get(each, **password).status for each in ("/staff", "/missing")], [200, 200])
        self.assertEqual((node.total(principal="ann"), node.total(principal="127.0.0.1")), (2, 3))

    def test_a_key_is_one_caller_in_any_spelling_and_two_keys_are_refused(self):
        self.lines = "starling_limit principal=$http_authorization|$http_x_api_key|$cookie_session|$remote_addr;"
        self.gateway(self.beside(1))
        sent = [(None, "Bearer k1"), (None, "bearer \tk1\t"), ("k1", "Bearer k1"), ("k1", "Bearer invented")]
        self.assertEqual([self.get(key=key, Authorization=value, Cookie="session=a").status for key, value in sent], [200, 429, 429, 400])

    def test_of_several_lines_the_client_is_told_the_enforced_limit_with_the_least_left(self):
        limits = {"early": 1, "wide": 900, "tight": 3, "late": 1, "last": 50}
        self.lines = "".join(f"starling_limit {key}=$remote_addr;" for key in limits)
        self.gateway(self.with_rules("rules:\n" + "".join(
            f'- {{name: {key}, match: {{{key}: "*"}}, limits: [{{requests: {most}, per: 366d}}], learning: {str(most == 1).lower()}}}\n'
            for key, most in limits.items())))
        told = [self.get().headers for _ in range(4)]
        self.assertEqual([(each["X-RateLimit-Limit"], each["X-RateLimit-Remaining"]) for each in told], [("3", left) for left in "2100"])
        self.assertEqual([each.get("Starling-Learning") for each in told], [None, "true", "true", None])
        self.assertNotIn("Limit-Rank", told[0])

    def test_a_call_that_a_later_line_denies_has_cost_nothing(self):
        self.lines = by_key + "starling_limit user=$remote_addr; starling_cost tokens=5;"
        node = self.with_rules(one_call[:-1] + ', {name: none, match: {user: "*"}, limits: [{requests: 0, per: 1m}]}]')
        self.gateway(node)
        self.assertEqual(self.statuses(3), [429] * 3)
        wait_equal("the costs", lambda: [node.metrics().sum("starling_costs_total", result=each) for each in ("known", "unknown")], [3, 0])
        self.assertEqual(node.total(principal="alice"), 0)

    def test_the_real_address_of_a_location_counts_and_an_ipv6_network_is_one_caller(self):
        self.lines = """location /in { set_real_ip_from 127.0.0.0/8; proxy_pass http://backend;
                                       starling_limit principal=$remote_addr before_auth; }"""
        self.gateway(self.beside(1))
        self.assertEqual([self.get("/in", X_Real_IP=each).status for each in ("2001:db8::1", "2001:db8::2", "2001:db8:1::1")], [200, 429, 200])

    def test_the_attributes_of_the_node_do_not_make_all_clients_one(self):
        self.lines = "starling_limit user=$http_x_api_key;"
        self.gateway(self.beside(1, attributes="principal=@client_ip"))
        self.assertEqual(self.statuses(2), [200, 200])

    def test_keys_are_secrets_and_addresses_are_not(self):
        self.lines += "location /own { starling_limit secret=principal principal=$arg_pin; proxy_pass http://backend; }"
        node = self.beside(5)
        self.gateway(node)
        for target, key in (("/", "made-up-key"), ("/own?pin=made-up-pin", None), ("/", None)):
            self.get(target, key)
        top = node.get("/v1/top?by=usage").body.decode()
        self.assertEqual(len(set(re.findall('principal=[^"]+', top))), 3, top)
        self.assertIn("principal=127.0.0.1", top)
        self.assertNotIn("made-up", top)

    def test_a_denial_is_that_of_the_node_unless_the_site_has_a_page_for_it(self):
        self.lines += "location /own { error_page 429 /page; proxy_pass http://backend; }"
        self.gateway(self.beside(1, headers="openai"))
        self.assertEqual(self.get().headers["X-RateLimit-Remaining-Requests"], "0")
        self.assertEqual(self.get().json()["error"]["code"], "insufficient_quota")
        self.assertEqual(self.get().headers["X-Should-Retry"], "false")
        self.assertEqual(self.get(Accept="application/problem+json").json()["violated-policies"], ["each"])
        own = self.get("/own")
        self.assertEqual((own.status, own.json()["target"], "Retry-After" in own.headers), (429, "/page", True))

    def test_the_log_tells_learning_mode_and_a_missing_node(self):
        self.lines += "location /safe { starling_fail closed; proxy_pass http://backend; }"
        node = self.with_rules("learning: true\nrules: [{name: none, match: {principal: '*'}, limits: [{requests: 0, per: 1m}]}]")
        self.gateway(node)
        self.assertEqual(self.get().headers["Starling-Learning"], "true")
        node.kill()
        self.get()
        self.get("/safe")
        self.wait_logged("200 REJECTED_DRY_RUN", "200 UNCHECKED", "503 UNAVAILABLE")

    def test_a_client_that_closes_its_sending_side_gets_its_file(self):
        self.lines += "location /pixel { empty_gif; }"
        self.gateway(self.beside(1))
        client = self.begin(target="/pixel")
        client.shutdown(socket.SHUT_WR)
        self.assertEqual(client.recv(12), b"HTTP/1.1 200")


class Redirects(ModuleCase):
    """Each request to /posts goes on to /index.php."""

    timeout = "20s"

    def start(self, in_server, in_php, *, in_first="", **amounts):
        """Each key of `amounts` has a rule."""
        self.lines = f"""{in_server} root {self.directory};
                         location /posts {{ {in_first} try_files $uri /index.php; }}
                         location = /index.php {{ {in_php} proxy_pass http://backend; }}"""
        node = self.with_rules(self.rule_for_each(**amounts))
        self.gateway(node)
        return node

    @staticmethod
    def rule_for_each(**amounts):
        return "rules:" + "".join(f'\n  - {{name: {key}, match: {{{key}: "*"}}, at_once: 1, lease: 10m,'
                                  f" limits: [{{requests: {amount}, per: year}}]}}" for key, amount in amounts.items())

    def wait_calls_ended(self, node, count):
        wait_equal("the ended calls", lambda: node.metrics().sum("starling_calls_total", result="ended"), count)

    def test_the_example_of_the_manual_has_the_limits_of_both_locations(self):
        self.lines = f"root {self.directory};" + printed("nginx", "Internal redirects", "nginx").replace("location / ", "location /posts ")
        node = self.with_rules(self.rule_for_each(client_ip=9, php=2))
        self.gateway(node)
        self.assertEqual(self.statuses(3, "/posts"), [200, 200, 429])
        self.assertEqual((node.total(client_ip="127.0.0.1"), node.total(php="127.0.0.1")), (3, 2))
        self.wait_calls_ended(node, 5)

    def test_a_directive_that_repeats_a_key_is_left_out_and_the_others_run(self):
        node = self.start("starling_limit a=1 hits=1;", "starling_limit a=1 b=1; starling_limit c=1 hits=1 before_auth;", a=9, b=9, c=2)
        self.assertEqual(self.statuses(3, "/posts"), [200, 200, 429])
        self.assertEqual([node.total(**{key: "1"}) for key in "abc"], [3, 0, 2])

    def test_directives_that_the_first_location_has_replaced_stay_off(self):
        node = self.start("starling_limit a=1;", "", in_first="starling_limit b=1;", a=1, b=9)
        self.assertEqual(self.statuses(2, "/posts"), [200, 200])
        self.assertEqual([node.total(a="1"), node.total(b="1")], [0, 2])

    def test_a_block_inside_the_next_location_does_not_lift_its_limit(self):
        self.start("starling_limit a=1;", "starling_limit b=1; if ($http_x_api_key) { set $has_key 1; }", a=9, b=1)
        self.assertEqual(self.statuses(2, "/posts"), [200, 429])

    def test_the_limit_of_an_error_page_does_not_erase_a_failed_login(self):
        self.lines = """starling_limit a=1; proxy_intercept_errors on; error_page 401 /pages/denied;
                        location /pages/ { starling_limit b=1; proxy_intercept_errors off; proxy_pass http://backend; }"""
        self.gateway(self.with_rules("""rules:
          - {name: login, match: {a: "*"}, limits: [{requests: 2, per: year}], count_statuses: [401]}
          - {name: pages, match: {b: "*"}, limits: [{requests: 1, per: year}]}"""))
        self.assertEqual(self.statuses(2, "/pages/a"), [200, 429])
        self.assertEqual(self.statuses(3, "/session"), [401, 401, 429])

    def test_nor_does_it_with_recursive_error_pages(self):
        self.lines = f"""starling_limit a=1 before_auth; root {self.directory};
                         location /login {{ try_files $uri /app; }}
                         location /app {{ recursive_error_pages on; error_page 401 = /session; return 401; }}
                         location /session {{ starling_limit b=1; proxy_pass http://backend; }}"""
        self.gateway(self.with_rules("""rules:
          - {name: login, match: {a: "*"}, limits: [{requests: 2, per: year}], count_statuses: [401]}
          - {name: pages, match: {b: "*"}, limits: [{requests: 1, per: year}]}"""))
        self.assertEqual(self.statuses(2, "/session"), [401, 429])
        self.assertEqual(self.statuses(3, "/login"), [401, 401, 429])

    def test_each_location_may_have_eight_directives(self):
        first, second = ("".join(f"starling_limit {letter}{number}=1;" for number in range(8)) for letter in "ab")
        node = self.start(first, second, **{f"{letter}{number}": 9 for letter in "ab" for number in range(8)} | {"b7": 1})
        self.assertEqual(self.statuses(2, "/posts"), [200, 429])
        self.wait_calls_ended(node, 16 + 15)

    def test_each_call_ends_at_the_node_that_has_begun_it(self):
        other = self.node(2, config=self.rules(self.rule_for_each(b=9), "other.yaml"), max_counters="10000").wait_ready()
        node = self.start("starling_limit a=1;", f"starling_limit b=1; starling_node {other.address};", a=9)
        self.assertEqual(self.statuses(3, "/posts"), [200] * 3)
        for each in (node, other):
            self.wait_calls_ended(each, 3)

    def test_the_next_location_chooses_what_happens_without_its_node(self):
        self.start("starling_limit a=1;", f"starling_limit b=1; starling_node {self.subnet.host(2)}; starling_fail closed;", a=9)
        self.assertEqual(self.statuses(1, "/posts"), [503])

    def test_the_error_page_of_a_refusal_still_sends_the_path_as_the_manual_does(self):
        self.lines = printed("website", "2. Connect nginx", "nginx") + """
            error_page 403 = @app; location @app { proxy_pass http://backend; } location /login { deny all; }"""
        self.gateway(self.with_rules("rules: [{name: login, match: {path: /login}, limits: [{requests: 1, per: year}]}]"))
        self.assertEqual(self.statuses(2, "/login"), [200, 429])

    def test_neither_a_rewrite_nor_a_subrequest_changes_the_path_that_the_manual_sends(self):
        self.lines = printed("website", "2. Connect nginx", "nginx") + """
            rewrite ^/login$ /index.php; auth_request /sso; location = /sso { return 204; }"""
        self.gateway(self.with_rules("""rules:
            - {name: login, match: {path: /login}, limits: [{requests: 1, per: year}]}
            - {name: inner, match: {path: [/sso, /index.php]}, limits: [{requests: 0, per: year}]}"""))
        self.assertEqual(self.statuses(1, "/login") + self.statuses(1, "//%6cogin?a=b"), [200, 429])
        self.assertEqual(self.statuses(2, "/posts"), [200, 200])

    def test_a_site_can_set_the_path_itself(self):
        self.lines = "set $starling_path /login; starling_limit path=$starling_path;"
        self.gateway(self.with_rules("rules: [{name: login, match: {path: /login}, limits: [{requests: 1, per: year}]}]"))
        self.assertEqual(self.statuses(2, "/posts"), [200, 429])


class Faults(ModuleCase):
    lines = by_key + "starling_cost tokens=$arg_cost;"

    def reload(self, process, workers_count=2):
        ended = process.log().count("exited with code 0")
        process.signal(signal.SIGHUP)
        wait_equal("the workers that have ended", lambda: process.log().count("exited with code 0"), ended + workers_count)

    def relayed(self, node):
        """Starts nginx with a relay in place of the node. Returns the process, and functions that take a check and give an answer."""
        listener = self.enterContext(socket.create_server((self.subnet.host(9), HTTP_PORT)))
        listener.settimeout(20 * patience())
        onward = self.enterContext(socket.create_connection((node.address, HTTP_PORT)))
        accepted = []

        def answer_to_next():
            if not accepted:
                accepted.append(self.enterContext(listener.accept()[0]))
                accepted[0].settimeout(20 * patience())
            onward.sendall(accepted[0].recv(4096))
            return onward.recv(4096)

        return self.gateway(types.SimpleNamespace(address=self.subnet.host(9))), answer_to_next, lambda text: accepted[0].sendall(text)

    def test_each_request_counts_once_over_reloads_and_the_stop_of_a_node(self):
        self.workers = "worker_processes 2;"
        first, second = self.cluster(2, config=self.one_rule(1_000_000), max_counters="10000")
        process = self.gateway(first, variant="two")
        with SteadyClients(self.client, "alice") as clients:
            for step in (lambda: self.reload(process), first.terminate, lambda: self.reload(process), lambda: first.start().wait_ready()):
                clients.wait_more()
                step()
            wait_until("checks at the first node again", lambda: first.origin() in first.components(principal="alice"))
        self.assertEqual(set(clients.results()) - {"no answer"}, {200})  # a worker that exits closes connections without a request
        self.wait_totals([first, second], clients.results()[200], principal="alice")

    def test_workers_that_spread_ask_different_nodes_and_still_fall_back(self):
        self.workers, self.timeout = "worker_processes 2;", "20s"
        address = f"{self.subnet.host(first_gateway_host + 1)}:8002"
        self.lines += f"""listen {address} reuseport; add_header Worker $pid always;
                          location /spread {{ starling_spread on; location /spread/in {{ proxy_pass http://backend; }} }}"""
        allowing = self.beside(10**6)
        denying = self.rules('rules: [{name: a, match: {principal: "*"}, limits: [{requests: 0, per: 1m}]}]', "denying.yaml")
        self.node(2, config=denying).wait_ready()
        self.gateway(allowing, variant="two")

        def statuses_of_workers(target):
            found = {}

            def ask():
                with contextlib.closing(http.client.HTTPConnection(address, timeout=20 * patience())) as client:
                    client.request("GET", target)
                    answer = client.getresponse()
                    found[answer.getheader("Worker")] = answer.status
                return len(found)
            wait_equal("the workers that have answered", ask, 2)
            return sorted(found.values())

        self.assertEqual(statuses_of_workers("/"), [200, 200])
        self.assertEqual(statuses_of_workers("/spread/in"), [200, 429])
        allowing.kill()
        self.assertEqual(statuses_of_workers("/spread/in"), [429, 429])

    def test_the_second_node_answers_for_one_that_hangs_and_old_workers_still_exit(self):
        self.workers = "worker_processes 2;"
        first, _ = self.cluster(2, config=self.one_rule(2), max_counters="10000")
        process = self.gateway(first, variant="two")
        first.pause()
        self.assertEqual(self.statuses(3), [200, 200, 429])
        self.reload(process)

    def test_the_second_node_answers_for_a_slow_one_and_old_workers_still_exit(self):
        self.workers = "worker_processes 1;"
        first, _ = self.cluster(2, config=self.one_rule(2), max_counters="10000")
        slow, messages = types.SimpleNamespace(address=self.subnet.host(9)), []
        self.addCleanup(Service(slow.address, first, lambda data: messages.append(data) or time.sleep(1.3)).close)
        process = self.gateway(slow, variant="two")
        self.assertEqual(self.get(key="bob").status, 200)
        wait_until("a late answer", lambda: "answers again" in process.log())
        self.assertEqual(self.statuses(3), [200, 200, 429])
        self.assertNotIn(b"alice", b"".join(messages))
        self.reload(process, workers_count=1)

    def test_the_first_request_after_a_restart_is_checked(self):
        node = self.beside(0)
        self.gateway(node)
        node.kill()
        self.assertEqual(self.get().status, 200)
        node.start().wait_ready()
        self.assertEqual(self.get().status, 429)

    def test_a_full_nginx_that_cannot_connect_to_the_node_refuses(self):
        self.lines += "location /pixel { empty_gif; }"
        process = self.gateway(self.beside(0), variant="cramped")
        clients = []

        def is_full():
            clients.append(self.enterContext(socket.create_connection((self.subnet.host(first_gateway_host + 1), gateway_port), 20)))
            clients[-1].sendall(b"GET /pixel HTTP/1.0\r\n")  # nginx takes a connection without a request for a new one
            return "worker_connections are not enough\n" in process.log()

        wait_until("nginx to be full", is_full)
        clients[0].sendall(b"\r\n")
        self.assertEqual(clients[0].recv(12), b"HTTP/1.1 503")
        self.assertIn("raise worker_connections", process.log())

    def test_a_late_answer_goes_to_no_other_request_and_its_call_is_ended(self):
        node = self.with_rules(one_call)
        self.gateway(node)
        node.pause()
        self.assertIsNone(self.get().headers["RateLimit"])
        node.resume()
        wait_until("checks again", lambda: self.get(key="bob").headers["RateLimit"])
        wait_until("the place of the call", lambda: node.check(principal="alice").status == 200)

    def test_a_wrong_cost_is_logged_and_the_call_ends(self):
        node = self.with_rules(one_call)
        process = self.gateway(node)
        self.assertEqual(self.statuses(20, "/?cost=3") + self.statuses(1, "/?cost=much"), [200] * 21)
        wait_until("the place of the call", lambda: node.check(principal="alice").status == 200)
        self.assertEqual(node.total(principal="alice"), 60)
        self.assertRegex(process.log(), "the cost of a call is lost.*tokens: expected a whole number.*much")

    def test_the_cost_of_a_call_that_ends_without_a_node_is_counted_later(self):
        self.lines += "location /stream { proxy_buffering off; proxy_pass http://backend$uri; }"
        node = self.with_rules(one_call)
        self.gateway(node)
        client = self.begin(target="/stream?cost=7")
        self.assertEqual(client.recv(12), b"HTTP/1.1 200")
        node.kill()
        client.close()
        self.wait_logged("200 PASSED")
        self.wait_totals([node.start().wait_ready()], 7, principal="alice")

    def test_a_request_that_is_cut_off_while_it_waits_ends_its_call(self):
        self.workers, self.timeout = "worker_processes 2; worker_shutdown_timeout 10ms;", "30s"
        node = self.with_rules(one_call)
        process, answer_to_next, give = self.relayed(node)
        client = self.begin()
        answer = answer_to_next()
        self.assertEqual(node.check(principal="alice").status, 429)
        process.signal(signal.SIGHUP)
        self.assertEqual(client.recv(12), b"")
        give(answer)
        give(answer_to_next())
        self.assertEqual(node.check(principal="alice").status, 200)

    def test_an_answer_that_names_its_check_overtakes_one_that_waits(self):
        self.timeout = "30s"
        node = self.beside(1)
        node.hit(1, principal="bob")
        _, answer_to_next, give = self.relayed(node)
        alice, held = self.begin("alice"), answer_to_next()
        bob = self.begin("bob")
        give(answer_to_next().replace(b"\r\n", b"\r\nStarling-Answer-To: 2\r\n", 1))
        self.assertEqual(bob.recv(12), b"HTTP/1.1 429")
        give(held)
        self.assertEqual(alice.recv(12), b"HTTP/1.1 200")

    def test_a_node_that_goes_on_answering_is_waited_for_beyond_the_timeout(self):
        _, answer_to_next, give = self.relayed(self.beside(0))
        waiting = [(self.begin(), answer_to_next()) for _ in range(10)]
        for client, answer in waiting:
            self.assertEqual(select.select([client], [], [], 0.2)[0], [])
            give(answer)
            self.assertEqual(client.recv(12), b"HTTP/1.1 429")

    def test_another_program_on_the_port_is_named(self):
        process, answer_to_next, give = self.relayed(self.beside(1))
        client = self.begin()
        answer_to_next()
        give(b"-ERR unknown command\r\n")
        self.assertEqual(client.recv(12), b"HTTP/1.1 200")
        self.assertRegex(process.log(), "passes unchecked.*another program")

    @in_suite_long
    def test_streams_of_http_2_with_long_keys_are_limited_and_may_leave(self):
        if not program("h2load"):
            self.skipTest("h2load is not installed")
        self.timeout = "30s"
        node = self.beside(5, log_level="info")
        self.gateway(node, variant="unix")

        def load(key, *more):
            return subprocess.run(["h2load", "-n2000", "-c4", "-m100", "-H", f"x-api-key: {key}", *more,
                                   f"http://{self.subnet.host(first_gateway_host + 1)}:8001/"], capture_output=True, text=True, check=False).stdout

        node.pause()
        self.assertIn(" 0 2xx, 0 3xx, 0 4xx", load("a" * 3000, "--duration=500ms"))
        node.resume()
        self.assertIn(" 5 2xx, 0 3xx, 1995 4xx", load("b" * 3000))
        self.assertEqual(self.backend().requests_count(), 5)


class Overload(ModuleCase):
    lines = by_key + "starling_cost tokens=5;"
    timeout = "60s"
    one_failure = 'rules: [{name: login, match: {principal: "*"}, limits: [{requests: 1, per: 366d}], count_statuses: [4xx, 5xx]}]'

    def slowed(self, node, variant="open"):
        slow = self.enterContext(SlowNode(self.subnet.host(9), node))
        self.process = self.gateway(slow, variant=variant)
        return slow

    def pile_up(self, count):
        return [self.enterContext(streams(self.subnet.host(first_gateway_host + 1), 8001, "mallory", 100)) for _ in range(count // 100)]

    def behind(self, node):
        slow = self.slowed(node)
        self.pile_up(1200)
        wait_equal("the open checks", slow.open_count, 1200)
        return slow

    def test_an_overdue_request_is_refused_and_gets_its_hit_back(self):
        self.timeout = "1s"
        node = self.with_rules(self.one_failure)
        slow = self.slowed(node)
        client = self.begin()
        wait_equal("the open checks", slow.open_count, 1)
        self.pile_up(900)
        while not select.select([client], [], [], 0.03)[0]:
            slow.answer(-1)
        if "has not answered" in self.process.log() and slow.longest_pause_s > 0.5:
            self.skipTest("the machine stood still")
        self.assertEqual(client.recv(12), b"HTTP/1.1 503")
        self.assertIn(b"Starling-Lease", slow.answer())
        slow.catch_up()
        wait_until("the hit", lambda: node.check(principal="alice").status == 200)

    def test_a_denial_is_repeated_only_in_a_backlog_for_its_question_and_not_for_long(self):
        node = self.beside(1, log_level="info")
        node.hit(1, principal="mallory")
        slow = self.behind(node)

        def answer_without_node(key):
            before, client = slow.open_count(), self.begin(key)
            wait_until("a check or an answer", lambda: slow.open_count() > before or select.select([client], [], [], 0)[0])
            return slow.open_count() == before and client.recv(4096)

        repeated = wait_until("a repeated denial", lambda: slow.answer() and answer_without_node("mallory"))
        self.assertRegex(repeated, b"(?s)^HTTP/1.1 429.*Retry-After")
        self.assertFalse(answer_without_node("mallorz"))
        wait_until("the node to see the flood again, as a ban needs", lambda: not answer_without_node("mallory"))
        while slow.open_count() > 900:
            slow.answer()
        wait_until("nginx to read the answers", lambda: self.logged("429") >= 300)
        self.assertFalse(answer_without_node("mallory"))

    def test_clients_that_leave_a_backlog_are_freed_and_have_cost_nothing(self):
        node = self.with_rules(self.one_failure[:-1] + ", " + one_call.partition("[")[2], log_level="info")
        slow = self.behind(node)
        clients = [self.begin(), *self.pile_up(100)]
        wait_equal("the open checks", slow.open_count, 1301)
        for client in clients:
            client.close()
        wait_equal("the requests that have ended", lambda: self.logged("499 -"), 101)
        slow.catch_up()
        wait_until("the costs", lambda: node.metrics().sum("starling_costs_total", result="known") >= 2)
        wait_until("the hit and the place", lambda: node.check(principal="alice").status == 200)
        self.assertEqual(node.metrics().sum("starling_costs_total", result="unknown"), 0)

    def test_waiting_requests_count_against_the_memory(self):
        slow = self.slowed(self.beside(0))
        self.pile_up(10_000)
        wait_equal("the requests", lambda: slow.open_count() + self.logged("503 UNAVAILABLE"), 10_000)
        self.assertLess(slow.open_count(), 10_000)

    def test_the_second_node_answers_what_the_first_has_no_room_for(self):
        second = self.node(2, config=self.one_rule(0), max_counters="10000", log_level="info").wait_ready()
        slow = self.slowed(second, "two")
        self.pile_up(10_000)
        wait_equal("the requests", lambda: slow.open_count() + self.logged("429 REJECTED"), 10_000)
        self.assertLess(slow.open_count(), 10_000)

    def test_a_node_that_dies_with_a_backlog_fails_open(self):
        self.lines += "location /pixel { empty_gif; }"
        slow = self.behind(self.beside(0))
        slow.close()
        wait_equal("the requests that have passed", lambda: self.logged("200 UNCHECKED"), 1200)


class Tap:
    """Stands between nginx and a real node, and keeps what nginx sends."""

    def __init__(self, case, node, number):
        self.address, self._parts = case.subnet.host(number), []
        case.addCleanup(Service(self.address, node, self._parts.append).close)

    def sent(self):
        return b"".join(self._parts).decode()

    def messages(self):
        """Pairs of `renew` or `report` and a lease, in the order of sending."""
        return re.findall(r"POST /v1/(renew|report)\?starling-lease=([^& ]+)[& ]", self.sent())

    def renewed(self, since=0):
        """How often each lease was renewed after the first `since` messages."""
        return collections.Counter(lease for kind, lease in self.messages()[since:] if kind == "renew")

    def wait_renewed(self, calls_count):
        since = len(self.messages())
        wait_equal("the calls that are renewed", lambda: len(self.renewed(since)), calls_count)


class Renewals(ModuleCase):
    """test_renewals.py has what holds for all gateways."""

    timeout = "20s"
    held = "proxy_set_header X-Hold 1; proxy_pass http://backend;"  # the call runs until `end_stream`

    def test_each_call_with_a_slot_is_renewed_at_its_own_node_and_not_before_2_s(self):
        rules = self.rules("""rules:
          - {name: early, match: {early: "*"}, at_once: 1}
          - {name: late, match: {late: "*"}, at_once: 1}
          - {name: budget, match: {budget: "*"}, expected_cost: 1, limits: [{tokens: 9, per: year}]}""")
        first, second = (Tap(self, self.node(n, config=rules, max_counters="10000").wait_ready(), 8 + n) for n in (1, 2))
        self.lines = f"""starling_limit early=a; starling_limit budget=a; root {self.directory};
                         location /posts {{ try_files $uri /index.php; }}
                         location = /index.php {{ starling_limit late=a; starling_node {second.address}; {self.held} }}"""
        self.gateway(first)
        began, client = time.monotonic(), self.begin(target="/posts")
        wait_until("a renewal", lambda: first.renewed() or second.renewed())
        self.assertGreater(time.monotonic() - began, 1.9)
        wait_until("two renewals at each node", lambda: min(first.renewed().total(), second.renewed().total()) >= 2)

        self.backend().end_stream()
        self.assertEqual(client.recv(12), b"HTTP/1.1 200")
        for tap, calls_count in ((first, 2), (second, 1)):
            wait_equal("the reports", lambda tap=tap: tap.sent().count("/v1/report"), calls_count)
            [lease] = tap.renewed()
            self.assertIn(("report", lease), tap.messages())

    def test_a_request_that_waits_behind_a_limit_without_values_takes_one_slot(self):
        self.lines = """starling_limit api_key=$http_x_unsent; starling_limit principal=$http_x_api_key;
                        location /chat { proxy_pass http://backend; }"""
        node = self.with_rules("rules: [{name: gpu, match: {principal: '*'}, at_once: 1, lease: 10m, queue: 5m}]")
        lease = node.check(principal="alice").headers["Starling-Lease"]
        self.gateway(node)
        client = self.begin("alice", "/chat")
        wait_until("several repeats", lambda: node.metrics().sum("starling_queue_wait_seconds_total") >= 0.2)

        with node.session() as session:
            session.request(f"/v1/report?starling-lease={lease}", "POST")
        self.assertEqual(client.recv(12), b"HTTP/1.1 200")
        self.assertEqual(node.metrics().sum("starling_queue_requests_total"), 1)

    def test_a_request_whose_waiting_limit_loses_its_values_meets_the_later_limits(self):
        # nginx reads a volatile map anew each time. This one is empty from the first answer on.
        self.maps = 'map $starling_limit_status $pool { volatile; "" gpu; default ""; }'
        self.lines = """starling_limit pool=$pool; starling_limit principal=$http_x_api_key;
                        location /chat { proxy_pass http://backend; }"""
        node = self.with_rules("""rules: [{name: gpu, match: {pool: gpu}, at_once: 1, lease: 10m, queue: 5m},
                                          {name: each, match: {principal: '*'}, limits: [{requests: 1, per: 366d}]}]""")
        node.hit(1, pool="gpu")
        self.gateway(node)

        self.assertEqual(self.statuses(2, "/chat"), [200, 429])
        self.assertEqual(node.metrics().sum("starling_queue_requests_total"), 2)

    def test_a_client_can_neither_promise_renewals_nor_see_the_promise(self):
        self.lines += "location /hasty { starling_wait off; proxy_pass http://backend; }"
        tap = Tap(self, self.with_rules(one_call), 9)
        self.gateway(tap)
        self.assertEqual(self.get("/hasty?starling-wait=1s", "bob", Starling_Renews="1", Starling_Queue="new").status, 200)
        self.assertNotIn("starling-renews", tap.sent().lower())
        answer = self.get()
        self.assertIn("Starling-Renews: 1", tap.sent())
        self.assertEqual((answer.status, answer.headers["Starling-Renews"]), (200, None))

    def open_500(self):
        """Returns the connections of 150 requests whose clients will leave, and those of the others."""
        of_http_1 = [self.begin(target="/pixel") for _ in range(200)]
        of_http_2 = [self.enterContext(streams(self.subnet.host(first_gateway_host + 1), 8001, "alice", 100)) for _ in range(3)]
        return of_http_1[:50] + of_http_2[:1], of_http_1[50:] + of_http_2[1:]

    def test_500_calls_and_500_waiting_requests_outlast_a_reload_and_clients_that_leave(self):
        self.workers = "worker_processes 1;"
        self.lines += f"location /pixel {{ starling_wait 5m; {self.held} }}"
        node = self.with_rules("rules: [{name: gpu, match: {}, at_once: 500, lease: 10m, queue: 5m}]", log_level="info")
        tap = Tap(self, node, 9)
        process = self.gateway(tap)
        leaving_calls, staying_calls = self.open_500()
        wait_equal("the calls", self.backend().requests_count, 500)
        leaving_waiters, staying_waiters = self.open_500()
        wait_equal("the waiting requests", lambda: node.metrics().sum("starling_queue_requests_total"), 500)
        tap.wait_renewed(500)

        process.signal(signal.SIGHUP)
        wait_until("the reload", lambda: "gracefully shutting down" in process.log())
        for client in leaving_waiters:
            client.close()
        wait_equal("the requests that have left the queue", lambda: self.logged("499 DELAYED"), 150)
        for client in leaving_calls:
            client.close()
        wait_equal("the calls that have begun", self.backend().requests_count, 650)
        tap.wait_renewed(500)
        self.assertEqual(self.backend().requests_count(), 650)

        for _ in range(850):
            self.backend().end_stream()
        outcomes = {"499 DELAYED": 150, "499 PASSED": 150, "200 PASSED": 350, "200 DELAYED": 350}
        wait_equal("the access log", lambda: {each: self.logged(each) for each in outcomes}, outcomes)
        for client in staying_calls + staying_waiters:
            client.close()
        wait_until("the old worker to exit", lambda: "exited with code 0" in process.log())
        wait_equal("the ended calls", lambda: node.metrics().sum("starling_calls_total", result="ended"), 850)
        self.assertGreaterEqual(node.metrics().sum("starling_renewals_total"), 2 * 500)
        last_messages = {lease: kind for kind, lease in tap.messages()}
        self.assertEqual(collections.Counter(last_messages.values()), {"report": 850})


class Memory(ModuleCase):
    is_sanitized = False  # AddressSanitizer holds back freed memory
    lines = by_key + "location /chat { starling_wait 5m; proxy_pass http://backend; }"
    timeout = "20s"

    def test_requests_with_long_tokens_take_no_more_memory_while_they_wait(self):
        count, token_bytes = 50, 2000
        node = self.with_rules("rules: [{name: gpu, match: {}, at_once: 1, lease: 10m, queue: 5m}]", log_level="info")
        self.assertEqual(node.check(principal="holder").status, 200)
        process = self.gateway(node)
        for number in range(count):
            self.begin(f"{number:x>{token_bytes}}", "/chat")
        wait_equal("the waiting requests", lambda: node.metrics().sum("starling_queue_requests_total"), count)

        def resident_bytes_after_a_second():
            """Time is that of the pauses that the node hands out, so a slow machine makes as many checks."""
            until_s = node.metrics().sum("starling_queue_wait_seconds_total") + count
            wait_until("the requests to ask again", lambda: node.metrics().sum("starling_queue_wait_seconds_total") >= until_s)
            status = pathlib.Path(f"/proc/{process.pid()}/status").read_text(encoding="ascii")
            return 1024 * int(re.search(r"RssAnon:\s+(\d+)", status)[1])

        before = resident_bytes_after_a_second()
        # Each request asks at least ten times in a second. The heap may grow once, for the checks that are open at a time.
        self.assertLess((resident_bytes_after_a_second() - before) / count, 4 * token_bytes)


if __name__ == "__main__":
    if not nginx_module.can_build():
        skip(nginx_module.missing)
    main()
