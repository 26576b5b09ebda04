# Envoy 1.40 with three ringlimit nodes on 127.0.0.2, .3 and .4. docs/envoy.md shows how to start them.
#
#   envoy -c envoy.yaml --concurrency 1
#
# Ports:
# 10000  fails open when a node is down or hung
# 10001  fails closed after 250 ms
# 10002  a sample backend that always answers 200
# 9901   Envoy's admin interface; see /stats?filter=ratelimit
#
# The limits are in config/limits.yaml. If the nodes use TLS, uncomment the lines marked TLS.

admin:
  address: {socket_address: {address: 127.0.0.1, port_value: 9901}}

static_resources:
  listeners:
  - name: open
    address: {socket_address: {address: 127.0.0.1, port_value: 10000}}
    filter_chains:
    - filters:
      - name: envoy.filters.network.http_connection_manager
        typed_config:
          "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
          stat_prefix: open
          use_remote_address: true   # takes remote_address from the connection, so clients cannot forge it
          http_filters:
          - name: envoy.filters.http.ratelimit
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.ratelimit.v3.RateLimit
              domain: edge
              timeout: 60s   # a flood can exceed a short timeout, which fails open; see connection_keepalive
              # failure_mode_deny: false      the default
              rate_limited_as_resource_exhausted: true
              enable_x_ratelimit_headers: DRAFT_VERSION_03
              enable_retry_after_header: true
              rate_limit_service:
                transport_api_version: V3
                grpc_service:
                  envoy_grpc: {cluster_name: ratelimit}
                  initial_metadata: [{key: ringlimit-token, value: "TOKEN"}]   # if you set RINGLIMIT_TOKEN_FILE
          - name: envoy.filters.http.router
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
          route_config:
            virtual_hosts:
            - name: all
              domains: ["*"]
              routes:
              # This route is not rate limited.
              - match: {prefix: /free}
                route: {cluster: backend}

              # Sends two descriptors in one call:
              #   (generic_key=login, remote_address=127.0.0.1)  (remote_address=127.0.0.1)
              - match: {prefix: /login}
                route:
                  cluster: backend
                  rate_limits:
                  - actions:
                    - generic_key: {descriptor_value: login}
                    - remote_address: {}
                  - actions:
                    - remote_address: {}

              # Sends (user=<x-user>). Requests without that header are not rate limited. Here the client
              # names itself. In production, let an authentication filter replace the header.
              - match: {prefix: /user}
                route:
                  cluster: backend
                  rate_limits:
                  - actions:
                    - request_headers: {header_name: x-user, descriptor_key: user}

              # Envoy supplies this limit itself: 2 requests per minute.
              - match: {prefix: /own-limit}
                route:
                  cluster: backend
                  rate_limits:
                  - actions:
                    - generic_key: {descriptor_key: own, descriptor_value: "1"}
                    limit: {rate_limit: {requests_per_unit: 2, unit: MINUTE}}

              # Checks with 0 hits first, then counts the cost in the response's x-cost header.
              # The backend sends x-cost: 7.
              - match: {prefix: /tokens}
                route: {cluster: backend}
                typed_per_filter_config:
                  envoy.filters.http.ratelimit:
                    "@type": type.googleapis.com/envoy.extensions.filters.http.ratelimit.v3.RateLimitPerRoute
                    rate_limits:
                    - actions:
                      - generic_key: {descriptor_key: tokens, descriptor_value: all}
                      hits_addend: {number: 0}
                    - actions:
                      - generic_key: {descriptor_key: tokens, descriptor_value: all}
                      hits_addend: {format: "%RESP(x-cost)%"}
                      apply_on_stream_done: true

  - name: closed
    address: {socket_address: {address: 127.0.0.1, port_value: 10001}}
    filter_chains:
    - filters:
      - name: envoy.filters.network.http_connection_manager
        typed_config:
          "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
          stat_prefix: closed
          use_remote_address: true
          http_filters:
          - name: envoy.filters.http.ratelimit
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.ratelimit.v3.RateLimit
              domain: edge
              timeout: 0.250s
              failure_mode_deny: true
              status_on_error: {code: ServiceUnavailable}   # the default is 500
              rate_limit_service:
                transport_api_version: V3
                grpc_service:
                  envoy_grpc: {cluster_name: ratelimit}
                  initial_metadata: [{key: ringlimit-token, value: "TOKEN"}]   # if you set RINGLIMIT_TOKEN_FILE
          - name: envoy.filters.http.router
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
          route_config:
            virtual_hosts:
            - name: all
              domains: ["*"]
              routes:
              - match: {prefix: /}
                route:
                  cluster: backend
                  rate_limits:
                  - actions:
                    - generic_key: {descriptor_value: login}
                    - remote_address: {}

  - name: backend
    address: {socket_address: {address: 127.0.0.1, port_value: 10002}}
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
                direct_response: {status: 200, body: {inline_string: "backend\n"}}
                response_headers_to_add:
                - header: {key: x-cost, value: "7"}

  clusters:
  - name: backend
    type: STATIC
    load_assignment:
      cluster_name: backend
      endpoints:
      - lb_endpoints:
        - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 10002}}}

  - name: ratelimit
    type: STATIC
    connect_timeout: 2s
    # TLS: transport_socket:
    # TLS:   name: envoy.transport_sockets.tls
    # TLS:   typed_config:
    # TLS:     "@type": type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.UpstreamTlsContext
    # TLS:     common_tls_context:
    # TLS:       tls_params: {tls_maximum_protocol_version: TLSv1_3}
    # TLS:       validation_context:
    # TLS:         trusted_ca: {filename: /etc/envoy/ringlimit-ca.crt}
    # TLS:         match_typed_subject_alt_names: [{san_type: DNS, matcher: {exact: ringlimit.internal}}]
    typed_extension_protocol_options:
      envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
        "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
        explicit_http_config:
          http2_protocol_options:   # gRPC needs HTTP/2
            max_concurrent_streams: 500   # a node refuses more than 1,000 calls on one connection
            # A busy node answers pings. Calls to a hung node fail after at most about 5 seconds.
            connection_keepalive: {interval: 1.5s, timeout: 3s}
    circuit_breakers:   # out of reach, because a call that trips a circuit breaker fails open
      thresholds: [{max_connections: 1000000000, max_pending_requests: 1000000000, max_requests: 1000000000}]
    common_lb_config:
      update_merge_window: 0s   # apply health changes immediately
      healthy_panic_threshold: {value: 1}   # call unhealthy nodes only if none is healthy
    outlier_detection:   # after one failed call, skip the node until it is healthy again
      consecutive_5xx: 1
      max_ejection_percent: 34
    health_checks:
    - timeout: 1s
      interval: 1s
      no_traffic_interval: 1s
      unhealthy_threshold: 1
      healthy_threshold: 1
      grpc_health_check: {service_name: ratelimit}
    load_assignment:
      cluster_name: ratelimit
      endpoints:
      - lb_endpoints:
        - endpoint: {address: {socket_address: {address: 127.0.0.2, port_value: 8081}}}
        - endpoint: {address: {socket_address: {address: 127.0.0.3, port_value: 8081}}}
        - endpoint: {address: {socket_address: {address: 127.0.0.4, port_value: 8081}}}
