#!/usr/bin/env python3
"""docs/crawlers.md as printed, on top of the website's rules: three nodes behind two real gateways.

The test takes the place of the load balancer, so that X-Forwarded-For can name clients in any network.
"""

import collections
import concurrent.futures
import functools
import http.server
import itertools
import json
import re
import threading
import time

from gateways import (
    GatewayCase,
    gateways,
    main,
    need,
    nginx_module,
    skip,
    wait_equal,
    wait_until,
)
from gateways.case import gateway_port
from gateways.client import Client
from gateways.printed import printed
from gateways.process import tree
from harness.transcript import Transcript
from website.proxies import BALANCER, Proxies, balancer_host, trusted_hops

page = (tree / "docs/crawlers.md").read_text(encoding="utf-8")
amounts = {
    rule: int(amount.replace(",", ""))
    for rule, amount in re.findall(r"(?m)^\| `([\w-]+)` \| ([\d,]+) requests a minute", page)
}
job = printed("crawlers", "3. Exempt search engines", "bash")

browser = "Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0"
googlebot = "Mozilla/5.0 (compatible; Googlebot/2.1; +http://www.google.com/bot.html)"
gptbot = "Mozilla/5.0 AppleWebKit/537.36 (KHTML, like Gecko); compatible; GPTBot/1.2"
challenge = "/.well-known/acme-challenge/token"
# The crawler's 2,000 addresses. Each network also has an address of a search engine.
crawled_from = {
    "203.0.113.250": [f"203.0.113.{host}" for host in range(240)],
    "2001:db8:7:ffff::1": [f"2001:db8:7:{subnet:x}::1" for subnet in range(1760)],
}
published = {
    "/google": {"creationTime": "2026-01-29T15:46:27", "prefixes": [{"ipv6Prefix": "2001:db8:7:ffff::/64"}]},
    "/bing": {"prefixes": [{"ipv4Prefix": "203.0.113.248/29\u200b"}]},  # Bing's list has had this character
}


def code_in_row(gateway):
    return re.search(rf"(?m)^\| {gateway} \|.*?`(.*?)`", page)[1]


class Publisher(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        status, body = self.server.answers[self.path]
        self.send_response(status)
        self.end_headers()
        self.wfile.write(body.encode())

    def log_message(self, *_):
        pass


class Case(GatewayCase):
    gateway_names = ()

    def install(self):
        """The website's page, and steps 1 and 2."""
        text = (gateways / "website-rules.yaml").read_text(encoding="utf-8")
        text = re.sub(r"(?m)^learning: true", "", text).replace("trusted-hops: 1", trusted_hops(BALANCER))
        text += printed("crawlers", "1. Add the rules", "yaml")
        if {"caddy", "traefik"} & set(self.gateway_names):
            text = re.sub(r"attributes: \S+", code_in_row("Caddy"), text)
        self.text = text
        config = self.rules(text)
        self.assertEqual(self.starling("config", "validate", "--strict", config).stderr, "")
        self.nodes = self.cluster(3, config=config, max_counters="50000", spoe_port="8082", log_level="info")

        self.backend()
        unchecked = printed("crawlers", "5. Enforce", "nginx")
        edits = {
            "site.conf": {
                "path=$starling_path": f"path=$starling_path {code_in_row('nginx')}",
                "location / {": f"location = {challenge}-unchecked {{ {unchecked} proxy_pass http://backend; }}\n"
                "location / {",
            },
            "starling-spoe.conf": {"method=method,upper": f"{code_in_row('HAProxy')} method=method,upper"},
        }
        proxies = Proxies(self, BALANCER, edits)
        self.sites = [proxies.start(name, node) for name, node in zip(self.gateway_names, self.nodes, strict=False)]
        self.connections = [None] * len(self.sites)
        self.turns = itertools.cycle(range(len(self.sites)))
        self.addCleanup(self.disconnect)

    def disconnect(self):
        for each in filter(None, self.connections):
            each.close()
        self.connections = [None] * len(self.sites)

    def connect(self, turn):
        return Client(self.sites[turn % len(self.sites)].direct, gateway_port, self.subnet.host(balancer_host))

    def crawl(self, addresses, path="/", agent=browser):
        """One request from each. On a busy machine, only parallel requests reach a limit within its minute."""
        lanes_count = 32

        def send(lane):
            with self.connect(lane) as client:
                own = addresses[lane::lanes_count]
                return [client.get(path, X_Forwarded_For=each, User_Agent=agent).status for each in own]

        with concurrent.futures.ThreadPoolExecutor(lanes_count) as pool:
            return collections.Counter(itertools.chain.from_iterable(pool.map(send, range(lanes_count))))

    def status(self, address, path="/", agent=browser, method="GET"):
        """Through the gateways in turn."""
        turn = next(self.turns)
        if self.connections[turn] is None:
            self.connections[turn] = self.connect(turn)
        answer = self.connections[turn].request(method, path, X_Forwarded_For=address, User_Agent=agent)
        if answer.headers.get("Connection") == "close":
            self.connections[turn].close()
            self.connections[turn] = None
        return answer.status

    def publish(self):
        server = http.server.ThreadingHTTPServer((self.subnet.host(30), 0), Publisher)
        server.answers = {path: (200, json.dumps(body, ensure_ascii=False)) for path, body in published.items()}
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        paths = iter(published)
        local = re.sub(r"https://[\w./-]+", lambda _: "http://{}:{}{}".format(*server.server_address, next(paths)), job)
        self.rules(local, "job.sh")
        return server.answers

    def wait_overrides(self, count):
        for node in self.nodes:
            wait_equal("the exemptions", lambda node=node: len(node.get("/v1/overrides").json()["overrides"]), count)

    def enforce(self):
        digest = self.nodes[0].status()["rules_digest"]
        self.rules(self.text.replace("learning: true", ""))
        for node in self.nodes:
            wait_until("the edited rules", lambda node=node: node.status()["rules_digest"] != digest)

    def wait_for_next_minute(self):
        self.disconnect()  # A gateway may close an idle connection during the wait.
        minute = time.time() // 60
        wait_until("the next minute", lambda: time.time() // 60 > minute, 90)

    def within_one_minute(self, check):
        """Repeats the check, from the start of a minute, if a minute has ended during it."""
        for _ in range(3):
            minute = time.time() // 60
            try:
                return check()
            except AssertionError:
                if time.time() // 60 == minute:
                    raise
            self.wait_for_next_minute()
        return check()

    def assert_held(self, rule, addresses, path="/", agent=browser):
        """Meanwhile and afterwards, search engines pass, and so do visitors and certificate challenges."""
        amount, spared, senders = amounts[rule], set(), itertools.cycle(addresses)
        found = self.crawl(list(itertools.islice(senders, amount - 60)), path, agent)
        for number, address in enumerate(itertools.islice(senders, 150)):
            found[self.status(address, path, agent)] += 1
            if number % 50 == 49:
                spared |= {self.status(each, path, agent) for each in crawled_from}
                spared |= {self.status("198.18.0.1"), self.status("2001:db8:8::1")}
                spared |= {self.status(address, each, agent) for each in (challenge, "/robots.txt")}
        self.assertEqual((set(found), spared), ({200, 429}, {200}))
        # The rules are not strict, so a node can pass a few requests before it hears of the others' last.
        self.assertTrue(amount <= found[200] <= amount + 20, f"{rule}: {found}")
        self.assertEqual(self.status(addresses[0], path, f"{googlebot} {agent}"), 429)
        print(f"{self.id()}: {rule} passed {found[200]} of {found.total()}")

    def assert_agents_and_paths_are_held(self):
        scattered = [f"10.{number >> 8}.{number & 255}.1" for number in range(2000)]
        self.within_one_minute(functools.partial(self.assert_held, "named-crawlers", scattered, agent=gptbot))
        self.within_one_minute(functools.partial(self.assert_held, "costly-paths", scattered, "/Search?q=a"))

    def assert_no_agent_lifts_a_limit(self):
        self.assertEqual(
            self.starling("block", "add", "client_ip=198.18.9.9", "--server", self.nodes[0].address).returncode, 0
        )
        self.wait_overrides(9)
        for agent in ("", "a" * 7000, "\xff" * 7000, "%" * 7000, "a&client_ip=192.0.2.1&hits=0"):
            for _ in self.sites:
                self.assertIn(self.status("198.18.9.9", agent=agent), (400, 429, 431), agent[:40])


class NginxAndTraefik(Case):
    gateway_names = ("nginx", "traefik")

    def show_top(self, guide):
        wait_until("a minute with time left", lambda: time.time() % 60 < 30, 60)
        for addresses, count in zip([*crawled_from.values(), ["198.51.100.7"]], (400, 250, 12), strict=True):
            self.assertEqual(self.crawl(list(itertools.islice(itertools.cycle(addresses), count))), {200: count})
        guide.run("top", wait=True, varies=[r"makes .*"])

    def test_the_page(self):
        self.install()
        answers = self.publish()
        with Transcript(self, "docs/crawlers.md", stand_ins={"sudo": "env"}, environment={"no_proxy": "*"}) as guide:
            code, said = guide.shell("bash job.sh")
            self.assertEqual(code, 0, said)
            self.wait_overrides(8)
            for path, (status, body) in itertools.product(
                published,
                [
                    (500, "{}"),
                    (200, ""),
                    (200, "<html>"),
                    (200, '{"Action needed": "move"}'),
                    (200, '{"prefixes": []}'),
                    (200, '{"prefixes": [{"ipv4Prefix": "0.0.0.0/0"}]}'),
                    (200, '{"prefixes": [{"ipv6Prefix": "::ffff:0:0/96"}]}'),
                    (200, '{"prefixes": [{"ipv4Prefix": "nonsense"}]}'),
                ],
            ):
                good, answers[path] = answers[path], (status, body)
                self.assertNotEqual(guide.shell("bash job.sh")[0], 0, body)
                answers[path] = good
            self.assertIn("0 added, 0 changed, 0 deleted, 8 unchanged", guide.shell("bash job.sh")[1])

            self.show_top(guide)
            learning = {self.status("198.18.0.1", agent=gptbot) for _ in range(amounts["named-crawlers"] + 10)}
            self.assertEqual(learning, {200})
            self.enforce()
            self.wait_for_next_minute()

            for addresses in crawled_from.values():
                self.within_one_minute(functools.partial(self.assert_held, "per-network", addresses))
            self.assert_agents_and_paths_are_held()
            self.assert_no_agent_lifts_a_limit()

            guide.run("block add")
            self.wait_overrides(10)
            self.turns = itertools.repeat(self.gateway_names.index("nginx"))
            paths = ("/", challenge, f"{challenge}-unchecked")
            self.assertEqual([self.status("203.0.113.250", path) for path in paths], [429, 429, 200])

    def test_verify_and_doctor_pass_beside_busy_neighbours(self):
        self.install()
        self.enforce()
        is_done = threading.Event()

        def visit():
            while not is_done.wait(0.05):
                self.status("127.0.0.2")

        neighbour = threading.Thread(target=visit)
        neighbour.start()
        self.addCleanup(neighbour.join)
        self.addCleanup(is_done.set)
        server = ("--server", self.nodes[0].address)
        url = f"http://{self.sites[0].public}:{gateway_port}/"
        done = self.starling("verify", url, "client_ip=127.0.0.1", *server)  # commands connect from there
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertIn("enforces the limit of rule per-address", done.stdout)
        done = self.starling("doctor", *server)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_doctor_passes_while_a_named_crawler_is_denied(self):
        self.install()
        visitors = [f"198.18.{number}.9" for number in range(100)]
        crawler = [f"203.0.113.{number % 20}" for number in range(200)]

        def traffic():
            self.assertEqual(self.crawl(visitors * 3), {200: 300})
            return self.crawl(crawler, agent=gptbot)

        def doctor():
            return self.starling("doctor", "--server", self.nodes[0].address)

        self.assertEqual(traffic(), {200: 200})
        self.enforce()
        verdict = '"named-crawlers" has denied'
        wait_until("doctor to see the denials", lambda: 429 in traffic() and verdict in doctor().stdout, 60)
        done = doctor()
        self.assertEqual(done.returncode, 0, done.stdout)

        self.starling("block", "add", "client_ip=203.0.113.0/24", "--expires", "1d", "--server", self.nodes[0].address)
        self.wait_overrides(1)
        self.assertEqual(traffic(), {429: 200})
        done = doctor()
        self.assertEqual(done.returncode, 0, done.stdout)

    def test_a_home_network_has_one_amount_of_logins(self):
        website = (tree / "docs/website.md").read_text(encoding="utf-8")
        amount = int(re.search(r"\| `login-network` \| (\d+) attempts", website)[1])
        self.install()

        def attempts(pattern, method="POST"):
            return [self.status(pattern.format(number), "/login", method=method) for number in range(amount + 50)]

        wait_until("a window with time left", lambda: time.time() % 600 < 570, 60)
        self.assertEqual(attempts("2001:db8:5:1{:02x}::1").count(200), amount)
        self.assertEqual(set(attempts("2001:db8:5:1{:02x}::1", "GET")), {200})
        self.assertEqual(self.status("2001:db8:5:200::1", "/login", method="POST"), 200)
        for free in ("198.51.100.{}", "2001:db8:0:1{:02x}::1"):  # IPv4, and the office
            self.assertEqual(set(attempts(free)), {200})


class HaproxyAndCaddy(Case):
    gateway_names = ("haproxy", "caddy")

    def test_they_send_the_agent(self):
        self.install()
        self.publish()
        self.assertEqual(Transcript(self, "docs/crawlers.md", environment={"no_proxy": "*"}).shell("bash job.sh")[0], 0)
        self.wait_overrides(8)
        self.enforce()
        self.assert_agents_and_paths_are_held()
        self.assert_no_agent_lifts_a_limit()


if __name__ == "__main__":
    need("crawlers", "nginx", "haproxy", "caddy_current", "traefik", "jq")
    if not nginx_module.can_build():
        skip(nginx_module.missing)
    main()
