# For several installations in one namespace. namePrefix and nameSuffix change no labels, so their Services would select each
# other's pods, and all nodes would be one cluster. With this component the label app.kubernetes.io/instance gets the prefix and
# suffix too. Add it before the first apply: the selector of a workload cannot be changed.
#
# `labels` with includeSelectors is no substitute. It misses the egress rules of a NetworkPolicy, and demands the label of gateways.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
configurations:
  - name-references.yaml
