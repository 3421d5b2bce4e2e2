#!/usr/bin/env python3
"""`starling counters`: an operator sees what a caller has used, and sets it, on all nodes."""

import json
import urllib.error
import urllib.request

from harness import ClusterCase, main, wait_equal, wait_until


class Counters(ClusterCase):
    def setUp(self):
        super().setUp()
        self.nodes = self.cluster(2, config=self.one_rule(20), sync_interval="20ms")

    def counters(self, *arguments, node=0, code=0):
        """The output of a command, or its complaint if it fails."""
        done = self.starling("counters", *arguments, "--server", f"http://{self.nodes[node].address}:9090")
        self.assertEqual(done.returncode, code, done.stderr + done.stdout)
        return done.stdout if code == 0 else done.stderr

    def test_a_count_is_shown_by_node_reset_and_set_on_all(self):
        for node, hits in zip(self.nodes, (15, 5)):
            node.hit(hits, principal="alice")
        self.wait_totals(self.nodes, 20, principal="alice")
        shown = self.counters("show", "principal=alice", node=1)
        self.assertIn("20 of 20", shown)
        self.assertRegex(shown, "n1 15, n2 5|n2 5, n1 15")

        self.assertIn("0 of 20", self.counters("reset", "--rule", "each", "--as", "tom", "principal=alice"))
        wait_equal("a new beginning", lambda: self.nodes[1].check(principal="alice").status, 200)
        self.assertIn("18 of 20", self.counters("set", "--rule", "each", "--used", "18requests", "principal=alice", node=1))
        self.assertIn("19 of 20", self.counters("set", "--rule", "each", "--used", "19", "principal=alice", node=1))
        wait_until("the count on the other node", lambda: "19 of 20" in self.counters("show", "principal=alice"))
        self.assertEqual(self.nodes[0].check(principal="alice").status, 200)
        wait_until("the last hit on the other node", lambda: "20 of 20" in self.counters("show", "principal=alice", node=1))
        self.assertEqual(self.nodes[1].check(principal="alice").status, 429)

        for node in (0, 1):
            wait_until("the latest change", lambda at=node: "19 requests" in self.counters("changes", node=at))
        page = json.loads(self.nodes[0].get("/v1/page").body)
        self.assertEqual([(each["used"], each["set_on"]) for each in page["corrections"]], [(19, "n2")])

    def test_mistakes_are_told(self):
        self.assertIn("expected the name of a rule", self.counters("reset", "--rule", "all", "principal=alice", code=1))
        self.assertIn("has no limit per time for this caller", self.counters("reset", "--rule", "each", "user=alice", code=1))
        self.assertIn("expected an amount in requests", self.counters("set", "--rule", "each", "--used", "9usd", "principal=alice", code=1))
        self.assertIn("expected an amount in requests", self.counters("set", "--rule", "each", "--used", "-1", "principal=alice", code=1))
        self.assertIn("without separators", self.counters("set", "--rule", "each", "--used", "1.000", "principal=alice", code=1))
        self.assertIn("from 0 to 1e14", self.counters("set", "--rule", "each", "--used", "100000000000001", "principal=alice", code=1))
        self.assertIn("nothing is counted", self.counters("show", "principal=nobody"))

    def test_only_those_who_may_change_limits_may_change_counts(self):
        request = urllib.request.Request(f"http://{self.nodes[0].address}:9090/v1/counters", method="PUT",
                                         data=b'{"rule": "each", "match": {"principal": "alice"}, "used": 0}',
                                         headers={"X-Forwarded-For": "192.0.2.1"})
        with self.assertRaises(urllib.error.HTTPError) as refused:
            urllib.request.urlopen(request, timeout=10)
        self.assertEqual(refused.exception.code, 403)
        refused.exception.close()


if __name__ == "__main__":
    main()
