apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: starling
  labels:
    app.kubernetes.io/name: starling
    app.kubernetes.io/instance: starling
    app.kubernetes.io/part-of: starling
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: starling, app.kubernetes.io/instance: starling}
  policyTypes: [Ingress, Egress]
  ingress:
    # Between nodes: counts and heartbeats.
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: starling, app.kubernetes.io/instance: starling}
      ports:
        - {protocol: UDP, port: 4290}
        - {protocol: UDP, port: 4291}
    # From gateways: pods with this label, in any namespace.
    - from:
        - namespaceSelector: {}
          podSelector:
            matchLabels: {starling-client: "true"}
      ports:
        - {protocol: TCP, port: 8080}
        - {protocol: TCP, port: 8081}
    # From the namespace `monitoring`: metrics, and clients with the token. The kubelet's probes and `kubectl port-forward`
    # need no rule, because they come from the pod's own machine.
    - from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: monitoring}
      ports:
        - {protocol: TCP, port: 9090}
  egress:
    - to:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: starling, app.kubernetes.io/instance: starling}
      ports:
        - {protocol: UDP, port: 4290}
        - {protocol: UDP, port: 4291}
    # To DNS, at any address, because selectors do not match a node-local DNS cache. TCP is needed for more than about 28 addresses,
    # which do not fit into a UDP answer of 512 bytes.
    - ports:
        - {protocol: UDP, port: 53}
        - {protocol: TCP, port: 53}
    # To OpenShift's DNS pods. A policy sees their port, not port 53 of their Service.
    - to:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: openshift-dns}
      ports:
        - {protocol: UDP, port: 5353}
        - {protocol: TCP, port: 5353}
    # To istiod, from which an Istio sidecar gets its certificate and configuration.
    - to:
        - namespaceSelector: {}
          podSelector:
            matchLabels: {app: istiod}
      ports:
        - {protocol: TCP, port: 15012}
