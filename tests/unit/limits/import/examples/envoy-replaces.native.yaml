# Made by `starling config import --from envoy` from envoy-replaces.yaml.
# Each rule applies to descriptors with exactly these keys (`exact`), in any order. Envoy tries exact
# values, then wildcards, then the bare key. Here the most general one is the rule, the others are its
# `overrides`. An override with `unlimited` means that Envoy finds no limit, or an unlimited one.
# Limits keep their names. In a directory of rules each name must be unique. If another domain there
# uses the same name, import the files of both domains together.
domain: example7
rules:
  - name: specific_limit
    match: {key_1: value_1, user: bkthomps}
    exact: true
    limits: [{requests: 5, per: 1s}]
  - name: example7.key_2_value_2.user_bkthomps
    match: {key_2: value_2, user: bkthomps}
    exact: true
    limits: [{requests: 10, per: 1s}]
    replaces: [specific_limit]
