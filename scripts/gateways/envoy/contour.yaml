# Contour asks Starling by gRPC. Deploy k8s/base in the namespace below (for its Service starling), and run the nodes with
# rules.yaml and `--headers ietf --secret-keys principal --address-keys remote_address`. Envoy counts the first X-Api-Key: let the
# service refuse a second one.
#
# Tested: Contour generates the same Envoy configuration as ratelimit.yaml (rate limit filter, HTTP/2 without TLS, descriptors),
# which is tested with a real Envoy. NOT tested: this file in a cluster. Its fields follow Contour's own examples/ratelimit.
#
# To see requests that pass unchecked, add %RESP(X-RATELIMIT-LIMIT)% to accesslog-format-string: they have none.
apiVersion: projectcontour.io/v1alpha1
kind: ExtensionService
metadata:
  name: starling
  namespace: projectcontour
spec:
  protocol: h2c
  services:
    - {name: starling, port: 8081}
  timeoutPolicy:
    response: 1s                     # if it is short, a flood passes unchecked
  circuitBreakerPolicy: {maxRequests: 1000000, maxPendingRequests: 1000000}   # beyond these, requests pass unchecked
---
# Add this part to Contour's own configuration, then restart Contour.
apiVersion: v1
kind: ConfigMap
metadata:
  name: contour
  namespace: projectcontour
data:
  contour.yaml: |
    rateLimitService:
      extensionService: projectcontour/starling
      domain: gateway
      failOpen: true                 # requests pass while no node answers
      enableXRateLimitHeaders: true
      enableResourceExhaustedCode: true    # for gRPC clients
    # Behind load balancers, remove `#balancer` and write their number. Otherwise all clients have one address.
    #balancer network: {num-trusted-hops: 1}
---
# For each HTTPProxy: which parts of a request are sent to Starling.
apiVersion: projectcontour.io/v1
kind: HTTPProxy
metadata:
  name: shop
spec:
  virtualhost:
    fqdn: shop.example
    rateLimitPolicy:
      global:
        descriptors:
          - entries: [{requestHeader: {headerName: X-Api-Key, descriptorKey: principal}}]
          - entries: [{remoteAddress: {}}]
  routes:
    - conditions: [{prefix: /}]
      services: [{name: shop, port: 80}]
