#!/usr/bin/env python3
"""`starling verify` claims only what both the client and the cluster have seen, and spends no limit of others."""

from gateways import main, shipped
from test_verify import Case, Nginx, check, rate, rule


class Claims(Nginx):
    def last_lines(self, *flags, **more):
        done = self.run_verify(*flags, **more)
        self.assertEqual(done.returncode, 0, done.stdout)
        return done.stdout.rpartition("\n\n")[2]

    def test_nodes_that_are_no_cluster_or_have_other_rules(self):
        self.start()
        self.nodes[1].terminate()
        other = {
            "neighborhood_host": self.neighborhood(3),
            "config": self.rules(f"rules: [{rule(name='b')}]", "b.yaml"),
        }
        node = self.node(2, **other).wait_ready()
        self.assert_next(1, "cluster_unproved", "n2 has other rules")
        node.kill()
        self.node(2, cluster="other", **other).wait_ready()
        self.assertIn(self.run_verify().returncode, (1, 3))

    def test_a_replica_without_the_check(self):
        self.start(lines='if ($connection ~ "^[0-9]+[05]$") { return 200; }' + check)
        self.assert_next(3, "passed", "A replica of the gateway lacks the check")

    def test_one_request_of_another_caller_does_not_end_the_search_for_a_replica(self):
        self.start(lines='if ($connection ~ "^[0-9]+[05]$") { return 200; }' + check)
        node = self.nodes[0]

        def ask_once_after_the_first_denial():
            if node.status()["decisions"]["denied"] and not node.total(principal="other"):
                node.check(principal="other")

        with self.other_traffic(ask_once_after_the_first_denial):
            self.assert_next(3, "passed", "A replica of the gateway lacks the check")
        self.assertEqual(node.total(principal="other"), 1)

    def test_a_denial_of_the_users_own(self):
        self.start(lines=check + "error_page 429 =302 http://shop.example/wait;")
        self.assert_next(1, "denial_unknown", "add --deny-status 302")
        self.verify(0, "--deny-status", 302, "--flood", 20)

    def test_an_address_that_clients_choose(self):
        trust = "set_real_ip_from 0.0.0.0/0; real_ip_header X-Forwarded-For; real_ip_recursive on;"
        self.start(lines=trust + "starling_limit principal=$remote_addr;")
        said = self.last_lines("-H", "X-Forwarded-For: 192.0.2.1", keys=["principal=192.0.2.1"])
        self.assertRegex(said, "(?s)^Apart from that note.*other addresses")

    def test_a_key_that_clients_make_up(self):
        self.start(lines='starling_limit "principal=$http_x_api_key|$http_x_user";')
        self.key_header = "X-User"
        self.assertEqual(self.verify(0)["checks"][4]["code"], "key_made_up")

    def test_customers_fail_no_flood_and_lose_no_request(self):
        self.start(rule(), rule("limits: [{requests: 20000, per: year}]", "site", "site"))
        with self.nodes[0].session() as session:
            numbers = iter(range(10**6))
            for more, result in (({}, "ok"), ({"site": "shop"}, "skipped")):

                def send(more=more):
                    return {session.check(principal=f"k{next(numbers) % 900}", **more).status for _ in range(10)}

                with self.other_traffic(send) as statuses:
                    found = self.verify(0, "--flood", 200 if result == "ok" else 10_000)
                self.assertEqual(found["checks"][3]["result"], result, found)
                self.assertEqual("the flood" in str(found["not_tested"]), result == "skipped")
                self.assertEqual("Use at most --flood" in str(found["not_tested"]), result == "skipped")
                self.assertEqual(set.union(*statuses), {200})

    def test_a_domain_that_clients_choose(self):
        self.start(lines=check.replace(";", " domain=$arg_domain;"))
        self.assert_next(3, "query_forwarded", "must not pass the client's query")

    def test_a_refunded_request_proves_no_limit_and_other_rules_are_named(self):
        self.start(rule(rate + ", count_statuses: [404]"), rule(name="by-team", key="team"))
        self.assertRegex(self.last_lines(), "No limit is proved.*\nNot tested: rules api, by-team")
        self.assertRegex(
            self.last_lines("-H", "X-Want-Status: 404"), "rule api .* on 3 nodes.\nNot tested: rule by-team"
        )

    def test_an_earlier_check_keeps_its_limit_also_if_that_is_small(self):
        small = rule("limits: [{requests: 12, per: 1year}], ban: 1d", "site", "site")
        self.start(rule(), small, lines="starling_limit site=shop;" + check)
        found = self.verify(1, "--flood", 200)
        self.assertRegex(found["next"]["text"], "^Rule site counts 1 for each blocked request")
        self.assertIn("each replica", str(found["not_tested"]))
        self.assertEqual(self.status("other"), 200)

    def test_a_limit_that_the_gateway_sends_is_no_fault(self):
        self.start(lines=check.replace(";", " starling-limit=100/1h starling-name=route;"))
        self.assert_next(1, "limit_in_request", "curl")

    def test_light_traffic_of_the_same_caller_is_not_taken_for_a_second_check(self):
        self.start(rule("limits: [{requests: 9999, per: year}]"))
        backend = self.backend()
        # It begins only when the command has found the caller idle.
        with self.other_traffic(lambda: backend.requests_count() and self.status()):
            self.assert_next(1, "caller_busy", "Other requests count")

    def test_flags_of_curl_and_header_files_as_people_save_them(self):
        self.start()
        flags = []
        for number, encoding in enumerate(("utf-8-sig", "utf-16")):
            file = self.directory / encoding
            file.write_bytes(f"# a comment\r\n \r\n X-File-{number}: file-{number} \r\n".encode(encoding))
            flags += ["-H", f"@{file}"]
        self.verify(0, *flags, "-u", "a:???>", "--json", "{}")
        for words in ("file-0", "file-1", "Basic YTo/Pz8+", "application/json"):
            self.assertIn(words, str(self.backend().arrived))


class Envoy(shipped.Envoy, Case):
    def test_a_denial_by_grpc_status_and_a_cost_of_another_descriptor(self):
        self.start_nodes(rule(), rule("limits: [{requests: 1000, per: year}]", "address", "remote_address"))
        self.edits = {"domain: gateway": "domain: default"}
        self.gateway(self.nodes[0])
        self.verify(0, "-H", "Content-Type: application/grpc", "--flood", 300)
        export = self.verify_command()[2].replace("orders", "export")
        self.assert_next(1, "flood_unsafe", "Rule address counts 5", "--hits", 0, "--flood", 300, url=export)


if __name__ == "__main__":
    main()
