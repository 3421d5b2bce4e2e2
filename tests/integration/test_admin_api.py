#!/usr/bin/env python3
"""The rarer refusals and warnings of the admin port, and what is stored after them."""

import json
import signal

from harness import ADMIN_PORT, ClusterCase, main, request, wait_equal

RULES = """rules:
  - {name: plan, match: {customer: "*"}, limits: [{requests: 1000, per: year}], lease: 1s}
  - {name: calls, match: {app: "*"}, limits: [{requests: 9, per: 1h}], lease: 2s}
  - {name: mail, match: {mail: "*"}, ignore_case: [mail], unlimited: true}
  - {name: login, match: {path: /login, user: "*"}, limits: [{requests: 1, per: 300d}], ban: 1h}
  - {name: keys, match: {api_key: "*"}, limits: [{requests: 1, per: 300d}], ban: 1h}
  - {name: money, match: {team: "*"}, limits: [{usd: 5, per: year}]}
  - {name: pool, match: {model: "*"}, limits: [{requests: 2, per: 1h, burst: 20}], admission: optimistic}
  - name: tenants
    match: {model: "*", tenant: "*"}
    limits: [{requests: 20, per: 10h}]
    algorithm: sliding_window
    shrinks_with: pool
"""
BATCH, LOAD = "/v1/overrides/batch", "/v1/overrides/load"


def override(rule, match, **more):
    return {"kind": "limits", "rule": rule, "match": match, "set_by": "billing", **more}


def plan(customer, amount=5, per="year", **details):
    return override("plan", {"customer": customer}, limits=[{"requests": amount, "per": per, **details}])


def step(name, *entries, **more):
    head = {"step": name, "mode": "add", "set_by": "billing", "began_ms": 2**60, "details": [], "dry_run": False}
    return "".join(json.dumps(line) + "\n" for line in [{**head, **more}, *entries])


class Case(ClusterCase):
    def start(self, rules=RULES, **settings):
        self.asked = self.node(1, config=self.rules(rules), **settings).wait_ready()

    def send(self, target, body, method="PUT", **headers):
        text = body if isinstance(body, str) else json.dumps(body)
        headers["Content-Type"] = "application/json"
        return request(self.asked.address, ADMIN_PORT, target, method, text, headers)

    def put(self, body, target="/v1/overrides"):
        answer = self.send(target, body)
        self.assertEqual(answer.status, 200, answer)
        return answer.json()

    def batch(self, *entries):
        return self.put({"overrides": entries}, BATCH)["overrides"]

    def listed(self):
        return self.asked.get("/v1/overrides").json()["overrides"]

    def assert_refused(self, answer, status, message):
        self.assertEqual((answer.status, answer.json().get("message")), (status, message))


class Queries(Case):
    def test_a_page_after_an_unknown_position_is_refused(self):
        self.start()
        message = (
            "after: expected the `next` of a recent page, found another value; "
            "list the overrides again from the first page"
        )
        self.assert_refused(self.asked.get("/v1/overrides?after=1"), 400, message)
        self.assertEqual(self.asked.get("/v1/sums?from=1").status, 200)
        message = "query: expected only `from`, with the `next` of the previous answer"
        for query in ("from=x", "from=1&n=2", f"from={2**64}", "n=1"):
            self.assert_refused(self.asked.get(f"/v1/sums?{query}"), 400, message)

    def test_an_old_position_in_the_usage_list_is_refused(self):
        self.start()
        answer = self.asked.get(f"/v1/usage?after={self.asked.origin()}-1-0")
        message = "after: expected `next` of the last hour, found one of another time; begin again"
        self.assert_refused(answer, 409, message)

    def test_suggest_takes_ten_amounts_in_the_unit_of_the_rule_and_no_unknown_parameter(self):
        self.start()
        ten = "/v1/suggest?rule=money&limit=" + ",".join(f"{amount}usd" for amount in range(1, 11))
        self.assertEqual(self.asked.get(ten).status, 200)
        message = 'limit: expected an amount in usd without a window or separators, such as 1000, found "1tokens"'
        self.assert_refused(self.asked.get("/v1/suggest?rule=money&limit=1tokens"), 400, message)
        self.assert_refused(self.asked.get(ten + ",11"), 400, "limit: expected at most 10 amounts, found more")
        self.assert_refused(self.asked.get(ten + "&n=1"), 400, 'query: expected rule, per or limit, found "n"')

    def test_suggest_refuses_a_rule_after_the_first_2000_limits(self):
        limits = [{"requests": hours, "per": f"{hours}h"} for hours in range(1, 5)]
        rules = [{"name": f"r{n}", "match": {"app": f"a{n}", "user": "*"}, "limits": limits} for n in range(501)]
        self.start(json.dumps({"rules": rules}))
        self.assertEqual(len(self.asked.get("/v1/suggest?rule=r499").json()["limits"]), 4)
        message = 'a node watches only its first 2000 limits; move rule "r500" up in the file'
        self.assert_refused(self.asked.get("/v1/suggest?rule=r500"), 400, message)


class Callers(Case):
    def ban(self, **caller):
        wait_equal("the reason", lambda: self.asked.check(**caller).headers["Starling-Reason"], "banned")

    def test_bans_are_listed_without_the_token_but_lifted_only_with_it(self):
        token = self.directory / "token"
        token.touch(0o600)
        token.write_text("0123456789abcdef")
        self.start(admin_token_file=token, admin_token_required="on")
        self.ban(path="/login", user="a")
        lift = {"rule": "login", "match": {"user": "a"}}
        self.assertEqual(self.send("/v1/bans", lift, "DELETE").status, 403)
        wait_equal("the bans", lambda: [ban["rule"] for ban in self.asked.get("/v1/bans").json()["bans"]], ["login"])
        self.assertEqual(self.send("/v1/bans", lift, "DELETE", Authorization="Bearer 0123456789abcdef").status, 200)
        self.assertEqual(self.asked.check(path="/login", user="a").status, 200)

    def test_a_ban_stays_if_the_caller_cannot_be_recorded(self):
        self.start()
        caller = {"path": "/login", "user": "a" * 513}
        self.ban(**caller)
        message = (
            "the ban cannot be lifted: the table of counters is full, or a value is too long or has control "
            "characters; `starling ignore add` lets the caller pass"
        )
        self.assert_refused(self.send("/v1/bans", {"rule": "login", "match": caller}, "DELETE"), 400, message)
        self.assertEqual(self.asked.check(**caller).headers["Starling-Reason"], "banned")

    def test_no_ban_is_lifted_for_an_unknown_fingerprint(self):
        self.start()
        unknown = self.fingerprint("sk-unknown")
        answer = self.send("/v1/bans", {"rule": "keys", "match": {"api_key": unknown}}, "DELETE")
        message = (
            'api_key: expected the fingerprint of a caller that the cluster has counted under rule "keys", '
            f"found {unknown}; give the key itself, or try again after the caller's next request"
        )
        self.assert_refused(answer, 404, message)

    def test_a_correction_whose_author_is_no_text_changes_nothing(self):
        self.start()
        answer = self.send("/v1/counters", {"rule": "plan", "match": {"customer": "a"}, "used": 3, "set_by": 7})
        self.assert_refused(answer, 400, "set_by: expected a text, found 7")
        self.assertEqual(self.asked.total(customer="a"), 0)

    def test_a_correction_asks_only_for_the_key_of_the_override_that_bills_the_caller(self):
        self.start("""rules:
  - name: plan
    match: {customer: "*"}
    limits: [{requests: 9, per: month}]
    overrides:
      - {match: {staff: "true"}, unlimited: true}
      - {match: {customer: b}, limits: [{requests: 50, per: month, starts_on: 15}]}
      - {match: {tier: pro}, limits: [{requests: 90, per: month, starts_on: 15}]}
""")
        self.asked.hit(1, customer="a", tier="pro")
        correction = {"rule": "plan", "match": {"customer": "a"}, "used": 3}
        message = (
            'expected the key "tier" too, because this caller is billed for the periods of an override that '
            'matches it; add "tier" with the value that the gateway sends'
        )
        self.assert_refused(self.send("/v1/counters", correction), 400, message)
        self.put({**correction, "match": {"customer": "c"}}, "/v1/counters")
        used = [sum(counter["used"] for counter in self.asked.counters(customer=each)) for each in "ac"]
        self.assertEqual(used, [0, 3])

    def test_a_limit_is_unknown_only_in_the_rules_where_a_missing_key_may_change_it(self):
        self.start("""rules:
  - {name: plain, match: {user: "*"}, limits: [{requests: 9, per: year}]}
  - {name: calls, match: {user: "*"}, at_once: 2, overrides: [{match: {tier: pro}, at_once: 5}]}
  - name: search
    match: {user: "*", path: /search}
    limits: [{requests: 9, per: year}]
    overrides: [{match: {tier: pro}, unlimited: true}]
""")
        for query, unknown in (("user=a", {"calls", "search"}), ("user=a&tier=free", set())):
            shown = self.asked.get(f"/v1/counters?{query}").json()
            limits = [limit for part in [shown, *shown["missing_keys"]] for limit in part.get("limits", [])]
            self.assertEqual({limit["rule"] for limit in limits if limit.get("limit_unknown")}, unknown)

    def test_at_most_twenty_rules_that_need_more_keys_are_named(self):
        rule = {"match": {"user": "*", "app": "*", "path": "/a"}, "count_denied": "all"}
        rules = [{**rule, "name": f"r{n}", "limits": [{"requests": n, "per": "1h"}]} for n in range(21, 0, -1)]
        self.start(json.dumps({"rules": rules}))
        shown = self.asked.get("/v1/counters?user=a").json()
        self.assertEqual(len(shown["missing_keys"]), 20)
        self.assertEqual([each["limit"] for each in shown["counting_denials"]], list(range(1, 21)))
        self.assertEqual(self.asked.get("/v1/counters?user=a&path=/b").json()["counting_denials"], [])

    def test_a_rule_of_another_domain_is_said_to_need_the_domain(self):
        self.start('rules: [{name: a, match: {user: "*"}, limits: [{requests: 9, per: year}]}]')
        [missing] = self.asked.get("/v1/counters?user=a&domain=shop").json()["missing_keys"]
        self.assertEqual((missing["rule"], missing["keys"]), ("a", ["domain"]))


class Loads(Case):
    def test_a_malformed_step_is_refused_and_stores_nothing(self):
        self.start()
        refusals = {
            "[]": "expected a JSON object as the body, found an array",
            "{}": "expected a step of `starling override load`, found another body; programs use " + BATCH,
            step("set", 7, plan("a")): "expected an object, found 7",
            step("set", *map(plan, range(101))): "expected at most 100 lines, found more",
            step("list", kind="plans"): "kind: expected a kind of override, found another text",
            step("list", kind="limits", rule="plan", after=1): (
                "the list of overrides has changed too much; run the command again"
            ),
        }
        for body, message in refusals.items():
            self.assert_refused(self.send(LOAD, body), 400, message)
        self.assertEqual(self.listed(), [])

    def test_invalid_json_after_the_match_is_reported_at_its_place_in_the_entry(self):
        self.start()
        entry = '{"match":{"customer":"a"},"kind":?}'
        message = f"expected a JSON object as the body, found invalid JSON at byte {entry.index('?') + 1}"
        self.assert_refused(self.send(LOAD, step("set") + entry), 400, message)

    def test_more_than_a_thousand_different_plans_are_stored_and_listed_in_pages(self):
        self.start(log_level="warn")
        amounts = {f"c{number}": number for number in range(1, 1003)}
        path = self.rules("\n".join(json.dumps(plan(*each)) for each in amounts.items()), "plans.json")
        done = self.starling("override", "load", path, "--server", self.asked.address)
        self.assertEqual(done.returncode, 0, done.stderr)
        first = self.asked.get("/v1/overrides").json()
        last = self.asked.get(f"/v1/overrides?after={first['next']}").json()
        self.assertEqual((len(first["overrides"]), len(last["overrides"]), last.get("next")), (1000, 2, None))
        stored = first["overrides"] + last["overrides"]
        self.assertEqual({each["match"]["customer"]: each["limits"][0]["requests"] for each in stored}, amounts)

    def test_a_table_that_fills_up_keeps_the_earlier_entries_and_names_the_first_that_is_lost(self):
        self.start(max_overrides="10")
        full = (
            "expected space for one more override, found all 10 in use; delete some, put them into the rules file, "
            "or raise --max-overrides on all nodes"
        )
        answer = self.send(BATCH, {"overrides": [plan(customer) for customer in "abcdefghijkl"]})
        self.assert_refused(answer, 400, f"entry 11: {full}; the entries before it are set")
        answer = self.send(LOAD, step("set", {**plan("m"), "expires": "1h"}))
        self.assert_refused(answer, 400, f"{full}; the entries before it are set")
        self.assertEqual([each["match"]["customer"] for each in self.listed()], list("abcdefghij"))

    def test_a_mistake_in_a_covered_permanent_override_refuses_the_whole_batch(self):
        self.start()
        answer = self.send(BATCH, {"overrides": [plan("a"), {**plan("b"), "expires": "1h", "lasting": 7}]})
        self.assert_refused(answer, 400, "entry 2: expected an object, found 7")
        self.assertEqual(self.listed(), [])

    def test_an_entry_that_its_time_zone_makes_too_long_refuses_the_whole_batch(self):
        self.start()
        match = dict.fromkeys(["customer", "b", "c", "d"], "a" * 140)
        zoned = {**plan("a", time_zone="America/Argentina/Buenos_Aires"), "match": match}
        message = (
            "entry 2: expected an override of at most 1024 bytes in the encoding that nodes exchange, found a larger "
            "one; use shorter values or fewer keys"
        )
        self.assert_refused(self.send(BATCH, {"overrides": [plan("b"), zoned]}), 400, message)
        self.assertEqual(self.listed(), [])
        self.assertEqual(self.batch({**plan("a"), "match": match})[0]["result"], "added")

    def test_a_temporary_override_follows_the_billing_day_of_the_plan_unless_it_has_its_own(self):
        self.start()
        for customer, details in (("a", {}), ("b", {"starts_on": 20})):
            self.put(plan(customer))
            self.put({**plan(customer, 50, "month", **details), "expires": "1h"})
        for day in ("10", "15"):
            self.batch(*(plan(customer, 5, "month", starts_on=day) for customer in "ab"))
            limits = [each["limits"][0] for each in self.listed()]
            self.assertEqual([(each["requests"], each["starts_on"]) for each in limits], [(50, day), (50, "20")])


class Warnings(Case):
    def setUp(self):
        super().setUp()
        self.start()

    def test_a_plan_with_only_at_once_is_hidden_only_by_a_temporary_at_once(self):
        self.put(override("plan", {"customer": "a"}, at_once=9, expires="1h"))
        self.put({**plan("b"), "expires": "1h"})
        results = self.batch(*(override("plan", {"customer": each}, at_once=2) for each in "ab"))
        self.assertEqual([(each["applies"], "hidden_by" in each) for each in results], [(False, True), (True, False)])

    def test_a_batch_stores_a_doubtful_entry_and_marks_it(self):
        doubt = "a value begins or ends with a space, so it matches no caller without that space"
        self.assertEqual([each.get("doubt") for each in self.batch(plan("a "), plan("b"))], [doubt, None])
        self.assertEqual(len(self.listed()), 2)

    def test_capitals_get_a_warning_where_a_rule_ignores_case(self):
        warning = 'rule "mail" has `ignore_case`, so only a value in lower case, or its fingerprint, matches there'
        notes = [self.put({"kind": "ignoring", "principal": name})["note"] for name in ("Bob", "bob")]
        self.assertEqual(notes, [warning, ""])
        answer = self.put(override("mail", {"mail": "Eve"}, unlimited=True))
        obstacle = 'rule "mail" compares "mail" in lower case; write the value so'
        self.assertEqual((answer["applies"], answer["note"]), (False, f"{obstacle}; {warning}"))

    def test_a_block_with_capitals_applies_where_a_rule_ignores_case(self):
        answer = self.put({"kind": "blocking", "rule": "mail", "match": {"mail": "Eve"}})
        self.assertTrue(answer["applies"])
        self.assertIn("to block all spellings, give the value in lower case", answer["note"])
        self.assertEqual(self.asked.check(mail="Eve").headers["Starling-Reason"], "blocked")

    def test_a_principal_that_looks_like_a_pattern_gets_a_warning(self):
        warning = '"bot*" matches only this exact text; for a network or a pattern use --match KEY=bot*'
        self.assertEqual(self.put({"kind": "ignoring", "principal": "bot*"})["note"], warning)

    def test_the_list_marks_a_caller_that_is_both_enforced_and_ignored(self):
        for kind in ("enforcing", "ignoring"):
            self.put({"kind": kind, "principal": "a"})
        [listed] = self.asked.get("/v1/overrides?kind=enforcing").json()["overrides"]
        warning = "the same caller is also in ignoring; a caller in both lists is never denied"
        self.assertEqual((listed["applies"], listed["note"]), (False, warning))

    def test_the_list_marks_details_that_a_reload_has_left_without_effect(self):
        self.put(override("calls", {"app": "a"}, at_once=2))
        self.put(override("calls", {"app": "b"}, limits=[{"requests": 5, "per": "1h", "burst": 9}]))
        self.put(override("calls", {"app": "c"}, limits=[{"requests": 5, "per": "month", "starts_on": 9}]))
        self.assertEqual([each["note"] for each in self.listed()], [""] * 3)
        self.rules(RULES.replace("lease: 2s", "count_denied: all"))
        self.asked.signal(signal.SIGHUP)
        notes = [
            "its at_once has no effect, because the rule has neither `at_once` nor `lease`",
            "its burst has no effect, because the rule has `count_denied: all`",
            "",
        ]
        wait_equal("the notes", lambda: [each["note"] for each in self.listed()], notes)

    def test_an_override_of_a_shared_bucket_gets_a_warning_only_if_it_splits_the_bucket(self):
        limits = [{"requests": 4, "per": "1h"}]
        self.assertEqual(self.put(override("pool", {"model": "a"}, limits=limits))["note"], "")
        note = self.put(override("pool", {"model": "a", "tenant": "b"}, limits=limits))["note"]
        self.assertIn("these callers get a second bucket, so more than the shared limit can pass", note)

    def test_a_block_under_one_rule_is_named_only_by_overrides_of_that_rule(self):
        self.put({"kind": "blocking", "rule": "plan", "match": {"customer": "a"}})
        for rule in ("plan", "calls"):
            note = self.put({"kind": "ignoring", "rule": rule, "match": {"app": "b", "customer": "a"}})["note"]
            self.assertEqual("the caller is blocked, and stays denied" in note, rule == "plan", note)

    def test_a_block_is_named_although_its_rule_needs_more_keys(self):
        for match in ({"user": "a"}, {"user": "b", "app": "x"}):
            self.put({"kind": "blocking", "rule": "login", "match": match, "set_by": "fraud"})
        notes = [self.put({"kind": "ignoring", "rule": "login", "match": {"user": each}})["note"] for each in "ab"]
        self.assertRegex(notes[0], r"^the caller is blocked \(override by fraud on n1 at \S+\), and stays denied; use")
        self.assertEqual(notes[1], "")
        self.assertIn("is blocked", self.put({"kind": "ignoring", "match": {"user": "a"}})["note"])

    def test_a_doubtful_amount_and_a_doubtful_window_get_a_warning_each(self):
        answer = self.put(override("money", {"team": "a"}, limits=[{"requests": 5, "per": "31622399s"}]))
        self.assertRegex(answer["note"], "^a number without a unit is in millionths.*; 31622399s is read as")


if __name__ == "__main__":
    main()
