# Values for Envoy Gateway's Helm chart: Starling in place of envoyproxy/ratelimit and Redis (docs/envoy-gateway.md).
config:
  envoyGateway:
    extensionApis:
      # For patch.yaml. WARNING: whoever may create an EnvoyPatchPolicy then has full control of the Gateway's Envoy.
      enableEnvoyPatchPolicy: true
    rateLimit:
      timeout: 3s  # with the default of 20 ms, a flood passes unchecked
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
            image: starling:0.13.0
            env:
              - {name: NEIGHBORHOOD_HOST, value: starling-peers}
              - {name: STARLING_UNLISTED_TIMEOUT, value: 45s}  # Envoy Gateway's startup probe allows 300 s
          # ../base/deployment.yaml and ../components/dns-clients explain these times.
          strategy:
            type: RollingUpdate
            rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
          patch:
            type: StrategicMerge
            value:
              spec:
                minReadySeconds: 15
                template:
                  spec:
                    containers:
                      - name: envoy-ratelimit
                        lifecycle: {preStop: {sleep: {seconds: 40}}}
        rateLimitPDB:  # the pods hold the counts, so evictions must not stop all at once
          maxUnavailable: 1
          patch:
            type: StrategicMerge
            value:
              spec: {unhealthyPodEvictionPolicy: AlwaysAllow}
