#!/usr/bin/env python3
"""Each other way to write a rule that `config validate` advises does what the message says.

`advises` checks that a faulty file gets the advice. `then` checks that the changed file has no warning, and what a
node with it answers. A step is `QUERY: ANSWERS`, with one request for each answer. An answer is `ok`, `delayed`, or the
reason for a denial. With `QUERY > REPORT`, each request that passes is reported. Steps are separated by `;`.
"""

import time

from harness import HTTP_PORT, ClusterCase, main, request, wait_until

ONE, TWO, THREE = (f"limits: [{{requests: {count}, per: 1h}}]" for count in (1, 2, 3))
BUCKET = "limits: [{requests: 1, per: 1h, burst: 2}]"
DELAY = "limits: [{requests: 1, per: 20m, burst: 1, delay: 50m}]"
MONTHLY = "limits: [{requests: 2, per: month}]"
TOKENS = "limits: [{tokens: 100, per: 1h}]"
DOLLAR = "limits: [{usd: 1, per: 1h}]"
BAN, ALL, FAILURES, QUOTA = "ban: 1h", "count_denied: all", "count_statuses: [401]", "quota_mode: true"
PATIENT = "user=a&starling-wait=1h"
SHARED, OWN = "limits: [{requests: 10, per: 1h, burst: 20}]", "limits: [{requests: 20, per: 2h}]"
SHRINKS, SLIDING = "shrinks_with: shared", "algorithm: sliding_window"
ROLLING = "algorithm: rolling_window"
FAIR = "user=a&hits=14: ok; user=a: crowded; user=b: ok"


def rule(*fields, name="first", match='user: "*"'):
    return f"- {{name: {name}, match: {{{match}}}, {', '.join(fields)}}}\n"


def second(*fields, **more):
    return rule(*fields, name="second", **more)


def shared(*fields):
    return rule(*fields, name="shared", match="")


def shrinking(*fields, **more):
    return rule(*fields, SLIDING, SHRINKS, **more)


def limits(*each):
    return "limits: [{" + "}, {".join(each) + "}]"


def override(match, *fields):
    return f"overrides: [{{match: {{{match}}}, {', '.join(fields)}}}]"


def prices(fields, model="m"):
    return f"prices: {{usd: {{{model}: {{{fields}}}}}}}\n"


def answer_of(node, query, report):
    answer = node.get(f"/v1/check?{query}&explain=1", HTTP_PORT)
    decision = answer.json()
    if answer.status != 200:
        if any(limit["denial"] == "banned" for limit in decision["limits"]):  # Another limit decides if its wait is longer.
            return "banned"
        return next(limit["denial"] for limit in decision["limits"] if limit.get("decides"))
    if report:
        caller = f"starling-lease={lease}" if (lease := answer.headers["Starling-Lease"]) else query
        reported = request(node.address, HTTP_PORT, f"/v1/report?{caller}&{report}", "POST")
        assert reported.status == 200, reported
    return "delayed" if "delay_ms" in decision else "ok"


def play(node, step):
    """The step with the answers that the node gives."""
    question, answers = step.split(": ")
    query, _, report = question.partition(" > ")
    return f"{question}: " + " ".join(answer_of(node, query, report) for _ in answers.split())


class AdvisedRules(ClusterCase):
    def advises(self, rules, advice):
        with self.subTest(rules):
            self.assertIn(advice, self.starling("config", "validate", self.rules("rules:\n" + rules)).stderr)

    def then(self, rules, steps, isolated=False, **settings):
        with self.subTest(rules):
            path = self.rules("rules:\n" + rules)
            done = self.starling("config", "validate", path)
            complaints = [line for line in done.stderr.splitlines() if "a small limit" not in line]  # a note, no warning
            self.assertEqual((done.returncode, complaints), (0, []))
            hour = None
            while hour != time.time() // 3600:  # Windows end on the hour. If one did, play again.
                hour = time.time() // 3600
                node, = self.cluster(1, config=path, neighborhood_host=self.neighborhood(3 if isolated else 1), **settings)
                try:
                    if isolated:
                        wait_until("isolation", lambda node=node: node.status()["isolated"])
                    played = "; ".join(play(node, step) for step in steps.split("; "))
                finally:
                    node.close()
            self.assertEqual(played, steps)

    def test_what_does_not_work_with_a_bucket(self):
        self.advises(rule(BUCKET, "algorithm: sliding_window"), "remove `algorithm`")
        self.then(rule(BUCKET), "user=a: ok ok limit")
        self.advises(rule(BUCKET, "admission: guarded"), "use `admission: confirmed`")
        self.then(rule(BUCKET, "admission: confirmed"), "user=a: ok ok limit")
        self.advises(rule(BUCKET, "when_isolated: share"), "use `local` or `deny`")
        self.then(rule(BUCKET, "when_isolated: local"), "user=a: ok ok limit", isolated=True)
        self.then(rule(BUCKET, "when_isolated: deny"), "user=a: isolated", isolated=True)
        self.advises(rule(BUCKET, ALL), "use `ban` instead of `count_denied`")
        self.then(rule(BUCKET, BAN), "user=a: ok ok banned banned; user=b: ok")
        self.advises(rule(BUCKET, QUOTA), "write a rule for each of the two")
        self.then(rule(BUCKET) + second(THREE, QUOTA), "user=a: ok ok limit")

    def test_the_size_of_a_bucket(self):
        self.advises(rule(limits("requests: 2, per: month, burst: 1")), "write a second limit for the rate")
        self.then(rule(limits("requests: 2, per: month", "requests: 1, per: 1h, burst: 1")), "user=a: ok limit")
        self.advises(rule(limits("requests: 0, per: 1h, burst: 1")), "remove `burst`")
        self.then(rule(limits("requests: 0, per: 1h")), "user=a: limit")
        self.advises(rule(limits("requests: 1000, per: 1s, burst: 1")), "raise `burst` to 10")
        self.then(rule(limits("requests: 1000, per: 1s, burst: 10")), "user=a&hits=10: ok; user=b&hits=11: cost")
        self.advises(rule(limits("requests: 2, per: 1d, burst: 2")), "lower `burst`, or remove it and use `algorithm: rolling_window`")
        self.advises(rule(limits("requests: 3, per: 24h, burst: 3")), "`algorithm: rolling_window`, which keeps the limit in any span of one `per`")
        self.then(rule(limits("requests: 2, per: 1d, burst: 1")), "user=a: ok limit")
        self.then(rule(limits("requests: 2, per: 1d"), ROLLING), "user=a: ok ok limit")

    def test_rolling_windows(self):
        two, strict = limits("requests: 2, per: 1d"), "admission: strict"
        self.advises(rule(BUCKET, ROLLING), "remove `burst`")
        self.advises(rule(limits("requests: 2, per: day"), ROLLING), "write `1d`, `1w` or `30d`")
        self.then(rule(two, ROLLING), "user=a: ok ok limit")
        self.advises(rule(two, ROLLING, "admission: guarded"), "use `admission: confirmed`")
        self.advises(rule(two, ROLLING, "when_isolated: share"), "add `admission: strict`")
        self.then(rule(two, ROLLING, "when_isolated: share", strict), "user=a: ok ok limit")
        self.advises(rule(two, ROLLING, ALL), "use `ban` instead of `count_denied`")
        self.then(rule(two, ROLLING, "ban: 1d"), "user=a: ok ok banned banned; user=b: ok")
        self.advises(shared(SHARED) + rule(OWN, ROLLING, SHRINKS), "write `algorithm: sliding_window` instead")

    def test_delays(self):
        self.advises(rule(DELAY.replace("burst: 1, ", "")), "`burst: 1` spaces all requests evenly")
        self.then(rule(DELAY), f"{PATIENT}: ok delayed delayed limit")
        spacing, hourly = "requests: 1, per: 20m, burst: 1, delay: 50m", "requests: 1, per: 1h, burst: 2"
        self.advises(rule(limits(spacing, hourly + ", delay: 1s")), "keep it in the one that spaces the requests")
        self.then(rule(limits(spacing, hourly)), f"{PATIENT}: ok delayed limit")
        self.advises(rule(DELAY, FAILURES), "write a rule for each of the two")
        self.then(rule(DELAY) + second(ONE, FAILURES), f"{PATIENT} > status=200: ok; {PATIENT} > status=401: delayed limit")
        self.advises(rule(DELAY, "at_once: 2"), "write a rule for each of the two")
        self.then(rule(DELAY) + second("at_once: 2"), f"{PATIENT}: ok delayed limit")
        self.advises(rule(DELAY, "expected_cost: 1"), "write a rule for each of the two")
        self.then(rule(DELAY) + second(THREE, "expected_cost: 1"), f"{PATIENT} > hits=2: ok delayed limit")
        self.advises(rule(DELAY, "admission: strict"), "remove `delay`, and let workers wait")  # They do in test_shaping.py.
        self.then(rule(DELAY.replace(", delay: 50m", ""), "admission: strict"), f"{PATIENT}: ok limit")

    def test_a_ban_in_a_rule_of_its_own_begins_after_the_throttling(self):
        for throttle, answers in ((DELAY, "ok delayed delayed"), (MONTHLY, "ok ok limit"), (f"{TWO}, {QUOTA}", "ok ok limit")):
            self.advises(rule(throttle, BAN), "give `ban` a rule of its own")
            self.then(rule(throttle) + second(limits("requests: 5, per: 1h"), BAN, ALL),
                      f"{PATIENT}: {answers} limit limit banned; user=b: ok")

    def test_a_ban_that_never_begins(self):
        self.advises(rule("at_once: 5", BAN), "add the limit that a caller must not break")
        self.then(rule("at_once: 5", BAN, TWO), "user=a: ok ok banned")
        self.advises(rule(limits("requests: 0, per: 1h"), BAN), "put `ban` on the site's rule, and give that rule an override of 1 per 1h")
        self.then(rule(limits("requests: 100, per: 1m"), BAN, override("path: /.env", ONE)),
                  "user=a&path=/: ok ok; user=a&path=/.env: ok banned; user=a&path=/: banned; user=b&path=/: ok")
        self.advises(rule(ONE) + second(THREE, BAN), "add `count_denied: all`")
        self.then(rule(ONE) + second(THREE, BAN, ALL), "user=a: ok limit limit banned")
        self.advises(rule(BUCKET) + second(limits("requests: 2, per: 1h, burst: 9"), BAN), "remove `burst` from this rule, and add")
        self.then(rule(BUCKET) + second(TWO, BAN, ALL), "user=a: ok ok banned")
        self.advises(rule(TWO) + second(THREE, FAILURES, BAN), "lower this limit to that rule's")
        self.then(rule(TWO) + second(TWO, FAILURES, BAN), "user=a > status=401: ok ok banned")

    def test_advice_that_another_key_would_refuse(self):
        self.advises(rule(DELAY, "admission: guarded"), "remove `admission`")
        self.advises(rule(DELAY, ALL), "move `count_denied` to a rule of its own")
        self.then(rule(DELAY) + second(THREE, ALL, BAN), f"{PATIENT}: ok delayed delayed banned")
        self.advises(rule(limits("requests: 1, per: 1w"), BAN), "write a `per` of at most 1d")
        self.then(rule(limits("requests: 1, per: 1d"), "ban: 1d"), "user=a: ok banned")
        self.advises(rule(limits("requests: 1, tokens: 100, per: 1h")), "write a rule for each unit")
        self.then(rule(ONE) + second(TOKENS), "user=a: ok limit")

    def test_a_ban_that_hits_too_many(self):
        self.advises(rule(ONE, BAN, match="path: /login"), "add the key by which your gateway names a client")
        self.then(rule(ONE, BAN, match='path: /login, client_ip: "*"'),
                  "path=/login&client_ip=192.0.2.1: ok banned; path=/login&client_ip=192.0.2.2: ok")

    def test_the_length_of_a_ban(self):
        self.advises(rule(ONE, "ban: 1m"), "write at least 1h")
        self.then(rule(ONE, "ban: 1h"), "user=a: ok banned")
        self.advises(rule(ONE, "ban: 2d"), "an override with a limit of 0 blocks for longer")
        self.then(rule(ONE, override("user: a", limits("requests: 0, per: 1h"))), "user=a: limit; user=b: ok")

    def test_statuses(self):
        only_failures_count = "user=a > status=200: ok ok; user=a > status=401: ok limit"
        self.advises(rule("at_once: 5", FAILURES), "add a limit for such requests")
        self.then(rule("at_once: 5", FAILURES, ONE), only_failures_count)
        self.advises(rule(ONE, FAILURES, QUOTA), "write a rule for each of the two")
        self.then(rule(ONE, FAILURES) + second(limits("requests: 9, per: 1h"), QUOTA), only_failures_count)
        self.advises(rule(TOKENS, FAILURES), "report a cost of 0")
        self.then(rule(TOKENS, "expected_cost: 1"), "user=a > tokens=0: ok ok; user=a > tokens=99: ok ok limit")
        self.advises(rule(TWO, FAILURES, "expected_cost: 2"), "report a cost of 0")
        self.then(rule(TWO, "expected_cost: 2"), "user=a > hits=0: ok ok ok; user=a > hits=2: ok limit")
        self.advises(rule(ONE, FAILURES, ALL), "use `ban` instead of `count_denied`")
        self.then(rule(ONE, FAILURES, BAN), "user=a > status=200: ok ok; user=a > status=401: ok banned")

    def test_open_requests(self):
        missing = "count_statuses: [404]"
        self.advises(rule(TWO, "count_open: false"), f"such as `{missing}`")
        self.advises(rule(TWO, missing), "add `count_open: false` against scanners, or `count_open: true` against password guessing")
        self.then(rule(TWO, missing, "count_open: false"), "user=a: ok ok ok ok; user=b > status=404: ok ok limit")
        self.then(rule(TWO, missing, "count_open: true"), "user=a: ok ok in_flight; user=b > status=404: ok ok limit")
        self.advises(rule(TWO, FAILURES, "count_open: false", "admission: strict"), "to bound parallel requests exactly")
        self.then(rule(TWO, FAILURES, "admission: strict"), "user=a: ok ok in_flight")
        self.then(rule(TWO, missing, "count_open: true", "admission: strict"), "user=a: ok ok in_flight")

    def test_what_does_not_work_in_a_shrinking_rule(self):
        bucket = shared(SHARED)
        self.advises(bucket + rule(DELAY, SHRINKS), "`delay` and `burst`")
        self.advises(bucket + rule(BUCKET, SHRINKS), "write `algorithm: sliding_window` instead")
        self.advises(bucket + shrinking(OWN, QUOTA), "remove `quota_mode`")
        self.then(bucket + shrinking(OWN), FAIR)
        self.advises(bucket + rule(MONTHLY, SHRINKS), "move the calendar limit to a rule of its own")
        self.then(bucket + shrinking(OWN) + second(limits("requests: 15, per: month")), FAIR + "; user=a&hits=2: limit")
        self.advises(bucket + shrinking(OWN, ALL), "move `count_denied` to a rule of its own, with a higher limit and `ban`")
        self.then(bucket + shrinking(OWN) + second(limits("requests: 21, per: 1h"), ALL, BAN),
                  f"{FAIR}; user=a: {'crowded ' * 5}limit banned")
        self.advises(bucket + rule("at_once: 2", SHRINKS), "add the limit that one caller may use alone")
        self.then(bucket + shrinking(OWN, "at_once: 2"), FAIR + " ok limit")

    def test_what_a_rule_cannot_shrink_with(self):
        own, example = shrinking(OWN), limits("requests: 200, per: 1s, burst: 400")
        self.advises(own, "name the rule with the bucket that the callers share")
        self.advises(own + shared(OWN, QUOTA), "remove that, and give its limit a `burst`")
        self.advises(own + shared(DELAY), "remove `delay`")
        self.advises(shrinking(OWN, "replaces: [shared]") + shared(SHARED), "remove the name from `replaces`")
        self.advises(own + shared(SHARED, "replaces: [first]"), "replaces this rule, so it would never shrink")
        (self.directory / "two").mkdir()
        for domain, text in (("a", own), ("b", shared(SHARED))):
            self.rules(f"domain: {domain}\nrules:\n{text}", f"two/{domain}.yaml")
        self.assertIn("move them into one domain", self.starling("config", "validate", self.directory / "two").stderr)
        self.then(own + shared(SHARED), FAIR)
        for faulty in (shrinking(OWN, name="shared"), own + shared("at_once: 2"), own + shared("unlimited: true"), own + shared(OWN)):
            self.advises(faulty, f"such as `{example}`")
        self.then(shrinking(limits("requests: 400, per: 2s")) + shared(example), "user=a&hits=400: ok")  # It refills too fast for FAIR.
        self.then(own + shared(SHARED, "at_once: 2"), FAIR + "; user=c: limit")
        self.advises(own + shared(SHARED) + second(OWN, SLIDING, "shrinks_with: first", match='plan: "*"'), "let both name the rule")
        self.then(own + shared(SHARED) + shrinking(OWN, name="second", match='plan: "*"'),
                  "user=a&plan=x&hits=14: ok; user=a&plan=y: crowded; user=b&plan=x: crowded; user=b&plan=y: ok")

    def test_a_shared_limit_of_zero_needs_no_burst(self):
        self.then(shrinking(OWN) + shared(limits("requests: 0, per: 1h")), "user=a: limit")

    def test_what_shares_badly(self):
        self.advises(shared(SHARED.replace("20", "19")) + shrinking(OWN), "write a `burst` of at least 20")
        self.advises(shared(SHARED) + rule(OWN, SHRINKS), "add `algorithm: sliding_window`")
        daily = limits("requests: 15, per: 1d")
        for odd in (daily, limits("requests: 20, per: 1m"), f"{OWN}, {override('user: c', daily)}"):
            self.advises(shared(SHARED) + shrinking(odd), "with `per: 2h`, and move other windows to a new rule with the same `match`")
        self.advises(shared(SHARED) + shrinking(OWN, override("user: c", daily)), "in overrides[0], a window of 1d")
        self.then(shared(SHARED) + shrinking(OWN) + second(daily), FAIR + "; user=a&hits=2: limit")
        bucket, own, cost = limits("tokens: 100, per: 1h, burst: 200"), limits("tokens: 200, per: 2h"), "expected_cost: 10"
        self.advises(shared(bucket.replace("200", "199"), cost) + shrinking(own, cost), "write a `burst` of at least 200")
        for faulty in (shared(bucket, cost) + shrinking(own), shared(bucket) + shrinking(own, cost)):
            self.advises(faulty, "give both the same `expected_cost`")
        self.then(shared(bucket, cost) + shrinking(own, cost), f"user=a: {'ok ' * 13}crowded; user=b: ok")

    def test_a_limit_that_shrinks_too_late(self):
        huge, advice = limits("requests: 1M, per: 2h"), "write the bucket's rate, 20 per 2h, or a few times that as a weight"
        self.advises(shared(SHARED) + shrinking(huge), advice)
        self.advises(shared(SHARED) + shrinking(OWN.replace("20", "81")), advice)
        self.advises(shared(SHARED) + shrinking(OWN, override("user: c", huge)), "in overrides[0], a limit of 1000000 per 2h")
        self.then(shared(SHARED) + shrinking(OWN, override("user: c", OWN.replace("20", "80"))), FAIR)
        self.then(shared(SHARED) + shrinking(limits("requests: 20, per: 2h", "requests: 1M, per: 3h")), FAIR)
        large = limits("requests: 100, per: 1h, burst: 200")
        self.then(shared(large) + shrinking(limits("requests: 20k, per: 2h")), "user=a&hits=192: ok; user=a: crowded; user=b: ok")
        tokens = large.replace("requests", "tokens")
        self.advises(shared(tokens, "expected_cost: 10") + shrinking(limits("tokens: 20k, per: 2h"), "expected_cost: 10"), "200 per 2h")
        self.then(shared(tokens) + shrinking(huge), "user=a: ok")  # Amounts in two units cannot be compared.

    def test_an_override_that_splits_a_shared_bucket(self):
        lower = limits("requests: 1, per: 1h, burst: 1")
        self.advises(shared(BUCKET, override("plan: free", lower)), "give them a rule of their own instead")
        self.then(shared(BUCKET) + second(lower, match="plan: free"), "plan=free: ok limit; plan=pro: ok limit")

    def test_amounts_and_units(self):
        self.advises(rule(limits("requests: 2, tokens: 100, per: 1h")), "expected one amount, found two")
        self.advises(rule(limits("requests: 2, per: 1h", "tokens: 100, per: 1d")), "write a rule of its own for each unit")
        self.then(rule(TWO) + second(TOKENS), "user=a: ok ok limit; user=b > tokens=100: ok limit")
        self.advises(rule(limits("requests: 1, per: 1h", "requests: 2, per: 1h")), "keep the smaller one")
        self.then(rule(ONE), "user=a: ok limit")
        self.advises(rule(limits("usd: 1.500, per: 1h")), "write 1500 if that is meant, else 1.5000")
        self.then(rule(limits("usd: 1500, per: 1h")), "user=a > usd=750: ok ok limit")
        self.then(rule(limits("usd: 1.5000, per: 1h")), "user=a > usd=0.75: ok ok limit")

    def test_calendar_periods(self):
        self.advises(rule(MONTHLY, SLIDING), "write `1d`, `1w` or `30d`, or a rule of its own")
        for per in ("1d", "1w", "30d"):
            self.then(rule(limits(f"requests: 2, per: {per}"), SLIDING), "user=a: ok ok limit")
        self.then(rule(THREE, SLIDING) + second(MONTHLY), "user=a: ok ok limit")
        billed = limits("requests: 1, per: month, starts_on: 15")
        self.advises(rule(billed, override("plan: pro", MONTHLY)), "repeat it here, or write out the default")
        for day, answers in ((15, "ok limit"), (1, "ok ok limit")):
            self.then(rule(billed, override("plan: pro", limits(f"requests: 2, per: month, starts_on: {day}"))),
                      f"user=a: ok; user=a&plan=pro: {answers}")

    def test_prices(self):
        euro, usual = rule(limits("eur: 1, per: 1h")), prices("input: 2, output: 0")
        spends = "user=a > model=m&input_tokens=250000&output_tokens=900000: ok ok limit"
        self.advises(rule(THREE) + usual, "add a rule with a limit such as {usd: 25, per: month}")
        self.then(rule(THREE) + second(limits("usd: 25, per: month")) + usual, "user=a > model=m&input_tokens=12500000: ok limit")
        self.advises(rule(DOLLAR) + prices("input: 2"), "write `output: 0` if it is free")
        self.advises(rule(DOLLAR) + prices("input: 0.000002, output: 0"), "multiply it by a million")
        self.then(rule(DOLLAR) + usual, spends)
        self.advises(euro + usual, "add prices in eur, or let the gateway report `eur=`")
        self.then(euro + usual.replace("usd", "eur"), spends)
        self.then(euro, "user=a > eur=0.5: ok ok limit")

    def test_rules_that_overlap(self):
        self.advises(rule(THREE) + second(limits("requests: 2, per: 1d")), "merge them into one rule")
        self.then(rule(limits("requests: 3, per: 1h", "requests: 2, per: 1d")), "user=a: ok ok limit")
        self.advises(rule(ONE, "exact: true") + second(TWO, "exact: true", match="user: a"), "make this rule an override of it")
        self.then(rule(ONE, "exact: true", override("user: a", TWO)), "user=a: ok ok limit; user=b: ok limit")
        self.advises(rule(ONE) + second("unlimited: true", match="user: a"), "list them in `replaces`")
        self.then(rule(ONE) + second("unlimited: true", "replaces: [first]", match="user: a"), "user=a: ok ok; user=b: ok limit")
        self.advises(rule(ONE, override('user: "*"', TWO)), "change the rule instead")
        self.then(rule(TWO), "user=a: ok ok limit")

    def test_who_shares_a_limit(self):
        self.advises(f"- {{name: first, {ONE}}}", "gives each principal its own limit, `match: {}` gives all requests one limit")
        self.then(rule(ONE, match='principal: "*"'), "principal=a: ok limit; principal=b: ok")
        self.then(rule(ONE, match=""), "principal=a: ok; principal=b: limit")
        self.advises(rule(ONE, match="path: /a/*"), "in your gateway's checks, or `by: []` for one limit for all")
        for by, other in (("client_ip", "ok"), ("", "limit")):
            self.then(rule(ONE, f"by: [{by}]", match="path: /a/*"),
                      f"path=/a/1&client_ip=192.0.2.1: ok; path=/a/2&client_ip=192.0.2.1: limit; path=/a/1&client_ip=192.0.2.2: {other}")

    def test_named_callers(self):
        self.advises(rule(ONE, "ignoring: [bot-*]"), 'write a prefix as {KEY: "bot-*"}')
        self.then(rule(ONE, 'ignoring: [{user: "bot-*"}]'), "user=bot-1: ok ok; user=a: ok limit")
        self.advises(rule(ONE, "ignoring: [10.0.0.0/8]"), 'write a network or a pattern as {KEY: "10.0.0.0/8"}')
        self.then(rule(ONE, 'ignoring: [{user: "10.0.0.0/8"}]'), "user=10.1.2.3: ok ok; user=192.0.2.1: ok limit")
        self.advises(rule(ONE, "ignoring: [a]", match=""), "expected a map such as {principal: alice}")
        self.then(rule(ONE, "ignoring: [{principal: a}]", match=""), "principal=b: ok limit; principal=a: ok")
        self.advises(rule(ONE, "ignoring: [a]", "enforcing: [a]"), "remove it from one of the two")
        self.then(rule(ONE, "ignoring: [a]"), "user=a: ok ok")
        self.then(rule(ONE, "enforcing: [a]"), "user=a: ok limit")
        secret = "sk-0123456789abcdefghij"
        caller = f'user: "{self.fingerprint(secret)}"'
        self.advises(rule(TWO, match=caller), 'match "*", and name the fingerprint under `overrides`')
        self.then(rule(ONE, override(caller, TWO)), f"user={secret}: ok ok limit; user=b: ok limit", secret_keys="user")

    def test_patterns_and_addresses(self):
        for key, faulty, advised, fits, fits_too, other in (
            ("method", "GET|POST", "[GET, POST]", "GET", "POST", "PUT"),
            ("method", "!PUT", "[GET, POST]", "GET", "POST", "PUT"),
            ("method", "post", "POST", "POST", "POST", "GET"),
            ("path", "/a|/b", "[/a, /b]", "/a", "/b", "/c"),
            ("path", "^/a/.*$", '"/a/*"', "/a/1", "/a/2/3", "/b/1"),
            ("path", "^/api.*", '"/api*"', "/api", "/api/x", "/b"),
            ("path", "^/api/", '"/api/*"', "/api/", "/api/x", "/b"),
            ("path", "^/(a|b)$", '["/a", "/b"]', "/a", "/b", "/c"),
            ("path", r"^/a/.*\.php$", '"/a/*.php"', "/a/1.php", "/a/2/3.php", "/a/1"),
            ("path", "/a/[^/]+/b", '"/a/*/b"', "/a/1/b", "/a/2/b", "/a/1/c"),
            ("path", "/a/{id}/b", '"/a/*/b"', "/a/1/b", "/a/2/b", "/a/1/c"),
            ("path", "/a/:id", '"/a/*"', "/a/1", "/a/2", "/b/1"),
            ("peer", "10.1.2.3/8", "10.0.0.0/8", "10.1.2.3", "10.9.9.9", "192.0.2.1"),
            ("peer", "10.0.0/8", "10.0.0.0/8", "10.1.2.3", "10.9.9.9", "192.0.2.1"),
            ("peer", "2001:DB8:0::1", "2001:db8::1", "2001:db8::1", "2001:db8::1", "2001:db8::2"),
            ("peer", "2001:DB8:0::1", "2001:db8::1/128", "2001:db8::1", "2001:DB8:0::1", "2001:db8::2"),
        ):
            self.advises(rule(ONE, "by: []", match=f"{key}: '{faulty}'"), advised)
            self.then(rule(ONE, "by: []", match=f"{key}: {advised}"), f"{key}={fits}: ok; {key}={fits_too}: limit; {key}={other}: ok")


if __name__ == "__main__":
    main()
