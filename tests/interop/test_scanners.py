#!/usr/bin/env python3
"""The recipe against scanners, with three nodes, an nginx for each, and a real Chromium that speaks HTTP/2."""

import collections
import http.server
import socket
import subprocess
import threading

from gateways import GatewayCase, main, need, shipped, skip, wait_until
from gateways.case import backend_host, backend_port, first_gateway_host
from gateways.printed import printed
from harness import long_window, patience

try:
    from browser import Browser
except ImportError:
    skip("expected selenium, found none; run scripts/interop --install --only scanners")

images_count, tls_port = 100, 8443
open_count_min = 30  # well above the recipe's limit


class Gallery(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/":
            self.answer("text/html", '<link rel="icon" href="data:,">' + "".join(f'<img src="{n}.svg">' for n in range(images_count)))
        elif self.path.endswith(".svg"):
            self.server.hold(self.path)
            self.answer("image/svg+xml", '<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9"/>')
        else:
            self.send_error(404)

    def answer(self, kind, body):
        self.send_response(200)
        self.send_header("Content-Type", kind)
        self.end_headers()
        self.wfile.write(body.encode())

    def log_message(self, *_):
        pass


class Service(http.server.ThreadingHTTPServer):
    """Answers no image until many are open, so that the test does not depend on its speed."""

    request_queue_size = socket.SOMAXCONN

    def __init__(self, address):
        super().__init__((address, backend_port), Gallery)
        self.asked, self.many_are_open, self.has_given_up = set(), threading.Event(), False
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def hold(self, path):
        self.asked.add(path)
        if len(self.asked) < open_count_min and not self.many_are_open.wait(20 * patience()):
            self.has_given_up = True
        self.many_are_open.set()


class Scanners(shipped.NginxModule, GatewayCase):
    def setUp(self):
        super().setUp()
        self.service = self.enterContext(Service(self.subnet.host(backend_host)))
        self.addCleanup(self.service.shutdown)
        key, certificate = self.directory / "site.key", self.directory / "site.pem"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=site", "-keyout", key, "-out", certificate],
                       capture_output=True, check=True)
        window, self.window_s = long_window()
        rules = printed("recipes", "Ban scanners", "yaml").replace("per: 1h", f"per: {window}")
        self.nodes = self.cluster(3, config=self.rules(rules), max_counters="10000")
        for number, node in enumerate(self.nodes, 1):
            self.edits = {" principal=$remote_addr;": ";",
                          "server {": f"""server {{ listen {self.subnet.host(first_gateway_host + number)}:{tls_port} ssl http2;
                                          ssl_certificate {certificate}; ssl_certificate_key {key};"""}
            self.gateway(node, number)

    def backend(self):
        return self.service

    def scan(self, turn, target):
        with self.client(1 + turn % 3, self.client_address()) as client:
            return client.get(target)

    def test_a_page_with_a_hundred_images_loads_while_a_scanner_is_banned(self):
        self.assertEqual([self.scan(turn, f"/{turn}.php").status for turn in range(10)], [404] * 10)
        wait_until("a denial of the scanner", lambda: self.scan(0, "/").status == 429)
        for node in self.nodes:
            wait_until(f"the ban on {node.name}",
                       lambda node=node: self.client_address() in self.starling("ban", "list", "--server", node.address).stdout)

        browser = Browser()
        self.addCleanup(browser.close)
        browser.driver.execute_cdp_cmd("Security.setIgnoreCertificateErrors", {"ignore": True})
        browser.driver.get(f"https://{self.subnet.host(first_gateway_host + 1)}:{tls_port}/")
        loads = browser.run("return performance.getEntriesByType('resource').map((each) => `${each.nextHopProtocol} ${each.responseStatus}`)")
        self.assertEqual(collections.Counter(loads), {"h2 200": images_count})
        self.assertEqual(browser.run("return [...document.images].filter((each) => each.naturalWidth > 0).length"), images_count)
        self.assertFalse(self.service.has_given_up, "too few images were open at once")
        for turn in range(3):
            self.assertGreater(int(self.scan(turn, "/").headers["Retry-After"]), self.window_s)


if __name__ == "__main__":
    need("scanners", "nginx", "openssl", "chromium", "chromedriver")
    main()
