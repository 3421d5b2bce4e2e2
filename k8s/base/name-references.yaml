# A variable whose value is a ServiceName of names.yaml follows that name. With `kind: Service`, kustomize would change every value
# that happens to be the name of any Service, such as STARLING_CLUSTER=starling.
nameReference:
  - group: starling.local
    kind: ServiceName
    fieldSpecs:
      - {group: apps, path: spec/template/spec/containers/env/value}
