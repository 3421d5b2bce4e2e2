#!/usr/bin/env python3
"""The real envoyproxy/ratelimit with Redis, and a node under its name, get the same drawn files, edits and requests.

$STARLING_SEED is the first seed, $STARLING_ROUNDS the number of configurations."""

import http.client
import json
import os
import pathlib
import random
import shutil
import signal
import socket
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "integration"))

import as_ratelimit
from harness import HTTP_PORT, ClusterCase, main, patience, skip, wait_equal, wait_until
from reference_draw import Drawer

first_seed, seeds_count = int(os.environ.get("STARLING_SEED", "1")), int(os.environ.get("STARLING_ROUNDS", "100"))
domains_at_once, edits_count, requests_per_edit = 50, 3, 15
install = "go install github.com/envoyproxy/ratelimit/src/service_cmd@v1.4.1-0.20260122083618-3fb702589d36"

# A denied request is not counted here, so the reference's counters get their values back.
remember = "redis.call('DEL', 'was') for _, key in ipairs(redis.call('KEYS', ARGV[1])) do redis.call('HSET', 'was', key, redis.call('GET', key)) end"
restore = "for _, key in ipairs(redis.call('KEYS', ARGV[1])) do redis.call('SET', key, redis.call('HGET', 'was', key) or 0) end"


def lasting_units():
    """Those whose windows outlive the test. If two begin at the same second, the reference has one counter for both."""
    days, now = {"year": 365, "month": 30, "day": 1}, int(time.time())
    by_beginning = {now - now % (count * 86400): unit for unit, count in days.items() if -now % (count * 86400) > 1800}
    return list(by_beginning.values())


class Asker:
    def __init__(self, address):
        self._link = http.client.HTTPConnection(address, HTTP_PORT, timeout=20 * patience())
        self.close = self._link.close

    def ask(self, question):
        self._link.request("POST", "/json", json.dumps(question))
        answer = self._link.getresponse()
        body = answer.read()
        return json.loads(body) if answer.status in (200, 429) else {"overallCode": answer.status, "statuses": []}

    def version(self):
        try:
            statuses = self.ask({"domain": "version", "descriptors": [{"entries": [{"key": "k", "value": "v"}]}]})["statuses"]
        except OSError:
            return self._link.close()
        return statuses and statuses[0].get("currentLimit", {}).get("requestsPerUnit")


def essence(answer, question):
    """The answer without what protocol/gateways.md lists."""
    is_denied, is_alone = answer["overallCode"] != "OK", len(question["descriptors"]) == 1
    limits = [(each["currentLimit"].get("requestsPerUnit", 0), each["currentLimit"]["unit"]) if "currentLimit" in each else None
              for each in answer["statuses"]]
    left = [each.get("limitRemaining", 0) for each in answer["statuses"] if "currentLimit" in each]
    return {"verdict": answer["overallCode"], "codes": [each["code"] for each in answer["statuses"]] if is_alone or not is_denied else None,
            "limits": limits, "left": None if is_denied else left if is_alone else min(left, default=None)}


class Reference(ClusterCase):
    def setUp(self):
        super().setUp()
        self.version = 0
        self.publish({})
        self.place = {"RUNTIME_ROOT": str(self.directory / "current"), "RUNTIME_SUBDIRECTORY": "ratelimit"}
        host = self.subnet.host(100)
        self.spawn(["redis-server", "--bind", host, "--protected-mode", "no", "--save", "", "--dir", self.directory], {})
        link = self.enterContext(wait_until("Redis", lambda: connect(host)))
        self.redis_file = self.enterContext(link.makefile("rwb"))
        self.spawn(["service_cmd"], {**self.place, "USE_STATSD": "false", "DISABLE_STATS": "true", "LOG_LEVEL": "error", "HOST": host,
                                     "GRPC_HOST": host, "DEBUG_HOST": host, "REDIS_SOCKET_TYPE": "tcp", "REDIS_URL": host + ":6379"})
        self.reference = self.asker(host)

    def spawn(self, words, environment):
        with open(self.directory / f"{words[0]}.log", "w") as log:
            process = subprocess.Popen(words, env={"PATH": os.environ["PATH"], **environment}, stdout=log, stderr=log)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

    def asker(self, address):
        made = Asker(address)
        self.addCleanup(made.close)
        wait_equal(f"the rules at {address}", made.version, self.version)
        return made

    def ratelimit(self, number, program=None, **settings):
        return self.node(number, program=program or as_ratelimit.program(self.directory), environment=self.place, **settings)

    def redis(self, *words):
        self.redis_file.write(b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(each), each.encode()) for each in words))
        self.redis_file.flush()
        self.assertIn(self.redis_file.readline(), (b"+OK\r\n", b"$-1\r\n"))

    def publish(self, configurations, has_folders=True):
        self.version += 1
        marker = [{"key": "k", "rate_limit": {"unit": "second", "requests_per_unit": self.version}}]
        root = self.directory / f"files-{self.version}"
        for number, (domain, top) in enumerate({"version": marker, **configurations}.items()):
            path = root / "ratelimit/config" / (["%s.yaml", "team/%s.yaml", "%s.json"][number % 3 * has_folders] % domain)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(json.dumps({"domain": domain, "descriptors": top}, ensure_ascii=False), encoding="utf-8")
        (self.directory / "next").symlink_to(root)
        (self.directory / "next").replace(self.directory / "current")

    def reload(self, nodes, askers):
        for node in nodes:
            os.kill(node.pid(), signal.SIGHUP)
        for asker in (self.reference, *askers):
            wait_equal("the new files", asker.version, self.version)

    def expected(self, question):
        self.redis("EVAL", remember, "0", question["domain"] + "_*")
        answer = self.reference.ask(question)
        if answer["overallCode"] != "OK" and "hits_addend" not in question["descriptors"][0]:
            self.redis("EVAL", restore, "0", question["domain"] + "_*")
        return essence(answer, question)

    def test_answers_differ_only_as_the_manual_says(self):
        node = self.ratelimit(1).wait_ready()
        own, verdicts, seeds = self.asker(node.address), [], range(first_seed, first_seed + seeds_count)
        for at in range(0, len(seeds), domains_at_once):
            self.redis("FLUSHALL")
            drawers = {f"seed-{seed}": Drawer(random.Random(seed), lasting_units()) for seed in seeds[at:at + domains_at_once]}
            files, known = {domain: drawer.configuration() for domain, drawer in drawers.items()}, {domain: [] for domain in drawers}
            for edit in range(edits_count + 1):
                self.publish(files)
                self.reload([node], [own])
                for domain, drawer in drawers.items():
                    known[domain] += [drawer.descriptor(files[domain]) for _ in range(1 if edit else 5)]
                    for question in (drawer.request(domain, known[domain]) for _ in range(requests_per_edit)):
                        expected = self.expected(question)
                        verdicts.append(expected["verdict"])
                        story = f"after {edit} edits\n{question}\n{files[domain]}".replace("v" * 1100, "v...")
                        self.assertEqual(essence(own.ask(question), question), expected, story)
                    files[domain] = drawer.edited(files[domain])
        print(f"{len(seeds)} configurations, {len(verdicts)} requests, {verdicts.count('OVER_LIMIT')} denied")
        self.assertGreater(min(verdicts.count("OK"), verdicts.count("OVER_LIMIT")), len(verdicts) / 10)


def connect(host):
    try:
        return socket.create_connection((host, 6379), timeout=20 * patience())
    except OSError:
        return None


if __name__ == "__main__":
    if not shutil.which("service_cmd") or not shutil.which("redis-server"):
        skip(f"expected service_cmd and redis-server in PATH; apt-get install redis-server; {install}")
    main()
