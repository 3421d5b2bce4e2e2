# Envoy limits each caller to a budget of tokens, bytes or any other cost that is known only from the response. Before a call, it
# asks Starling whether any budget is left. After the response, it reports the cost of the call.
#
#     starling node --config token-budget-rules.yaml --headers ietf
#     envoy -c token-budget.yaml
#
# Needs Envoy 1.33 or later. Envoy listens on 127.0.0.1:8000, the node runs on the same machine, and the service to protect is
# 127.0.0.1:9000. Change the addresses of `app` and `starling`, the header that identifies a caller (here X-Api-Key), and the source
# of the cost (here the response header X-Tokens). ratelimit.yaml explains the lines that both files have.
# tests/interop/test_envoy_tokens.py tests this file with Envoy 1.40; it replaces only addresses, times and the DNS server.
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
                http_filters:
                  - name: envoy.filters.http.ratelimit
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.ratelimit.v3.RateLimit
                      domain: ai                         # the `domain` of token-budget-rules.yaml
                      timeout: 0.05s                     # for the check and for the report; a failed report is lost
                      failure_mode_deny: false           # true: while no node answers, calls get a 500
                      enable_x_ratelimit_headers: DRAFT_VERSION_03      # X-RateLimit-Remaining: remaining tokens
                      rate_limit_service:
                        transport_api_version: V3
                        grpc_service:
                          envoy_grpc: {cluster_name: starling}
                          retry_policy: {retry_on: "connect-failure,refused-stream,reset,unavailable", num_retries: 2}
                  - name: envoy.filters.http.router
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
                route_config:
                  virtual_hosts:
                    - name: all
                      domains: ["*"]
                      routes:
                        - match:
                            prefix: /
                            headers: [{name: x-api-key, string_match: {safe_regex: {regex: ".+"}}}]
                          route: {cluster: app}
                          # Envoy applies hits_addend only here. It ignores it in the rate_limits of a `route` or virtual host.
                          typed_per_filter_config:
                            envoy.filters.http.ratelimit:
                              "@type": type.googleapis.com/envoy.extensions.filters.http.ratelimit.v3.RateLimitPerRoute
                              rate_limits:
                                # Before the call: a check with 0 hits passes if at least 1 hit is left.
                                - actions: [{request_headers: {header_name: x-api-key, descriptor_key: principal}}]
                                  hits_addend: {number: 0}
                                # After the call: the cost, which is counted even if it exceeds the budget. Use the same actions
                                # as above, otherwise the cost goes to another budget.
                                # Do not remove x-api-key from the request on its way to the app: up to Envoy 1.40, the report
                                # would then be missing.
                                # Other costs: "%BYTES_SENT%"; or "%DYNAMIC_METADATA(llm:tokens)%" if the tokens are in the body and
                                # a filter (ext_proc, Lua, Wasm) reads them.
                                - actions: [{request_headers: {header_name: x-api-key, descriptor_key: principal}}]
                                  hits_addend: {format: "%RESP(x-tokens)%"}
                                  apply_on_stream_done: true
                                # The lease that Starling has given the call comes back, also if there was no response. So the call no
                                # longer counts as running. Without it (an Envoy before 1.40 may not send it) the `lease` of the rule
                                # ends the call, and `at_once` would deny too much: leave that out of the rules then.
                                - actions:
                                    - metadata:
                                        descriptor_key: starling-lease
                                        metadata_key: {key: envoy.filters.http.ratelimit, path: [{key: starling-lease}]}
                                  hits_addend: {number: 0}
                                  apply_on_stream_done: true
                        # Calls without a key are refused, because no budget would limit them.
                        - match: {prefix: /}
                          direct_response: {status: 401}

  clusters:
    - name: app
      type: STRICT_DNS
      connect_timeout: 1s
      load_assignment:
        cluster_name: app
        endpoints:
          - lb_endpoints: [{endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 9000}}}}]

    - name: starling
      # In Kubernetes, replace 127.0.0.1 at the end of this file by starling-nodes.default.svc.cluster.local. The check and the
      # report may go to different nodes.
      type: STRICT_DNS
      lb_policy: ROUND_ROBIN
      connect_timeout: 0.05s
      typed_extension_protocol_options:
        envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
          "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
          explicit_http_config: {http2_protocol_options: {}}    # h2c: HTTP/2 without TLS
      circuit_breakers: {thresholds: [{max_retries: 1000}]}
      health_checks:
        - grpc_health_check: {service_name: ratelimit}
          interval: 2s
          timeout: 0.5s
          no_traffic_interval: 2s
          unhealthy_threshold: 1
          healthy_threshold: 1
      load_assignment:
        cluster_name: starling
        endpoints:
          - lb_endpoints: [{endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 8081}}}}]
