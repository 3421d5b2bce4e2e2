#!/usr/bin/env python3
"""The guides to installation, security and the kinds of limits show what the product prints."""

import os
import textwrap

from harness import ClusterCase, main
from harness.case import tree
from harness.certificates import Authority
from harness.transcript import (
    Transcript,
    blocks,
    duration,
    masked,
    repeat_if_window_ends,
)

installed_rules = (tree / "src/install/rules.yaml").read_text(encoding="utf-8")
is_rewriting = os.environ.get("STARLING_REWRITE_DOCS") == "1"
# Slow buckets keep the verdicts independent of the machine's speed. Output for the page needs the real times.
slow_minute = {} if is_rewriting else {"1m": "12h"}
slow_minute_s = 12 * 3600
no_sudo = {"sudo": "env"}  # the node runs as the test's own user
bucket_level = r"bucket, \d+ per 1m (\d+)"
reset_time = rf"({duration}) allows"


class GuideCase(ClusterCase):
    def serve(self, rules, **settings):
        return self.node(1, config=self.rules(rules), **settings).wait_ready()

    def assert_prints(self, guide, command, page, index, **masks):
        """Compares with the page's `text` block of this index. It is for `sh` blocks, which tests/interop runs too."""
        code, output = guide.shell(command)
        self.assertEqual(code, 0, output)
        text = (tree / page).read_text(encoding="utf-8")
        _, block = list(blocks(text, "text"))[index]
        printed, found = masked(block["body"], **masks), masked(output, **masks)
        if is_rewriting and printed != found:
            (tree / page).write_text(text[: block.start("body")] + output + text[block.end("body") :], encoding="utf-8")
        else:
            self.assertEqual(printed, found, f"{page}: output of `{command}`")


class Setup(GuideCase):
    def test_the_installed_rules_allow_a_check(self):
        with Transcript(self, "docs/install.md", stand_ins=no_sudo) as guide:
            self.serve(installed_rules)
            guide.run(varies=[reset_time])

    def test_guarded_admission_reduces_the_excess_between_regions(self):
        with Transcript(self, "docs/regions.md") as guide:
            guide.run_remaining()


class Securing(GuideCase):
    def test_the_status_shows_the_id_of_the_gossip_key(self):
        any_id = [r"\b[0-9a-f]{8}\b"]
        with Transcript(self, "docs/securing.md", "Encrypt gossip") as guide:
            guide.run("umask")
            key_id = guide.run("--ids", varies=any_id).strip()
            self.node(1, key_file=str(self.directory / "starling.keys")).wait_ready()
            self.assertIn(key_id, guide.run("status", varies=any_id))

    def test_a_command_presents_a_client_certificate(self):
        authority = Authority(self.directory)
        certificate, key = map(str, authority.issue("node", self.subnet.host(1)))
        files = dict(zip(("ca.crt", "me.crt", "me.key"), (authority.file, *authority.issue("me")), strict=True))
        with Transcript(self, "docs/tls.md", stand_ins=files) as guide:
            self.node(1, tls_cert_file=certificate, tls_key_file=key, tls_client_ca_file=str(authority.file)).wait_log()
            guide.run(varies=[reset_time])

    def test_a_change_needs_the_token(self):
        token = self.rules("t" * 32, "token")
        os.chmod(token, 0o600)
        with Transcript(self, "docs/securing.md", "Who may change limits") as guide:
            self.serve(installed_rules, admin_token_file=token, admin_token_required="on")
            guide.run(code=1)
            guide.run("--token-file", varies=[rf"for ({duration})"])

    @repeat_if_window_ends(3600)
    def test_a_fingerprint_finds_its_caller(self):
        with Transcript(self, "docs/securing.md", "Hide API keys") as guide:
            rules = 'rules: [{name: plan, match: {principal: "*"}, limits: [{requests: 100, per: 1h}]}]'
            self.serve(rules, secret_keys="principal").hit(3, principal="Bearer sk-example")
            # The comparison takes a fingerprint for an id.
            self.assertIn(f"\n{guide.run('fingerprint')}", guide.block("console", "fingerprint"))
            guide.run("counters show", columns=["ENDS IN"])


class Limits(GuideCase):
    def test_an_override_scales_the_burst_of_a_bucket(self):
        with Transcript(self, "docs/bursts.md", "", "Change a bucket") as guide:
            self.serve(guide.block("yaml"))
            guide.run_remaining()

    def test_an_empty_bucket_delays_the_next_check(self):
        slow_bucket = {} if is_rewriting else {"1s": "10m", "2s": "20m", "5s": "50m"}
        with Transcript(self, "docs/bursts.md", "Delay requests", stand_ins=slow_bucket) as guide:
            self.serve(guide.block("yaml"))
            guide.run(varies=[r"Starling-Wait: (\d+)"])

    def test_a_worker_calls_the_vendor_after_its_check(self):
        os.chmod(self.rules("#!/bin/sh\ntouch called\n", "call-acme"), 0o700)
        with Transcript(self, "docs/bursts.md", "Share a vendor's quota") as guide:
            self.serve(guide.block("yaml"))
            guide.run(varies=[reset_time])
        self.assertTrue((self.directory / "called").exists())

    @repeat_if_window_ends(slow_minute_s)
    def test_a_scanner_is_banned_until_the_ban_is_lifted(self):
        with Transcript(self, "docs/bans.md", stand_ins=slow_minute | no_sudo) as guide:
            node = self.serve(guide.block("yaml"))
            guide.run("for i in")
            guide.run("curl -si")
            guide.run("ban list", columns=["ENDS IN"])
            guide.run("ban lift", varies=[r"\b[345]m(?:\d+s)?"])
            self.assertEqual(node.check(client_ip="192.0.2.7").status, 200)

    @repeat_if_window_ends(slow_minute_s)
    def test_a_busy_team_is_denied_and_a_quiet_team_passes(self):
        page = "docs/fair-shares.md"
        with Transcript(self, "docs/fair-shares.md", stand_ins=slow_minute) as guide:
            self.serve(guide.block("yaml"))
            guide.run_remaining()
            counters, top = guide.block("sh", "top").splitlines()
            share = r"(?:share is|now) (\d{5})\b"
            self.assert_prints(guide, counters, page, 0, varies=[bucket_level, share], columns=["ENDS IN"])
            rates = r"[\d.]+(?= ?\w*/s)"
            self.assert_prints(guide, top, page, 1, varies=[share, rates, r"burst 600000\) (\d+ \d+)%"])
            self.assert_prints(guide, guide.block("sh", "learning"), page, 2)

    @repeat_if_window_ends(slow_minute_s)
    def test_a_call_counts_in_all_limits_of_its_model_and_unknown_models_are_denied(self):
        with Transcript(self, "docs/vendor-limits.md", stand_ins=slow_minute) as guide:
            rules = guide.block("yaml")
            self.rules(rules)
            guide.run("config validate")
            node = self.serve(rules + textwrap.indent(guide.block("yaml", "unknown-models"), "  "))
            guide.run("model=unknown")
            node.hit(1, team="ads", model="sonnet", **{"starling-estimate": "1200,500"})
            self.assert_prints(
                guide, guide.block("sh"), "docs/vendor-limits.md", 0, varies=[bucket_level], columns=["ENDS IN"]
            )


if __name__ == "__main__":
    main()
