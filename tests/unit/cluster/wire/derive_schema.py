#!/usr/bin/env python3
"""A schema of the future: it has a namespace of its own, and fields that nobody knows yet at the end of every table.

    derive_schema.py INPUT OUTPUT
"""
import re
import sys

FUTURE = """
  future_number:uint64 = 7;
  future_flag:bool;
  future_text:string;
  future_list:[uint64];
"""

source, target = sys.argv[1:3]
with open(source, encoding="utf-8") as file:
    schema = file.read()
schema, replaced = re.subn(r"^namespace .*;$", "namespace starling.wire.future;", schema, flags=re.MULTILINE)
assert replaced == 1, "expected exactly one namespace"
schema, tables = re.subn(r"^(table \w+ \{.*?)^\}", rf"\1{FUTURE}}}", schema, flags=re.MULTILINE | re.DOTALL)
assert tables != 0, "expected tables"
with open(target, "w", encoding="utf-8") as file:
    file.write(schema)
