# Made by `starling config import --from envoy` from envoy-shadow.yaml.
# Each rule applies to descriptors with exactly these keys (`exact`), in any order. Envoy tries exact
# values, then wildcards, then the bare key. Here the most general one is the rule, the others are its
# `overrides`. An override with `unlimited` means that Envoy finds no limit, or an unlimited one.
domain: example6
rules:
  - name: example6.service.user_user-a
    match: {service: "*", user: user-a}
    exact: true
    limits: [{requests: 10, per: 1s}]
    learning: true
  - name: example6.service.user_user-b
    match: {service: "*", user: user-b}
    exact: true
    limits: [{requests: 20, per: 1s}]
