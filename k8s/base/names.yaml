# Notes for kustomize. They are not part of its output.
#
# This name gets the same namePrefix and nameSuffix as the Service, and name-references.yaml carries it into `neighborhood.host`.
apiVersion: starling.local/v1
kind: ServiceName
metadata:
  name: starling-peers
  annotations: {config.kubernetes.io/local-config: "true"}
---
# What components/hpa scales.
apiVersion: starling.local/v1
kind: ScaleTarget
metadata:
  name: starling
  annotations: {config.kubernetes.io/local-config: "true"}
workloadKind: Deployment
