#!/usr/bin/env python3
"""docs/plans.md through nginx and three nodes. Only addresses, paths and dates differ from the page."""

import datetime
import json
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import tempfile

from gateways import main, wait_equal, wait_until
from gateways.printed import printed
from harness import patience
from harness.case import binary, free_of_settings
from test_nginx_module import ModuleCase

customers_count = int(os.environ.get("STARLING_CUSTOMERS", "3100"))
postgres_host = 60
postgres = max(pathlib.Path("/usr/lib/postgresql").glob("*/bin/postgres"), default=None)
free_plan = "Start with the free plan"


def without_dates(text):
    return re.sub(r"\d{4}-\d\d-(?=\d\dT)", "", text)


class Plans(ModuleCase):
    maps = "map $http_x_api_key $customer { default $http_x_api_key; }"
    lines = printed("plans", free_plan, "nginx")
    timeout = "20s"

    def setUp(self):
        super().setUp()
        self.followed = set()
        self.token_file = self.rules("t" * 32 + "\n", "admin-token")
        os.chmod(self.token_file, 0o600)
        now = datetime.datetime.now(datetime.UTC)
        if (now + datetime.timedelta(minutes=5)).day != now.day:
            self.skipTest("some customers' months end at midnight in UTC")

    def start_node(self, number, state=None):
        state_dir = self.directory / (state or f"state{number}")
        return self.node(
            number,
            config=self.config,
            state_dir=state_dir,
            state_interval="1s",
            log_level="info",
            admin_token_file=self.token_file,
            admin_token_required="on",  # so the webhook needs it, as that of another user does
            neighborhood_host=self.neighborhood(3),
        )

    def start(self, heading=free_plan):
        self.config = self.rules(printed("plans", heading, "yaml"))
        self.assertEqual(self.starling("config", "validate", "--strict", self.config).returncode, 0)
        self.nodes = [self.start_node(number) for number in (1, 2, 3)]
        self.wait_together(self.nodes)

    def shell(self, command, node):
        command = command.replace("127.0.0.1", node.address).replace("/var/lib/starling", "state2")
        command = command.replace("/etc/starling/admin-token", self.token_file).replace("sudo ", "")
        path = f"{pathlib.Path(binary()).parent}:{os.environ['PATH']}"
        environment = free_of_settings() | {"PATH": path, "STARLING_SERVER": node.address, "no_proxy": "*"}
        environment |= {"PGHOST": self.subnet.host(postgres_host), "PGUSER": "postgres", "PSQLRC": "/dev/null"}
        environment["STARLING_ADMIN_TOKEN_FILE"] = self.token_file
        done = subprocess.run(
            ["sh", "-c", command],
            cwd=self.directory,
            env=environment,
            capture_output=True,
            text=True,
            timeout=200 * patience(),
            check=False,
        )
        return done.returncode, done.stdout + done.stderr

    def follow(self, heading, node):
        self.followed.add(heading)
        command, output = re.fullmatch(r"\$ (.*\n(?:> .*\n)*)((?s:.*))", printed("plans", heading, "console")).groups()
        code, found = self.shell(command.replace("\n> ", "\n"), node)
        self.assertEqual((code, without_dates(found)), (0, without_dates(output.replace("n1", node.name))))

    def wait_quota(self, limit, used, query="customer=c1"):
        def quota(node):
            return [(each["limit"], each["used"]) for each in node.get(f"/v1/counters?{query}").json()["limits"]]

        wait_equal("the quota", lambda: [quota(node) for node in self.nodes], [[(limit, used)]] * len(self.nodes))

    def requests(self, number, count, status=200):
        with self.client(number) as client:
            return {client.get("/", "c1", X_Want_Status=str(status)).status for _ in range(count)}

    def near_limit(self, node):
        code, text = self.shell("starling usage --rule plan --above 80% -o json 2>warnings", node)
        return code or sorted((row["principal"], row["limit"], row["remaining"]) for row in json.loads(text)["rows"])

    def start_database(self):
        folder, user = self.enterContext(tempfile.TemporaryDirectory()), "nobody" if os.geteuid() == 0 else None
        if user:  # it refuses to run as root
            shutil.chown(folder, user)
        how = {"user": user, "cwd": folder, "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        subprocess.run([postgres.with_name("initdb"), "-N", "--no-locale", "-U", "postgres", "data"], check=True, **how)
        (pathlib.Path(folder) / "data/pg_hba.conf").write_text("host all all 127.0.0.0/8 trust\n")
        command = [postgres, "-D", "data", "-F", "-k", "", "-h", self.subnet.host(postgres_host)]
        self.addCleanup(self.enterContext(subprocess.Popen(command, **how)).send_signal, signal.SIGINT)
        self.rules(printed("plans", "Describe the plans in SQL", "sql"), "plans.sql")
        wait_equal("the view", lambda: self.shell("psql -qf plans.sql", self.nodes[0]), (0, ""))

    def test_the_guide_runs_as_printed(self):
        if not postgres:
            self.skipTest("no PostgreSQL; scripts/interop --install brings it")
        self.start()
        self.start_database()
        for number, node in enumerate(self.nodes, 1):
            self.gateway(node, number)
        first, second, third = self.nodes
        self.rules(
            printed("plans", "Set a plan from a webhook", "sh").replace("127.0.0.1", first.address), "send-plan.sh"
        )
        self.assertEqual(self.shell(printed("plans", "Set a plan from a webhook", "bash"), first), (0, ""))
        self.assertEqual((self.directory / "token.header").stat().st_mode & 0o777, 0o600)
        self.follow("Set a plan from a webhook", first)
        self.wait_quota(300, 0)
        self.assertEqual((self.requests(1, 300), self.requests(1, 1)), ({200}, {429}))
        self.follow("Buy a plan", first)
        self.wait_quota(500, 300)
        self.assertEqual(self.requests(2, 20, 500), {500})
        self.wait_quota(500, 300)
        self.assertEqual((self.requests(3, 200), self.requests(3, 1)), ({200}, {429}))
        self.follow("Repair missed webhooks", third)
        self.wait_quota(1000, 500)
        self.follow("Block a customer", second)
        self.assertEqual(self.requests(2, 5), {429})
        self.assertEqual(self.shell("starling block remove customer=c1", second)[0], 0)
        self.assertEqual(self.requests(2, 350), {200})
        self.wait_quota(1000, 850)
        for node in self.nodes:
            wait_equal("the list", lambda node=node: self.near_limit(node), [("customer=c1", 1000, 150)])
            for heading in ("Show the remaining quota", "Send a notice at 80 %", "Export the bill"):
                self.follow(heading, node)

        def saved_at_ms():
            status = second.status()
            ago_ms = status["saved"]["last_ms_ago"]
            return 0 if ago_ms is None else status["node"]["uptime_ms"] - ago_ms

        known_at_ms = second.status()["node"]["uptime_ms"]
        wait_until("the next save", lambda: saved_at_ms() > known_at_ms)
        self.follow("Back up", second)
        for node in self.nodes:
            node.kill()
        self.nodes = [self.start_node(1, "backup"), self.start_node(2, "empty2"), self.start_node(3, "empty3")]
        self.wait_together(self.nodes)
        wait_equal("the restored list", lambda: self.near_limit(self.nodes[2]), [("customer=c1", 1000, 150)])
        self.follow("Cancel", self.nodes[0])
        self.wait_quota(100, 850)
        page = pathlib.Path(__file__).resolve().parents[2] / "docs/plans.md"
        self.assertEqual(len(self.followed), page.read_text(encoding="utf-8").count("```console"))

    def test_a_plan_by_key_keeps_the_count_and_is_listed_as_unknown(self):
        self.start("If the gateway knows the plan")
        self.assertEqual(self.nodes[0].check(customer="c1", hits=100).status, 200)
        self.assertEqual(self.nodes[1].check(customer="c1", plan="pro").status, 200)
        self.wait_quota(1000, 101, "customer=c1&plan=pro")
        wait_equal("the list", lambda: self.near_limit(self.nodes[2]), [("customer=c1", None, None)])

    def test_all_nodes_list_exactly_those_at_80_percent_also_after_a_rolling_restart(self):
        self.start()
        draw = random.Random(customers_count)
        limits = [draw.choice((100, 1000, 5000, draw.randrange(200, 99_999))) for _ in range(customers_count)]
        plans = [
            {
                "kind": "limits",
                "rule": "plan",
                "match": {"customer": number},
                "limits": [{"requests": limit, "per": "month", "starts_on": 1 + number % 31}],
            }
            for number, limit in enumerate(limits)
        ]
        self.rules(json.dumps(plans), "plans.json")
        self.assertEqual(self.shell("starling override load plans.json", self.nodes[0])[0], 0)
        for node in self.nodes:
            wait_equal("the plans", lambda node=node: node.status()["overrides"]["used"], customers_count)
        sessions = [self.enterContext(node.session()) for node in self.nodes]
        expected = []
        for number, limit in enumerate(limits):
            used = draw.choice((draw.randint(1, limit), limit * 4 // 5, limit * 4 // 5 - 1))
            self.assertEqual(draw.choice(sessions).check(customer=number, hits=used).status, 200)
            if 5 * used >= 4 * limit:
                expected.append((f"customer={number}", limit, limit - used))
        expected.sort()
        for node in self.nodes:
            wait_until("the exact list", lambda node=node: self.near_limit(node) == expected)
        for index, node in enumerate(self.nodes):
            node.terminate()
            self.nodes[index] = self.start_node(index + 1, "empty" if index == 1 else None)
            self.wait_together(self.nodes)
        for node in self.nodes:
            wait_until("the exact list again", lambda node=node: self.near_limit(node) == expected)


if __name__ == "__main__":
    main()
