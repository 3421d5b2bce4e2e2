#!/usr/bin/env python3
"""Writes the C++ file for descriptions.hpp.

    embed_descriptions.py OUTPUT FILE.json...
"""

import pathlib
import sys


def branch(path: pathlib.Path) -> str:
    numbers = ",".join(str(byte) for byte in path.read_bytes())
    return f"""  if (path == "/v1/{path.name}") {{
    static constexpr unsigned char text[] = {{{numbers}}};
    return std::string_view(reinterpret_cast<const char*>(text), sizeof text);
  }}
"""


def main(output: str, *inputs: str) -> None:
    branches = "".join(branch(pathlib.Path(each)) for each in inputs)
    pathlib.Path(output).write_text(f"""// Written by embed_descriptions.py.
#include "admin/descriptions.hpp"

std::optional<std::string_view> starling::admin::description_at(std::string_view path) {{
{branches}  return std::nullopt;
}}
""", encoding="ascii")


if __name__ == "__main__":
    main(*sys.argv[1:])
