#!/usr/bin/env python3
"""k8s/compose without a container engine: docker-compose reads the file; then its nodes, its nginx and its curl loop run on this
machine, with names that resolve as Docker's DNS answers them: that of a service has the addresses of all its containers."""

import csv
import os
import pathlib
import re
import subprocess
import tempfile
import time

import yaml
from gateways import Backend, GatewayCase, Process, main, need, nginx_conf
from harness import long_window, wait_until
from harness.case import binary, free_of_settings
from harness.container import why_not
from kubernetes import Facts
from package import oci_archive

compose, nginx, curl = need("compose", "docker-compose", "nginx", "curl")
tree = pathlib.Path(__file__).resolve().parents[2]
file = tree / "k8s/compose/compose.yaml"
backend_host, gateway_host = 200, 100
service = "starling"


class Compose(GatewayCase):
    @classmethod
    def setUpClass(cls):
        done = subprocess.run([compose, "-f", file, "config"], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        assert (done.returncode, done.stderr) == (0, ""), done.stderr
        config = yaml.safe_load(done.stdout)
        cls.services, cls.volumes = config["services"], config.get("volumes", {})
        cls.image = oci_archive.settings((tree / "k8s/Dockerfile").read_text(encoding="utf-8"))

    def test_it_names_files_and_a_version_that_exist(self):
        node = self.services[service]
        self.assertEqual(node["build"], {"context": str(tree), "dockerfile": "k8s/Dockerfile"})
        self.assertTrue((tree / node["build"]["dockerfile"]).is_file())
        facts = Facts(binary(), free_of_settings())
        self.assertEqual(node["image"], f"starling:{facts.version}")
        self.assertLessEqual(set(node["environment"]), set(facts.variables))
        self.assertGreater(int(node["stop_grace_period"].removesuffix("s")), facts.drain_seconds({}))
        for each in self.services.values():
            for volume in each.get("volumes", []):
                source = volume.split(":")[0]
                self.assertTrue(source in self.volumes or pathlib.Path(source).is_dir(), volume)

    def test_a_block_and_a_named_bill_survive_down_and_up(self):
        rules = self.rules('rules: [{name: plan, match: {customer: "*"}, limits: [{requests: 100, per: month}]}]')
        month = time.gmtime().tm_mon
        nodes = self.start_nodes(self.services[service], rules)
        for node in nodes:
            self.assertEqual(self.starling("check", "customer=acme", "--hits", "9", "--server", node.address).returncode, 0)
        self.assertEqual(self.starling("block", "add", "customer=eve", "--server", nodes[0].address).returncode, 0)
        for node in nodes:
            self.assertEqual(node.terminate(), 0)
        for node in self.start_nodes(self.services[service], rules):
            self.assertIn("customer=eve", self.starling("block", "list", "--server", node.address).stdout)
            bill = self.starling("usage", "--rule", "plan", "-o", "csv", "--server", node.address).stdout
            if time.gmtime().tm_mon != month:
                self.skipTest("a new month has begun")
            self.assertEqual([(row["principal"], row["used"]) for row in csv.DictReader(bill.splitlines())], [("customer=acme", "27")])

    def test_the_sixth_request_within_a_minute_is_denied(self):
        if missing := why_not(binary()):
            self.skipTest(missing)
        node, proxy = self.services[service], self.services["nginx"]
        text = (file.parent / "rules/rules.yaml").read_text(encoding="utf-8")
        self.assertIn("per: 1m", text)
        pods = self.start_nodes(node, self.rules(text.replace("per: 1m", f"per: {long_window()[0]}")))
        for each in pods:  # the image's health check
            program, *arguments = node["healthcheck"]["test"][1:]
            self.assertEqual(program, "starling")
            self.assertEqual(self.starling(*arguments, "--server", f"http://{each.address}:9090").returncode, 0)
        backend = Backend(self.subnet.host(backend_host), 80)
        self.addCleanup(backend.close)
        self.start_nginx(proxy, {service: [each.address for each in pods], "backend": [self.subnet.host(backend_host)]})
        self.assertEqual(proxy["ports"], ["127.0.0.1:8000:8000/tcp"])
        loop = re.search(r"^# {5}for i in 1 2 3 4 5 6; do (curl .*); done$", file.read_text(encoding="utf-8"), re.MULTILINE)[1]
        self.assertIn("http://127.0.0.1:8000/", loop)
        loop = loop.replace("127.0.0.1", self.subnet.host(gateway_host)).replace("curl", curl)
        before = [self.http_connections(each) for each in pods]
        said = ""
        for number in range(1, 7):
            said += subprocess.run(["bash", "-c", loop], capture_output=True, text=True, check=True).stdout
            self.wait_totals(pods, min(number, 5), client_ip="127.0.0.1")
        self.assertEqual(said.split(), ["200"] * 5 + ["429"])
        for each, count in zip(pods, before):
            self.assertGreater(self.http_connections(each), count)  # nginx asks all of them in turn
        self.assertEqual(backend.requests_count(), 5)

    @staticmethod
    def http_connections(node):
        return next(each["connections"]["accepted"] for each in node.status()["front_ends"] if each["name"] == "http")

    def start_nodes(self, node, rules):
        addresses = [self.subnet.host(number) for number in range(1, node["scale"] + 1)]
        name = f"{node['environment']['NEIGHBORHOOD_HOST']}.compose.test"
        self.assertTrue(name.startswith(f"{service}."))
        self.dns().set(name, addresses)
        environment = {**node["environment"], "NEIGHBORHOOD_HOST": f"{name}.", "STARLING_CONFIG": rules}
        environment["STATE_DIRECTORY"] = self.state_directory(node)
        pods = [self.node(number, environment=environment, dns_servers=self.dns().server, max_counters="10000")
                for number in range(1, len(addresses) + 1)]
        self.wait_together(pods)
        return pods

    def state_directory(self, node):
        """The folder behind the image's STATE_DIRECTORY. Only a named volume is the same one after `down` and `up`."""
        inside = dict(each.split("=", 1) for each in self.image["Env"])["STATE_DIRECTORY"]
        for name in self.volumes:
            if f"{name}:{inside}:rw" in node["volumes"]:
                (self.directory / name).mkdir(exist_ok=True)
                return str(self.directory / name)
        return tempfile.mkdtemp(dir=self.directory)

    def start_nginx(self, proxy, names):
        """By the command of the service, with /etc/hosts in place of Docker's DNS. Only paths, the address and timeouts differ."""
        scratch, address = self.directory / "nginx", self.subnet.host(gateway_host)
        scratch.mkdir()
        source, inside, _mode = proxy["volumes"][0].split(":")
        for path in pathlib.Path(source).iterdir():
            (scratch / path.name).write_text(re.sub(r"(proxy_\w+_timeout) 1s", r"\1 5s", path.read_text(encoding="utf-8")), encoding="utf-8")
        shell, option, command = proxy["command"]
        write, start = command.split(" && ")
        self.assertEqual(start, "exec nginx -g 'daemon off;'")
        made = scratch / "made.conf"
        write = write.replace("/etc/nginx/conf.d/default.conf", str(made)).replace(inside, str(scratch))
        subprocess.run([shell, option, write], check=True)
        text = made.read_text(encoding="utf-8")
        self.assertNotIn("127.0.0.1", re.sub("#.*", "", text))
        self.assertIn("listen 8000;", text)
        text = text.replace("listen 8000;", f"listen {address}:8000;").replace(inside, str(scratch))
        (scratch / "site.conf").write_text(text, encoding="utf-8")
        hosts = scratch / "hosts"
        hosts.write_text("".join(f"{each} {name}\n" for name, addresses in names.items() for each in addresses), encoding="ascii")
        process = Process(["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', hosts,
                           nginx, "-p", scratch, "-e", "stderr", "-c", nginx_conf(scratch)], self.directory / "nginx.log")
        self.addCleanup(process.close)

        def answers():
            process.check_running()
            self.client(0).close()
            return True

        wait_until("nginx to listen", answers)


if __name__ == "__main__":
    os.environ.pop("COMPOSE_FILE", None)
    main()
