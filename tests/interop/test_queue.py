#!/usr/bin/env python3
"""Rules with `queue` through real gateways, and the examples of docs/queue.md. Each gateway starts as in test_contract.py.

tests/sim/queue_test.cpp has the queue under load, and test_llama.py a token budget beside it.
"""

import http.client
import http.server
import re
import socket
import time
from types import MappingProxyType

import test_apisix
import test_contract
import test_gateway_guides
from app_server import AppServer
from contract.points import Points, callers, per_year
from gateways import (
    GatewayCase,
    Process,
    gateways,
    main,
    nginx_conf,
    shipped,
    wait_equal,
    wait_until,
)
from gateways.case import backend_host, backend_port, first_gateway_host, gateway_port
from gateways.copied import copied
from gateways.printed import printed
from gateways.process import first_line_of, lua_modules, program
from harness import HTTP_PORT, Answer, patience, request
from harness.transcript import Transcript, repeat_if_window_ends

batch, user = (callers[0], "batch"), (callers[1], "user")  # a caller and its class


def guide(heading, language="yaml"):
    return printed("queue", heading, language)


def queues_of(node):
    return node.status()["queues"] or {"waiting": 0, "requests": 0, "waited_ms": 0}


def wait_queued(node, count):
    wait_equal(f"the requests that have begun to wait at {node.name}", lambda: queues_of(node)["requests"], count)


def wait_pauses(nodes, time_ms):
    """Until the nodes have told their waiting requests to pause for so much more, all together."""

    def waited_ms():
        return sum(queues_of(node)["waited_ms"] for node in nodes)

    until_ms = waited_ms() + time_ms
    wait_until("waiting requests to go on asking", lambda: waited_ms() >= until_ms)


def wait_asked_in_vain(node, count):
    """Until so many connections have come to the port of this stopped node. Each is closed without an answer."""
    with socket.create_server((node.address, HTTP_PORT)) as port:
        port.settimeout(60 * patience())
        for _ in range(count):
            port.accept()[0].close()


def take_slot(node):
    """Returns a function that frees the slot, or None if no slot is free."""
    lease = node.check(holds="slot").headers["Starling-Lease"]
    return lease and (lambda: request(node.address, HTTP_PORT, f"/v1/report?starling-lease={lease}", "POST"))


def answer_of(client):
    response = http.client.HTTPResponse(client)
    response.begin()
    return Answer(response)


class Way:
    """Borrows from a class of test_contract.py how its gateway starts, but none of its tests."""

    def __init_subclass__(cls):
        super().__init_subclass__()
        for name in dir(Points):
            if name.startswith("test_"):
                setattr(cls, name, None)

    def start(self, nodes_count=1, queue="5m", overrides=(), **more_rules):
        """One slot, which is taken at the last node, and a gateway at the first."""
        gpu = {"match": {}, "at_once": 1, "lease": "1h", "queue": queue}
        self.start_node(nodes_count, gpu=gpu | ({"overrides": overrides} if overrides else {}), **more_rules)
        self.free_slot = take_slot(self.nodes[-1])
        self.started = self.start_gateway(self.asked)

    def send(self, caller=callers[0], number=1, target="/", headers=""):
        """Returns a socket whose request is sent to the gateway with this number."""
        address = (self.subnet.host(first_gateway_host + number), gateway_port)
        client = self.enterContext(socket.create_connection(address, 60 * patience()))
        head = f"POST {target} HTTP/1.1\r\nHost: a\r\n{self.key_header}: {caller}\r\n{headers}Content-Length: 2\r\n"
        client.sendall(f"{head}\r\n{{}}".encode())
        return client

    def assert_no_ticket(self, answer, status):
        self.assertEqual(answer.status, status)
        self.assertEqual([answer.headers[name] for name in ("Starling-Queue", "Starling-Wait")], [None, None])

    def send_forgeries(self):
        """Returns how many requests were denied. A node that heeded the ticket 1 would not let its request wait."""
        tickets = ("new", 1, int(time.time() * 1000))
        clients = [
            self.send(target=target, headers=f"Starling-Queue: {ticket}\r\nStarling-Wait: 30000\r\n")
            for ticket in tickets
            for target in ("/", f"/?starling-wait=30s&starling-queue={ticket}")
        ]
        for client in clients:
            self.assert_no_ticket(answer_of(client), 429)
        self.assertEqual(self.asked.status()["decisions"]["denied"], len(clients))
        return len(clients)


class DeniesAtOnce(Way):
    def test_no_client_can_wait_or_see_a_ticket(self):
        self.start()
        self.send_forgeries()
        self.assertIsNone(self.asked.status()["queues"])


class Waits(Way):
    """`set_wait(ms)` sets the gateway's longest wait."""

    unavailable = 503
    node_settings = MappingProxyType({"log_denials": "on"})

    def denials_in_logs(self):
        """Of the gateway, and of the node."""
        return self.started.log().count("starling: limiting requests"), self.asked.log().count(" denied ")

    def test_no_client_can_set_or_see_a_ticket(self):
        self.start(queue="1s")
        wait_queued(self.asked, self.send_forgeries())

    def order_of_beginnings(self, senders):
        """The requests arrive at the two gateways in turn. Returns their numbers as the service gets them."""
        clients, count, earlier_count = [], len(senders), self.backend().requests_count()
        for number, (caller, caller_class) in enumerate(senders):
            node = self.nodes[number % 2]
            queued_count = queues_of(node)["requests"]
            clients.append(
                self.send(caller, 1 + number % 2, headers=f"X-Hold: {number}\r\nX-Class: {caller_class}\r\n")
            )
            wait_queued(node, queued_count + 1)
            wait_pauses(self.nodes, 400 * len(clients))  # the order is only rough, so the arrivals are apart

        self.free_slot()
        for number in range(count):
            wait_equal("the calls that have begun", self.backend().requests_count, earlier_count + number + 1)
            wait_pauses(self.nodes, 300 * (count - number - 1))  # the oldest of the others raises the bar
            self.backend().end_stream()
        for client in clients:
            self.assert_no_ticket(answer_of(client), 200)
        arrived = self.backend().arrived[earlier_count:]
        return [int(value) for headers in arrived for name, value in headers if name.lower() == "x-hold"]

    def assert_order(self, senders, expected):
        """A gateway that the machine stalls loses its turn, so one of five rounds must be right."""
        self.start_gateway(self.nodes[1], 2)
        for _ in range(5):
            order = self.order_of_beginnings(senders)
            if order == expected:
                return
            self.free_slot = wait_until("the last call to end", lambda: take_slot(self.asked))
        self.fail(f"expected the order {expected}, found {order}")

    def test_requests_begin_in_the_order_of_their_arrival_at_two_gateways(self):
        self.start(2)
        self.assert_order([batch] * 5, [0, 1, 2, 3, 4])  # without an order, one round in 120 would be right

    def tell_users_apart(self):
        """Returns a `match` for the users. A gateway whose test can send the key `class` does that."""
        return {"principal": user[0]}

    def test_users_with_a_head_start_go_before_the_batch_and_keep_their_own_order(self):
        self.start(2, overrides=[{"match": self.tell_users_apart(), "head_start": "1m"}])
        self.assert_order([batch, user, user], [1, 2, 0])

    def test_a_wait_that_expires_ends_with_one_ordinary_denial(self):
        self.start(queue="1s")
        began = time.monotonic()
        answer = answer_of(self.send())
        self.assertGreater(time.monotonic() - began, 0.99)
        self.assert_no_ticket(answer, 429)
        self.assertEqual(self.asked.status()["decisions"]["denied"], 1)
        wait_equal("the denials in the logs", self.denials_in_logs, (1, 1))

        ordinary = self.asked.check(principal=callers[0])
        self.assertEqual((answer.body, answer.headers["Retry-After"]), (ordinary.body, ordinary.headers["Retry-After"]))

    def test_a_shorter_wait_of_the_gateway_applies(self):
        self.set_wait(300)
        self.start()
        began = time.monotonic()
        self.assert_no_ticket(answer_of(self.send()), 429)
        self.assertTrue(0.29 < time.monotonic() - began < 29, "expected neither no wait nor the default of 30 s")

    def test_waiting_can_be_turned_off(self):
        self.set_wait(0)
        self.start()
        self.send_forgeries()
        self.assertIsNone(self.asked.status()["queues"])

    def test_the_gateway_can_wait_for_more_than_30_s(self):
        """The node sees the same parameter for a `delay`, and tells at once whether it is long enough."""
        self.set_wait(120_000)
        self.start_node(paced={"limits": [{"requests": 1, "per": "100s", "burst": 1, "delay": "2m"}]})
        self.start_gateway(self.asked)
        self.assertEqual(self.status(), 200)
        self.send()
        wait_equal("the checks", self.decisions_count, 2)
        self.assertEqual(self.asked.status()["decisions"]["denied"], 0)

    def test_a_restart_of_the_node_releases_no_waiting_request(self):
        self.is_patient = False  # the gateway may complain of its node
        self.set_wait(120_000)
        self.start(2)
        clients = [self.send(caller) for caller in callers[:3]]
        wait_queued(self.asked, len(clients))

        self.asked.kill()
        wait_asked_in_vain(self.asked, 2 * len(clients))
        self.assertEqual(self.status(), 200)  # only a new request fails open
        self.asked.start()
        self.wait_together(self.nodes)
        wait_pauses([self.asked], 1000)
        self.assertEqual(self.backend().requests_count(), 1)

        self.free_slot()
        self.assertEqual([answer_of(client).status for client in clients], [200] * len(clients))

    def test_a_waiting_request_is_refused_if_no_node_answers_until_its_wait_is_over(self):
        wait_s = 2 * patience()
        self.is_patient = False
        self.set_wait(int(wait_s * 1000))
        self.start()
        began, client = time.monotonic(), self.send()
        wait_pauses([self.asked], 1)
        self.asked.kill()
        self.assert_no_ticket(answer_of(client), self.unavailable)
        self.assertGreater(time.monotonic() - began, wait_s - 0.1)
        self.assertEqual(self.backend().requests_count(), 0)

    def test_waiting_is_no_denial_counts_once_and_shows_as_waiting(self):
        self.start(rate={"limits": per_year(9), "count_denied": "all"})
        node, count = self.asked, 3
        clients = [self.send() for _ in range(count)]
        wait_queued(node, count)
        wait_pauses([node], 1000)
        wait_equal("the waiting requests in the status", lambda: queues_of(node)["waiting"], count)
        wait_equal("those on the status page", lambda: node.get("/v1/page").json()["queues"]["requests"], count)
        status = self.starling("status", "--server", node.address).stdout
        self.assertRegex(status, rf"(?m)^queues .* {count} have waited")
        self.assertRegex(status, r"gpu .*1 at once; strict, queue: 5m")
        self.assertEqual(self.used(callers[0]).get("rate", 0), 0)

        self.free_slot()
        self.assertEqual([answer_of(client).status for client in clients], [200] * count)
        self.assertEqual(self.used(callers[0]), {"rate": count})
        metrics = node.metrics()
        self.assertEqual(metrics.sum("starling_queue_requests_total", rule="gpu"), count)
        waited_s = metrics.sum("starling_queue_wait_seconds_total", rule="gpu")
        self.assertAlmostEqual(waited_s, queues_of(node)["waited_ms"] / 1000)

        def is_of_denials(name, labels):
            return "denial" in name or "denied" in name or {"429", "denied"} & set(dict(labels).values())

        of_denials = {sample: value for sample, value in metrics.samples.items() if is_of_denials(*sample)}
        self.assertEqual(set(of_denials.values()), {0}, of_denials)
        self.assertEqual(node.status()["decisions"]["denied"], 0)
        self.assertEqual(
            {row["denied_here"] for row in wait_until("top", lambda: node.get("/v1/top").json()["rows"])}, {0}
        )
        self.assertEqual(self.denials_in_logs(), (0, 0))


class NoticesLeavers:
    def test_a_client_that_leaves_gives_up_its_place(self):
        self.start()
        leaver = self.send()
        wait_queued(self.asked, 1)
        stayer = self.send()
        wait_queued(self.asked, 2)
        leaver.shutdown(socket.SHUT_WR)
        self.assertNotEqual(leaver.recv(12), b"HTTP/1.1 200")
        self.free_slot()
        self.assertEqual(answer_of(stayer).status, 200)
        self.wait_calls_ended()
        self.assertEqual(self.backend().requests_count(), 1)


class NginxModule(Waits, NoticesLeavers, test_contract.NginxModule):
    def set_wait(self, wait_ms):
        self.edits = (*self.edits, ("starling_wait 30s", f"starling_wait {f'{wait_ms}ms' if wait_ms else 'off'}"))

    def tell_users_apart(self):
        self.edits = (*self.edits, ("limit client_ip=", "limit class=$http_x_class client_ip="))
        return {"class": "user"}

    def test_only_the_check_that_waits_is_repeated(self):
        self.edits = {self.directive: "starling_limit early=1; starling_limit holds=slot; starling_limit late=1;"}
        rules = {key: {"match": {key: "*"}, "limits": per_year(9)} for key in ("early", "late")}
        self.start_node(gpu={"match": {"holds": "slot"}, "at_once": 1, "lease": "1h", "queue": "5m"}, **rules)
        free_slot = take_slot(self.asked)
        self.start_gateway(self.asked)
        client = self.send()
        wait_pauses([self.asked], 200)
        self.assertEqual([self.asked.total(early=1), self.asked.total(late=1)], [1, 0])
        free_slot()
        self.assertEqual(answer_of(client).status, 200)
        self.assertEqual([self.asked.total(early=1), self.asked.total(late=1)], [1, 1])


class NginxLua(Waits, NoticesLeavers, test_contract.NginxLua):
    def set_wait(self, wait_ms):
        self.edits = (*self.edits, ("fail_open = true,", f"fail_open = true, wait_ms = {wait_ms},"))


class KongPlugin(Waits, test_contract.KongPlugin):
    unavailable = 500
    more_config = ()

    def set_wait(self, wait_ms):
        self.more_config = {"wait_ms": wait_ms}

    def plugin(self, name):
        plugin = super().plugin(name)
        plugin["config"].update(self.more_config)
        return plugin

    @repeat_if_window_ends(60)
    def test_its_own_limit_bounds_the_waiting_requests_as_the_guide_says(self):
        self.more_config = test_apisix.yaml.safe_load(guide("Bound the waiting requests"))["config"]
        self.start()
        for _ in range(60):
            self.send()
        wait_queued(self.asked, 60)
        self.assertEqual(self.status(), 429)
        self.assertEqual(queues_of(self.asked)["requests"], 60)


class KongPostFunction(Waits, test_contract.KongPostFunction):
    wait_option = ""

    def set_wait(self, wait_ms):
        self.wait_option = f" wait_ms = {wait_ms},"

    def options(self):
        return super().options() + self.wait_option


class Apisix(Waits, Points, GatewayCase):
    """The route with Lua of route.yaml, in its phases of a plain nginx."""

    wait_ms = 30_000

    def set_wait(self, wait_ms):
        self.wait_ms = wait_ms

    def start_proxy(self, node_address, listen, scratch, variant):
        defaults = {
            '"unix:/run/starling/http.sock"': f'"{node_address}"',
            "port = nil": f"port = {HTTP_PORT}",
            "timeout_ms = 1000": "timeout_ms = 10000",
            "wait_ms = 30000": f"wait_ms = {self.wait_ms}",
        }
        copied("apisix/starling.lua", scratch / "starling.lua", defaults)
        route = test_apisix.yaml.safe_load(test_apisix.route_text)["routes"][1]
        (scratch / "site.conf").write_text(f"""
            lua_package_path "{scratch}/?.lua;;";
            server {{
                listen {listen}:{gateway_port};
                location / {{ {test_apisix.phases(route)} proxy_pass http://{self.service_of("staff")}:{backend_port}; }}
            }}""")
        command = [test_apisix.nginx, "-p", scratch, "-e", "stderr", "-c", nginx_conf(scratch, lua_modules)]
        return Process(command, scratch.with_suffix(".log"))


class HaProxyLua(Waits, NoticesLeavers, test_contract.HaProxyLua):
    def before_check(self, *actions):
        check = "    http-request lua.starling\n"
        self.edits = (*self.edits, (check, "".join(f"    http-request {each}\n" for each in actions) + check))

    def set_wait(self, wait_ms):
        self.before_check(f"set-var(txn.starling_wait_ms) int({wait_ms})")

    def tell_users_apart(self):
        self.before_check("set-var(txn.class) req.hdr(x-class)", "set-var(txn.starling_keys) str(class)")
        return {"class": "user"}

    def denials_in_logs(self):
        return self.started.log().count(" rule="), super().denials_in_logs()[1]

    def test_a_client_that_leaves_gives_up_its_place(self):
        if "version 2.6" not in first_line_of(program("haproxy"), "-v"):
            self.skipTest("later versions notice that a client has left only when they connect to the service")
        super().test_a_client_that_leaves_gives_up_its_place()

    def test_a_request_can_wait_for_longer_than_the_timeout_of_its_client(self):
        self.edits = (("timeout client 60s", f"timeout client {patience():.0f}s"),)
        self.start()
        client = self.send()
        wait_pauses([self.asked], 1500 * patience())
        self.free_slot()
        self.assertEqual(answer_of(client).status, 200)


class HaProxyLuaWithoutCalls(HaProxyLua):
    """This file reports no ends, so only the first request gets the slot."""

    file = "haproxy/haproxy.cfg"
    test_requests_begin_in_the_order_of_their_arrival_at_two_gateways = None
    test_users_with_a_head_start_go_before_the_batch_and_keep_their_own_order = None
    test_a_restart_of_the_node_releases_no_waiting_request = None
    test_waiting_is_no_denial_counts_once_and_shows_as_waiting = None
    test_a_client_that_leaves_gives_up_its_place = None


class NginxAuthRequest(DeniesAtOnce, test_contract.NginxAuthRequest):
    pass


class HaProxySpoe(DeniesAtOnce, test_contract.HaProxySpoe):
    pass


class EnvoyRateLimit(DeniesAtOnce, test_contract.EnvoyRateLimit):
    pass


class EnvoyExtAuthz(DeniesAtOnce, test_contract.EnvoyExtAuthz):
    pass


class Caddy(DeniesAtOnce, test_contract.Caddy):
    pass


class Traefik(DeniesAtOnce, test_contract.Traefik):
    pass


class TraefikWithRelay(Traefik):
    file = "traefik/relay.yaml"


class FastApi(DeniesAtOnce, test_contract.FastApi):
    pass


class Express(DeniesAtOnce, test_contract.Express):
    pass


class Go(DeniesAtOnce, test_contract.Go):
    pass


pool = guide("Share a pool of slots")


def slow_service(node, events):
    """It answers when two requests have waited for two seconds together."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            events.append("begin")
            wait_queued(node, 2)  # however slowly the clients start
            wait_until("the requests to wait", lambda: queues_of(node)["waited_ms"] >= 2000)
            events.append("end")
            self.send_response(200)
            self.end_headers()

        def log_message(self, *_):
            pass

    return Handler


class Guide(test_gateway_guides.Case):
    def begin(self, key):
        client = self.enterContext(socket.create_connection((self.subnet.host(first_gateway_host + 1), gateway_port)))
        client.sendall(f"GET / HTTP/1.1\r\nHost: a\r\nX-Api-Key: {key}\r\nX-Hold: 1\r\n\r\n".encode())

    def assert_bounds_waiters(self):
        node = self.start_node(pool)
        self.gateway(node)
        for _ in range(9):
            take_slot(node)
        for _ in range(60):
            self.begin("alice")
        wait_queued(node, 60)
        with self.client() as client:
            self.assertEqual(client.get(key="alice").status, 429)
        self.assertEqual(queues_of(node)["requests"], 60)


class ModuleGuide(shipped.NginxModule, Guide):
    def use_checks(self, lines=None):
        site = guide("Share a pool of slots", "nginx")
        if lines:
            site = re.sub("starling_limit .*", lambda _: lines, site)
        self.use_site("starling_node 127.0.0.1:8080; starling_timeout 1s;" + site)

    def test_two_of_eleven_requests_wait_and_the_status_shows_it(self):
        places = self.places("http://127.0.0.1")
        with Transcript(self, "docs/queue.md", "Share a pool of slots", "See who waits", stand_ins=places) as page:
            node, events = self.start_node(pool), []
            self._backend = AppServer(self.subnet.host(backend_host), slow_service(node, events))
            self.addCleanup(self._backend.close)
            self.use_checks()
            self.gateway(node)
            page.run("curl")
            self.assertEqual(events.count("end"), 11)
            self.assertLessEqual(events.index("end"), 9, "more than nine calls ran at once")
            page.run("status", wait=True, varies=[r"([\d.]+m?s) on average"])

    def test_a_caller_in_its_own_queue_keeps_nobody_from_the_other_slots(self):
        self.use_checks()
        node = self.start_node(pool + guide("Give each caller a queue"))
        self.gateway(node)
        for _ in range(20):
            self.begin("batch")
        wait_queued(node, 15)
        for number in range(4):
            self.begin(f"user-{number}")
        wait_equal("the calls", self.backend().requests_count, 9)
        self.assertEqual([dict(headers)["X-Api-Key"] for headers in self.backend().arrived].count("batch"), 5)

    @repeat_if_window_ends(60)
    def test_a_sent_limit_bounds_the_waiting_requests(self):
        self.use_checks(guide("Bound the waiting requests", "nginx"))
        self.assert_bounds_waiters()

    def test_a_ban_is_refused_beside_the_queue_and_works_in_its_own_domain(self):
        with Transcript(self, "docs/queue.md", "Combine it with other limits") as page:
            self.rules(pool + guide("Combine it with other limits"))
            page.run("validate", code=1)
            self.use_checks(page.block("nginx"))
            node = self.start_node(pool + page.block("yaml", "domain"))
        self.gateway(node)
        for _ in range(9):
            take_slot(node)
        for _ in range(10):
            self.begin("steady")
        wait_queued(node, 10)
        self.assertEqual(node.get("/v1/bans").json()["bans"], [])
        wait_until("a ban", lambda: [self.begin("flood") for _ in range(15)] and node.get("/v1/bans").json()["bans"])


class LuaGuide(shipped.NginxLua, Guide):
    @repeat_if_window_ends(60)
    def test_a_sent_limit_bounds_the_waiting_requests(self):
        site = (gateways / self.file).read_text(encoding="utf-8")
        code = re.search(r"(?s)(?<=access_by_lua_block \{\n).*?(?=\n {8}\})", site)[0]
        with_node = '}, {address = "unix:/run/starling/http.sock"})'  # the default, which the test replaces
        self.edits = {code: guide("Bound the waiting requests", "lua").replace("})", with_node)}
        self.assert_bounds_waiters()


if __name__ == "__main__":
    main()
