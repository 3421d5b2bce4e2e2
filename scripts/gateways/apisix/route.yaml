# APISIX asks Starling before it forwards a request. For standalone mode (conf/apisix.yaml). Use one of the two routes below.
#
# Tested: for `forward-auth`, the node's answers to requests in the format of this plugin; for `serverless-pre-function`, the Lua
# file in Debian's nginx (../nginx-lua). Not tested: APISIX itself.
#
# WARNING: a route's plugin replaces the plugin of the same name of its service. If `forward-auth` is your login, use the second
# route. Only that one logs each request that passes unchecked, and refuses requests while APISIX has no connection left.

routes:
  # 1. Without code. Clients get the rate limit headers only with denials. Start the node with
  #        starling node --attributes 'principal=X-Api-Key|@client_ip' --trusted-hops 1
  - uri: /forward-auth/*
    plugins:
      forward-auth:
        uri: http://127.0.0.1:8080/v1/check
        request_headers: [X-Api-Key]
        client_headers: [Retry-After, RateLimit, RateLimit-Policy, X-RateLimit-Limit, X-RateLimit-Remaining, X-RateLimit-Reset]
        timeout: 1000               # ms; if it is short, a flood passes unchecked
        allow_degradation: true     # while no node answers: true passes requests, false refuses them (status_on_error)
    upstream: {type: roundrobin, nodes: {"127.0.0.1:9000": 1}}

  # 2. With Lua, over a Unix socket. Clients get the headers with every answer. Copy ../nginx-lua/starling.lua to /etc/starling/,
  #    and set in conf/config.yaml:   apisix: {extra_lua_path: /etc/starling/?.lua}
  #    Start the node with   starling node --http-listen unix:/run/starling/http.sock
  - uri: /*
    plugins:
      serverless-pre-function:
        _meta: {priority: 1002}     # where limit-count runs: after the logins
        phase: access
        functions:
          - |
            return function()
              local starling = require("starling")
              -- starling.lua marks the value of X-Api-Key as a secret.
              starling.limit({ principal = starling.first(ngx.var.http_x_api_key, ngx.var.remote_addr) })
            end
    upstream: {type: roundrobin, nodes: {"127.0.0.1:9000": 1}}
#END
