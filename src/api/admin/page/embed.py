#!/usr/bin/env python3
"""Joins the parts of the status page into one HTML document and writes it as a C++ file.

    embed.py OUTPUT PAGE.html STYLE.css SCRIPT.js...

@@STYLE@@ in the page is replaced by the style sheet, and @@SCRIPT@@ by all scripts in the given order, wrapped in one function in
strict mode. They must not contain the end tag of their element. The Content-Security-Policy allows only these two, by their
hashes. So if untrusted text ever gets into the page as markup, it does not run.
"""

import base64
import hashlib
import pathlib
import sys

bytes_a_line = 24


def policy_hash(text):
    return "'sha256-" + base64.b64encode(hashlib.sha256(text.encode()).digest()).decode() + "'"


def policy(style, script):
    return "; ".join((
        "default-src 'none'", f"script-src {policy_hash(script)}", f"style-src {policy_hash(style)}", "connect-src 'self'",
        "img-src data:", "base-uri 'none'", "form-action 'none'", "frame-ancestors 'none'"))


def put(page, place, text):
    if page.count(place) != 1:
        sys.exit(f"expected {place} once in the page, found it {page.count(place)} times")
    return page.replace(place, text)


def join(page, style, scripts):
    """Returns the document and its Content-Security-Policy."""
    script = '"use strict";\n(() => {\n' + "\n".join(scripts) + "})();\n"
    for text, end in ((style, "</style"), (script, "</script"), (script, "<!--")):
        if end in text.lower():
            sys.exit(f"expected no {end} in the page's parts, found one")
    return put(put(page, "@@STYLE@@", style), "@@SCRIPT@@", script), policy(style, script)


def cpp(html, rule):
    data = html.encode()
    lines = (", ".join(str(byte) for byte in data[start:start + bytes_a_line]) for start in range(0, len(data), bytes_a_line))
    rows = ",\n    ".join(lines)
    etag = hashlib.sha256(data + rule.encode()).hexdigest()[:16]
    return f'''// Written by page/embed.py.
#include "admin/embedded_page.hpp"

namespace starling::admin {{
namespace {{

constexpr unsigned char page[] = {{
    {rows}}};

}}  // namespace

const EmbeddedPage embedded_page{{
    .html = std::string_view(reinterpret_cast<const char*>(page), sizeof page),
    .etag = R"("{etag}")",
    .policy = R"({rule})",
}};

}}  // namespace starling::admin
'''


def main(output, page, style, *scripts):
    texts = [pathlib.Path(path).read_text(encoding="utf-8") for path in (page, style, *scripts)]
    pathlib.Path(output).write_text(cpp(*join(texts[0], texts[1], texts[2:])), encoding="ascii")


if __name__ == "__main__":
    if len(sys.argv) < 5:
        sys.exit("usage: embed.py OUTPUT PAGE.html STYLE.css SCRIPT.js...")
    main(*sys.argv[1:])
