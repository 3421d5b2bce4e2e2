# Made by `starling config import --from envoy` from envoy-wildcard.yaml.
# Each rule applies to descriptors with exactly these keys (`exact`), in any order. Envoy tries exact
# values, then wildcards, then the bare key. Here the most general one is the rule, the others are its
# `overrides`. An override with `unlimited` means that Envoy finds no limit, or an unlimited one.
domain: example9
rules:
  - name: example9.key1_value
    match: {key1: "value*"}
    exact: true
    limits: [{requests: 20, per: 1m}]
