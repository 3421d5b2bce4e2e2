"""One container: its process, its probes and its restarts."""

import contextlib
import dataclasses
import pathlib
import re
import shlex
import signal
import socket
import subprocess
import time

from .. import images
from . import api, network


@dataclasses.dataclass
class Surroundings:
    """What the containers of a pod share."""
    pod: api.Object
    sandbox: network.Sandbox
    mounts: dict[str, pathlib.Path]
    resolver: pathlib.Path
    logs: pathlib.Path


@dataclasses.dataclass
class Probe:
    due: float = 0
    failures: int = 0


class Container:
    def __init__(self, spec: api.Object, image: images.Image, around: Surroundings) -> None:
        self.spec, self._image, self._around = spec, image, around
        self.log = around.logs.with_name(f"{around.logs.name}.{spec['name']}")
        self.started = self.ready = False
        self.exit_code: int | None = None
        self._process: subprocess.Popen[bytes] | None = None
        self._probes: dict[str, Probe] = {}
        self._has_image = image.root.exists()
        self._lives = 0
        self._start_due = 0.0

    def step(self, restarts: bool) -> None:
        """Does what is due."""
        if self._process is None:
            if self._has_image and time.monotonic() >= self._start_due and (restarts or self._lives == 0):
                self._start()
        elif self._process.poll() is not None:
            self._on_exit()
        elif not self.started:
            self.started = self._passes("startupProbe", self.started)
        else:
            self.ready = self._passes("readinessProbe", self.ready)
            self._passes("livenessProbe", True)

    def stop(self, ends: float) -> None:
        if self._process is None:
            return
        with contextlib.suppress(subprocess.TimeoutExpired):
            pause_s = self.spec.get("lifecycle", {}).get("preStop", {}).get("sleep", {}).get("seconds", 0)
            self._process.wait(min(pause_s, ends - time.monotonic()))
        self._process.send_signal(signal.Signals[self._image.settings().get("StopSignal", "SIGTERM")])
        with contextlib.suppress(subprocess.TimeoutExpired):
            self._process.wait(max(2, ends - time.monotonic()))
        self._process.kill()
        self._on_exit()

    def status(self) -> api.Object:
        state: api.Object = {"running": {}}
        if self._process is None and self.exit_code is not None:
            state = {"terminated": {"exitCode": self.exit_code}}
        elif self._process is None:
            state = {"waiting": {"reason": "PodInitializing" if self._has_image else "ErrImagePull"}}
        return {"name": self.spec["name"], "image": self.spec["image"], "imageID": "", "ready": self.ready, "started": self.started,
                "restartCount": max(0, self._lives - 1), "state": state}

    def command(self, words: list[str]) -> list[str]:
        """The command line that runs `words` in this container."""
        root = self._image.root
        steps: list[list[str | pathlib.Path]] = []
        binds = {"/dev": pathlib.Path("/dev"), "/proc": pathlib.Path("/proc")}
        binds |= {mount["mountPath"]: self._around.mounts[mount["name"]] for mount in self.spec.get("volumeMounts", [])}
        for target, source in binds.items():
            (root / target[1:]).mkdir(parents=True, exist_ok=True)
            steps.append(["mount", "--no-mtab", "--bind", source, root / target[1:]])
        (root / "etc/resolv.conf").touch()
        steps.append(["mount", "--no-mtab", "--bind", self._around.resolver, root / "etc/resolv.conf"])
        security = self._around.pod["spec"].get("securityContext", {}) | self.spec.get("securityContext", {})
        user = security.get("runAsUser", self._image.settings().get("User", "0").partition(":")[0])
        group = security.get("runAsGroup", user)
        # The variables are set by `env`, because a shell drops those with dots in their names.
        steps.append(["exec", "env", "-i", *map("=".join, self._environment().items()), "/usr/sbin/chroot", f"--userspec=+{user}:+{group}",
                      f"--groups=+{security.get('fsGroup', group)}", root, *words])
        return [*self._around.sandbox.enter(), "unshare", "--mount", "sh", "-ec", "\n".join(shlex.join(map(str, step)) for step in steps)]

    def _start(self) -> None:
        settings, variables = self._image.settings(), self._environment()
        program = self.spec.get("command") or settings.get("Entrypoint", [])
        arguments = self.spec.get("args") or ([] if "command" in self.spec else settings.get("Cmd", []))
        # Linux shares the CPU among sessions. So a session of its own does for a container what its cgroup would.
        with open(self.log, "ab") as log:
            self.log.chmod(0o666)  # runc too lets the container's user open /dev/stdout
            self._process = subprocess.Popen(self.command([_expand(word, variables) for word in program + arguments]),
                                             stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        self._probes = {}
        self._lives += 1
        self.exit_code = None

    def _on_exit(self) -> None:
        assert self._process
        code = self._process.wait()
        self.exit_code = code if code >= 0 else 128 - code
        self._process = None
        self.started = self.ready = False
        self._start_due = time.monotonic() + min(300, 5 * 2 ** self._lives)

    def _environment(self) -> dict[str, str]:
        metadata = self._around.pod["metadata"]
        fields = {f"metadata.{key}": metadata[key] for key in ("name", "namespace", "uid")} | {"status.podIP": self._around.sandbox.address}
        fields |= {f"metadata.{kind}['{key}']": value for kind in ("labels", "annotations") for key, value in metadata.get(kind, {}).items()}
        variables: dict[str, str] = dict(each.split("=", 1) for each in self._image.settings()["Env"])
        variables["KUBERNETES_SERVICE_HOST"] = "10.96.0.1"  # the kubelet sets it in every pod, and a node's defaults depend on it
        for each in self.spec.get("env", []):
            source = each.get("valueFrom")
            variables[each["name"]] = fields[source["fieldRef"]["fieldPath"]] if source else _expand(each.get("value", ""), variables)
        return variables

    def _passes(self, kind: str, before: bool) -> bool:
        """The verdict of a probe; `before` until it changes. A failed startup or liveness probe ends the process."""
        spec = self.spec.get(kind)
        if spec is None:
            return True
        probe = self._probes.setdefault(kind, Probe(time.monotonic() + spec.get("initialDelaySeconds", 0)))
        if time.monotonic() < probe.due:
            return before
        probe.due = time.monotonic() + spec["periodSeconds"]
        probe.failures = 0 if self._answers(spec) else probe.failures + 1
        if probe.failures < spec["failureThreshold"]:
            return before or probe.failures == 0
        if kind != "readinessProbe":
            self.stop(time.monotonic() + self._around.pod["spec"]["terminationGracePeriodSeconds"])
        return False

    def _answers(self, probe: api.Object) -> bool:
        action = probe.get("httpGet") or probe["tcpSocket"]
        port = next((each["containerPort"] for each in self.spec.get("ports", []) if each.get("name") == action["port"]), action["port"])
        try:
            with socket.create_connection((self._around.sandbox.address, port), probe["timeoutSeconds"]) as connection:
                if "tcpSocket" in probe:
                    return True
                connection.sendall(f"GET {action['path']} HTTP/1.1\r\nHost: {self._around.sandbox.address}\r\nConnection: close\r\n\r\n".encode())
                return re.match(rb"HTTP/1\.. [23]", connection.recv(4096)) is not None
        except OSError:
            return False


def _expand(text: str, variables: dict[str, str]) -> str:
    return re.sub(r"\$\((\S+?)\)", lambda found: variables.get(found[1], found[0]), text)
