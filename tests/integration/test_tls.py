#!/usr/bin/env python3
"""TLS on the three ports, with Python, openssl, curl and our own command line as clients. gRPC and Envoy: tests/interop."""

import contextlib
import os
import random
import resource
import socket
import ssl
import subprocess

from harness import (
    ADMIN_PORT,
    HTTP_PORT,
    ClusterCase,
    main,
    patience,
    request,
    wait_equal,
    wait_until,
)
from harness.certificates import Authority
from harness.grpc import GRPC_PORT, GrpcClient, rate_limit_request

# isort: split
from launch.admin_token import AdminToken

check = b"GET /v1/check?principal=alice HTTP/1.1\r\nHost: a\r\n\r\n"
limit_path = "/envoy.service.ratelimit.v3.RateLimitService/ShouldRateLimit"


class ByHand:
    """A TLS client whose bytes the test sends when and how it likes."""

    def __init__(self, raw, context, address, piece=65536):
        self.raw, self.piece, self.incoming, self.outgoing = raw, piece, ssl.MemoryBIO(), ssl.MemoryBIO()
        raw.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.tls = context.wrap_bio(self.incoming, self.outgoing, server_hostname=address)

    def flush(self):
        while self.outgoing.pending:
            self.raw.sendall(self.outgoing.read(self.piece))

    def until_done(self, step):
        while True:
            try:
                return step()
            except ssl.SSLWantReadError:
                self.flush()
                received = self.raw.recv(65536)
                assert received, "expected the end of TLS before that of TCP"
                self.incoming.write(received)

    def read_all(self):
        text = b""
        with contextlib.suppress(ssl.SSLZeroReturnError):
            while more := self.until_done(lambda: self.tls.read(65536)):
                text += more
        return text


class Tls(ClusterCase):
    def setUp(self):
        super().setUp()
        self.address = self.subnet.host(1)
        self.ca = Authority(self.directory)
        self.certificate, self.key = self.ca.issue("node", self.address, "starling.test")

    def start(self, **settings):
        node = self.node(1, **{"config": self.one_rule(10**6), "tls_cert_file": self.certificate, "tls_key_file": self.key,
                               "tls_ports": "http,grpc", **settings})
        node.wait_log()
        return node

    def raw(self, port=HTTP_PORT):
        return self.enterContext(socket.create_connection((self.address, port), timeout=30 * patience()))

    def connect(self, context=None, port=HTTP_PORT, **more):
        return self.enterContext((context or self.ca.client()).wrap_socket(self.raw(port), server_hostname=self.address, **more))

    def assert_answers(self, connection):
        connection.sendall(check)
        self.assertIn(b"200 OK", connection.recv(4096))

    def advice(self, node):
        return {item["code"]: item["text"] for item in node.advice()}

    def test_curl_grpc_and_the_command_line_with_client_certificates(self):
        token = AdminToken(self.directory)
        self.start(tls_ports="http,grpc,admin", tls_client_ca_file=self.ca.file, metrics_port=9191, admin_token_file=token.path)
        identity = self.ca.issue("gateway")
        # curl offers h2 too, and sends the name. By a name, the admin port needs the token, even with a certificate.
        for port, password, status in ((HTTP_PORT, [], 200), (ADMIN_PORT, [], 401), (ADMIN_PORT, ["--user", f":{token.text}"], 200)):
            self.assertIn(b"HTTP/1.1 %d" % status, subprocess.check_output(
                ["curl", "-sSi", "--noproxy", "*", "--cacert", self.ca.file, "--cert", identity[0], "--key", identity[1], *password,
                 "--resolve", f"starling.test:{port}:{self.address}", f"https://starling.test:{port}/v1/check?principal=alice"]))
        for port in (GRPC_PORT, HTTP_PORT):
            self.assertEqual(self.connect(self.ca.client(identity, ["h2"]), port).selected_alpn_protocol(), "h2")
            with GrpcClient(self.address, port, self.ca.client(identity, ["h2"])) as client:
                self.assertTrue(client.call(limit_path, rate_limit_request("default", principal="alice")))
        words = ["status", "--server", f"https://{self.address}:9090", "--ca-file", self.ca.file, "--cert-file", identity[0],
                 "--cert-key-file", identity[1]]
        self.assertIn("3 allowed", self.starling(*words).stdout)  # with a password, the admin port only looks
        self.assertIn("certificate required", self.starling(*words[:5]).stderr)
        self.assertIn("certificate verify failed", self.starling(*words[:3]).stderr)
        self.assertIn("hostname mismatch", self.starling(*words, "--server-name", "other.test").stderr)
        self.assertIn("this port speaks TLS; use https://", self.starling("status", "--server", self.address).stderr)
        self.assertEqual([request(self.address, 9191, path).status for path in ("/metrics", "/v1/status")], [200, 404])

    def test_who_is_refused_is_told_with_the_reason(self):
        node = self.start(tls_client_ca_file=self.ca.file, tls_client_name="gateway", tls_min_version="1.3")
        self.raw().close()  # a health check is no failure
        old = self.ca.client(self.ca.issue("gateway"))
        old.maximum_version = ssl.TLSVersion.TLSv1_2
        for context, reason in ((self.ca.client(), "did not return a certificate"), (old, "unsupported protocol"),
                                (self.ca.client(self.ca.issue("other")), "hostname mismatch"),
                                (self.ca.client(Authority(self.directory, "foreign").issue("gateway")), "local issuer")):
            with self.assertRaises(OSError):
                self.connect(context).recv(1)
            self.assertIn(reason, self.advice(node)["tls_failed"])
        self.assertEqual(node.status()["tls"]["failed"], 4)
        self.assert_answers(self.connect(self.ca.client(self.ca.issue("gateway"))))

    def test_grpc_that_needs_tls_is_not_served_on_the_plain_port(self):
        self.start(tls_ports="grpc")
        plain = self.raw()
        plain.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        self.assertIn(b" 505 ", plain.recv(4096))

    def test_renewed_files_apply_to_new_connections_and_broken_ones_to_none(self):
        node = self.start()
        kept = self.connect()
        self.key.write_bytes(self.ca.issue("other")[1].read_bytes())
        self.assertIn("expected the key of the first certificate", wait_until("the advice", lambda: self.advice(node).get("certificate_refused")))
        self.assert_answers(self.connect())
        self.ca.issue("node", self.address)
        wait_until("the advice to go", lambda: "certificate_refused" not in self.advice(node))
        self.assertNotEqual(self.connect().getpeercert(), kept.getpeercert())
        self.assert_answers(kept)
        expired = subprocess.check_output(["openssl", "x509", "-in", self.certificate, "-signkey", self.key, "-days", "0"])
        self.certificate.write_bytes(expired)
        wait_until("the advice", lambda: "has expired" in self.advice(node).get("certificate_expires", ""))

    def test_one_file_from_windows_with_the_key_first(self):
        both = self.directory / "both.pem"
        both.write_bytes(b"\xef\xbb\xbf" + (self.key.read_bytes() + b"subject=node\n" + self.certificate.read_bytes()).replace(b"\n", b"\r\n"))
        self.node(1, tls_cert_file=both).wait_log()
        self.assert_answers(self.connect())

    def test_a_node_does_not_start_with_half_of_it(self):
        for words, message in ((["--tls-client-ca-file", self.ca.file], "--tls-cert-file: expected a certificate"),
                               (["--tls-cert-file", self.key], "expected certificates in PEM format"),
                               (["--tls-cert-file", self.certificate], "expected a private key"),
                               (["--tls-cert-file", self.directory / "none"], "No such file"),
                               (["--tls-ports", "8081"], "some of http, grpc, admin and spoe")):
            ended = self.starling("node", "--bind", self.address, *words)
            self.assertNotEqual(ended.returncode, 0)
            self.assertIn(message, ended.stderr)

    def test_sessions_resume_also_with_client_certificates(self):
        self.start(tls_client_ca_file=self.ca.file)
        for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
            context = self.ca.client(self.ca.issue("gateway"))
            context.maximum_version = version
            first = self.connect(context)
            self.assert_answers(first)
            second = self.connect(context, session=first.session)
            self.assert_answers(second)
            self.assertTrue(second.session_reused)

    def session_of_answer(self, context, session=None):
        """None if the client is refused."""
        with contextlib.suppress(OSError), self.connect(context, session=session) as connection:
            connection.sendall(check)
            return connection.session if b"200 OK" in connection.recv(4096) else None
        return None

    def test_a_session_does_not_resume_when_its_certificate_has_expired(self):
        self.start(tls_client_ca_file=self.ca.file)
        identity, sessions = self.ca.issue_exactly("brief", "DNS:brief", 10 * patience()), []
        for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
            context = self.ca.client(identity)
            context.maximum_version = version
            renewed = self.session_of_answer(context, self.session_of_answer(context))
            self.assertTrue(renewed)
            sessions.append((context, renewed))
        wait_until("the certificate to expire", lambda: not self.session_of_answer(sessions[0][0]))
        self.assertEqual([self.session_of_answer(*each) for each in sessions], [None, None])

    def test_only_an_alternative_name_or_a_wildcard_for_a_whole_label_is_the_clients_name(self):
        self.start(tls_client_ca_file=self.ca.file, tls_client_name="edge.gateways.test")
        for name, alternative_names, passes in (("edge.gateways.test", "URI:spiffe://test/other", False), ("a", "DNS:ed*.gateways.test", False),
                                                ("b", "DNS:*.gateways.test", True), ("c", "DNS:EDGE.gateways.test", True)):
            context = self.ca.client(self.ca.issue_exactly(name, alternative_names, 3600))
            self.assertEqual(bool(self.session_of_answer(context)), passes, alternative_names)

    def test_renegotiation_is_refused_and_a_key_update_is_not(self):
        self.start()
        for version, command, echo, outcome in (("-tls1_2", b"R\n", b"RENEGOTIATING", b"no renegotiation"), ("-tls1_3", b"K\n", b"KEYUPDATE", b"200 OK")):
            said = self.directory / version
            with said.open("wb") as out, subprocess.Popen(["openssl", "s_client", version, "-connect", f"{self.address}:8080"],
                                                          stdin=subprocess.PIPE, stdout=out, stderr=out, bufsize=0) as client:
                client.stdin.write(command)
                wait_until("the command", lambda said=said, echo=echo: echo in said.read_bytes())
                with contextlib.suppress(BrokenPipeError):
                    client.stdin.write(check)
                wait_until(repr(outcome), lambda said=said, outcome=outcome: outcome in said.read_bytes())

    def test_a_client_that_closes_its_half_gets_every_answer(self):
        self.start()
        for piece, count, says_so in ((1, 2, True), (65536, 500, True), (65536, 500, False)):
            client = ByHand(self.raw(), self.ca.client(), self.address, piece)
            client.until_done(client.tls.do_handshake)
            client.tls.write(check * count)  # in one packet with the end of the handshake
            if says_so:
                with contextlib.suppress(ssl.SSLWantReadError):
                    client.tls.unwrap()
            client.flush()
            if not says_so:
                client.raw.shutdown(socket.SHUT_WR)
            self.assertEqual(client.read_all().count(b"200 OK"), count)

    def test_answers_that_the_socket_does_not_take_at_once_arrive_whole(self):
        self.start(tls_ports="admin")
        client = ByHand(self.raw(ADMIN_PORT), self.ca.client(), self.address)
        client.until_done(client.tls.do_handshake)
        client.tls.write(b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n" * 150 + b"GET /livez HTTP/1.0\r\n\r\n")
        self.assertEqual(client.read_all().count(b"</html>"), 150)

    def test_handshakes_that_never_end_or_make_no_sense_displace_no_gateway(self):
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        node = self.start()
        gateway, context, draw = self.connect(), self.ca.client(), random.Random(1)
        before = len(os.listdir(f"/proc/{node.pid()}/fd"))
        for number in range(1800):
            client = ByHand(self.raw(), context, self.address)
            with contextlib.suppress(ssl.SSLWantReadError):
                client.tls.do_handshake()
            hello = client.outgoing.read()
            client.raw.sendall([b"", hello[:20], hello, hello[:5] + draw.randbytes(len(hello))][number % 4])
            self.assert_answers(gateway)
        self.assertLess(len(os.listdir(f"/proc/{node.pid()}/fd")), before + 1030)
        self.assert_answers(self.connect())
        wait_equal("the end of the last handshake", lambda: len(os.listdir(f"/proc/{node.pid()}/fd")) < before + 5, True)
        self.raw()
        self.assertEqual(node.terminate(), 0)


if __name__ == "__main__":
    main()
