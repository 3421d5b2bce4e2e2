#!/usr/bin/env python3
"""The recipes of docs/blocks.md, with real curl and fail2ban. STARLING_FEEDS="20000 3000 24" is the full size."""

import ast
import concurrent.futures
import contextlib
import http.server
import json
import os
import pathlib
import re
import shutil
import subprocess
import threading
import time

from gateways import GatewayCase, main, wait_equal, wait_until
from gateways.printed import printed
from gateways.process import tree
from harness.case import binary, free_of_settings

networks_count, plans_count, refreshes_count = map(int, os.environ.get("STARLING_FEEDS", "400 60 6").split())
rules = """rules:
  - {name: plan, match: {customer: "*"}, limits: [{requests: 5, per: year}]}
  - {name: site, match: {client_ip: "*"}, limits: [{requests: 9999, per: 1m}]}
"""


def networks(hour):
    """Each hour replaces a tenth. No two are adjacent, so none are merged."""
    first = hour * networks_count // 10
    return [f"10.{n >> 9}.{n >> 1 & 255}.{n % 2 * 128}/26" for n in range(first, first + networks_count)]


def fail2ban_steps():
    return (tree / "docs/blocks.md").read_text(encoding="utf-8").split("\n## fail2ban\n")[1].partition("\n## ")[0]


class ListServer(http.server.BaseHTTPRequestHandler):
    """Answers `/FAULT/NAME` with a list of the test, or fails in that way."""

    def do_GET(self):
        _, fault, name = self.path.split("/")
        whole = self.server.lists[name].encode()
        instead = {"html": b"<html><body>Try again later</body></html>\n", "empty": b"", "all": b"0.0.0.0/0\n"}
        body = instead.get(fault, whole)
        self.send_response(503 if fault == "error" else 200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        with contextlib.suppress(OSError):  # curl leaves early after an error
            self.wfile.write(body[: body.index(b"\n") + 1] if fault in ("cut", "hang") else body)
            if fault == "hang":
                self.rfile.read(1)  # until the client gives up

    def log_message(self, *_):
        pass


class FeedCase(GatewayCase):
    def setUp(self):
        super().setUp()
        if not all(map(shutil.which, ("fail2ban-client", "busybox", "jq"))):
            self.skipTest("needs fail2ban, busybox and jq (scripts/interop --install --only feeds)")

    def ask_only(self, node):
        path = f"{pathlib.Path(binary()).parent}:{os.environ['PATH']}"
        self.environment = free_of_settings() | {"PATH": path, "STARLING_SERVER": node.address, "no_proxy": "*"}

    def use_date_of_busybox(self):
        (self.directory / "bin").mkdir()
        (self.directory / "bin/date").symlink_to(shutil.which("busybox"))
        self.environment["PATH"] = f"{self.directory}/bin:{self.environment['PATH']}"

    def shell(self, command, text=None, code=0):
        given = {"cwd": self.directory, "env": self.environment, "input": text, "timeout": 600}
        done = subprocess.run(["bash", "-c", command], capture_output=True, text=True, check=False, **given)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout

    def callers_of(self, node):
        found = {}
        for entry in json.loads(self.shell(f"starling override list -o json --server {node.address}"))["overrides"]:
            for layer in filter(None, (entry, entry.get("lasting"))):
                found.setdefault(layer["set_by"], set()).update(layer["match"].values())
        return found

    def start_fail2ban(self, **jails):
        """Each jail reads a log of its name. The values are further lines."""
        (self.directory / "action.d").mkdir()
        self.rules(printed("blocks", "fail2ban", "ini"), "action.d/starling.conf")
        shutil.copytree("/etc/fail2ban/filter.d", self.directory / "filter.d")
        files = "".join(f"{key} = {self.directory}/{key}\n" for key in ("socket", "pidfile", "logtarget", "dbfile"))
        self.rules(f"[Definition]\nloglevel = INFO\nallowipv6 = yes\n{files}", "fail2ban.conf")
        text = "[DEFAULT]\nenabled = true\naction = starling\nmaxretry = 1\nfindtime = 1h\nbackend = polling\n"
        text += "usedns = no\nignoreself = false\n"
        for name, lines in jails.items():
            source = f"filter =\nfailregex = failed <ADDR>\nlogpath = {self.rules('', name + '.log')}"
            if name == "recidive":
                source = f"filter = recidive\nlogpath = {self.rules('', 'logtarget')}"
            text += f"[{name}]\n{source}\n{lines}\n"
        self.rules(text, "jail.conf")
        self.fail2ban("start")
        self.addCleanup(self.fail2ban, "stop")

    def fail2ban(self, words):
        return self.shell(f'fail2ban-client -c "$PWD" {words}')

    def offend(self, jail, *addresses, ago_s=0):
        when = time.strftime("%F %T", time.localtime(time.time() - ago_s))
        with open(self.directory / f"{jail}.log", "a", encoding="ascii") as log:
            log.writelines(f"{when} failed {each}\n" for each in addresses)


class Lists(FeedCase):
    def load_plans(self, first):
        customers = {f"c{number}" for number in range(first, first + plans_count)}
        plan = {"kind": "limits", "rule": "plan", "limits": [{"requests": 500, "per": "year"}]}
        text = json.dumps([plan | {"match": {"customer": each}} for each in customers])
        self.shell("starling override load - --sync --as billing", text)
        return customers

    def serve_lists(self):
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), ListServer)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        self.addCleanup(self.server.server_close)
        self.addCleanup(self.server.shutdown)

    def publish(self, hour):
        listed = networks(hour)
        self.server.lists = {
            "a.txt": "# a list\n172.16.0.0/12\n" + "\n".join(listed[::2]),
            "b.txt": "".join(f"{each} ; SBL1\r\n" for each in listed[1:]),
            "b.json": "".join(json.dumps({"cidr": each}) + "\n" for each in listed[1:]) + '{"type":"metadata"}\n',
        }

    def run_job(self, fault="good", code=0):
        """Each fault has a folder of its own, so that other runs can go on while one hangs."""
        (self.directory / fault).mkdir(exist_ok=True)
        site = f"http://127.0.0.1:{self.server.server_port}"
        self.rules(f"{site}/good/a.txt\n{site}/{fault}/b.json\n", f"{fault}/lists.txt")
        self.rules("# ours\r\n\r\n172.16.0.0/12 # the office\r\n", f"{fault}/own.txt")
        return self.shell(f"cd {fault}\n{printed('blocks', 'Public lists', 'bash')}", code=code)

    def test_feeds_restarts_and_an_old_disk_change_no_plan_and_no_block_of_an_operator(self):
        settings = {"config": self.rules(rules), "neighborhood_host": self.neighborhood(3)}
        settings["max_overrides"] = str(networks_count // 2)
        nodes = [self.node(number, state_dir=self.directory / f"state{number}", **settings) for number in (1, 2, 3)]
        self.wait_together(nodes)
        self.ask_only(nodes[0])
        self.serve_lists()
        self.publish(0)
        hanging = self.enterContext(concurrent.futures.ThreadPoolExecutor()).submit(self.run_job, "hang", 28)
        customers = self.load_plans(0)
        by_hand = {"192.0.2.1": "", "192.0.2.2": "--expires 1d", networks(0)[0]: ""}
        for address, flags in by_hand.items():
            self.shell(f"starling block add client_ip={address} --as oncall {flags}")
        self.start_fail2ban(web="bantime = 1d")
        self.offend("web", "192.0.2.1", "192.0.2.2", "192.0.2.3")
        wait_until("the ban", lambda: nodes[1].check(client_ip="192.0.2.3").status == 429, 60)

        def expect(hour, asked, bans=("192.0.2.1", "192.0.2.3")):
            def found(node):
                callers = self.callers_of(node)
                return {"fail2ban" if "fail2ban" in author else author: each for author, each in callers.items()}

            right = {"billing": customers, "oncall": set(by_hand), "lists": set(networks(hour))}
            right |= {"fail2ban": set(bans)} if bans else {}
            for node in asked:
                wait_equal("the overrides", lambda node=node: found(node), right, 120)

        faults = [("html", 1), ("cut", 18), ("empty", 1), ("all", 1), ("error", 22)]
        for hour in range(refreshes_count):
            self.run_job()
            customers = self.load_plans(hour)
            expect(hour, [nodes[hour % 3]])
            self.publish(hour + 1)
            self.run_job(*faults[hour % len(faults)])
            expect(hour, nodes[:1])

            restarted = nodes[hour % 3]
            self.assertEqual(restarted.terminate(), 0)
            if hour == 0:
                self.shell("cp -r state1 old")
            if hour == refreshes_count - 1:
                self.shell(f"rm -r state{hour % 3 + 1} && mv old state{hour % 3 + 1}")
            restarted.start()
            wait_until("the restart", restarted.ready, 120)
        self.fail2ban("unban --all")
        wait_until("equal tables", lambda: len({node.status()["overrides"]["used"] for node in nodes}) == 1, 120)
        self.run_job()
        hanging.result()
        expect(refreshes_count, nodes, bans=())

    def test_the_job_loads_all_urls_or_none(self):
        (node,) = self.cluster(1, config=self.rules(rules))
        self.ask_only(node)
        self.serve_lists()
        self.server.lists = {"ips.txt": "192.0.2.1\n", "ips.txt?v=6": "2001:db8::1\n"}
        self.rules("", "own.txt")
        url = f"http://127.0.0.1:{self.server.server_port}/good/ips.txt"
        for text, code in (
            (f"# our lists\r\n{url} # IPv4\r\n\r\n{url}?v=6", 0),
            (f"{url}\n{url}?by=bob's\n", 1),
            ("", 1),
        ):
            self.rules(text, "lists.txt")
            self.shell(printed("blocks", "Public lists", "bash"), code=code)
            self.assertEqual(self.callers_of(node), {"lists": {"192.0.2.1", "2001:db8::1"}})

    def test_the_job_gives_the_same_date_with_busybox(self):
        (node,) = self.cluster(1, config=self.rules(rules))
        self.ask_only(node)
        self.serve_lists()
        self.publish(0)
        self.use_date_of_busybox()
        self.run_job()
        answer = node.check(client_ip=networks(0)[0].partition("/")[0])
        self.assertEqual(answer.status, 429)
        self.assertTrue(23 * 3600 < int(answer.headers["Retry-After"]) <= 2 * 86400, answer.headers)


class Fail2ban(FeedCase):
    def setUp(self):
        super().setUp()
        (self.asked,) = self.cluster(1, config=self.rules(rules))
        self.ask_only(self.asked)

    def log(self):
        return (self.directory / "logtarget").read_text(encoding="utf-8")

    def logged(self, words, count=1):
        wait_until(f"{count} times {words}", lambda: self.log().count(words) >= count, 60)

    def denied_s(self, address):
        answer = self.asked.check(client_ip=address)
        return int(answer.headers["Retry-After"] or 10**9) if answer.status == 429 else 0

    def wait_denied(self, address, least_s):
        wait_until(f"a block of {address}", lambda: self.denied_s(address) >= least_s, 60)

    def settle(self, jail, address):
        """A jail runs its actions in order, so all earlier ones have run when it has banned another address."""
        self.offend(jail, address)
        self.wait_denied(address, 1)

    def test_the_longest_ban_holds_with_several_jails_recidive_and_increments(self):
        growing = "bantime = 8\nbantime.increment = true\nbantime.multipliers = 1 900"
        only_web = "bantime = 1w\nignoreregex = \\[(short|long|growing)\\]"
        self.start_fail2ban(
            web="bantime = 8", short="bantime = 8", long="bantime = -1", growing=growing, recidive=only_web
        )
        # Sometimes fail2ban knows the increment before it runs the ban, so one address would prove little.
        repeaters = [f"198.51.100.{number}" for number in range(8)]
        self.offend("long", "2001:db8::1")
        self.wait_denied("2001:db8::1", 10**8)
        self.offend("short", "2001:db8::1", "192.0.2.2")
        self.offend("web", "192.0.2.3")
        self.offend("growing", *repeaters)
        self.wait_denied("192.0.2.2", 1)
        self.offend("long", "192.0.2.2")
        for words in ("[short] Unban 2001:db8::1", "[short] Unban 192.0.2.2", "[web] Unban", "[growing] Unban"):
            self.logged(words)
        wait_until("the end of the first bans", lambda: not any(map(self.denied_s, repeaters)), 30)

        self.offend("growing", *repeaters)
        self.settle("short", "192.0.2.8")
        self.settle("web", "192.0.2.9")
        longest = {"2001:db8::1": 10**8, "192.0.2.2": 10**8, "192.0.2.3": 600_000} | dict.fromkeys(repeaters, 3600)
        for address, least_s in longest.items():
            self.wait_denied(address, least_s)
        self.assertNotIn("ERROR", self.log())

    def test_debians_jails_keep_their_actions(self):
        shutil.copytree("/etc/fail2ban", self.directory, dirs_exist_ok=True)
        logs = f"backend = polling\nlogpath = {self.rules('', 'some.log')}"

        def actions():
            """By jail, as the client would tell them to the server."""
            found = {}
            for command in map(ast.literal_eval, self.fail2ban("-d").splitlines()):
                if command[2:3] == ["addaction"]:
                    found.setdefault(command[1], []).append(command[3])
            return found

        steps = fail2ban_steps()
        self.assertNotIn("`action =", steps)
        action, jail = re.findall(r"(?s)```ini\n(.*?)```", steps)
        self.rules(action, "action.d/starling.conf")
        with_mail = "action = %(action_mwl)s"
        for for_all, for_web in (("", ""), (with_mail, ""), ("", with_mail)):
            enabled = f"[sshd]\n{logs}\n[postfix]\nenabled = true\n{logs}\n[nginx-http-auth]\nenabled = true\n{logs}"
            self.rules(f"[DEFAULT]\n{for_all}\n{enabled}\n{for_web}\n", "jail.local")
            self.rules("", "jail.d/starling.local")
            before = actions()
            self.assertRegex(before["sshd"][0], "tables")
            self.rules(jail, "jail.d/starling.local")
            self.assertEqual(actions(), before | {"nginx-http-auth": [*before["nginx-http-auth"], "starling"]})

    def test_the_steps_add_the_action_to_jails_that_have_their_own_and_a_mistake_stops_no_jail(self):
        # The logs stay empty, so fail2ban runs no command of the firewall.
        shutil.copytree("/etc/fail2ban", self.directory, dirs_exist_ok=True)
        files = "".join(f"{key} = {self.directory}/{key}\n" for key in ("socket", "pidfile", "logtarget", "dbfile"))
        self.rules(f"[Definition]\n{files}", "fail2ban.local")
        log = f"enabled = true\nbackend = polling\nlogpath = {self.rules('', 'some.log')}\n"
        own_actions = {
            "jail.local": f"[sshd]\n{log}[nginx-http-auth]\n{log}[nginx-botsearch]\n{log}action = %(known/action)s\n",
            "jail.d/wordpress.local": f"[wordpress]\n{log}filter = nginx-botsearch\naction = iptables-allports\n",
        }
        for name, text in own_actions.items():
            self.rules(text, name)
        self.fail2ban("start")
        self.addCleanup(self.fail2ban, "stop")

        steps = fail2ban_steps()
        action, other_jail = re.findall(r"(?s)```ini\n(.*?)```", steps)
        restart, show = re.findall(r"(?s)```bash\n(.*?)```", steps)
        here = 'sudo() { "$@"; }; fail2ban-client() { command fail2ban-client -c "$PWD" "$@"; }\n'
        here += "systemctl() { fail2ban-client stop; fail2ban-client start; }\n"

        def actions():
            return dict(re.findall(r"The jail (\S+) has the following actions:\n(.*)", self.shell(here + show)))

        before = actions()
        self.assertEqual(set(before), {"sshd", "nginx-http-auth", "nginx-botsearch", "wordpress"})
        self.rules(action, "action.d/starling.conf")

        # fail2ban remembers only one earlier value, so a second `known/action` is an error.
        self.rules(other_jail.replace("nginx-http-auth", "nginx-botsearch"), "jail.d/starling.local")
        self.shell(here + restart, code=255)
        self.assertEqual(actions(), before)

        line = re.search(r"has an `action`, add the\sindented line `(\w+)` there", steps)[1]
        for name, text in own_actions.items():
            self.rules(f"{text}  {line}\n", name)
        self.rules(other_jail, "jail.d/starling.local")
        self.shell(here + restart)
        changed = {jail: f"{each}, starling" for jail, each in before.items() if jail != "sshd"}
        self.assertEqual(actions(), before | changed)

        # The page shows a stock installation of Debian 12, whose firewall is another than that of later versions.
        shown = re.search(r"(?s)```text\n(.*?)```", steps)[1].replace("iptables-multiport", before["sshd"])
        self.assertLessEqual(set(shown.splitlines()), set(self.shell(here + show).splitlines()))

    def test_bans_return_with_their_ends_with_the_date_of_busybox_too(self):
        self.use_date_of_busybox()
        self.test_bans_return_after_a_restart_and_a_reboot()

    def test_bans_return_after_a_restart_and_a_reboot(self):
        self.start_fail2ban(day="bantime = 1d\nfindtime = 2d", hour="bantime = 1h")
        # The longer ban is older, and ends first.
        self.offend("day", "192.0.2.1", "192.0.2.2", ago_s=86400 - 1200)
        self.offend("hour", "192.0.2.1")
        for number, is_reboot in enumerate((False, True)):
            self.wait_denied("192.0.2.1", 3000)
            self.wait_denied("192.0.2.2", 600)
            self.fail2ban("stop")
            if is_reboot:  # in the order that the drop-in gives
                self.assertEqual(self.asked.terminate(), 0)
                self.asked.start()
                self.asked.wait_ready()
            self.fail2ban("start")
            self.logged("Restore Ban 192.0.2.1", 2 * number + 2)
            self.settle("day", f"198.51.100.{number}")
            self.wait_denied("192.0.2.1", 3000)
            self.wait_denied("192.0.2.2", 600)
            self.assertLess(self.denied_s("192.0.2.2"), 1300)

        self.fail2ban("set day unbanip 192.0.2.1 192.0.2.2")
        self.assertEqual([self.denied_s(f"192.0.2.{number}") > 0 for number in (1, 2)], [True, False])
        self.assertNotIn("ERROR", self.log())

    def test_blocks_of_others_stay_and_only_a_missing_node_is_an_error(self):
        for number, flags in enumerate(("", "--expires 10m", "--expires 1d")):
            self.shell(f"starling block add client_ip=192.0.2.{number} --as oncall {flags}")
        self.shell("starling block load - --as lists --expires 10m", "192.0.2.3")
        before = self.callers_of(self.asked)
        self.start_fail2ban(web="bantime = 1h")
        self.offend("web", *(f"192.0.2.{number}" for number in range(4)))
        self.settle("web", "192.0.2.9")
        self.assertEqual({author: self.callers_of(self.asked).get(author) for author in before}, before)
        self.fail2ban("unban --all")
        self.assertEqual(self.callers_of(self.asked), before)
        self.assertNotIn("ERROR", self.log())

        self.asked.kill()
        self.offend("web", "192.0.2.10")
        self.logged("Failed to execute ban")


if __name__ == "__main__":
    main()
