# Envoy asks ringlimit about each request, by ext_authz over HTTP. Lines to adapt are
# marked RINGLIMIT.

static_resources:
  clusters:
    - name: ringlimit
      connect_timeout: 0.25s
      load_assignment:
        cluster_name: ringlimit
        endpoints:
          - lb_endpoints: # RINGLIMIT: the nodes' HTTP addresses
              - endpoint: { address: { socket_address: { address: 127.0.0.1, port_value: 7700 } } }
              - endpoint: { address: { socket_address: { address: 127.0.0.1, port_value: 7710 } } }
              - endpoint: { address: { socket_address: { address: 127.0.0.1, port_value: 7720 } } }
      common_lb_config:
        healthy_panic_threshold: { value: 0 } # else Envoy asks nodes that are down, too, once half of them are
        update_merge_window: 0s # else a node that leaves just after another has come is asked for a second longer
      health_checks: # a node that is down, joins or leaves is not asked
        - http_health_check: { path: /readyz }
          interval: 0.5s
          no_traffic_interval: 0.5s
          timeout: 0.5s
          unhealthy_threshold: 2 # times without an answer; a 503 counts at once
          healthy_threshold: 1

    - name: app
      connect_timeout: 2s
      load_assignment:
        cluster_name: app
        endpoints:
          - lb_endpoints: # RINGLIMIT: your application
              - endpoint: { address: { socket_address: { address: 127.0.0.1, port_value: 8080 } } }

  listeners:
    - address: { socket_address: { address: 0.0.0.0, port_value: 80 } }
      filter_chains:
        - filters:
            - name: envoy.filters.network.http_connection_manager
              typed_config:
                "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
                stat_prefix: api
                use_remote_address: true # adds the client's address to X-Forwarded-For; else that is what the client says
                route_config:
                  virtual_hosts:
                    - name: app
                      domains: ["*"]
                      response_headers_to_remove: [ratelimit, ratelimit-policy] # the application's own would be sent as well
                      routes:
                        - match: { prefix: / }
                          route: { cluster: app }
                # gRPC clients take a 429 for UNAVAILABLE and try again at once.
                local_reply_config:
                  mappers:
                    - filter:
                        and_filter:
                          filters:
                            - status_code_filter: { comparison: { op: EQ, value: { default_value: 429, runtime_key: unused } } }
                            - header_filter: { header: { name: content-type, string_match: { prefix: application/grpc } } }
                      headers_to_add:
                        - header: { key: grpc-status, value: "8" } # RESOURCE_EXHAUSTED
                          append_action: OVERWRITE_IF_EXISTS_OR_ADD
                http_filters:
                  - name: envoy.filters.http.ext_authz
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.ext_authz.v3.ExtAuthz
                      failure_mode_allow: true # RINGLIMIT: open or closed, when no node answers; here true or false
                      status_on_error: { code: ServiceUnavailable } # when closed; else a 403
                      http_service:
                        server_uri:
                          uri: http://ringlimit
                          cluster: ringlimit
                          timeout: 0.5s # RINGLIMIT: longer than your leaky_bucket rules let a request wait
                        # Another node is asked only if there was no connection, for what was sent may
                        # have been counted.
                        retry_policy:
                          retry_on: connect-failure
                          num_retries: 2
                          retry_back_off: # else Envoy waits for a second; max_interval bounds each attempt, too
                            base_interval: 0.001s
                            max_interval: 0.5s
                        path_prefix: /v1/authorize # Envoy appends the client's path
                        authorization_response:
                          allowed_client_headers_on_success:
                            patterns:
                              - exact: ratelimit
                              - exact: ratelimit-policy
                      # All that ringlimit is told of the client's headers: the client could send any other
                      # that ringlimit believes.
                      allowed_headers:
                        patterns:
                          - exact: x-api-key # RINGLIMIT: the header of identity.key
                          - exact: x-forwarded-for
                          # By these ringlimit knows a browser's preflight, which has no key and needs none.
                          - exact: origin
                          - exact: access-control-request-method
                  - name: envoy.filters.http.router
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
