# Restricts which pods can connect to the nodes. Gossip is not authenticated unless you add components/sealed. Without a policy, and
# a network plugin that enforces it, every pod that can send UDP packets to a node can make it deny requests or admit too many.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - networkpolicy.yaml
patches:
  - target: {group: apps, name: gateway, labelSelector: app.kubernetes.io/name=starling}  # overlays/sidecar-nginx
    patch: |-
      - op: remove  # fails, and kustomize prints the path
        path: /sidecar-nginx has a NetworkPolicy of its own; remove the component networkpolicy
