#!/usr/bin/env python3
"""Tests may import from scripts/lib; no script imports from tests."""

import ast
import pathlib
import sys
import unittest

tree = pathlib.Path(__file__).resolve().parents[2]


def names_below(folder):
    """Every name by which a module or package in `folder` could be imported."""
    return {part for path in folder.rglob("*.py") for part in path.relative_to(tree).with_suffix("").parts}


of_tests = names_below(tree / "tests") - names_below(tree / "scripts") - sys.stdlib_module_names


def breaches(source):
    """The statements that import from tests, or that make it possible."""
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, (ast.Import, ast.ImportFrom)):
            modules = [each.name for each in node.names] if isinstance(node, ast.Import) else [node.module or ""]
            if of_tests & {module.partition(".")[0] for module in modules}:
                yield ast.unparse(node)
        elif isinstance(node, (ast.Expr, ast.Assign, ast.AugAssign)):
            text = ast.unparse(node)
            if text.startswith("sys.path") and "tests" in text:
                yield text


class Imports(unittest.TestCase):
    def test_no_script_imports_from_tests(self):
        paths = [path for path in (tree / "scripts").rglob("*")
                 if path.is_file() and (path.suffix == ".py" or path.read_bytes().startswith(b"#!/usr/bin/env python3"))]
        self.assertIn(tree / "scripts/chaos", paths)
        found = [f"{path}: {text}" for path in paths for text in breaches(path.read_bytes())]
        self.assertEqual(found, [], "move what both need to scripts/lib")

    def test_each_way_to_do_it_is_found(self):
        for source in ("import harness", "from harness.node import Node", "from tests.integration import harness",
                       "sys.path.append('tests/interop')", "sys.path[:0] = [str(tree / 'tests')]"):
            self.assertEqual(list(breaches(source)), [source])


if __name__ == "__main__":
    unittest.main()
