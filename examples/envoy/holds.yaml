# Envoy 1.40 with a concurrency limit and a token limit. The response reports the tokens used.
# This file uses the same nodes as envoy.yaml. The limits are in config/holds.yaml.
#
#   envoy -c holds.yaml --concurrency 1
#
# Ports:
# 10000  for clients, identified by the x-user header
# 10002  your backend, which reports each request's cost in the x-tokens header
# 9901   Envoy's admin interface; see /stats?filter=ratelimit

admin:
  address: {socket_address: {address: 127.0.0.1, port_value: 9901}}

static_resources:
  listeners:
  - name: llm
    address: {socket_address: {address: 127.0.0.1, port_value: 10000}}
    filter_chains:
    - filters:
      - name: envoy.filters.network.http_connection_manager
        typed_config:
          "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
          stat_prefix: llm
          early_header_mutation_extensions:   # removes any hold ID that the client sends
          - name: envoy.http.early_header_mutation.header_mutation
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.http.early_header_mutation.header_mutation.v3.HeaderMutation
              mutations: [{remove: x-ringlimit-hold}]
          http_filters:
          - name: envoy.filters.http.ratelimit
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.ratelimit.v3.RateLimit
              domain: llm
              timeout: 60s   # a flood can exceed a short timeout, which fails open; see connection_keepalive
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
              - match: {prefix: /}
                route: {cluster: backend, timeout: 60s}   # keep this below `longest` in the limits
                typed_per_filter_config:
                  envoy.filters.http.ratelimit:
                    "@type": type.googleapis.com/envoy.extensions.filters.http.ratelimit.v3.RateLimitPerRoute
                    rate_limits:
                    # When the request starts, hold (reserve) a slot and the estimated tokens.
                    - actions: [{request_headers: {header_name: x-user, descriptor_key: parallel}}]
                    - actions: [{request_headers: {header_name: x-user, descriptor_key: tokens}}]

                    # When the request ends, settle the hold with the actual cost.
                    - apply_on_stream_done: true
                      hits_addend: {format: "%RESP(x-tokens)%"}
                      actions: &hold
                      - metadata: {descriptor_key: x-ringlimit-hold, metadata_key: {key: envoy.filters.http.ratelimit, path: [{key: x-ringlimit-hold}]}}

                    # Envoy skips the entry above if x-tokens is missing, for example after the client disconnects.
                    # This entry then settles the hold at the held amount. If no limit has an `estimate`, this
                    # entry alone is enough.
                    - apply_on_stream_done: true
                      actions: *hold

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
