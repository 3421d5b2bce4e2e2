#!/usr/bin/env python3
"""The container image, as far as it goes without a container engine: the files that k8s/Dockerfile copies into it, staged by
the script that it calls, started in a namespace with a read-only root and the rights of the manifests."""

import errno
import http.client
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import unittest

from harness import (
    ClusterCase,
    DnsServer,
    binary,
    main,
    patience,
    request,
    skip,
    wait_equal,
    wait_until,
)
from harness.case import dns_host
from harness.container import Container, node_uid, why_not
from harness.namespaces import NetworkCase
from harness.namespaces import why_not as why_no_network
from package import oci_archive

tree = pathlib.Path(__file__).resolve().parents[2]
build = pathlib.Path(binary()).resolve().parents[2]
search = "shop.svc.cluster.local"
service = f"starling-peers.{search}"
build_stage, tools_stage = "debian:bookworm AS build", "python:3.15-slim AS tools"
token = "a-token-of-twenty-four-by"


def stage(root):
    """What scripts/image-root says, having filled `root`."""
    done = subprocess.run([str(tree / "scripts/image-root"), str(root), "--dir", str(build)], stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, timeout=120 * patience(), check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


def setUpModule():
    folder = tempfile.TemporaryDirectory(prefix="starling-image-")
    unittest.addModuleCleanup(folder.cleanup)
    ImageCase.root = pathlib.Path(folder.name) / "root"
    ImageCase.said = stage(ImageCase.root)
    ImageCase.root.parent.chmod(0o755)


class ImageCase(ClusterCase):
    root = said = None  # one staged image for all tests


class Files(ImageCase):
    def test_it_holds_the_binary_and_no_other_program(self):
        programs = [path for path in self.root.rglob("*") if path.is_file() and os.access(path, os.X_OK)]
        self.assertEqual({path.resolve() for path in programs}, {self.root.resolve() / "usr/bin/starling"})
        self.assertEqual(list(self.root.rglob("*.so*")), [])
        self.assertRegex(self.said, r"code of \d+ packages, \d+ KiB")

    def test_what_is_in_the_binary_comes_with_its_licence_and_for_scanners(self):
        described = sorted(path.name for path in (self.root / "var/lib/dpkg/status.d").iterdir())
        self.assertLessEqual({"libc6-dev", "libfmt-dev", "libuv1-dev", "nlohmann-json3-dev", "tzdata"}, set(described))
        self.assertTrue({"node-llhttp", "libllhttp-dev"} & set(described), described)
        self.assertNotIn("doctest-dev", described)  # only tests use it
        for name in described:
            licence = (self.root / "usr/share/doc" / name / "copyright").read_text(encoding="utf-8")
            for text in re.findall(r"/usr/share/common-licenses/[\w.-]*\w", licence):
                self.assertTrue((self.root / text.lstrip("/")).is_file(), (name, text))
        self.assertIn("Apache License", (self.root / "usr/share/doc/starling/copyright").read_text(encoding="utf-8"))

    def test_its_user_can_write_only_state_and_nothing_gives_more_rights(self):
        for path in self.root.rglob("*"):
            if not path.is_symlink():
                self.assertEqual(path.stat().st_mode & 0o6022, 0, path)
                self.assertEqual(path.stat().st_uid, node_uid if path == self.root / "state" else os.geteuid(), path)
        self.assertEqual(os.listdir(self.root / "state"), [])

    def test_a_folder_with_something_in_it_is_left_alone(self):
        self.directory.joinpath("precious").touch()
        done = subprocess.run([str(tree / "scripts/image-root"), str(self.directory), "--dir", str(build)], capture_output=True,
                              text=True, check=False)
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertIn("expected an empty folder", done.stderr)
        self.assertEqual(os.listdir(self.directory), ["precious"])


    def test_a_binary_that_needs_libraries_is_refused(self):
        other = self.directory / "build/src/app"
        other.mkdir(parents=True)
        shutil.copy("/bin/true", other / "starling")
        done = subprocess.run([str(tree / "scripts/image-root"), str(self.directory / "root"), "--dir", str(self.directory / "build")],
                              capture_output=True, text=True, check=False)
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertIn("expected a static binary, found one that loads libc.so.6", done.stderr)
        self.assertFalse((self.directory / "root").exists())


class Recipe(ImageCase):
    """k8s/Dockerfile and .dockerignore."""

    def setUp(self):
        super().setUp()
        text = (tree / "k8s/Dockerfile").read_text(encoding="utf-8")
        lines = re.sub(r"\\\n\s*", "", text).splitlines()
        self.stages = {}
        for word, rest in (line.split(maxsplit=1) for line in lines if line and not line.startswith("#")):
            if word == "FROM":
                steps = self.stages[rest] = []
            else:
                steps.append((word, rest))

    def all(self, word, stage="scratch"):
        return [rest for first, rest in self.stages[stage] if first == word]

    def last(self, word, stage="scratch"):
        return self.all(word, stage)[-1]

    def build_step(self, words):
        """The command of the build stage that has these words."""
        return next(part for part in self.last("RUN", build_stage).split("&&") if words in part).split()

    def context(self):
        """A copy of what .dockerignore lets in."""
        allowed = [line[1:] for line in (tree / ".dockerignore").read_text(encoding="utf-8").splitlines() if line.startswith("!")]
        copy = self.directory / "src"
        copy.mkdir()
        subprocess.run(["cp", "-r", "--parents", *allowed, str(copy)], cwd=tree, check=True)
        return copy

    def test_it_starts_the_binary_without_a_shell_as_the_user_of_the_manifests(self):
        entry, arguments = json.loads(self.last("ENTRYPOINT")), json.loads(self.last("CMD"))
        self.assertEqual((entry, arguments), (["/usr/bin/starling"], ["node"]))
        self.assertTrue((self.root / entry[0].lstrip("/")).is_file())
        self.assertEqual(self.last("USER"), f"{node_uid}:{node_uid}")
        self.assertIn(f":x:{node_uid}:{node_uid}:", (self.root / "etc/passwd").read_text(encoding="utf-8"))
        self.assertEqual(list(self.stages), [build_stage, tools_stage, "scratch"])
        self.assertEqual(self.build_step("image-root"), ["scripts/image-root", "/image"])
        self.assertEqual(self.all("COPY"), ["--from=build /image /"])

    def test_the_tools_take_their_programs_from_the_build_stage(self):
        self.assertEqual(self.build_step("install-tools"), ["scripts/lib/install-tools", "/tools", "build"])
        self.assertEqual(self.all("COPY", tools_stage), ["--from=build /image/usr /usr", "--from=build /tools /"])
        self.assertEqual(self.last("USER", tools_stage), self.last("USER"))

    def test_the_load_test_and_the_demo_of_the_tools_need_no_other_file_of_the_tree(self):
        copy, root = self.context(), self.directory / "tools"
        subprocess.run(["chmod", "-R", "go=", copy], check=True)  # as in a clone with a strict umask
        subprocess.run([copy / "scripts/lib/install-tools", root, build], check=True)
        shutil.rmtree(copy)
        shutil.copy(self.root / "usr/bin/starling", root / "usr/bin")
        for program in ("src/app/starling", "tests/load/starling-load"):  # docs/install.md copies them to any Linux
            self.assertNotIn(b"NEEDED", subprocess.check_output(["readelf", "--dynamic", root / "opt/starling/build" / program]))
        self.assertEqual([path for path in root.rglob("*") if not path.stat().st_mode & 0o004], [])
        self.node(1, config=self.rules('rules: [{name: each, match: {principal: "*"}, limits: [{requests: 5, per: 2s}]}]')).wait_ready()
        done = subprocess.run([root / "usr/bin/loadtest", f"http://{self.subnet.host(1)}:8080", "--windows", "1"], stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=60 * patience(), check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        # The demo always takes the same addresses, so it gets a network of its own.
        in_own_network = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
        environment = {"PATH": f"{root}/usr/bin:{os.environ['PATH']}", "TMPDIR": str(self.directory)}
        done = subprocess.run([*in_own_network, root / "usr/bin/demo", "--limit", "200/1s", "--load", "600"], stdin=subprocess.DEVNULL,
                              env=environment, capture_output=True, text=True, timeout=60 * patience(), check=False)
        self.assertIn("Requests allowed, of those received", done.stdout, done.stderr)

    @unittest.skipUnless(shutil.which("git"), "no git")
    def test_a_clone_on_windows_gets_no_windows_line_ends(self):
        """A script with them does not start in the build stage."""
        copy, clone = self.context(), self.directory / "clone"
        shutil.copy(tree / ".gitattributes", copy)
        environment = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")}  # a hook names its repository
        for command in (["init", "--quiet"], ["add", "."], ["checkout-index", "--all", f"--prefix={clone}/"]):
            subprocess.run(["git", "-c", "core.autocrlf=true", *command], cwd=copy, env=environment, capture_output=True, check=True)
        files = [path.relative_to(clone) for path in clone.rglob("*") if path.is_file()]
        self.assertIn(pathlib.Path("scripts/install-deps"), files)
        self.assertEqual([path for path in files if (clone / path).read_bytes() != (copy / path).read_bytes()], [])

    def test_git_for_windows_accepts_every_file_name(self):
        names = [path.name for folder in ("docs", "k8s", "protocol", "scripts", "src", "tests") for path in (tree / folder).rglob("*")]
        self.assertEqual([name for name in names if re.search(r'(?i)^(nul|con|prn|aux|com\d|lpt\d)(\.|$)|[<>:"|?*]|[. ]$', name)], [])

    def test_it_validates_the_rules_of_the_guide_as_the_guide_says(self):
        guide = (tree / "k8s/README.md").read_text(encoding="utf-8")
        arguments, = re.findall(r"docker run --rm -i \S+/starling:\S+ (.*) <rules.yaml", guide)
        rules = re.search(r"(?s)    # rules.yaml\n.*?\n\n", guide)[0]
        for text, code in ((rules, 0), (rules.replace("limits", "limts"), 1)):
            done = subprocess.run([self.root / "usr/bin/starling", *arguments.split()], input=text, capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, code, done.stdout + done.stderr)

    def test_its_state_directory_is_a_volume_also_in_the_archive(self):
        self.assertIn(f"STATE_DIRECTORY={self.last('VOLUME')}", self.all("ENV"))
        root, file = self.directory / "empty", self.directory / "image.tar"
        root.mkdir()
        subprocess.run([tree / "scripts/lib/package/oci_archive.py", root, tree / "k8s/Dockerfile", "starling:1", "amd64", file],
                       env={**os.environ, "SOURCE_DATE_EPOCH": "1"}, check=True)
        parts = oci_archive.unpack(file.read_bytes())
        config = json.loads(parts[json.loads(parts["manifest.json"])[0]["Config"]])["config"]
        self.assertEqual(config["Volumes"], {"/state": {}})
        self.assertIn("STATE_DIRECTORY=/state", config["Env"])

    def test_the_archive_reads_each_form_of_volume(self):
        settings = oci_archive.settings('FROM scratch\nVOLUME /a /b\nVOLUME ["/c", "/d e"]\n')
        self.assertEqual(list(settings["Volumes"]), ["/a", "/b", "/c", "/d e"])

    def test_its_label_has_the_version_of_the_binary(self):
        self.assertIn(f'org.opencontainers.image.version="{self.starling("--version").stdout.split()[1]}"', self.last("LABEL"))

    def test_all_examples_use_one_version_of_nginx(self):
        places = {"chart/values.yaml": r"image: nginx:(\S+)", "compose/compose.yaml": r"image: nginx:(\S+)",
                  "overlays/sidecar-nginx/kustomization.yaml": r'name: nginx\s+newTag: "(.*)"'}
        tags = [tag for name, pattern in places.items() for tag in re.findall(pattern, (tree / "k8s" / name).read_text(encoding="utf-8"))]
        self.assertEqual(tags, tags[:1] * 4)

    def test_it_names_the_ports_that_a_node_listens_on(self):
        node = self.node(1).wait_ready()
        listeners = node.status()["listeners"]
        expected = {f"{address.rpartition(':')[2]}/{'udp' if name in ('sync', 'heartbeat') else 'tcp'}"
                    for name, address in listeners.items()}
        self.assertEqual(set(self.last("EXPOSE").split()), expected)

    def test_what_dockerignore_lets_in_can_be_configured(self):
        copy = self.context()
        for wanted in self.last("RUN", build_stage).replace("&&", "").split():
            if wanted.startswith("scripts/"):
                self.assertTrue((copy / wanted).is_file(), wanted)
        setup = self.build_step("meson setup")
        done = subprocess.run(setup, cwd=copy, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              timeout=100 * patience(), check=False)
        self.assertEqual(done.returncode, 0, done.stdout[-3000:] + done.stderr)
        # Then the step that compiles, but for compiling: are there targets of that name without the tests?
        dry = self.directory / "ninja"
        dry.write_text(f'#!/bin/sh\nexec {shutil.which("ninja")} -n "$@"\n', encoding="ascii")
        dry.chmod(0o755)
        compiling = self.build_step("scripts/build")
        done = subprocess.run(compiling, cwd=copy, env={**os.environ, "NINJA": str(dry)}, stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, timeout=100 * patience(), check=False)
        self.assertEqual(done.returncode, 0, done.stdout[-3000:] + done.stderr)
        self.assertIn("Linking target src/app/starling", done.stdout)
        self.assertIn("Linking target tests/load/starling-load", done.stdout)


class Running(ImageCase):
    def setUp(self):
        super().setUp()
        self.resolver = DnsServer(self.subnet.host(dns_host), str(self.directory), port=53)
        self.addCleanup(self.resolver.close)
        (self.directory / "resolv.conf").write_text(
            f"search {search} svc.cluster.local cluster.local\nnameserver {self.subnet.host(dns_host)}\noptions ndots:5\n", "ascii")
        self.resolver.set(service, [self.subnet.host(1)])
        self.directory.chmod(0o755)  # the folder of the test is its owner's alone; a volume is not
        self.processes = {}

    def container(self, number, mounts=None, groups=(), **more):
        """A pod's environment: dotted names, the rest as the manifests have it, nothing of this machine's."""
        rules = self.directory / "rules"
        rules.mkdir(exist_ok=True)
        (rules / "rules.yaml").write_text('rules: [{name: each, match: {principal: "*"}, limits: [{requests: 2, per: 1h}]}]\n', "ascii")
        environment = {"neighborhood.host": "starling-peers", "neighborhood.heartbeat.port": "4291",
                       "policy.rate-limit.sync.port": "4290", "STARLING_BIND": self.subnet.host(number),
                       "STARLING_NODE_NAME": f"pod-{number}", "STARLING_CONFIG": "/etc/starling", **more}
        return Container(self.root, environment, {"/etc/starling": rules, "/etc/resolv.conf": self.directory / "resolv.conf",
                                                  **(mounts or {})}, groups=groups)

    def start(self, number, **more):
        process = self.container(number, **more).start(["/usr/bin/starling", "node"], self.directory / f"pod-{number}.log")
        self.processes[number] = process
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        wait_until(f"pod {number} to be ready", lambda: self.alive(process) and self.get(number, "/readyz").status == 200)
        return process

    def alive(self, process):
        self.assertIsNone(process.poll(), "the node has ended")
        return True

    def get(self, number, target, port=9090):
        try:
            return request(self.subnet.host(number), port, target)
        except (OSError, http.client.HTTPException):
            return type("Nobody", (), {"status": 0})

    def check(self, number):
        return self.get(number, "/v1/check?principal=alice", 8080).status

    def test_nodes_find_each_other_by_a_short_name_and_hold_one_limit(self):
        self.resolver.set(service, [self.subnet.host(1), self.subnet.host(2)])
        for number in (1, 2):
            self.start(number)
        for number, other in ((1, "pod-2"), (2, "pod-1")):
            wait_equal(f"the peers of pod {number}",
                       lambda: [(peer["name"], peer["state"]) for peer in self.get(number, "/v1/peers").json()["peers"]],
                       [(other, "alive")])
        self.assertEqual((self.check(1), self.check(2)), (200, 200))
        wait_until("both to know", lambda: self.check(1) == 429 and self.check(2) == 429)
        sources = {each["name"]: each["source"] for each in self.get(1, "/v1/status").json()["settings"]}
        self.assertRegex(sources["heartbeat-port"], "environment|neighborhood")

    def test_its_user_may_nothing(self):
        process = self.start(1)
        told = pathlib.Path(f"/proc/{process.pid}/status").read_text(encoding="ascii")
        for line in (f"Uid:\t{node_uid}\t{node_uid}\t{node_uid}\t{node_uid}", "CapEff:\t0000000000000000", "NoNewPrivs:\t1"):
            self.assertIn(line, told)
        with self.assertRaises(OSError) as refused:  # and we are root
            pathlib.Path(f"/proc/{process.pid}/root/file").touch()
        self.assertEqual(refused.exception.errno, errno.EROFS)

    def test_people_and_sigterm_reach_it(self):
        process = self.start(1)
        there = self.container(1).run("/usr/bin/starling", "status", "--server", f"http://{self.subnet.host(1)}:9090")
        self.assertEqual((there.returncode, there.stderr), (0, ""))
        self.assertIn("pod-1", there.stdout)
        process.send_signal(signal.SIGTERM)
        self.assertEqual(process.wait(20 * patience()), 0)

    def test_only_a_token_of_its_group_is_taken(self):
        """What the component admin-token mounts: root's file, readable by the group that fsGroup makes the node's."""
        folder = self.directory / "token"
        folder.mkdir()
        folder.chmod(0o755)
        file = folder / "token"
        file.write_text(token, encoding="ascii")
        mounted = {"mounts": {"/etc/starling-admin": folder}, "STARLING_ADMIN_TOKEN_FILE": "/etc/starling-admin/token"}
        for owner_group, mode, said in ((0, 0o400, "cannot read it"), (0, 0o440, "cannot read it"),
                                        (node_uid, 0o444, "expected a file that only its owner and group can read")):
            os.chown(file, 0, owner_group)
            file.chmod(mode)
            done = self.container(1, **mounted).run("/usr/bin/starling", "node")
            self.assertEqual(done.returncode, 1, oct(mode))
            self.assertIn(said, done.stderr)
        os.chown(file, 0, node_uid)
        file.chmod(0o440)
        self.start(1, **mounted)
        body = json.dumps({"kind": "ignoring", "principal": "bob"})
        for shown, status in (({}, 200), ({"Authorization": "Bearer " + token}, 200), ({"Authorization": "Bearer wrong"}, 403)):
            answer = request(self.subnet.host(1), 9090, "/v1/overrides", "PUT", body,
                             {"Content-Type": "application/json", **shown})
            self.assertEqual(answer.status, status, answer)


class Volume(ImageCase):
    """The image with its own variables and a read-only root. Like Docker, the test copies each volume from the image, with its owner."""

    def setUp(self):
        super().setUp()
        self.settings = oci_archive.settings((tree / "k8s/Dockerfile").read_text(encoding="utf-8"))
        self.directory.chmod(0o755)
        self.volumes = {path: self.directory / path.lstrip("/") for path in self.settings["Volumes"]}
        for path, volume in self.volumes.items():
            subprocess.run(["cp", "--archive", f"{self.root}{path}", volume], check=True)
        self.address = self.subnet.host(1)

    def start(self, **more):
        environment = {**dict(each.split("=", 1) for each in self.settings["Env"]), "STARLING_BIND": self.address, **more}
        container = Container(self.root, environment, self.volumes, writable=self.volumes)
        process = container.start([*self.settings["Entrypoint"], *self.settings["Cmd"]], self.directory / "node.log")
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        wait_until("the node to be ready", lambda: request(self.address, 9090, "/readyz").status == 200)
        return process

    def block(self):
        done = self.starling("block", "add", "principal=eve", "--server", self.address)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done

    def test_a_block_survives_a_killed_container(self):
        process = self.start()
        self.assertNotIn("save", self.block().stderr)
        process.kill()
        process.wait()
        self.start()
        self.assertIn("principal=eve", self.starling("block", "list", "--server", self.address).stdout)

    def test_a_pod_saves_nothing_there_and_says_so(self):
        """The image's volume ends with the pod, so a change in it is not safe."""
        process = self.start(KUBERNETES_SERVICE_HOST=self.subnet.host(2))
        self.assertIn("save", self.block().stderr)
        process.terminate()
        self.assertEqual(process.wait(20 * patience()), 0)
        self.assertEqual(os.listdir(self.volumes["/state"]), [])


@unittest.skipIf(why_no_network(), "needs network namespaces")
class Defaults(NetworkCase, ImageCase):
    """The image with only its own variables, under a runtime that leaves no mark of a container, such as bare containerd."""

    nodes_count = 1

    def test_another_machine_reaches_the_check_port_and_reads_no_callers(self):
        settings = oci_archive.settings((tree / "k8s/Dockerfile").read_text(encoding="utf-8"))
        network, address = self.subnet, self.subnet.host(1)

        class OnItsOwnMachine(Container):
            def _enter(self):
                network.enter(1)
                super()._enter()

        container = OnItsOwnMachine(self.root, dict(each.split("=", 1) for each in settings["Env"]))
        process = container.start([*settings["Entrypoint"], *settings["Cmd"]], self.directory / "log")
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        wait_until("`docker exec starling status` to succeed", lambda: container.run("/usr/bin/starling", "status").returncode == 0)
        asked = ((8080, "/v1/check?principal=alice"), (9090, "/readyz"), (9090, "/metrics"), (9090, "/v1/top"))
        self.assertEqual([request(address, port, target).status for port, target in asked], [200, 200, 200, 403])


if __name__ == "__main__":
    missing = why_not(binary())
    if missing:
        skip(missing)
    main()
