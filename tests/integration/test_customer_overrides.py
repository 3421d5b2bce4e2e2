#!/usr/bin/env python3
"""Runtime overrides as a billing system uses them: their details, files, names of callers, and the audit log."""

import json

from harness import ClusterCase, main, request, wait_equal, wait_until

rules = """rules:
  - {name: plan, match: {customer: "*"}, limits: [{requests: 2, per: year, starts_on: 04-06, time_zone: Asia/Tokyo}]}
  - {name: money, match: {api_key: "*"}, limits: [{usd: 5, per: month}]}
  - name: written
    match: {org: "*"}
    limits: [{requests: 2, per: year}]
    overrides: [{match: {org: o1}, limits: [{requests: 5, per: year, starts_on: 08-17}]}]
  - {name: calls, match: {worker: "*"}, limits: [{requests: 1000, per: 1h}], at_once: 1}
  - {name: slide, match: {reader: "*"}, limits: [{requests: 9, per: 1h}], algorithm: sliding_window}
  - {name: pair, match: {route: search, tenant: "*", user: "*"}, limits: [{requests: 1, per: 300d}]}
"""


def plan(customer, requests=500, **details):
    return {
        "kind": "limits",
        "rule": "plan",
        "match": {"customer": customer},
        "limits": [{"requests": requests, "per": "year", **details}],
    }


class CustomerCase(ClusterCase):
    def setUp(self):
        super().setUp()
        self.first, self.second = self.cluster(2, config=self.rules(rules), log_format="json", max_overrides="200")

    def run_cli(self, line, code=0):
        done = self.starling(*line.split(), "--server", self.first.address)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def listed(self, arguments=""):
        return json.loads(self.run_cli(f"override list -o json {arguments}"))["overrides"]

    def share(self):
        wait_equal("the peer's overrides", lambda: self.second.get("/v1/overrides").json()["overrides"], self.listed())

    def passed(self, count, node=None, **caller):
        return sum((node or self.first).check(**caller).status == 200 for _ in range(count))


class Details(CustomerCase):
    def quota(self):
        (limit,) = self.second.get("/v1/counters?customer=c1").json()["limits"]
        return limit["limit"], limit["used"], limit["resets_at"][5:13]

    def test_a_billing_day_stays_until_another_is_given(self):
        self.run_cli("override set --rule plan customer=c1 --limit 5/year --starts-on 08-17")
        self.share()
        self.assertEqual(self.passed(7, self.second, customer="c1"), 5)
        for flags, expected in {
            "--limit 9/year": (9, 5, "08-16T15"),
            "--limit 20/year --expires 2099-01-17": (20, 5, "08-16T15"),
            "--limit 9/year --starts-on 01-01 --time-zone UTC": (9, 0, "01-01T00"),
        }.items():
            said = self.run_cli(f"override set --rule plan customer=c1 {flags}")
            self.assertEqual("a separate count" in said, "--starts-on" in flags)
            self.assertEqual("until 2099-01-17T00:00:00Z\n" in said, "--expires" in flags)
            wait_equal("the quota", self.quota, expected)
        self.assertIn("a separate count", self.run_cli("override delete --rule plan customer=c1"))

    def test_usage_knows_a_runtime_limit_with_the_billing_day_of_the_file(self):
        self.run_cli("override set --rule written org=o1 --limit 9/year")
        self.passed(8, org="o1")
        (row,) = self.first.get("/v1/usage?rule=written").json()["rows"]
        self.assertEqual((row["begins"][5:10], row["limit"], row["remaining"]), ("08-17", 9, 1))

    def test_burst_and_at_once_apply_at_a_peer(self):
        self.run_cli("override set --rule plan customer=c1 --limit 100/year --limit 1/1h --burst 7")
        self.run_cli("override set --rule calls worker=w1 --at-once 3")
        self.run_cli("override set --rule calls --at-once 2")
        self.share()
        self.assertEqual(self.passed(9, self.second, customer="c1"), 7)
        self.assertEqual(self.second.get("/v1/counters?customer=c1").json()["limits"][1]["burst"], 7)
        self.assertEqual([self.passed(4, self.second, worker=name) for name in ("w1", "w2")], [3, 2])

    def test_a_temporary_raise_keeps_the_rest_of_the_plan(self):
        command = "override set --rule calls worker=w1"
        self.run_cli(f"{command} --limit 5000/1h --at-once 3")
        self.assertIn("w1 5000 per 1h, 9 at once", self.run_cli(f"{command} --at-once 9 --expires 1h"))
        self.assertIn("w1 9000 per 1h, 3 at once", self.run_cli(f"{command} --limit 9000/1h --expires 1h"))

    def test_a_block_that_other_overrides_defeat_says_so(self):
        self.assertNotIn("warning", self.run_cli("override set --rule pair tenant=a,user=b --limit 5/300d"))
        self.assertIn("a more exact override", self.run_cli("override set --rule pair tenant=a --limit 0/300d"))
        self.run_cli("ignore add c1")
        self.assertIn("ignore remove", self.run_cli("override set --rule plan customer=c1 --limit 0/year"))

    def test_what_cannot_work_is_refused_with_its_reason(self):
        for flags, reason in {
            "plan --limit 5/month --starts-on 32": "a day of the month from 1 to 31",
            "plan --limit 5/1h --starts-on 3": "only with `per: week`",
            "plan --limit 5/month --time-zone berlin": "Europe/Berlin is probably meant",
            "plan --limit 5/month --burst 3": "found a calendar period",
            "plan --at-once 3": "does not count running calls",
            "plan --limit 5/1h --expires 2020-01-01": "in the next 100 years",
            "slide --limit 5/1h --burst 3": "sliding_window",
            "calls --unlimited --at-once 3": "found both",
            "typo --limit 5/1h --burst 3": "expected a rule of this node",
        }.items():
            self.assertIn(reason, self.run_cli(f"override set --rule {flags}", 1))
        self.assertIn("a date such as", self.run_cli("learning on --expires 2099-02-30", 2))
        self.assertEqual(self.listed(), [])


class Load(CustomerCase):
    def load(self, content, flags="", code=0):
        path = self.rules(content if isinstance(content, str) else json.dumps(content), "plans")
        return self.run_cli(f"override load {path} {flags}", code)

    def values(self):
        def without_story(entry):
            return {key: value for key, value in entry.items() if not key.startswith("set_")}

        return json.loads(json.dumps(self.listed()), object_hook=without_story)

    def test_what_the_list_writes_loads_again(self):
        self.run_cli("override set --rule plan customer=007 --limit 5/year --starts-on 01-01 --time-zone UTC")
        self.run_cli("override set --rule plan customer=007 --limit 0/year --expires 1h")
        self.run_cli("override set --rule money api_key=sk-1 --limit 50usd/month --limit 1usd/1m --burst 2.5")
        self.run_cli("override set --rule calls worker=eu-* --at-once 0")
        before = self.values()
        for form in ("json", "yaml"):
            text = "\ufeff" + self.run_cli(f"override list -o {form}").replace("\n", "\r\n")
            self.assertIn("0 added, 0 changed, 0 deleted, 4 unchanged", self.load(text))
            for rule in ("plan", "money", "calls"):
                self.run_cli(f"override delete --all --rule {rule}")
            self.assertIn("4 added", self.load(text, "--dry-run"))
            self.assertEqual(self.listed(), [])
            self.load(text)
            self.assertEqual(self.values(), before)

    def test_what_a_load_deletes_in_a_rule_depends_on_the_entries_of_that_rule(self):
        ended = plan("c3") | {"expires": "2020-01-01T00:00:00Z"}
        other_rule = {"kind": "limits", "rule": "calls", "match": {"worker": "w1"}, "at_once": 3}
        for entries, flag, left in (
            ([ended], "--prune", ["c1", "c2"]),  # an entry that has ended is no entry
            ([ended], "--sync", []),  # here it names the rule, so that a last override can be deleted
            ([ended, plan("c1")], "--prune", ["c1"]),
            ([other_rule], "--prune", ["c1", "c2"]),
            ([other_rule], "--sync", ["c1", "c2"]),
        ):
            self.load([plan("c1"), plan("c2")], "--as billing")
            self.load(entries, f"{flag} --force --as billing")
            customers = sorted(each["match"]["customer"] for each in self.listed("--rule plan"))
            self.assertEqual(customers, left, (entries, flag))

    def test_a_nightly_load_keeps_temporary_overrides_and_prunes_only_its_rules(self):
        self.load([plan("c1"), plan("c2"), plan("c3")])
        self.assertIn("would delete 2 overrides of rule plan", self.load([plan("c1")], "--prune", 1))
        self.assertIn("2 deleted", self.load([plan("c1")], "--prune --force --dry-run"))
        self.run_cli("override set --rule plan customer=c1 --limit 0/year --expires 1h")
        self.run_cli("override set --rule plan --limit 7/year")
        self.run_cli("override set --rule calls worker=w1 --at-once 3")
        self.assertIn("0 added, 1 changed, 1 deleted, 1 unchanged", self.load([plan("c1", 900), plan("c2")], "--prune"))
        (blocked,) = self.listed("customer=c1")
        self.assertEqual([each["limits"][0]["requests"] for each in (blocked, blocked["lasting"])], [0, 900])
        self.assertEqual((len(self.listed()), len(self.listed("--rule plan")), self.listed("worker=c1")), (4, 3, []))

    def test_a_file_with_a_mistake_changes_nothing(self):
        good = [plan(f"c{number}") for number in range(120)]
        for content, reason in (
            ([*good, plan("x", starts_on="13-01")], "entry 121 (customer=x): limit: starts_on"),
            ([*good, plan("x", amount="6 usd")], "found two amounts"),
            ([*good, plan("c7", 501)], "found it in entry 8 too"),
            ([*good, plan("x") | {"rule": "paln"}], 'no rule named "paln"'),
            ([*good, plan("x") | {"match": {"custmer": "x"}}], "it reaches nobody"),
            ([*good, plan("")], "a value of its match is empty"),
            ([*good, 5], "entry 121: expected an object"),
            ([plan(number) for number in range(201)], "room for 201 more overrides, found room for 200"),
            (json.dumps(good)[:-9], "expected JSON or YAML"),
            ("&a [*a]", "an alias inside the value that it refers to"),
            (f"[&a {'x' * 1000}{', *a' * 100}]", "aliases that repeat at most"),
            (json.dumps(good)[1:-1], "is there a stray `,` or bracket?"),
            ("", "found none"),
            ("customer,limit\nc1,5\n", "found CSV"),
        ):
            self.assertIn(reason, self.load(content, code=1))
        self.assertEqual(self.listed(), [])


class Callers(CustomerCase):
    def test_commands_take_a_caller_as_top_prints_it(self):
        caller, name = {"route": "search", "tenant": "CN=a,O=b", "user": "u1"}, "tenant=CN=a,O=b,user=u1"
        self.assertEqual(self.passed(2, **caller), 1)
        wait_until("the name", lambda: name in self.run_cli("top"))
        self.run_cli(f"check route=search {name}", 3)
        for command, passing in {
            "counters reset --rule pair": 1,
            "override set --rule pair --limit 3/300d": 2,
            "ignore add": 4,
            "ignore remove": 0,
        }.items():
            self.run_cli(f"{command} {name}")
            self.assertEqual(self.passed(4, **caller), passing, command)
        self.assertIn("7 of 3", self.run_cli(f"counters show {name}"))
        self.assertIn(name, self.run_cli(f"override list {name}"))
        self.run_cli(f"override delete --rule pair {name}")

    def test_a_value_without_a_key_stays_a_value(self):
        for value in ("c1", "YQ==", "customer=", "CN=a"):
            self.assertEqual("taken as a value" in self.run_cli(f"ignore add {value}"), value == "CN=a")
            self.assertEqual(self.passed(3, customer=value), 3)
        self.run_cli(f"override load {self.rules('[{kind: ignoring, principal: customer=c2}]', 'old')}")
        self.run_cli("ignore remove customer=c2")
        self.assertEqual(len(self.listed()), 4)


class Audit(CustomerCase):
    def logged(self, message, *fields):
        lines = map(json.loads, self.first.log().split("\n")[:-1])
        return [tuple(line[field] for field in fields) for line in lines if line["msg"] == message]

    def test_a_change_has_who_from_where_and_both_values(self):
        self.passed(2, customer="c1")
        for line in (
            "override set --limit 5/year",
            "override set --limit 9/year",
            "counters set --used 1",
            "override delete",
        ):
            self.run_cli(f"{line} --rule plan customer=c1 --as billing")
        wait_equal(
            "the log",
            lambda: self.logged("audit", "action", "was", "now"),
            [
                ("override_set", "no override", "5 per year"),
                ("override_set", "5 per year", "9 per year"),
                ("counters_set", "2 requests per year", "1 requests per year"),
                ("override_delete", "9 per year", "no override"),
            ],
        )
        self.assertEqual(set(self.logged("audit", "caller", "by", "from")), {("customer=c1", "billing", "127.0.0.1")})
        self.run_cli("ignore add api_key=sk-secret")
        self.assertNotIn("sk-secret", self.first.wait_log('"now":"ignoring"'))

    def test_refused_writes_are_logged_at_a_bounded_rate(self):
        for _ in range(100):
            request(self.first.address, self.first.admin_port, "/v1/overrides", "PUT", b"", {"Via": "1.1 proxy"})

        def single_lines():
            return self.logged("audit: a write was refused", "route", "status")

        wait_equal(
            "the sum",
            lambda: (
                len(single_lines()) + sum(count for (count,) in self.logged("audit: more writes were refused", "count"))
            ),
            100,
        )
        self.assertEqual(set(single_lines()), {("PUT /v1/overrides", 403)})
        self.assertLess(len(single_lines()), 50)


if __name__ == "__main__":
    main()
