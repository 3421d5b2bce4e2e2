"""Draws configurations of envoyproxy/ratelimit, edits of them, and requests. The alphabets are small, so that entries overlap.

What protocol/gateways.md lists as a difference is not drawn: keys come in one order and have no `_`, a `*` ends its value, no limits
replace each other, and there is no `quota_mode`."""

import copy

keys = ["a", "b", "c.d"]
plain_values = ["x", "xy", "y", "10.0.0.0/8", "10.0.0.0/16", "10.0.0.1", "null", "\u00e4 \"#: \U0001f3f4\U000e0067", "v" * 1100]
wildcards = ["*", "x*", "xy*", "10.*"]
names = ["one", "two", "three"]


class Drawer:
    def __init__(self, chance, units):
        self._chance, self._units = chance, units

    def configuration(self):
        top = []
        for _ in range(self._chance.randrange(9)):
            self._add(top)
        return top

    def edited(self, top):
        top = copy.deepcopy(top)
        for _ in range(self._chance.randint(1, 3)):
            siblings = self._chance.choice(list(lists_of(top)))
            action = self._chance.randrange(5) if siblings else 0
            if action < 2:
                self._add(top)
            elif action == 2:
                siblings.pop(self._chance.randrange(len(siblings)))
            elif action == 3:
                self._chance.choice(siblings)["rate_limit"] = self._limit()
            else:
                self._chance.shuffle(siblings)
        return top

    def descriptor(self, top):
        """Mostly along a path of the configuration."""
        chance, entries, below = self._chance, [], top
        while not entries or (len(entries) < 4 and chance.random() < (0.7 if below else 0.05)):
            node = chance.choice(below) if below and chance.random() < 0.95 else {"key": self._key_after(entries)}
            value = node.get("value", "*")
            if value.endswith("*") or chance.random() < 0.1:
                fitting = [each for each in [*plain_values, ""] if each.startswith(value[:-1])]
                value = chance.choice(fitting[:3] if fitting and chance.random() < 0.7 else [*plain_values, ""])
            entries.append({"key": node["key"], "value": value})
            below = node.get("descriptors", [])
        made = {"entries": entries}
        if chance.random() < 0.1 and len({each["key"] for each in entries}) == len(entries):
            made["limit"] = {"requests_per_unit": chance.randint(1, 6), "unit": self._unit().upper()}
        return made

    def request(self, domain, known):
        chance = self._chance
        first = {}  # so that no counter has two limits
        descriptors = [copy.copy(first.setdefault(str(each["entries"]), each)) for each in chance.choices(known, k=chance.choice([1, 1, 1, 2, 3]))]
        if chance.random() < 0.05:  # a report
            for each in descriptors:
                each["hits_addend"] = chance.randint(1, 3)
        return {"domain": domain, "descriptors": descriptors, "hits_addend": chance.choice([0, 0, 1, 2])}

    def _key_after(self, path):
        return self._chance.choice([key for key in keys if not path or key >= path[-1]["key"]][:2])

    def _unit(self):
        return self._units[0] if self._chance.random() < 0.7 else self._chance.choice(self._units)

    def _limit(self):
        chance = self._chance
        limit = {"unlimited": True} if chance.random() < 0.1 else {"unit": self._unit(), "requests_per_unit": chance.randrange(9)}
        place = chance.randrange(3 * len(names))
        if place < len(names):
            limit["name"] = names[place]
        if place > 0 and chance.random() < 0.2:
            limit["replaces"] = [{"name": chance.choice(names[:place])}]
        return limit

    def _add(self, top):
        chance, path, siblings = self._chance, [], top
        while siblings and len(path) < 2 and chance.random() < 0.4:
            path.append(chance.choice(siblings))
            siblings = path[-1].setdefault("descriptors", [])
        node = {"key": self._key_after(path)}
        value = chance.choice([None, chance.choice(wildcards), *chance.choices(plain_values[:3] + plain_values, k=2)])
        if value is not None:
            node["value"] = value
        if value in wildcards and chance.random() < 0.3:
            node["share_threshold"] = True
        if chance.random() < 0.85:
            node["rate_limit"] = self._limit()
        if chance.random() < 0.1:
            node["shadow_mode"] = True
        if all((each["key"], each.get("value")) != (node["key"], value) for each in siblings):
            siblings.insert(chance.randint(0, len(siblings)), node)


def lists_of(siblings):
    yield siblings
    for each in siblings:
        if "descriptors" in each:
            yield from lists_of(each["descriptors"])
