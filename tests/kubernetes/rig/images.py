"""Container images, made without a container engine: a folder with the files, and the settings beside it.

The stand-in kubelet runs the folders; the guest and kind load archives of them. The images of nginx and Envoy, and the tools, are
stand-ins around the real programs.
"""

import dataclasses
import json
import pathlib
import re
import shutil
import subprocess
import sys
from typing import Any

from . import programs

tree = pathlib.Path(__file__).resolve().parents[3]
sys.path.append(str(tree / "scripts/lib/package"))
import oci_archive


@dataclasses.dataclass(frozen=True)
class Image:
    folder: pathlib.Path

    @classmethod
    def named(cls, store: pathlib.Path, name: str) -> Image:
        return cls(store / name.replace("/", "+"))

    @property
    def name(self) -> str:
        return self.folder.name.replace("+", "/")

    @property
    def root(self) -> pathlib.Path:
        return self.folder / "root"

    def settings(self) -> dict[str, Any]:
        return dict(json.loads((self.folder / "settings.json").read_text(encoding="utf-8")))

    def write_archive(self, file: pathlib.Path) -> None:
        oci_archive.write(self.root, self.settings(), self.name, "amd64", file, 1)


def _begin(store: pathlib.Path, name: str, settings: dict[str, Any]) -> Image:
    image = Image.named(store, name)
    for part in ("usr/bin", "bin", "etc", "tmp"):
        (image.root / part).mkdir(parents=True)
    (image.folder / "settings.json").write_text(json.dumps(settings), encoding="utf-8")
    return image


def starling(store: pathlib.Path, name: str, binary: pathlib.Path) -> Image:
    """The files of scripts/image-root, which needs a build folder, without the licences."""
    image = _begin(store, name, oci_archive.settings((tree / "k8s/Dockerfile").read_text(encoding="utf-8")))
    programs.run("strip", "-o", image.root / "usr/bin/starling", binary)
    (image.root / "bin/ratelimit").symlink_to("../usr/bin/starling")
    (image.root / "state").mkdir()  # the image's volume
    (image.root / "etc/passwd").write_text("starling:x:65532:65532::/:/sbin/nologin\n", encoding="ascii")
    (image.root / "etc/group").write_text("starling:x:65532:\n", encoding="ascii")
    return image


def tools(store: pathlib.Path, name: str, node: Image, build: pathlib.Path) -> Image:
    """The stage `tools` of k8s/Dockerfile. A few unpacked packages and conda-forge's Python stand in for its base image."""
    stage = re.findall(r"(?ms)^FROM \S+ AS tools$.*?(?=^FROM )", (tree / "k8s/Dockerfile").read_text(encoding="utf-8"))[0]
    image = Image.named(store, name)
    packages = re.findall(r"--no-install-recommends ([\w -]+)", stage)[0].split()
    programs.unpack_with_dependencies(["coreutils", "dash", "libstdc++6", *packages], image.root)
    shutil.copytree(node.root / "usr", image.root / "usr", dirs_exist_ok=True)
    programs.run("env", f"STARLING_TOOLCHAIN={image.root}/usr/local", tree / "scripts/lib/fetch-toolchain", "python")
    programs.run(tree / "scripts/lib/install-tools", image.root, build)
    (image.root / "tmp").mkdir(exist_ok=True)
    (image.root / "tmp").chmod(0o1777)
    settings = oci_archive.settings(re.sub(r"(?m)^RUN (?:.*\\\n)*.*", "", stage))
    (image.folder / "settings.json").write_text(json.dumps(settings), encoding="utf-8")
    return image


def around(store: pathlib.Path, name: str, program: pathlib.Path, **settings: Any) -> Image:
    """An image with one program of this machine and its libraries."""
    image = _begin(store, name, {"Env": ["PATH=/usr/bin"], "Entrypoint": [program.name], **settings})
    shutil.copy(program, image.root / "usr/bin")
    libraries = subprocess.run(["ldd", program], capture_output=True, text=True, check=False).stdout  # fails for a static program
    if "not found" in libraries:
        raise programs.Missing(f"{program}: expected its libraries, found:\n{libraries}")
    for library in re.findall(r"\s/(\S+)", libraries):
        (image.root / library).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(f"/{library}", image.root / library)
    return image


def gateways(store: pathlib.Path, names: set[str], folder: pathlib.Path) -> None:
    """Makes those of `names` that are images of nginx or Envoy."""
    for name in names:
        if name.startswith("nginx:"):
            around(store, name, programs.nginx(folder), StopSignal="SIGQUIT")
        elif name.startswith("envoyproxy/envoy:"):
            around(store, name, programs.envoy(folder))
