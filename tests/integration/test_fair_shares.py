#!/usr/bin/env python3
"""`shrinks_with` as clients and operators see it on real nodes. tests/sim/fair_test.cpp shows that the shares are fair.

The bucket holds 20 and gains nothing during a test. After 13 requests it has 7, which leaves (2 x 7 / 20)^2 = 49 % of each limit.
"""

from harness import ClusterCase, main, wait_equal, wait_until

RULES = """
rules:
  - name: capacity
    match: {}
    limits: [{requests: 2, per: 1h, burst: 20}]
    admission: optimistic
  - name: tenants
    match: {tenant: "*"}
    limits: [{requests: 20, per: 10h}]
    algorithm: sliding_window
    shrinks_with: capacity
    ban: 1d
"""


def verdict(node, tenant, **more):
    answer = node.check(tenant=tenant, **more)
    return answer.status, answer.headers["Starling-Reason"]


def share(node):
    return round(node.metrics().value("starling_rule_share_ratio", domain="default", rule="tenants"), 2)


class FairShares(ClusterCase):
    def said(self, node, command, code=0):
        done = self.starling(*command.split(), "--server", node.address)
        self.assertEqual(done.returncode, code, done)
        return done.stdout

    def wait_share(self, nodes, part):
        for node in nodes:
            wait_equal(f"the share on {node.name}", lambda node=node: share(node), part)

    def wait_crowded(self, node, tenant):
        wait_equal(f"the verdict of {node.name}", lambda: verdict(node, tenant, hits=0), (429, "crowded"))

    def test_a_heavy_caller_is_told_why_and_not_banned_and_a_quiet_one_passes(self):
        node, = self.cluster(1, config=self.rules(RULES), log_denials="on")
        node.hit(13, tenant="noisy")
        headers = {"Starling-Reason": "crowded", "Starling-Rule": "tenants", "Retry-After": "1", "X-RateLimit-Limit": "20",
                   "X-RateLimit-Remaining": "0"}
        for _ in range(10):
            answer = node.check(tenant="noisy")
            self.assertEqual((answer.status, {name: answer.headers[name] for name in headers}), (429, headers))
        self.assertIn("the service is busy, and this caller has used its share", answer.json()["message"])
        self.assertEqual(node.metrics().sum("starling_denials_total", rule="tenants", reason="crowded"), 10)
        line, = (line for line in node.wait_log("crowded").splitlines() if "crowded" in line)
        self.assertIn("tenant=noisy", line)
        self.assertIn('"tenants";r=10;', node.check(tenant="quiet", hits=0).headers["RateLimit"])
        node.hit(1, tenant="quiet")

    def test_every_view_shows_the_share_also_at_a_node_without_traffic(self):
        busy, idle = nodes = self.cluster(2, config=self.rules(RULES))
        self.wait_share(nodes, 1)
        busy.hit(13, tenant="noisy")
        self.wait_share(nodes, 0.49)
        for node in (idle, busy):
            wait_until("the share in top", lambda node=node: "20/10h (now 10)" in self.said(node, "top"))
            wait_until("the denial", lambda node=node: "(crowded)" in self.said(node, "counters show tenant=noisy"))
            self.assertIn("shrinks with rule capacity: the current share is 10 of 20", self.said(node, "counters show tenant=quiet"))
            self.assertRegex(self.said(node, "rules"), "shrinks_with +capacity")
            self.assertIn("has used its share of 10", self.said(node, "check tenant=noisy", code=3))

    def test_learning_tells_whom_it_would_deny_and_spares_the_bucket(self):
        node, = self.cluster(1, config=self.rules(RULES))
        self.said(node, "learning on")
        self.assertEqual([verdict(node, "noisy") for _ in range(20)], 13 * [(200, None)] + 7 * [(200, "crowded")])
        self.assertEqual(node.metrics().sum("starling_decisions_total", rule="tenants", result="learning_denied"), 7)
        self.assertEqual(share(node), 0.49)
        self.assertEqual(verdict(node, "quiet"), (200, None))

    def test_a_learning_bucket_shrinks_no_enforced_limit(self):
        node, = self.cluster(1, config=self.rules(RULES))
        node.hit(13, tenant="noisy")
        self.wait_crowded(node, "noisy")
        self.said(node, "learning on --rule capacity")
        self.assertEqual((share(node), verdict(node, "noisy")), (1, (200, None)))

    def test_a_runtime_override_is_a_weight(self):
        one, other = self.cluster(2, config=self.rules(RULES))
        one.hit(13, tenant="gold")
        self.wait_crowded(one, "gold")
        self.said(other, "override set --rule tenants --match tenant=gold --limit 60/10h")
        wait_until("three shares", lambda: "share is 30 of 60" in self.said(one, "counters show tenant=gold"))
        self.assertIn("(now 30)", self.said(one, "top"))
        self.assertIn("share is 10 of 20", self.said(one, "counters show tenant=other"))
        one.hit(1, tenant="gold")

    def test_an_override_that_ends_the_sharing_says_so(self):
        node, = self.cluster(1, config=self.rules(RULES))
        for words, warning in (("capacity --limit 100/1m", "no longer shrinks"), ("tenants --limit 30/month", "does not shrink"),
                               ("capacity --match tenant=gold --limit 6/1h", "a second bucket"),
                               ("tenants --match tenant=gold --limit 6/1h", "the same rate as --limit AMOUNT/10h")):
            self.assertIn(warning, self.said(node, f"override set -o json --rule {words}"))

    def test_an_override_that_lets_a_caller_empty_the_bucket_advises_a_weight(self):
        node, = self.cluster(1, config=self.rules(RULES))
        caller = "-o json --rule tenants --match tenant=gold"
        for command in (f"override set {caller} --unlimited", f"ignore add {caller}"):
            self.assertIn("can leave nothing for others", self.said(node, command))
        self.assertIn("20 per 10h, or a few times that", self.said(node, f"override set {caller} --limit 1M/10h"))
        self.said(node, f"ignore remove {caller}")
        self.assertNotIn("bucket", self.said(node, f"override set {caller} --limit 60/10h"))
        node.hit(15, tenant="gold")  # With 5 left, its share is a quarter of 60.
        self.assertEqual([verdict(node, tenant) for tenant in ("gold", "quiet")], [(429, "crowded"), (200, None)])

    def test_the_advised_window_replaces_a_day_without_a_warning(self):
        node, = self.cluster(1, config=self.rules(RULES))
        self.assertIn("AMOUNT/10h", self.said(node, "override set -o json --rule tenants --limit 480/10d"))
        self.assertNotIn("no longer counted", self.said(node, "override set -o json --rule tenants --limit 20/10h"))

    def test_the_advised_overrides_keep_the_sharing(self):
        node, = self.cluster(1, config=self.rules(RULES))
        for words in ("capacity --limit 2/1h", "tenants --limit 30/month --limit 20/10h"):
            self.assertNotIn("shrink", self.said(node, f"override set -o json --rule {words}"))
        node.hit(13, tenant="noisy")
        self.assertEqual([verdict(node, tenant) for tenant in ("noisy", "quiet")], [(429, "crowded"), (200, None)])

    def test_with_the_advised_key_a_caller_is_crowded_only_where_it_is_heavy(self):
        lacking = RULES.replace("match: {}", 'match: {model: "*"}')
        told = self.starling("config", "validate", self.rules(lacking))
        self.assertIn('add "model" to `match`', told.stdout + told.stderr)
        node, = self.cluster(1, config=self.rules(lacking.replace('{tenant: "*"}', '{tenant: "*", model: "*"}')))
        node.hit(13, tenant="a", model="x")
        node.hit(13, tenant="b", model="y")
        self.assertEqual([verdict(node, "a", model=model) for model in "xy"], [(429, "crowded"), (200, None)])

    def test_a_strict_bucket_leaves_exactly_its_rest_to_quiet_callers(self):
        nodes = self.cluster(2, config=self.rules(RULES.replace("optimistic", "strict")))

        def admit(node, tenant, hits):  # On a busy machine, a proof can come too late.
            wait_equal(f"the verdict on {tenant}", lambda: verdict(node, tenant, hits=hits), (200, None))

        admit(nodes[0], "noisy", 13)
        for node in nodes:
            self.wait_crowded(node, "noisy")
        for number in range(7):
            admit(nodes[number % 2], f"quiet{number}", 1)
        self.assertEqual([node.check(tenant="late").status for node in nodes], [429, 429])

    def test_nodes_notice_that_their_rules_differ_only_in_this_key(self):
        texts = (RULES, RULES, RULES.replace("shrinks_with: capacity", ""))
        nodes = [self.node(number, config=self.rules(text, f"{number}.yaml"), neighborhood_host=self.neighborhood(3))
                 for number, text in enumerate(texts, 1)]
        self.wait_together(nodes)
        wait_equal("peers with other rules", lambda: [node.metrics().value("starling_peers_with_other_rules") for node in nodes], [1, 1, 2])


if __name__ == "__main__":
    main()
