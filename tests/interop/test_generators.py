#!/usr/bin/env python3
"""The clients that OpenAPI Generator makes of protocol/openapi.json are limited, and the node tells a client of its mistakes.

Maven downloads the libraries of the Java client. STARLING_GENERATOR names the jar of another version of the generator.
"""

import os
import pathlib
import subprocess
import sys

tree = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(tree / "tests/integration"))

from gateways.process import program
from harness import HTTP_PORT, ClusterCase, main, patience, request, wait_until
from python_libraries import has_libraries

advice = "run scripts/interop --install --only generators"
rules = 'rules:\n  - {name: api, match: {user: "*"}, limits: [{requests: 5, per: year}]}\n'

# Each program asks 30 times by /v1/check and by /json in turn, and prints the statuses.
go_program = """
package main
import ("context"; "fmt"; "os"; starling "github.com/GIT_USER_ID/GIT_REPO_ID")
func main() {
    config := starling.NewConfiguration()
    config.Servers = starling.ServerConfigurations{{URL: os.Args[1]}}
    api := starling.NewAPIClient(config).CheckAPI
    entries := []starling.EnvoyDescriptorEntriesInner{{Key: starling.PtrString("user"), Value: starling.PtrString("bob")}}
    body := starling.NewEnvoyRequest("default", []starling.EnvoyDescriptor{{Entries: entries}})
    for range 30 {
        first, _ := api.Check(context.Background()).Keys(map[string]string{"user": "alice"}).Execute()
        _, second, _ := api.ShouldRateLimit(context.Background()).EnvoyRequest(*body).Execute()
        fmt.Println(first.StatusCode, second.StatusCode)
    }
}
"""
java_program = """
import org.openapitools.client.*;
import org.openapitools.client.model.*;
class Main {
    public static void main(String[] arguments) throws Exception {
        var api = new org.openapitools.client.api.CheckApi(new ApiClient().setBasePath(arguments[0]));
        var entry = new EnvoyDescriptorEntriesInner().key("user").value("bob");
        var body = new EnvoyRequest().domain("default").addDescriptorsItem(new EnvoyDescriptor().addEntriesItem(entry));
        for (int i = 0; i < 60; ++i) {
            try {
                if (i % 2 == 1) api.shouldRateLimit(body);
                else api.check(java.util.Map.of("user", "alice"), null, null, null, null, null, null, null, null, null, null, null, null, null);
                System.out.println(200);
            } catch (ApiException error) {
                System.out.println(error.getCode());
            }
        }
    }
}
"""
python_program = """
import sys
from openapi_client import ApiClient, ApiException, CheckApi, Configuration
api = CheckApi(ApiClient(Configuration(host=sys.argv[1], retries=False)))
body = {"domain": "default", "descriptors": [{"entries": [{"key": "user", "value": "bob"}]}]}
for i in range(60):
    try:
        api.should_rate_limit(body) if i % 2 else api.check(keys={"user": "alice"})
        print(200)
    except ApiException as error:
        print(error.status)
"""
typescript_program = """
import { CheckApi, Configuration } from "./index";
declare const process: { argv: string[] };
const api = new CheckApi(new Configuration({ basePath: process.argv[2] }));
const envoyRequest = { domain: "default", descriptors: [{ entries: [{ key: "user", value: "bob" }] }] };
(async () => {
  for (let i = 0; i < 60; ++i) {
    const answer = i % 2 ? api.shouldRateLimit({ envoyRequest }) : api.check({ keys: { user: "alice" } });
    console.log(await answer.then(() => "200", (error) => `${error.response.status}`));
  }
})();
"""


class Clients(ClusterCase):
    def tool(self, *command):
        if not program(command[0]):
            self.skipTest(f"expected {command[0]}, found none; {advice}")
        environment = os.environ | {"no_proxy": self.subnet.host(1), "JAVA_TOOL_OPTIONS": "-XX:TieredStopAtLevel=1"}
        done = subprocess.run(command, cwd=self.directory, env=environment, capture_output=True, text=True, timeout=300 * patience(), check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def generate(self, generator, file, text):
        if not has_libraries("openapi_generator_cli", "pydantic", "urllib3", "dateutil") or not program("java"):
            self.skipTest(f"expected OpenAPI Generator and Java, found none; {advice}")
        jar = os.environ.get("STARLING_GENERATOR")
        command = ["java", "-jar", jar] if jar else [str(pathlib.Path(sys.executable).with_name("openapi-generator-cli"))]
        self.tool(*command, "generate", "-g", generator, "-i", tree / "protocol/openapi.json",
                  "--global-property", "apiDocs=false,modelDocs=false,apiTests=false,modelTests=false")
        (self.directory / file).parent.mkdir(exist_ok=True)
        (self.directory / file).write_text(text)

    def assert_5_of_30_pass(self, *command, may_garble=False):
        node, = self.cluster(1, config=self.rules(rules))
        statuses = self.tool(*command, f"http://{node.address}:{HTTP_PORT}").split()
        self.assertEqual(statuses[1::2], ["200"] * 5 + ["429"] * 25, "/json")
        if not (may_garble and set(statuses[::2]) == {"400"}):
            self.assertEqual(statuses[::2], ["200"] * 5 + ["429"] * 25, "/v1/check")

    def test_go(self):
        self.generate("go", "main/main.go", go_program)
        self.assert_5_of_30_pass("go", "run", "-trimpath", "./main")

    def test_java(self):
        self.generate("java", "Main.java", java_program)
        self.tool("mvn", "--quiet", "--batch-mode", "compile", "dependency:build-classpath", "-Dmdep.outputFile=libraries")
        # Version 7.27 garbles the keys of a query, and 7.26 does not.
        self.assert_5_of_30_pass("java", "-cp", "target/classes:" + (self.directory / "libraries").read_text(), "Main.java", may_garble=True)

    def test_python(self):
        self.generate("python", "main.py", python_program)
        self.assert_5_of_30_pass(sys.executable, "main.py")

    def test_typescript(self):
        self.generate("typescript-fetch", "main.ts", typescript_program)
        places = [*os.environ.get("NODE_PATH", "").split(":"), *tree.glob("build*/interop/node_modules")]
        compiler = next(filter(os.path.exists, (f"{place}/.bin/tsc" for place in places)), "tsc")
        self.tool(compiler, "--strict", "--target", "es2020", "--module", "commonjs", "main.ts")
        self.assert_5_of_30_pass("node", "main.js")


def report(node, query):
    return request(node.address, HTTP_PORT, f"/v1/report?{query}", "POST")


class Mistakes(ClusterCase):
    def test_garbled_keys_are_refused(self):
        node, = self.cluster(1, config=self.rules(rules))
        for query in ("keys=%7Buser%3Dalice%7D", "keys%5Buser%5D=alice", "keys=%5Bobject+Object%5D"):
            for answer in (node.get(f"/v1/check?{query}", HTTP_PORT), report(node, query)):
                self.assertEqual(answer.status, 400, query)
                self.assertIn("POST /json", answer.json()["message"])
        self.assertEqual(node.check(keys="{a}", user="alice").status, 200)
        self.assertEqual(node.check(keys="3", keyspace="{a}").status, 200)
        wait_until("advice", lambda: "checks_failed" in [item["code"] for item in node.advice()])

    def test_a_status_without_a_lease_is_counted_and_told(self):
        node, = self.cluster(1, config=self.rules(rules))
        for amount in ("", "&hits=1", "&requests=2"):
            answer = report(node, f"user=alice&status=200{amount}")
            self.assertEqual(answer.status, 200)
            self.assertIn("expected starling-lease", answer.json()["message"])
        self.assertEqual(node.get("/v1/counters?user=alice").json()["counters"][0]["used"], 4)
        wait_until("advice", lambda: "reports_refused" in [item["code"] for item in node.advice()])

    def test_a_sent_limit_or_a_new_rule_may_have_these_keys(self):
        node, = self.cluster(1, config=self.rules(rules))
        query = "keys=%7Ba%7D"
        self.assertEqual(report(node, f"{query}&starling-name=pro&starling-limit=1/year").status, 200)
        self.assertEqual(report(node, query).status, 400)
        self.rules(rules + '  - {name: odd, match: {keys: "*"}, limits: [{requests: 1, per: year}]}\n')
        wait_until("the new rule to count", lambda: report(node, query).status == 200)
        self.assertEqual(node.get(f"/v1/check?{query}", HTTP_PORT).status, 429)


if __name__ == "__main__":
    main()
