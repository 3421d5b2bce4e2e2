"""The nginx module, built for the nginx of this machine when a test first needs it."""

import functools
import os
import subprocess

from .process import build, installed, program, tree

missing = "expected nginx and nginx-dev, found not both; run scripts/interop --install --only nginx-module"
shipped_directive = "starling_limit client_ip=$remote_addr principal=$remote_addr;"  # of site.conf


def can_build():
    return bool(program("nginx")) and installed.nginx_sources.is_dir()


@functools.cache
def built(sanitized=False):
    """Its path."""
    folder = build / ("nginx-sanitized" if sanitized else "nginx")
    flags = "-fsanitize=address,undefined -fno-sanitize-recover=all -g" if sanitized else ""
    environment = {**os.environ, "CC": "gcc", "CFLAGS": flags, "LDFLAGS": flags, "ASAN_OPTIONS": "detect_leaks=0"}
    return subprocess.run([tree / "scripts/build-nginx-module", "--source", installed.nginx_sources, "--dir", folder], env=environment,
                          stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


@functools.cache
def sanitizer_environment():
    """For an nginx that loads the sanitized module. nginx itself does not free everything at its exit."""
    library = subprocess.run(["gcc", "-print-file-name=libasan.so"], capture_output=True, text=True, check=True).stdout.strip()
    return {"LD_PRELOAD": library, "ASAN_OPTIONS": "detect_leaks=0:detect_odr_violation=0", "UBSAN_OPTIONS": ""}
