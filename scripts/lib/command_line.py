"""The arguments of the Python scripts. As in scripts/lib.sh, wrong usage is one line on stderr and exit code 2."""

import argparse
from collections.abc import Callable
from typing import Any, NoReturn


class Parser(argparse.ArgumentParser):
    """`prog` is "scripts/NAME", which the name of a step may follow."""

    def __init__(self, **arguments: Any) -> None:
        super().__init__(formatter_class=argparse.RawDescriptionHelpFormatter, **arguments)
        self.script = self.prog.split()[0].removeprefix("scripts/")

    def error(self, message: str) -> NoReturn:
        self.exit(2, f"{self.script}: {message}; see scripts/{self.script} --help\n")


def number(kind: Callable[[str], float], least: float, most: float) -> Callable[[str], float]:
    def parse(text: str) -> float:
        try:
            value = kind(text)
        except ValueError:
            value = None
        if value is None or not least <= value <= most:  # also refuses nan
            raise argparse.ArgumentTypeError(f"expected a number from {least:g} to {most:g}, found '{text}'")
        return value
    return parse


def whole(least: int, most: int) -> Callable[[str], int]:
    def parse(text: str) -> int:
        if not text.isdecimal() or not least <= int(text) <= most:
            raise argparse.ArgumentTypeError(f"expected a whole number from {least} to {most}, found '{text}'")
        return int(text)
    return parse
