# Rules for ext_authz.yaml. The keys in `match` are the names that `--attributes` gives to parts of the request.
rules:
  - name: per-key
    match: {principal: "*"}                       # X-Api-Key
    limits: [{requests: 500, per: 1m}]
  - name: per-address                             # also limits clients that send no key
    match: {client_ip: "*"}                       # X-Client-Address, written by Envoy
    limits: [{requests: 1000, per: 1m}]           # with `learning: true`, it counts and reports but never denies
  - name: login
    # For many apps, /login/, /login;x and /LOGIN are the same page. The values of a list share one counter.
    match: {path: [/login, "/login/*", "/login;*"], client_ip: "*"}
    ignore_case: [path]
    limits: [{requests: 5, per: 1m}, {requests: 60, per: 1h}]
    admission: strict                             # waits for peers that a flood of guesses makes late
