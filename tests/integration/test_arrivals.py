#!/usr/bin/env python3
"""A caller has one counter however it is spelt, and `doctor` compares what the rules need with what gateways send."""

import json
import socket

from harness import HTTP_PORT, ClusterCase, main, request, wait_until

day = "limits: [{requests: 1000, per: 366d}]"


class Arrivals(ClusterCase):
    def start(self, *keys, **settings):
        rules = "".join(f'  - {{name: by-{key}, match: {{{key}: "*"}}, {day}}}\n' for key in keys)
        self.one = self.node(1, config=self.rules(f"rules:\n{rules}"), **settings).wait_ready()

    def ask(self, query="", **headers):
        return request(self.one.address, HTTP_PORT, f"/v1/check?{query}", headers={name.replace("_", "-"): value for name, value in headers.items()})

    def ask_json(self, key, value):
        body = json.dumps({"domain": "default", "descriptors": [{"entries": [{"key": key, "value": value}]}]}).encode()
        answer = request(self.one.address, HTTP_PORT, "/json", "POST", body)
        answer.headers["X-RateLimit-Remaining"] = str(answer.json()["statuses"][0]["limitRemaining"])
        return answer

    def assert_one_caller(self, *answers):
        self.assertEqual([int(each.headers["X-RateLimit-Remaining"]) for each in answers], list(range(999, 999 - len(answers), -1)))

    def doctor(self, code):
        """The result of the check with this code, its text, and the exit code."""
        def found():
            said = self.starling("doctor", "--server", self.one.address, "-o", "json")
            return [(each["result"], each["text"], said.returncode) for each in json.loads(said.stdout)["checks"] if each["code"] == code]

        wait_until(f"doctor to tell {code}", found)
        return found()[0]

    def warning(self, command):
        done = self.starling(*command.split(), "--server", self.one.address)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stderr

    def test_commands_take_the_address_without_a_rule_that_uses_it(self):
        self.start("principal", attributes="client_ip,principal=X-Api-Key", trusted_hops="1")
        file = self.rules("overrides: [{kind: blocking, match: {client_ip: 192.0.2.3}}]", "list.yaml")
        for command in ("block add client_ip=192.0.2.0/31", f"override load {file}", "ignore add client_ip=10.0.0.0/24",
                        "override set --rule by-principal client_ip=10.0.0.0/8 --limit 0/366d"):
            self.assertEqual(self.warning(command), "", command)
        expected = {"192.0.2.1": 429, "192.0.2.2": 200, "192.0.2.3": 429, "10.0.0.1": 200, "10.1.0.1": 429}
        self.assertEqual({each: self.ask(X_Api_Key="k", X_Forwarded_For=each).status for each in expected}, expected)

    def test_a_block_of_an_address_warns_by_what_has_arrived(self):
        self.start("principal")
        self.ask("principal=192.0.2.9")
        self.assertIn("reaches nobody", self.warning("block add client_ip=192.0.2.1"))
        self.assertEqual(self.warning("block add principal=192.0.2.1"), "")
        self.ask("principal=k&client_ip=192.0.2.9", Starling_Secret="principal")
        self.assertEqual(self.warning("block add client_ip=192.0.2.2"), "")
        self.assertIn("also carries API keys", self.warning("block add principal=192.0.2.2"))

    def test_a_block_of_an_address_warns_if_an_attribute_prefers_the_api_key(self):
        self.start("principal", "peer", attributes="principal=X-Api-Key|@client_ip,peer=@client_ip", secret_keys="peer")
        self.assertIn("also carries API keys", self.warning("block add principal=192.0.2.0/24"))
        for harmless in ("principal=alice", "peer=192.0.2.0/24"):
            self.assertNotIn("API keys", self.warning(f"block add {harmless}"))

    def test_a_secret_is_one_caller_with_any_white_space_and_any_case_of_its_scheme(self):
        self.start("principal", "user", attributes="principal=Authorization")
        marked = {"Starling_Secret": "principal"}
        self.assert_one_caller(self.ask(Authorization="Bearer k1"), self.ask(Authorization="bEARER \t k1"),
                               self.ask("principal=%09Bearer+k1+%09", **marked), self.ask_json("principal", " Bearer k1\t"))
        self.ask("user=a")
        self.assert_one_caller(self.ask("user=a+"))  # a program that writes the query means what it says

    def test_a_key_in_two_headers_is_one_caller_and_two_keys_are_refused(self):
        self.start("principal", attributes="principal=@bearer|X-Api-Key|Cookie|@client_ip")
        self.assert_one_caller(self.ask(X_Api_Key="k1", Cookie="a=b"), self.ask(Authorization="Bearer k1", X_Api_Key="k1"))
        refused = self.ask(Authorization="Bearer invented", X_Api_Key="k1")
        self.assertEqual((refused.status, refused.json()["message"]),
                         (400, "principal: expected one API key, found different ones in @bearer and X-Api-Key; send only one"))

    def test_an_ipv6_network_is_one_caller_only_where_a_mark_or_the_setting_says_so(self):
        self.start("peer", "user", address_keys="peer")
        self.assert_one_caller(self.ask("peer=2001:db8::1"), self.ask("peer=2001:DB8:0::2"), self.ask_json("peer", "2001:db8::3"))
        self.assert_one_caller(*(self.ask(f"user=2001:db8::{number}", Starling_Address="user") for number in (1, 2)))
        for query in ("user=2001:db8::1", "user=2001:db8::2", "peer=no-address"):
            self.assert_one_caller(self.ask(query))

    def test_a_source_that_never_comes_is_to_do_unless_another_stands_in(self):
        self.start("principal", attributes="principal=@bearer|X-User,tier=X-Tier")
        for _ in range(100):
            self.ask(X_User="ann")
        result, text, status = self.doctor("source_missing")
        self.assertEqual((result, status), ("failed", 3))
        self.assertIn("tier=X-Tier", text)
        self.ask(X_User="ann", X_Tier="pro")
        wait_until("only the note", lambda: self.doctor("source_unused")[::2] == ("note", 0))
        self.assertIn("principal=@bearer", self.doctor("source_unused")[1])

    def test_too_few_forwarded_addresses_are_to_do(self):
        self.start("client_ip", attributes="client_ip", trusted_hops=2)
        for number in range(20):
            self.ask(X_Forwarded_For=f"203.0.113.{number}")
        self.assertEqual(self.doctor("forwarded_short")[::2], ("failed", 3))

    def test_a_second_balancer_that_the_gateway_does_not_trust_is_a_note(self):
        self.start("client_ip", attributes="client_ip", trusted_hops=2)
        for number in range(20):
            self.ask(X_Forwarded_For=f"203.0.113.{number}, 10.0.0.1")
            self.ask(X_Forwarded_For="10.0.0.2")
        self.assertEqual(self.doctor("forwarded_direct")[::2], ("note", 0))

    def test_a_minority_of_direct_clients_is_a_note_and_each_keeps_its_address(self):
        self.start("client_ip", attributes="client_ip", trusted_hops=2)
        for number in range(20):
            for balanced in range(3):
                self.ask(X_Forwarded_For=f"203.0.{balanced}.{number}, 10.0.0.1")
            self.ask(X_Forwarded_For=f"198.51.100.{number}")
        self.assertEqual(self.doctor("forwarded_direct")[::2], ("note", 0))
        self.assertEqual([self.one.total(client_ip=f"198.51.100.{number}") for number in range(20)], [1] * 20)

    def test_one_direct_scanner_is_a_note_while_visitors_come_through_the_balancer(self):
        self.start("client_ip", attributes="client_ip", trusted_hops=2)
        for number in range(20):
            self.ask(X_Forwarded_For=f"203.0.113.{number}, 10.0.0.1")
        for _ in range(200):
            self.ask(X_Forwarded_For="198.51.100.9")
        wait_until("all checks", lambda: any(item["text"].startswith("200 check(s)") for item in self.one.advice()))
        self.assertEqual(self.doctor("forwarded_direct")[::2], ("note", 0))

    def test_a_balancer_that_has_got_an_untrusted_address_is_to_do_although_earlier_headers_were_whole(self):
        self.start("client_ip", attributes="client_ip", trusted_hops=2)
        for number in range(5):
            self.ask(X_Forwarded_For=f"203.0.113.{number}, 10.0.0.1")
        for _ in range(50):
            self.ask(X_Forwarded_For="10.0.0.2")
        wait_until("the fault", lambda: "forwarded_short" in [item["code"] for item in self.one.advice()])
        self.assertEqual(self.doctor("forwarded_short")[::2], ("failed", 3))

    def test_one_private_address_and_a_rule_that_never_matches_are_notes(self):
        self.start("inside", "outside", "many", "never")
        for number in range(100):
            self.ask(f"inside=10.1.2.3&outside=203.0.113.9&many=10.0.0.{number % 3}")
        result, text, status = self.doctor("one_private_address")
        self.assertEqual((result, text.partition(". ")[0], status), ("note", "One private address has nearly all requests of rule by-inside (10.1.2.3)", 0))
        self.assertIn("while others have had many: by-never. ", self.doctor("rule_never_matched")[1])
        shown = self.starling("doctor", "--server", self.one.address).stdout
        self.assertRegex(shown, r"Note: One private address.*load balancer[^$]*All is well")

    def test_any_method_is_decided_and_a_check_that_fails_is_told(self):
        self.start("user")
        self.assert_one_caller(*(request(self.one.address, HTTP_PORT, "/v1/check?user=a", method) for method in ("FOO", "get")))
        with socket.create_connection((self.one.address, HTTP_PORT)) as link:
            link.sendall(b"CONNECT a:1 HTTP/1.1\r\nHost: a\r\n\r\n")
            self.assertEqual(link.recv(12), b"HTTP/1.1 501")
        self.assertEqual(self.doctor("checks_failed")[::2], ("failed", 3))
        self.assertEqual(self.ask("user=a&hits=x").status, 400)
        wait_until("both in the advice", lambda: self.doctor("checks_failed")[1].startswith("2 check(s)"))

    def test_the_policy_names_each_unit(self):
        limits = ("at_once: 3", *(f"limits: [{{{unit}: 9, per: 1h}}]" for unit in ("requests", "bytes", "tokens", "usd")))
        rules = "".join(f"  - {{name: r{number}, match: {{user: '{number}'}}, {each}}}\n" for number, each in enumerate(limits))
        self.one = self.node(1, config=self.rules(f"rules:\n{rules}")).wait_ready()
        self.assertEqual([self.ask(f"user={number}").headers["RateLimit-Policy"] for number in range(5)],
                         ['"r0";q=3;qu="concurrent-requests"', '"r1";q=9;w=3600', '"r2";q=9;w=3600;qu="content-bytes"',
                          '"r3";q=9;w=3600;qu="tokens"', '"r4";q=9000000;w=3600;qu="micro-usd"'])


if __name__ == "__main__":
    main()
