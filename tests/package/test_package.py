#!/usr/bin/env python3
"""scripts/package: what it packs of the build under test, and that it is the same again. bare_debian.py installs it."""

import gzip
import hashlib
import io
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
import tempfile
import unittest

tree = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(tree / "tests/integration"))
from harness import ClusterCase, binary, main, patience, request, skip, wait_until
from harness.container import Container, why_not
from harness.skopeo import copy_as_ordinary_user

build = pathlib.Path(binary()).resolve().parents[2]


def pack(folder, **environment):
    """The files that scripts/package says it made, by the first words of their names."""
    # dpkg-deb's weakest compression saves a third of the time.
    environment = {**os.environ, "DEBEMAIL": "", "DEBFULLNAME": "", "DPKG_DEB_COMPRESSOR_LEVEL": "0", **environment}
    done = subprocess.run([tree / "scripts/package", folder, "--dir", build, "--no-rebuild"], stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, timeout=200 * patience(), env=environment, check=False)
    assert done.returncode == 0, done.stderr
    return [pathlib.Path(line) for line in done.stdout.splitlines()]


def setUpModule():
    folder = tempfile.TemporaryDirectory(prefix="starling-package-")
    unittest.addModuleCleanup(folder.cleanup)
    Package.folder = pathlib.Path(folder.name) / "first"
    *Package.module, Package.devel, Package.service, Package.tarball, Package.image = Package.files = pack(Package.folder)


class Package(ClusterCase):
    folder = files = library = service = tarball = image = None  # one run for all tests

    def field(self, package, name):
        return subprocess.run(["dpkg-deb", "--field", package, name], capture_output=True, text=True, check=True).stdout.strip()

    def unpacked(self, package):
        folder = self.directory / package.name
        subprocess.run(["dpkg-deb", "--raw-extract", package, folder], check=True)
        return folder

    def layer(self):
        """The one layer of the image, each step from the file before it checked as an engine does."""
        with tarfile.open(self.image) as tar:
            def blob(of):
                content = tar.extractfile("blobs/" + of["digest"].replace(":", "/")).read()
                self.assertEqual((len(content), "sha256:" + hashlib.sha256(content).hexdigest()), (of["size"], of["digest"]))
                return content
            index = json.load(tar.extractfile("index.json"))
            manifest = json.loads(blob(index["manifests"][0]))
            config = json.loads(blob(manifest["config"]))
            files = gzip.decompress(blob(manifest["layers"][0]))
            self.assertEqual(config["rootfs"]["diff_ids"], ["sha256:" + hashlib.sha256(files).hexdigest()])
            docker = json.load(tar.extractfile("manifest.json"))[0]
            self.assertEqual(docker["Config"], "blobs/" + manifest["config"]["digest"].replace(":", "/"))
            self.assertEqual(docker["Layers"], ["blobs/" + manifest["layers"][0]["digest"].replace(":", "/")])
        return config, files

    def test_the_same_build_gives_the_same_bytes_whoever_packs_it(self):
        again = pack(self.directory / "again", TZ="Asia/Tokyo", LC_ALL="C", HOME="/nowhere", USER="carol")
        self.assertEqual([path.name for path in again], [path.name for path in self.files])
        for one, other in zip(self.files, again, strict=True):
            self.assertEqual(hashlib.sha256(one.read_bytes()).digest(), hashlib.sha256(other.read_bytes()).digest(), one.name)

    def test_lintian_says_nothing_that_is_not_explained(self):
        if not shutil.which("lintian"):
            self.skipTest("lintian is not installed")
        done = subprocess.run(["lintian", "--display-info", "--pedantic", self.service, self.devel, *self.module],
                              capture_output=True, text=True, check=False)
        self.assertEqual(done.stdout, "", done.stderr)

    def test_the_service_needs_no_library_and_has_two_conffiles(self):
        self.assertEqual(self.field(self.service, "Depends"), "")
        self.assertIn("glibc (= ", self.field(self.service, "Static-Built-Using"))
        root = self.unpacked(self.service)
        self.assertEqual((root / "DEBIAN/conffiles").read_text(encoding="ascii").split(),
                         ["/etc/default/starling", "/etc/starling/rules.yaml"])
        unit, = root.rglob("starling.service")
        self.assertIn("\nExecStart=/usr/bin/starling node\n", unit.read_text(encoding="utf-8"))
        self.assertEqual(self.starling("config", "validate", str(root / "etc/starling")).returncode, 0)

    @unittest.skipUnless(shutil.which("dh_nginx"), "nginx-dev is not installed")
    def test_the_module_needs_its_nginx_and_loads_into_it(self):
        module, = self.module
        self.assertIn("nginx-abi-", self.field(module, "Depends"))
        root = self.unpacked(module)
        config = self.rules(f"""include {root}/usr/share/nginx/modules-available/*.conf; pid {root}/pid; events {{}}
                                http {{ access_log off; starling_limit principal=$remote_addr; }}""", "nginx.conf")
        said = subprocess.run(["/usr/sbin/nginx", "-t", "-p", root / "usr/lib/nginx", "-c", config], capture_output=True, text=True,
                              check=False)
        self.assertIn("syntax is ok", said.stderr)

    def test_the_service_and_the_tarball_have_the_descriptions(self):
        root = self.unpacked(self.service)
        with tarfile.open(self.tarball) as tar:
            top = self.tarball.name.removesuffix(".tar.gz")
            for name in ("openapi.json", "rules.schema.json"):
                self.assertEqual(tar.extractfile(f"{top}/share/starling/{name}").read(), (root / "usr/share/starling" / name).read_bytes())

    def test_the_service_and_the_tarball_have_the_manual_and_the_files_that_it_names(self):
        root = self.unpacked(self.service)
        self.assertTrue((root / "usr/share/doc/starling/manual" / "incidents.md").is_file())
        with tarfile.open(self.tarball) as tar:
            top = self.tarball.name.removesuffix(".tar.gz")
            for name in ("docs/recipes.md", "scripts/gateways/haproxy/spoe.cfg", "scripts/applications/starling.go"):
                packed = {tar.extractfile(f"{top}/share/starling/{name}").read(), (root / "usr/share/starling" / name).read_bytes()}
                self.assertEqual(packed, {(tree / name).read_bytes()}, name)

    def test_all_packages_have_the_same_binary(self):
        with tarfile.open(self.tarball) as tar:
            top = self.tarball.name.removesuffix(".tar.gz")
            binaries = {tar.extractfile(f"{top}/bin/starling").read()}
        with tarfile.open(fileobj=io.BytesIO(self.layer()[1])) as tar:
            binaries.add(tar.extractfile("usr/bin/starling").read())
        binaries.add((self.unpacked(self.service) / "usr/bin/starling").read_bytes())
        self.assertEqual(len(binaries), 1)

    def test_the_library_needs_exactly_the_versions_that_it_was_compiled_with(self):
        depends = self.field(self.devel, "Depends").split(", ")
        for name in ("libabsl-dev", "libyaml-cpp-dev", "libuv1-dev"):
            bounds = [each.split()[1] for each in depends if each.startswith(name + " ")]
            self.assertEqual(sorted(bounds), ["(<<", "(>="], (name, depends))
        archive, = self.unpacked(self.devel).rglob("libstarling.a")
        sections = subprocess.run(["readelf", "--sections", "--wide", archive], capture_output=True, text=True, check=True).stdout
        self.assertNotIn(".debug_info", sections)

    def test_the_image_runs_as_its_configuration_says(self):
        config, files = self.layer()
        root = self.directory / "root"
        with tarfile.open(fileobj=io.BytesIO(files)) as tar:
            tar.extractall(root)
        self.directory.chmod(0o755)
        settings = config["config"]
        uid, gid = map(int, settings["User"].split(":"))
        address = self.subnet.host(1)
        container = Container(root, {**dict(each.split("=", 1) for each in settings["Env"]), "STARLING_BIND": address}, uid=uid, gid=gid)
        process = container.start([*settings["Entrypoint"], *settings["Cmd"]], self.directory / "log")
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        wait_until("the node to be ready", lambda: request(address, 9090, "/readyz").status == 200)
        self.assertEqual(request(address, 8080, "/v1/check?principal=alice").status, 200)

    def test_the_image_gives_its_user_a_folder_for_counts_and_names_its_build(self):
        config, files = self.layer()
        with tarfile.open(fileobj=io.BytesIO(files)) as tar:
            self.assertEqual({each.name: f"{each.uid}:{each.gid}" for each in tar if each.uid or each.gid}, {"state": config["config"]["User"]})
        version, revision = (config["config"]["Labels"][f"org.opencontainers.image.{name}"] for name in ("version", "revision"))
        self.assertEqual(version, self.field(self.service, "Version"))
        self.assertIn(f'described = "{revision}";', (build / "src/base/build.cpp").read_text(encoding="utf-8"))

    def test_skopeo_reads_it_as_both_kinds_of_archive(self):
        if not shutil.which("skopeo"):
            self.skipTest("skopeo is not installed")
        for kind in ("oci-archive", "docker-archive"):
            said = subprocess.run(["skopeo", "inspect", f"{kind}:{self.image}"], capture_output=True, text=True, check=True).stdout
            self.assertEqual(json.loads(said)["Labels"]["org.opencontainers.image.title"], "starling")
            self.assertEqual(copy_as_ordinary_user(self.image, kind), 3)  # the manifest, the configuration and the layer


if __name__ == "__main__":
    missing = why_not(binary()) or (None if shutil.which("dh") else "dh is not installed; apt-get install debhelper")
    if missing:
        skip(missing)
    main()
