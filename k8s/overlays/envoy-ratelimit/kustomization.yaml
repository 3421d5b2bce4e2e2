# The base with Envoy as a gateway. Envoy's rate limit filter asks the nodes in turn, by gRPC, through the headless Service
# starling-nodes.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
  - gateway
  - names.yaml
components:
  - ../../components/dns-clients
# The rules match the descriptor entries that gateway/envoy.yaml creates.
generatorOptions:
  disableNameSuffixHash: true
configMapGenerator:
  - name: starling-rules
    behavior: replace
    files:
      - rules.yaml
patches:
  # Envoy adds X-RateLimit-* itself, so the nodes send the IETF headers instead.
  - target: {kind: Deployment, name: starling}
    patch: |-
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: {name: STARLING_HEADERS, value: ietf}
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: {name: STARLING_SECRET_KEYS, value: principal}  # the API key
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: {name: STARLING_ADDRESS_KEYS, value: remote_address}  # an IPv6 network is one client
