"""Reads from k8s/base how a pod runs and how a rollout works, as far as this is possible without Kubernetes.

Missing values get the defaults of Kubernetes. Settings for a container engine (image, security context, resources, topology)
are ignored: here a pod is a process in its own namespaces.
"""

import dataclasses
from typing import Any


class YamlError(Exception):
    """Its text says what was expected and found, and where."""


@dataclasses.dataclass
class Probe:
    path: str
    port: int
    period_s: float = 10
    timeout_s: float = 1
    initial_delay_s: float = 0
    failures_max: int = 3


@dataclasses.dataclass
class PodTemplate:
    arguments: list            # without the name of the program
    environment: dict          # name -> value; name_variable is the variable for the pod's name
    name_variable: str
    config_path: str           # mount path of the ConfigMap
    startup: Probe
    readiness: Probe
    liveness: Probe
    pre_stop_s: float
    grace_s: float
    surge_max: int
    unavailable_max: int
    replicas: int


def read(text: str, name: str) -> Any:
    """Returns the first document of `text`."""
    try:
        import yaml  # here, so that --help and --stop work without it
    except ImportError:
        raise YamlError("expected PyYAML, found none; run scripts/install-deps --for test") from None

    class Loader(yaml.SafeLoader):
        def construct_mapping(self, node: Any, deep: bool = False) -> Any:
            keys = [key.value for key, _ in node.value]
            for index, (key, _) in enumerate(node.value):
                if key.value in keys[:index]:  # PyYAML would take the last
                    raise YamlError(f"{name}:{key.start_mark.line + 1}: expected each key once, found: {key.value} again")
            return super().construct_mapping(node, deep)

    try:
        return next(yaml.load_all(text, Loader), None)
    except yaml.MarkedYAMLError as problem:
        raise YamlError(f"{name}:{problem.problem_mark.line + 1}: expected YAML, found: {problem.problem}") from None
    except yaml.YAMLError as problem:
        raise YamlError(f"{name}: expected YAML, found: {str(problem).splitlines()[0]}") from None


def read_template(path):
    """Reads the manifest; raises YamlError with one line of text."""
    with open(path, encoding="utf-8") as file:
        deployment = read(file.read(), path)
    try:
        spec = deployment["spec"]
        pod = spec["template"]["spec"]
        container, = pod["containers"]
        plain = {each["name"]: str(each["value"]) for each in container["env"] if "value" in each}
        from_name, = [each["name"] for each in container["env"] if "value" not in each]
        ports = {each["name"]: each["containerPort"] for each in container["ports"]}
        rolling = spec["strategy"]["rollingUpdate"]
        probes = [_probe(container[name], ports) for name in ("startupProbe", "readinessProbe", "livenessProbe")]
        return PodTemplate(
            container["command"][1:], plain, from_name, container["volumeMounts"][0]["mountPath"], *probes,
            container.get("lifecycle", {}).get("preStop", {}).get("sleep", {}).get("seconds", 0),
            pod.get("terminationGracePeriodSeconds", 30), rolling["maxSurge"], rolling["maxUnavailable"],
            spec.get("replicas", 1))
    except (KeyError, TypeError, ValueError) as problem:
        raise YamlError(f"{path}: expected a Deployment of one container with probes, ports, env and a rolling update, "
                        f"found something else ({problem!r}); scripts/lib/cluster/manifest.py reads it") from None


def _probe(said, ports):
    get = said["httpGet"]
    return Probe(get["path"], ports.get(get["port"], get["port"]), said.get("periodSeconds", 10), said.get("timeoutSeconds", 1),
                 said.get("initialDelaySeconds", 0), said.get("failureThreshold", 3))
