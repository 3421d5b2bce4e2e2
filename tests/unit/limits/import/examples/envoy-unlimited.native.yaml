# Made by `starling config import --from envoy` from envoy-unlimited.yaml.
# Each rule applies to descriptors with exactly these keys (`exact`), in any order. Envoy tries exact
# values, then wildcards, then the bare key. Here the most general one is the rule, the others are its
# `overrides`. An override with `unlimited` means that Envoy finds no limit, or an unlimited one.
domain: internal
rules:
  - name: internal.ldap
    match: {ldap: "*"}
    exact: true
    unlimited: true
  - name: internal.azure
    match: {azure: "*"}
    exact: true
    limits: [{requests: 100, per: 1m}]
