#!/usr/bin/env python3
"""Who may use the admin port: root and the node's user on its machine, and whoever has the token."""

import base64
import contextlib
import json
import os
import pathlib
import signal
import socket

from harness import (
    ADMIN_PORT,
    Session,
    binary,
    main,
    request,
    skip,
    wait_equal,
    wait_until,
    why_not,
)
from harness.machine import MachineCase, node_uid, other_uid, root_uid

# isort: split
from cluster.network import middle_host, run
from launch.gateways import Gateways
from launch.process import Process, stop_all

RULES = 'rules: [{name: plan, match: {customer: "*"}, limits: [{requests: 1000, per: year}]}]\n'
TOKEN, OTHER_TOKEN = "a" * 32, "b" * 32
PACKAGED_TOKEN = "/etc/starling/admin-token"
PUBLIC = ("/livez", "/readyz", "/metrics", "/v1/openapi.json", "/v1/rules.schema.json")
PRIVATE = (
    *("/", "/v1/status", "/v1/peers", "/v1/nodes", "/v1/rules", "/v1/top", "/v1/usage", "/v1/overrides", "/v1/bans"),
    *("/v1/page", "/v1/corrections", "/v1/counters?customer=acme", "/v1/check?customer=acme&hits=0"),
)
PLAN = {"kind": "limits", "rule": "plan", "match": {"customer": "acme"}, "limits": [{"requests": 5, "per": "year"}]}
JSON = {"Content-Type": "application/json"}
REMOTE = "remote"  # in place of a user: a client on another machine


def bearer(token):
    return {"Authorization": f"Bearer {token}"}


def password(token):
    return {"Authorization": "Basic " + base64.b64encode(f"anybody:{token}".encode()).decode()}


@contextlib.contextmanager
def as_user(uid):
    """A socket belongs to the user who has opened it."""
    os.seteuid(uid)
    try:
        yield
    finally:
        os.seteuid(root_uid)


class Case(MachineCase):
    def serve(self, *flags, token=None, environment=None):
        flags += ("--admin-token-file", self.write("/run/token", token, node_uid)) if token else ()
        config = self.write("/etc/starling/rules.yaml", RULES, node_uid)
        return self.start_node("--bind", "*", "--config", config, *flags, environment=environment)

    def send(self, client, target, method="GET", body=None, headers=None, port=ADMIN_PORT):
        """`client` is a user of the node's machine, or REMOTE."""
        with Session(self.subnet.host(middle_host) if client == REMOTE else "127.0.0.1", port) as session:
            with self.subnet.inside(1) if client == REMOTE else as_user(client):
                session.connect()
            return session.request(target, method, body, headers)

    def read(self, client, headers=None, **how):
        return self.send(client, "/v1/status", headers=headers, **how)

    def change(self, client, headers=None, **how):
        return self.send(client, "/v1/overrides", "PUT", json.dumps(PLAN), JSON | (headers or {}), **how)

    def rights(self, client, headers=None, **how):
        """The statuses of a reading and of a changing request."""
        return self.read(client, headers, **how).status, self.change(client, headers, **how).status

    def overrides(self):
        return request("127.0.0.1", ADMIN_PORT, "/v1/overrides").json()["overrides"]

    def succeeds(self, *words, uid=root_uid):
        done = self.command(*words, uid=uid)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done


class Clients(Case):
    def test_without_a_token_only_root_and_the_nodes_user_get_in(self):
        self.serve()
        for client, remedy in ((other_uid, "sudo"), (REMOTE, "--admin-token-file")):
            with self.subTest(client=client):
                self.assertEqual(self.rights(client), (403, 403))
                self.assertEqual(self.rights(client, bearer("")), (403, 403))
                self.assertIn(remedy, self.read(client).json()["message"])
        self.assertEqual(self.overrides(), [])
        self.assertEqual((self.rights(root_uid), self.rights(node_uid)), ((200, 200), (200, 200)))

    def test_only_probes_metrics_and_schemas_are_public(self):
        self.serve()
        for client, private in ((root_uid, 200), (other_uid, 403), (REMOTE, 403)):
            with self.subTest(client=client):
                found = {target: self.send(client, target).status for target in PUBLIC + PRIVATE}
                self.assertEqual(found, dict.fromkeys(PUBLIC, 200) | dict.fromkeys(PRIVATE, private))

    def test_a_node_with_a_token_asks_for_it_and_lets_its_holders_in(self):
        self.serve(token=TOKEN)
        for client in (other_uid, REMOTE):
            with self.subTest(client=client):
                self.assertEqual(self.rights(client), (401, 403))
                self.assertRegex(self.read(client).headers["WWW-Authenticate"], "^Basic ")
                self.assertEqual(self.rights(client, bearer(OTHER_TOKEN)), (401, 403))
                self.assertIn("found another value", self.read(client, bearer(OTHER_TOKEN)).json()["message"])
                self.assertEqual(self.rights(client, bearer(TOKEN)), (200, 200))
        self.assertEqual(self.rights(root_uid), (200, 200))

    def test_the_token_as_a_password_reads_but_changes_nothing(self):
        self.serve(token=TOKEN)
        self.assertEqual(self.rights(REMOTE, password(TOKEN)), (200, 403))
        self.assertEqual(self.rights(REMOTE, password(OTHER_TOKEN)), (401, 403))
        self.assertEqual(self.overrides(), [])

    def test_a_required_token_is_required_of_root_only_for_changes(self):
        self.serve("--admin-token-required", "on", token=TOKEN)
        self.assertEqual((self.rights(root_uid), self.rights(node_uid)), ((200, 403), (200, 403)))
        self.assertEqual(self.rights(other_uid), (401, 403))
        self.assertEqual(self.rights(root_uid, bearer(TOKEN)), (200, 200))

    def test_a_name_in_host_is_accepted_only_from_a_command(self):
        self.serve()
        self.assertEqual(self.rights(root_uid, {"Host": "gw1:9090"}), (403, 403))
        self.assertIn("Host header", self.read(root_uid, {"Host": "gw1:9090"}).json()["message"])

        self.write("/etc/hosts", "127.0.0.1 gw1\n")
        (self.root / "etc/hosts").chmod(0o644)
        self.succeeds("status", "--server", "gw1")
        self.succeeds("learning", "on", "--server", "gw1")
        refused = self.command("status", "--server", "gw1", uid=other_uid)
        self.assertEqual((refused.returncode, refused.stdout), (1, ""))
        self.assertIn("sudo", refused.stderr)

    def test_root_may_use_a_second_address_of_its_machine(self):
        """Such a connection comes from the first address."""
        second = self.subnet.host(middle_host - 1)
        run("ip", "address", "add", f"{second}/24", "dev", "bridge")
        self.serve()
        self.succeeds("status", "--server", second)
        self.assertIn("another user", self.command("status", "--server", second, uid=other_uid).stderr)

    def test_another_user_who_closes_the_connection_at_once_is_not_taken_for_root(self):
        node = self.serve()
        body = json.dumps(PLAN)
        head = f"Host: 127.0.0.1\r\nContent-Type: application/json\r\nContent-Length: {len(body)}"

        # The node accepts the connection only after it is closed. The kernel names root as the owner of such a socket.
        node.send_signal(signal.SIGSTOP)
        os.waitpid(node.pid, os.WUNTRACED)
        with as_user(other_uid), socket.create_connection(("127.0.0.1", ADMIN_PORT)) as client:
            client.sendall(f"PUT /v1/overrides HTTP/1.1\r\n{head}\r\n\r\n{body}".encode())
        node.send_signal(signal.SIGCONT)

        self.assertEqual(self.read(root_uid).status, 200)  # by now, the node has read the earlier connection
        self.assertEqual(self.overrides(), [])

    def test_a_proxy_of_another_user_passes_on_no_rights_but_the_token(self):
        nginx = Gateways(pathlib.Path(binary()).parents[2]).program("nginx")
        if nginx is None:
            self.skipTest("expected nginx, found none; run scripts/test --install")
        self.serve(token=TOKEN)
        folders = "".join(f"{kind}_temp_path {kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        site = "server { listen 127.0.0.1:8000; location / { proxy_pass http://127.0.0.1:9090; } }"
        config = f"daemon off; user www-data; pid nginx.pid; events {{}} http {{ access_log off; {folders} {site} }}"
        command = [nginx, "-p", self.directory, "-e", "stderr", "-c", self.rules(config, "nginx.conf")]
        self.addCleanup(stop_all, [Process("nginx", command, self.directory / "nginx.log").start()], 5)

        wait_until("nginx", lambda: self.send(root_uid, "/livez", port=8000).status == 200)
        self.assertEqual(self.rights(root_uid, port=8000), (401, 403))
        self.assertEqual(self.overrides(), [])
        self.assertEqual(self.rights(root_uid, bearer(TOKEN), port=8000), (200, 200))


class Credential(Case):
    """systemd passes the package's token as a file in the folder of CREDENTIALS_DIRECTORY."""

    def pass_on(self, text):
        self.write("/run/credentials/admin-token", text, node_uid)

    def serve_under_systemd(self, *flags, **how):
        return self.serve(*flags, environment={"CREDENTIALS_DIRECTORY": "/run/credentials"}, **how)

    def assert_has_no_token(self):
        self.assertEqual((self.rights(REMOTE, bearer(TOKEN)), self.rights(root_uid)), ((403, 403), (200, 200)))
        wait_until("the whole start in the log", lambda: "listening admin-port" in self.log())

    def test_it_is_the_nodes_token(self):
        self.pass_on(TOKEN + "\n")
        self.serve_under_systemd()
        self.assertEqual((self.rights(REMOTE), self.rights(REMOTE, bearer(TOKEN))), ((401, 403), (200, 200)))

    def test_a_node_starts_silently_without_it(self):
        self.serve_under_systemd()
        self.assert_has_no_token()
        self.assertNotIn("admin token", self.log())

    def test_a_line_end_stands_for_a_missing_file(self):
        self.pass_on("\n")
        self.serve_under_systemd()
        self.assert_has_no_token()
        self.assertNotIn("admin token", self.log())

    def test_an_invalid_one_is_a_warning(self):
        self.pass_on("short\n")
        self.serve_under_systemd()
        self.assert_has_no_token()
        self.assertRegex(self.log(), f"warn +the node has no admin token; correct {PACKAGED_TOKEN}")

    def test_a_flag_outranks_it(self):
        self.pass_on(TOKEN)
        self.serve_under_systemd(token=OTHER_TOKEN)
        self.assertEqual(self.rights(REMOTE, bearer(TOKEN)), (401, 403))
        self.assertEqual(self.rights(REMOTE, bearer(OTHER_TOKEN)), (200, 200))

    def test_the_rules_file_outranks_it(self):
        self.pass_on(TOKEN)
        own = self.write("/run/token", OTHER_TOKEN, node_uid)
        config = self.write("/run/rules.yaml", f"settings: {{admin-token-file: {own}}}\n{RULES}", node_uid)
        self.start_node("--config", config, environment={"CREDENTIALS_DIRECTORY": "/run/credentials"})
        self.assertEqual(self.rights(other_uid, bearer(TOKEN)), (401, 403))
        self.assertEqual(self.rights(other_uid, bearer(OTHER_TOKEN)), (200, 200))

    def test_a_reload_keeps_it(self):
        self.pass_on(TOKEN)
        node = self.serve_under_systemd()
        self.write("/etc/starling/rules.yaml", RULES.replace("1000", "2000"), node_uid)
        node.send_signal(signal.SIGHUP)
        wait_equal("the limit", lambda: self.read(root_uid).json()["rules"][0]["limits"][0]["requests"], 2000)
        self.assertEqual(self.rights(REMOTE, bearer(TOKEN)), (200, 200))
        self.assertNotIn("admin-token-file", " ".join(self.read(root_uid).json()["advice"]))


class Commands(Case):
    def test_a_user_who_can_read_the_packages_token_needs_no_flag(self):
        self.serve(token=TOKEN)
        refused = self.command("status", uid=other_uid)
        self.assertEqual(refused.returncode, 1)
        self.assertRegex(refused.stderr, "(?s)sudo.*--token-file")

        self.write(PACKAGED_TOKEN, TOKEN, other_uid)
        self.succeeds("status", uid=other_uid)
        self.succeeds("learning", "on", uid=other_uid)

    def test_root_gets_in_if_the_packages_token_is_not_the_nodes(self):
        self.write(PACKAGED_TOKEN, OTHER_TOKEN)
        self.serve(token=TOKEN)
        self.succeeds("status")
        self.succeeds("block", "add", "customer=mallory")
        self.assertEqual(len(self.overrides()), 1)

    def test_a_check_that_is_repeated_without_the_packages_token_counts_once(self):
        self.write(PACKAGED_TOKEN, OTHER_TOKEN)
        self.serve(token=TOKEN)
        self.assertEqual(self.succeeds("check", "customer=acme").stderr, "")
        (counter,) = self.send(root_uid, "/v1/counters?customer=acme").json()["counters"]
        self.assertEqual(counter["total"], 1)

    def test_a_large_load_is_repeated_without_the_packages_token(self):
        self.write(PACKAGED_TOKEN, OTHER_TOKEN)
        self.serve("--max-overrides", "20000", token=TOKEN)
        plans = "".join(json.dumps(PLAN | {"match": {"customer": f"c{number}"}}) + "\n" for number in range(10_000))
        self.succeeds("override", "load", self.write("/run/plans.jsonl", plans))
        listed = json.loads(self.succeeds("override", "list", "-o", "json").stdout)
        self.assertEqual(len(listed["overrides"]), 10_000)

    def test_a_wrong_token_that_the_user_has_named_is_not_left_out(self):
        self.serve(token=TOKEN)
        refused = self.command("learning", "on", "--token-file", self.write("/run/wrong", OTHER_TOKEN))
        self.assertEqual((refused.returncode, self.overrides()), (1, []))
        self.assertIn("found another value", refused.stderr)


if __name__ == "__main__":
    if reason := why_not():
        skip(reason)
    main()
