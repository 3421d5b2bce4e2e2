# Values for Envoy Gateway's Helm chart: Starling in place of envoyproxy/ratelimit and Redis (docs/envoy-gateway.md).
config:
  envoyGateway:
    rateLimit:
      backend:
        type: Redis
        redis:
          url: unused:6379  # Envoy Gateway demands one; nothing connects to it
    provider:
      type: Kubernetes
      kubernetes:
        rateLimitDeployment:
          replicas: 3
          container:
            image: starling:0.2.0
            env:
              - {name: NEIGHBORHOOD_HOST, value: starling-peers}
