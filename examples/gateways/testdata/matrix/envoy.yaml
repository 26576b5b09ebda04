# Envoy's rate limit filter, for TestMatrix. The query parameter "by" chooses the descriptor.
static_resources:
  listeners:
  - address: { socket_address: { address: 0.0.0.0, port_value: 80 } }
    filter_chains:
    - filters:
      - name: envoy.filters.network.http_connection_manager
        typed_config:
          "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
          stat_prefix: matrix
          use_remote_address: true
          xff_num_trusted_hops: 1
          http_filters:
          - name: envoy.filters.http.ratelimit
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.ratelimit.v3.RateLimit
              domain: edge
              timeout: 60s
              failure_mode_deny: true
              rate_limit_service: { transport_api_version: V3, grpc_service: { envoy_grpc: { cluster_name: ratelimit } } }
          - name: envoy.filters.http.router
            typed_config: { "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router }
          route_config:
            virtual_hosts:
            - name: all
              domains: ["*"]
              routes:
              - match: { prefix: /, query_parameters: [{ name: by, string_match: { exact: name } }] }
                route: { cluster: app, rate_limits: [actions: [request_headers: { header_name: x-api-key, descriptor_key: user }]] }
              - match: { prefix: /, query_parameters: [{ name: by, string_match: { exact: "64" } }] }
                route: { cluster: app, rate_limits: [actions: [masked_remote_address: { v6_prefix_mask_len: 64 }]] }
              - match: { prefix: /, query_parameters: [{ name: by, string_match: { exact: "56" } }] }
                route: { cluster: app, rate_limits: [actions: [masked_remote_address: { v6_prefix_mask_len: 56 }]] }
              - match: { prefix: / }
                route: { cluster: app, rate_limits: [actions: [remote_address: {}]] }
  clusters:
  - name: app
    load_assignment:
      cluster_name: app
      endpoints: [lb_endpoints: [endpoint: { address: { socket_address: { address: 127.0.0.1, port_value: 8080 } } }]]
  - name: ratelimit
    typed_extension_protocol_options:
      envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
        "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
        explicit_http_config: { http2_protocol_options: {} }
    load_assignment:
      cluster_name: ratelimit
      endpoints: [lb_endpoints: [endpoint: { address: { socket_address: { address: 127.0.0.1, port_value: 7700 } } }]]
