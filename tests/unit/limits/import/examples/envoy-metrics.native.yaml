# Made by `starling config import --from envoy` from envoy-metrics.yaml.
# Each rule applies to descriptors with exactly these keys (`exact`), in any order. Envoy tries exact
# values, then wildcards, then the bare key. Here the most general one is the rule, the others are its
# `overrides`. An override with `unlimited` means that Envoy finds no limit, or an unlimited one.
#
# envoy-metrics.yaml:4:5: note: detailed_metric: it only sets the names of metrics in Envoy's service
domain: example8
rules:
  - name: example8.key1
    match: {key1: "*"}
    exact: true
    limits: [{requests: 10, per: 1m}]
    overrides:
      - match: {key1: value1}
        limits: [{requests: 20, per: 1m}]
