"""Writes NAME-oci.tar and NAME-libraries.tsv for scripts/release: `release.py NAME IMAGE...`, with one image for each architecture."""

import email
import json
import pathlib
import re
import sys
from collections.abc import Iterator

import oci_archive

# The main licence of each Debian source package, in SPDX's notation. Debian's copyright files, which every package of Starling
# contains, have the details. They cannot replace this table: some are prose, and all cover files that are not linked.
licences = {
    "abseil": "Apache-2.0",
    "c-ares": "MIT",
    "cli11": "BSD-3-Clause",
    "flatbuffers": "Apache-2.0",
    "fmtlib": "MIT",
    "gcc": "GPL-3.0-or-later WITH GCC-exception-3.1",
    "glibc": "LGPL-2.1-or-later",
    "libsodium": "ISC",
    "libuv1": "MIT",
    "nghttp2": "MIT",
    "nlohmann-json3": "MIT",
    "node-undici": "MIT",
    "openssl": "Apache-2.0",
    "protozero": "BSD-2-Clause AND Apache-2.0",
    "tzdata": "LicenseRef-public-domain",
    "utf8proc": "MIT AND Unicode-DFS-2015",
    "yaml-cpp": "MIT",
}


def libraries(image: pathlib.Path) -> Iterator[tuple[str, ...]]:
    """One row for each package that scripts/image-root has found in the binary."""
    parts = oci_archive.unpack(image.read_bytes())
    manifest, = json.loads(parts["manifest.json"])
    architecture = json.loads(parts[manifest["Config"]])["architecture"]
    for path, content in oci_archive.unpack(parts[manifest["Layers"][0]]).items():
        if path == "usr/share/doc/gcc/copyright":  # its first line ends with the version
            yield architecture, "libstdc++", content.decode().splitlines()[0].split()[-1], "gcc", licences["gcc"]
        if not path.startswith("var/lib/dpkg/status.d/"):
            continue
        package = email.message_from_bytes(content)
        source = re.sub(r" .*", "", package.get("Source", package["Package"]))
        if source not in licences:
            sys.exit(f"release: expected a licence for {source}, found none; add it to {__file__}")
        yield architecture, package["Package"], package["Version"], source, licences[source]


def main() -> None:
    name, images = sys.argv[1], [pathlib.Path(each) for each in sys.argv[2:]]
    rows = [("architecture", "package", "version", "source", "licence"), *(row for image in images for row in libraries(image))]
    pathlib.Path(f"{name}-libraries.tsv").write_text("".join("\t".join(row) + "\n" for row in rows), encoding="utf-8")
    oci_archive.join(images, pathlib.Path(f"{name}-oci.tar"))


if __name__ == "__main__":
    main()
