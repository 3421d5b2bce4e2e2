"""A drawn story of operator commands, traffic, expiries and restarts on three nodes. STARLING_SEED draws another one.

After each step, all views at all nodes must come to agree with operator_model.py. Every seed takes every kind of step.
Changes use the commands. Views are polled by their routes, and then read by their commands at one drawn node.
Most of the time goes to waiting for the gauges of budgets, which a node renews every 5 s.
"""

import itertools
import json
import os
import random
import time
from collections import Counter
from urllib.parse import urlencode

from harness import (
    ADMIN_PORT,
    HTTP_PORT,
    ClusterCase,
    long_window,
    main,
    request,
    wait_equal,
    wait_until,
)
from operator_model import UNLIMITED, Caller

SEED = int(os.environ.get("STARLING_SEED", "5"))
BUDGETS = ("plain", "secret", "sent")
MONTH = {"per": "month", "starts_on": (time.gmtime().tm_mday + 13) % 28 + 1}  # ends in about two weeks


def entries(caller):
    sent = {"starling-name": "sent", "starling-limit": json.dumps([{"requests": caller.usual, **MONTH}])}
    return {caller.key: caller.value, **(sent if caller.rule == "sent" else {})}


class OperatorStory(ClusterCase):
    def setUp(self):
        super().setUp()
        self.draw = random.Random(SEED)
        self.customers = [
            Caller("plain", "user", "alice", 20), Caller("plain", "user", "bob", 20),
            Caller("secret", "key", "sk-first", 20), Caller("secret", "key", "sk-second", 20),
            Caller("sent", "org", "acme", 15), Caller("sent", "org", "globex", 25),
        ]
        self.guesser = Caller("login", "client", "mallory", 3)
        self.callers = [*self.customers, self.guesser]
        for caller in self.callers:
            caller.name = f"key={self.fingerprint(caller.value)}" if caller.rule == "secret" else caller.match
        self.config = self.rules(json.dumps({"rules": [
            {"name": "plain", "match": {"user": "*"}, "limits": [{"requests": 20, **MONTH}]},
            {"name": "secret", "match": {"key": "*"}, "limits": [{"requests": 20, **MONTH}]},
            {"name": "login", "match": {"client": "*"}, "limits": [{"requests": 3, "per": long_window()[0]}], "ban": "1h"},
        ]}))
        self.verdicts = {}
        self.nodes = [self.start(index) for index in range(3)]
        self.wait_together(self.nodes)

    def test_every_view_agrees_with_an_independent_count(self):
        # Each plot keeps its order, so that its steps have something to act on. The seed interleaves the plots.
        plots = [
            [self.set_lasting, self.cover, self.restart_all, self.expire, self.delete],
            [self.set_unlimited, self.traffic, self.delete],
            [self.toggle_ignore, self.spend_budget, self.toggle_ignore],
            [self.toggle_learning, self.traffic, self.toggle_learning],
            [self.ban, self.restart_in_turn, self.lift_ban],
            [self.set_count, self.restart_one, self.reset_count],
        ]
        turns = [plot for plot in plots for _ in plot]
        self.draw.shuffle(turns)
        for number, step in enumerate([self.traffic, *(plot.pop(0) for plot in turns)]):
            print(f"seed {SEED}, step {number}: {step.__name__}", flush=True)
            step()
            self.compare_all()

    # --- acting

    def start(self, index):
        node = self.node(index + 1, config=self.config, neighborhood_host=self.neighborhood(3), secret_keys="key",
                         state_dir=str(self.directory / f"state-{index}"), state_names="on", sync_interval="50ms",
                         log_level="info")
        self.verdicts[node.name] = Counter()
        for caller in self.callers:
            caller.reached.discard(node.name)
        return node

    def restart(self, *indexes):
        for index in indexes:
            self.assertEqual(self.nodes[index].terminate(), 0)
        for index in indexes:
            self.nodes[index] = self.start(index)
        self.wait_together(self.nodes)

    def command(self, line):
        node = self.draw.choice(self.nodes)
        print(f"  {node.name}: starling {line}", flush=True)
        done = self.starling(*line.split(), "--server", node.address)
        self.assertEqual(done.returncode, 0, done.stderr)

    def pick(self, is_preferred):
        return self.draw.choice([each for each in self.customers if is_preferred(each)] or self.customers)

    def override(self, caller, limit, expires=None):
        amount = "--unlimited" if limit == UNLIMITED else f"--limit {limit}/month"
        self.command(f"override set --rule {caller.rule} --match {caller.match} {amount}" + (f" --expires {expires}" if expires else ""))
        caller.override(limit, is_temporary=bool(expires))

    def send(self, node, caller, count):
        for _ in range(count):
            answer = node.check(**entries(caller))
            self.assertEqual(answer.status, 200 if caller.allowed else 429, f"{node.name}: {caller}")
            self.verdicts[node.name][caller.allowed] += 1
            if caller.allowed:
                caller.count(node.name, 1)
        return answer

    # --- steps

    def traffic(self):
        for caller in self.customers:
            node = self.draw.choice(self.nodes)
            self.send(node, caller, self.draw.randint(1, 3))
            if self.draw.random() < 0.3:
                answer = request(node.address, HTTP_PORT, "/v1/report?" + urlencode({**entries(caller), "hits": 2}), "POST")
                self.assertLess(answer.status, 300, answer)
                caller.count(node.name, 2)

    def spend_budget(self):
        preferred = [self.pick(lambda each: each.ignored), self.pick(lambda each: each.learning), self.pick(lambda each: each.enforced)]
        node = self.draw.choice(self.nodes)
        for caller in preferred:
            self.send(node, caller, min(caller.limit, 100) + 2)

    def set_lasting(self):
        for rule in BUDGETS:
            self.override(self.draw.choice([each for each in self.customers if each.rule == rule]), self.draw.choice([2, 30, 40, 50]))

    def cover(self):
        for caller in self.customers:
            if caller.lasting:
                self.override(caller, self.draw.choice([1, 60, 70, 80]), "1h")

    def expire(self):
        """Replaces each override of an hour by one of a second. So no view has to be read before an expiry."""
        for caller in self.customers:
            if caller.temporary:
                self.override(caller, 90, "1s")
                caller.temporary = None

    def set_unlimited(self):
        self.override(self.draw.choice(self.customers), UNLIMITED, self.draw.choice([None, "1h"]))

    def delete(self):
        caller = self.pick(lambda each: each.overrides)
        if caller.overrides:
            self.command(f"override delete --rule {caller.rule} --match {caller.match}")
            caller.delete_override()

    def toggle_ignore(self):
        caller = self.pick(lambda each: each.ignored)
        self.command(f"ignore {'remove' if caller.ignored else 'add'} --rule {caller.rule} --match {caller.match}")
        caller.ignored = not caller.ignored

    def toggle_learning(self):
        chosen = self.pick(lambda each: each.learning)
        change = self.draw.choice(["clear", "on --expires 1s"]) if chosen.learning else "on --expires 1h"
        self.command(f"learning {change} --rule {chosen.rule}")
        for caller in self.customers:
            caller.learning ^= caller.rule == chosen.rule

    def set_count(self):
        caller = self.pick(lambda each: each.limit != UNLIMITED)
        caller.used = self.draw.randint(1, 25)
        self.command(f"counters set --rule {caller.rule} --used {caller.used} {caller.match}")

    def reset_count(self):
        caller = self.pick(lambda each: each.limit != UNLIMITED)
        caller.used = 0
        self.command(f"counters reset --rule {caller.rule} {caller.name}")

    def ban(self):
        node = self.draw.choice(self.nodes)
        wait_until("a ban", lambda: self.send(node, self.guesser, 1).headers["Starling-Reason"] == "banned")
        self.guesser.banned = True

    def lift_ban(self):
        self.command(f"ban lift --rule login {self.guesser.match}")
        self.guesser.banned, self.guesser.used = False, 0

    def restart_one(self):
        self.restart(self.draw.randrange(3))

    def restart_in_turn(self):
        for index in self.draw.sample(range(3), 3):
            self.restart(index)

    def restart_all(self):
        self.restart(*self.draw.sample(range(3), 3))

    # --- comparing: each view yields (what, found, the right answers)

    def compare_all(self):
        def differences(views, nodes, read):
            return [f"{node.name}, {view.__name__} of {what}: found {found}, expected one of {right}"
                    for node in nodes for view in views for what, found, right in view(node, read) if found not in right]

        # Questions that name a caller come last, because a node may learn from them what it should have kept.
        for view in (self.overrides, self.top, self.usage, self.metrics, self.counters, self.check):
            wait_equal("the differences", lambda view=view: differences([view], self.nodes, self.read_route), [], deadline_s=30)
        node = self.draw.choice(self.nodes)
        view = self.draw.choice([self.counters, self.check])
        wait_equal("the differences", lambda: differences([self.top, self.usage, view], [node], self.read_command), [])

    def read_route(self, node, route, _words):
        answer = request(node.address, ADMIN_PORT, route)
        self.assertNotIn(b"sk-", answer.body)
        return answer.json()

    def read_command(self, node, _route, words):
        done = self.starling(*words, "--server", node.address, "-o", "json")
        self.assertIn(done.returncode, (0, 3), done.stderr)
        return json.loads(done.stdout)

    def overrides(self, node, read):
        found = {}
        for row in read(node, "/v1/overrides", ["override", "list"])["overrides"]:
            if row["kind"] == "limits":
                found["=".join(*row["match"].items())] = [
                    UNLIMITED if each["unlimited"] else each["limits"][0]["requests"] for each in (row, row.get("lasting")) if each]
        yield "all", found, [{each.name: each.overrides for each in self.callers if each.overrides}]

    def top(self, node, read):
        answer = read(node, "/v1/top?by=usage", ["top", "--by", "usage"])
        rows = [row for row in answer["rows"] if row["used"]]
        counted = {each.name: each for each in self.callers if each.used}
        # Only the names of budgets are saved. The guesser's may go with the node that counted it, but `top` must say so.
        if answer["unnamed"] and not self.guesser.reached and all(row["principal"] != self.guesser.name for row in rows):
            counted.pop(self.guesser.name, None)
        yield "names", Counter(row["principal"] for row in rows), [Counter(list(counted))]
        for row in rows:
            if caller := counted.get(row["principal"]):
                yield caller, (row["used"], "banned_for_s" in row), [(caller.used, caller.banned)]
                yield caller, row["limit"], right_limits(node, caller)

    def usage(self, node, read):
        bill = read(node, "/v1/usage", ["usage"])
        yield bill["incomplete"], bill["complete"], [True]
        yield "rows", Counter((row["rule"], row["principal"], row["amount"]) for row in bill["rows"] if row["used"]), [
            Counter((each.rule, each.name, str(each.used)) for each in self.customers if each.used)]

    def metrics(self, node, _read):
        page = node.metrics()
        for result in ("allowed", "denied"):
            yield result, page.value("starling_verdicts_total", result=result), [self.verdicts[node.name][result == "allowed"]]
        for kind, count in (("limits", sum(bool(each.overrides) for each in self.callers)),
                            ("ignoring", sum(each.ignored for each in self.callers))):
            yield kind, page.value("starling_overrides", kind=kind), [count]
        for rule in BUDGETS:
            callers = [each for each in self.customers if each.rule == rule]
            yield f"learning in {rule}", page.sum("starling_rule_learning", rule=rule), [callers[0].learning]
            found = [page.sum("starling_budget_callers", rule=rule, used=share) for share in ("0.8", "1")]
            yield callers, [*found, page.sum("starling_budget_unknown_callers", rule=rule)], list(right_gauges(node, callers))

    def counters(self, node, read):
        for caller in self.callers:
            shown = read(node, f"/v1/counters?{caller.match}", ["counters", "show", caller.match])
            yield caller, [row["unlimited"] for row in shown["limits"]], [[caller.limit == UNLIMITED]]
            if caller.limit == UNLIMITED:
                continue
            yield caller, sum(row["used"] for row in shown["counters"]), [caller.used]
            for row in shown["counters"] + shown["limits"]:
                yield caller, None if row.get("limit_unknown") else row["limit"], right_limits(node, caller)
            for row in shown["limits"]:
                if row["limit"] is not None:
                    yield caller, (row["denial"], row["enforced"]), [(caller.denial, caller.enforced)]

    def check(self, node, read):
        for caller in self.callers:
            answer = read(node, "/v1/check?hits=0&explain=1&" + urlencode(entries(caller)),
                          ["check", "--hits", "0", *map("=".join, entries(caller).items())])
            self.verdicts[node.name][answer["allowed"]] += 1
            found = [UNLIMITED if row["unlimited"] else (row["used"], row["limit"], row["denial"]) for row in answer["limits"]]
            right = UNLIMITED if caller.limit == UNLIMITED else (caller.used, caller.limit, caller.denial)
            yield caller, (answer["allowed"], found), [(caller.allowed, [right])]


def right_limits(node, caller):
    """None stands for no limit, and for one that the node does not know."""
    if caller.limit == UNLIMITED:
        return [None]
    return [caller.limit, None] if caller.may_be_unknown(node.name) else [caller.limit]


def right_gauges(node, callers):
    """[nearly spent, spent, without a known limit], for each choice of what the node knows."""
    counted = [each for each in callers if each.used]
    for limits in itertools.product(*(right_limits(node, each) for each in counted)):
        shares = [each.used / limit for each, limit in zip(counted, limits, strict=True) if limit]
        yield [sum(share >= 0.8 for share in shares), sum(share >= 1 for share in shares), limits.count(None)]


if __name__ == "__main__":
    main()
