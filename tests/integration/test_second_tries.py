#!/usr/bin/env python3
"""A request with the descriptor `starling-ask-twice` is decided again if only running calls deny it."""

import json
from concurrent.futures import ThreadPoolExecutor

from harness import HTTP_PORT, ClusterCase, main, request, wait_until

RULES = 'rules: [{name: r, match: {user: "*"}, limits: [{requests: %d, per: 366d}], at_once: 1, admission: %s}]'


def ask(node, *keys):
    body = json.dumps({"domain": "default", "descriptors": [{"entries": [{"key": key, "value": "1"}]} for key in ("user", *keys)]})
    return request(node.address, HTTP_PORT, "/json", "POST", body).status


def denials(node):
    return node.metrics().sum("starling_decisions_total", result="denied")


class SecondTries(ClusterCase):
    def test_a_report_that_comes_between_the_tries_lets_the_call_pass(self):
        node = self.node(1, config=self.rules(RULES % (10**6, "optimistic"))).wait_ready()
        pool = self.enterContext(ThreadPoolExecutor(1))

        def passes_after_a_denial():
            lease, before = node.check(user="1").headers["starling-lease"], denials(node)
            answer = pool.submit(ask, node, "starling-ask-twice")
            while denials(node) == before:
                pass
            request(node.address, HTTP_PORT, f"/v1/report?starling-lease={lease}", "POST")
            return answer.result() == 200
        wait_until("a call that passes at its second try", passes_after_a_denial)  # on a busy machine a report can be too late

    def test_only_running_calls_cause_a_second_try_and_no_third(self):
        for number, (limit, admission, keys, tries) in enumerate((
                (9, "optimistic", [], 1), (1, "optimistic", ["starling-ask-twice"], 1),
                (9, "optimistic", ["starling-ask-twice"], 2), (9, "strict", ["starling-ask-twice"], 2)), 1):
            node = self.node(number, config=self.rules(RULES % (limit, admission), f"{number}.yaml")).wait_ready()
            self.assertEqual([ask(node, *keys), ask(node, *keys), denials(node)], [200, 429, tries])


if __name__ == "__main__":
    main()
