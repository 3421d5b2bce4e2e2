# A note for kustomize, as in ../../base/names.yaml: STARLING_NODES in gateway/gateway.yaml follows the name of the Service.
apiVersion: starling.local/v1
kind: ServiceName
metadata:
  name: starling-nodes
  annotations: {config.kubernetes.io/local-config: "true"}
