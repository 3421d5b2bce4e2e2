"""What a network plugin and OpenShift would make of the manifests. Neither runs here."""

from .checks import containers_of, pod_of


def allows(policy, side, namespace, labels, port, protocol="TCP"):
    """Whether `side` (ingress or egress) of a policy in `gateways` is open for a pod with `labels` in `namespace`."""

    def selects(selector, given):
        expressions = selector.get("matchExpressions", [])
        assert all(each["operator"] == "In" for each in expressions), expressions
        return selector.get("matchLabels", {}).items() <= given.items() and all(
            given.get(each["key"]) in each["values"] for each in expressions
        )

    def names_the_pod(peer):
        key = "kubernetes.io/metadata.name"
        where = peer.get("namespaceSelector", {"matchLabels": {key: "gateways"}})
        return selects(where, {key: namespace}) and selects(peer.get("podSelector", {}), labels)

    peers = "from" if side == "ingress" else "to"
    return side.title() not in policy["spec"]["policyTypes"] or any(
        (peers not in rule or any(map(names_the_pod, rule[peers])))
        and any((each["port"], each.get("protocol", "TCP")) == (port, protocol) for each in rule["ports"])
        for rule in policy["spec"][side]
    )


def open_ports(policy, pod, namespace, labels):
    """The names of the ports of `pod` that the policy opens to another pod with `labels` in `namespace`."""
    return {
        port["name"]
        for container in containers_of(pod)
        for port in container["ports"]
        if allows(policy, "ingress", namespace, labels, port["containerPort"], port.get("protocol", "TCP"))
    }


def take_ids(documents):
    """Removes the user and group ids, which OpenShift wants to assign, and returns them."""
    pods = [pod_of(each) for each in documents if "template" in each.get("spec", {})]
    contexts = [part["securityContext"] for pod in pods for part in (pod["spec"], *containers_of(pod))]
    return {each.pop(key) for each in contexts for key in ("runAsUser", "runAsGroup", "fsGroup") if key in each}
