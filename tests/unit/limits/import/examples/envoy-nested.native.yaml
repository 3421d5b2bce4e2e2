# Made by `starling config import --from envoy` from envoy-nested.yaml.
# Each rule applies to descriptors with exactly these keys (`exact`), in any order. Envoy tries exact
# values, then wildcards, then the bare key. Here the most general one is the rule, the others are its
# `overrides`. An override with `unlimited` means that Envoy finds no limit, or an unlimited one.
domain: messaging
rules:
  - name: messaging.message_type_marketing.to_number
    match: {message_type: marketing, to_number: "*"}
    exact: true
    limits: [{requests: 5, per: 1d}]
  - name: messaging.to_number
    match: {to_number: "*"}
    exact: true
    limits: [{requests: 100, per: 1d}]
