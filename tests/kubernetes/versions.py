"""The two versions that the scenarios install: that of this tree, and the release from which they upgrade."""

import pathlib
import re
import shutil
import subprocess

from rig import images, programs

tree = pathlib.Path(__file__).resolve().parents[2]
releases = (tree / "tests/releases/list").read_text(encoding="ascii").split()[3::2]  # the commits from 0.2.0 on
patient_timeout = "10s"
envoy_timeout = r"(?m)(^ +timeout: |max_interval: )[\d.]+s"  # not connect_timeout, which the retries must fit into
timeout_patterns = {"check.conf": r"(proxy_(?:connect|send|read)_timeout )\w+", "envoy.yaml": envoy_timeout, "gateway.yaml": envoy_timeout}


def current_image() -> str:
    """The name in the manifests, so that the commands of k8s/README.md work in the check's own cluster too."""
    return "starling:" + re.findall(r"newTag: (\S+)", (tree / "k8s/base/kustomization.yaml").read_text(encoding="utf-8"))[0]


def extract_release(release: str, to: pathlib.Path, *paths: str) -> None:
    to.mkdir(parents=True)
    archive = subprocess.run(["git", "-C", tree, "archive", release, *paths], capture_output=True, check=False)
    if archive.returncode != 0:
        to.rmdir()
        raise programs.Missing(f"expected the git history back to {release}, found none; use a full clone")
    subprocess.run(["tar", "-x", "-C", to], input=archive.stdout, check=True)


def build_current() -> pathlib.Path:
    programs.run(tree / "scripts/build", "--only-binary")
    return tree / "build/src/app/starling"


def build_release(release: str, folder: pathlib.Path) -> pathlib.Path:
    source = folder / release
    if not source.exists():
        extract_release(release, source)
    programs.run(source / "scripts/build", "--only-binary")
    return source / "build/src/app/starling"


def copy_manifests(release: str, to: pathlib.Path, as_released: bool) -> None:
    """Copies, so that an edit does not change a run that is under way."""
    extract_release(release, to / "released", "k8s")
    shutil.copytree(to / "released/k8s" if as_released else tree / "k8s", to / "current/k8s")


def fit_to_guest(manifests: pathlib.Path) -> None:
    """A gateway passes a request when its check takes too long. In the guest that would measure the emulator, not Starling.

    Pods also ask for less CPU, or only ten would fit on its one core.
    """
    for path in (*manifests.glob("*/k8s/**/*.yaml"), *manifests.glob("*/k8s/**/check.conf")):
        text = path.read_text(encoding="utf-8").replace("cpu: 100m", "cpu: 20m")
        if pattern := timeout_patterns.get(path.name):
            text = re.sub(pattern, rf"\g<1>{patient_timeout}", text)
        path.write_text(text, encoding="utf-8")


def make_gateway_images(store: pathlib.Path, manifests: pathlib.Path, folder: pathlib.Path) -> None:
    """Under the names that the manifests of both versions use."""
    overlays = [path for name in ("sidecar-nginx", "envoy-ratelimit") for path in manifests.glob(f"*/k8s/overlays/{name}")]
    names = {name for overlay in overlays for name in re.findall(r"image: (\S+)", programs.output("kubectl", "kustomize", overlay))}
    images.gateways(store, names, folder)
