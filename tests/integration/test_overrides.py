#!/usr/bin/env python3
"""What is set through one node while the cluster runs holds on all of them, and outlives all but one. No disk is involved."""

import http.client
import itertools
import json
import os
import signal
import socket
import struct

from harness import (
    ADMIN_PORT,
    ClusterCase,
    main,
    patience,
    request,
    wait_equal,
    wait_until,
)

rule = "each"


def ask(node, method, body):
    return request(node.address, ADMIN_PORT, "/v1/overrides", method, json.dumps(body), {"Content-Type": "application/json"})


class Overrides(ClusterCase):
    def put(self, node, **wanted):
        answer = ask(node, "PUT", wanted)
        self.assertEqual(answer.status, 200, answer)
        return answer.json()

    def delete(self, node, **subject):
        return ask(node, "DELETE", subject)

    def overrides(self, node):
        return node.get("/v1/overrides").json()["overrides"]

    def requests_of(self, node):
        """What the node's overrides of limits say, by whom they are about."""
        return {entry["match"].get("principal", ""): entry["limits"][0]["requests"]
                for entry in self.overrides(node) if entry["kind"] == "limits"}

    def limit_of(self, node, principal):
        return int(node.check(principal=principal, hits=0).headers["X-RateLimit-Limit"])

    def wait_requests(self, nodes, expected):
        for node in nodes:
            wait_equal(f"{node.name}'s overrides", lambda node=node: self.requests_of(node), expected)

    def set_two(self, node):
        """Returns what all must hold then."""
        self.put(node, kind="limits", rule=rule, limits=[{"requests": 7, "per": "10s"}], set_by="ops")
        self.put(node, kind="limits", rule=rule, match={"principal": "alice"}, limits=[{"requests": 3, "per": "10s"}])
        return {"": 7, "alice": 3}

    def test_a_change_says_what_it_replaces_and_what_it_takes_off_the_bill(self):
        node, = self.cluster(1, config=self.rules("""rules:
          - {name: money, match: {user: "*"}, limits: [{usd: 1, per: 1m, burst: 2}, {usd: 25, per: month}]}"""))

        def override(words):
            done = self.starling("override", *words.split(), "--rule", "money", "--server", node.address)
            self.assertEqual(done.returncode, 0, done.stderr)
            return done.stdout + done.stderr

        self.assertNotIn("warning", override("set --match user=a --limit 3usd/1m --limit 500usd/month"))
        said = override("set --match user=a --unlimited --expires 1h")
        self.assertRegex(said, "(?s)applies again: .*500 usd.* per month.* on no bill.*ignore add")
        self.assertRegex(override("list"), "unlimited .*\n.*burst.* 6.*500 usd.* again from ")
        self.assertIn("the permanent one applies again", override("delete --match user=a"))
        self.assertRegex(override("set --match user=a --limit 9usd/day"), "(?s)it replaces: .*500 usd.*no limit per month; a bill .* goes on")
        self.assertRegex(override("delete --match user=a"), "(?s)it was: 9 usd.*nothing counts these callers per day")
        self.assertIn('unless the gateway sends the key "usr"', override("set --match usr=a --limit 0/month"))
        override("set --match usr=a --limit 1usd/month --expires 1h")
        self.assertIn("2 override(s)", override("delete --all"))
        self.assertEqual(self.overrides(node), [])

    def test_a_correction_without_the_plan_opens_no_second_bill(self):
        node, = self.cluster(1, config=self.rules("""rules:
          - {name: quota, match: {user: "*"}, limits: [{requests: 50, per: year}],
             overrides: [{match: {plan: gold}, limits: [{requests: 500, per: year, starts_on: 07-05}]}]}"""))
        node.hit(7, user="a", plan="gold")
        correct = ("counters", "set", "--server", node.address, "--rule", "quota", "--used", "6")
        self.assertIn('expected the key "plan" too', self.starling(*correct, "user=a").stderr)
        self.assertIn("before: 7", self.starling(*correct, "user=a", "plan=gold").stdout)
        self.assertEqual(self.starling(*correct, "user=b").returncode, 0)

    def test_set_through_one_node_it_is_seen_and_enforced_on_all(self):
        nodes = self.cluster(3, config=self.one_rule(100, "10s"))
        expected = self.set_two(nodes[1])
        self.wait_requests(nodes, expected)
        for node in nodes:
            entry = self.overrides(node)[0]
            self.assertEqual((entry["set_by"], entry["set_on"], entry["expires_at"]), ("ops", nodes[1].name, None))
            wait_equal("the limit of bob", lambda node=node: self.limit_of(node, "bob"), 7)
            wait_equal("the limit of alice", lambda node=node: self.limit_of(node, "alice"), 3)
        self.assertEqual(self.delete(nodes[2], kind="limits", rule=rule).status, 200)
        self.wait_requests(nodes, {"alice": 3})
        for node in nodes:
            wait_equal("the limit of bob", lambda node=node: self.limit_of(node, "bob"), 100)
        self.assertEqual(self.delete(nodes[0], kind="limits", rule=rule).status, 404)
        for node in nodes:
            wait_until("a line in the log for the change", lambda node=node: f"override deleted limits rule={rule}" in node.log())

    def test_the_log_tells_a_deleted_switch_from_one_that_is_off(self):
        node, = self.cluster(1, config=self.one_rule(100, "10s"))
        self.put(node, kind="learning", rule=rule, learning=True)
        self.assertEqual(self.delete(node, kind="learning", rule=rule).status, 200)
        wait_until("a line in the log for the change", lambda: f"override deleted learning rule={rule} by=" in node.log())

    def test_two_of_three_are_killed_and_the_new_ones_have_it(self):
        hosts = self.neighborhood(5)
        settings = {"config": self.one_rule(100, "10s"), "neighborhood_host": hosts, "join_timeout": "1h"}
        nodes = [self.node(number, **{**settings, "join_timeout": "300ms"}) for number in (1, 2, 3)]
        self.wait_together(nodes)
        expected = self.set_two(nodes[0])
        self.wait_requests(nodes, expected)
        for node in nodes[:2]:
            node.kill()
        newcomers = [self.node(number, **{**settings, "neighborhood_host": self.subnet.host(3)}) for number in (4, 5)]
        for node in newcomers:
            node.wait_ready()
            self.assertEqual(self.requests_of(node), expected)  # when it is first ready
            wait_equal("the limit of alice", lambda node=node: self.limit_of(node, "alice"), 3)
        nodes[2].kill()
        for node in newcomers:
            self.assertEqual(self.requests_of(node), expected)

    def test_a_rolling_restart_of_all_keeps_it(self):
        # Ready is to mean "has what the others have" here, however long this machine lets a process wait for its turn.
        nodes = self.cluster(3, config=self.one_rule(100, "10s"), join_timeout="1h")
        expected = self.set_two(nodes[2])
        self.wait_requests(nodes, expected)
        for node in nodes:
            self.assertEqual(node.terminate(), 0)
            node.start()
            node.wait_ready()
            self.assertEqual(self.requests_of(node), expected)
        for node in nodes:
            self.assertEqual(self.requests_of(node), expected)

    def test_it_expires_everywhere(self):
        nodes = self.cluster(3, config=self.one_rule(100, "10s"))
        entry = self.put(nodes[0], kind="limits", rule=rule, limits=[{"requests": 7, "per": "10s"}], expires="4s")
        self.assertIsNotNone(entry["expires_at"])
        self.wait_requests(nodes, {"": 7})
        self.wait_requests(nodes, {})
        for node in nodes:
            wait_equal("the limit of bob", lambda node=node: self.limit_of(node, "bob"), 100)
            wait_until("a word about it in the log", lambda node=node: "override expired" in node.log())

    def test_what_cannot_be_is_refused_and_changes_nothing(self):
        node = self.cluster(1, config=self.one_rule(100, "10s"))[0]
        for wanted in ({"kind": "limits", "rule": rule},
                       {"kind": "ignoring"},
                       {"kind": "limits", "limits": [{"requests": 7, "per": "10s"}]},
                       {"kind": "limits", "rule": "x" * 300, "limits": [{"requests": 7, "per": "10s"}]},
                       {"kind": "enforcing", "principal": "p" * 2000}):
            answer = ask(node, "PUT", wanted)
            self.assertEqual(answer.status, 400, json.dumps(wanted))
            self.assertIn(b"expected", answer.body)
        self.assertEqual(self.overrides(node), [])


class Listings(ClusterCase):
    """A page is written in slices, so other things happen before it is complete."""

    def setUp(self):
        super().setUp()
        (self.asked,) = self.cluster(1, config=self.one_rule(100), log_level="warn")
        self.lasting = [f"p{number:04}" for number in range(1500)]  # more than a page
        self.load(self.lasting)

    @staticmethod
    def subject(principal):
        return {"kind": "limits", "rule": rule, "match": {"principal": principal}}

    def load(self, principals, *flags):
        limits = [{"requests": 7, "per": "year"}]
        plans = [{**self.subject(each), "limits": limits} for each in principals]
        path = self.rules(json.dumps(plans), "plans.json")
        done = self.starling("override", "load", path, "--as", "billing", *flags, "--server", self.asked.address)
        self.assertEqual(done.returncode, 0, done.stderr)

    def reload(self, requests):
        def limit():
            return int(self.asked.check(principal="other", hits=0).headers["X-RateLimit-Limit"])

        self.one_rule(requests)
        self.asked.signal(signal.SIGHUP)
        wait_equal("the new limit", limit, requests)

    def send(self, *requests):
        """Returns the connection. The node reads all these requests in one piece."""
        line = socket.create_connection((self.asked.address, ADMIN_PORT), 20 * patience())
        head = "{} HTTP/1.1\r\nHost: {}\r\nContent-Type: application/json\r\nContent-Length: {}\r\n\r\n"
        texts = [head.format(start, self.asked.address, len(body)) + body for start, body in requests]
        line.sendall("".join(texts).encode())
        return line

    def read_answer(self, stream):
        self.assertIn(b" 200 ", stream.readline())
        return json.loads(stream.read(int(http.client.parse_headers(stream)["Content-Length"])))

    def test_a_listing_during_a_load_and_a_reload_loses_no_entry_that_was_there_throughout(self):
        listed, target = [], "/v1/overrides"
        for turn in itertools.count():
            # The deletion follows the first slice of the page, and the reload races with the others.
            doomed = self.subject(self.lasting.pop(-300 if turn else 500))
            line = self.send((f"GET {target}", ""), ("DELETE /v1/overrides", json.dumps(doomed)))
            with line, line.makefile("rb") as stream:
                self.reload(101 + turn)
                page = self.read_answer(stream)
                self.read_answer(stream)
            listed += [entry["match"]["principal"] for entry in page["overrides"]]
            if "next" not in page:
                break

            # Entries come and go on both sides of the place where the next page begins.
            self.lasting = self.lasting[100:]
            self.load(self.lasting + [f"{each}-{turn}" for each in self.lasting[::5]], "--sync", "--force")
            target = f"/v1/overrides?after={page['next']}"

        self.assertGreater(turn, 0)
        self.assertEqual(listed, sorted(set(listed)))
        self.assertEqual(set(self.lasting) - set(listed), set())

    def test_clients_that_leave_in_the_middle_of_a_page_leave_nothing_behind(self):
        def files_count():
            return len(os.listdir(f"/proc/{self.asked.pid()}/fd"))

        def resident_kb_after(clients_count):
            for number in range(clients_count):
                with self.send(("GET /livez", ""), ("GET /v1/overrides", "")) as line:
                    line.recv(4096)  # so the page is begun
                    if number % 2:
                        line.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # a reset
                # One after the other, so that the peak of memory does not depend on the machine's speed.
                wait_until("the end of the connection", lambda: files_count() <= idle_count)
            return int(self.asked.process_status()["VmRSS"].split()[0])

        idle_count = files_count()
        before = resident_kb_after(10)
        self.assert_memory_below(resident_kb_after(60) - before, 6000)  # the text of each page alone has 250 kB
        self.assertEqual(len(self.asked.get("/v1/overrides").json()["overrides"]), 1000)


if __name__ == "__main__":
    main()
