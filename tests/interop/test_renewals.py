#!/usr/bin/env python3
"""Gateways renew the slots of their running calls, so that a slot is held exactly as long as its call runs.

A node frees a slot after 10 s of silence, so the tests run side by side.
"""

import json
import socket
import time

from gateways import GatewayCase, main, reloadable, tokens, wait_equal, wait_until
from gateways.case import first_gateway_host, gateway_port
from gateways.renewal_tap import RenewalTap
from gateways.side_by_side import load_tests  # noqa: F401  unittest calls it
from gateways.workers import workers_of
from harness import HTTP_PORT, patience, request
from test_queue import answer_of, queues_of, wait_pauses, wait_queued

tap_host = 50
interval_s = 2  # between renewals
lapse_s = 10  # of silence, after which a node frees a slot
beyond_lapse_s = lapse_s + 2  # a node looks only once a second


def pool(**fields):
    return {"name": "gpu", "match": {}, "at_once": 1, "lease": "1h", **fields}


class Case(GatewayCase):
    def start_nodes(self, *rules, count=1, **settings):
        config = self.rules(json.dumps({"rules": rules}))
        self.nodes = self.cluster(count, config=config, max_counters="10000", report_port="4292", **settings)
        self.asked = self.nodes[0]
        self.report_address = self.asked.address

    def start_tap(self, nodes):
        self.tap = RenewalTap(self.subnet.host(tap_host), nodes)
        self.addCleanup(self.tap.close)

    def start(self, *rules, **settings):
        """Returns a gateway that asks the first node, through the tap."""
        self.start_nodes(*rules, **settings)
        self.start_tap([self.asked])
        return self.launch(self.tap.address)

    def send(self, number=1, target="/", **headers):
        address = (self.subnet.host(first_gateway_host + number), gateway_port)
        client = self.enterContext(socket.create_connection(address, 60 * patience()))
        lines = "".join(f"{name.replace('_', '-')}: {value}\r\n" for name, value in headers.items())
        client.sendall(f"GET {target} HTTP/1.1\r\nHost: a\r\n{lines}\r\n".encode())
        return client

    def begin_call(self, number=1, target="/", **headers):
        """It runs until the backend's `end_stream`."""
        count = self.backend().requests_count()
        client = self.send(number, target, X_Hold=1, **headers)
        wait_equal("the calls at the service", self.backend().requests_count, count + 1)
        return client

    def end_calls(self, *clients):
        for _ in clients:
            self.backend().end_stream()
        self.assertEqual([answer_of(client).status for client in clients], [200] * len(clients))

    def status(self, number=1):
        return answer_of(self.send(number)).status

    def take_lapsed_slot(self):
        """Returns its lease. The check promises no renewals."""

        def lease_if_free():
            time.sleep(0.1)  # many tests wait at the same time
            return self.asked.check(holds="slot").headers["Starling-Lease"]

        return wait_until("the slot to be free", lease_if_free, deadline_s=15)

    def report(self, lease):
        self.assertEqual(
            request(self.asked.address, HTTP_PORT, f"/v1/report?starling-lease={lease}", "POST").status, 200
        )


class Renews:
    """What every gateway that renews must do."""

    def test_the_slot_of_a_killed_gateway_returns_and_another_gateway_keeps_its_own(self):
        self.start(pool(at_once=2))
        doomed = self.launch(self.asked.address, 2)
        self.begin_call(1)  # without renewals, its slot would lapse first
        self.begin_call(2)
        self.tap.wait_renewed_for(interval_s)
        self.assertEqual(self.asked.check(holds="slot").status, 429)

        doomed.kill()
        self.take_lapsed_slot()
        self.tap.wait_renewed_for(interval_s)
        self.assertEqual(self.asked.check(holds="slot").status, 429)

    def test_a_call_keeps_its_slot_beyond_its_lease_and_through_a_reload(self):
        gateway = self.start(pool(lease="3s", queue="5m"))
        call, old_workers = self.begin_call(), workers_of(gateway.pid)
        gateway.reload()
        wait_until("a new worker", lambda: workers_of(gateway.pid) - old_workers)
        waiter = self.send()
        wait_queued(self.asked, 1)
        self.tap.wait_renewed_for(beyond_lapse_s)
        self.assertEqual(self.backend().requests_count(), 1)

        self.end_calls(call)
        self.assertEqual(answer_of(waiter).status, 200)
        # HAProxy's worker waits for its idle connections to the node, for twice the timeout that tests set.
        wait_until("the old worker to end", lambda: not old_workers & workers_of(gateway.pid), deadline_s=60)

    def assert_restart_admits_nobody(self, nodes_count, stop):
        self.start(pool(queue="5m"), count=nodes_count)
        call, waiter = self.begin_call(), self.send()
        wait_queued(self.asked, 1)
        self.tap.wait_renewed_for(0)  # so the next renewal is as far away as it can be
        stop(self.asked)
        self.asked.start()
        self.wait_together(self.nodes)
        self.tap.wait_renewed_for(beyond_lapse_s)  # by then, the node no longer counts the slots of its predecessor
        self.assertEqual(self.backend().requests_count(), 1)

        self.end_calls(call)
        self.assertEqual(answer_of(waiter).status, 200)

    def test_a_lone_node_that_crashes_admits_no_waiting_request_beside_a_running_call(self):
        self.assert_restart_admits_nobody(1, lambda node: node.kill())

    def test_a_restart_in_a_cluster_admits_no_waiting_request_beside_a_running_call(self):
        self.assert_restart_admits_nobody(2, lambda node: node.terminate())

    def test_the_slot_of_a_stopped_node_denies_nobody_whose_wait_ends_sooner(self):
        self.start_nodes(pool(queue="3s"), count=2)
        self.launch(self.asked.address)
        doomed = self.launch(self.nodes[1].address, 2)
        self.begin_call(2)
        wait_equal("a check without a ticket", lambda: self.asked.check(holds="slot", hits=0).status, 429)
        doomed.kill()
        self.nodes[1].terminate()
        wait_equal("the peers", self.asked.alive_peers, [])
        self.assertEqual(self.status(), 200)

    def test_no_call_is_renewed_in_its_first_two_seconds(self):
        self.start(pool(at_once=9))
        began = time.monotonic()
        self.assertEqual([self.status() for _ in range(3)], [200] * 3)
        may_renew_short_calls = time.monotonic() - began > interval_s  # on a machine that has stood still

        sent_at = []
        for _ in range(4):
            sent_at.append(time.monotonic())
            self.begin_call()
            time.sleep(0.3)  # the calls begin at different moments between two ticks of the gateway
        self.tap.wait_renewed_for(2 * interval_s)

        first_renewals = {each.lease: each.time for each in reversed(self.tap.renewals)}
        self.assertIn(len(first_renewals), range(4, 8) if may_renew_short_calls else [4])
        for sent, renewed in zip(sent_at, sorted(first_renewals.values())[-4:], strict=True):
            self.assertGreater(renewed - sent, interval_s - 0.05)

    def assert_unasked_renewals_stay_away(self):
        """The first call's answer has not asked for renewals. The second gateway's renewals show that enough time has passed."""
        call = self.begin_call(Starling_Renews=1)
        clock_rules = self.rules(json.dumps({"rules": [pool()]}), "clock.yaml")
        clock_node = self.node(9, config=clock_rules, max_counters="10000").wait_ready()
        clock = RenewalTap(self.subnet.host(tap_host + 1), [clock_node])
        self.addCleanup(clock.close)
        self.launch(clock.address, 2)
        other_call = self.begin_call(2)
        clock.wait_renewed_for(2 * interval_s)
        self.assertEqual(self.tap.renewals, [])
        self.assertEqual(self.status(), 429)

        self.end_calls(call, other_call)
        wait_equal("the next call", self.status, 200)

    def test_a_call_without_slots_is_not_renewed(self):
        budget = {"name": "budget", "match": {}, "limits": [{"tokens": 9, "per": "year"}], "expected_cost": 9}
        self.start({**budget, "lease": "1h"})
        self.assert_unasked_renewals_stay_away()

    def test_no_client_sees_the_promise(self):
        self.start(pool())
        call = self.begin_call(Starling_Renews=0)
        self.tap.wait_renewed_for(0)
        denied = answer_of(self.send())
        self.backend().end_stream()
        passed = answer_of(call)
        self.assertEqual((passed.status, denied.status), (200, 429))
        self.assertNotIn("starling-renews", f"{passed.headers}{denied.headers}".lower())


class KeepsOneConnection:
    """Each move of a call to another node costs gossip."""

    def test_renewals_stay_with_one_node_until_that_hangs(self):
        self.start_nodes(pool(at_once=3), count=3)
        self.start_tap(self.nodes)
        self.launch(self.tap.address)
        for _ in range(3):
            self.begin_call()
        renewals = self.tap.wait("three rounds of renewals", lambda renewals: len(renewals) >= 9)
        self.assertEqual(len({each.node for each in renewals}), 1)
        holder = next(node for node in self.nodes if node.name == renewals[0].node)

        holder.pause()
        self.asked = next(node for node in self.nodes if node is not holder)
        self.tap.wait("renewals at another node", lambda renewals: {each.node for each in renewals} - {holder.name})
        holder.kill()
        moved = self.tap.wait_renewed_for(beyond_lapse_s)
        self.assertEqual(len({each.node for each in moved}), 1)
        self.assertEqual(self.asked.check(holds="slot").status, 429)


class NginxLua(Renews, KeepsOneConnection, reloadable.NginxLua, Case):
    def test_a_call_that_no_log_phase_reports_is_renewed_only_while_it_runs(self):
        self.edits = {'log_by_lua_block { require("starling").report() }': ""}
        self.start(pool())
        call = self.begin_call()
        self.tap.wait_renewed_for(0)
        self.end_calls(call)
        self.assertEqual(self.asked.check(holds="slot").status, 429)
        self.take_lapsed_slot()

    def test_a_call_is_renewed_once_after_an_internal_redirect(self):
        # The body filter puts the call into the new ngx.ctx too.
        redirect = (
            'body_filter_by_lua_block { require("starling").read() } location @service { proxy_pass http://backend; }'
        )
        self.edits = {
            "    location / {": f"{redirect} location / {{",
            "        proxy_pass http://backend;": "try_files /nothing @service;",
        }
        self.start(pool())
        self.assertEqual(self.send(target="/stream").recv(12), b"HTTP/1.1 200")
        renewals = self.tap.wait("four renewals", lambda renewals: len(renewals) >= 4)
        self.assertGreater(
            renewals[3].time - renewals[0].time, 2 * interval_s
        )  # three intervals, less a late first one

    def test_a_call_that_has_ended_at_the_node_is_renewed_no_more(self):
        self.start(pool(at_once=2))
        self.begin_call()
        ended = self.tap.wait_renewed_for(0)[0].lease
        self.report(ended)
        self.begin_call()
        self.assertLessEqual([each.lease for each in self.tap.wait_renewed_for(3 * interval_s)].count(ended), 1)

    def test_more_calls_than_fit_into_one_batch_are_all_renewed(self):
        self.lua_edits, count = {"batch_renewals_max = 512": "batch_renewals_max = 2"}, 9
        self.start(pool(at_once=count))
        for _ in range(count):
            self.send(X_Hold=1)
        self.tap.wait("a renewal of each call", lambda renewals: len({each.lease for each in renewals}) == count)

    def test_no_client_can_promise_renewals_for_a_gateway_that_does_not_wait(self):
        self.edits = {"fail_open = true,": "fail_open = true, wait_ms = 0,"}
        self.start(pool())
        self.edits = ()
        self.assert_unasked_renewals_stay_away()


class Apisix(Renews, KeepsOneConnection, reloadable.Apisix, Case):
    pass


class KongPlugin(Renews, KeepsOneConnection, reloadable.KongPlugin, Case):
    plugin_fields = (("rule_claims", ["team", "class"]),)

    def billed(self):
        rows = json.loads(self.starling("usage", "-o", "json", "--server", self.asked.address).stdout)["rows"]
        return {row["principal"]: row["used"] for row in rows if row["rule"] == "teams"}

    def test_after_a_restart_users_go_before_the_batch_and_each_team_pays_for_its_answers(self):
        self.other_plugins, self.consumers = [tokens.jwt_login], [tokens.issuer]
        overrides = [{"match": {"claim.class": "user"}, "head_start": "1m"}]
        teams = {"name": "teams", "match": {"claim.team": "*"}, "limits": [{"tokens": 10**6, "per": "year"}]}
        kong = self.start(pool(queue="2m", overrides=overrides), teams)

        def call_of(team, kind, cost):
            return {"Authorization": tokens.bearer({"team": team, "class": kind}), "X_Want_Tokens": cost}

        self.assertEqual(answer_of(self.send(**call_of("search", "batch", 1))).status, 200)
        wait_equal("the bill", self.billed, {"claim.team=search": 1})
        self.begin_call(**call_of("cut", "batch", 5))
        self.tap.wait_renewed_for(0)
        kong.restart()

        def goes_user_first():
            lease, clients = self.take_lapsed_slot(), []
            queued_count = queues_of(self.asked)["requests"]
            for call in [("search", "batch", 10)] * 11 + [("ads", "user", 1000)]:
                clients.append(self.send(**call_of(*call)))
                wait_queued(self.asked, queued_count + len(clients))
            wait_pauses([self.asked], 400 * len(clients))  # the user's request raises the bar
            self.report(lease)
            self.assertEqual([answer_of(client).status for client in clients], [200] * len(clients))
            return dict(self.backend().arrived[-len(clients)])["X-Want-Tokens"] == "1000"

        # If the machine stalls the gateway, the bar falls and the order is lost. So one of three rounds must be right.
        rounds = next((count for count in (1, 2, 3) if goes_user_first()), None)
        self.assertIsNotNone(rounds, "the batch went first in each round")
        # A call that is never reported keeps the one token that its check has counted.
        bill = {"claim.team=search": 1 + 110 * rounds, "claim.team=ads": 1000 * rounds, "claim.team=cut": 1}
        wait_equal("the bill", self.billed, bill)


class NginxModule(Renews, KeepsOneConnection, reloadable.NginxModule, Case):
    pass


class HaProxyCalls(Renews, reloadable.HaProxyCalls, Case):
    pass


if __name__ == "__main__":
    main()
