# The base as a StatefulSet: the pods starling-0, starling-1, ... keep their names after a restart, which makes logs and `starling
# peers` easier to read. Nodes need no fixed identity and no disk, so the base is a Deployment.
#
# podManagementPolicy is Parallel: otherwise each pod would be started only after the one before is ready, and the first would wait
# for its peers until --join-timeout.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
patches:
  - target: {kind: Deployment, name: starling}
    options: {allowKindChange: true}
    patch: |-
      - op: replace
        path: /kind
        value: StatefulSet
      - op: remove
        path: /spec/strategy
      - op: add
        path: /spec/serviceName
        value: starling-peers
      - op: add
        path: /spec/podManagementPolicy
        value: Parallel
      - op: add
        path: /spec/updateStrategy
        value: {type: RollingUpdate}
      # With Parallel, Kubernetes 1.34 ignores minReadySeconds. But a StatefulSet waits for each old pod to end, so the sleep
      # makes the same pause.
      - op: remove
        path: /spec/minReadySeconds
      - op: replace
        path: /spec/template/spec/containers/0/lifecycle/preStop/sleep/seconds
        value: 18
