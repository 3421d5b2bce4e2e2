# Opens nginx to all, gossip to these pods, and port 9090 to the namespace `monitoring`. Outgoing connections are not restricted.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: gateway
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: starling, app.kubernetes.io/instance: gateway}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - {protocol: TCP, port: 8000}
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: starling, app.kubernetes.io/instance: gateway}
      ports:
        - {protocol: UDP, port: 4290}
        - {protocol: UDP, port: 4291}
    - from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: monitoring}
      ports:
        - {protocol: TCP, port: 9090}
