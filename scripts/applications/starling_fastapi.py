"""Asks a Starling node before each request of a FastAPI or Starlette application, and reports its end. See docs/applications.md."""
import asyncio
import inspect
import logging
import math
import re
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from json import JSONDecodeError
from numbers import Number
from typing import Any
from uuid import UUID

from aiohttp import ClientError, ClientSession, ClientTimeout, TCPConnector
from starlette.applications import Starlette
from starlette.datastructures import MutableHeaders
from starlette.exceptions import HTTPException
from starlette.middleware.cors import CORSMiddleware
from starlette.requests import ClientDisconnect, HTTPConnection, Request
from starlette.responses import JSONResponse, Response
from starlette.types import ASGIApp, Message, Receive, Scope, Send

Keys = Mapping[str, str | int | float | UUID | None]
KeysOf = Callable[[Request], Keys | Awaitable[Keys]]
Skip = Callable[[Request], bool | Awaitable[bool]]
log = logging.getLogger(__name__)
body_bytes_max = 1 << 20  # that `keys` and `skip` may read
_whole_units = re.compile("hits|requests|bytes|estimated|(input_|output_|cached_|cache_write_)?tokens")
_currencies = re.compile("usd|eur|gbp|chf|jpy|cny|inr|krw|brl|cad|aud")
_retries_max = 5
_timeout_s = 2
_tick_s = 0.1


def limit(app: Starlette, node: str, keys: KeysOf, fail_open: bool = True, skip: Skip | None = None) -> None:
    """Limits each request and WebSocket by its `keys`, unless `skip` returns true for it."""
    has_cors = any(each.cls is CORSMiddleware for each in app.user_middleware)

    def is_exempt(request: Request) -> bool | Awaitable[bool]:
        # A preflight names no user. It may pass only if no handler will see it, because any client can send one.
        is_preflight = request.method == "OPTIONS" and {"origin", "access-control-request-method"} <= set(request.headers)
        return (has_cors and is_preflight) or (skip is not None and skip(request))

    app.add_middleware(StarlingMiddleware, node=node, keys=keys, fail_open=fail_open, skip=is_exempt)


def add_cost(request: HTTPConnection, model: str | None = None, **amounts: float) -> None:
    """Adds amounts, such as `tokens=1200`, to the report of this request."""
    for name, amount in list(amounts.items()):
        if not math.isfinite(amount):
            raise TypeError(f"starling: expected a finite number for {name}, found {amount}")
        if not _whole_units.fullmatch(name) and not _currencies.fullmatch(name):
            log.warning("starling: expected a unit such as tokens or usd, found %s; it is not counted", name)
            del amounts[name]
    for call in request.scope.get("starling.calls", ()):
        if call.has_ended:
            log.warning("starling: the request has ended, so this cost is not counted; add it in the handler or a BackgroundTask")
        call.model = model or call.model
        for name, amount in amounts.items():
            call.amounts[name] = call.amounts.get(name, 0) + amount


@dataclass
class _Call:
    query: dict[str, str]
    lease: str | None
    status: int | None = None
    has_ended: bool = False
    model: str | None = None
    amounts: dict[str, float] = field(default_factory=dict)

    def take_report(self) -> dict[str, str]:
        """What has not been reported yet."""
        report = {name: str(math.ceil(amount)) if _whole_units.fullmatch(name) else f"{amount:.6f}" for name, amount in self.amounts.items()}
        if report and self.model:
            report["model"] = self.model
        if self.lease:
            report |= {"starling-lease": self.lease, "status": str(self.status or "")}
        elif report:
            report = {key: value for key, value in self.query.items() if key != "hits"} | report
        self.lease, self.amounts = None, {}
        return report


class _Body:
    """Keeps what `keys` and `skip` read of a request's body, and gives it to the application again."""

    def __init__(self, scope: Scope, receive: Receive) -> None:
        self._receive, self._is_http = receive, scope["type"] == "http"
        self._kept, self._has_more = bytearray(), True
        self.is_read = False

    async def record(self) -> Message:
        if not self._is_http:
            return {"type": "http.request"}
        self.check_size()
        message = await self._receive()
        if message["type"] == "http.request":
            self._kept += message.get("body", b"")
            self._has_more, self.is_read = message.get("more_body", False), True
        self.check_size()
        return message

    def check_size(self) -> None:
        if len(self._kept) > body_bytes_max:
            raise HTTPException(413, f"expected a body of at most {body_bytes_max} bytes")

    async def replay(self) -> Message:
        if not self.is_read:
            return await self._receive()
        kept, self._kept, self.is_read = self._kept, bytearray(), False
        return {"type": "http.request", "body": bytes(kept), "more_body": self._has_more}


class StarlingMiddleware:
    def __init__(self, app: ASGIApp, node: str, keys: KeysOf, fail_open: bool = True, skip: Skip | None = None) -> None:
        self.app, self.node, self.keys, self.fail_open, self.skip = app, node, keys, fail_open, skip
        self._sessions: dict[asyncio.AbstractEventLoop, tuple[ClientSession, asyncio.Task[None]]] = {}
        self._retries: set[asyncio.Task[None]] = set()  # The event loop does not keep its tasks alive.

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] not in ("http", "websocket") or self in scope.get("starling.passed", ()):  # as after an internal redirect
            return await self.app(scope, receive, send)
        scope.setdefault("state", {})
        body = _Body(scope, receive)
        try:
            query = await self._read_keys(scope, body)
        except ClientDisconnect:
            return None
        except HTTPException as error:  # The application's own handlers do not see the errors of a middleware.
            return await JSONResponse({"message": error.detail}, error.status_code, error.headers)(scope, receive, send)
        if query is None:
            return await self.app(scope, body.replay, send)
        return await self._limit(query, scope, body.replay, send)

    async def _read_keys(self, scope: Scope, body: _Body) -> dict[str, str] | None:
        """Returns None for a request that is exempt."""
        request = Request({"method": "GET", **scope, "type": "http"}, body.record)  # A WebSocket begins as a GET.
        try:
            is_exempt = self.skip and await _resolved(self.skip(request))
            query = None if is_exempt else _query_of(await _resolved(self.keys(request)))
        except (JSONDecodeError, UnicodeDecodeError, RecursionError) as error:
            if body.is_read:
                raise HTTPException(400, "expected JSON in the body") from error
            raise
        finally:
            await request.close()
        body.check_size()  # Even if `keys` has caught the error: a client must not hide its key behind padding.
        return query

    async def _limit(self, query: dict[str, str], scope: Scope, receive: Receive, send: Send) -> None:
        status, headers, body = await self._ask("GET", "/v1/check", query)
        if status == 400:
            log.warning("starling refuses a check: %s", body.decode(errors="replace"))
        shown = {name: value for name, value in headers.items() if re.search("(?i)ratelimit|retry|anew", name)}
        if status != 200 and not (status >= 500 and self.fail_open):
            if scope["type"] == "websocket" and "websocket.http.response" not in scope.get("extensions", {}):
                return await send({"type": "websocket.close"})  # Such a server can only answer 403.
            return await Response(body, status, shown, "application/json")(scope, receive, send)

        call = _Call(query, headers.get("Starling-Lease"))
        scope.setdefault("starling.calls", []).append(call)
        scope["starling.passed"] = (*scope.get("starling.passed", ()), self)

        async def watch(message: Message) -> None:
            if message["type"] in ("http.response.start", "websocket.http.response.start", "websocket.accept"):
                call.status = message.get("status", 101)
                message = {"headers": [], **message}
                MutableHeaders(scope=message).update(shown)
            elif message["type"] == "websocket.close":
                call.status = call.status or 403
            elif message["type"] == "http.response.body" and not message.get("more_body"):
                await self._report(call)  # Neither the client's next request nor a background task finds the call running.
            await send(message)

        try:
            await asyncio.sleep(int(headers.get("Starling-Wait", 0)) / 1000)
            return await self.app(scope, receive, watch)
        except Exception:
            call.status = call.status or 500
            raise
        finally:
            call.has_ended = True
            await self._report(call)

    async def _report(self, call: _Call) -> None:
        if report := call.take_report():
            await asyncio.shield(self._send(report, _retries_max))  # A hang-up can cancel this task.

    async def _send(self, report: dict[str, str], retries: int, pause_s: float = 0) -> None:
        """Waits only for the first try. A report with a lease counts once, so it can be repeated while a node restarts."""
        await asyncio.sleep(pause_s)
        status, _, body = await self._ask("POST", "/v1/report", report)
        if status in (502, 503, 504) and "starling-lease" in report and retries > 0:
            retry = asyncio.create_task(self._send(report, retries - 1, pause_s=1))
            self._retries.add(retry)
            retry.add_done_callback(self._retries.discard)
        elif status != 200:
            log.warning("starling has not taken a report: %d %s", status, body.decode(errors="replace"))

    async def _ask(self, method: str, path: str, query: dict[str, str]) -> tuple[int, Mapping[str, str], bytes]:
        try:
            async with _timeout_by_ticks(), self._session().request(method, path, params=query) as answer:
                return answer.status, answer.headers, await answer.read()
        except (ClientError, TimeoutError) as error:
            log.warning("starling does not answer: %s", type(error).__name__)  # Its text can have the keys.
            return 503, {}, b"{}"

    def _session(self) -> ClientSession:
        """One for each event loop: a mounted application has no lifespan, and a TestClient can start a loop for each request."""
        loop = asyncio.get_running_loop()

        async def close_with_loop() -> None:
            try:
                await loop.create_future()
            finally:
                await self._sessions.pop(loop)[0].close()

        if loop not in self._sessions:
            # The pool has no bound, because a flood would time out in its queue, and pass.
            # A check can overtake the report of the caller's last call. With the header, the node waits for that.
            session = ClientSession(self.node, connector=TCPConnector(limit=0), timeout=ClientTimeout(), headers={"Starling-Ask-Twice": "1"})
            self._sessions[loop] = session, loop.create_task(close_with_loop())
        return self._sessions[loop][0]


@asynccontextmanager
async def _timeout_by_ticks() -> AsyncIterator[None]:
    """A handler that blocks the event loop costs only one tick, so the node is not taken for dead."""
    loop = asyncio.get_running_loop()
    timer: asyncio.TimerHandle

    def tick(count: int) -> None:
        nonlocal timer
        if count * _tick_s >= _timeout_s:
            timeout.reschedule(loop.time())
        else:
            timer = loop.call_later(_tick_s, tick, count + 1)

    async with asyncio.timeout(None) as timeout:
        timer = loop.call_later(_tick_s, tick, 1)
        try:
            yield
        finally:
            timer.cancel()


async def _resolved(value: Any) -> Any:
    return await value if inspect.isawaitable(value) else value


def _query_of(keys: Keys) -> dict[str, str]:
    if not isinstance(keys, Mapping):
        raise TypeError(f"starling: expected a dict of keys, found {type(keys).__name__}; to exempt a request, use `skip`")
    query = {}
    for key, value in keys.items():
        if not isinstance(value, str | Number | UUID | None):
            raise TypeError(f"starling: expected a string, a number or None for {key}, found {type(value).__name__}")
        if value is not None:
            query[key] = (value if isinstance(value, str) else str(value))[:4096]  # A huge key must not make the check fail.
        elif key != "hits" and not key.startswith("starling-"):
            query[key] = ""  # Without the key, its rule would not apply.
    return query
