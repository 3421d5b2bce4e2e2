#!/usr/bin/env python3
"""protocol/openapi.json and protocol/rules.schema.json say what the binary does.

STARLING_SEED and STARLING_EXAMPLES give Schemathesis another seed, and more requests for each operation.
"""

import copy
import importlib
import json
import os
import pathlib
import re
import subprocess
import sys

tree = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(tree / "tests/integration"))

from harness import (
    ADMIN_PORT,
    HTTP_PORT,
    ClusterCase,
    long_window,
    main,
    patience,
    request,
    skip,
    wait_until,
)
from python_libraries import has_libraries

if not has_libraries("schemathesis", "openapi_python_client", "jsonschema"):
    skip("expected Schemathesis and openapi-python-client, found none; run scripts/interop --install --only descriptions")

import jsonschema
import schemathesis
import yaml

os.environ["no_proxy"] = "*"
document = json.loads((tree / "protocol/openapi.json").read_bytes())
schema = json.loads((tree / "protocol/rules.schema.json").read_bytes())
methods = {"get", "put", "post", "delete", "patch"}

# The examples of the document name these rules. The other keys bring out the optional fields of responses.
rules = """
prices: {usd: {model-x: {input: 2.50, output: 10}}}
rules:
  - name: api
    match: {user: "*"}
    limits: [{requests: 3, per: WINDOW}]
    overrides: [{match: {user: acme}, unlimited: true}, {match: {user: new}, limits: [{requests: 9, per: 1s}], learning: true}]
    ignore_case: [user]
    ignoring: [probe]
    message: Slow down.
  - {name: plan, renamed_from: budget, match: {team: "*"}, limits: [{usd: 50, per: year}], expected_cost: 0.01, at_once: 5}
  - {name: login, match: {client_ip: "*"}, limits: [{requests: 1, per: WINDOW}], ban: 1h}
  - {name: failures, match: {account: "*"}, limits: [{requests: 1, per: 1h}], count_statuses: [4xx], count_open: true}
  - {name: scanners, match: {visitor: "*"}, limits: [{requests: 1, per: 1h}], count_statuses: [404], count_open: false}
  - {name: bucket, match: {vendor: "*"}, limits: [{requests: 1, per: 10m, burst: 1, delay: 10m}]}
  - {name: capacity, match: {tenant: "*"}, by: [], limits: [{requests: 2, per: 1h, burst: 20}]}
  - {name: tenants, match: {tenant: "*"}, limits: [{requests: 20, per: 10h}], algorithm: sliding_window, shrinks_with: capacity}
  - {name: short, match: {page: "*"}, limits: [{requests: 100, per: 1s}]}
""".replace("WINDOW", long_window()[0])


def ports_of(item):
    """The tag tells the port. With `servers` for each path, generated clients ignore the host that they are given."""
    if item is document["paths"]["/v1/check"]:
        return [HTTP_PORT, ADMIN_PORT]
    return [HTTP_PORT if any(item[each]["tags"] == ["check"] for each in methods & item.keys()) else ADMIN_PORT]


def document_for(port):
    """The routes of one port. Without `servers`, a tool can only ask the test's node. Fields that are not described are errors."""
    def tighten(part):
        part.pop("servers", None)
        return {"additionalProperties": False, **part} if "properties" in part else part

    paths = {path: item for path, item in document["paths"].items() if port in ports_of(item)}
    return json.loads(json.dumps({**document, "paths": paths}), object_hook=tighten)


def sources(*patterns):
    return "".join(path.read_text(encoding="utf-8") for pattern in patterns for path in tree.glob("src/api/" + pattern))


class OpenApi(ClusterCase):
    def setUp(self):
        super().setUp()
        self.asked, _ = self.cluster(2, config=self.rules(rules), log_level="info")

    def url(self, port):
        return f"http://{self.asked.address}:{port}"

    def tool(self, *arguments, **environment):
        done = subprocess.run([sys.executable, "-m", *arguments], cwd=self.directory, env=os.environ | environment, capture_output=True, text=True,
                              timeout=500 * patience(), check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def test_the_document_is_valid_and_the_node_serves_both_files(self):
        schemathesis.openapi.from_dict(copy.deepcopy(document)).validate()
        for name, expected in (("openapi.json", document), ("rules.schema.json", schema)):
            self.assertTrue(self.asked.get(f"/v1/{name}").json() == expected, f"expected protocol/{name}, found another; build again")

    def test_it_has_the_routes_and_methods_of_both_ports(self):
        routes = set(re.findall(r'path [=!]?= "(/[\w/.]*)"', sources("admin/*pp", "check/*_api.*pp")))
        routes.update(re.findall(r'_path = "(/[\w/.]*)"', sources("check/paths.hpp")))
        for port in (HTTP_PORT, ADMIN_PORT):
            routes.update(re.findall(r" (/[\w/.]*)", self.asked.get("/unknown", port).json()["message"]))
        self.assertEqual(routes | {"/v1/check/{path}"}, set(document["paths"]))
        for path, item in document["paths"].items():
            if "/check" in path or not methods & item.keys():
                continue
            for port in (HTTP_PORT, ADMIN_PORT):
                served = {each for each in methods if request(self.asked.address, port, path, each.upper()).status not in (404, 405)}
                self.assertEqual(served, methods & item.keys() if port in ports_of(item) else set(), (path, port))

    def test_it_has_the_parameters_of_a_check(self):
        shared = document["components"]["parameters"]
        listed = [shared[each["$ref"].rpartition("/")[2]] if "$ref" in each else each
                  for each in document["paths"]["/v1/check"]["get"]["parameters"]]
        self.assertEqual({each["name"] for each in listed if each["in"] == "query"},
                         {"keys", *re.findall(r'key == "([\w-]+)"', sources("http/query.cpp"))})

    def test_it_describes_the_responses_of_a_node_in_use(self):
        """Drawn requests seldom reach a denial, a ban or a list with rows."""
        apis = {port: schemathesis.openapi.from_dict(document_for(port)) for port in (HTTP_PORT, ADMIN_PORT)}
        schemathesis.checks.load_all_checks()
        checks = schemathesis.checks.CHECKS.get_by_names(
            [f"{part}_conformance" for part in ("status_code", "content_type", "response_headers", "response_schema")])

        def call(method, path, status=200, **parts):
            item = document["paths"][path]
            if body := item[method].get("requestBody"):
                parts.update(body=body["content"]["application/json"]["example"], media_type="application/json")
            port = ports_of(item)[0]
            answer = apis[port][path][method].Case(**parts).call_and_validate(base_url=self.url(port), checks=checks)
            self.assertEqual(answer.status_code, status, answer.text)
            return answer

        callers = {"user": "alice", "team": "red", "vendor": "acme", "client_ip": "192.0.2.7"}
        call("get", "/v1/check", query=callers)
        call("post", "/v1/report", query={"team": "red", "usd": "1.5"})
        call("get", "/v1/check", query={"vendor": "acme", "starling-wait": "1h"})
        for more in ({}, {"explain": 1}, {"starling-headers": "openai"}, {"starling-headers": "spinnaker"}):
            for accept in ("application/json", "application/problem+json", "text/plain"):
                call("get", "/v1/check", 429, query=callers | more, headers={"Accept": accept})
        call("get", "/v1/check", 403, query={"client_ip": "192.0.2.7", "deny_status": 403})
        self.asked.hit(13, tenant="noisy")
        self.assertIn("crowded", call("get", "/v1/check", 429, query={"tenant": "noisy", "explain": 1}).text)
        self.assertIn("shrunk_to", call("get", "/v1/counters", query={"tenant": "noisy"}).text)
        for status in (200, 200, 429):
            call("post", "/json", status)
        call("put", "/v1/overrides", 403, headers={"Via": "proxy"})
        self.assertEqual(len(call("get", "/v1/counters", query=callers).json()["counters"]), 4)
        call("put", "/v1/counters")
        call("put", "/v1/overrides")
        for name in ("overrides", "corrections", "bans", "rules", "peers", "nodes", "top", "usage"):
            wait_until(name, lambda name=name: call("get", f"/v1/{name}").json()["rows" if name in ("top", "usage") else name])
        wait_until("a window to end", lambda: self.asked.check(page="home") and
                   call("get", "/v1/suggest", query={"rule": "short", "limit": "1"}).json()["limits"][0]["largest"])
        for path in ("/v1/overrides", "/v1/bans"):
            call("delete", path)
            call("delete", path, 404)

    def test_schemathesis_finds_no_difference(self):
        for port in (HTTP_PORT, ADMIN_PORT):
            path = self.rules(json.dumps(document_for(port)), f"{port}.json")
            said = self.tool("schemathesis.cli", "run", path, "--url", self.url(port), "--checks=all", "--phases=examples,coverage,fuzzing",
                             "--seed", os.environ.get("STARLING_SEED", "1"), "--max-examples", os.environ.get("STARLING_EXAMPLES", "100"),
                             "--generation-database=none", "--suppress-health-check=all", "--no-shrink", "--no-color",
                             SCHEMATHESIS_HOOKS=str(tree / "tests/interop/openapi_gaps.py"))
            print(f"port {port}:", re.search(r"\d{3,} generated.*", said)[0])

    def test_a_generated_client_checks_reports_and_sets_an_override(self):
        self.tool("openapi_python_client", "generate", "--path", tree / "protocol/openapi.json", "--meta=none", "--fail-on-warning",
                  "--config", self.rules("post_hooks: []", "generator.yaml"))
        sys.path.insert(0, str(self.directory))
        package, models, check, report, set_override, get_counters = (importlib.import_module(f"starling_client{name}") for name in (
            "", ".models", ".api.check.check", ".api.check.report", ".api.admin.set_override", ".api.admin.get_counters"))
        alice, team = models.Keys.from_dict({"user": "alice"}), models.Keys.from_dict({"team": "red"})
        with package.Client(self.url(HTTP_PORT)) as client, package.Client(self.url(ADMIN_PORT)) as admin:
            self.assertEqual(check.sync_detailed(client=client, keys=alice).headers["X-RateLimit-Remaining"], "2")
            self.assertEqual(report.sync_detailed(client=client, keys=alice, hits=2).status_code, 200)
            self.assertEqual(check.sync(client=client, keys=alice).message, "Slow down.")

            limit = models.LimitChange(requests=10, per=get_counters.sync(client=admin, keys=alice).counters[0].per)
            change = models.OverrideChange(kind=models.OverrideKind.LIMITS, rule="api", limits=[limit])
            self.assertTrue(set_override.sync(client=admin, body=change).applies)
            self.assertEqual(check.sync_detailed(client=client, keys=alice).headers["X-RateLimit-Remaining"], "6")

            lease = check.sync_detailed(client=client, keys=team).headers["Starling-Lease"]
            report.sync_detailed(client=client, starling_lease=lease, usd="0.25")
            self.assertEqual(get_counters.sync(client=admin, keys=team).counters[0].used, 250_000)

            sent = [check.sync_detailed(client=client, keys=alice, starling_name="trial", starling_limit="1/year") for _ in range(2)]
            self.assertEqual([(each.status_code, each.headers.get("Starling-Rule")) for each in sent], [(200, None), (429, "trial")])


class RulesSchema(ClusterCase):
    validator = jsonschema.Draft7Validator(schema)

    def complaints(self, file):
        """Of the binary."""
        done = self.starling("config", "validate", self.rules(json.dumps(file, ensure_ascii=False, default=str)))
        return done.stderr if done.returncode else ""

    def file_with(self, place, **more):
        """A valid file, with `more` in the part that the definition `place` describes."""
        parts = {"limit": {"requests": 1, "per": "1s"}, "override": {"match": {"a": "b"}, "unlimited": True},
                 "price": {"input": 1, "output": 1}, "settings": {}}
        parts["rule"] = {"name": "r", "match": {"a": "*"}, "limits": [parts["limit"]], "overrides": [parts["override"]]}
        parts["prices"] = {"usd": {"m": parts["price"]}}
        parts["file"] = {"rules": [parts["rule"]], "prices": parts["prices"], "settings": parts["settings"]}
        parts[place].update(more)
        return parts["file"]

    def test_every_rules_file_of_the_repository_and_the_manual_passes(self):
        self.validator.check_schema(schema)
        paths = [path for folder in ("docs", "k8s", "protocol", "scripts", "src", "tests") for path in (tree / folder).rglob("*")]
        texts = [(path, path.read_text(encoding="utf-8")) for path in paths if path.suffix in (".yaml", ".yml") and "corpus" not in path.parts]
        texts += [(path, block) for path in [tree / "README.md", *paths] if path.suffix == ".md"
                  for block in re.findall(r"(?s)```yaml\n(.*?)```", path.read_text(encoding="utf-8"))]
        # Helm's values have a key `rules` too.
        texts = [(path, text) for path, text in texts if re.search(r"(?m)^(rules|prices|settings):", text) and path.name != "values.yaml"]
        print(len(texts), "files")
        self.assertGreater(len(texts), 40)
        for path, text in texts:
            for file in yaml.safe_load_all(text):
                self.assertEqual([error.message for error in self.validator.iter_errors(file)], [], path)

    def test_its_keys_are_those_of_the_binary_and_have_descriptions(self):
        for place in ("file", "rule", "limit", "override", "price"):
            keys = schema["definitions"].get(place, schema)["properties"]
            accepted = re.search(r"expected one of: (.*)", self.complaints(self.file_with(place, zzzz=1)))[1]
            self.assertEqual(set(keys), set(accepted.split(", ")), place)
            for key, value in keys.items():
                value = schema["definitions"].get(value.get("$ref", "").rpartition("/")[2], {}) | value
                self.assertIn("description", value, key)
                if "enum" in value:
                    choices = re.search(r"expected (?:one of:? )?(.*), found", self.complaints(self.file_with(place, **{key: "zzzz"})))[1]
                    self.assertEqual(set(value["enum"]), set(re.split(", | or ", choices)), key)
        currencies = re.search(r"a currency \((.*?)\)", self.complaints(self.file_with("prices", zzzz={})))[1]
        self.assertEqual(schema["properties"]["prices"]["propertyNames"]["enum"], currencies.split(", "))

    def test_its_settings_are_the_flags_of_a_node(self):
        keys = schema["definitions"]["settings"]["properties"]
        flags = re.findall(r"--([\w.-]+)", " ".join(re.findall(r"(?m)^  (--[\w.-]+(?:, ?--[\w.-]+)*)", self.starling("node", "--help").stdout)))
        self.assertEqual(set(flags) - set(keys), {"config"})
        for key in keys:
            self.assertNotIn("unknown key", self.complaints({"settings": {key: "1"}}))

    def test_it_refuses_unknown_keys(self):
        self.validator.validate(self.file_with("file"))
        for place in ("file", "rule", "limit", "override", "price", "prices", "settings"):
            self.assertFalse(self.validator.is_valid(self.file_with(place, zzzz={} if place == "prices" else 1)), place)

    def test_it_judges_the_form_of_values_as_the_binary_does(self):
        values = {"limit": {"requests": ["1e6", "1.5k", -1, "many", None], "per": ["minute", "12 Hours", 60, "1.5h"], "tokens": [1]},
                  "rule": {"ban": ["5m", ["5m", "1h"], [], 5], "count_statuses": [401, ["4xx"], 99], "by": [[], "a"], "limits": [[]],
                           "match": [{}, {"b": [1, True]}, {"b": {}}], "ignoring": [["x", {"b": "c"}], "x"], "name": [7, ""]},
                  "price": {"input": ["$2.50", "2,50"]}, "settings": {"headers": ["ietf", ["ietf"]]}}
        for place, keys in values.items():
            for key, tried in keys.items():
                for value in tried:
                    file = self.file_with(place, **{key: value})
                    self.assertEqual(self.validator.is_valid(file), not self.complaints(file), (key, value))

    def test_shrinks_with_takes_one_name(self):
        file = yaml.safe_load(rules)
        tenants, = (rule for rule in file["rules"] if rule["name"] == "tenants")
        for value in ("capacity", ["capacity"], "", None):
            tenants["shrinks_with"] = value
            self.assertEqual([self.validator.is_valid(file), not self.complaints(file)], 2 * [value == "capacity"], value)


if __name__ == "__main__":
    main()
