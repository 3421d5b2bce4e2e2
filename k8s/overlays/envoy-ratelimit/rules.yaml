# Rules for ratelimit.yaml. The keys in `match` are the descriptor entries that its `actions` create.
domain: gateway
rules:
  - name: per-key
    match: {principal: "*"}                       # request_headers, descriptor_key: principal
    limits: [{requests: 500, per: 1m}]
  - name: per-address                             # also limits clients that send no key
    match: {remote_address: "*"}                  # remote_address: {}
    exact: true                                   # not descriptors with further entries, such as that of login
    limits: [{requests: 1000, per: 1m}]           # `learning: true` is Envoy's "shadow mode": it never denies
  - name: login
    match: {endpoint: login, remote_address: "*"} # generic_key and remote_address in one descriptor
    limits: [{requests: 5, per: 1m}, {requests: 60, per: 1h}]
    admission: strict                             # waits for peers that a flood of guesses makes late
