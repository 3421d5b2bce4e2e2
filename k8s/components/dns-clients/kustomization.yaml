# For gateways that find the nodes by DNS (the Service starling-nodes), such as an Envoy with STRICT_DNS. Their list of pods can be
# 35 s old: 30 s in a DNS cache, and 5 s until Envoy asks again. Evictions ignore minReadySeconds and can replace all pods in less
# time. So a pod that is to stop answers for 40 s more. The rollout of a Deployment does not wait for that.
#
# A new pod counts as available after 40 s too. At a first start DNS remembers that the Service had no ready pod, and until then
# gateways pass every request.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {group: apps, name: starling}  # Deployment, StatefulSet or DaemonSet
    patch: |-
      - {op: test, path: /spec/template/spec/containers/0/name, value: starling}
      - op: replace
        path: /spec/template/spec/containers/0/lifecycle/preStop/sleep/seconds
        value: 40
      - op: replace
        path: /spec/template/spec/terminationGracePeriodSeconds
        value: 65
      - op: replace
        path: /spec/minReadySeconds
        value: 40
  - target: {group: apps, name: gateway, labelSelector: app.kubernetes.io/name=starling}  # overlays/sidecar-nginx
    patch: |-
      - op: remove  # fails, and kustomize prints the path
        path: /nginx asks the node in its own pod; remove the component dns-clients
