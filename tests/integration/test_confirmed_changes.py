#!/usr/bin/env python3
"""A change that a node has confirmed is on its disk. If it is not, the answer says so, and checks go on."""

import concurrent.futures
import http.client
import itertools
import json
import os
import random
import shutil
import signal
import threading

from harness import (
    ADMIN_PORT,
    ClusterCase,
    NodeEnded,
    Session,
    main,
    request,
    wait_equal,
    wait_until,
)

RULES = 'rules: [{name: plan, match: {customer: "*"}, limits: [{requests: 100, per: year}]}]'
JSON = {"Content-Type": "application/json"}
NEVER = "1h"  # as --state-interval, so that only a change makes a node save


def plan(customer, amount):
    limits = [{"requests": amount, "per": "year"}]
    return {"kind": "limits", "rule": "plan", "match": {"customer": customer}, "limits": limits}


def block(customer):
    return {"kind": "blocking", "match": {"customer": customer}}


def correction(customer, used):
    return {"rule": "plan", "match": {"customer": customer}, "used": used}


class Writer:
    """Sends changes until its node is gone. Each customer gets one kind of change, so its expected state is known."""

    def __init__(self, node, prefix):
        self._node, self._prefix = node, prefix
        self.confirmed = {}  # customer -> (plan's amount, is blocked, used)

    def run(self, on_confirmed):
        try:
            with Session(self._node.address, ADMIN_PORT) as session:
                for number in itertools.count(1):
                    self._change(session, f"{self._prefix}-{number}", number)
                    on_confirmed()
        except (OSError, http.client.HTTPException, NodeEnded):
            return  # the node was killed

    def _change(self, session, customer, number):
        def send(method, target, body):
            answer = session.request(target, method, json.dumps(body), JSON)
            assert answer.status == 200, answer
            return answer.json().get("unsaved")

        kind = number % 5
        if kind == 0:
            unsaved, state = (send("PUT", "/v1/overrides", plan(customer, 1000 + number)), (1000 + number, False, 0))
        elif kind == 1:
            batch = {"overrides": [plan(customer, 1000 + number)]}
            unsaved, state = (send("PUT", "/v1/overrides/batch", batch), (1000 + number, False, 0))
        elif kind == 2:
            unsaved, state = (send("PUT", "/v1/overrides", block(customer)), (100, True, 0))
        elif kind == 3:
            send("PUT", "/v1/overrides", block(customer))
            unsaved, state = (send("DELETE", "/v1/overrides", block(customer)), (100, False, 0))
        else:
            self._node.check(customer=customer, hits="50")
            unsaved, state = (send("PUT", "/v1/counters", correction(customer, 7)), (100, False, 7))

        if not unsaved:
            self.confirmed[customer] = state


class Crashes(ClusterCase):
    def state_of(self, node, customer):
        found = node.get(f"/v1/counters?customer={customer}").json()
        (limit,) = found["limits"]
        return limit["limit"], "blocks" in found, limit["used"]

    def kill_under_changes(self, nodes, prefix, changes_count):
        """Kills all nodes while each is busy with a change. Returns what they have confirmed."""
        writers = [Writer(node, f"{prefix}{node.name}") for node in nodes]
        confirmations = threading.Semaphore(0)
        with concurrent.futures.ThreadPoolExecutor(len(writers)) as pool:
            running = [pool.submit(writer.run, confirmations.release) for writer in writers]
            is_reached = all(confirmations.acquire(timeout=30) for _ in range(changes_count))
            for node in nodes:
                node.signal(signal.SIGKILL)
            for node, each in zip(nodes, running, strict=True):
                node.wait_exit()
                each.result()
        self.assertTrue(is_reached)
        return {customer: state for writer in writers for customer, state in writer.confirmed.items()}

    def test_every_confirmed_change_survives_a_kill_of_all_nodes_at_any_moment(self):
        settings = {"config": self.rules(RULES), "neighborhood_host": self.neighborhood(3), "state_interval": NEVER}
        nodes = [self.node(number, state_dir=self.directory / f"state-{number}", **settings) for number in (1, 2, 3)]
        draw = random.Random(1)
        expected = {}
        for number in range(6):
            self.wait_together(nodes)
            expected |= self.kill_under_changes(nodes, f"round{number}", draw.randint(1, 60))
            for node in nodes:
                node.start()

        self.wait_together(nodes)
        self.assertEqual({state[1:] for state in expected.values()}, {(False, 0), (True, 0), (False, 7)})
        for node in nodes:
            wait_equal(
                f"the confirmed changes at {node.name}",
                lambda node=node: {customer: self.state_of(node, customer) for customer in expected},
                expected,
            )

    def test_a_load_is_on_the_disk_when_the_command_ends(self):
        node = self.node(1, config=self.rules(RULES), state_dir=self.directory / "state", state_interval=NEVER)
        plans = self.rules(json.dumps([plan(f"c{number}", 500) for number in range(300)]), "plans.json")
        loaded = self.starling("override", "load", plans, "--server", node.wait_ready().address)
        self.assertEqual((loaded.returncode, loaded.stderr), (0, ""))
        node.kill()

        node.start().wait_ready()
        self.assertEqual(len(node.get("/v1/overrides").json()["overrides"]), 300)


class BadDisks(ClusterCase):
    def setUp(self):
        super().setUp()
        self.state = self.directory / "state"
        self.one = self.node(1, config=self.rules(RULES), state_dir=self.state, state_interval=NEVER).wait_ready()

    def put(self, target, body):
        answer = request(self.one.address, ADMIN_PORT, target, "PUT", json.dumps(body), JSON)
        self.assertEqual(answer.status, 200)
        return answer.json()

    def test_a_failed_write_is_in_the_answer_and_in_the_output_of_the_command(self):
        self.assertNotIn("unsaved", self.put("/v1/overrides", block("first")))
        shutil.rmtree(self.state)
        self.assertEqual(self.put("/v1/overrides", block("second"))["unsaved"], "No such file or directory")

        done = self.starling("block", "add", "customer=third", "--server", self.one.address)
        self.assertEqual(done.returncode, 0)
        self.assertIn("has not saved it: No such file or directory", done.stderr)
        self.assertEqual(self.one.check(customer="third").status, 429)

        # A dry run has nothing to save.
        self.assertNotIn("unsaved", self.put("/v1/overrides/batch", {"dry_run": True, "overrides": [block("x")]}))

    def test_on_a_frozen_disk_a_change_applies_at_once_and_no_check_waits(self):
        # The node's first write opens this path. A pipe without a reader holds it there.
        pipe = self.state / f"n1.{self.one.origin()}.counts.new"
        os.mkfifo(pipe)

        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            answer = pool.submit(self.put, "/v1/overrides", block("mallory"))
            wait_until("the block to apply", lambda: self.one.check(customer="mallory").status == 429)
            self.one.hit(50, customer="acme")
            self.assertEqual(answer.result()["unsaved"], "its file is still being written")

        self.assertEqual(self.put("/v1/overrides", block("eve"))["unsaved"], "its file is still being written")
        self.one.hit(50, customer="acme")
        self.assertIsNone(self.one.status()["saved"]["last_ms_ago"])


if __name__ == "__main__":
    main()
