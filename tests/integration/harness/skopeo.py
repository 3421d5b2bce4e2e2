"""Copies an image archive as the release workflow does: with skopeo, and without root."""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from launch.waiting import patience

nobody = 65534


def copy_as_ordinary_user(archive, kind="oci-archive"):
    """Returns the number of blobs that have arrived. A folder stands in for the registry."""
    if not shutil.which("skopeo"):
        raise unittest.SkipTest("skopeo is not installed")
    user = {"user": nobody, "group": nobody, "extra_groups": []} if os.geteuid() == 0 else {}

    # The folders of the build and of the test may be closed to other users.
    with tempfile.TemporaryDirectory(prefix="starling-skopeo-", dir="/tmp") as name:
        home = pathlib.Path(name)
        shutil.copyfile(archive, home / "image.tar")
        if user:
            os.chown(home, nobody, nobody)
            os.chown(home / "image.tar", nobody, nobody)
        done = subprocess.run(
            ["skopeo", "--insecure-policy", "--tmpdir", home, "copy", "--all", f"{kind}:image.tar", "oci:copy:1"],
            cwd=home,
            env={"PATH": os.environ["PATH"], "HOME": name, "XDG_RUNTIME_DIR": name},
            capture_output=True,
            text=True,
            timeout=60 * patience(),
            check=False,
            **user,
        )
        assert done.returncode == 0, f"expected skopeo to copy {kind}:{archive}, found: {done.stderr}"
        return len(list(home.glob("copy/blobs/sha256/*")))
