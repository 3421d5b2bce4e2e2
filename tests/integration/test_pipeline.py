#!/usr/bin/env python3
"""Rules are tested without a node: `config diff`, `check --config` and `config validate --strict`."""

import json

from harness import ClusterCase, main
from harness.transcript import Transcript

month = [{"requests": 100, "per": "month"}]


def rule(**keys):
    whole = {"name": "plan", "match": {"user": "*"}, "limits": month, **keys}
    return {key: value for key, value in whole.items() if value is not None}


class Pipeline(ClusterCase):
    def file(self, rules, name="rules.yaml", **top):
        return self.rules(json.dumps({"rules": rules, **top}), name)

    def answer(self, *words, code=0):
        done = self.starling(*words, "-o", "json")
        self.assertEqual(done.returncode, code, done)
        return json.loads(done.stdout)

    def diff(self, old, new, code, **top):
        return self.answer("config", "diff", self.file(old, "old.yaml"), self.file(new, **top), code=code)

    def test_the_guide_runs_as_printed(self):
        with Transcript(self, "docs/testing-rules.md") as guide:
            self.rules(guide.block("yaml"))
            for words in ("validate", "check", "jq", "sed", "diff", "sed", "diff"):
                guide.run(words, code=3 if words == "diff" else 0)

    def test_strict_fails_on_warnings_but_not_on_notes_or_free_errors(self):
        for statuses in (["2xx"], ["2xx", "4xx", "5xx"], [200, 404]):
            small = rule(name="login", limits=[{"requests": 5, "per": "1m"}], admission="optimistic")
            path = self.file([rule(count_statuses=statuses), small])
            self.assertTrue(self.answer("config", "validate", "--strict", path)[0]["notes"])
        path = self.file([rule(count_statuses=[404])])
        self.answer("config", "validate", path)
        found = self.answer("config", "validate", "--strict", path, str(self.directory), code=1)
        self.assertEqual([(each["ok"], len(each["warnings"])) for each in found], [(False, 1)] * 2)

    def test_what_each_edit_costs(self):
        other = rule(name="other", match={"ip": "*"})
        for new, causes, orphans, stops in (
            ([rule(name="b", renamed_from="plan")], [], 0, ""),
            ([other, rule()], [], 0, ""),
            ([rule(name="b")], ["name"], 1, ""),
            ([other], ["removed"], 1, "removed"),
            ([rule(learning=True)], [], 0, "learning"),
            ([rule(ignoring=["al"])], [], 0, "denies al"),
            ([rule(match={"user": "a*"})], [], 0, "no longer matches"),
            ([rule(exact=True)], [], 0, "no longer matches"),
            ([rule(), {**other, "replaces": ["plan"]}], [], 0, "replaces"),
            ([rule(limits=None, unlimited=True)], ["limit"], 0, "unlimited"),
            ([rule(overrides=[{"match": {"user": "al"}, "unlimited": True}])], ["limit"], 0, "user=al"),
        ):
            with self.subTest(new):
                found = self.diff([rule()], new, 3 if causes else 0)
                self.assertTrue(found["changes"])
                self.assertEqual([each["cause"] for each in found["lost_counts"]], causes)
                self.assertEqual(len(found["orphaned_overrides"]), orphans)
                self.assertEqual([stops in each["text"] for each in found["stops_denying"]], [True] if stops else [])

    def test_a_file_equals_its_directory(self):
        self.assertEqual(
            self.starling("config", "diff", self.file([rule()]), str(self.directory)).stdout, "Nothing changes.\n"
        )

    def test_one_billing_day_is_found_among_reordered_customers(self):
        def customer(number, day):
            return {"match": {"user": f"c{number}"}, "limits": [{**month[0], "starts_on": day}]}

        old = [customer(number, 1 + number % 28) for number in range(5000)]
        found = self.diff([rule(overrides=old)], [rule(overrides=[*old[:0:-1], customer(0, 9)])], 3)
        self.assertEqual([each["old_override"] for each in found["lost_counts"]], [{"user": "c0"}])
        self.assertEqual([each["key"] for each in found["changes"]], ["override", "overrides"])

    def test_one_capital_can_move_a_caller_between_two_overrides(self):
        old = rule(
            by=[],
            overrides=[
                {"match": {"user": "al"}, "limits": month},
                {"match": {"user": "a*"}, "limits": [{"requests": 9, "per": "1h"}]},
            ],
        )
        lost = self.diff([old], [{**old, "ignore_case": ["user"]}], 3)["lost_counts"]
        self.assertIn(({"user": "a*"}, {"user": "al"}), [(each["old_override"], each["new_override"]) for each in lost])

    def test_too_many_combinations_count_as_a_loss(self):
        old = rule(match={key: [f"v{i}" for i in range(100)] for key in "abcd"})
        new = {**old, "overrides": [{"match": dict.fromkeys("abcd", "v1"), "limits": month}]}
        self.assertEqual(self.diff([old], [new], 3)["lost_counts"][0]["cause"], "unknown")

    def test_secrets_are_shown_as_fingerprints(self):
        new = [rule(ignoring=["hush"], overrides=[{"match": {"user": "hush"}, "unlimited": True}])]
        for found in (
            self.diff([rule()], new, 3, settings={"secret-keys": "user"}),
            self.answer("check", "--config", str(self.directory / "rules.yaml"), "user=hush"),
        ):
            self.assertNotIn("hush", str(found))
            self.assertIn(self.fingerprint("hush"), str(found))

    def test_check_finds_the_limits_that_a_node_finds(self):
        path = self.file(
            [
                rule(
                    ignore_case=["user"],
                    ignoring=["bo"],
                    overrides=[{"match": {"user": "al"}, "limits": [{"requests": 7, "per": "1h"}]}],
                ),
                rule(name="inside", match={"ip": "10.0.0.0/8"}, replaces=["plan"], learning=True),
            ],
            settings={"address-keys": "ip"},
        )
        node = self.node(1, config=path).wait_ready()
        for request in ("user=AL", "user=bo", "user=cy", "other=1", "user=al ip=10.0.0.1:80"):
            live = self.answer("check", "--server", node.address, *request.split())["limits"]
            found = self.answer("check", "--config", path, *request.split())
            self.assertEqual(
                [
                    (each["rule"], each["limits"][0]["requests"], each["enforced"], each["source"])
                    for each in found["rules"]
                ],
                [(each["rule"], each["limit"], each["enforced"], each["source"]) for each in live],
            )
        self.assertEqual([(each["rule"], each["by"]) for each in found["replaced"]], [("plan", "inside")])

    def test_mistakes_get_an_error(self):
        good, bad = self.file([rule()]), self.rules("rulez: []", "bad.yaml")
        for words, code, text in (
            (["config", "diff", good, bad], 1, "bad.yaml:1:1"),
            (["config", "diff", good + "x", good], 1, "rules.yamlx"),
            (["config", "diff", "-", "-"], 2, "a second time"),
            (["check", "--config", bad, "a=b"], 1, "bad.yaml:1:1"),
            (["check", "--config", good, "--domain", "x", "a=b"], 1, "(default)"),
            (["check", "--config", good, "--wait", "a=b"], 2, "--wait"),
        ):
            done = self.starling(*words)
            self.assertEqual((done.returncode, done.stdout), (code, ""), done)
            self.assertIn(text, done.stderr)


if __name__ == "__main__":
    main()
