#!/usr/bin/env python3
"""Without a key, only listed nodes join: an unlisted one changes nothing, and honest clusters lose nothing.

A test plays a DNS cache with a server whose answer it changes late. With STARLING_COMPARE=OLD_BINARY, it also upgrades
from that release and rolls back to it. test_listed_networks.py has the setups that need network namespaces.
"""

import json
import os
import signal

from harness import ClusterCase, DnsServer, binary, main, wait_equal, wait_until

RULES = """rules:
  - {name: plan, match: {customer: "*"}, limits: [{requests: 1000, per: year}]}
  - {name: exact, match: {user: "*"}, limits: [{requests: 20, per: year}], admission: strict}
"""
SERVICE = "peers.prod.svc.cluster.local"
POD_RESOLVER = {"LOCALDOMAIN": "prod.svc.cluster.local svc.cluster.local", "RES_OPTIONS": "ndots:5"}
PAST_JOIN_TIMEOUT_MS = 2500  # by then, a node that nothing holds back is ready


class Case(ClusterCase):
    def setUp(self):
        super().setUp()
        self.config = self.rules(RULES)

    def listing(self, number, *listed, **settings):
        hosts = ",".join(map(self.subnet.host, listed))
        return self.node(number, config=self.config, neighborhood_host=hosts, **settings).wait_live()

    def command(self, node, *words):
        done = self.starling(*words, "--server", node.address)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def overrides(self, node):
        listed = node.get("/v1/overrides").json()["overrides"]
        return sorted(json.dumps([each["kind"], each.get("match"), each.get("limits")]) for each in listed)

    def advice(self, node, code):
        return " ".join(item["text"] for item in node.advice() if item["code"] == code)

    def wait_past_join_timeout(self, node):
        wait_until(f"{node.name} to stop joining or to wait on", lambda: node.ready() or self.is_overdue(node))

    def is_overdue(self, node):
        return node.status()["node"]["uptime_ms"] > PAST_JOIN_TIMEOUT_MS

    def assert_held_back(self, node):
        self.wait_past_join_timeout(node)
        answer = node.get("/readyz")
        self.assertEqual(answer.status, 503)
        self.assertRegex(answer.body.decode(), r"the neighbor at [\d.]+ does not list this node")


class Stranger(Case):
    def meddle_with(self, nodes):
        """Starts a node that lists the others, and lets it do all that would harm them."""
        nodes[0].hit(7, customer="acme")
        self.command(nodes[0], "block", "add", "customer=mallory")
        self.wait_totals(nodes, 7, customer="acme")
        overrides = self.overrides(nodes[0])

        stranger = self.listing(9, 1, 2)
        stranger.hit(1, customer="acme", hits="990")
        self.command(stranger, "learning", "on")
        self.command(stranger, "block", "add", "customer=acme")
        self.wait_past_join_timeout(stranger)

        for node in nodes:
            self.assertEqual(node.total(customer="acme"), 7)
            self.assertEqual(self.overrides(node), overrides)
            self.assertEqual(node.check(customer="acme", hits="0").status, 200)
            self.assertEqual(node.check(customer="mallory").status, 429)
            self.assertNotIn("n9", node.states())
        self.assertEqual(stranger.total(customer="acme"), 990)
        self.assertNotIn("mallory", " ".join(self.overrides(stranger)))
        return stranger

    def test_an_unlisted_node_changes_nothing_and_both_sides_say_why(self):
        nodes = self.cluster(2, config=self.config)
        stranger = self.meddle_with(nodes)

        self.assert_held_back(stranger)
        self.assertIn("--neighborhood-host", self.advice(stranger, "join_needs_listing"))
        doctor = self.starling("doctor", "--server", stranger.address, "-o", "json")
        self.assertEqual((doctor.returncode, json.loads(doctor.stdout)["next"]["code"]), (3, "join_needs_listing"))

        wait_until("the note on the stranger", lambda: stranger.address in self.advice(nodes[0], "unlisted"))
        self.assertTrue(nodes[0].ready())
        for command in ("status", "doctor"):
            said = " ".join(self.starling(command, "--server", nodes[0].address).stdout.split())
            self.assertIn(f"does not list are refused: {stranger.address}", said)

    def test_a_node_without_a_neighborhood_admits_nobody(self):
        self.meddle_with([self.node(1, config=self.config).wait_ready()])

    def test_an_unlisted_node_fetches_no_bill(self):
        self.cluster(2, config=self.config)[0].hit(7, customer="acme")
        stranger = self.listing(9, 1, 2, join_timeout="1s")
        self.assert_held_back(stranger)
        self.assertNotIn("acme", self.starling("usage", "--server", stranger.address, "-o", "csv").stdout)
        self.assertEqual((stranger.total(customer="acme"), stranger.alive_peers()), (0, []))

    def test_with_a_key_an_unlisted_node_joins(self):
        key = self.rules(self.starling("keygen").stdout, "keys")
        os.chmod(key, 0o600)
        nodes = self.cluster(2, config=self.config, key_file=key)
        self.wait_together([*nodes, self.listing(9, 1, key_file=key)])


class Lists(Case):
    def test_a_node_that_only_lists_seeds_joins_once_a_seed_lists_it(self):
        first, second = self.cluster(2, config=self.config)
        first.hit(7, customer="acme")
        third = self.listing(3, 1, 2)
        self.assert_held_back(third)

        first.terminate()
        first = self.listing(1, 1, 2, 3)
        self.assertEqual(third.wait_ready().total(customer="acme"), 7)
        self.wait_together([first, second, third])

    def test_a_single_node_grows_after_a_restart_with_the_longer_list(self):
        saving = {"state_dir": self.directory / "state"}
        first = self.node(1, config=self.config, **saving).wait_ready()
        first.hit(7, customer="acme")
        second = self.listing(2, 1, 2)
        self.assert_held_back(second)

        self.assertEqual(first.terminate(), 0)
        first = self.listing(1, 1, 2, **saving)
        self.wait_together([first, second])
        self.wait_totals([first, second], 7, customer="acme")


class Deployment(Case):
    """Three pods with hits, a plan and a block. They all ask one DNS cache."""

    def begin(self, program=None):
        self.sent_count = self.passed_count = 0
        self.pods = []
        self.expire_cache(1, 2, 3)
        self.pods = [self.pod(number, program) for number in (1, 2, 3)]
        self.wait_together(self.pods)
        plan = ("--rule", "plan", "--match", "customer=acme", "--limit", "5000/year")
        self.command(self.pods[0], "override", "set", *plan)
        self.command(self.pods[0], "block", "add", "customer=mallory")
        self.plan_and_block = self.overrides(self.pods[0])
        for pod in self.pods:
            wait_equal(f"the overrides of {pod.name}", lambda pod=pod: self.overrides(pod), self.plan_and_block)
        self.traffic()

    def pod_settings(self, cache=None):
        return {"config": self.config, "neighborhood_host": "peers", "dns_servers": (cache or self.dns()).server}

    def pod(self, number, program=None, cache=None):
        # The usual --unlisted-timeout outlasts a cache of 30 s. With this one, only the refusal holds a pod back.
        return self.node(number, POD_RESOLVER, program, unlisted_timeout="2s", **self.pod_settings(cache)).wait_live()

    def expire_cache(self, *added):
        self.dns().set(SERVICE, self.addresses(*added))

    def addresses(self, *added):
        return [*(pod.address for pod in self.pods), *map(self.subnet.host, added)]

    def fresh_cache(self, *added):
        """A second cache, which has the new pods already."""
        folder = self.directory / f"cache-{added[0]}"
        folder.mkdir()
        cache = DnsServer(self.subnet.host(200 + added[0]), folder)
        self.addCleanup(cache.close)
        cache.set(SERVICE, self.addresses(*added))
        return cache

    def traffic(self):
        for pod in self.pods:
            pod.hit(2, customer="acme")
            self.sent_count += 2
            self.passed_count += sum(pod.check(user="alice").status == 200 for _ in range(2))
        self.wait_totals(self.pods, self.sent_count, customer="acme")
        self.wait_totals(self.pods, self.passed_count, user="alice")  # her last hits may travel in a later packet

    def assert_has_everything(self, pod):
        self.assertEqual(pod.total(customer="acme"), self.sent_count)
        self.assertEqual(self.overrides(pod), self.plan_and_block)
        self.assertEqual(pod.check(customer="mallory").status, 429)

    def add(self, *numbers, program=None, has_own_cache=False):
        """The old pods' cache expires only after the new pods have had the time to become ready without the counts."""
        cache = self.fresh_cache(*numbers) if has_own_cache else None
        new = [self.pod(number, program, cache) for number in numbers]
        for pod in new:
            self.wait_past_join_timeout(pod)
            self.assert_held_back(pod)
        waiting = [pod for pod in new if not pod.ready()]
        for pod in set(new) - set(waiting):
            self.assert_has_everything(pod)
        self.traffic()

        self.expire_cache(*numbers)
        for pod in waiting:
            self.assert_has_everything(pod.wait_ready())
            # The wait has not used up its time for the join.
            self.assertIn("ready: received the counts of all peers", pod.wait_log("the counts of "))
        self.pods += new
        self.traffic()

    def roll_out(self, **how):
        """As with maxSurge 1 and maxUnavailable 0. The cache still has the last stopped pod when the next one starts."""
        for number in (4, 5, 6):
            self.add(number, **how)
            self.assertEqual(self.pods.pop(0).terminate(), 0)

    def assert_nothing_is_lost(self):
        self.wait_together(self.pods)
        self.traffic()
        for pod in self.pods:
            self.assert_has_everything(pod)
        self.assertLessEqual(self.passed_count, 20)
        self.assertEqual(self.pods[0].total(user="alice"), self.passed_count)


class Rollouts(Deployment):
    def test_a_rollout_behind_a_cache_loses_nothing(self):
        self.begin()
        self.roll_out()
        self.assert_nothing_is_lost()

    def test_a_new_pod_that_only_its_own_cache_lists_is_not_ready_without_the_counts(self):
        self.begin()
        self.roll_out(has_own_cache=True)
        self.assert_nothing_is_lost()

    def test_a_scale_up_behind_a_cache_loses_nothing(self):
        self.begin()
        self.add(4, 5, 6)
        self.assert_nothing_is_lost()

    def test_new_pods_that_find_each_other_first_do_not_become_a_cluster_of_their_own(self):
        self.begin()
        self.add(4, 5, 6, has_own_cache=True)
        self.assert_nothing_is_lost()

    def test_a_rollout_without_a_readiness_probe_loses_nothing(self):
        self.begin()
        *first, last = self.pods
        self.pods = [self.pod(number) for number in (4, 5, 6)]
        for pod in self.pods:
            self.assert_held_back(pod)
        for pod in first:
            self.assertEqual(pod.terminate(), 0)
        last.signal(signal.SIGTERM)
        last.wait_log("DNS does not list a starting node yet")

        self.expire_cache()  # the stopping pod is no longer listed
        self.assertEqual(last.wait_exit(), 0)
        self.assert_nothing_is_lost()

    def test_a_pod_that_restarts_while_dns_is_down_is_not_ready_without_the_counts(self):
        self.begin()
        self.pods[0].kill()
        self.dns().pause()
        self.addCleanup(self.dns().resume)
        self.pods[0] = pod = self.node(1, POD_RESOLVER, **self.pod_settings(), unlisted_timeout="7s").wait_live()
        wait_until(f"{pod.name} to say why it waits", lambda: pod.ready() or self.advice(pod, "join_needs_dns"))
        wait_until("its timeout", lambda: pod.status()["node"]["uptime_ms"] > 7500)
        self.assertFalse(pod.ready())

        self.dns().resume()
        self.assert_has_everything(pod.wait_ready())
        self.assert_nothing_is_lost()

    def test_without_a_cache_a_new_pod_joins_with_everything(self):
        self.begin()
        self.expire_cache(4)
        self.pods.append(self.pod(4).wait_ready())
        self.assert_has_everything(self.pods[-1])
        self.assert_nothing_is_lost()

    def test_a_node_that_refuses_another_looks_the_name_up_again(self):
        self.dns().set(SERVICE, [self.subnet.host(1)])
        by_name = {"neighborhood_host": SERVICE + ".", "dns_servers": self.dns().server}
        self.node(1, resolve_interval="1h", **by_name).wait_ready()

        # The pauses between a young node's own lookups double, so the last of these would come after the deadline.
        for _ in range(9):
            before = self.dns().queries(SERVICE)
            refused = self.listing(2, 1)
            wait_until("a lookup's two queries", lambda before=before: self.dns().queries(SERVICE) >= before + 2)
            refused.kill()


if released := os.environ.get("STARLING_COMPARE"):

    class Releases(Deployment):
        def replace(self, before, after, **how):
            self.begin(before)
            self.roll_out(program=after, **how)
            self.assert_nothing_is_lost()

        def test_an_upgrade_loses_nothing(self):
            self.replace(released, binary())

        def test_an_upgrade_with_two_caches_loses_nothing(self):
            self.replace(released, binary(), has_own_cache=True)

        def test_a_rollback_loses_nothing(self):
            self.replace(binary(), released)

        def test_a_rollback_with_two_caches_loses_nothing(self):
            self.replace(binary(), released, has_own_cache=True)


if __name__ == "__main__":
    main()
