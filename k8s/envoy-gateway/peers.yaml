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
