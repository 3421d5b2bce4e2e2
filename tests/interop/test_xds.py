#!/usr/bin/env python3
"""Rules by xDS, and the binary under the name `ratelimit`. The server and the gRPC client use grpcio."""

import os
import pathlib
import signal
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "integration"))
os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"  # see test_grpcio.py

import as_ratelimit
from harness import HTTP_PORT, ClusterCase, main, request, skip, wait_equal, wait_until
from harness.certificates import Authority

try:
    import grpc
    import rls_messages as rls
    from xds_server import XdsServer, config_type, descriptor, response
except ImportError:
    skip("expected grpcio and protobuf, found none; run scripts/interop --install --only grpcio")


def users(limit, **more):
    return [descriptor("user", limit=limit, **more)]


def codes(node):
    return {item["code"]: item["text"] for item in node.status()["advice_items"] if item["kind"] == "to_do"}


class XdsCase(ClusterCase):
    def setUp(self):
        super().setUp()
        self.at = self.subnet.host(200) + ":18001"

    def serve(self, *tls):
        server = XdsServer(self.at, *tls)
        self.addCleanup(server.stop)
        return server

    def follower(self, number, **settings):
        return self.node(number, **{"xds_server": "http://" + self.at, "xds_timeout": "0s", **settings}).wait_live()

    def wait_version(self, node, version, source="server"):
        wait_equal(f"the rules of {node.name}", lambda: [node.status()["xds"][key] for key in ("version", "from")], [version, source])

    def passed(self, node, count, **entries):
        return sum(node.check(**entries).status == 200 for _ in range(count))

    def asker(self, channel):
        return self.enterContext(channel).unary_unary(rls.limit_path, rls.Request.SerializeToString, rls.Response.FromString)


class Rules(XdsCase):
    def test_rules_come_change_and_go_and_counts_stay(self):
        server = self.serve()
        node = self.follower(1, xds_node_id="limits", xds_node_metadata="zone=a")
        wait_equal("the advice", lambda: list(codes(node)), ["xds_silent"])
        self.assertEqual(node.get("/healthcheck", HTTP_PORT).status, 500)
        first = server.requests[0]
        self.assertEqual((first.node.id, first.type_url, first.node.metadata.fields[0].value.string_value), ("limits", config_type, "a"))
        server.publish("1", shop=users(3), shared=users(1), trial=users(1, shadow=True), empty=[])
        node.wait_ready()
        self.assertEqual([self.passed(node, 5, domain=domain, user="a") for domain in ("shop", "shared", "trial")], [3, 1, 5])
        (ack,) = wait_until("the ACK", lambda: server.answers("1"))
        self.assertEqual((ack.version_info, ack.HasField("error_detail")), ("1", False))
        server.publish("2", first=users(1), shop=users(5))
        self.wait_version(node, "2")
        self.assertEqual(self.passed(node, 5, domain="shop", user="a"), 2)
        server.publish("3")
        self.wait_version(node, "3")
        self.assertEqual(node.status()["rules_count"], 0)
        self.assertEqual(node.terminate(), 0)

    def test_the_same_rules_under_a_new_version_are_acknowledged_shown_and_saved(self):
        server, state = self.serve(), self.directory / "state"
        state.mkdir()
        node = self.follower(1, state_dir=state, log_level="debug")
        for version, top, accepted in (("1", users(3), "1"), ("2", users(3), "2"), ("3", users(3, unit=99), "2"),
                                       ("4", users(3, unit=99), "2"), ("last", users(3), "last")):
            server.publish(version, shop=top)
            (answer,) = wait_until("the answer", lambda version=version: server.answers(version))
            self.assertEqual((answer.version_info, answer.HasField("error_detail")), (accepted, version != accepted))
            self.wait_version(node, accepted)
            wait_equal("the advice", lambda: "xds_refused" in codes(node), version != accepted)
        wait_equal("the updates without an import", lambda: node.log().count("the same rules again"), 2)
        wait_until("the file", lambda: any(b"last" in saved.read_bytes() for saved in state.glob("*.xds")))
        server.stop()
        node.kill()
        self.wait_version(node.start().wait_live(), "last", "disk")

    def test_the_same_rules_replace_those_that_a_neighbor_has_given_meanwhile(self):
        server, both = self.serve(), {"neighborhood_host": self.neighborhood(2)}
        server.publish("1", shop=users(3))
        node = self.follower(1, **both).wait_ready()
        server.publish("2", shop=users(3, unit=99))
        self.at = self.subnet.host(201) + ":18001"
        self.serve().publish("other", shop=users(1))
        self.follower(2, **both)
        self.wait_version(node, "other", "neighbor")
        server.publish("3", shop=users(3))
        self.wait_version(node, "3")
        self.assertEqual(self.passed(node, 5, user="a"), 3)

    def test_a_setting_makes_them_strict(self):
        self.serve().publish("1", shop=users(3))
        node = self.follower(1, envoy_admission="strict").wait_ready()
        self.assertEqual(self.passed(node, 5, domain="shop", user="a"), 3)
        self.assertEqual(node.metrics().value("starling_strict_decisions_total"), 5)

    def test_bad_responses_are_refused_with_a_reason_and_the_last_good_rules_stay(self):
        server = self.serve()
        server.publish("1", shop=users(3))
        node = self.follower(1).wait_ready()
        deep = descriptor("k")
        for _ in range(100):
            deep = descriptor("k", "", deep)
        for version, top, reason in (("2", users(1, unit=99), "domain shop: "), ("3", [b"\x0a\x7f"], "damaged"), ("4", [deep], "nested")):
            server.publish(version, shop=top)
            (nack,) = wait_until("the NACK", lambda version=version: server.answers(version))
            self.assertEqual(nack.version_info, "1")
            self.assertIn(reason, nack.error_detail.message)
        server.send(response("5", {}).replace(b"RateLimitConfig", b"SomethingElse__"))
        wait_until("the advice", lambda: "of the type RateLimitConfig" in codes(node).get("xds_refused", ""))
        self.assertEqual(self.passed(node, 5, domain="shop", user="a"), 3)
        server.publish("6", shop=[*users(4), descriptor("k*", limit=1)])
        wait_equal("the advice", lambda: list(codes(node)), ["xds_incomplete"])

    def test_texts_stay_texts_and_long_names_keep_their_counts(self):
        server, odd, long = self.serve(), 'a": #{\\ \u00e4\U0001f426', "route/" + "x" * 150
        rules = [descriptor(f"rule-{number}", limit=2) for number in range(2)]
        server.publish("1", shop=[descriptor("k", odd, limit=1), descriptor("n", "null", limit=1), descriptor(long, long, *rules)])
        node = self.follower(1).wait_ready()
        self.assertEqual([self.passed(node, 3, k=odd), self.passed(node, 3, n="null"), self.passed(node, 3, **{long: long, "rule-1": "a"})], [1, 1, 2])
        server.publish("2", shop=[descriptor(long, long, rules[1])])
        self.wait_version(node, "2")
        self.assertEqual(self.passed(node, 3, **{long: long, "rule-1": "a"}), 0)

    def test_any_text_is_a_key_or_a_value(self):
        texts = ["\U0001f3f4\U000e0067\U000e007f", "\\ud83d\\udc26", "a\0b\x1b\x7f", "\x85\u2028\ufeff\ufffe\uffff\U0010ffff", " ", "v" * 5000]
        self.serve().publish("1", shop=[descriptor(text, text, limit=1) for text in texts])
        ask = self.asker(grpc.insecure_channel(self.follower(1).wait_ready().address + ":8081", [("grpc.enable_http_proxy", 0)]))
        for text in texts:
            self.assertEqual([ask(rls.limit_request({text: text}, domain="shop")).overall_code for _ in range(2)], [rls.OK, rls.OVER_LIMIT])

    def test_counts_follow_the_descriptor_also_for_secrets_and_corrections(self):
        server, tenant = self.serve(), descriptor("tenant", "acme", descriptor("api_key", limit=5))
        server.publish("1", shop=[tenant])
        node = self.follower(1).wait_ready()
        caller = {"tenant": "acme", "api_key": "sk-0123456789abcdef"}
        self.assertEqual(self.passed(node, 3, **caller), 3)
        server.publish("2", shop=[tenant, descriptor("tenant", "", descriptor("api_key", limit=2))])
        self.wait_version(node, "2")
        self.assertEqual(self.passed(node, 5, **caller), 2)
        server.publish("3", shop=[tenant])
        self.wait_version(node, "3")
        by_fingerprint = {**caller, "api_key": self.fingerprint(caller["api_key"])}
        self.assertEqual(node.total(**by_fingerprint), 5)
        words = [f"{key}={value}" for key, value in by_fingerprint.items()]
        self.starling("counters", "reset", "--server", node.address, "--rule", "shop.tenant_acme.api_key", *words)
        self.assertEqual(self.passed(node, 9, **caller), 5)
        self.assertNotIn("was edited", node.log())

    def test_a_file_neither_lets_the_servers_rules_learn_nor_takes_one_from_another_domain(self):
        self.serve().publish("1", shop=users(3))
        text = 'domain: own\nlearning: true\nrules: [{name: shop.user, match: {user: "*"}, limits: [{requests: 1, per: 366d}]}]'
        node = self.follower(1, config=self.rules(text)).wait_ready()
        self.assertEqual([self.passed(node, 5, domain=domain, user="a") for domain in ("own", "shop")], [5, 3])

    def test_files_apply_beside_the_server_and_a_broken_one_does_not_hold_it_up(self):
        server = self.serve()
        server.publish("1", shop=users(3))
        node = self.follower(1, config=self.one_rule(2)).wait_ready()
        self.rules("rules: 7")
        wait_until("the advice", lambda: "reload_refused" in codes(node))
        server.publish("2", shop=users(4))
        self.wait_version(node, "2")
        self.assertEqual([self.passed(node, 9, principal="a"), self.passed(node, 9, domain="shop", user="a")], [2, 4])
        self.assertIn("reload_refused", codes(node))
        self.one_rule(50)
        wait_until("the new limit", lambda: self.passed(node, 1, principal="a"))
        self.assertEqual(self.passed(node, 9, domain="shop", user="b"), 4)

    def test_a_reload_of_a_file_to_optimistic_applies_beside_the_server(self):
        self.serve().publish("1", shop=users(3))
        text = "rules: [{name: own, match: {principal: '*'}, limits: [{requests: 2, per: 1h}]}]"
        node = self.follower(1, config=self.rules(text)).wait_ready()

        def admission():
            return next(rule["admission"]["value"] for rule in node.get("/v1/rules").json()["rules"] if rule["name"] == "own")

        self.assertEqual(admission(), "confirmed")
        self.rules("admission: optimistic\n" + text)
        wait_equal("the admission", admission, "optimistic")

    def test_without_the_server_rules_come_from_neighbors_or_from_the_disk(self):
        server = self.serve()
        server.publish("1", shop=[*users(3), *(descriptor("tenant", f"tenant-{number}", limit=9) for number in range(5000))])
        both, state = {"neighborhood_host": self.neighborhood(2)}, self.directory / "state"
        state.mkdir()
        first = self.follower(1, **both)
        self.wait_version(first, "1")
        server.stop()
        wait_until("the advice", lambda: "version 1 are in force" in codes(first).get("xds_unreachable", ""))
        second = self.follower(2, state_dir=state, **both).wait_ready()
        self.wait_version(second, "1", "neighbor")
        self.assertEqual(second.status()["rules_digest"], first.status()["rules_digest"])
        (saved,) = wait_until("the file", lambda: list(state.glob("*.xds")))
        first.kill()
        second.kill()
        self.wait_version(second.start(), "1", "disk")
        self.assertEqual(self.passed(second, 5, user="a"), 3)
        second.kill()
        saved.write_bytes(saved.read_bytes().replace(b"tenant-77", b"tenant-xx"))
        second.start().wait_log("it is damaged")
        self.assertFalse(second.ready())
        self.serve().publish("1", shop=users(4))
        self.wait_version(second, "1")
        self.assertEqual(self.passed(second, 5, user="b"), 4)

    def test_a_node_is_not_ready_while_rules_arrive_and_its_only_neighbor_does_not_stop_before(self):
        server = self.serve()
        tenants = [descriptor("tenant", f"{number:0200}", limit=9) for number in range(10_000)]
        server.publish("1", shop=[*users(3), *tenants])
        both = {"neighborhood_host": self.neighborhood(2), "egress_limit": 1, "drain_timeout": "60s"}  # the transfer takes seconds
        first = self.follower(1, **both).wait_ready()
        server.stop()
        second = self.follower(2, xds_timeout="1ms", **both).wait_ready()
        self.assertEqual(self.passed(second, 5, user="a"), 3)
        second.kill()
        second.start()
        wait_until("its second join", lambda: second.log().count("ready: received") == 2)
        self.assertEqual(first.terminate(), 0)
        self.assertEqual(self.passed(second.wait_ready(), 5, user="b"), 3)

    def test_a_node_without_any_rules_becomes_ready_in_the_end_and_says_why(self):
        node = self.follower(1, xds_timeout="200ms").wait_ready()
        self.assertIn("Connection refused. This node has no rules", wait_until("the advice", lambda: codes(node))["xds_unreachable"])
        for number, port, words in ((2, 8081, "grpc-status 12"), (3, 9090, "HTTP/2")):
            astray = self.follower(number, xds_server=f"http://{node.address}:{port}")
            wait_until(words, lambda astray=astray, words=words: words in codes(astray).get("xds_unreachable", ""))

    def test_quotas_of_envoy_ai_gateway_pass_while_one_backend_has_some_left(self):
        server = self.serve()
        server.publish("1", ai=[descriptor("backend_name", name, descriptor("model_name_override", "m", *users(100, quota=True))) for name in "ab"]
                       + [descriptor("blocked", limit=0)])
        ask = self.asker(grpc.insecure_channel(self.follower(1).wait_ready().address + ":8081", [("grpc.enable_http_proxy", 0)]))

        def question(user, backends="ab", *more):
            return rls.limit_request(*({"backend_name": name, "model_name_override": "m", "user": user} for name in backends), *more, domain="ai")

        for backend, expected in (("a", [rls.OK, rls.OVER_LIMIT, rls.OK]), ("b", [rls.OVER_LIMIT] * 3)):
            cost = question("alice", backend)
            cost.descriptors[0].hits_addend.value = 150
            ask(cost)
            answer = ask(question("alice"))
            self.assertEqual([answer.overall_code, *(each.code for each in answer.statuses)], expected)
        self.assertEqual(ask(question("bob")).overall_code, rls.OK)
        self.assertEqual(ask(question("bob", "ab", {"blocked": "x"})).overall_code, rls.OVER_LIMIT)


class AsRatelimit(XdsCase):
    def ratelimit(self, number, **environment):
        return self.node(number, program=as_ratelimit.program(self.directory), environment=environment)

    def test_with_the_environment_of_envoy_gateway(self):
        ca = Authority(self.directory)
        server = self.serve(ca.issue("server", self.subnet.host(200)), ca.file)
        server.publish("1", shop=users(1))
        certificate, key = ca.issue("certs", self.subnet.host(1))
        environment = as_ratelimit.environment(self.at, certificate.parent)
        node = self.ratelimit(1, **environment, CONFIG_GRPC_XDS_CLIENT_ADDITIONAL_HEADERS="Authorization:Bearer s3cret")
        self.wait_version(node, "1")
        self.assertEqual((server.requests[0].node.id, server.headers["authorization"]), ("envoy-ratelimit", "Bearer s3cret"))
        self.assertNotIn("s3cret", str(node.status()) + node.log())
        self.assertEqual([node.get("/healthcheck", HTTP_PORT).status, node.get("/metrics", 19001).status], [200, 200])
        self.assertRegex(node.wait_log(), "not needed: USE_STATSD, .*REDIS_URL")

        def asker(*identity):
            credentials = grpc.ssl_channel_credentials(*(path.read_bytes() for path in (ca.file, *identity)))
            return self.asker(grpc.secure_channel(node.address + ":8081", credentials, [("grpc.enable_http_proxy", 0)]))

        question = rls.limit_request({"user": "a"}, domain="shop")
        self.assertRaises(grpc.RpcError, asker(), question)
        allowed, denied = (asker(key, certificate)(question) for _ in range(2))
        self.assertEqual((allowed.overall_code, list(allowed.response_headers_to_add), denied.overall_code), (rls.OK, [], rls.OVER_LIMIT))
        wary = self.ratelimit(2, **environment, CONFIG_GRPC_XDS_SERVER_TLS_SAN="other.test")
        wait_until("the advice", lambda: "hostname mismatch" in codes(wary).get("xds_unreachable", ""))

    def test_before_any_rules_the_answer_is_an_error_and_without_a_domain_it_may_be_unhealthy(self):
        by_xds = {"CONFIG_TYPE": "GRPC_XDS_SOTW", "CONFIG_GRPC_XDS_SERVER_URL": self.at, "FORCE_START_WITHOUT_INITIAL_CONFIG": "true"}
        node, wary = self.ratelimit(1, **by_xds).wait_live(), self.ratelimit(2, **by_xds, HEALTHY_WITH_AT_LEAST_ONE_CONFIG_LOADED="1")
        ask = self.asker(grpc.insecure_channel(node.address + ":8081", [("grpc.enable_http_proxy", 0)]))
        with self.assertRaises(grpc.RpcError) as raised:
            ask(rls.limit_request({"user": "a"}))
        self.assertEqual(raised.exception.code(), grpc.StatusCode.UNAVAILABLE)
        server = self.serve()
        for version, domains, is_ready in (("1", {"shop": []}, True), ("2", {}, False), ("3", {"shop": users(1)}, True)):
            server.publish(version, **domains)
            self.wait_version(wary.wait_live(), version)
            self.wait_version(node, version)
            self.assertEqual((wary.ready(), "xds_empty" in codes(node)), (is_ready, not is_ready))
            self.assertEqual(ask(rls.limit_request({"user": "a"})).overall_code, rls.OK)

    def test_all_files_below_the_directory_count_but_notes_and_backups(self):
        text = "domain: %s\ndescriptors: [{key: user, shadow_mode: null, rate_limit: {unit: month, requests_per_unit: 2}}]\n"
        top = self.directory / "limits/config"
        for folder in ("..data/team", "old"):
            (top / folder).mkdir(parents=True)
        (top / "team").symlink_to("..data/team")
        (top / "loop").symlink_to(".")
        place = {"RUNTIME_ROOT": str(self.directory), "RUNTIME_SUBDIRECTORY": "limits", "USE_CALENDAR_MONTH_RATE_LIMIT": "true"}
        node = self.ratelimit(1, **place, GRPC_MAX_CONNECTION_AGE="1.5h").wait_ready()
        wait_until("the advice", lambda: "found none" in str(codes(node)))
        files = {"a.yaml": "a", "team/b.yaml": "b", "c": "c", ".d.yaml": "d", "../config.yaml": "e", "old/a.yaml": "a", "a.yaml~": "a"}
        for name, domain in files.items():
            (top / name).write_text(text % domain)
        (top / "README.md").write_text("Each file has a domain: one.\n* [x")
        wait_equal("the rules", lambda: len(node.status()["rules"]), 5)
        self.assertEqual([self.passed(node, 3, domain=domain, user="a") for domain in "abcde"], [2] * 5)
        self.assertEqual(node.counters(domain="a", user="a")[0]["per"], "month")
        node.wait_log('old/a.yaml: not read, because ' + f'{top}/a.yaml has the domain "a"')
        (top / "c").write_text(text % "c" + "oops: 1")
        wait_until("the advice", lambda: "oops" in codes(node).get("reload_refused", ""))
        (top / "c").unlink()
        crowded = self.ratelimit(2, **place, GRPC_PORT="9090", GRPC_MAX_CONNECTION_AGE="0")
        self.assertIn(":6070", crowded.wait_log("listening admin-port"))

    def test_a_file_that_is_named_after_the_directory_needs_no_directory(self):
        text = "domain: shop\ndescriptors: [{key: user, rate_limit: {unit: year, requests_per_unit: %d}}]\n"
        (self.directory / "limits").mkdir()
        place = {"RUNTIME_ROOT": str(self.directory), "RUNTIME_SUBDIRECTORY": "limits"}
        early = self.ratelimit(1, **place).wait_ready()
        wait_until("the advice", lambda: "found none" in str(codes(early)))
        self.rules(text % 2, "limits/config.yaml")
        node = self.ratelimit(2, **place, USE_PROMETHEUS="true", PROMETHEUS_MAPPER_YAML="a.yaml").wait_ready()
        self.assertEqual(self.passed(node, 5, domain="shop", user="a"), 2)
        node.wait_log("does not do: PROMETHEUS_MAPPER_YAML")
        self.rules(text % 3, "limits/config.yaml")
        wait_until("the new limit", lambda: self.passed(node, 1, domain="shop", user="a"))
        self.assertEqual(self.ratelimit(3, **place, RUNTIME_WATCH_ROOT="false").wait_exit(), 1)

    def test_neither_a_copy_nor_an_emptied_file_changes_limits_in_silence(self):
        text = "domain: shop\ndescriptors: [{key: user, rate_limit: {unit: year, requests_per_unit: %d}}]\n"
        top = self.directory / "limits/config/team"
        top.mkdir(parents=True)
        (top / "a.bak").write_text(text % 9)
        (top / "shop.yaml").write_text(text % 2)
        (top / "z.yaml").write_text(text.replace("shop", "other") % 2)
        node = self.ratelimit(1, RUNTIME_ROOT=str(self.directory), RUNTIME_SUBDIRECTORY="limits").wait_ready()
        self.assertEqual(self.passed(node, 5, domain="shop", user="a"), 2)
        for name, edited, told in (("copy.yaml", text % 9, "All files with this domain"), ("shop.yaml", "", "found nothing")):
            (top / name).write_text(edited)
            node.signal(signal.SIGHUP)
            wait_until("the refusal", lambda told=told: told in codes(node).get("reload_refused", ""))
            self.assertEqual(self.passed(node, 5, domain="shop", user=name), 2)
            (top / name).unlink()

    def test_files_in_force_stay_beside_a_file_at_the_top(self):
        text = "domain: shop\ndescriptors: [{key: user, rate_limit: {unit: year, requests_per_unit: %d}}]\n"
        top = self.directory / "limits/config"
        (top / "team").mkdir(parents=True)
        (top / "a.yaml").write_text(text.replace("shop", "other") % 2)
        (top / "gone.yaml").symlink_to("nothing")
        (top / "team/shop").write_text(text % 2)
        node = self.ratelimit(1, RUNTIME_ROOT=str(self.directory), RUNTIME_SUBDIRECTORY="limits").wait_ready()
        for name, edited, code in (("copy", text % 9, "file_not_read"), ("shop", "", "reload_refused")):
            (top / "team" / name).write_text(edited)
            node.signal(signal.SIGHUP)
            wait_until("the advice", lambda name=name, code=code: f"team/{name}" in codes(node).get(code, ""))
            self.assertEqual(self.passed(node, 5, domain="shop", user=name), 2)
        self.assertIn("config import --from envoy", codes(node)["reload_refused"])
        self.assertNotIn("MERGE_DOMAIN_CONFIG", codes(node)["file_not_read"])
        (top / ".gitkeep").touch()
        later = self.ratelimit(2, RUNTIME_ROOT=str(self.directory), RUNTIME_SUBDIRECTORY="limits").wait_ready()
        self.assertRegex(codes(later)["file_not_read"], "of 1 file.*team/shop: not read")

    def test_backups_are_merged_where_the_reference_merges_them(self):
        text = "domain: shop\ndescriptors: [{key: user, %s rate_limit: {unit: year, requests_per_unit: %d}}]\n"
        top = self.directory / "limits/config"
        top.mkdir(parents=True)
        for name, content in {"a.yaml": ("", 4), "a.yaml~": ("", 9), "b.orig": ("value: b,", 2), "copy": ("", 9)}.items():
            (top / name).write_text(text % content)
        node = self.ratelimit(1, RUNTIME_ROOT=str(self.directory), RUNTIME_SUBDIRECTORY="limits", MERGE_DOMAIN_CONFIG="true",
                              USE_PROMETHEUS="true", PROMETHEUS_ADDR="192.0.2.1:19001").wait_ready()
        self.assertEqual([self.passed(node, 9, domain="shop", user=user) for user in "ab"], [4, 2])
        self.assertRegex(codes(node)["file_not_read"], "of 1 file.*/copy: not read")
        self.assertIn("PROMETHEUS_ADDR", node.wait_log("Starling does not do"))

    def test_with_the_files_of_the_reference(self):
        (self.directory / "limits/config").mkdir(parents=True)
        text = "domain: shop\ndescriptors: [{key: user, rate_limit: {unit: year, requests_per_unit: %d}}]\n"
        self.rules(text % 2, "limits/config/shop.yaml")
        place = {"RUNTIME_ROOT": str(self.directory), "RUNTIME_SUBDIRECTORY": "limits"}
        node = self.ratelimit(1, **place, USE_STATSD="true", GRPC_MAX_CONNECTION_AGE="1h30m0s").wait_ready()
        self.assertEqual(self.passed(node, 5, domain="shop", user="a"), 2)
        self.assertIn("does not do: USE_STATSD", node.wait_log())
        self.rules(text % 3, "limits/config/shop.yaml")
        wait_until("the new limit", lambda: self.passed(node, 1, domain="shop", user="a"))
        self.assertEqual(self.passed(self.ratelimit(2, **place, SHADOW_MODE="True").wait_ready(), 5, domain="shop", user="a"), 5)
        self.assertEqual(request(self.ratelimit(3, **place, PORT="7070").wait_ready().address, 7070, "/healthcheck").status, 200)
        self.assertEqual(self.node(4, environment={"PORT": "7070"}).wait_ready().setting("http-port")[0], "8080")
        for variable in ("PORT", "CONFIG_TYPE", "GRPC_SERVER_USE_TLS"):
            wrong = self.ratelimit(5, **place, **{variable: "maybe"})
            self.assertEqual(wrong.wait_exit(), 2)
            self.assertIn(f"starling: {variable}: expected ", wrong.log())


if __name__ == "__main__":
    main()
