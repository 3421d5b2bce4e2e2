# Rules for a website with a login. docs/website.md has the steps.

learning: true                  # counts, but denies nothing; remove this line to enforce the limits

settings:                       # read when the node starts
  attributes: client_ip,method,path     # takes these keys from the headers that Caddy and Traefik send
  trusted-hops: 1               # how many of your proxies add to X-Forwarded-For; see docs/load-balancers.md
  log-denials: on               # one log line when a client reaches a limit

rules:                          # the last section, so that you can append rules
  # Every image, script and style sheet is a request, and several people may share an address.
  - name: per-address
    match: {client_ip: "*"}
    limits: [{requests: 2000, per: 1m}]
    overrides:
      # Write your office's addresses here. `*office` below repeats this entry.
      - &office {match: {client_ip: [192.0.2.0/24, "2001:db8::/48"]}, unlimited: true}

  # Counts right and wrong passwords alike, so it needs no status from the gateway.
  - name: login
    # Every path that takes a password. docs/website.md has a table.
    match: &login {path: ["/login*", "/*/login", "/*/login/"], client_ip: "*"}
    by: [client_ip]             # one count for /login, /login/ and /login.json
    ignore_case: [path]
    limits: [{requests: 20, per: 10m}]
    admission: strict           # waits for peers that a flood of guesses makes late
    when_full: deny             # if the node has no room for a new counter
    overrides:
      - *office
      # To give one address more attempts:
      # - {match: {client_ip: 198.51.100.22}, limits: [{requests: 30, per: 10m}]}

  # One home often has an IPv6 /56, which is 256 clients under the rule above. This rule takes its paths.
  # It leaves IPv4 out, because carriers put many customers into one network.
  - name: login-network
    match: {<<: *login, client_ip: "::/0"}
    by: [client_ip]
    by_network: {ipv6: 56}
    ignore_case: [path]
    limits: [{requests: 100, per: 10m}]
    admission: strict
    when_full: deny
    overrides:
      - *office

  # Showing the form is no attempt. All other methods count, because some applications take `post` for POST.
  # This is a rule of its own, because an override for an address would outrank an override for these methods.
  - name: login-form
    match: {<<: *login, method: [GET, HEAD, OPTIONS]}
    ignore_case: [path]
    unlimited: true
    replaces: [login, login-network]
