"""Asks a Starling node before each request of a FastAPI application. See docs/applications.md."""
import logging
import re
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager

from aiohttp import ClientError, ClientSession, ClientTimeout, TCPConnector
from fastapi import APIRouter, FastAPI, Request, Response


def limit(app: FastAPI, node: str, keys: Callable[[Request], dict[str, str]], fail_open: bool = True) -> None:
    async def connect(_: FastAPI) -> AsyncIterator[dict[str, ClientSession]]:
        # The pool has no bound, because a flood would time out in its queue, and pass.
        async with ClientSession(node, connector=TCPConnector(limit=0), timeout=ClientTimeout(total=2)) as session:
            yield {"starling": session}
    app.include_router(APIRouter(lifespan=asynccontextmanager(connect)))

    @app.middleware("http")
    async def check(request: Request, call_next: Callable) -> Response:
        query = {key: value[:4096] for key, value in keys(request).items()}  # A huge key must not make the check fail.
        try:
            async with request.state.starling.get("/v1/check", params=query) as answer:
                body = await answer.read()
        except (ClientError, TimeoutError) as error:
            logging.getLogger(__name__).warning("starling does not answer: %s", type(error).__name__)  # Its text can have the keys.
            return await call_next(request) if fail_open else Response(status_code=503)
        passes = answer.status == 200 or (answer.status >= 500 and fail_open)
        response = await call_next(request) if passes else Response(body, answer.status, media_type=answer.content_type)
        response.headers.update({name: value for name, value in answer.headers.items() if re.search("(?i)ratelimit|retry|anew", name)})
        return response
