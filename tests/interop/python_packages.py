"""Finds the packages that scripts/interop installs into a virtual environment."""

import os
import pathlib
import subprocess
import sys

tree = pathlib.Path(__file__).resolve().parents[2]


def python_with(*modules):
    """The path of a Python that has all of them, this one if possible; or None."""
    folders = [*map(pathlib.Path, os.get_exec_path()), *tree.glob("build*/interop/venv/bin")]
    pythons = [sys.executable, *(str(folder / "python") for folder in folders if (folder.parent / "pyvenv.cfg").exists())]
    probe = f"import importlib.util; assert all(map(importlib.util.find_spec, {modules!r}))"
    return next((each for each in pythons if subprocess.run([each, "-c", probe], capture_output=True, check=False).returncode == 0), None)
