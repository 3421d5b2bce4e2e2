# Made by `starling config import --from envoy` from envoy-values.yaml.
# Each rule applies to descriptors with exactly these keys (`exact`), in any order. Envoy tries exact
# values, then wildcards, then the bare key. Here the most general one is the rule, the others are its
# `overrides`. An override with `unlimited` means that Envoy finds no limit, or an unlimited one.
domain: mongo_cps
rules:
  - name: mongo_cps.database_users
    match: {database: users}
    exact: true
    limits: [{requests: 500, per: 1s}]
  - name: mongo_cps.database_default
    match: {database: default}
    exact: true
    limits: [{requests: 500, per: 1s}]
