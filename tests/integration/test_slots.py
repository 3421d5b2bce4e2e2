#!/usr/bin/env python3
"""Slots of `at_once` at real nodes: renewals by HTTP, and what an operator sees and ends."""

import functools

from harness import HTTP_PORT, ClusterCase, main, request, wait_equal, wait_until
from harness.transcript import Transcript

pool = "rules: [{name: gpu, match: {user: '*'}, at_once: 2, lease: 10m, queue: 30s}]"
with_bill = "rules: [{name: gpu, match: {user: '*'}, at_once: 2, lease: 10m, limits: [{requests: 100, per: month}]}]"
promise = {"Starling-Queue": "new", "Starling-Renews": "1"}


class Slots(ClusterCase):
    def ask(self, node, headers=None, query="&starling-wait=30s"):
        return request(node.address, HTTP_PORT, f"/v1/check?user=alice{query}", headers=headers or {})

    def post(self, node, target):
        return request(node.address, HTTP_PORT, target, method="POST")

    def holders(self, node, user="alice"):
        calls = node.get(f"/v1/counters?user={user}").json()["at_once"]
        return {holder["node"]: holder["running"] for each in calls for holder in each["held_by"]}

    def codes(self, node):
        return {item["code"] for item in node.advice()}

    def run_on(self, node, *words):
        return self.starling(*words, "--server", node.address)

    def test_a_renewal_moves_the_slot_and_is_no_request(self):
        first, second = self.cluster(2, config=self.rules(pool))
        answer = self.ask(first, promise)
        self.assertEqual(answer.headers["Starling-Renews"], "1")
        lease = f"starling-lease={answer.headers['Starling-Lease']}"

        def renewed_holders():
            self.assertEqual(self.post(second, f"/v1/renew?{lease}").status, 200)
            return self.holders(first)

        wait_equal("the slot at the second node", renewed_holders, {second.name: 1})
        metrics = second.get("/metrics").body.decode()
        self.assertRegex(metrics, r"(?m)^starling_renewals_total [1-9]")
        self.assertNotRegex(metrics, r"(?m)^starling_requests_total\S* [1-9]")

        self.assertEqual(self.post(second, f"/v1/report?{lease}").status, 200)
        self.assertEqual(self.post(second, f"/v1/renew?{lease}").status, 410)
        wait_equal("a free slot", lambda: self.holders(first), {})

    def test_a_queue_gives_away_its_whole_share_while_it_awaits_the_slots_of_a_missing_node(self):
        rule = "{name: gpu, match: {user: '*'}, at_once: 6, lease: 10m, queue: 5m, when_isolated: share}"
        first, second, missing = self.cluster(3, config=self.rules(f"rules: [{rule}]"))

        def take_slot(node, user):
            target = f"/v1/check?user={user}&starling-wait=5m"
            return request(node.address, HTTP_PORT, target, headers={"Starling-Queue": "new"}).status == 200

        for user in ["alice"] * 2 + ["bob"] * 6:
            wait_until(f"a slot for {user}", functools.partial(take_slot, missing, user))
        for node in (first, second):
            wait_equal("the slots of alice", functools.partial(self.holders, node), {missing.name: 2})
            wait_equal("the slots of bob", functools.partial(self.holders, node, "bob"), {missing.name: 6})

        missing.pause()  # a killed node's port is closed, so it would take no share
        for node in (first, second):
            wait_until("the missing node to be dead", lambda node=node: node.states()[missing.name] == "dead")

        # The share is four slots, and the two that it leaves are the awaited ones.
        for _ in range(4):
            wait_until("a slot of the share", lambda: take_slot(first, "alice"), 40)
        self.assertFalse(take_slot(first, "bob"), "expected alice's slots while those of bob are still awaited")
        self.assertFalse(take_slot(first, "alice"))

    def test_a_client_cannot_promise_renewals_through_a_gateway_that_passes_on_its_headers(self):
        (node,) = self.cluster(1, config=self.rules(pool))
        for answer in (self.ask(node, promise, query=""), self.ask(node, {"Starling-Renews": "1"})):
            self.assertEqual((answer.status, answer.headers["Starling-Renews"]), (200, None))
            renewal = self.post(node, f"/v1/renew?starling-lease={answer.headers['Starling-Lease']}")
            self.assertEqual(renewal.status, 410)

    def test_a_wrong_renewal_is_told_what_to_send(self):
        (node,) = self.cluster(1, config=self.rules(pool))
        self.assertEqual(request(node.address, HTTP_PORT, "/v1/renew?starling-lease=x").status, 405)
        for query, status in (("", 400), ("?lease=x", 400), ("?starling-lease=%zz", 400), ("?starling-lease=x", 410)):
            answer = self.post(node, f"/v1/renew{query}")
            self.assertEqual(answer.status, status, query)
            self.assertIn("starling-lease", answer.json()["message"])

    def test_an_operator_sees_and_ends_lost_calls_at_another_node_and_keeps_the_bill(self):
        lender, other = self.cluster(2, config=self.rules(with_bill))
        lender.hit(2, user="alice")

        def shown():
            return self.run_on(other, "counters", "show", "user=alice").stdout

        wait_until("the age of the calls", lambda: f"{lender.name} 2 (oldest " in shown(), 40)
        reset = ("counters", "reset", "--rule", "gpu", "user=alice")
        done = self.run_on(other, *reset, "--per", "at_once")
        self.assertIn("before: 2 running call(s)", done.stdout, done.stderr)
        wait_equal("free slots", lambda: self.holders(other), {})
        self.assertRegex(shown(), r"month +2 of 100")

        # A window alone leaves the calls, and no `--per` ends both.
        other.hit(1, user="alice")
        self.assertEqual(self.run_on(other, *reset, "--per", "month").returncode, 0)
        self.assertEqual(self.holders(other), {other.name: 1})
        self.assertEqual(self.run_on(other, *reset).returncode, 0)
        self.assertEqual(self.holders(other), {})

    def test_the_guide_ends_lost_calls(self):
        with Transcript(self, "docs/slots.md") as guide:
            node = self.node(1, config=self.rules(guide.block("yaml")))
            node.wait_ready()
            node.hit(2, principal="alice")
            guide.run("counters show", wait=True, varies=[r"oldest (\w+)"])
            guide.run("counters reset")

    def test_a_change_of_calls_that_cannot_be_made_says_why(self):
        rules = pool[:-1] + ", {name: plain, match: {user: '*'}, limits: [{requests: 9, per: 1h}]}]"
        (node,) = self.cluster(1, config=self.rules(rules))
        for words, reason in (
            (("set", "--used", "1", "--rule", "gpu", "user=alice"), "calls can only be ended"),
            (("reset", "--rule", "plain", "user=alice"), "has no `at_once`"),
            (("reset", "--rule", "gpu", "team=a"), "give all keys"),
        ):
            done = self.run_on(node, "counters", *words, "--per", "at_once")
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(reason, done.stderr)
        self.assertNotIn("by hand", node.log())

    def test_doctor_fails_for_a_call_that_has_lapsed_and_does_not_blame_its_lease(self):
        (node,) = self.cluster(1, config=self.rules(pool))
        self.assertEqual(self.ask(node, promise).status, 200)
        wait_until("the advice on the call", lambda: "calls_lapsed" in self.codes(node), 40)
        self.assertFalse(self.codes(node) & {"calls_unended", "queue_without_effect"})
        self.assertEqual(self.run_on(node, "doctor").returncode, 3)

    def test_doctor_notes_a_gateway_that_cannot_wait(self):
        (node,) = self.cluster(1, config=self.rules(pool))
        self.assertEqual(node.check(user="alice").status, 200)
        wait_until("the note on the queue", lambda: "queue_without_effect" in self.codes(node))
        doctor = self.run_on(node, "doctor")
        self.assertIn("`queue` has had no effect on 1 check(s)", " ".join(doctor.stdout.split()))
        self.assertEqual(doctor.returncode, 0, doctor.stdout)


if __name__ == "__main__":
    main()
