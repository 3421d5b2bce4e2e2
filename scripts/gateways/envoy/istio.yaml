# Istio's ingress gateway asks Starling by gRPC. Deploy k8s/base (for its Service starling), and run the nodes with rules.yaml and
# `--headers ietf --secret-keys principal --address-keys remote_address`. Behind load balancers, set gatewayTopology.numTrustedProxies
# to their number, or all clients have one address. Envoy counts the first X-Api-Key: let the service refuse a second one.
#
# Tested: the filter and the rate_limits below are those of ratelimit.yaml, which is tested with a real Envoy. NOT tested: this file
# in an Istio cluster. The two patches follow Istio's own task "Enabling Rate Limits using Envoy".
#
# To see requests that pass unchecked, add %RESP(X-RATELIMIT-LIMIT)% to meshConfig.accessLogFormat: they have none.
apiVersion: networking.istio.io/v1alpha3
kind: EnvoyFilter
metadata:
  name: starling-filter
  namespace: istio-system
spec:
  workloadSelector:
    labels: {istio: ingressgateway}
  configPatches:
    - applyTo: HTTP_FILTER
      match:
        context: GATEWAY
        listener:
          filterChain:
            filter:
              name: envoy.filters.network.http_connection_manager
              subFilter: {name: envoy.filters.http.router}
      patch:
        operation: INSERT_BEFORE
        value:
          name: envoy.filters.http.ratelimit
          typed_config:
            "@type": type.googleapis.com/envoy.extensions.filters.http.ratelimit.v3.RateLimit
            domain: gateway
            timeout: 1s              # if it is short, a flood passes unchecked
            failure_mode_deny: false
            rate_limited_as_resource_exhausted: true
            enable_x_ratelimit_headers: DRAFT_VERSION_03
            rate_limit_service:
              transport_api_version: V3
              grpc_service:
                envoy_grpc:
                  # Istio's name for the Envoy cluster of this Service, which contains every ready pod.
                  cluster_name: outbound|8081||starling.default.svc.cluster.local
                  authority: starling.default.svc.cluster.local
                retry_policy: {retry_on: "connect-failure,refused-stream,reset,unavailable", num_retries: 2}
---
apiVersion: networking.istio.io/v1alpha3
kind: EnvoyFilter
metadata:
  name: starling-limits
  namespace: istio-system
spec:
  workloadSelector:
    labels: {istio: ingressgateway}
  configPatches:
    - applyTo: VIRTUAL_HOST
      match:
        context: GATEWAY
        # Applies to all virtual hosts of the gateway. To select one: routeConfiguration: {vhost: {name: "shop.example:80"}}
      patch:
        operation: MERGE
        value:
          rate_limits:
            - actions: [{request_headers: {header_name: x-api-key, descriptor_key: principal}}]
            - actions: [{remote_address: {}}]
