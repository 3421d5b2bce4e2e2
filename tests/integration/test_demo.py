#!/usr/bin/env python3
"""What the demo says about the default limit, also on a machine so busy that its nodes stop confirming.
test_surroundings.py and test_next_steps.py run the whole demo."""

import collections
import contextlib
import io

from harness import ClusterCase, main

# isort: split
import demo


def judged(passed, **unconfirmed):
    with contextlib.redirect_stdout(io.StringIO()) as said:
        demo.judge_default(passed, collections.Counter(unconfirmed))
    return said.getvalue()


def judge_limit_of_200(*allowed_of_received):
    windows = [
        demo.Window(allowed=collections.Counter(node=allowed), received=collections.Counter(node=received))
        for allowed, received in allowed_of_received
    ]
    demo.judge_windows(windows, 200)


class Flood(ClusterCase):
    def assert_fails(self, *windows):
        with self.assertRaisesRegex(demo.Failed, "expected every full window to admit from 200 to 5 % more"):
            judge_limit_of_200(*windows)

    def test_a_window_admits_the_limit_and_at_most_5_percent_more(self):
        judge_limit_of_200((200, 205), (210, 210))
        self.assert_fails((200, 600), (199, 600))
        self.assert_fails((200, 600), (211, 600))
        self.assert_fails()

    def test_a_window_with_few_requests_is_excused_only_beside_one_that_shows_the_limit(self):
        judge_limit_of_200((196, 196), (200, 211))
        self.assert_fails((196, 196), (210, 210))
        self.assert_fails((195, 196), (200, 600))


class DefaultLimit(ClusterCase):
    def test_the_exact_limit_needs_no_excuse(self):
        self.assertEqual(judged(5), "the default lets 5 pass\n")
        self.assertEqual(judged(5, backoff=2), "the default lets 5 pass\n")

    def test_an_excess_that_the_nodes_have_reported_is_shown_with_its_reasons(self):
        said = judged(8, timeout=1, backoff=2)
        self.assertIn("the default lets 8 pass\n  3 of them passed unconfirmed (backoff: 2, timeout: 1).", said)

    def test_any_other_number_fails_the_demo(self):
        for passed, unconfirmed in ((6, 0), (9, 3), (4, 0), (4, 4)):
            with self.assertRaisesRegex(demo.Failed, f"expected 5 to pass by default, found {passed}"):
                judged(passed, timeout=unconfirmed)

    def test_it_reads_what_a_node_has_just_let_pass_unconfirmed(self):
        rules = self.rules('rules: [{name: a, match: {user: "*"}, limits: [{requests: 1, per: 366d}]}]\n')
        node, peer = self.cluster(2, config=rules)
        peer.pause()
        self.addCleanup(peer.resume)
        for caller in range(24):  # some have their home at the peer
            demo.count_unconfirmed([node])
            node.hit(1, user=caller)
            counts = demo.count_unconfirmed([node])
            self.assertEqual(counts.total(), node.metrics().sum("starling_unconfirmed_total"))
        self.assertGreater(counts.total(), 0)


if __name__ == "__main__":
    main()
