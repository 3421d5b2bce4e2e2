"""Importing this module moves a script to Starling's Python, so import it before all other modules of scripts/lib.

That Python is the one of the build folder, which has the libraries. Without a build folder, it is the one that scripts/install-deps
has fetched. A virtual environment that the user has activated comes first. This file must run on older versions too.
"""

import os
import pathlib
import sys

tree = pathlib.Path(__file__).resolve().parents[2]


def restart_with(python: pathlib.Path) -> None:
    if python.exists():
        os.execv(python, [str(python), *sys.argv])


if sys.prefix == sys.base_prefix:
    restart_with(tree / "build/venv/bin/python3")
if sys.version_info < (3, 15):  # noqa: UP036
    restart_with(tree / "build-toolchain/bin/python3")
    sys.exit(
        f"{pathlib.Path(sys.argv[0]).name}: expected Python 3.15 or later, found {sys.version.split()[0]}; "
        "run scripts/install-deps --for demo"
    )
