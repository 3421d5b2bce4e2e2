# Traefik asks Starling about every request of the router `protected`, by ForwardAuth. Dynamic configuration for the file provider.
# Start the node with   starling node --attributes 'principal=X-Api-Key|@client_ip' --trusted-hops 1
# To log the rule and the reason of each denial, start Traefik with
#     --accesslog.format=json --accesslog.fields.headers.names.Starling-Rule=keep --accesslog.fields.headers.names.Starling-Reason=keep
#
# Behind a load balancer, list it at the entry point (forwardedHeaders.trustedIPs), set trustForwardHeader to true, and start the node
# with --trusted-hops 2. Otherwise all clients without a key share one limit.
#
# ForwardAuth keeps only two idle connections, so under load most checks open a new one. No setting changes that.
#
# A denied client gets the node's answer unchanged, with status 429, headers and body. Allowed requests get no rate limit headers:
# Traefik sends authResponseHeaders only to the service. A denied client of a gRPC service gets UNAVAILABLE.
#
# While no node answers, Traefik refuses requests with 500; it cannot pass them. If a node hangs, Traefik waits 30 s, and no setting
# shortens that. If this is too long, put nginx, HAProxy or Caddy in front of the service instead.

http:
  middlewares:
    starling:
      forwardAuth:
        address: http://127.0.0.1:8080/v1/check
        # With false, Traefik writes X-Forwarded-* itself and ignores the client's.
        trustForwardHeader: false
        authRequestHeaders: [X-Api-Key]     # client headers to send to the node; without this line, Traefik sends all
        maxResponseBodySize: 16384          # of a denial; remove this line if your Traefik does not know it
  routers:
    protected:
      rule: PathPrefix(`/`)
      entryPoints: [web]
      middlewares: [starling]               # after your login
      service: backend
  services:
    backend:
      loadBalancer:
        servers:
          - url: http://127.0.0.1:9000
