#!/usr/bin/env python3
"""What the SDKs of language models send and read: keys as bearer tokens, and denials that say whether to try again."""

import base64
import json

from harness import HTTP_PORT, ClusterCase, main, request
from harness.grpc import RATE_LIMIT, GrpcClient, rate_limit_request

RULES = """
domain: ai
rules:
  - {name: slot, match: {soon: "*"}, at_once: 1}
  - {name: budget, match: {principal: "*"}, limits: [{requests: 4, per: 366d}]}
  - {name: closed, match: {never: "*"}, limits: [{tokens: 0, per: 1s}]}
"""


class ModelClients(ClusterCase):
    def test_a_key_is_one_secret_caller_in_either_header(self):
        (node,) = self.cluster(1, config=self.rules(RULES), attributes="principal=@bearer|x-api-key")

        def ask(headers):
            return request(node.address, HTTP_PORT, "/v1/check?explain=1", headers=headers)

        for left, headers in zip("3210", ({"Authorization": "Bearer sk-1"}, {"authorization": "bEARER   sk-1"}, {"X-Api-Key": "sk-1"},
                                          {"Authorization": "Basic b3RoZXI=", "X-Api-Key": "sk-1"})):
            answer = ask(headers)
            self.assertEqual(answer.json()["entries"], {"principal": self.fingerprint("sk-1")})
            self.assertEqual(answer.json()["limits"][0]["remaining"], int(left))
        for value in ("Bearer", "Bearersk-1", "sk-1"):
            self.assertEqual(ask({"Authorization": value}).json()["entries"], {})
        two = ask({"Authorization": "Bearer sk-1", "authorization": "Bearer sk-2"})
        self.assertEqual(two.status, 400)
        self.assertNotIn("sk-", two.json()["message"])

    def test_only_a_short_wait_is_retried(self):
        (node,) = self.cluster(1, config=self.rules(RULES), headers="openai")
        node.check(soon="a")
        node.hit(4, principal="a")
        for key, code, retry in (("soon", "rate_limit_exceeded", None), ("principal", "insufficient_quota", "false"),
                                 ("never", "insufficient_quota", "false")):
            for path in ("/v1/check", "/v1/module/check"):
                answer = request(node.address, HTTP_PORT, f"{path}?{key}=a")
                self.assertEqual((answer.status, answer.json()["error"]["code"], answer.headers["X-Should-Retry"]), (429, code, retry))
            question = json.dumps({"domain": "ai", "descriptors": [{"entries": [{"key": key, "value": "a"}]}]})
            told = request(node.address, HTTP_PORT, "/json", method="POST", body=question).json()
            headers = {each["key"]: each["value"] for each in told["responseHeadersToAdd"]}
            self.assertEqual((headers["content-type"], headers.get("x-should-retry")), ("application/json", retry))
            self.assertEqual(json.loads(base64.b64decode(told["rawBody"], validate=True))["error"]["code"], code)
            with GrpcClient(node.address) as client:
                reply = client.call(RATE_LIMIT, rate_limit_request("ai", **{key: "a"}))
                self.assertNotIn(b"error", client.call(RATE_LIMIT, rate_limit_request("ai", other="a")))
            begin = reply.index(b'{"error"')
            size = reply.rindex(b"}") + 1 - begin
            self.assertTrue(reply[:begin].endswith(b"\x2a" + bytes([size] if size < 128 else [size & 127 | 128, size >> 7])))  # field 5
            self.assertEqual(json.loads(reply[begin:begin + size])["error"]["code"], code)
        self.assertIsNone(node.check(principal="b").headers["X-Should-Retry"])


if __name__ == "__main__":
    main()
