#!/usr/bin/env python3
"""Applications in the shapes that their frameworks teach, with and without the lines of docs/applications.md."""

import re
import unittest

from gateways import Client, main
from gateways.sites import handshake, password, session, upload
from test_applications import ApplicationCase, advice, app_port, blocks, python

# Each has a list of addresses and a rewrite before Starling, and its other parts behind it.
servers = {
    "python": """
import sys, uvicorn
from fastapi import Cookie, Depends, FastAPI, HTTPException, Request, Response, WebSocket
from fastapi.middleware.gzip import GZipMiddleware
from fastapi.responses import RedirectResponse, StreamingResponse
from fastapi.security import HTTPBasic
from fastapi.staticfiles import StaticFiles
app, mounted = FastAPI(), FastAPI()
app.add_middleware(GZipMiddleware)
GUIDE
@app.middleware("http")
async def entrance(request, go_on):
    if request.url.path == "/office" and request.client.host != "192.0.2.1": return Response(status_code=403)
    request.scope["path"] = request.scope["path"].replace("/v1/", "/")
    return await go_on(request)
async def echo(request: Request):
    return [request.method, str(request.url), request.headers.items(), len(await request.body())]
def has_session(session=Cookie(None)):
    if not session: raise HTTPException(401)
for each in (app, mounted): each.api_route("/echo", methods=["GET", "POST"])(echo)
app.get("/password", dependencies=[Depends(HTTPBasic())])(echo)
app.get("/account", dependencies=[Depends(has_session)])(echo)
app.get("/old")(lambda: RedirectResponse("/echo", 302))
app.get("/fail")(lambda: 1 / 0)
app.get("/stream")(lambda: StreamingResponse(iter(["a", "b"])))
class Again:
    async def __call__(self, scope, receive, send): await app({**scope, "path": "/echo"}, receive, send)
app.add_route("/again", Again())
@app.websocket("/socket")
async def talk(socket: WebSocket):
    await socket.accept()
app.mount("/mounted", mounted)
app.mount("/static", StaticFiles(directory="WWW"))
for status in (404, 500): app.add_exception_handler(status, lambda *_, status=status: Response("sorry", status))
uvicorn.run(app, host=sys.argv[1], port=int(sys.argv[2]), access_log=False)
""",
    "js": """
import express from "express";
const app = express();
app.use("/office", (request, response, next) => request.ip === "192.0.2.1" ? next() : response.sendStatus(403));
app.use((request, response, next) => { request.url = request.url.replace("/v1/", "/"); next(); });
GUIDE
const echo = [express.raw({ type: () => true, limit: "9mb" }),
  (request, response) => response.json([request.method, request.url, request.headers, request.body?.length])];
const needs = (name) => (request, response, next) => request.get(name) ? next() : response.sendStatus(401);
app.all("/echo", echo).get("/password", needs("Authorization"), echo).get("/account", needs("Cookie"), echo);
app.get("/old", (request, response) => response.redirect("/echo"));
app.get("/fail", async () => { throw new Error(); });
app.get("/stream", (request, response) => response.write("a", () => response.end("b")));
app.get("/again", (request, response, next) => { request.url = "/echo"; app(request, response, next); });
app.use("/mounted", express().all("/echo", echo)).use("/static", express.static("WWW"));
app.use((request, response) => response.status(404).send("sorry"));
app.use((error, request, response, next) => response.status(500).send("sorry"));
app.listen(process.argv[3], process.argv[2]).on("upgrade", (request, socket) => socket.end("HTTP/1.1 101 \\r\\n\\r\\n"));
""",
    "go": """
package main
import ("fmt"; "io"; "net"; "net/http"; "net/url"; "os"; "strings")
type W = http.ResponseWriter
type R = *http.Request
var _ = url.Parse
func echo(w W, r R) {
    size, _ := io.Copy(io.Discard, r.Body)
    fmt.Fprint(w, r.Method, r.URL, r.Header, r.ContentLength, size)
}
func main() {
    mux := http.NewServeMux()
GUIDE
    mux.HandleFunc("/echo", echo)
    mux.HandleFunc("/password", func(w W, r R) { if _, _, ok := r.BasicAuth(); ok { echo(w, r) } else { w.WriteHeader(401) } })
    mux.HandleFunc("/account", func(w W, r R) { if len(r.Cookies()) > 0 { echo(w, r) } else { w.WriteHeader(401) } })
    mux.Handle("/old", http.RedirectHandler("/echo", 302))
    mux.HandleFunc("/fail", func(W, R) { panic(1) })
    mux.HandleFunc("/stream", func(w W, r R) { fmt.Fprint(w, "a"); w.(http.Flusher).Flush(); fmt.Fprint(w, "b") })
    mux.HandleFunc("/again", func(w W, r R) { r.URL.Path = "/echo"; handler.ServeHTTP(w, r) })
    mux.HandleFunc("/socket", func(w W, r R) {
        wire, _, _ := w.(http.Hijacker).Hijack()
        fmt.Fprint(wire, "HTTP/1.1 101 \\r\\n\\r\\n")
        wire.Close()
    })
    mux.Handle("/mounted/", http.StripPrefix("/mounted", mux))
    mux.Handle("/static/", http.StripPrefix("/static", http.FileServer(http.Dir("WWW"))))
    panic(http.ListenAndServe(os.Args[1]+":"+os.Args[2], http.HandlerFunc(func(w W, r R) {
        defer func() { if recover() != nil { http.Error(w, "sorry", 500) } }()
        if ip, _, _ := net.SplitHostPort(r.RemoteAddr); r.URL.Path == "/office" && ip != "192.0.2.1" { w.WriteHeader(403); return }
        r.URL.Path = strings.Replace(r.URL.Path, "/v1/", "/", 1)
        handler.ServeHTTP(w, r)
    })))
}
""",
}
visits = [
    (200, "/echo?a=%26", {}),
    (200, "/echo", {"body": upload}),
    (200, "/echo", {"body": [upload, b"end"]}),
    (200, "/password", password),
    (401, "/password", {}),
    (200, "/account", session),
    (401, "/account", {}),
    (403, "/office", {}),
    (200, "/v1/echo", {}),
    (200, "/again", {}),
    (200, "/mounted/echo", {}),
    (302, "/old", {}),
    (404, "/none", {}),
    (500, "/fail", {}),
    (200, "/stream", {}),
    (200, "/static/page.txt", {}),
    (206, "/static/page.txt", {"Range": "bytes=1-"}),
    (101, "/socket", handshake),
]


def seen(app, target, more):
    with Client(app.address, app_port) as client:
        answer = client.request("POST" if "body" in more else "GET", target, Host="shop", X_User="alice", **more)
    headers = sorted(each for each in answer.headers.items() if not re.search("(?i)^date|ratelimit", each[0]))
    return answer.status, headers, answer.body


class Difference:
    without_starling = ""
    uncounted = ("/office",)

    def source(self, _, lines, __):
        lines = lines if self.has_starling else self.without_starling
        return servers[self.language].replace("GUIDE", lines).replace("WWW", str(self.directory))

    def test_only_the_limit_changes(self):
        (self.directory / "page.txt").write_text("page")
        limit = sum(target not in self.uncounted for _, target, _ in visits)
        node = self.node_with(f"limits: [{{requests: {limit}, per: year}}], at_once: 99")  # with leases
        self.has_starling = False
        plain = self.app()
        self.has_starling = True
        limited = self.app(lines=blocks(self.language)[0])
        expected = [seen(plain, target, more) for _, target, more in visits]
        self.assertEqual([each[0] for each in expected], [each[0] for each in visits])
        for (_, target, more), right in zip(visits, expected, strict=True):
            before = node.total(user="alice")
            self.assertEqual(seen(limited, target, more), right, target)
            self.assertEqual(node.total(user="alice") - before, target not in self.uncounted, target)
        self.assertEqual(seen(limited, "/echo", {})[0], 429)
        node.kill()
        self.assertEqual([seen(limited, target, more) for _, target, more in visits], expected)


@unittest.skipUnless(python, f"expected FastAPI, found none; {advice}")
class FastApi(Difference, ApplicationCase):
    language = "python"


class Express(Difference, ApplicationCase):
    language = "js"
    uncounted = ("/office", "/socket")  # an exception: the guide warns that WebSockets bypass Express


class Go(Difference, ApplicationCase):
    language = "go"
    without_starling = "handler := mux"


if __name__ == "__main__":
    main()
