# The value of the label is the name of a Service (`starling`, `gateway`), so kustomize can treat it as a reference.
nameReference:
  - version: v1
    kind: Service
    fieldSpecs:
      - {path: metadata/labels/app.kubernetes.io\/instance}
      - {kind: Service, path: spec/selector/app.kubernetes.io\/instance}
      - {group: apps, path: spec/selector/matchLabels/app.kubernetes.io\/instance}
      - {group: apps, path: spec/template/metadata/labels/app.kubernetes.io\/instance}
      - {group: apps, path: spec/template/spec/topologySpreadConstraints/labelSelector/matchLabels/app.kubernetes.io\/instance}
      - {kind: PodDisruptionBudget, path: spec/selector/matchLabels/app.kubernetes.io\/instance}
      - {kind: NetworkPolicy, path: spec/podSelector/matchLabels/app.kubernetes.io\/instance}
      - {kind: NetworkPolicy, path: spec/ingress/from/podSelector/matchLabels/app.kubernetes.io\/instance}
      - {kind: NetworkPolicy, path: spec/egress/to/podSelector/matchLabels/app.kubernetes.io\/instance}
