"""Certificates that are made on the spot, by the program `openssl`."""

import ssl
import subprocess


class Authority:
    def __init__(self, directory, name="ca", key="ec -pkeyopt ec_paramgen_curve:P-256"):
        self._directory, self._kind = directory, key.split()
        self.file, self._key = self._make(directory / name, "-addext", "keyUsage=keyCertSign")

    def issue(self, name, *hosts):
        """Writes NAME/tls.crt, tls.key and ca.crt, also over older ones; returns the paths of the first two."""
        names = ",".join(("IP:" if host[0].isdigit() else "DNS:") + host for host in hosts or [name])
        made = self._make(self._directory / name, "-CA", self.file, "-CAkey", self._key, "-addext", "subjectAltName=" + names,
                          "-addext", "basicConstraints=CA:FALSE")
        (self._directory / name / "ca.crt").write_bytes(self.file.read_bytes())
        return made

    def client(self, identity=None, protocols=()):
        context = ssl.create_default_context(cafile=self.file)
        context.set_alpn_protocols(protocols)
        if identity:
            context.load_cert_chain(*identity)
        return context

    def _make(self, folder, *more):
        folder.mkdir(exist_ok=True, parents=True)
        subprocess.run(["openssl", "req", "-x509", "-newkey", *self._kind, "-nodes", "-days", "30", "-subj", "/CN=" + folder.name,
                        "-keyout", folder / "tls.key", "-out", folder / "tls.crt", *more], check=True, capture_output=True)
        return folder / "tls.crt", folder / "tls.key"
