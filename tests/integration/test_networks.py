#!/usr/bin/env python3
"""Rules with `by_network` on real nodes: exact counts, restarts, hidden addresses, bans and the commands."""

import json
import os
import pathlib
import signal

from harness import ClusterCase, long_window, main, wait_equal, wait_until

tree = pathlib.Path(__file__).resolve().parents[2]
limit, addresses_count = 20, 60
window = long_window()[0]
strict_rules = f"""rules:
  - {{name: address, match: {{client_ip: "*"}}, limits: [{{requests: 1000, per: {window}}}]}}
  - name: network
    match: {{client_ip: "*"}}
    by_network: {{ipv4: 24, ipv6: 48}}
    limits: [{{requests: {limit}, per: {window}}}]
    admission: strict
    overrides: [{{match: {{client_ip: [203.0.113.0/30, "2001:db8:1::/64"]}}, unlimited: true}}]
"""
# The name of a network: its addresses, an exempt one, and one of the next network.
networks = {
    "203.0.113.0/24": ("203.0.113.{}", "203.0.113.1", "203.0.114.9"),
    "2001:db8:1::/48": ("2001:db8:1:{}::7", "2001:db8:1::1", "2001:db8:2::9"),
}


class Case(ClusterCase):
    is_hidden = False

    def start(self, rules, count=3):
        settings = {"config": self.rules(rules), "address_keys": "client_ip", "max_counters": "10000"}
        settings |= {"neighborhood_host": self.neighborhood(count), "strict_wait": "5s"}
        settings |= {"secret_keys": "client_ip"} if self.is_hidden else {}
        folders = {number: self.directory / f"state-{number}" for number in range(1, count + 1)}
        for folder in folders.values():
            folder.mkdir(exist_ok=True)
        self.nodes = [self.node(number, state_dir=str(folder), **settings) for number, folder in folders.items()]
        self.wait_together(self.nodes)

    def do(self, words, code=0):
        done = self.starling(*words.split(), "--server", self.nodes[-1].address)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def passing(self, pattern, first=10, count=addresses_count):
        """One request from each address, to the nodes in turn."""
        answers = [
            self.nodes[number % len(self.nodes)].check(client_ip=pattern.format(number))
            for number in range(first, first + count)
        ]
        return sum(answer.status == 200 for answer in answers)

    def name_of(self, network):
        return "client_ip=" + (self.fingerprint(network) if self.is_hidden else network)

    def top(self, rule):
        rows = json.loads(self.do(f"top --rule {rule} -o json"))["rows"]
        return {row["principal"]: (row["used"], row["limit"]) for row in rows}

    def wait_shown(self, caller, words):
        """A node knows a fingerprint a moment after the node that has seen the address."""
        arguments = ("counters", "show", caller, "--server", self.nodes[-1].address)
        wait_until(f"{words!r} for {caller}", lambda: words in self.starling(*arguments).stdout)


class Shown(Case):
    def test_a_network_passes_exactly_its_limit_also_after_a_restart_from_disk(self):
        self.start(strict_rules)
        for pattern, _, _ in networks.values():
            self.assertEqual(self.passing(pattern, count=8), 8)
        for left in (limit - 8, 0):
            for node in self.nodes:
                node.signal(signal.SIGTERM)
            self.assertEqual([node.wait_exit() for node in self.nodes], [0, 0, 0])
            self.start(strict_rules)
            self.assertEqual([self.passing(pattern, first=100) for pattern, _, _ in networks.values()], [left, left])
        for network, (_, _, neighbour) in networks.items():
            self.wait_shown(self.name_of(network), f"{limit} of {limit}")
            self.assertEqual(self.passing(neighbour), limit)

    def test_the_commands_take_the_name_of_a_network_or_one_of_its_addresses(self):
        self.start(strict_rules)
        for network, (pattern, exempt, _) in networks.items():
            self.assertEqual((self.passing(exempt), self.passing(pattern)), (addresses_count, limit))
            name = self.name_of(network)
            wait_equal("the network in top", lambda name=name: self.top("network").get(name), (limit, limit))
            for caller in (name, f"client_ip={network}", f"client_ip={pattern.format(250)}"):
                self.wait_shown(caller, f"rule network counts this caller as {name}")
                self.wait_shown(caller, f"{limit} of {limit}")
            for address in self.top("address"):
                self.do(f"counters show {address}")

            self.do(f"counters set --rule network --used {limit - 3} {name}")
            caller = {"client_ip": pattern.format(10)}
            for node in self.nodes:
                wait_until(
                    "the correction", lambda node=node, caller=caller: node.check(**caller, hits=0).status == 200
                )
            self.assertEqual(self.passing(pattern), 3)
        if self.is_hidden:
            self.assertNotRegex(
                self.do("top") + "".join(node.log() for node in self.nodes), r"203\.0\.113\.\d\d|db8:1:\d"
            )

    def test_a_ban_denies_the_network_apart_from_an_exempt_address(self):
        self.start(strict_rules + "    ban: 2h\n")
        for network, (pattern, exempt, neighbour) in networks.items():
            self.assertEqual(self.passing(pattern), limit)

            def reasons(pattern=pattern):
                return {node.check(client_ip=pattern.format(250)).headers.get("Starling-Reason") for node in self.nodes}

            wait_equal("the ban on all nodes", reasons, {"banned"})
            self.assertEqual((self.passing(exempt), self.passing(neighbour, count=5)), (addresses_count, 5))
            name = self.name_of(network)
            wait_until("the ban in the list", lambda name=name: name in self.do("ban list"))
            self.wait_shown(name, "banned")
            self.do(f"ban lift --rule network {name}")
            wait_equal("the end of the ban", reasons, {None})

    def test_a_change_for_a_part_of_a_network_is_warned_of(self):
        self.start(strict_rules, 1)
        for words, is_warned in (
            (f"override set --rule network client_ip=198.51.100.7 --limit 50/{window}", True),
            ("ignore add client_ip=198.51.100.8", True),
            ("ignore add 198.51.100.9", True),
            ("ignore add --rule address client_ip=198.51.100.10", False),
            ("ignore add client_ip=192.0.2.0/24", False),
            ("block add client_ip=198.51.100.11", False),
        ):
            said = self.do(words)
            self.assertEqual("only a part of a network" in said, is_warned, said)


class Hidden(Shown):
    is_hidden = True

    def test_a_block_of_the_fingerprint_of_a_network_is_refused_and_one_of_an_address_applies(self):
        self.start(strict_rules)
        for network, address in (("198.51.100.0/24", "198.51.100.7"), ("2001:db8:5::/48", "2001:db8:5::7")):
            name = self.name_of(network)
            self.assertEqual(self.passing(address, first=0, count=1), 1)
            self.wait_shown(name, f"1 of {limit}")
            for words in (f"block add {name}", f"block add {name.split('=')[1]}", f"ignore add {name}"):
                self.assertIn("give the network itself", self.do(words, 1))
            self.assertEqual(json.loads(self.do("override list -o json"))["overrides"], [])

            self.assertNotIn("give the network itself", self.do(f"block add {self.name_of(address)}"))
            self.assertEqual(self.nodes[-1].check(client_ip=address).headers["Starling-Reason"], "blocked")
            self.do(f"block remove {self.name_of(address)}")

    def test_the_fingerprint_of_a_network_needs_the_other_keys_of_its_rule(self):
        self.start(strict_rules.replace('    match: {client_ip: "*"}', '    match: {client_ip: "*", path: /login}'), 1)
        self.nodes[0].check(client_ip="198.51.100.7", path="/login")
        name = self.name_of("198.51.100.0/24")
        self.assertIn("also give the other keys", self.do(f"counters show {name}", 1))
        self.assertIn(f"1 of {limit}", self.do(f"counters show {name} path=/login"))

        # No node knows yet whether the new block covers the hidden network.
        self.do("block add client_ip=192.0.2.0/24")
        self.assertIn("after the caller's next request", self.do(f"counters show {name} path=/login", 1))
        self.nodes[0].check(client_ip="198.51.100.7", path="/login")
        self.assertIn(f"2 of {limit}", self.do(f"counters show {name} path=/login"))

        # Each further block is news again.
        self.do("block add client_ip=198.51.100.0/24")
        self.assertIn("after the caller's next request", self.do(f"counters show {name} path=/login", 1))


class Commands(Case):
    def test_the_name_of_a_network_fits_a_rule_that_matches_only_addresses(self):
        self.start(strict_rules.replace('"*"', '"::/0"').replace("2001:db8:1::/64", "2001:db8:9::/64"), 1)
        self.do("counters set --rule network --used 15 client_ip=2001:db8:1::/48")
        self.assertEqual((self.passing("2001:db8:1:{}::7"), self.passing("203.0.113.{}")), (5, addresses_count))
        self.assertIn(f"{limit} of {limit}", self.do("counters show client_ip=2001:db8:1::/48"))
        self.assertIn("each ipv4 /24, each ipv6 /48", self.do("status"))

    def test_the_name_of_a_network_serves_if_its_first_address_is_exempt_or_not_matched(self):
        rule = {"name": "network", "by": ["client_ip"], "by_network": {"ipv4": 24, "ipv6": 56}, "ban": "2h"}
        rule["match"] = {"client_ip": ["198.51.100.64/26", "192.0.2.70", "203.0.113.0/24", "2001:db8::/32"]}
        rule["overrides"] = [{"match": {"client_ip": ["203.0.113.0/28", "2001:db8:5::/64"]}, "unlimited": True}]
        self.start(json.dumps({"rules": [rule | {"limits": [{"requests": 2, "per": window}]}]}), 1)
        for network, address in (
            ("198.51.100.0/24", "198.51.100.70"),
            ("192.0.2.0/24", "192.0.2.70"),
            ("203.0.113.0/24", "203.0.113.70"),
            ("2001:db8:5::/56", "2001:db8:5:7::1"),
        ):
            self.assertEqual(self.passing(address, count=4), 2)
            self.assertIn("2 of 2", self.do(f"counters show client_ip={network}"))
            self.do(f"ban lift --rule network client_ip={network}")
            self.do(f"counters reset --rule network client_ip={network}")
            self.assertEqual(self.passing(address, count=1), 1, network)

    def test_usage_knows_the_limit_of_a_network_beside_exempt_addresses(self):
        rules = strict_rules.replace(f"{limit}, per: {window}", f"{limit}, per: year")
        self.start(rules, 2)
        for part in ("198.51.100.7", "203.0.113.0/29", "203.0.113.248/29"):
            self.do(f"override set --rule network client_ip={part} --unlimited")
        for address in ("203.0.113.9", "198.51.100.9"):
            self.nodes[0].check(client_ip=address)

        def limits():
            listed = self.starling("usage", "-o", "json", "--server", self.nodes[1].address).stdout
            return [row["limit"] for row in json.loads(listed or "{}").get("rows", [])]

        wait_equal("the limits on the node that had no check", limits, [limit, limit])

        self.do("override set --rule network client_ip=198.51.100.0/24 --unlimited")
        wait_equal("no limit for a network that is exempt", lambda: set(limits()), {limit, None})

    def test_a_name_that_is_wider_than_the_networks_of_a_rule_lifts_no_ban(self):
        rule = {"name": "network", "by": ["client_ip"], "by_network": {"ipv4": 24}, "ban": "2h"}
        rule["match"] = {"client_ip": ["198.51.0.0/24", "198.51.100.0/24"]}
        self.start(json.dumps({"rules": [rule | {"limits": [{"requests": 2, "per": window}]}]}), 1)
        for address in ("198.51.0.7", "198.51.100.7"):
            self.assertEqual(self.passing(address, count=4), 2)
            self.assertIn("has not banned", self.do("ban lift --rule network client_ip=198.51.0.0/16", 1))
            self.assertEqual(self.passing(address, count=1), 0)

    def test_a_rule_for_all_of_ipv6_may_stay_unused(self):
        rules = [
            {"name": name, "match": {"client_ip": value}, "limits": [{"requests": 9999, "per": window}]}
            for name, value in (("all", "*"), ("ipv6", "::/0"), ("office", "2001:db8::/32"))
        ]
        rules[1]["by_network"] = {"ipv6": 56}
        self.start(json.dumps({"rules": rules}), 1)
        self.nodes[0].hit(1000, client_ip="203.0.113.1")
        wait_until("the note", lambda: "while others have had many: office. " in self.do("doctor"))

    def test_blocks_and_overrides_see_single_addresses_and_a_partial_amount_is_warned_of(self):
        self.start(strict_rules, 1)
        self.do("block add client_ip=203.0.113.10")
        self.assertEqual(self.passing("203.0.113.{}", count=5), 4)
        self.do("block add client_ip=203.0.113.0/24")
        self.assertEqual(self.passing("203.0.113.{}", count=5), 0)
        for override, is_warned in (
            (f"198.51.100.0/25 --limit 50/{window}", True),
            ("198.51.100.7 --unlimited", False),
            (f"192.0.2.0/24 --limit 50/{window}", False),
        ):
            said = self.do(f"override set --rule network client_ip={override}")
            self.assertEqual("only a part of a network" in said, is_warned, said)
        self.assertEqual(self.passing("192.0.2.{}"), 50)

    def test_files_are_checked_and_compared_without_a_node(self):
        old, new = self.rules(strict_rules), self.rules(strict_rules.replace("ipv4: 24", "ipv4: 22"), "new.yaml")
        self.assertIn(
            "client_ip=203.0.112.0/22", self.starling("check", "--config", new, "client_ip=203.0.113.9").stdout
        )
        lost = json.loads(self.starling("config", "diff", old, new, "-o", "json").stdout)["lost_counts"]
        self.assertEqual([(each["cause"], "IPv4" in each["text"]) for each in lost], [("by_network", True)])
        self.assertEqual(self.starling("config", "validate", "--strict", old).stderr, "")

        for guess in ('match: {client_ip: "*/24"}', 'match: {client_ip: "*"}, by: [client_ip/24]'):
            path = self.rules(f"rules: [{{name: guess, {guess}, limits: [{{requests: 99, per: 1m}}]}}]")
            done = self.starling("config", "validate", "--strict", path)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertRegex(done.stderr, r"^\S+ note: rule .guess. .*`by_network: .*\n$")

        path = self.rules('rules: [{name: other, match: {script: "*/1"}, limits: [{requests: 99, per: 1m}]}]')
        self.assertNotIn("by_network", self.starling("config", "validate", path).stderr)

    def test_an_amount_for_the_logins_of_addresses_leaves_that_of_their_network_alone(self):
        shipped = (tree / "scripts/gateways/website-rules.yaml").read_text(encoding="utf-8")
        raised = '      - {match: {client_ip: "2001:db8:5::/48"}, limits: [{requests: 40, per: 10m}]}\n'
        path = self.rules(shipped.replace("      # To give one", raised + "      # To give one"))
        said = self.starling("check", "--config", path, "client_ip=2001:db8:5::1", "method=POST", "path=/login").stdout
        self.assertRegex(said, r"(?m)^login +.*\b40\b")
        self.assertRegex(said, r"(?m)^login-network +.*\b100\b")

    def test_a_reload_with_a_wrong_prefix_changes_nothing(self):
        self.start(strict_rules, 1)
        (node,) = self.nodes
        digest = node.status()["rules_digest"]
        self.assertEqual(self.passing("203.0.113.{}", count=5), 5)
        os.replace(self.rules(strict_rules.replace("ipv4: 24", "ipv4: 48"), "next"), self.directory / "rules.yaml")
        node.signal(signal.SIGHUP)
        node.wait_log("by_network: ipv4: expected a prefix length from 8 to 32")
        self.assertEqual((node.status()["rules_digest"], self.passing("203.0.113.{}")), (digest, limit - 5))


class WiderNetworks(Case):
    """Commands get the name that `top` prints, while a rule, an override or a block names a wider network."""

    def start_with(self, **fields):
        rule = {"name": "site", "match": {"client_ip": "*"}, "limits": [{"requests": 5, "per": window}]}
        self.start(json.dumps({"rules": [rule | fields]}), 1)

    def test_the_amount_of_a_wider_override_is_shown(self):
        wider = {"match": {"client_ip": ["2001:db8:5::/48", "198.51.0.0/16"]}}
        self.start_with(by_network={"ipv4": 24}, overrides=[wider | {"limits": [{"requests": 100, "per": window}]}])
        for address, name in (("2001:db8:5:2::7", "2001:db8:5:2::/64"), ("198.51.100.7", "198.51.100.0/24")):
            self.assertEqual(self.passing(address, count=10), 10)
            self.assertIn(f"client_ip={name}", self.top("site"))
            said = self.do(f"counters show client_ip={name}")
            self.assertIn("10 of 100", said)
            self.assertNotIn("denied", said)

    def test_a_wider_block_is_shown_but_not_one_of_the_first_addresses(self):
        self.start_with(by_network={"ipv4": 24})
        self.do("block add client_ip=2001:db8:5::/48")
        self.do("block add client_ip=198.51.100.0/28")
        self.assertIn("blocked", self.do("check client_ip=2001:db8:5:2::/64", 3))
        self.assertIn("blocked", self.do("counters show client_ip=2001:db8:5:2::/64"))
        self.assertNotIn("blocked", self.do("check client_ip=198.51.100.0/24"))

    def test_a_ban_is_lifted_under_a_rule_for_all_of_ipv6(self):
        self.start_with(match={"client_ip": "::/0"}, ban="2h")
        self.assertEqual(self.passing("2001:db8:5:2::7", count=7), 5)
        self.do("ban lift --rule site client_ip=2001:db8:5:2::/64")
        self.do("counters reset --rule site client_ip=2001:db8:5:2::/64")
        self.assertEqual(self.passing("2001:db8:5:2::7", count=1), 1)

    def test_a_ban_is_lifted_after_a_wider_exemption(self):
        self.start_with(ban="2h")
        self.assertEqual(self.passing("2001:db8:5:2::7", count=7), 5)
        self.do("override set --rule site client_ip=2001:db8:5::/48 --unlimited")
        self.do("ban lift --rule site client_ip=2001:db8:5:2::/64")


if __name__ == "__main__":
    main()
