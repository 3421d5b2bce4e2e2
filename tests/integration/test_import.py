#!/usr/bin/env python3
"""`starling config import` at the prompt: what goes where, and exit codes."""

import json
import pathlib
import subprocess
import tempfile
import unittest

from harness import binary, free_of_settings, main

done, failed, usage = 0, 1, 2
examples = pathlib.Path(__file__).resolve().parents[1] / "unit" / "limits" / "import" / "examples"


class Import(unittest.TestCase):
    def run_import(self, *arguments, text=None):
        return subprocess.run([binary(), "config", "import", *arguments], input=text, capture_output=True, text=True,
                              env=free_of_settings(), timeout=30)

    def test_rules_go_to_stdout_and_notes_to_stderr(self):
        path = examples / "envoy-metrics.yaml"
        result = self.run_import("--from", "envoy", str(path))
        self.assertEqual(result.returncode, done, result)
        self.assertIn('match: {key1: "*"}', result.stdout)
        note = "detailed_metric: it only sets the names of metrics in Envoy's service"
        self.assertEqual(result.stderr.splitlines(), [f"{path}:4:5: note: {note}"])
        self.assertIn(f"# {result.stderr}".strip(), result.stdout)

    def test_strict_fails_if_anything_was_lost(self):
        lossy = ("domain: a\ndescriptors:\n- {key: b, metadata: {c: d}, rate_limit: {unit: day, requests_per_unit: 1}}\n")
        for arguments, code in (((), done), (("--strict",), failed)):
            result = self.run_import(*arguments, "--from", "envoy", "-", text=lossy)
            self.assertEqual(result.returncode, code)
            self.assertIn("standard input:3:12: not carried over: metadata", result.stderr)
        result = self.run_import("--strict", "--from", "envoy", str(examples / "envoy-order.yaml"))
        self.assertEqual((result.returncode, result.stderr), (done, ""))
        # Remarks are not losses.
        result = self.run_import("--strict", "--from", "kong", str(examples / "kong-global.yaml"))
        self.assertEqual(result.returncode, done)
        self.assertIn("note: ", result.stderr)

    def test_a_kong_with_too_many_plans_is_sent_to_the_plugin(self):
        plugins = [{"name": "rate-limiting", "config": {"hour": 100}}]
        kong = {"_format_version": "3.0", "services": [{"name": f"api{each}", "plugins": plugins} for each in range(50)],
                "consumers": [{"username": f"user{each}", "plugins": plugins} for each in range(1200)]}
        result = self.run_import("--from", "kong", "-", text=json.dumps(kong))
        self.assertEqual((result.returncode, result.stdout), (failed, ""))
        self.assertRegex(result.stderr, r"the plugin `starling`, which needs no import \(\S+/docs/kong\.md\)")

    def test_standard_input(self):
        text = (examples / "spinnaker-kebab.yaml").read_text()
        result = self.run_import("--from", "spinnaker", "-", text=text)
        self.assertEqual(result.returncode, done, result)
        self.assertIn("from standard input.", result.stdout)

    def test_files_of_a_directory_are_one_configuration(self):
        with tempfile.TemporaryDirectory() as folder:
            default, exception = pathlib.Path(folder, "a.yaml"), pathlib.Path(folder, "b.yaml")
            default.write_text("domain: a\ndescriptors:\n- {key: b, rate_limit: {unit: day, requests_per_unit: 5}}\n")
            exception.write_text("domain: a\ndescriptors:\n- {key: b, value: c, rate_limit: {unit: day, requests_per_unit: 9}}\n")
            for paths in ((folder,), (str(default), str(exception))):
                result = self.run_import("--from", "envoy", *paths)
                self.assertEqual(result.returncode, done, result)
                self.assertIn("- match: {b: c}\n        limits: [{requests: 9, per: 1d}]", result.stdout)
                self.assertIn(f"{exception}:3:1: note: the domain", result.stderr)

    def test_input_that_makes_no_sense(self):
        for text, message in (("", "standard input: expected a configuration"), ("{", "standard input:"),
                              ("a: 1", "standard input:1:1: expected a `domain`")):
            result = self.run_import("--from", "envoy", "-", text=text)
            self.assertEqual((result.returncode, result.stdout), (failed, ""), result)
            self.assertTrue(result.stderr.startswith(message), result.stderr)
        with tempfile.TemporaryDirectory() as folder:
            for path in (folder, f"{folder}/none"):
                result = self.run_import("--from", "envoy", path)
                self.assertEqual((result.returncode, result.stdout), (failed, ""), result)
                self.assertIn(path, result.stderr)

    def test_wrong_usage(self):
        for arguments in ((), ("x.yaml",), ("--from", "nginx", "x.yaml"), ("--from", "envoy"),
                          ("--from", "envoy", "a", "--strikt")):
            result = self.run_import(*arguments)
            self.assertEqual((result.returncode, result.stdout), (usage, ""), result)
            self.assertIn("--help", result.stderr)


if __name__ == "__main__":
    main()
