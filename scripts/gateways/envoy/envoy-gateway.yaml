# Envoy Gateway asks Starling by HTTP, through a SecurityPolicy. Its global rate limit API works only with its own rate limit
# service (and Redis); any other service would need patches of the generated configuration.
#
# Run the nodes with ext_authz_rules.yaml and
#     --attributes principal=X-Api-Key,client_ip=@client_ip,path=@path --trusted-hops 1
# or, in a pod, the variables STARLING_ATTRIBUTES and STARLING_TRUSTED_HOPS. Without them no rule applies to any request. One
# trusted hop is right if clients connect to Envoy directly: Envoy appends their address to X-Forwarded-For. Behind another proxy,
# use 2, and configure that proxy in Envoy Gateway's ClientTrafficPolicy too.
#
# WARNING: only one SecurityPolicy applies to a route. If you have one, add extAuth to it. If extAuth is your login, see
# docs/envoy-gateway.md instead. Envoy counts requests that pass unchecked as ext_authz.failure_mode_allowed.
#
# Clients get the rate limit headers only with denials, not with allowed requests.
#
# Tested: Envoy Gateway generates the same filter as ext_authz.yaml, which is tested with a real Envoy, also with X-Forwarded-For.
# NOT tested: this file in a cluster.
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: SecurityPolicy
metadata:
  name: starling
spec:
  targetRefs:
    - {group: gateway.networking.k8s.io, kind: Gateway, name: eg}
  extAuth:
    failOpen: true                   # requests pass while no node answers
    timeout: 1s                      # for a node that does not answer; 10 s without this line (Envoy Gateway 1.6)
    headersToExtAuth: [x-api-key, x-forwarded-for]
    http:
      backendRefs:
        - {name: starling, port: 8080}
      backendSettings:               # beyond these, requests pass unchecked
        circuitBreaker: {maxParallelRequests: 1000000, maxPendingRequests: 1000000}
      path: /v1/check
