#!/usr/bin/env python3
"""`doctor`, `status`, the page in a real browser and a real Prometheus agree on each incident, and on what is none."""

import os
import pathlib
import shutil
import threading

from test_page import PageCase, main, skip, wait_equal, wait_until

# isort: split
from test_monitoring import Prometheus, alerts_file, component, weather

rules = """\
rules:
  - {name: api, match: {user: "*"}, limits: [{requests: 20, per: 20h}], algorithm: sliding_window}
  - {name: free-plan, match: {customer: "*"}, limits: [{requests: 2, per: year}]}
  - {name: products, match: {path: "/products/*"}, by: [visitor], limits: [{requests: 20, per: 20h}]}
  - {name: shop, match: {client_ip: "*"}, limits: [{requests: 60, per: 20h}], ban: 1d}
"""
# A busy machine adds these.
weather_codes = {"stood_still", "loop_busy"}


class Incidents(PageCase):
    def setUp(self):
        super().setUp()
        self.nodes = self.cluster(3, config=self.rules(rules))
        self.first = self.nodes[0]
        self.prometheus = Prometheus(self.subnet.host(200), self.directory, component / "scrape.yaml", alerts_file)
        self.addCleanup(self.prometheus.close)
        self.prometheus.set_pods({node.name: node.address for node in self.nodes})
        self.first.check(user="first")
        self.page = self.look(self.first)
        wait_until("a scrape", lambda: self.prometheus.query("starling_ready"), 60)

    def do(self, words):
        return self.starling(*words.split(), "--server", self.first.address)

    def deploy(self, text, nodes=None):
        nodes = nodes or self.nodes
        before = [node.status()["reloads"]["ok"] for node in nodes]
        self.rules(text)
        wait_until("the reload", lambda: all(node.status()["reloads"]["ok"] > was for node, was in zip(nodes, before)))

    def send(self, key, callers_count, each_count, **more):
        with self.first.session() as session:
            for number in range(callers_count * each_count):
                session.check(**{key: f"203.0.113.{number % callers_count}"}, **more)

    def alerts(self):
        labels = [alert["labels"] for alert in self.prometheus.alerts() if alert["state"] == "firing"]
        return [each for each in labels if each["alertname"] not in weather and each.get("code") not in weather_codes]

    def views(self):
        worst = min({each["severity"] for each in self.alerts()} - {"info"}, default=None)
        codes = [self.do(words).returncode for words in ("doctor", "status --strict")]
        return *codes, self.page.find("#verdict").get_attribute("data-is"), worst

    def wait_well(self):
        wait_equal("the four views", self.views, (0, 0, "good", None), 90)

    def wait_incident(self, code, words, color="bad", severity="critical"):
        wait_until(f"an alert for {code}", lambda: code in [each.get("code") for each in self.alerts()], 60)
        wait_equal("the four views", self.views, (3, 3, color, severity), 60)
        self.page.wait_text("#verdict", words)
        for command in ("doctor", "status"):
            self.assertIn(words, self.do(command).stdout)

    def assert_first_screen(self, width, height):
        self.page.screen(width, height)
        self.page.wait("the page to fit", lambda: self.page.run("return document.documentElement.scrollWidth") <= width)
        for selector in ("#verdict", "#chart"):
            bottom = self.page.run(
                "return document.querySelector(arguments[0]).getBoundingClientRect().bottom", selector
            )
            self.assertLessEqual(bottom, height, selector)
        if folder := os.environ.get("STARLING_PAGE_PICTURES"):
            pathlib.Path(folder, f"incident-{width}.png").write_bytes(self.page.picture())

    def test_a_typo_bans_customers_until_the_bans_are_lifted(self):
        self.deploy(rules.replace("60", "6"))
        self.send("client_ip", 40, 30)
        self.wait_incident("denials_jumped", 'Rule "shop" has denied 100 % of its callers')
        wait_until("the history", lambda: self.first.get("/v1/page").json()["history"][-1][2] > 0, 60)
        self.look(self.first)
        self.page.wait_text("#rules tbody tr", "40 banned")
        self.page.wait_text("#callers", "banned for")
        self.assertEqual(len(self.page.all("#chart .reload")), 1)
        self.assertNotRegex(self.page.find("#chart svg").get_attribute("aria-label"), "at most 0$")
        self.assert_first_screen(1440, 900)
        self.assert_first_screen(390, 844)
        self.assertIn("harm_elsewhere", [each["code"] for each in self.nodes[1].advice()])
        self.assertEqual([count for _, count in self.prometheus.query("starling_banned_callers")], [40] * 3)
        self.deploy(rules)
        self.wait_incident("bans_remain", "still bans 40 callers")
        lines = "const code = document.querySelector('#advice code'); return code.clientHeight / parseFloat(getComputedStyle(code).fontSize)"
        self.assertLess(self.page.run(lines), 2)
        self.assertEqual(self.do("ban lift --rule shop --all").returncode, 0)
        self.wait_well()

    def test_a_key_that_never_arrives_and_a_rule_that_stops_many_callers(self):
        self.send("principal", 60, 1, path="/products/1")
        self.wait_incident("callers_merged", "counts by visitor")
        self.deploy(rules.replace("visitor", "principal"))
        self.wait_well()
        self.send("user", 20, 40)
        wait_until("the note", lambda: "denies_many" in self.codes())
        self.wait_headline("Nodes are healthy. Rule api denies ")

    def wait_headline(self, words):
        self.wait_well()
        self.page.wait_text("#verdict", words)
        for command in ("doctor", "status"):
            wait_until("the headline", lambda command=command: words in self.do(command).stdout)
            self.assertNotRegex(self.do(command).stdout, "All is well|learning on")

    def codes(self):
        return [each["code"] for each in self.first.advice()]

    def test_a_block_of_everybody_is_a_fault_once_service_is_lost(self):
        def visit_until(what, holds):
            wait_until(what, lambda: self.send("client_ip", 12, 1) or holds(), 180)

        self.deploy(rules.replace("60", "6000000"))
        visit_until("a history", lambda: len(self.first.get("/v1/page").json()["history"]) > 4)
        self.do("block add client_ip=203.0.0.0/16")
        visit_until("the note", lambda: "blocks_deny_all" in self.codes())
        self.assertIn("Blocks deny 100 % of checks at this node.", self.first.status()["headline"])
        visit_until("lost service", lambda: "lost_service" in self.codes())
        is_seen = threading.Event()
        visitors = threading.Thread(target=visit_until, args=("the incident", is_seen.is_set))
        visitors.start()
        try:
            self.wait_incident("blocks_deny_all", "of all callers. One may be too wide")
        finally:
            is_seen.set()
            visitors.join()
        self.do("block remove client_ip=203.0.0.0/16")
        wait_equal("the exit codes", lambda: self.views()[:2], (0, 0), 90)

    def test_switches_that_contradict_the_file(self):
        self.do("learning on --rule api")
        self.wait_incident("switched_off", 'keeps rule "api" in learning mode', "warn", "warning")
        self.assertIn("learning clear", self.do("learning off --rule api").stderr)
        self.wait_well()
        self.deploy(rules.replace("name: api,", "name: api, learning: true,"))
        self.wait_incident("dry_run_denies", "an earlier", "warn", "warning")
        self.do("learning clear --rule api")
        wait_equal("the dry run of the file", self.views, (0, 0, "learning", None), 60)

    def test_a_flood_a_scanner_spent_quotas_and_a_rolling_restart_are_no_faults(self):
        for key in ("user", "client_ip"):
            self.send(key, 30, 1)
            self.send(key, 1, 1000)
        self.send("customer", 100, 10)
        self.page.wait_text("#rules", "1 banned")
        self.deploy(rules + "  - {name: new, match: {team: a}, limits: [{requests: 5, per: 1h}]}")
        for node in self.nodes[1:]:
            node.terminate()
            node.start().wait_ready()
        wait_equal("the rules that deny", lambda: len(self.prometheus.query("starling_sampled_callers")), 6, 60)
        self.wait_well()
        self.assertEqual(self.prometheus.query('max_over_time(starling_problem{level="harm"}[1h])'), [])


if __name__ == "__main__":
    if not shutil.which("prometheus"):
        skip("needs prometheus (apt-get install prometheus)")
    main()
