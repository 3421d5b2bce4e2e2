"""What a client can send instead of its plain API key, and a client that sends it byte for byte, by HTTP/1.1 and HTTP/2.

Libraries refuse or mend most of these requests, so they are written by hand. $STARLING_SEED draws other ones.
"""

import contextlib
import dataclasses
import os
import random
import socket
import struct

from harness import patience

seed = int(os.environ.get("STARLING_SEED", "1"))
# The headers that carry a key, each with what stands before it.
one_header = (("X-Api-Key", ""),)
model_headers = (("Authorization", "Bearer "), ("X-Api-Key", ""), ("X-Goog-Api-Key", ""), ("Api-Key", ""),
                 ("X-LiteLLM-Api-Key", "Bearer "))
# Those of a node's errors that no client of a gateway may cause.
failures = ("stream_malformed", "protocol_violated", "method_unsupported", "message_malformed", "handler_failed")
# A limit that would apply instead of the rules. Targets without a path could put it right behind a gateway's /v1/check.
own_limit = "starling-name=mine&starling-limit=999/1s"
targets_with_limit = tuple(before + own_limit for before in (
    "/?", "/chat?a&", "/chat%3F", "/chat&", "/..?", "/%2e%2e/check?", "//?", "?", "*?", "http://shop.example?", "/v1/check?", "/_starling?"))


@dataclasses.dataclass(frozen=True)
class Spelling:
    headers: tuple
    method: str = "POST"
    path: str = "/chat"


def table(key, kinds):
    found = []
    for name, scheme in kinds:
        plain, invented = (name, scheme + key), (name, f"{scheme}invented-{len(found)}")
        values = [f"{before}{scheme}{key}{after}" for before, after in (("", " "), ("", "\t"), ("", " \t "), (" ", ""), ("\t", "\t\t"))]
        if scheme:
            values += [f"{each}{key}" for each in ("bearer ", "BEARER ", "Bearer  ", "Bearer\t", "bEaReR \t ")]
        found += [[(name, value)] for value in values]
        found += [[(name.upper(), plain[1])], [plain, plain], [plain, invented], [invented, plain], [(name, ""), plain], [plain, (name, "")],
                  [(name, "\t"), plain], [invented, *[(f"x-filler-{number}", "1") for number in range(90)], plain]]
        found += [[(other, f"{before}invented"), plain] for other, before in kinds if other != name]
    plain = (kinds[0][0], kinds[0][1] + key)
    odd = [("X-Request-Id", "a "), ("Traceparent", "\ta\t"), ("User-Agent", "\xff\xfe"), ("X-Odd", "a\x01\x7f"), ("X-Empty", ""),
           ("X-Forwarded-For", "\xff, "), ("X-Forwarded-Uri", "/\t"), ("Starling-Secret", ","), ("Starling-Address", "principal")]
    return [*(Spelling(tuple(each)) for each in found), *(Spelling((plain, each)) for each in odd),
            *(Spelling((plain,), method) for method in ("FOO", "post", "PROPFIND")),
            *(Spelling((plain,), path=path) for path in ("/chat?\xff", "/chat?%zz&hits=0", "/chat?a#b", *targets_with_limit))]


def drawn(key, kinds, count):
    chance = random.Random(seed)

    def space(least=0):
        return "".join(chance.choices(" \t", k=chance.randint(least, 3)))

    def cased(text):
        return "".join(chance.choice((letter.lower(), letter.upper())) for letter in text)

    def line(value):
        name, scheme = chance.choice(kinds)
        return cased(name), space() + (cased(scheme.strip()) + space(1) if scheme else "") + value + space()

    def one():
        others = chance.choices([key, "", f"invented-{chance.random()}", "\xff", ","], k=chance.choice([0, 0, 1, 2]))
        return Spelling(tuple(chance.sample([line(value) for value in (key, *others)], len(others) + 1)))

    return [one() for _ in range(count)]


def has_key(headers, key):
    """True if a service could find the key in these pairs of name and value."""
    return any(value.split()[-1:] == [key] and ("," not in value or name.lower() == "authorization") for name, value in headers)


def send_by_http_1(address, port, spelling):
    lines = "".join(f"{name}: {value}\r\n" for name, value in spelling.headers)
    head = f"{spelling.method} {spelling.path} HTTP/1.1\r\nHost: shop.example\r\nConnection: close\r\nContent-Length: 0\r\n{lines}\r\n"
    with socket.create_connection((address, port), 20 * patience()) as link, contextlib.suppress(ConnectionError):
        link.sendall(head.encode("latin-1"))
        link.recv(1)


def send_by_http_2(address, port, spelling):
    def text(value):
        assert len(value) < 127, "a longer text needs more bytes for its length (RFC 7541, 5.1)"
        return bytes([len(value)]) + value.encode("latin-1")

    def frame(kind, flags, stream, payload):
        return len(payload).to_bytes(3, "big") + struct.pack("!BBI", kind, flags, stream) + payload

    headers, reset, settings, goaway, ends_stream_and_headers = 1, 3, 4, 7, 5
    fields = [(":method", spelling.method), (":scheme", "http"), (":authority", "shop.example"), (":path", spelling.path), *spelling.headers]
    block = b"".join(b"\0" + text(name.lower()) + text(value) for name, value in fields)
    with socket.create_connection((address, port), 20 * patience()) as link, link.makefile("rb") as frames, contextlib.suppress(ConnectionError):
        link.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(settings, 0, 0, b"") + frame(headers, ends_stream_and_headers, 1, block))
        while (head := frames.read(9)) and head[3] not in (headers, reset, goaway):
            frames.read(int.from_bytes(head[:3], "big"))


def assert_none_gets_through(case, key, kinds, senders, arrived, nodes):
    """`key` has used up its limit. Each of `senders` takes a Spelling. `arrived` has the headers of each request at the service."""
    name, scheme = kinds[0]
    for number, send in enumerate(senders):
        send(Spelling(((name, f"{scheme}fresh-{number}"),)))
        case.assertTrue(has_key(arrived[-1], f"fresh-{number}"), "a plain request with another key must pass")
    through = []
    for spelling in [*table(key, kinds), *drawn(key, kinds, 100)]:
        for number, send in enumerate(senders):
            before = len(arrived)
            send(spelling)
            through += [(number, spelling) for headers in arrived[before:] if has_key(headers, key)]
    case.assertFalse(through, f"seed {seed}")
    errors = [{each: node.metrics().sum("starling_front_end_errors_total", reason=each) for each in failures} for node in nodes]
    case.assertEqual(errors, [dict.fromkeys(failures, 0)] * len(nodes))
