#!/usr/bin/env python3
"""On which addresses a node listens by default: on an ordinary machine, in a container, and as `ratelimit`."""

from harness import ADMIN_PORT, HTTP_PORT, main, request, skip, wait_equal, why_not
from harness.machine import MachineCase, node_uid

# isort: split
from cluster.network import middle_host, run

GATEWAY_PORTS = {"http": 8080, "grpc": 8081, "spoe": 8082, "report": 8083}
CLUSTER_PORTS = {"admin": 9090, "metrics": 9091, "sync": 4290, "heartbeat": 4291}
ALL_PORTS = GATEWAY_PORTS | CLUSTER_PORTS
FURTHER_PORTS = ("--spoe-port", "8082", "--report-port", "8083", "--metrics-port", "9091")
LOOPBACK, EVERYWHERE = "127.0.0.1", "*"


class Bind(MachineCase):
    def setUp(self):
        super().setUp()
        self.own_address = self.subnet.host(middle_host)
        self.neighbors = ("--neighborhood-host", f"{self.own_address},{self.subnet.host(1)}", "--join-timeout", "10ms")

    def assert_listens(self, expected):
        """`expected`: name of a port -> address."""

        def listening():
            places = [line.split()[4].rpartition(":") for line in run("ss", "-Hlntu").splitlines()]
            return sorted((int(port), EVERYWHERE if host == "0.0.0.0" else host) for host, _, port in places)

        wait_equal("the open ports", listening, sorted((ALL_PORTS[name], host) for name, host in expected.items()))

    def test_a_single_node_listens_only_on_loopback(self):
        self.start_node(*FURTHER_PORTS)
        self.assert_listens(dict.fromkeys(ALL_PORTS, LOOPBACK))
        self.assertEqual(request(LOOPBACK, HTTP_PORT, "/v1/check?principal=alice").status, 200)

    def test_a_neighborhood_opens_gossip_admin_and_metrics_but_no_port_of_gateways(self):
        self.start_node(*FURTHER_PORTS, *self.neighbors)
        self.assert_listens(dict.fromkeys(GATEWAY_PORTS, LOOPBACK) | dict.fromkeys(CLUSTER_PORTS, EVERYWHERE))
        self.assertEqual(request(self.own_address, ADMIN_PORT, "/readyz").status, 200)
        with self.assertRaises(ConnectionRefusedError):
            request(self.own_address, HTTP_PORT, "/v1/check?principal=alice")

    def test_a_star_opens_all_ports(self):
        self.start_node(*FURTHER_PORTS, "--bind", "*")
        self.assert_listens(dict.fromkeys(ALL_PORTS, EVERYWHERE))

    def test_an_address_is_for_all_ports_also_with_a_neighborhood(self):
        self.start_node(*FURTHER_PORTS, *self.neighbors, "--bind", LOOPBACK)
        self.assert_listens(dict.fromkeys(ALL_PORTS, LOOPBACK))

    def test_an_address_of_the_network_gives_a_node_a_state_folder_of_its_own(self):
        def folder(bind):
            node = self.node(1, {"XDG_STATE_HOME": str(self.directory)}, bind=bind).wait_ready()
            found = node.status()["saved"]["directory"]
            node.terminate()
            return found

        usual, address = folder("*"), self.subnet.host(1)
        self.assertEqual(folder("0.0.0.0"), usual)
        self.assertEqual(folder(address), usual.replace("/4291-", f"/4291-{address}-"))

    def test_the_variables_of_kubernetes_and_podman_open_all_ports(self):
        for mark in ({"KUBERNETES_SERVICE_HOST": "10.96.0.1"}, {"container": "podman"}):
            with self.subTest(mark=mark):
                node = self.start_node(*FURTHER_PORTS, environment=mark)
                self.assert_listens(dict.fromkeys(ALL_PORTS, EVERYWHERE))
                self.stop(node)

    def test_the_file_of_docker_opens_all_ports(self):
        self.write("/.dockerenv", "")
        self.start_node(*FURTHER_PORTS)
        self.assert_listens(dict.fromkeys(ALL_PORTS, EVERYWHERE))

    def test_the_rules_file_outranks_the_marks_of_a_container(self):
        self.write("/.dockerenv", "")
        rules = 'settings: {bind: local}\nrules: [{name: all, match: {user: "*"}, limits: [{requests: 1, per: 1s}]}]\n'
        config = self.write("/etc/starling/rules.yaml", rules, node_uid)
        self.start_node(*FURTHER_PORTS, "--config", config, environment={"container": "podman"})
        self.assert_listens(dict.fromkeys(ALL_PORTS, LOOPBACK))

    def test_as_ratelimit_it_listens_everywhere_like_the_program_that_it_replaces(self):
        rules = "domain: edge\ndescriptors: [{key: user, rate_limit: {unit: hour, requests_per_unit: 5}}]\n"
        self.write("/data/ratelimit/config/edge.yaml", rules, node_uid)
        self.start("/opt/ratelimit", environment={"RUNTIME_ROOT": "/data", "RUNTIME_SUBDIRECTORY": "ratelimit"})
        self.assert_listens(dict.fromkeys(("http", "grpc", "admin", "sync", "heartbeat"), EVERYWHERE))


if __name__ == "__main__":
    if reason := why_not():
        skip(reason)
    main()
