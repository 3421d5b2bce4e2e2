#!/usr/bin/env python3
"""Fetches each URL of its input, within a quota that all workers share. See docs/applications.md.

    worker.py http://127.0.0.1:8080 acme <urls.txt
"""
import asyncio
import logging
import sys

from aiohttp import ClientError, ClientSession, ClientTimeout


async def wait_for_turn(session: ClientSession, node: str, **keys: str) -> None:
    """Returns when one call may be made. Raises RuntimeError if waiting cannot help."""
    while True:
        try:
            async with session.get(f"{node}/v1/check", params={**keys, "explain": "1"}, timeout=ClientTimeout(total=2)) as answer:
                if answer.status >= 500:
                    answer.raise_for_status()
                decision = await answer.json()
        except (ClientError, TimeoutError) as error:
            logging.getLogger(__name__).warning("starling does not answer: %s", type(error).__name__)
            await asyncio.sleep(1)
            continue
        if answer.status == 200:
            if not decision["limits"]:  # A misspelled key would otherwise lift the quota.
                raise RuntimeError(f"expected a rule that matches {keys}, found none")
            return
        if "Retry-After" not in answer.headers:
            raise RuntimeError(f"expected a time to wait, found {answer.status} {decision}")
        # Only token buckets give milliseconds.
        wait_ms = answer.headers.get("Retry-After-Ms") or 1000 * int(answer.headers["Retry-After"])
        await asyncio.sleep(int(wait_ms) / 1000)


async def main(node: str, vendor: str) -> None:
    async with ClientSession() as session:
        for url in map(str.strip, sys.stdin):
            await wait_for_turn(session, node, vendor=vendor)
            async with session.get(url) as answer:
                print(answer.status, len(await answer.read()), url, flush=True)


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
