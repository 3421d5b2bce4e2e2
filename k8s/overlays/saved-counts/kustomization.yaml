# A StatefulSet with a volume for each pod, so that plans, blocks and bills survive when all pods are gone at once
# (docs/saved-counts.md). Without a default StorageClass, the pods stay Pending; see k8s/reference.md#volumes.
#
# The volumes need not follow the pods: a node reads whatever it finds, and its peers send the rest.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../statefulset
patches:
  - target: {kind: StatefulSet, name: starling}
    patch: |-
      - op: add
        path: /spec/volumeClaimTemplates
        value:
          - apiVersion: v1  # Kubernetes adds this and the kind, which Argo CD would report as a difference
            kind: PersistentVolumeClaim
            metadata: {name: counts}
            spec:
              accessModes: [ReadWriteOnce]
              resources: {requests: {storage: 1Gi}}  # a million counters take 20 MB, and up to 60 MB while they are rewritten
      - op: add
        path: /spec/template/spec/securityContext/fsGroup
        value: 65532
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: {name: STARLING_STATE_DIR, value: /var/lib/starling}
      - op: add
        path: /spec/template/spec/containers/0/volumeMounts/-
        value: {name: counts, mountPath: /var/lib/starling}
