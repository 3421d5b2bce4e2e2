# Adds nodes automatically under high load. Most clusters do not need this: one node answers about 100,000 checks per second on one
# core, and each further node adds gossip traffic. Before you add it to a running installation, read ../../changes.md#scale.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - horizontalpodautoscaler.yaml
patches:
  - target: {kind: Deployment|StatefulSet, name: starling}
    patch: &no-replicas |-
      - op: remove  # otherwise each `kubectl apply` would reset the number of pods
        path: /spec/replicas
  - target: {group: apps, name: gateway, labelSelector: app.kubernetes.io/name=starling}  # overlays/sidecar-nginx
    patch: *no-replicas
  - target: {kind: DaemonSet, name: starling}
    patch: |-
      - op: remove  # fails, and kustomize prints the path
        path: /a DaemonSet cannot be scaled; remove the component hpa
replacements:
  - source: {kind: ScaleTarget, fieldPath: workloadKind}  # in names.yaml of the base or the overlay
    targets:
      - select: {kind: HorizontalPodAutoscaler, name: starling}
        fieldPaths: [spec.scaleTargetRef.kind]
  - source: {kind: ScaleTarget, fieldPath: metadata.name}
    targets:
      - select: {kind: HorizontalPodAutoscaler, name: starling}
        fieldPaths: [spec.scaleTargetRef.name, "metadata.labels.[app.kubernetes.io/instance]"]
