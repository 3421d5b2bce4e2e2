#!/usr/bin/env python3
"""Routine work loses no bill and no plan: a limit per minute, a reset, a lifted ban, a renamed rule, a flood."""

import datetime
import json
import re
import shlex
import shutil
import signal

from harness import HTTP_PORT, ClusterCase, main, request, wait_equal, wait_until
from harness.clock import FakeClock

RULES = """rules:
  - name: plan
    match: {customer: "*"}
    limits: [{requests: 100, per: month}]
    overrides:
      - {match: {customer: filed}, limits: [{requests: 500, per: month, starts_on: 9}]}
      - {match: {customer: free}, unlimited: true}
  - {name: login, match: {user: "*"}, limits: [{requests: 2, per: 1h}], ban: [1h]}
"""
FLOODED_RULES = 'rules: [{name: plan, match: {customer: "*"}, limits: [{requests: 100, per: month}]}]'


class Case(ClusterCase):
    def setUp(self):
        super().setUp()
        self.clock = FakeClock(self)
        # The clock is set to within half a second, so on the hour a test could meet two windows.
        self.set_clock(2021, 3, 20, 12, 30)

    def set_clock(self, *date):
        self.clock.set(datetime.datetime(*date, tzinfo=datetime.UTC).timestamp())

    def start(self, number=1, **settings):
        usual = {"config": self.directory / "rules.yaml", "state_dir": self.directory / f"state-{number}"}
        node = self.node(number, **self.clock.node_settings(), **usual | {"state_interval": "100ms"} | settings)
        self.clock.clean_up_after([node])
        return node

    def run_on(self, node, line):
        return self.starling(*shlex.split(line), "--server", node.address)

    def command(self, node, line):
        done = self.run_on(node, line)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done

    def usage(self, node, options=""):
        return json.loads(self.run_on(node, f"usage -o json {options}").stdout)

    def rows(self, node, options=""):
        """(caller, first day, used, state of the limit)"""
        found = self.usage(node, options)["rows"]
        return sorted((row["principal"], row["begins"][:10], row["used"], row["limit_state"]) for row in found)

    def spend(self, node, customer, hits):
        answer = node.check(customer=customer, hits=str(hits))
        self.assertEqual(answer.status, 200)
        return answer


class Support(Case):
    def setUp(self):
        super().setUp()
        self.rules(RULES)
        self.one = self.start().wait_ready()

    def override(self, line):
        return self.command(self.one, f"override set --rule plan {line}")

    def test_a_limit_per_minute_keeps_each_bill_in_the_period_of_its_plan(self):
        self.override("customer=planned --limit 500/month --starts-on 17")
        self.override("customer=group-* --limit 500/month --starts-on 12")
        first_days = {"plain": "03-01", "filed": "03-09", "planned": "03-17", "group-1": "03-12"}
        self.override("customer=gift --unlimited")
        for customer in [*first_days, "free", "gift"]:
            self.spend(self.one, customer, 10)
            self.override(f"customer={customer} --limit 2000/1m --expires 1h")
            self.spend(self.one, customer, 800)

        def bill(state):
            return sorted((f"customer={name}", f"2021-{day}", 810, state) for name, day in first_days.items())

        self.assertEqual(self.rows(self.one), bill("unlimited"))
        self.assertEqual(self.rows(self.one, "--above 80%"), [])

        self.set_clock(2021, 3, 20, 14)
        wait_equal("the plans to apply again", lambda: self.rows(self.one), bill("known"))
        self.assertEqual(self.one.check(customer="planned").status, 429)

    def test_a_permanent_limit_per_minute_says_that_it_ends_the_billing_day(self):
        self.override("customer=planned --limit 500/month --starts-on 17")
        self.assertNotIn("second row", self.override("customer=planned --limit 2000/1m --expires 1h").stderr)
        self.assertIn("second row", self.override("customer=planned --limit 2000/1m").stderr)

    def test_denied_requests_are_not_billed_under_a_lifted_limit(self):
        self.rules(FLOODED_RULES.replace("limits:", "count_denied: all, limits:"), "penalty.yaml")
        node = self.start(2, config=self.directory / "penalty.yaml").wait_ready()
        self.command(node, "override set --rule plan customer=acme --limit 2/1h --expires 1h")
        self.assertEqual([node.check(customer="acme").status for _ in range(5)], [200, 200, 429, 429, 429])
        self.assertEqual([row[2] for row in self.rows(node)], [2])

    def test_a_denied_addend_is_billed_under_a_lifted_limit_only_if_it_is_a_cost(self):
        descriptor = {"entries": [{"key": "customer", "value": "acme"}], "hits_addend": 5}
        body = json.dumps({"domain": "default", "descriptors": [descriptor]}).encode()
        for number, (unit, billed) in enumerate((("requests", 10), ("tokens", 20)), start=2):
            config = self.rules(FLOODED_RULES.replace("requests", unit), f"{unit}.yaml")
            node = self.start(number, config=config).wait_ready()
            self.command(node, "override set --rule plan customer=acme --limit 10/1h --expires 1h")
            for _ in range(4):
                request(node.address, HTTP_PORT, "/json", "POST", body)
            self.assertEqual([row[2] for row in self.rows(node)], [billed], unit)

    def test_a_bill_that_begins_under_the_override_stays_for_the_whole_next_period(self):
        self.override("customer=planned --limit 500/month --starts-on 17")
        self.override("customer=planned --limit 2000/1m --expires 1h")
        self.spend(self.one, "planned", 80)
        self.set_clock(2021, 5, 16, 12)
        expected = [("customer=planned", "2021-03-17", 80, "ended")]
        wait_equal("the previous bill", lambda: self.rows(self.one, "--period previous"), expected)

    def test_an_override_of_the_whole_rule_or_per_day_keeps_the_month(self):
        self.override("--limit 2000/1m")
        self.override("customer=daily --limit 300/day")
        self.override("customer=yearly --limit 9000/year")
        self.override("customer=gift --unlimited")
        for customer in ("plain", "daily", "yearly", "gift"):
            self.spend(self.one, customer, 200)

        monthly = [(row[0], row[2]) for row in self.rows(self.one, "--per month")]
        self.assertEqual(monthly, [("customer=daily", 200), ("customer=plain", 200)])
        self.assertEqual([row[0] for row in self.rows(self.one, "--per year")], ["customer=yearly"])
        self.assertEqual(self.one.check(customer="daily", hits="101").status, 429)

    def test_nobody_is_told_of_a_lifted_limit_as_a_number(self):
        said = self.override("customer=acme --limit 2000/1m").stderr
        self.assertIn("no limit per month; a bill that they have goes on", said)
        self.assertNotIn("on no bill", said)

        headers = self.spend(self.one, "acme", 150).headers
        self.assertEqual((headers["ratelimit-policy"], headers["x-ratelimit-limit"]), ('"plan";q=2000;w=60', "2000"))

        found = self.one.get("/v1/counters?customer=acme").json()
        for listed in (found["limits"], found["counters"]):
            month = next(each for each in listed if each["per"] == "month")
            self.assertEqual((month["limit"], month["used"], month["only_bills"]), (None, 150, True))
        for line in ("counters show customer=acme", "check customer=acme -o wide", "top -o wide", "top -o json"):
            self.assertNotRegex(self.command(self.one, line).stdout, "0{14}|9{10}|100T|is in learning mode")

    def test_a_reset_without_a_window_is_refused_beside_a_bill(self):
        self.override("customer=acme --limit 2000/1h --limit 500/month")
        self.override("customer=lifted --limit 2000/1h")
        for customer in ("acme", "lifted", "plain"):
            self.spend(self.one, customer, 90)

        for line in ("reset --rule plan customer=acme", "set --rule plan --used 1 customer=lifted"):
            refused = self.run_on(self.one, f"counters {line}")
            self.assertEqual(refused.returncode, 1)
            self.assertRegex(refused.stderr, "expected 1h or month, .* add --per")
        self.command(self.one, "counters reset --rule plan --per 1h customer=acme")
        self.assertEqual([row[2] for row in self.rows(self.one)], [90, 90, 90])

        # With a single limit, the operator can only mean the bill.
        self.command(self.one, "counters reset --rule plan customer=plain")
        self.assertEqual([row[2] for row in self.rows(self.one)], [90, 90, 0])

    def test_a_lifted_ban_resets_the_short_window_and_leaves_the_bill(self):
        self.command(self.one, "override set --rule login user=alice --limit 2/1h --limit 50/month")
        self.assertEqual([self.one.check(user="alice").status for _ in range(3)], [200, 200, 429])
        said = self.command(self.one, "ban lift --rule login user=alice")
        self.assertNotIn("month", said.stdout + said.stderr)

        self.assertEqual(self.one.check(user="alice").status, 200)
        self.assertEqual([row[2] for row in self.rows(self.one)], [3])


class Renames(Case):
    RENAMED = RULES.replace("name: plan", "name: quota")
    REPAIRED = RULES.replace("name: plan", "name: quota\n    renamed_from: plan")

    def setUp(self):
        super().setUp()
        self.rules(RULES)
        self.one = self.start().wait_ready()
        self.command(self.one, "override set --rule plan customer=acme --limit 1000/month")
        self.spend(self.one, "acme", 700)

    def reload(self, text):
        self.rules(text)
        self.one.signal(signal.SIGHUP)

    def rule_names(self):
        return [rule["name"] for rule in self.one.get("/v1/rules").json()["rules"]]

    def advice(self, code):
        return " ".join(item["text"] for item in self.one.advice() if item["code"] == code)

    def assert_plan_and_bill(self):
        self.assertEqual(self.one.check(customer="acme", hits="0").status, 200)
        self.assertEqual([row[2] for row in self.rows(self.one)], [700])

    def test_a_reload_refuses_a_rename_until_it_has_renamed_from(self):
        self.reload(self.RENAMED)
        self.assertIn("add `renamed_from: plan`", wait_until("the refusal", lambda: self.advice("reload_refused")))
        self.assertEqual(self.rule_names(), ["plan", "login"])
        self.assert_plan_and_bill()

        self.reload(self.REPAIRED)
        wait_equal("the rules", self.rule_names, ["quota", "login"])
        self.assert_plan_and_bill()
        self.assertEqual(self.advice("reload_refused") + self.advice("overrides_without_rule"), "")

    def test_refused_rules_apply_as_soon_as_the_overrides_are_deleted(self):
        self.reload("rules:\n" + RULES.splitlines()[-1])
        wait_until("the refusal", lambda: self.advice("reload_refused"))
        self.command(self.one, "override delete --rule plan --all")
        wait_equal("the rules", self.rule_names, ["login"])
        self.assertEqual(self.advice("reload_refused"), "")

    def test_refused_rules_are_forgotten_when_the_file_changes_back(self):
        self.reload(self.RENAMED)
        wait_until("the refusal", lambda: self.advice("reload_refused"))
        self.reload(RULES)
        wait_equal("the refusal", lambda: self.advice("reload_refused"), "")

        self.command(self.one, "override delete --rule plan --all")
        hangups_count = self.one.log().count("SIGHUP")
        self.one.signal(signal.SIGHUP)
        wait_until("the signal to be handled", lambda: self.one.log().count("SIGHUP") > hangups_count)
        self.assertEqual(self.rule_names(), ["plan", "login"])

    def test_the_override_of_an_idle_sent_limit_applies_again_with_its_next_request(self):
        sent = {"starling-name": "export", "starling-limit": "10/1m", "team": "ads"}
        self.one.check(**sent)
        wait_equal("the rules", self.rule_names, ["plan", "login", "export"])
        self.command(self.one, "override set --rule export team=ads --limit 100/1m")

        self.set_clock(2021, 3, 23)
        self.assertIn("next request", wait_until("the advice", lambda: self.advice("overrides_without_rule")))
        wait_equal("the limit", lambda: self.one.check(**sent).headers["x-ratelimit-limit"], "100")
        self.assertEqual(self.advice("overrides_without_rule"), "")

    def test_a_rule_without_overrides_can_be_renamed(self):
        self.reload(RULES.replace("name: login", "name: signin"))
        wait_equal("the rules", self.rule_names, ["plan", "signin"])

    def test_after_a_rename_at_a_restart_doctor_fails_until_the_repair(self):
        self.one.terminate()
        self.rules(self.RENAMED)
        self.one = self.start().wait_ready()
        self.assertRegex(self.advice("overrides_without_rule"), '"plan".*renamed_from')
        self.assertEqual(self.run_on(self.one, "doctor").returncode, 3)

        # Other edits are not refused meanwhile.
        self.reload(self.RENAMED.replace("name: login", "name: signin"))
        wait_equal("the rules", self.rule_names, ["quota", "signin"])

        self.reload(self.REPAIRED)
        wait_equal("the advice", lambda: self.advice("overrides_without_rule"), "")
        self.assert_plan_and_bill()


class Disks(Case):
    CUSTOMERS_COUNT = 1500
    COUNTERS_MAX = 4000

    def saved_bytes(self):
        return b"".join(path.read_bytes() for path in self.directory.glob("state-*/**/*.counts"))

    def hit_each(self, node, prefix, count):
        with node.session() as session:
            for number in range(count):
                session.check(customer=f"{prefix}{number}", hits=str(1 + number % 7))

    def flood_after_a_month(self, nodes):
        """Returns the whole bill of March."""
        for node in nodes:
            self.hit_each(node, "real", self.CUSTOMERS_COUNT)
        bill = sorted(
            (f"customer=real{number}", "2021-03-01", len(nodes) * (1 + number % 7), "ended")
            for number in range(self.CUSTOMERS_COUNT)
        )
        self.set_clock(2021, 4, 20, 12)
        for node in nodes:
            wait_equal("the bill of March", lambda node=node: self.rows(node, "--period previous"), bill)
        self.wait_all_saved(nodes)
        self.hit_each(nodes[0], "invented", 2 * self.COUNTERS_MAX)

        # A node evicts when a check needs room, and believes a clock that has jumped only after some seconds.
        def has_evicted(node):
            node.check(customer="invented")
            return len(self.rows(node, "--period previous")) < self.CUSTOMERS_COUNT

        wait_until("each node to evict", lambda: all(map(has_evicted, nodes)))
        return bill

    def read_evicted_bill(self, node, number):
        """Follows the advice of `usage`."""
        advice = r"are in (\S+)\. .*`--state-dir COPY --cluster \"(\S+)\" --max-counters (\d+)`"
        found = wait_until("the advice", lambda: re.search(advice, self.run_on(node, "usage --period previous").stderr))

        shutil.copytree(found[1], self.directory / f"state-{number}")
        reader = self.start(number, cluster=found[2], max_counters=found[3]).wait_ready()
        self.assertEqual(self.usage(reader, "--period previous")["incomplete"], [])
        rows = self.rows(reader, "--period previous")
        reader.terminate()
        return rows

    def test_a_flood_leaves_the_last_bill_readable_at_each_node(self):
        self.rules(FLOODED_RULES)
        settings = {"max_counters": self.COUNTERS_MAX, "neighborhood_host": self.neighborhood(2)}
        nodes = [self.start(number, **settings) for number in (1, 2)]
        self.wait_together(nodes)
        bill = self.flood_after_a_month(nodes)
        self.assertEqual(self.read_evicted_bill(nodes[0], 11), bill)
        self.assertEqual(self.read_evicted_bill(nodes[1], 12), bill)

    def test_the_copy_outlasts_restarts_and_goes_with_its_bill(self):
        self.rules(FLOODED_RULES)
        node = self.start(max_counters=self.COUNTERS_MAX).wait_ready()
        bill = self.flood_after_a_month([node])
        for _ in range(2):
            node.terminate()
            node = self.start(max_counters=self.COUNTERS_MAX).wait_ready()
            self.assertIn("evicted-month-", self.run_on(node, "usage --period previous").stderr)
            self.hit_each(node, "again", 500)
        self.assertEqual(self.read_evicted_bill(node, 11), bill)
        self.assertEqual(len(list(self.directory.glob("state-1/evicted-*"))), 1)

        self.set_clock(2021, 7, 1)
        wait_equal("the copies", lambda: list(self.directory.glob("state-1/evicted-*")), [])

    def test_a_name_leaves_the_disk_of_a_running_node_after_its_periods(self):
        self.rules(FLOODED_RULES.replace("month", "day"))
        node = self.start().wait_ready()
        self.spend(node, "alice@example.com", 1)
        self.wait_all_saved([node])
        self.assertIn(b"alice@example.com", self.saved_bytes())

        self.set_clock(2021, 3, 25)
        wait_equal("the counters", lambda: node.metrics().value("starling_counters"), 0)
        self.set_clock(2021, 3, 26, 1)
        wait_until("the name to leave", lambda: b"alice@example.com" not in self.saved_bytes())

    def test_a_bill_is_incomplete_until_the_node_with_the_newest_disk_is_back(self):
        self.rules(FLOODED_RULES)
        nodes = [self.start(number, neighborhood_host=self.neighborhood(3)) for number in (1, 2, 3)]
        self.wait_together(nodes)
        self.spend(nodes[0], "acme", 10)
        self.wait_totals(nodes, 10, customer="acme")
        *early, last = nodes
        for node in early:
            node.terminate()
        self.spend(last, "acme", 80)
        last.terminate()

        for node in early:
            node.start()
        self.clock.clean_up_after(early)
        self.wait_together(early)
        low = self.run_on(early[0], "usage")
        self.assertEqual(low.returncode, 3)
        self.assertIn(f"this node has not met {last.address}:4291", low.stderr)

        self.clock.clean_up_after([last.start()])
        complete = wait_until("a complete bill", lambda: (found := self.usage(early[0]))["complete"] and found)
        self.assertEqual([row["used"] for row in complete["rows"]], [90])


if __name__ == "__main__":
    main()
