"""Starts the node of a manifest, as far as the addresses of one machine go."""

import re

from .checks import pod_of
from .manifests import of_kind
from .pods import configmap_volume, environment_of, node_container

zone = "test.svc.cluster.local"


class Kubelet:
    """For a ClusterCase with `facts`."""

    def pod(self, documents, workload, number, hosts=None, secrets=None):
        """A node in a pod of its own on host `number`, found with those on `hosts`; and the variables that it was given."""
        container = node_container(pod_of(workload))
        environment = environment_of(container, f"{workload['metadata']['name']}-{number}")
        for mount in container["volumeMounts"]:
            here = self.directory / f"{number}-{mount['name']}"
            volume = next((each for each in pod_of(workload)["spec"]["volumes"] if each["name"] == mount["name"]), {})  # or a claim
            if "configMap" in volume:
                configmap_volume(here, next(each["data"] for each in of_kind(documents, "ConfigMap")
                                            if each["metadata"]["name"] == volume["configMap"]["name"]))
            elif "secret" in volume:
                configmap_volume(here, secrets[volume["secret"]["secretName"]], volume["secret"]["defaultMode"])
            else:
                here.mkdir()
            for name, value in environment.items():
                environment[name] = re.sub(re.escape(mount["mountPath"]) + r"(?=/|$)", str(here), value)
        neighborhood, = (name for name in environment if self.facts.variables.get(name) == "--neighborhood-host")
        service = f"{environment[neighborhood]}.{zone}"
        self.dns().set(service, [self.subnet.host(each) for each in hosts or [number]])
        environment[neighborhood] = service + "."  # this machine's resolv.conf has no search list of a cluster's
        name = environment.pop("STARLING_NODE_NAME")  # the harness gives it as a flag, which would come first anyway
        node = self.node(number, environment=environment, node_name=name, dns_servers=self.dns().server, max_counters="10000")
        node.name = name
        return node, environment
