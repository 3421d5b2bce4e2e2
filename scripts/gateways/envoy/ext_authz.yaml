# Envoy asks Starling by HTTP: its ext_authz filter calls /v1/check. Use this only if the rate limit filter is not available, or if
# Starling must be asked by HTTP. Otherwise prefer ratelimit.yaml (gRPC): it costs less and gives Envoy more information.
# With this file, a denied client of a gRPC service gets UNAVAILABLE instead of RESOURCE_EXHAUSTED.
#
#     starling node --config ext_authz_rules.yaml --attributes principal=X-Api-Key,client_ip=X-Client-Address,path=@path --address-keys client_ip
#     envoy -c ext_authz.yaml
#
# Envoy listens on 127.0.0.1:8000, the node runs on the same machine, and the service to protect is 127.0.0.1:9000.
# Change the addresses of `app` and `starling`, and the header that identifies a caller (here X-Api-Key).
# For your own configuration, copy the cluster `starling`, the filters `one-key` and `starling` (after your login), `access_log`,
# `use_remote_address` and `normalize_path`. The top of docs/envoy.md says what the last two change.
# tests/interop/test_envoy_ext_authz.py tests this file with Envoy 1.40; it replaces only addresses, times and the DNS server.
admin:
  address: {socket_address: {address: 127.0.0.1, port_value: 9901}}

static_resources:
  listeners:
    - name: gateway
      address: {socket_address: {address: 127.0.0.1, port_value: 8000}}
      filter_chains:
        - filters:
            - name: envoy.filters.network.http_connection_manager
              typed_config:
                "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
                stat_prefix: gateway
                use_remote_address: true
                # Behind load balancers that write X-Forwarded-For, remove `#balancer` and write their number. Otherwise all
                # clients have one address.
                #balancer xff_num_trusted_hops: 1
                normalize_path: true        # otherwise /login and /x/../login are two paths
                # Logs requests that pass because no node has answered.
                access_log:
                  - name: envoy.access_loggers.stderr
                    filter:
                      header_filter: {header: {name: x-envoy-auth-failure-mode-allowed, present_match: true}}
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.access_loggers.stream.v3.StderrAccessLog
                      log_format:
                        text_format_source:
                          inline_string: "%START_TIME% starling: passed unchecked: %DOWNSTREAM_REMOTE_ADDRESS% %REQ(X-REQUEST-ID)%\n"
                  # Logs why a request is denied, or would be without learning mode.
                  - name: envoy.access_loggers.stderr
                    filter:
                      metadata_filter:
                        matcher: {filter: envoy.filters.http.ext_authz, path: [{key: starling-rule}], value: {present_match: true}}
                        match_if_key_not_found: false
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.access_loggers.stream.v3.StderrAccessLog
                      log_format:
                        text_format_source:
                          inline_string: >
                            %START_TIME% starling: above the limit: %DOWNSTREAM_REMOTE_ADDRESS% %RESPONSE_CODE%
                            rule=%DYNAMIC_METADATA(envoy.filters.http.ext_authz:starling-rule)%
                            reason=%DYNAMIC_METADATA(envoy.filters.http.ext_authz:starling-reason)%
                http_filters:
                  # Leaves one line of a repeated X-Api-Key. Otherwise the app could verify another one than is counted.
                  - name: one-key
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.header_mutation.v3.HeaderMutation
                      mutations:
                        request_mutations:
                          - append:
                              header: {key: x-api-key, value: "%REQ(x-api-key)%"}
                              append_action: OVERWRITE_IF_EXISTS
                              keep_empty_value: true
                  # It has a name of its own, so that a route which disables your ext_authz login keeps its limit.
                  - name: starling
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.ext_authz.v3.ExtAuthz
                      # While no node answers: true passes requests, with X-Envoy-Auth-Failure-Mode-Allowed: true for the
                      # app; false refuses them with 403.
                      failure_mode_allow: true
                      failure_mode_allow_header_add: true
                      # Request headers that are sent to the node, in addition to method, host and path.
                      allowed_headers:
                        patterns:
                          - {exact: x-api-key, ignore_case: true}
                      http_service:
                        server_uri: {uri: "http://starling:8080", cluster: starling, timeout: 3s}
                        # If a node stops, Envoy asks another one, within the timeout above. Needs Envoy 1.37 or later.
                        retry_policy:
                          retry_on: connect-failure,reset
                          num_retries: 2
                          retry_back_off: {base_interval: 0.01s, max_interval: 3s}
                          retry_host_predicate:
                            - name: envoy.retry_host_predicates.previous_hosts
                              typed_config:
                                "@type": type.googleapis.com/envoy.extensions.retry.host.previous_hosts.v3.PreviousHostsPredicate
                          host_selection_retry_max_attempts: 5
                        # Envoy asks for /v1/check/<path of the request>?<its query>. The client controls everything after the
                        # prefix, so the node reads only the path from it and no parameters.
                        path_prefix: /v1/check
                        authorization_request:
                          headers_to_add:
                            # The client's address, written by Envoy. It replaces a header of this name that the client sent.
                            - {key: x-client-address, value: "%DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT%"}
                        authorization_response:
                          # For your access log and spans: why a request is denied.
                          dynamic_metadata_from_headers:
                            patterns: [{exact: starling-rule}, {exact: starling-reason}]
                          # Headers that the client gets with a denial (without this list: all) ...
                          allowed_client_headers:
                            patterns:
                              - {prefix: retry-after, ignore_case: true}
                              - {exact: content-type, ignore_case: true}
                              - {prefix: ratelimit, ignore_case: true}
                              - {prefix: x-ratelimit, ignore_case: true}
                          # ... and with an allowed request (without this list: none).
                          allowed_client_headers_on_success:
                            patterns:
                              - {exact: starling-learning, ignore_case: true}
                              - {prefix: ratelimit, ignore_case: true}
                              - {prefix: x-ratelimit, ignore_case: true}
                  - name: envoy.filters.http.router
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
                route_config:
                  virtual_hosts:
                    - name: all
                      domains: ["*"]
                      routes:
                        # Health checks are not limited.
                        - match: {path: /healthz}
                          route: {cluster: app}
                          typed_per_filter_config:
                            starling:
                              "@type": type.googleapis.com/envoy.extensions.filters.http.ext_authz.v3.ExtAuthzPerRoute
                              disabled: true
                        - match: {prefix: /}
                          route: {cluster: app}

  clusters:
    - name: app
      type: STRICT_DNS
      connect_timeout: 1s
      load_assignment:
        cluster_name: app
        endpoints:
          - lb_endpoints: [{endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 9000}}}}]

    - name: starling
      # The node on this machine. In Kubernetes, replace 127.0.0.1 at the end of this file by
      # starling-nodes.gateways.svc.cluster.local, the headless Service of k8s/base: Envoy then asks all nodes in turn. All nodes
      # enforce the same limits, so it does not matter which one is asked.
      type: STRICT_DNS
      lb_policy: ROUND_ROBIN
      connect_timeout: 1s
      # A check that a circuit breaker stops counts as an error, and its request passes. The defaults are 1024 checks and 3 retries.
      circuit_breakers: {thresholds: [{max_requests: 1000000, max_pending_requests: 1000000, max_retries: 1000000}]}
      common_lb_config: {healthy_panic_threshold: {value: 0}}   # do not wait for nodes that hang, even if all do
      # Envoy does not ask nodes that are starting or stopping. /readyz is on the admin port.
      health_checks:
        - http_health_check: {path: /readyz}
          interval: 2s
          timeout: 3s
          no_traffic_interval: 2s
          unhealthy_threshold: 1
          healthy_threshold: 1
      load_assignment:
        cluster_name: starling
        endpoints:
          - lb_endpoints:
              - endpoint:
                  address: {socket_address: {address: 127.0.0.1, port_value: 8080}}
                  health_check_config: {port_value: 9090}
