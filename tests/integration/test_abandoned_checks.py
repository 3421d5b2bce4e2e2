#!/usr/bin/env python3
"""A check that its client has given up holds no place in `at_once`. A client that has read its lease keeps the place."""

import json
import re
import socket
import time

from harness import HTTP_PORT, ClusterCase, main, request, wait_equal, wait_until
from harness.grpc import RATE_LIMIT, GrpcClient, rate_limit_request

NO_ERROR = 0
rules = """
rules:
  - {name: calls, match: {user: "*"}, at_once: 1, lease: 1h}
  - {name: strict, match: {job: "*"}, at_once: 1, lease: 1h, admission: strict}
"""
check = "GET /v1/check?user=a HTTP/1.1\r\nHost: a\r\n\r\n"
last_check = "GET /v1/check?user=a HTTP/1.0\r\n\r\n"
body = json.dumps({"domain": "default", "descriptors": [{"entries": [{"key": "user", "value": "a"}]}]})
json_check = f"POST /json HTTP/1.1\r\nHost: a\r\nContent-Length: {len(body)}\r\n\r\n{body}"
question = rate_limit_request("default", user="a")


class AbandonedChecks(ClusterCase):
    def start(self, count=1, admission="confirmed", **settings):
        self.asked = self.cluster(count, config=self.rules(f"admission: {admission}{rules}"), **settings)[0]

    def send(self, text):
        """The request leaves when the client hangs up, so that the node cannot answer before that."""
        client = self.enterContext(socket.create_connection((self.asked.address, HTTP_PORT), timeout=60))
        client.sendall(text.encode(), socket.MSG_MORE)
        return client

    def wait_ended(self, count):
        wait_equal("ended calls", lambda: self.asked.metrics().value("starling_calls_total", result="ended"), count)

    def test_a_closed_connection(self):
        self.start(2)
        for number, text in enumerate((check, last_check, json_check, check.replace("user", "job")), start=1):
            self.send(text).close()
            self.wait_ended(number)
        self.assertEqual([self.asked.check(user="a").status for _ in range(2)], [200, 429])

    def test_a_closed_unix_socket(self):
        path = self.directory / "http.sock"
        self.start(http_listen=f"unix:{path}")
        with socket.socket(socket.AF_UNIX) as client:
            client.connect(str(path))
            self.asked.pause()
            client.sendall(check.encode())
        self.asked.resume()
        self.wait_ended(1)

    def test_a_proxy_that_passes_on_only_the_hang_up(self):
        self.start()
        self.asked.pause()
        client = self.send(check)
        client.shutdown(socket.SHUT_WR)
        time.sleep(1)  # the timeout of a gateway
        self.asked.resume()
        self.wait_ended(1)
        self.assertEqual(client.recv(12), b"", "a call that has ended must not be allowed")

    def test_a_client_that_half_closes_keeps_its_call(self):
        self.start()
        for text in (check, last_check):
            with self.send(text) as client, client.makefile() as answer:
                client.shutdown(socket.SHUT_WR)
                lease = re.search(r"Starling-Lease: (\S+)", answer.read())[1]
            wait_equal("open connections", lambda: self.asked.metrics().value("starling_connections", front_end="http"), 0)
            self.assertEqual(self.asked.check(user="a").status, 429)
            request(self.asked.address, HTTP_PORT, f"/v1/report?starling-lease={lease}", method="POST")

    def test_a_cancelled_grpc_check(self):
        self.start(2, admission="optimistic")  # A check that is cancelled while it waits would begin no call.
        with GrpcClient(self.asked.address) as client:
            self.asked.pause()
            client.cancel(client.begin(RATE_LIMIT, question))
            self.asked.resume()
            self.wait_ended(1)
            for number, key in enumerate(("user", "job"), start=2):
                stream = client.begin(RATE_LIMIT, rate_limit_request("default", **{key: "a"}))
                list(client.events(stream))  # the answer and the cancellation cross
                client.cancel(stream)
                self.wait_ended(number)
            self.asked.pause()
            client.begin(RATE_LIMIT, question)
        self.asked.resume()
        self.wait_ended(4)

    def test_a_grpc_check_that_is_cancelled_while_it_waits_keeps_no_slot(self):
        self.start(2)
        with GrpcClient(self.asked.address) as client:
            self.asked.pause()
            client.cancel(client.begin(RATE_LIMIT, question))
            self.asked.resume()
            wait_until("the slot", lambda: b"starling-lease" in client.call(RATE_LIMIT, question))

    def test_a_reset_without_an_error_cancels_nothing(self):
        self.start()
        with GrpcClient(self.asked.address) as client:
            stream = client.begin(RATE_LIMIT, question)
            list(client.events(stream))
            client.cancel(stream, NO_ERROR)
            self.assertNotIn(b"starling-lease", client.call(RATE_LIMIT, question))
        self.assertEqual(self.asked.check(user="a").status, 429)


if __name__ == "__main__":
    main()
