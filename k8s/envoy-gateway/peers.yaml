# Lists the pods of Envoy Gateway's rate limit service, so that they find each other.
apiVersion: v1
kind: Service
metadata:
  name: starling-peers
  namespace: envoy-gateway-system
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # a node needs its peers to become ready
  selector:
    app.kubernetes.io/name: envoy-ratelimit
  ports:
    - {name: heartbeat, port: 4291, protocol: UDP}
---
# Lists the ready pods for Envoy (patch.yaml).
apiVersion: v1
kind: Service
metadata:
  name: starling-nodes
  namespace: envoy-gateway-system
spec:
  clusterIP: None
  selector:
    app.kubernetes.io/name: envoy-ratelimit
  ports:
    - {name: grpc, port: 8081}
---
# Without this, any pod can charge or refund any caller at port 8080. The kubelet's probes, `kubectl exec` and
# `kubectl port-forward` need no rule.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: starling
  namespace: envoy-gateway-system
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: envoy-ratelimit}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: envoy-ratelimit}
      ports:
        - {protocol: UDP, port: 4290}
        - {protocol: UDP, port: 4291}
    # Port 8081 demands Envoy's client certificate, so gateways need no label here. Port 19001 has only metrics.
    - ports:
        - {protocol: TCP, port: 8081}
        - {protocol: TCP, port: 19001}
