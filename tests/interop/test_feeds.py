#!/usr/bin/env python3
"""The recipes of docs/blocks.md with real fail2ban and iprange. STARLING_FEEDS="20000 3000 24" is the full size."""

import json
import os
import pathlib
import shutil
import subprocess
import time

from gateways import GatewayCase, main, wait_equal, wait_until
from gateways.printed import printed
from harness.case import binary, free_of_settings

networks_count, plans_count, refreshes_count = map(int, os.environ.get("STARLING_FEEDS", "400 60 6").split())
rules = """rules:
  - {name: plan, match: {customer: "*"}, limits: [{requests: 5, per: year}]}
  - {name: site, match: {client_ip: "*"}, limits: [{requests: 9999, per: 1m}]}
"""


def networks(hour):
    """Each hour replaces a tenth. No two are adjacent, so iprange merges none."""
    first = hour * networks_count // 10
    return [f"10.{n >> 9}.{n >> 1 & 255}.{n % 2 * 128}/26" for n in range(first, first + networks_count)]


class Feeds(GatewayCase):
    def shell(self, command, text=None):
        given = {"cwd": self.directory, "env": self.environment, "input": text, "timeout": 600}
        done = subprocess.run(["bash", "-c", command], capture_output=True, text=True, check=False, **given)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def callers_of(self, node):
        found = {}
        for entry in json.loads(self.shell(f"starling override list -o json --server {node.address}"))["overrides"]:
            for layer in filter(None, (entry, entry.get("lasting"))):
                found.setdefault(layer["set_by"], set()).update(layer["match"].values())
        return found

    def load_plans(self, first):
        customers = {f"c{number}" for number in range(first, first + plans_count)}
        plan = {"kind": "limits", "rule": "plan", "limits": [{"requests": 500, "per": "year"}]}
        text = json.dumps([plan | {"match": {"customer": each}} for each in customers])
        self.shell("starling override load - --sync --as billing", text)
        return customers

    def refresh(self, hour):
        listed = networks(hour)
        self.rules("# a list\n172.16.0.0/12\n2001:db8::/32\n" + "\n".join(listed[::2]), "a.txt")
        self.rules("".join(f"{each} ; SBL1\r\n" for each in listed[1:]), "b.txt")
        self.shell(printed("blocks", "Public lists", "bash"))

    def start_fail2ban(self):
        (self.directory / "action.d").mkdir()
        self.rules(printed("blocks", "fail2ban", "ini"), "action.d/starling.conf")
        files = "".join(f"{key} = {self.directory}/{key}\n" for key in ("socket", "pidfile", "logtarget"))
        self.rules(f"[Definition]\nloglevel = INFO\ndbfile = None\n{files}", "fail2ban.conf")
        jail = "[web]\nenabled = true\naction = starling\nbantime = 10m\nmaxretry = 1\nbackend = polling\nusedns = no\n"
        jail += "ignoreself = false\nfilter =\nfailregex = failed <ADDR>\n"
        self.rules(f"{jail}logpath = {self.rules('', 'web.log')}\n", "jail.conf")
        self.shell('fail2ban-client -c "$PWD" start')
        self.addCleanup(self.shell, 'fail2ban-client -c "$PWD" stop')

    def test_feeds_restarts_and_an_old_disk_change_no_plan_and_no_block_of_an_operator(self):
        if not all(map(shutil.which, ("fail2ban-client", "iprange", "jq"))):
            self.skipTest("needs fail2ban, iprange and jq (scripts/interop --install --only feeds)")
        settings = {"config": self.rules(rules), "neighborhood_host": self.neighborhood(3)}
        settings["max_overrides"] = str(networks_count // 2)
        nodes = [self.node(number, state_dir=self.directory / f"state{number}", **settings) for number in (1, 2, 3)]
        self.wait_together(nodes)
        path = f"{pathlib.Path(binary()).parent}:{os.environ['PATH']}"
        self.environment = free_of_settings() | {"PATH": path, "STARLING_SERVER": nodes[0].address}
        self.rules("".join(f"file://{self.directory}/{name}.txt\n" for name in "ab"), "lists.txt")
        for typo in ("10.0.0.0/8, 172.16.0.0/12", "10.1/16", "10.1.0.0/33", "10.1.0.300", "010.1.0.0/16", "10.1.0.0/"):
            self.rules(typo, "own.txt")
            self.assertRaisesRegex(AssertionError, "expected one IPv4 network per line", self.refresh, 0)
        self.rules("# ours\r\n\r\n172.16.0.0/12 # the office\r\n", "own.txt")
        self.load_plans(0)
        by_hand = {"192.0.2.1": "", "192.0.2.2": "--expires 1d", networks(0)[0]: ""}
        for address, flags in by_hand.items():
            self.shell(f"starling block add client_ip={address} --as oncall {flags}")
        self.start_fail2ban()
        with open(self.directory / "web.log", "a", encoding="ascii") as log:
            log.writelines(f"{time.strftime('%F %T')} failed 192.0.2.{number}\n" for number in (1, 2, 3))
        wait_until("the ban", lambda: nodes[1].check(client_ip="192.0.2.3").status == 429, 60)

        for hour in range(refreshes_count):
            self.refresh(hour)
            customers = self.load_plans(hour)
            restarted = nodes[hour % 3]
            self.assertEqual(restarted.terminate(), 0)
            if hour == 0:
                self.shell("cp -r state1 old")
            if hour == refreshes_count - 1:
                self.shell(f"rm -r state{hour % 3 + 1} && mv old state{hour % 3 + 1}")
            restarted.start()
            wait_until("the restart", restarted.ready, 120)
        self.shell('fail2ban-client -c "$PWD" unban --all')
        wait_until("equal tables", lambda: len({node.status()["overrides"]["used"] for node in nodes}) == 1, 120)
        self.refresh(refreshes_count)
        right = {"billing": customers, "oncall": set(by_hand), "lists": set(networks(refreshes_count))}
        for node in nodes:
            wait_equal("the overrides", lambda node=node: self.callers_of(node), right, 120)


if __name__ == "__main__":
    main()
