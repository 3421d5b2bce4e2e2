#!/usr/bin/env python3
"""What `starling verify` makes of responses that are neither the service's usual one nor Starling's denial."""

import json
import signal
import subprocess
from pathlib import Path

from gateways import main, wait_until
from gateways.lossy_admin import LossyAdmin
from test_verify import Nginx, budget, check, rate, rule

once = "limits: [{requests: 1, per: 1year}]"


def in_place_of_denials(lines):
    return f"{check} error_page 429 = @denied; location @denied {{ {lines} }}"


def of_one_replica(status):
    return f'if ($connection ~ "^[0-9]+[05]$") {{ return {status}; }} {check}'


def suspend_between_requests(process):
    """An open request would time out meanwhile."""
    folder = Path(f"/proc/{process.pid}")
    process.send_signal(signal.SIGSTOP)
    wait_until("the stop", lambda: ") T " in (folder / "stat").read_text())
    if not any(int(each.name) > 2 and each.is_socket() for each in (folder / "fd").iterdir()):
        return True
    process.send_signal(signal.SIGCONT)
    return False


class Denials(Nginx):
    def test_a_denial_that_the_gateway_ignores(self):
        self.start(lines=in_place_of_denials("add_header Age $http_x_age; return 200;"))
        self.assert_next(3, "passed", "ignores the node's denial")
        self.assert_next(1, "answered_elsewhere", "A cache has answered", "-H", "X-Age: 1")

    def test_a_dropped_connection_proves_no_denial(self):
        self.start(lines=in_place_of_denials("return 444;"))
        done = self.run_verify()
        self.assertEqual((done.returncode, self.overrides()), (1, []))
        self.assertIn("closed the connection", done.stderr)

    def test_a_503_is_a_denial_if_it_has_retry_after(self):
        self.start(lines=in_place_of_denials("add_header Retry-After 1 always; return 503;"))
        self.assertIn("20 of 20 got status 503", self.verify(0)["checks"][2]["text"])

    def test_a_403_that_stays_after_the_block_proves_nothing(self):
        lines = in_place_of_denials("return 403;") + "starling_limit site=shop;"
        self.start(rule(), rule(once, "site", "site"), lines=lines)
        self.assert_next(1, "denial_unknown", "403 also without the block")

    def test_a_403_is_not_tried_without_the_block_if_that_would_ban(self):
        self.start(rule(once + ", ban: 1d"), lines=in_place_of_denials("return 403;"))
        self.assertIn("whether the 403 is the service's own", self.verify(0)["not_tested"])
        self.assertEqual(self.nodes[0].get("/v1/bans").json()["bans"], [])

    def test_a_replica_with_another_status(self):
        self.start(lines=of_one_replica(404))
        self.assert_next(1, "denial_unknown", "got 404 instead of 429")

    def test_a_replica_that_denies_by_itself(self):
        self.start(lines=of_one_replica(429))
        self.assert_next(1, "denied_elsewhere", "the nodes have not denied all")


class Bypass(Nginx):
    def test_a_site_that_refuses_unknown_parameters_gets_a_note(self):
        refuse = "".join(f"if ($case = {status}starling-verify) {{ return {status}; }}" for status in (400, 429))
        self.start(lines="set $case $http_x_case$arg_domain;" + refuse + check)
        for status, code in ((400, "query_forwarded"), (429, "denied_elsewhere")):
            step = self.verify(0, "-H", f"X-Case: {status}")["checks"][4]
            self.assertEqual((step["result"], step["code"]), ("note", code))

    def test_a_post_reaches_the_service_once(self):
        self.start(lines='starling_limit "principal=$http_x_api_key|$http_x_user";')
        self.key_header = "X-User"
        self.assertIn("whether a made-up API key passes", self.verify(0, "-d", "a=1", "-d", "b=2")["not_tested"])
        self.assertEqual(self.backend().requests_count(), 1)

    def test_a_site_may_drop_a_made_up_key(self):
        self.start(lines="if ($http_x_api_key) { return 444; } starling_limit principal=$http_x_user;")
        self.key_header = "X-User"
        self.assertIn("whether a made-up API key passes", self.verify(0)["not_tested"])


class Floods(Nginx):
    def test_errors_of_an_overloaded_gateway_hold_but_other_statuses_prove_nothing(self):
        # Only the flood asks to keep its connections.
        some = "".join(f'if ($case ~ "^{status}keep-alive.*0$") {{ return {status}; }}' for status in (404, 503))
        self.start(lines="set $case $http_x_case$http_connection$connection;" + some + check)
        self.assert_next(1, "denial_unknown", "Some parallel requests got 404", "--flood", 50, "-H", "X-Case: 404")
        self.assertIn("got an error", self.verify(0, "--flood", 50, "-H", "X-Case: 503")["checks"][3]["text"])

    def test_hits_that_a_large_table_holds_back_still_prevent_a_flood(self):
        site = rule("limits: [{requests: 1000, per: year}]", "site", "site")
        # The interval delays hits as thousands of active callers would, without their load.
        self.start(rule(once), site, lines="starling_limit site=shop;" + check, sync_interval="6s")
        for number in range(1100):
            self.nodes[-1].check(principal=f"other-{number}")
        holds = json.loads(self.run_verify("--flood", 1000, "-o", "json").stdout)["checks"][3]
        self.assertEqual((holds["code"], self.status("other")), ("flood_unsafe", 200))

    def test_a_shared_limit_without_room_leaves_no_flood(self):
        site = rule("limits: [{requests: 3, per: year}]", "site", "site")
        self.start(rule(), site, lines="starling_limit site=shop;" + check)
        self.assertIn("Leave out --flood", self.run_verify("--flood", 20, "-X", "PUT", "-o", "json").stdout)
        self.assertEqual(self.status("other"), 200)

    def test_too_few_files(self):
        self.start()
        command = ["prlimit", "--nofile=100", *self.verify_command("--flood", 200)]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn("Raise `ulimit -n`", done.stdout)

    def test_no_flood_is_sent_that_could_outlast_the_block(self):
        self.start_nodes()
        self.edits = {
            "upstream backend": "limit_req_zone $server_port zone=slow:1m rate=5r/m;\nupstream backend",
            self.directive: in_place_of_denials("limit_req zone=slow burst=9; try_files /none =429;").replace(
                "x_api_key", "x_user"
            ),
        }
        self.key_header = "X-User"  # so that a made-up key is tried too
        self.gateway(self.nodes[0])
        self.assert_next(1, "flood_unsafe", "denies so slowly", "--flood", 20)


class Counts(Nginx):
    def test_a_key_that_the_command_lacks_is_named(self):
        self.start(f'{{name: api, match: {{principal: "*", tier: "*"}}, {rate}}}', lines=check.replace(";", " tier=a;"))
        self.assert_next(3, "no_rule", "Rule api also needs tier")

    def test_a_request_that_cannot_be_sent_is_no_fault_of_the_gateway(self):
        self.start_nodes()
        (self.directory / "ca.pem").write_text("no certificate")
        done = self.run_verify("--cacert", self.directory / "ca.pem", url=f"https://{self.address}:8443/")
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertIn("ca.pem", done.stderr)

    def test_a_cached_response_is_no_fault(self):
        self.start(lines="add_header Age 1;")
        self.assert_next(1, "answered_elsewhere", "not counted here, but a cache")

    def test_a_limit_in_a_descriptor_is_no_fault(self):
        caller = {
            "entries": [{"key": "principal", "value": self.test_key}],
            "limit": {"requests_per_unit": 100, "unit": "HOUR"},
        }
        body = json.dumps({"domain": "default", "descriptors": [caller]})
        ask = f"proxy_method POST; proxy_set_body '{body}'; proxy_pass http://{self.subnet.host(1)}:8080/json;"
        self.start(lines=f"location /orders {{ {ask} }}")
        self.assert_next(1, "limit_in_request", "sends its own limit")

    def test_the_check_itself_is_no_cost(self):
        self.start(rule("limits: [{tokens: 1000, per: year}]"))
        self.assert_next(3, "no_cost", "that the gateway reports it in the rule's unit")

    def test_a_failed_request_need_not_have_a_cost(self):
        self.start(rule(budget), lines=check + "starling_cost tokens=0;")
        self.assert_next(1, "no_cost", "got 404, which costs nothing", "-H", "X-Want-Status: 404")

    def test_rules_for_failures_and_unlimited_ones_do_not_hinder(self):
        failures = rule(rate + ", count_statuses: [404], count_open: false", "scan")
        self.start(rule(), failures, rule("unlimited: true", "free"))
        self.assertIn("not tested under rule scan", self.verify(0)["checks"][1]["text"])


class Blocks(Nginx):
    def test_a_temporary_override_of_running_calls_stays(self):
        self.start(rule(rate + ", at_once: 5"))
        words = f"override set --rule api principal={self.test_key} --at-once 9 --expires 1h --as support"
        self.assertEqual(self.starling(*words.split(), "--server", self.nodes[-1].address).returncode, 0)
        self.assert_next(1, "not_blocked", "temporary override")
        self.assertEqual([(each["at_once"], each["set_by"]) for each in self.overrides()], [(9, "support")])

    def test_a_temporary_override_stays_also_if_it_does_not_apply(self):
        self.test_key = "Caller-9"
        self.start(rule(rate + ", ignore_case: [principal]"))
        for flags in ("--unlimited", "--limit 70/year"):
            words = f"override set --rule api principal={self.test_key} {flags} --expires 1h"
            self.assertEqual(self.starling(*words.split(), "--server", self.nodes[-1].address).returncode, 0)
            (before,) = self.overrides()
            self.assert_next(1, "not_blocked", "temporary override")
            (after,) = self.overrides()
            for key in ("unlimited", "limits", "set_by"):
                self.assertEqual(after.get(key), before.get(key))

    def test_no_request_is_sent_after_the_block_has_expired(self):
        self.start()
        with subprocess.Popen(self.verify_command(), stderr=subprocess.PIPE, text=True) as process:
            try:
                wait_until("the first denial", lambda: self.nodes[0].status()["decisions"]["denied"], 60)
                wait_until("a pause", lambda: suspend_between_requests(process))
                wait_until("the end of the block", lambda: not self.overrides(), 120)
            finally:
                process.send_signal(signal.SIGCONT)
            self.assertIn("block would end first", process.stderr.read())
        self.assertEqual((process.returncode, self.backend().requests_count()), (1, 1))

    def test_a_block_without_effect_is_removed(self):
        self.test_key = "Caller-9"
        self.start(rule(rate + ", ignore_case: [principal]"))
        self.assert_next(1, "not_blocked", "has no effect")
        self.assertEqual(self.overrides(), [])

    def test_a_node_that_dies_leaves_a_warning_about_the_block(self):
        self.start()
        with subprocess.Popen(self.verify_command(), stderr=subprocess.PIPE, text=True) as process:
            wait_until("the block", self.overrides, 60)
            self.nodes[-1].kill()
            self.assertIn("may stay blocked for up to 100 s", process.stderr.read())
        self.assertEqual(process.returncode, 1)


class LostRequests(Nginx):
    """If the node misses a request about the block, the command says so, and does not blame the gateway."""

    def assert_loss_is_named(self, *awaited, loses_only_answer=False):
        self.nodes.append(LossyAdmin(self.subnet.host(50), self.nodes[-1], awaited, loses_only_answer))
        self.addCleanup(self.nodes[-1].close)
        self.assert_next(1, "not_blocked", "could not be blocked: .*closed the connection")

    def test_the_look_before_the_block(self):
        self.start()
        self.assert_loss_is_named("GET /v1/rules", "GET /v1/counters")
        self.assertEqual(self.overrides(), [])

    def test_the_answer_to_the_block(self):
        self.start()
        self.assert_loss_is_named("PUT", loses_only_answer=True)
        self.assertEqual(self.overrides(), [])

    def test_the_look_after_the_block(self):
        self.start()
        self.assert_loss_is_named("PUT", "GET /v1/counters")
        self.assertEqual(self.overrides(), [])

    def test_the_second_block(self):
        self.start(lines=in_place_of_denials("return 403;"))
        self.assert_loss_is_named("DELETE", "PUT")

    def test_the_removal_of_a_block_without_effect(self):
        self.test_key = "Caller-9"
        self.start(rule(rate + ", ignore_case: [principal]"))
        self.assert_loss_is_named("DELETE")

    def test_the_return_of_a_temporary_override(self):
        self.start(rule(rate + ", at_once: 5"))
        words = f"override set --rule api principal={self.test_key} --at-once 9 --expires 1h"
        self.assertEqual(self.starling(*words.split(), "--server", self.nodes[-1].address).returncode, 0)
        self.assert_loss_is_named("PUT", "PUT")


if __name__ == "__main__":
    main()
