#!/usr/bin/env python3
"""Drawn configurations give the same answers with rate-limiting on one Kong as with `starling` on three Kongs and three nodes.

Only the plugin's name differs. Needs the `kong` command in $STARLING_KONG. KONG_SEEDS=A:B draws other configurations.
"""

import calendar
import collections
import itertools
import json
import os
import random
import re
import time
import uuid

from gateways import GatewayCase, main, skip, wait_until
from gateways.case import backend_host, backend_port, first_gateway_host
from gateways.kong import RealKong, admin_port, consumer, real_kong
from harness import HTTP_PORT, request

if not real_kong:
    skip("expected the command of a Kong 3.9 in $STARLING_KONG, found none")

seeds = range(*map(int, os.environ.get("KONG_SEEDS", "0:60").split(":")))
requests_count = 40
windows = ("second", "minute", "hour", "day", "month", "year")
day_s = 86400


class Story:
    """A configuration and its requests. Counts outlive a configuration, so each `run` has callers of its own."""

    def __init__(self, seed, run, service_url):
        self.draw, self.tag = random.Random(seed), f"t{run}"
        self.addresses = [f"10.{run // 256}.{run % 256}.{host}" for host in (1, 2)]
        self.services = [{"id": str(uuid.uuid4()), "name": f"{self.tag}-{name}", "url": service_url} for name in "st"]
        self.routes = [{"id": str(uuid.uuid4()), "name": self.draw.choice([None, f"{self.tag}-{name}", f"{self.tag}-ü{name}"]),
                        "paths": [f"/{self.tag}/{name}"], "service": self.services[service]["id"]}
                       for name, service in (("a", 0), ("b", 0), ("c", 1))]
        self.consumers = [consumer("k1", "k2", username=self.tag), consumer("k3", custom_id=self.tag)]
        self.plugins = [{"name": "key-auth", "route": route["id"]} for route in self.routes if self.draw.random() < 0.7]
        scopes = {json.dumps(self.scope()): None for _ in range(self.draw.randint(2, 6))}
        self.plugins += [{"name": "rate-limiting", **json.loads(scope), "config": self.config()} for scope in scopes]

    def scope(self):
        route = self.draw.choice(self.routes)
        ids = {"route": route["id"], "service": route["service"], "consumer": self.draw.choice(self.consumers)["id"]}
        return {kind: each for kind, each in ids.items() if self.draw.random() < 0.35}

    def config(self):
        draw = self.draw
        chosen = sorted(draw.sample(windows, draw.randint(1, 3)), key=windows.index)
        optional = [{"hide_client_headers": True}, {"error_code": draw.choice([400, 403, 503])}, {"error_message": "Slow down"},
                    {"fault_tolerant": False}, {"policy": "local", "redis": {"host": "unused", "ssl": True}}, {"redis_timeout": 5}]
        config = dict(zip(chosen, sorted(draw.randint(1, 7) for _ in chosen)))
        config.update(draw.choice([{}, *({"limit_by": by} for by in ("consumer", "credential", "ip", "service")),
                                   {"limit_by": "header", "header_name": "X-Team"}, {"limit_by": "path", "path": f"/{self.tag}/a"}]))
        for fields in draw.sample(optional, draw.randint(0, 2)):
            config.update(fields)
        return config

    def declared(self, name):
        marker = {"paths": [f"/{self.tag}/loaded"], "id": str(uuid.uuid4())}
        return json.dumps({"_format_version": "3.0", "services": self.services, "routes": [*self.routes, marker],
                           "consumers": self.consumers, "plugins": [*self.plugins, {"name": "key-auth", "route": marker["id"]}],
                           }).replace("rate-limiting", name)

    def request(self):
        draw = self.draw
        headers = {"apikey": draw.choice(["k1", "k2", "k3"]), "X_Real_IP": draw.choice(self.addresses),
                   "Accept": draw.choice(["*/*", "text/html", "application/xml"]),
                   **draw.choice([{}, {"X_Team": self.tag}, {"X_Team": f"{self.tag}&b"}])}
        return draw.choice(self.routes)["paths"][0] + draw.choice(["", "", "/more"]), headers

    def callers(self):
        return [*self.addresses, f"consumer:{self.tag}", f"custom_id:{self.tag}", f"path:/{self.tag}/a",
                *(f"service:{service['name']}" for service in self.services),
                *(f"credential:{key['id']}" for each in self.consumers for key in each["keyauth_credentials"])]


def seen(answer):
    headers = {name.lower(): answer.headers.get_all(name) for name in answer.headers
               if re.search("(?i)ratelimit|retry|starling|content-type", name)}
    return {"status": answer.status, "body": answer.status != 200 and re.sub(rb"[0-9a-f]{32}", b"", answer.body), **headers}


def waits_of_calendar(now):
    """Pairs of Kong's wait and the true one. Kong tells it as if each month had 30 days, and each year 365."""
    year, month = time.gmtime(now)[:2]
    for first, told_days, days in ((month, 30, calendar.monthrange(year, month)[1]), (1, 365, 365 + calendar.isleap(year))):
        begin = calendar.timegm((year, first, 1, 0, 0, 0))
        yield [str(max(1, begin + told_days * day_s - now))], [str(begin + days * day_s - now)]


class Drawn(GatewayCase):
    def load(self, number, story, name):
        answer = request(self.subnet.host(first_gateway_host + number), admin_port, "/config", "POST", story.declared(name),
                         {"Content-Type": "application/json"})
        self.assertEqual(answer.status, 201, answer)
        wait_until("Kong to use the configuration", lambda: self.ask(number, f"/{story.tag}/loaded", {})["status"] == 401)

    def ask(self, number, target, headers):
        with self.client(number) as client:
            return seen(client.get(target, **headers))

    def nodes_agree(self, story):
        def counts(node):
            return [sorted((each["rule"], each["used"]) for each in node.counters(**keys) if each["used"])
                    for keys in [{"header": story.tag}, {"header": f"{story.tag}&b"}, *({"caller": each} for each in story.callers())]]

        return counts(self.nodes[0]) == counts(self.nodes[1]) == counts(self.nodes[2])

    def tell(self, story):
        """Returns False if a second has ended between the two answers to a request: their counts may then differ."""
        for number in range(4):
            self.load(number, story, "starling" if number else "rate-limiting")
        tally = collections.Counter()
        for index in range(requests_count):
            if index % 4 == 0:  # the next Kong takes over
                wait_until("the nodes to agree", lambda: self.nodes_agree(story))
            wait_until("the middle of a second", lambda: 0.02 < time.time() % 1 < 0.85)
            now, asked = int(time.time()), story.request()
            expected, found = self.ask(0, *asked), self.ask(1 + index // 4 % 3, *asked)
            if int(time.time()) != now:
                return False
            for name in ("ratelimit-reset", "retry-after"):
                if (expected.get(name), found.get(name)) in waits_of_calendar(now):
                    expected[name] = found[name]
            self.assertEqual(found, expected, f"request {index}: {asked} with {story.plugins}")
            tally[found["status"]] += 1
        self.tally += tally
        return True

    def test_each_request_gets_the_same_status_headers_and_error(self):
        self.backend()
        self.nodes = self.cluster(3, config=self.rules("rules: []"), max_counters="100000", log_level="info")
        kongs = [RealKong(self, self.directory / f"kong-{number}", self.subnet.host(first_gateway_host + number),
                          f"{self.nodes[number - 1].address}:{HTTP_PORT}", {"consumers": [consumer("k", username="nobody")]})
                 for number in range(4)]
        self.maxDiff, self.tally, runs = None, collections.Counter(), itertools.count()
        url = f"http://{self.subnet.host(backend_host)}:{backend_port}"
        for seed in seeds:
            with self.subTest(seed=seed):
                self.assertTrue(any(self.tell(Story(seed, next(runs), url)) for _ in range(5)), "this machine is too busy")
        print(f"{len(seeds)} configurations, statuses: {dict(self.tally)}")
        self.assertGreater(min(self.tally[200], self.tally[429]), len(seeds))
        for kong in kongs:
            self.assertNotIn("[error]", kong.log())


if __name__ == "__main__":
    main()
