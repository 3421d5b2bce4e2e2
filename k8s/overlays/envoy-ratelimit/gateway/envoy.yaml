# Envoy asks Starling by gRPC: Envoy's own HTTP rate limit filter uses Starling as its rate limit service. Change the address of
# `app`, and the header that identifies a caller (here X-Api-Key), together with ../rules.yaml. This is
# scripts/gateways/envoy/ratelimit.yaml with the addresses of this overlay; tests/interop/test_kubernetes.py compares the two.
# The cluster of the nodes is in gateway.yaml.
admin:
  address: {socket_address: {address: 127.0.0.1, port_value: 9901}}

static_resources:
  listeners:
    - name: gateway
      address: {socket_address: {address: 0.0.0.0, port_value: 8000}}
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
                # Without these two, /x/../login and //login reach the app as /login, but through a route with other limits.
                normalize_path: true
                merge_slashes: true
                # Logs requests that reach the app without a limit: no node has answered, or no rule applies.
                access_log:
                  - name: envoy.access_loggers.stderr
                    filter:
                      extension_filter:
                        name: envoy.access_loggers.extension_filters.cel
                        typed_config:
                          "@type": type.googleapis.com/envoy.extensions.access_loggers.filters.cel.v3.ExpressionFilter
                          expression: "response.code_details == 'via_upstream' && !('x-ratelimit-limit' in response.headers)"
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.access_loggers.stream.v3.StderrAccessLog
                      log_format:
                        text_format_source:
                          inline_string: "%START_TIME% starling: passed unchecked: %DOWNSTREAM_REMOTE_ADDRESS% %REQ(X-REQUEST-ID)%\n"
                  # Logs why a request is denied, or would be without learning mode.
                  - name: envoy.access_loggers.stderr
                    filter:
                      metadata_filter:
                        matcher: {filter: envoy.filters.http.ratelimit, path: [{key: starling-rule}], value: {present_match: true}}
                        match_if_key_not_found: false
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.access_loggers.stream.v3.StderrAccessLog
                      log_format:
                        text_format_source:
                          inline_string: >
                            %START_TIME% starling: above the limit: %DOWNSTREAM_REMOTE_ADDRESS% %RESPONSE_CODE%
                            rule=%DYNAMIC_METADATA(envoy.filters.http.ratelimit:starling-rule)%
                            reason=%DYNAMIC_METADATA(envoy.filters.http.ratelimit:starling-reason)%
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
                  - name: envoy.filters.http.ratelimit
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.ratelimit.v3.RateLimit
                      domain: gateway                    # the `domain` of rules.yaml
                      # After this time the check counts as an error. A node that is gone fails at once; this is for a busy one.
                      # With Envoy's default of 20 ms, a flood passes unchecked.
                      timeout: 3s
                      # While no node answers: false passes requests (Envoy counts them as ratelimit.error and
                      # ratelimit.failure_mode_allowed); true refuses them with 500.
                      failure_mode_deny: false
                      # Envoy adds X-RateLimit-Limit, -Remaining and -Reset to allowed and denied requests. The client also gets
                      # the node's own headers, so start the node with `--headers ietf` (or none). With x-ratelimit, these three
                      # would appear twice.
                      enable_x_ratelimit_headers: DRAFT_VERSION_03
                      rate_limited_as_resource_exhausted: true          # for gRPC clients, which would retry UNAVAILABLE
                      rate_limit_service:
                        transport_api_version: V3
                        grpc_service:
                          envoy_grpc:
                            cluster_name: starling-nodes   # in gateway.yaml
                          # If a node stops or crashes, Envoy asks another one, within the timeout above. A request that the
                          # crashed node had already counted may then count twice. (The retry_policy inside envoy_grpc is a
                          # different setting, for control planes.)
                          retry_policy:
                            retry_on: connect-failure,refused-stream,reset,unavailable
                            num_retries: 2
                            # The address of a pod that is gone is silent, so a try costs the whole connect_timeout. With Envoy's
                            # default pause of seconds, two such tries use up the timeout. max_interval also limits each try.
                            retry_back_off: {base_interval: 0.01s, max_interval: 3s}
                            # Do not retry on the same node, even if it is next in the round robin.
                            retry_host_predicate:
                              - name: envoy.retry_host_predicates.previous_hosts
                                typed_config:
                                  "@type": type.googleapis.com/envoy.extensions.retry.host.previous_hosts.v3.PreviousHostsPredicate
                            host_selection_retry_max_attempts: 5
                  - name: envoy.filters.http.router
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
                route_config:
                  virtual_hosts:
                    - name: all
                      domains: ["*"]
                      # Each item sends one descriptor, or none if its header is missing. The `match` of a rule refers to the
                      # entries of a descriptor.
                      rate_limits:
                        - actions: [{request_headers: {header_name: x-api-key, descriptor_key: principal}}]
                        - actions: [{remote_address: {}}]
                      routes:
                        # This route has its own rate_limits, which replace those of the virtual host. It matches a prefix
                        # because for many apps, /login/, /login;x and /LOGIN are the same page.
                        - match: {prefix: /login, case_sensitive: false}
                          route:
                            cluster: app
                            rate_limits:
                              - actions:
                                  - generic_key: {descriptor_key: endpoint, descriptor_value: login}
                                  - remote_address: {}
                              # For a rule with `count_statuses`: reports how the request has ended. Envoy's own 4xx become 0, which
                              # means unknown, because a client can cause them. Without a lease from the check, nothing is sent.
                              - apply_on_stream_done: true
                                actions:
                                  - metadata:
                                      descriptor_key: starling-lease
                                      metadata_key: {key: envoy.filters.http.ratelimit, path: [{key: starling-lease}]}
                                  - extension:
                                      name: envoy.rate_limit_descriptors.expr
                                      typed_config:
                                        "@type": type.googleapis.com/envoy.extensions.rate_limit_descriptors.expr.v3.Descriptor
                                        descriptor_key: starling-status
                                        text: "response.code_details == 'via_upstream' || response.code >= 500 ? response.code : 0"
                        # An expensive route: each request counts as 5 hits. Envoy (1.33 or later) sends hits_addend only from
                        # rate_limits in this place; in those of a `route` it ignores the field. These rate_limits also replace
                        # those of the virtual host. Keep remote_address: it is the only limit for requests without a key.
                        # The hits also count if the request is denied, unless the rule has `count_denied: none`.
                        - match: {prefix: /export}
                          route: {cluster: app}
                          typed_per_filter_config:
                            envoy.filters.http.ratelimit:
                              "@type": type.googleapis.com/envoy.extensions.filters.http.ratelimit.v3.RateLimitPerRoute
                              rate_limits:
                                - actions: [{request_headers: {header_name: x-api-key, descriptor_key: principal}}]
                                  hits_addend: {number: 5}
                                - actions: [{remote_address: {}}]
                                  hits_addend: {number: 5}
                        - match: {prefix: /}
                          route: {cluster: app}

    # A placeholder for your service, so that the overlay works unchanged. Remove it when `app` below has your address.
    - name: backend
      address: {socket_address: {address: 127.0.0.1, port_value: 9000}}
      filter_chains:
        - filters:
            - name: envoy.filters.network.http_connection_manager
              typed_config:
                "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
                stat_prefix: backend
                http_filters:
                  - name: envoy.filters.http.router
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
                route_config:
                  virtual_hosts:
                    - name: all
                      domains: ["*"]
                      routes:
                        - match: {prefix: /}
                          direct_response: {status: 200, body: {inline_string: "hello from the backend\n"}}

  clusters:
    - name: app
      type: STRICT_DNS
      connect_timeout: 1s
      load_assignment:
        cluster_name: app
        endpoints:
          - lb_endpoints: [{endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 9000}}}}]
