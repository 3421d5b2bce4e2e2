#!/usr/bin/env python3
"""The pages on running nodes and on their APIs show what the product prints. See harness/transcript.py."""

import json
import re

from harness import ClusterCase, main, wait_equal, wait_until
from harness.case import tree
from harness.transcript import Transcript, duration, repeat_if_window_ends

minute_s, hour_s, day_s = 60, 3600, 86400
node_columns = ["RULES", "DECIDED/S", "DENIED/S", "MEMORY"]
rates = [r"(?<![\w.])([\d.]+)(?: \w+)?/s\b"]
json_times = [r'"(?:\w+_ms|rtt_us|ends_in_s|window_id)": ?([^,}\n]+)']
no_sudo = {"sudo": "env"}  # the node runs as the test's own user


class GuideCase(ClusterCase):
    def start(self, guide, count=1, **settings):
        """Ready nodes with the first rules of the page."""
        return self.cluster(count, config=self.rules(guide.block("yaml", "rules:")), **settings)


class Guides(GuideCase):
    def packaged_rules(self):
        return self.rules((tree / "src/install/rules.yaml").read_text(encoding="utf-8"))

    @repeat_if_window_ends(minute_s)
    def test_first_limit(self):
        """tests/package/readme.py follows the steps that need root and nginx."""
        with Transcript(self, "docs/first-limit.md", stand_ins={"/etc/starling": self.directory} | no_sudo) as guide:
            packaged = (tree / "src/install/rules.yaml").read_text(encoding="utf-8")
            config = self.rules(re.sub(r"(?m)^rules:\n(?: .*\n)+", guide.block("yaml"), packaged))
            node = self.node(1, config=config).wait_ready()
            self.assertEqual([node.check(client_ip=node.address).status for _ in range(6)], [200] * 5 + [429])
            guide.run("top", wait=True, varies=rates)

    def test_cluster(self):
        addresses = {f"10.0.0.{number}": self.subnet.host(number) for number in (1, 2, 3)}
        with Transcript(self, "docs/cluster.md", stand_ins=addresses) as guide:
            self.cluster(3, config=self.packaged_rules())
            guide.run_remaining(wait=True, columns=["RULES", "MEMORY"])

    @repeat_if_window_ends(hour_s)
    def test_troubleshooting(self):
        with Transcript(self, "docs/troubleshooting.md") as guide:
            node, _ = self.start(guide, 2, cluster="shop")
            node.hit(200, username="alice")
            guide.run("doctor", code=3, wait=True, varies=[r"within (\d+) ms"])
            guide.run("nodes", wait=True, columns=node_columns, varies=rates)
            guide.run("status", wait=True, varies=rates)
            guide.run("check username")
            guide.run("check user", columns=["RESET"])
            node.hit(100, user="mallory")
            self.assertEqual({node.check(user="mallory").status for _ in range(12)}, {429})
            guide.run_remaining(wait=True, varies=rates, columns=["ENDS IN"])

    @repeat_if_window_ends(minute_s)
    def test_overrides(self):
        with Transcript(
            self, "docs/overrides.md", "Give a caller another limit", "Enforce and ignore callers", "Correct a count"
        ) as guide:
            (node,) = self.start(guide)
            node.hit(60, user="alice")
            guide.run_remaining(columns=["ENDS IN"])
        with Transcript(self, "docs/blocks.md", "", "Public lists", stand_ins=no_sudo) as guide:
            for words in ("printf", "echo 192", "--dry-run", "<html>"):
                guide.run(words)
            guide.run("block load", code=1)
            guide.run_remaining()
        with Transcript(self, "docs/overrides.md", "Load many overrides") as guide:
            self.rules(guide.block("yaml", "overrides:"), "overrides.yaml")
            guide.run("sed")
            guide.run("load bad.yaml", code=1)
            guide.run_remaining()

    @repeat_if_window_ends(day_s)
    def test_a_backup_of_a_running_node_has_its_counts(self):
        state = self.directory / "state"
        with Transcript(self, "docs/saved-counts.md", stand_ins={"/var/lib/starling": state}) as guide:
            config = self.one_rule(100, "month")
            node = self.node(1, config=config, state_dir=state, state_interval="1s").wait_ready()
            node.hit(37, principal="alice")
            counted_at_ms = node.status()["node"]["uptime_ms"]
            wait_until("the next save", lambda: saved_at_ms(node) > counted_at_ms + 500)
            guide.run_remaining(wait=True)
        node.kill()
        restored = self.node(2, config=config, state_dir=self.directory / "backup").wait_ready()
        self.wait_totals([restored], 37, principal="alice")

    @repeat_if_window_ends(day_s)
    def test_usage(self):
        with Transcript(self, "docs/usage.md") as guide:
            (node,) = self.start(guide, state_dir=self.directory / "state", state_names="on")
            guide.shell("curl -X POST '127.0.0.1:8080/v1/report?user=alice&usd=12.5'")
            node.hit(1, customer="c7", hits=5950)
            node.hit(1, customer="c8", hits=100)
            guide.run_remaining(wait=True)

    def test_choosing_limits(self):
        """Each caller sends all its hits in one check, so the figures do not depend on where windows end."""
        with Transcript(self, "docs/choosing-limits.md") as guide:
            (node,) = self.start(guide)
            amounts = [int(240 / rank**0.8) for rank in range(1, 501)]
            with node.session() as session:
                for number, hits in enumerate(amounts, 1):
                    session.check(user=f"u{number}", hits=hits)
            wait_suggestion(node, "api", sum(amounts))
            guide.run(varies=[rf"for ({duration})"])

    def test_evaluating(self):
        with Transcript(self, "docs/evaluating.md") as guide:
            guide.run_remaining()


class Interfaces(GuideCase):
    @repeat_if_window_ends(hour_s)
    def test_check_api(self):
        with Transcript(self, "docs/asking.md") as guide:
            (node,) = self.start(guide)
            node.hit(100, user="mallory")
            guide.run("user=alice")
            guide.run("user=mallory", varies=[r"Content-Length: (\d+)", r'retry in ([^"]+)'])
            with Transcript(self, "protocol/gateways.md", "Explain a check") as protocol:
                protocol.run("explain=1", varies=json_times)
            for words in ("/v1/renew", "/v1/report", "/healthcheck", "starling-limit"):
                guide.run(words)
            guide.run("/json", varies=[rf'"({duration})"'])
            node.kill()
            page = (tree / "docs/asking.md").read_text(encoding="utf-8")
            self.start(guide, attributes=re.search(r"--attributes '(.*)'", page)[1], trusted_hops="1")
            guide.run("/v1/check/orders")

    @repeat_if_window_ends(hour_s)
    def test_admin_api(self):
        with Transcript(self, "docs/admin-api.md") as guide:
            node, _ = self.start(guide, 2)
            node.hit(1, user="alice", hits=850)
            node.hit(1, team="ads", hits=8)
            wait_until("a ban", lambda: node.check(client_ip="203.0.113.7") and node.get("/v1/bans").json()["bans"])
            wait_suggestion(node, "search", 8)
            guide.run("/v1/nodes", wait=True)
            guide.run_remaining(varies=[*json_times, r";w=(\d+)"])  # months differ in length

    def test_log_lines(self):
        rules = """rules:
          - {name: per-user, match: {user: "*"}, limits: [{requests: 100, per: 1m}]}
          - {name: plan, match: {customer: "*"}, limits: [{requests: 100, per: month}]}"""
        node = self.node(1, config=self.rules(rules), log_format="json", log_denials="on").wait_ready()
        wait_until("a denial", lambda: node.check(user="alice", hits=100).status == 429)
        for amount in (500, 1000):
            command = f"override set --rule plan customer=c1 --limit {amount}/month --as billing"
            self.starling(*command.split(), "--server", node.address)

        def events(text):
            return [json.loads(line) | {"ts": ""} for line in re.findall(r'(?m)^(\{"ts".*)\n', text)]

        printed = events((tree / "docs/operating.md").read_text(encoding="utf-8"))
        self.assertEqual([event["msg"] for event in printed], ["denied", "audit"])
        wait_equal("the missing lines", lambda: [each for each in printed if each not in events(node.log())], [])


def saved_at_ms(node):
    status = node.status()
    ago_ms = status["saved"]["last_ms_ago"]
    return 0 if ago_ms is None else status["node"]["uptime_ms"] - ago_ms


def wait_suggestion(node, rule, hits):
    wait_equal("the hits seen", lambda: node.get(f"/v1/suggest?rule={rule}").json()["limits"][0]["total"], hits)


if __name__ == "__main__":
    main()
