# As ../../base/name-references.yaml, for a node that is a sidecar.
nameReference:
  - group: starling.local
    kind: ServiceName
    fieldSpecs:
      - {group: apps, path: spec/template/spec/initContainers/env/value}
