#!/usr/bin/env python3
"""The recipe of docs/applications.md#keys-from-the-body in real FastAPI, Express and Go servers."""

import contextlib
import json
import pathlib
import re
import unittest

from gateways import Client, main
from gateways.printed import printed
from test_applications import ApplicationCase, advice, app_port, python

servers = {
    "python": """
import sys, fastapi, uvicorn
app = fastapi.FastAPI()
GUIDE
@app.post("/code")
async def send_code(request: fastapi.Request):
    return await request.json()
uvicorn.run(app, host=sys.argv[1], port=int(sys.argv[2]), access_log=False)
""",
    "js": """
import express from "express";
const app = express();
const sendCode = (request, response) => response.json(request.body);
GUIDE
app.listen(process.argv[3], process.argv[2]);
""",
    "go": """
package main
import ("encoding/json"; "io"; "net"; "net/http"; "net/url"; "os"; "regexp")
func main() {
    mux := http.NewServeMux()
    sendCode := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
        if r.MultipartForm != nil { json.NewEncoder(w).Encode(r.MultipartForm.File["f"][0].Size); return }
        body, _ := io.ReadAll(r.Body)
        w.Write(body)
    })
GUIDE
    panic(http.ListenAndServe(os.Args[1]+":"+os.Args[2], mux))
}
""",
}


def block(language):
    return printed("applications", "Keys from the body", language)


class Recipe:
    def source(self, _, lines, __):
        return servers[self.language].replace("GUIDE", lines)

    def start_site(self, old="", new=""):
        rules = re.sub("1h|day", "300d", block("yaml")).replace("1000", "15")
        self.cluster(1, config=self.rules(rules), secret_keys="phone", address_keys="client_ip")
        self.site = self.app(lines=block(self.language).replace(old, new))

    def post(self, body, host=150, kind="application/json"):
        with Client(self.site.address, app_port, self.subnet.host(host)) as client:
            return client.request("POST", "/code", body=body, Content_Type=kind)

    def statuses(self, phones, host=150):
        return [self.post(json.dumps({"phone": str(phone)}), host).status for phone in phones]

    def test_codes_are_limited_per_phone_per_address_and_per_site(self):
        self.start_site()
        self.assertEqual(self.statuses(["+1 555 0100", "15550100", "1-555-0100", "(1)5550100"]), [200] * 3 + [429])
        self.assertEqual(self.statuses(range(20)), [200] * 7 + [429] * 13)
        self.assertEqual(self.statuses(range(6), host=151), [200] * 5 + [429])

    def test_the_handler_gets_the_whole_body(self):
        self.start_site()
        sent = {"padding": "x" * (self.bound - 100), "phone": "1"}
        body = json.dumps(sent).encode()
        for each in (body, [body[:7], body[7:]]):
            self.assertEqual(self.post(each).json(), sent)

    def test_a_wrong_body_is_no_error_of_the_server(self):
        self.start_site()
        for body in (b"", b"{", b"[]", b"[" * 50_000, b"\xff", b'{"phone": {}}'):
            self.assertIn(self.post(body).status, (200, 400, 429), body)

    def test_padding_hides_no_key_and_takes_bounded_memory(self):
        self.start_site()
        self.assertEqual(self.post(json.dumps({"padding": "x" * self.bound, "phone": "1"})).status, 413)
        megabytes = 400
        with contextlib.suppress(ConnectionError):  # the server need not read it all
            self.assertEqual(self.post([b'{"padding": "', *[b"x" * 2**20] * megabytes, b'"}']).status, 413)
        peak_kib = re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{self.site.pid()}/status").read_text())[1]
        self.assertLess(int(peak_kib) / 1024, megabytes * 0.75)


@unittest.skipUnless(python, f"expected FastAPI, found none; {advice}")
class FastApi(Recipe, ApplicationCase):
    language, bound = "python", 2**20

    def test_no_host_skips_the_limit(self):
        """Up to Starlette 1.0.0, such a header changes `request.url.path`."""
        self.start_site()
        self.statuses([1] * 3)
        with Client(self.site.address, app_port) as client:
            self.assertEqual(client.request("POST", "/code", body='{"phone": "1"}', Host="shop.test?").status, 429)

    def test_keys_may_read_the_start_of_a_body_of_any_size(self):
        self.start_site("request.json()", "anext(request.stream())")
        sent = "x" * 3 * self.bound
        self.assertEqual(self.post(json.dumps(sent)).json(), sent)


class Express(Recipe, ApplicationCase):
    language, bound = "js", 100 * 1024


class Go(Recipe, ApplicationCase):
    language, bound = "go", 10 * 2**20

    def test_a_key_from_a_form_leaves_a_large_upload_to_the_handler(self):
        self.start_site("json.NewDecoder(r.Body).Decode(&body)", 'body.Phone = r.FormValue("phone")')
        head = b'--a\r\nContent-Disposition: form-data; name="f"; filename="f"\r\n\r\n'
        answer = self.post(head + b"x" * 2 * self.bound + b"\r\n--a--\r\n", kind="multipart/form-data; boundary=a")
        self.assertEqual(answer.json(), 2 * self.bound)


if __name__ == "__main__":
    main()
