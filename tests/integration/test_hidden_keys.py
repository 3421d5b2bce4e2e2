#!/usr/bin/env python3
"""`--secret-keys` changes what a node shows, and not what it decides. SECRET_SEEDS=A:B draws other setups."""

import json
import os
import random
from urllib.parse import urlencode

from harness import HTTP_PORT, ClusterCase, main, request

first_seed, last_seed = map(int, os.environ.get("SECRET_SEEDS", "1:30").split(":"))
addresses = ["192.0.2.1", "192.0.2.2", "198.51.100.7", "2001:db8::1", "2001:db8::2", "2001:DB8:0:1::1"]
networks = ["192.0.2.0/24", "2001:db8::/64"]
# These need no respelling, and none spells an address.
api_keys = ["k-1", "k-2", "K-2", "sk-0123456789abcdef", "Bearer k-1", "cafe"]
hosts = ["shop.example", "192.0.2.1"]
sources = {
    "client_ip": ["@client_ip", "X-Real-IP|@client_ip", "X-Peer|@client_ip", "X-Peer"],
    "principal": [
        "X-Api-Key|@client_ip",
        "X-Key|@client_ip",
        "@bearer|@client_ip",
        "X-Key|X-Real-IP|@client_ip",
        "X-Key",
    ],
    "peer": ["@client_ip", "X-Peer|@client_ip"],  # it is in --address-keys
    "site": ["@host", "@host|@client_ip"],
}
values = {"client_ip": addresses, "principal": api_keys + addresses, "peer": addresses, "site": hosts}


def draw_value(draw, key):
    return draw.choice(values[key] + (networks if key != "site" else []))


def draw_limits(draw):
    return [{"requests": draw.randint(2, 12), "per": "366d"}]


def draw_rule(draw, name):
    keys = draw.sample(sorted(sources), draw.choice([1, 1, 2]))
    rule = {"name": name, "match": dict.fromkeys(keys, "*"), "limits": draw_limits(draw)}
    if draw.random() < 0.2:
        rule["match"][keys[0]] = draw_value(draw, keys[0])
    elif draw.random() < 0.5:
        rule["overrides"] = [{"match": {keys[0]: draw_value(draw, keys[0])}, "limits": draw_limits(draw)}]
    return rule


def draw_command(draw, rules):
    rule = draw.choice(rules)
    key = draw.choice(sorted(rule["match"]))
    caller = f"{key}={draw_value(draw, key)}"
    return draw.choice(
        [
            ["block", "add", caller],
            ["block", "remove", caller],
            ["ignore", "add", caller],
            ["override", "set", "--rule", rule["name"], "--match", caller, "--limit", "20/366d"],
        ]
    )


def draw_request(draw):
    """The query and the headers of a check."""
    key = draw.choice(api_keys)
    optional = {
        "X-Forwarded-For": draw.choice(addresses),
        "X-Real-IP": draw.choice(addresses),
        "X-Peer": draw.choice(addresses),
        "X-Api-Key": key,
        "X-Key": key,
        "Authorization": f"Bearer {draw.choice(api_keys[:4])}",
    }
    headers = {name: value for name, value in optional.items() if draw.random() < 0.6}
    query = {name: draw.choice(values[name]) for name in sources if draw.random() < 0.1}
    return urlencode(query), {**headers, "Host": draw.choice(hosts)}


def decision(node, query="", headers=None):
    answer = request(node.address, HTTP_PORT, f"/v1/check?{query}", headers=headers)
    left = [policy.split(";t=")[0] for policy in (answer.headers["RateLimit"] or "").split(",")]
    return answer.status, answer.headers["Starling-Rule"], answer.headers["Starling-Reason"], left


class HiddenKeys(ClusterCase):
    def start(self, attributes, **settings):
        rules = [{"name": "api", "match": {"principal": "*"}, "limits": [{"requests": 3, "per": "366d"}]}]
        config = self.rules(json.dumps({"rules": rules}))
        return self.node(1, config=config, attributes=attributes, trusted_hops="1", **settings).wait_ready()

    def passed(self, node, count, address, key=""):
        headers = {"X-Forwarded-For": address} | dict.fromkeys(("X-Api-Key", "X-Key", "X-Key-Id", "X-Client-Id"), key)
        return [decision(node, headers=headers)[0] for _ in range(count)].count(200)

    def test_drawn_setups_decide_the_same_with_hidden_keys(self):
        for seed in range(first_seed, last_seed + 1):
            draw = random.Random(seed)
            rules = [draw_rule(draw, f"rule-{number}") for number in range(draw.randint(1, 4))]
            settings = {
                "config": self.rules(json.dumps({"rules": rules})),
                "attributes": ",".join(f"{key}={draw.choice(each)}" for key, each in sources.items()),
                "address_keys": draw.choice(["peer", "peer,client_ip"]),
                "trusted_hops": draw.choice("011"),
            }
            hidden = ",".join(draw.sample(sorted(sources), draw.randint(1, 4)))
            nodes = [self.node(1, **settings).wait_ready(), self.node(2, secret_keys=hidden, **settings).wait_ready()]
            story = [f"seed {seed}, hidden: {hidden}, {settings}, {rules}"]

            for _ in range(80):
                if draw.random() < 0.05:
                    command = draw_command(draw, rules)
                    story.append(" ".join(command))
                    results = [self.starling(*command, "--server", node.address).returncode for node in nodes]
                else:
                    command = draw_request(draw)
                    results = [decision(node, *command) for node in nodes]
                self.assertEqual(*results, f"{story}: {command}")
            for node in nodes:
                node.kill()

    def test_a_hidden_key_that_spells_an_address_does_not_spend_the_limit_of_that_address(self):
        declared = [(header, {"address_keys": "principal"}) for header in ("X-Key", "X-Key-Id", "X-Client-Id")]
        for header, more in (("X-Api-Key", {}), ("X-Key", {}), *declared):
            node = self.start(f"principal={header}|@client_ip", secret_keys="principal", **more)
            self.assertEqual(self.passed(node, 5, "192.0.2.1", key="192.0.2.2"), 3)
            self.assertEqual(self.passed(node, 5, "192.0.2.2"), 3)
            # A header that is always a secret loses such a value. In another it is a key like any other.
            self.assertEqual(self.passed(node, 5, "192.0.2.1"), 0 if header == "X-Api-Key" else 3)
            self.assertNotIn("192.0.2.", str(node.get("/v1/top").body))
            node.kill()

    def test_clients_whose_address_comes_in_a_header_keep_their_own_limits(self):
        usual = ("X-Real-IP", "X-Azure-ClientIP", "CF-Connecting-IPv6", "X-Envoy-External-Address")
        for header in (*usual, "X-Remote-Address", "IP-Address", "X-Origin"):
            node = self.start(f"principal=X-Key|{header}|@client_ip", secret_keys="principal")
            for address in addresses[:2]:
                for forged in (address, f"{header} {address}"):
                    decision(node, headers={"X-Key": forged})
                statuses = [decision(node, headers={header: address})[0] for _ in range(4)]
                self.assertEqual(statuses, [200, 200, 200, 429], header)

            # In an unusual header, a node takes only the client's own address for an address.
            self.starling("block", "add", "principal=192.0.2.9", "--server", node.address)
            self.assertEqual(decision(node, headers={header: "192.0.2.9"})[2] == "blocked", header in usual)
            self.assertEqual(
                decision(node, headers={header: "192.0.2.9", "X-Forwarded-For": "192.0.2.9"})[2], "blocked"
            )
            mapped = dict.fromkeys((header, "X-Forwarded-For"), "::ffff:192.0.2.9")
            self.assertEqual(decision(node, headers=mapped)[2], "blocked")
            node.kill()

    def test_a_hidden_header_with_addresses_brings_no_advice_about_proxies(self):
        rules = [{"name": "api", "match": {"principal": "*"}, "limits": [{"requests": 3, "per": "366d"}]}]
        settings = {"attributes": "principal=X-Origin|@client_ip", "secret_keys": "principal"}
        node = self.node(1, config=self.rules(json.dumps({"rules": rules})), **settings).wait_ready()
        decision(node, headers=dict.fromkeys(("X-Origin", "X-Forwarded-For"), "192.0.2.1"))
        self.assertIn(b"starling_forwarded_ignored_total 0\n", node.get("/metrics").body)
        decision(node, headers={"X-Forwarded-For": "192.0.2.1"})
        self.assertIn(b"starling_forwarded_ignored_total 1\n", node.get("/metrics").body)

    def test_a_block_of_the_fingerprint_of_an_ipv6_client_warns_that_it_matches_nobody(self):
        rules = [{"name": "site", "match": {"client_ip": "*"}, "limits": [{"requests": 3, "per": "366d"}]}]
        settings = {"attributes": "client_ip", "secret_keys": "client_ip", "trusted_hops": "1"}
        node = self.node(1, config=self.rules(json.dumps({"rules": rules})), **settings).wait_ready()
        for address, blocked, applies in (
            ("2001:db8::1", "2001:db8::/64", False),
            ("2001:db8:0:1::1", "2001:db8:0:1::1", True),
            ("192.0.2.1", "192.0.2.1", True),
        ):
            headers = {"X-Forwarded-For": address}
            decision(node, headers=headers)
            fingerprint = self.starling("fingerprint", blocked).stdout.strip()
            done = self.starling("block", "add", f"client_ip={fingerprint}", "--server", node.address)
            self.assertEqual("matches nobody" not in done.stdout + done.stderr, applies)
            self.assertEqual(decision(node, headers=headers)[2] == "blocked", applies)

        never_seen = self.starling("fingerprint", "192.0.2.2").stdout.strip()
        done = self.starling("block", "add", f"client_ip={never_seen}", "--server", node.address)
        self.assertNotIn("matches nobody", done.stdout + done.stderr)

    def test_the_case_of_a_header_in_the_settings_changes_no_count(self):
        for header, status in (("X-Origin", 200), ("x-origin", 429)):
            node = self.start(f"principal={header}|@client_ip", secret_keys="principal", state_dir=str(self.directory))
            self.assertEqual([decision(node, headers={header: "192.0.2.1"})[0] for _ in range(3)], [status] * 3)
            node.terminate()

    def test_a_block_of_a_hidden_address_applies_to_each_of_its_spellings(self):
        node = self.start("none", secret_keys="principal")
        for spellings in (("2001:db8::a", "2001:DB8:0:0:0:0:0:A"), ("192.0.2.1", "::ffff:192.0.2.1")):
            for caller in (prefix + each for prefix in ("principal=", "") for each in spellings):
                for verb, is_blocked in (("add", True), ("remove", False)):
                    done = self.starling("block", verb, caller, "--server", node.address)
                    self.assertEqual(done.returncode, 0, done.stderr)
                    for each in spellings:
                        reason = decision(node, urlencode({"principal": each}))[2]
                        self.assertEqual(reason == "blocked", is_blocked, f"{verb} {caller}: {each}")
                    self.assertNotRegex(str(node.get("/v1/overrides").body), r"2001:|192\.0")

    def test_saved_counts_are_found_whether_or_not_their_key_is_hidden(self):
        for passed_count, settings in ((2, {}), (1, {"secret_keys": "principal"}), (0, {})):
            node = self.start("principal=X-Key|@client_ip", state_dir=str(self.directory), **settings)
            for caller in (("192.0.2.1",), ("2001:db8::1",), ("192.0.2.1", "k-1")):
                self.assertEqual(self.passed(node, 2, *caller), passed_count, caller)
            node.terminate()


if __name__ == "__main__":
    main()
