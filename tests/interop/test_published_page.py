#!/usr/bin/env python3
"""A real nginx on the node's machine publishes the status page, and nobody can write through it."""

import base64
import contextlib
import http.client
import json
import os
import re
import subprocess

from gateways import main, need, wait_until
from gateways.printed import printed
from gateways.process import Process, program, tree
from harness import ClusterCase, patience

heading = "Publish the status page"
token = "t" * 64  # as long as that of the package, which `base64` would wrap
login = "Basic " + base64.b64encode(b"reader:secret").decode()
caller = {"rule": "each", "match": {"principal": "alice"}}
changes = (("PUT", "/v1/overrides", {"kind": "learning", "learning": True}), ("DELETE", "/v1/overrides", {"kind": "learning"}),
           ("PUT", "/v1/counters", {**caller, "used": 0}), ("DELETE", "/v1/bans", caller))


class PublishingCase(ClusterCase):
    def publish(self, location, rules=None, **settings):
        def here(text):
            return re.sub("/etc/(nginx|starling)", str(self.directory), text).replace("127.0.0.1", self.behind.address)

        token_file = self.rules(token + "\n", "admin-token")
        os.chmod(token_file, 0o600)
        config = self.rules(rules) if rules else self.one_rule(10)
        self.behind = self.node(1, config=config, admin_token_file=token_file, **settings).wait_ready()
        self.behind.hit(3, principal="alice")
        subprocess.run(["sh", "-ec", here(printed("securing", heading, "sh")).replace("sudo ", "")], check=True)
        self.rules("reader:{PLAIN}secret\n", "starling.htpasswd")
        location = here(location)
        folders = "".join(f"{kind}_temp_path {kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        conf = self.rules(f"daemon off; master_process off; pid pid; error_log stderr; events {{}} http {{ access_log off; {folders}"
                          f"server {{ listen {self.subnet.host(2)}:8000; {location} }} }}", "nginx.conf")
        nginx = Process([program("nginx"), "-e", "stderr", "-p", str(self.directory), "-c", conf], str(self.directory / "nginx.log"))
        self.addCleanup(nginx.close)
        wait_until("the page", lambda: self.send("GET", "/", Authorization=login) == 200)

    def send(self, method, target, body=None, **headers):
        with contextlib.closing(http.client.HTTPConnection(self.subnet.host(2), 8000, timeout=20 * patience())) as connection:
            connection.request(method, target, body and json.dumps(body), {"Content-Type": "application/json", **headers})
            return connection.getresponse().status


class PublishedPage(PublishingCase):
    def assert_nothing_changes(self, refusals, **headers):
        for change in changes:
            self.assertIn(self.send(*change, **headers), refusals, change)
        # A check counts even by GET. nginx matches the third path as /v1/status, and passes it on as it is.
        for path in ("/v1/check", "/v1/report", "/v1/check/../status"):
            for method in ("GET", "POST"):
                self.send(method, path + "?principal=alice&hits=1", **headers)
        self.assertEqual(self.behind.total(principal="alice"), 3)
        self.assertEqual(self.behind.status()["overrides"]["used"], 0)

    def test_the_printed_location_serves_the_whole_page_and_is_read_only(self):
        self.publish(printed("securing", heading, "nginx"))
        self.assertEqual((self.directory / "starling-token.conf").stat().st_mode & 0o777, 0o600)
        page = "".join(path.read_text(encoding="utf-8") for kind in ("js", "html") for path in tree.glob(f"src/api/admin/page/*.{kind}"))
        paths = set(re.findall(r'["`](/v1/\w+|/metrics)', page))
        self.assertIn("/v1/page", paths)
        for path in paths:
            self.assertEqual(self.send("GET", path + ("" if path == "/v1/bans" else "?rule=each"), Authorization=login), 200, path)
            self.assertEqual(self.send("GET", path), 401, path)
        self.assertEqual(self.send("GET", "/v1/usage", Authorization=login), 404)
        self.assert_nothing_changes((403,), Authorization=login)

    def test_the_printed_token_allows_no_change_even_if_the_location_passes_everything(self):
        self.publish("location / { include /etc/nginx/starling-token.conf; proxy_pass http://127.0.0.1:9090; }")
        self.assert_nothing_changes((403,))

    def test_a_required_token_holds_behind_a_bare_proxy_pass(self):
        self.publish("location / { proxy_pass http://127.0.0.1:9090; }", admin_token_required="on")
        self.assert_nothing_changes((403,))
        self.assertEqual(self.send(*changes[0], Authorization="Bearer " + token), 200)


if __name__ == "__main__":
    need("published-page", "nginx")
    main()
