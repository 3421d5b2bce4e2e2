"""Certificates that are made on the spot, by the program `openssl`."""

import ssl
import subprocess
import time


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

    def issue_exactly(self, name, alternative_names, seconds):
        """With NAME as its common name. `openssl req` knows only whole days."""
        folder = self._directory / name
        folder.mkdir()
        (folder / "index").touch()
        (folder / "ca.cnf").write_text("[ca]\ndefault_ca=own\n[own]\ndatabase=index\nrand_serial=yes\nnew_certs_dir=.\ndefault_md=sha256\n"
                                       "copy_extensions=copy\npolicy=any\n[any]\ncommonName=supplied\n")
        names = ["-addext", "subjectAltName=" + alternative_names] if alternative_names else []
        for words in (["req", "-newkey", *self._kind, "-nodes", "-subj", "/CN=" + name, "-keyout", "tls.key", "-out", "csr", *names],
                      ["ca", "-batch", "-config", "ca.cnf", "-cert", self.file, "-keyfile", self._key, "-in", "csr", "-out", "tls.crt",
                       "-enddate", time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + seconds))]):
            subprocess.run(["openssl", *words], check=True, capture_output=True, cwd=folder)
        return folder / "tls.crt", folder / "tls.key"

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
