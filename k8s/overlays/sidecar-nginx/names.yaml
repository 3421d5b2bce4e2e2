# Notes for kustomize, as in ../../base/names.yaml. They are not part of its output.
apiVersion: starling.local/v1
kind: ServiceName
metadata:
  name: rate-limit-discovery
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: starling.local/v1
kind: ScaleTarget
metadata:
  name: gateway
  annotations: {config.kubernetes.io/local-config: "true"}
workloadKind: Deployment
