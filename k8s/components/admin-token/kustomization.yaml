# Lets clients with a token read and change things on port 9090 from outside the pod (`starling top --server ... --token-file ...`).
# Create the Secret yourself, so that no token is stored in these files:
#     kubectl -n gateways create secret generic starling-admin-token --from-literal=token="$(openssl rand -hex 32)"
# Nodes read it only at start. After a change, run kubectl rollout restart.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {group: apps, name: starling}  # Deployment, StatefulSet or DaemonSet
    patch: |-
      - {op: test, path: /spec/template/spec/containers/0/name, value: starling}
      - op: add
        path: /spec/template/spec/securityContext/fsGroup
        value: 65532
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: {name: STARLING_ADMIN_TOKEN_FILE, value: /etc/starling-admin/token}
      - op: add
        path: /spec/template/spec/containers/0/volumeMounts/-
        value: {name: admin-token, mountPath: /etc/starling-admin, readOnly: true}
      # A node refuses a token file that all users can read. The file belongs to root; fsGroup sets its group to that of the node.
      - op: add
        path: /spec/template/spec/volumes/-
        value:
          name: admin-token
          secret: {secretName: starling-admin-token, defaultMode: 0440}
  - target: {group: apps, name: gateway, labelSelector: app.kubernetes.io/name=starling}  # overlays/sidecar-nginx
    patch: |-
      - {op: test, path: /spec/template/spec/initContainers/0/name, value: starling}
      - op: add
        path: /spec/template/spec/securityContext/fsGroup
        value: 65532
      - op: add
        path: /spec/template/spec/initContainers/0/env/-
        value: {name: STARLING_ADMIN_TOKEN_FILE, value: /etc/starling-admin/token}
      - op: add
        path: /spec/template/spec/initContainers/0/volumeMounts/-
        value: {name: admin-token, mountPath: /etc/starling-admin, readOnly: true}
      - op: add
        path: /spec/template/spec/volumes/-
        value:
          name: admin-token
          secret: {secretName: starling-admin-token, defaultMode: 0440}
