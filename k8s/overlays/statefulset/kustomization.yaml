# The base as a StatefulSet: the pods starling-0, starling-1, ... keep their names after a restart, which makes logs and `starling
# peers` easier to read. These pods have no volumes and save nothing; ../saved-counts adds them.
#
# podManagementPolicy is Parallel: otherwise each pod would be started only after the one before is ready, and the first would wait
# for its peers until --join-timeout. With Parallel, minReadySeconds has an effect only from Kubernetes 1.34 on.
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
        value: starling-peers  # gets no namePrefix. It only gives pods DNS names, which nodes do not use, and cannot be changed
      - op: add
        path: /spec/podManagementPolicy
        value: Parallel
      - op: add
        path: /spec/updateStrategy
        value: {type: RollingUpdate}
  - target: {kind: ScaleTarget}
    patch: |-
      - op: replace
        path: /workloadKind
        value: StatefulSet
