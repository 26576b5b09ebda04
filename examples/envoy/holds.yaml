# Envoy 1.40 with a concurrency limit, and a limit on tokens that are known only from the response.
# Its replicas are those of envoy.yaml, and its limits are in config/holds.yaml.
#
#   envoy -c holds.yaml --concurrency 1
#
# 10000  for clients, who name themselves in x-user
# 10002  is for your backend, which says in the header x-tokens what a request has cost
# 9901   admin: /stats?filter=ratelimit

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
          early_header_mutation_extensions:   # so that the backend gets no id but ringlimit's
          - name: envoy.http.early_header_mutation.header_mutation
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.http.early_header_mutation.header_mutation.v3.HeaderMutation
              mutations: [{remove: x-ringlimit-hold}]
          http_filters:
          - name: envoy.filters.http.ratelimit
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.ratelimit.v3.RateLimit
              domain: llm
              # timeout: 0.020s               the default
              enable_x_ratelimit_headers: DRAFT_VERSION_03
              enable_retry_after_header: true
              rate_limit_service:
                transport_api_version: V3
                grpc_service: {envoy_grpc: {cluster_name: ratelimit}}
          - name: envoy.filters.http.router
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
          route_config:
            virtual_hosts:
            - name: all
              domains: ["*"]
              routes:
              - match: {prefix: /}
                route: {cluster: backend, timeout: 60s}   # less than the limits' `longest`
                typed_per_filter_config:
                  envoy.filters.http.ratelimit:
                    "@type": type.googleapis.com/envoy.extensions.filters.http.ratelimit.v3.RateLimitPerRoute
                    rate_limits:
                    # At the start: a slot, and the estimate.
                    - actions: [{request_headers: {header_name: x-user, descriptor_key: parallel}}]
                    - actions: [{request_headers: {header_name: x-user, descriptor_key: tokens}}]

                    # At the end: the hold, and what the request has cost.
                    - apply_on_stream_done: true
                      hits_addend: {format: "%RESP(x-tokens)%"}
                      actions: &hold
                      - metadata: {descriptor_key: x-ringlimit-hold, metadata_key: {key: envoy.filters.http.ratelimit, path: [{key: x-ringlimit-hold}]}}

                    # Envoy leaves that out if no response has the header, as when the client hangs up. Then this
                    # one ends the hold, which costs what it has held. Without an `estimate` it is all you need.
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
    connect_timeout: 0.25s
    typed_extension_protocol_options:
      envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
        "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
        explicit_http_config: {http2_protocol_options: {}}   # gRPC needs HTTP/2
    common_lb_config: {update_merge_window: 0s}   # else a change of health may wait for a second
    outlier_detection:   # a replica that was killed gets no more calls, from the first that fails until it is healthy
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
