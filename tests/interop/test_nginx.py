#!/usr/bin/env python3
"""nginx with auth_request, as scripts/gateways/nginx has it; at the end three of them with three nodes behind one limit."""

import datetime
import re
import threading

from gateways import (
    NODE,
    TIMEOUT,
    Contract,
    GatewayCase,
    Process,
    copied,
    main,
    need,
    nginx_conf,
)
from gateways.process import tree

nginx, = need("nginx", "nginx")
folder = "/etc/nginx/starling/"
parts = ("check.conf", "limit.conf", "fail-open.conf", "fail-closed.conf", "ask.conf", "denial.conf", "headers.conf")


class Nginx(Contract, GatewayCase):
    node_settings = {"attributes": "principal=X-Api-Key|@client_ip", "trusted_hops": "1"}
    tells_original = True
    variants_limited = ("open", "closed", "unix", "ask")
    unchecked_mark = "starling=unchecked"
    has_cramped_variant = True

    def start_proxy(self, node_address, listen, scratch, variant):
        substitutes = {**self.substitutes(node_address, listen), folder: f"{scratch}/"}
        timeouts = {TIMEOUT: substitutes.pop(TIMEOUT)}
        for part in parts:
            copied(f"nginx/{part}", scratch / part, timeouts if part == "check.conf" else {})
        if variant == "unix":
            substitutes[NODE] = f"unix:{self.socket_path()}"
        substitutes["\nserver {"] = "\nlog_format outcome starling=$starling_outcome; server { access_log /dev/stderr outcome;"
        if variant.startswith("ask"):
            substitutes["limit.conf;"] = f"ask.conf; include {scratch}/denial.conf; include {scratch}/headers.conf;"
        if variant in ("deny", "service"):  # with default buffers no client can make a check too long
            substitutes["\nserver {"] = "\nlarge_client_header_buffers 4 4m;" + substitutes["\nserver {"]
        if variant == "redirect":  # with the line that sites for running calls may have
            limited = "auth_request_set $starling_lease $upstream_http_starling_lease; add_header Lease $starling_lease;"
            substitutes["proxy_pass http://backend;"] = (f"{limited} try_files /none @app; }} location @app {{ "
                                                         f"include {scratch}/limit.conf; {limited} proxy_pass http://backend;")
        if variant.endswith("closed"):
            substitutes["fail-open.conf;     # or fail-closed.conf"] = "fail-closed.conf;"
        if variant == "service":  # as site.conf says for one, with a pod that is gone in the first place
            gone = f"{self.subnet.host(9)}:8080"
            substitutes[NODE] = f"{gone} max_fails=0; server {substitutes[NODE]} max_fails=0"
        if variant == "deny":  # what somebody may add to the same location
            substitutes["proxy_pass http://backend;"] = f"deny {self.client_address(9)}; proxy_pass http://backend;"
        if variant == "split":
            notes = (tree / "scripts/gateways/README.md").read_text(encoding="utf-8")
            clusters, asking = re.findall(r"(?s)```nginx\n(.*?)```", notes.split("\n## Several clusters\n")[1].partition("\n## ")[0])
            substitutes["upstream backend"] = re.sub(r"10\.0\.0\.(\d)", lambda host: self.subnet.host(int(host[1])), clusters) + "upstream backend"
            copied("nginx/check.conf", scratch / "check.conf", {"proxy_pass http://starling/v1/check?deny_status=403;": asking})
        copied("nginx/site.conf", scratch / "site.conf", {**substitutes, "/var/log/nginx": str(scratch)})
        config = nginx_conf(scratch, connections=100 if variant == "cramped" else 4096)
        return Process([nginx, "-p", scratch, "-e", "stderr", "-c", config], self.directory / f"{scratch.name}.log")

    def test_callers_that_are_split_over_two_clusters_get_their_limit_once(self):
        rules = self.rules("rules: [{name: each, match: {principal: '*'}, limits: [{requests: 3, per: year}], admission: strict}]")
        clusters = [[self.node(number, config=rules, cluster=f"part-{numbers[0]}", max_counters="10000", **self.node_settings,
                               neighborhood_host=",".join(map(self.subnet.host, numbers))) for number in numbers] for numbers in ((1, 2), (3, 4))]
        for number, nodes in enumerate(clusters, 1):
            self.wait_together(nodes)
            self.gateway(nodes[0], number, "split")
        homes = []
        with self.client(1) as first, self.client(2) as second:
            for key in (f"key-{number}" for number in range(40)):
                self.assertEqual([client.get("/", key=key).status for client in (first, second) * 3], [200] * 3 + [429] * 3)
                homes.append([nodes[0].check(principal=key).status for nodes in clusters])
        self.assertEqual(homes.count([429, 200]) + homes.count([200, 429]), 40)
        self.assertTrue(10 <= homes.count([429, 200]) <= 30, homes)

    def test_ask_conf_fails_closed_with_a_503_too(self):
        self._node_goes_and_comes_back("ask-closed", lambda answer: self.assertEqual(answer.status, 503))

    def test_a_call_keeps_its_lease_over_an_internal_redirect(self):
        rules = self.rules("rules: [{name: calls, match: {principal: '*'}, at_once: 1}]")
        self.gateway(self.node(1, config=rules, **self.settings_beside()).wait_ready(), variant="redirect")
        with self.client() as client:
            answer = client.get("/", key="alice")
        self.assertEqual(answer.status, 200)
        self.assertTrue(answer.headers["Lease"])

    def test_what_makes_no_sense_is_a_400_and_a_403_of_nginx_itself_stays_one(self):
        self.gateway(self.beside(1), variant="deny")
        with self.client() as client:
            answer = client.get("/", key="k" * 2_200_000)  # more than a node takes
            self.assertEqual((answer.status, answer.headers["Retry-After"]), (400, None))
        with self.client(source=self.client_address(9)) as client:
            self.assertEqual(client.get("/", key="alice").status, 403)

    def test_a_client_that_has_used_up_its_month_is_not_told_to_sleep_for_weeks(self):
        far = datetime.date.today() + datetime.timedelta(days=100)
        limit = f"{{requests: 1, per: year, starts_on: {far:%m}-01}}"
        rules = f"rules: [{{name: plan, match: {{principal: '*'}}, limits: [{limit}]}}]"
        self.gateway(self.node(1, config=self.rules(rules), **self.settings_beside()).wait_ready())
        with self.client() as client:
            client.get("/", key="alice")
            answer = client.get("/", key="alice")
        self.assertEqual((answer.status, answer.headers["Retry-After"]), (429, None))
        self.assertIn(f"01 {far:%b} {far:%Y} ", answer.headers["Starling-Begins-Anew"])

    def test_what_can_never_pass_is_denied_without_an_invitation_to_retry(self):
        self.gateway(self.beside(0))
        with self.client() as client:
            answer = client.get("/", key="alice")
        self.assertEqual((answer.status, answer.headers["Retry-After"]), (429, None))

    def test_denials_need_no_connections_of_their_own(self):
        """A denial has a body that auth_request does not read; then nginx would close the connection to the node each time."""
        node, denials_count = self.beside(1), 50
        self.gateway(node)
        with self.client() as client:
            self.assert_allowed(client.get("/", key="alice"), 0)
            before = self.http_connections(node)
            for _ in range(denials_count):
                self.assert_denied(client.get("/", key="alice"))
        self.assertLess(self.http_connections(node) - before, denials_count / 5)

    def http_connections(self, node):
        return next(each["connections"]["accepted"] for each in node.status()["front_ends"] if each["name"] == "http")

    def test_a_second_try_after_a_pod_that_is_gone_gives_the_answer_it_would_have_been(self):
        limit = 10
        node = self.beside(limit)
        self.gateway(node, variant="service")
        with self.client() as client:
            for passed in range(limit):
                self.assert_allowed(client.get("/", key="alice"), limit - passed - 1)
            for _ in range(limit):
                self.assert_denied(client.get("/", key="alice"))
            self.assertEqual(client.get("/", key="k" * 2_200_000).status, 400)
        self.assertEqual(node.total(principal="alice"), limit)

    def test_three_gateways_with_three_nodes_hold_one_limit(self):
        gateways_count, limit, requests_each = 3, 300, 400
        nodes = self.cluster(gateways_count, config=self.one_rule(limit), max_counters="10000", **self.node_settings)
        processes = [self.gateway(node, number) for number, node in enumerate(nodes, start=1)]
        statuses = [[] for _ in nodes]
        gate = threading.Barrier(gateways_count)

        def load(index):
            with self.client(index + 1) as client:
                gate.wait()
                for _ in range(requests_each):
                    statuses[index].append(client.get("/", key="alice").status)

        threads = [threading.Thread(target=load, args=(index,)) for index in range(gateways_count)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        admitted = [each.count(200) for each in statuses]
        for each in statuses:
            self.assertEqual(each.count(200) + each.count(429), requests_each)
            self.assertNotIn(200, each[each.index(429) + 1:] if 429 in each else [])  # once denied, denied for good
        self.assertGreaterEqual(sum(admitted), limit)
        self.assertLessEqual(sum(admitted), limit * 1.2)  # 300 or 301 on a machine with two cores at a load of 10
        self.assertEqual(self.backend().requests_count(), sum(admitted))
        self.wait_totals(nodes, sum(admitted), principal="alice")
        for process in processes:
            self.assert_log_is_quiet(process)


if __name__ == "__main__":
    main()
