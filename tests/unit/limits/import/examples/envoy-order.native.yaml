# Made by `starling config import --from envoy` from envoy-order.yaml.
# Each rule applies to descriptors with exactly these keys (`exact`), in any order. Envoy tries exact
# values, then wildcards, then the bare key. Here the most general one is the rule, the others are its
# `overrides`. An override with `unlimited` means that Envoy finds no limit, or an unlimited one.
domain: edge_proxy_per_ip
rules:
  - name: edge_proxy_per_ip.remote_address
    match: {remote_address: "*"}
    exact: true
    limits: [{requests: 10, per: 1s}]
    overrides:
      - match: {remote_address: "50.0.0.5"}
        limits: [{requests: 0, per: 1s}]
