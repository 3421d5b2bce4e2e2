"""Where the scripts find Starling's own programs."""

import argparse
import os
import pathlib
import shutil

NODE, GENERATOR = "src/app/starling", "tests/load/starling-load"  # below a build folder


class Missing(Exception):
    """Its text says where a program was expected, and how to get it."""


def add_binary(parser: argparse.ArgumentParser) -> None:
    text = "the program starling (default: $STARLING_BINARY, else that of the build folder, else that in PATH)"
    parser.add_argument("--binary", metavar="FILE", help=text)


def node(build: pathlib.Path, given: str | None = None) -> str:
    """A program that the user has named is never replaced by another."""
    named = given or os.environ.get("STARLING_BINARY")
    if not named:
        return _find(build / NODE, "--binary")
    if found := shutil.which(os.path.abspath(named)) or shutil.which(named):
        return os.path.abspath(found)
    raise Missing(f"{'--binary' if given else 'STARLING_BINARY'}: expected a program at {named}, found none")


def generator(build: pathlib.Path) -> str:
    return _find(build / GENERATOR, "--build-dir")


def _find(built: pathlib.Path, flag: str) -> str:
    if found := shutil.which(str(built)) or shutil.which(built.name):
        return os.path.abspath(found)
    raise Missing(f"expected a program at {built} or in PATH, found none; run scripts/demo to build it, or give {flag}")
