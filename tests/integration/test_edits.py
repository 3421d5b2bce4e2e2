#!/usr/bin/env python3
"""A budget is edited while it is in use: in its file, or by an override in its unit."""

import json
import os

from harness import ADMIN_PORT, ClusterCase, main, request, wait_equal, wait_until


class Edits(ClusterCase):
    def write(self, file, *names, amount="requests: 100"):
        text = "".join(f'- {{name: {name}, match: {{user: "*"}}, limits: [{{{amount}, per: 366d}}]}}\n' for name in names)
        os.replace(self.rules("rules:\n" + text, "next"), self.directory / file)
        return str(self.directory / file)

    def edit(self, node, *names):
        reloads = node.log().count("rules reloaded")
        self.write(node.name + ".yaml", *names)
        wait_until("the reload", lambda: node.log().count("rules reloaded") > reloads)

    def say(self, node, command, code=0):
        done = self.starling(*command.split(), "--server", node.address)
        self.assertEqual(done.returncode, code, done)
        return done.stdout + done.stderr

    def terms(self, node, user):
        limit = node.check(user=user, hits=0, explain=1).json()["limits"][0]
        return limit["used"], limit["limit"], limit["enforced"]

    def wait_terms(self, nodes, **users):
        for node in nodes:
            wait_equal(f"the terms on {node.name}", lambda node=node: {user: self.terms(node, user) for user in users}, users)

    def listed(self, node):
        return [(each["rule"], each["applies"]) for each in node.get("/v1/overrides").json()["overrides"]]

    def notes(self, node):
        return [item["text"] for item in node.get("/v1/status").json()["advice_items"] if item["code"] == "rule_edited"]

    def test_counts_and_overrides_survive_two_renamings_that_only_one_node_has(self):
        nodes = [self.node(n, config=self.write(f"n{n}.yaml", "plan"), neighborhood_host=self.neighborhood(2)) for n in (1, 2)]
        old, new = nodes
        self.wait_together(nodes)
        old.check(user="a", hits=90)
        for command in ("override set --match user=a --limit 120/366d", "learning on", "enforce add a", "ignore add b"):
            self.say(old, command + " --rule plan")
        self.edit(new, "basic, renamed_from: plan")
        self.wait_terms(nodes, a=(90, 120, True), c=(0, 100, False))
        self.assertIn("rule basic allows", self.say(new, "override set --rule basic --match user=a --limit 130/366d"))
        self.edit(new, "free, renamed_from: plan")
        self.wait_terms(nodes, a=(90, 130, True))
        wait_equal("the list", lambda: self.listed(new), [("free", True)] * 4)
        self.assertRegex(self.say(new, "rules"), "renamed_from +plan")

        self.say(old, "override set --rule free --match user=a --limit 140/366d")  # a name that this node does not know
        self.wait_terms([new], a=(90, 140, True))
        self.assertEqual(self.listed(new), [("free", True)] * 4)
        for command in ("override delete --all", "learning clear", "enforce remove a"):
            self.say(new, command + " --rule free")
        self.wait_terms(nodes, a=(90, 100, True), b=(0, 100, False), c=(0, 100, True))
        wait_equal("the list", lambda: self.listed(old), [("plan", True)])
        self.assertNotIn("was edited", new.log())

    def test_an_edit_that_restarts_counts_is_told_until_it_is_undone(self):
        for number, count, lines in ((1, 1, 1), (2, 300, 11)):
            names = [f"plan{i}" for i in range(count)]
            node = self.node(number, config=self.write(f"n{number}.yaml", *names)).wait_ready()
            node.check(user="a", hits=90)
            self.edit(node, *("new-" + name for name in names))
            node.wait_log("renamed_from: plan0")
            self.assertEqual(len(self.notes(node)), lines)
            self.assertIn('Rule "new-plan0" was edited', self.notes(node)[0])
            self.wait_terms([node], a=(0, 100, True))
            self.edit(node, *names)
            wait_equal("the notes", lambda node=node: self.notes(node), [])
            self.wait_terms([node], a=(90, 100, True))

    def test_an_override_that_drops_a_budget_says_so(self):
        node = self.node(1, config=self.write("n1.yaml", "plan", amount="usd: 25")).wait_ready()
        said = self.say(node, "override set --rule plan --limit 25usd/1month")
        self.assertIn("the limit per 366d is no longer counted for these callers; to keep counting", said)
        self.say(node, "override delete --rule plan")
        self.assertNotIn("no longer counted", self.say(node, "override set --rule plan --limit 30usd/366d"))

    def test_an_override_is_given_and_shown_in_the_unit_of_its_rule(self):
        node = self.node(1, config=self.write("n1.yaml", "plan", amount="usd: 25")).wait_ready()
        setting = "override set --rule plan --limit "
        self.assertIn("50 usd per month", self.say(node, setting + "50USD/month"))
        for wrong in ("50eur", "10GB", "5requests", "100ktokens"):
            self.assertIn("expected usd, the unit of rule", self.say(node, setting + wrong + "/month", 1))
        self.assertIn("50usd/month", self.say(node, setting + "50.00/month", 2))
        self.assertIn("no rule", self.say(node, "override set --rule other --limit 5usd/month", 1))
        self.assertEqual(node.get("/v1/status").json()["rules"][0]["live_limits"][0]["amount"], "50 usd")  # for the page
        for command in ("override list", "rules"):
            self.assertIn("50 usd per month", self.say(node, command))
        self.assertEqual(self.say(node, "check -o wide --hits 5e6 user=a").count("50 usd per month"), 2)
        node.wait_log("50 usd per month")
        self.assertEqual([line.count("rule=") for line in node.log().splitlines() if "override set" in line], [1])
        self.assertRegex(self.say(node, setting + "50/month"), r"(?s)0\.00005 usd per month.*write 50usd")
        self.assertIn("calendar period `day`", self.say(node, setting + "5usd/93601s"))

        for limit, hits in (({"usd": 0.07}, 70_000), ({"usd": "100M"}, 10**14), ({"requests": 7, "amount": "1 usd"}, 7),
                            ({"usd": "101M"}, None), ({"usd": -1}, None), ({"usd": [1]}, None), ({"usd": 1, "requests": 1}, None)):
            body = json.dumps({"kind": "limits", "rule": "plan", "limits": [{**limit, "per": "month"}]})
            answer = request(node.address, ADMIN_PORT, "/v1/overrides", "PUT", body, {"Content-Type": "application/json"})
            self.assertEqual(answer.status, 200 if hits else 400, answer)
            if hits:
                self.assertEqual(self.terms(node, "a")[1], hits)

    def test_terabytes_fit(self):
        node = self.node(1, config=self.write("n1.yaml", "plan", amount="bytes: 2TB")).wait_ready()
        self.say(node, "override set --rule plan --limit 100TB/366d")
        self.assertEqual(node.check(user="a", hits="5e9").headers["X-RateLimit-Remaining"], str(10**14 - 5 * 10**9))


if __name__ == "__main__":
    main()
