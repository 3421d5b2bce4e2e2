#!/usr/bin/env python3
"""Follows docs/first-limit.md to the letter on bare machines, as a user with sudo: `readme.py BASES [unittest arguments]`.

Each machine builds the last commit. `scripts/check readme` calls this file. Needs root, micromamba, and the network for packages.
"""

import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

import bare_debian
from machine import Machine

tree = pathlib.Path(__file__).resolve().parents[2]


def commands(text, start, end):
    text = re.sub(r"(?s)```.*?```", "", text)
    return re.findall(r"^    (\S.*)$", text[text.index(start):text.index(end)], re.MULTILINE)


class Readme(unittest.TestCase):
    def follow(self, release):
        machine = self.enterContext(Machine(bare_debian.base_of(release), "localhost"))
        bundle = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "starling.bundle"
        subprocess.run(["git", "-C", tree, "bundle", "create", "--quiet", bundle, "HEAD"], check=True)
        machine.run("sh", "-ec", f"""
            apt-get install --yes --no-install-recommends ca-certificates git sudo
            install {machine.copy(pathlib.Path(shutil.which("micromamba")))} /usr/local/bin
            cp {machine.copy(pathlib.Path("/etc/ssl/certs/ca-certificates.crt"))} /etc/ssl/certs
            useradd --create-home reader
            echo 'reader ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/reader
            git clone {machine.copy(bundle)} /home/reader/starling
            chown -R reader: /home/reader""", is_online=True)

        def enter(line):
            """The output goes to a file, because a command in the background would keep a pipe open."""
            return machine.run("su", "-", "reader", "-s", "/bin/bash", "-c",
                               f"cd starling; {{ {line}\n}} >~/said 2>&1; code=$?; cat ~/said; exit $code",
                               is_online="apt-get" in line or "install-deps" in line, timeout_s=3600).stdout.strip()

        text = machine.shell("cat /home/reader/starling/docs/first-limit.md")
        *steps, last, expected = commands(text, "**1.", "If all six pass")
        files = {"yaml": "/etc/starling/rules.yaml", "nginx": "/etc/nginx/conf.d/starling.conf"}
        for line in steps:
            if "nginx -t" in line:  # by now, the reader has written both files
                for language, path in files.items():
                    block = re.search(f"(?s)```{language}\n(.*?)```", text)[1]
                    machine.run("sh", "-c", 'printf %s "$1" >"$0"', path, block)
            enter(line)
        # A reader takes a moment between two lines, and repeats the last one if a minute ends in between.
        bare_debian.wait_until("nginx and the backend", lambda: machine.shell("ss -ltnH sport 8000 or sport 9000").count("\n") == 2)
        bare_debian.wait_until("a minute with time left", lambda: int(machine.shell("date +%S")) < 55)
        self.assertEqual(enter(last), expected)
        self.assertIn("429", expected)
        self.assertIn("client_ip=127.0.0.1", enter(re.search(r"\$ (.*starling top)", text)[1]))
        print_password, = commands(text, "**5.", "To remove")
        self.assertIn("<title>", enter(f'curl -fsu ":$({print_password})" http://127.0.0.1:9090/'))

    def test_debian_12(self):
        self.follow("bookworm")

    def test_debian_13(self):
        self.follow("trixie")


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit("usage: readme.py BASES [unittest arguments]")
    bare_debian.bases = pathlib.Path(sys.argv[1]).resolve()
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
