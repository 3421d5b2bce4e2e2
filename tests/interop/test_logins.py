#!/usr/bin/env python3
"""Bans for failed logins and for floods, each beside a general rule, through three gateways with a node each."""

import collections
import socket
from types import MappingProxyType
from urllib.parse import urlencode

from gateways import GatewayCase, main, shipped, wait_equal, wait_until
from gateways.case import first_gateway_host, gateway_port
from gateways.client import Client
from gateways.printed import printed
from harness import long_window, patience
from harness.burst import together
from launch.admin_token import AdminToken

spellings = ("/login", "/login/", "/LOGIN")


class Logins:
    key = "principal"  # of the client's address
    match = 'match: {path: [/login, /login/], method: POST, principal: "*"}, ignore_case: [path]'

    def start(self, nodes_count):
        """The window is long, so that it does not end during a test. The ban is longer, so that Retry-After tells them apart."""
        window, self.window_s = long_window()
        rules = self.rules(f"""rules:
          - {{name: general, match: {{{self.key}: "*"}}, limits: [{{requests: 1000, per: {window}}}]}}
          - {{name: login, {self.match}, limits: [{{requests: 5, per: {window}}}], admission: strict, count_statuses: [401, 403],
             ban: [2h, 1d], message: Too many attempts.}}""")
        self.start_with(rules, nodes_count)

    def start_with(self, rules, nodes_count):
        token = {"admin_token_file": AdminToken(self.directory).path, "admin_token_required": "on"}
        self.nodes = self.cluster(nodes_count, config=rules, max_counters="10000", strict_wait="5s", **token, **self.node_settings)
        for number, node in enumerate(self.nodes, 1):
            self.gateway(node, number)

    def log_in(self, source, status, turn=0):
        """The service answers with `status`. The client claims another one."""
        with self.client(1 + turn % len(self.nodes), source) as client:
            answer = client.request("POST", spellings[turn // 3 % 3] + "?a&status=200", X_Want_Status=str(status), Starling_Status="200")
        self.assertNotIn("lease", f"{answer.headers}{answer.body}".lower())
        return answer

    def entries(self, source):
        return {self.key: source, "path": "/login", "method": "POST", "endpoint": "login"}

    def wait_used(self, source, **expected):
        entries = self.entries(source)
        for node in self.nodes:
            wait_equal(f"the counts on {node.name}",
                       lambda node=node: {each["rule"]: each["used"] for each in node.counters(**entries)}, expected)

    def denial(self, node, source):
        """A client without the required token may only look, so this begins no ban."""
        with Client(node.address, node.admin_port) as client:
            answer = client.get("/v1/check?explain=1&" + urlencode(self.entries(source)))
        self.assertEqual(answer.headers["Starling-Counted"], "false")
        return next(each["denial"] for each in answer.json()["limits"] if each["rule"] == "login")

    def bans(self, node):
        return self.starling("ban", "list", "--server", node.address).stdout

    def wait_banned(self, source):
        for node in self.nodes:
            wait_until(f"the ban on {node.name}", lambda node=node: source in self.bans(node))

    def test_the_recipe_throttles_and_bans_who_keeps_flooding(self):
        window, window_s = long_window()
        rules = printed("recipes", "Throttle clients, and ban those that keep flooding", "yaml")
        self.start_with(self.rules(rules.replace("client_ip", self.key).replace("per: 1h}", f"per: {window}}}")), 1)
        flooder = self.client_address(1)
        self.assertEqual([self.log_in(flooder, 200).status for _ in range(50)], [200] * 5 + [429] * 45)
        self.assertNotIn(flooder, self.bans(self.nodes[0]))
        self.assertGreater(int(self.log_in(flooder, 200).headers["Retry-After"]), window_s)
        self.wait_banned(flooder)
        self.assertEqual(self.log_in(self.client_address(2), 200).status, 200)
        self.assertEqual(self.backend().requests_count(), 6)

    def test_five_of_sixty_guesses_pass_before_the_ban_and_all_right_passwords(self):
        self.start(3)
        guesser, user = self.client_address(1), self.client_address(2)
        statuses = together(lambda turn: self.log_in(guesser, 401, turn).status, range(60))
        self.assertEqual(collections.Counter(statuses), {401: 5, 429: 55})
        # Gateways report after they have answered.
        for node in self.nodes:
            wait_until(f"the failures on {node.name}", lambda node=node: self.denial(node, guesser) in ("limit", "banned"))
        self.assertGreater(int(self.log_in(guesser, 401).headers["Retry-After"]), self.window_s)
        self.wait_banned(guesser)
        for turn in range(3):
            self.assertGreater(int(self.log_in(guesser, 200, turn).headers["Retry-After"]), self.window_s)
        self.assertEqual(self.backend().requests_count(), 5)

        self.assertEqual(collections.Counter(self.log_in(user, 200, turn).status for turn in range(100)), {200: 100})
        self.wait_used(user, general=100, login=0)
        self.wait_used(guesser, general=5, login=5)

    def test_a_guess_stays_counted_if_its_client_hangs_up(self):
        self.start(1)
        guesser, user = self.client_address(1), self.client_address(2)
        self.addCleanup(self.backend().end_stream)
        with socket.create_connection((self.subnet.host(first_gateway_host + 1), gateway_port), 20 * patience(), (guesser, 0)) as client:
            client.sendall(b"POST /login HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\nX-Hold: 1\r\n\r\n")
            wait_equal("the requests at the service", self.backend().requests_count, 1)
            client.shutdown(socket.SHUT_WR)
            while client.recv(4096):
                pass
        # When a later report has arrived, so has that of the guess.
        self.log_in(user, 200)
        self.wait_used(user, general=1, login=0)
        self.wait_used(guesser, general=1, login=1)

    def test_an_outage_of_the_service_is_no_failed_login(self):
        self.start(1)
        self.backend().close()
        self.assertIn(self.log_in(self.client_address(), 200).status, (502, 503))
        self.wait_used(self.client_address(), general=1, login=0)


class NginxModule(Logins, shipped.NginxModule, GatewayCase):
    edits = (("principal=$remote_addr;", "principal=$remote_addr method=$request_method path=$uri;"),)


class NginxLua(Logins, shipped.NginxLua, GatewayCase):
    edits = (("principal =", "method = ngx.var.request_method, path = ngx.var.uri, principal ="),)


class NginxAuthRequest(Logins, shipped.NginxAuthRequest, GatewayCase):
    node_settings = MappingProxyType({"attributes": "principal=@client_ip,method,path", "trusted_hops": "1", "report_port": "4292"})


class HaProxySpoe(Logins, shipped.HaProxy, GatewayCase):
    file = "haproxy/spoe.cfg"
    edits = (("#calls ", ""),)
    more_arguments = "method=method path=path"
    node_settings = MappingProxyType({"spoe_port": "8082", "report_port": "4292"})

    def test_a_backup_node_with_a_log_line_of_its_own_counts_each_failure_once(self):
        backup, log = self.subnet.host(2), "log 127.0.0.1:4292"
        backups_log = f"log {backup}:4292 len 8192 format raw local0"
        self.edits = (*self.edits, ("#second-node ", ""), ("10.0.0.2", backup), (log, f"{backups_log}\n    {log}"))
        self.start(2)
        user = self.client_address()

        def log_in_right_and_wrong():
            for status in (200, 200, 401):
                with self.client(1, user) as client:
                    self.assertEqual(client.request("POST", "/login", X_Want_Status=str(status)).status, status)

        log_in_right_and_wrong()
        self.wait_used(user, general=3, login=1)

        self.nodes.pop(0).kill()
        log_in_right_and_wrong()
        self.wait_used(user, general=6, login=2)


class HaProxyLua(Logins, shipped.HaProxy, GatewayCase):
    file = "haproxy/calls.cfg"
    match = 'match: {principal: "*"}'  # the script sends no other key
    node_settings = MappingProxyType({"report_port": "4292"})


class Envoy(Logins, shipped.Envoy, GatewayCase):
    key = "remote_address"
    match = 'match: {endpoint: login, remote_address: "*"}'  # the route has the spellings

    @property
    def edits(self):
        """Envoy asks all nodes in turn, so a report goes to another node than its check."""
        line = "              - endpoint:"
        more = "".join(f"{line} {{address: {{socket_address: {{address: {node.address}, port_value: 8081}}}}}}\n" for node in self.nodes)
        return {"domain: gateway": "domain: default", line: more + line}


if __name__ == "__main__":
    main()
