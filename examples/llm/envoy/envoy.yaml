# Envoy 1.40 as a gateway for the OpenAI and Anthropic APIs. See ../README.md. Run it in this directory:
#
#   MODEL_API_KEY=… envoy -c envoy.yaml
#
# Ports:
# 10000  for customers
# 8000   your model server
# 8081   ringlimit, with the limits in config/limits.yaml

static_resources:
  listeners:
  - name: llm
    address: {socket_address: {address: 127.0.0.1, port_value: 10000}}
    per_connection_buffer_limit_bytes: 33554432   # the largest request, because usage.lua buffers it
    filter_chains:
    - filters:
      - name: envoy.filters.network.http_connection_manager
        typed_config:
          "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
          stat_prefix: llm
          stream_idle_timeout: 600s
          use_remote_address: true   # ignores the client's X-Forwarded-For; behind a proxy, set xff_num_trusted_hops
          skip_xff_append: true   # the model server does not need the customer's address
          http_filters:
          - name: limit_addresses   # runs first, so that bad API keys cannot flood your authentication
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.ratelimit.v3.RateLimit
              domain: llm
              timeout: 60s
              enable_retry_after_header: true
              stat_prefix: addresses
              rate_limits: [{actions: [{remote_address: {}}]}]
              rate_limit_service: &ringlimit
                transport_api_version: V3
                grpc_service:
                  envoy_grpc: {cluster_name: ratelimit}
                  initial_metadata: [{key: ringlimit-token, value: "TOKEN"}]   # if you set RINGLIMIT_TOKEN_FILE
          - name: envoy.filters.http.api_key_auth   # replace this with your own authentication
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.api_key_auth.v3.ApiKeyAuth
              key_sources: [{header: x-api-key}, {header: authorization}]
              forwarding: {header: x-customer, hide_credentials: true}
              credentials: [{key: alice, client: alice}, {key: bob, client: bob}]
          - name: envoy.filters.http.ratelimit
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.ratelimit.v3.RateLimit
              domain: llm
              timeout: 60s   # a flood can exceed a short timeout, which fails open; see connection_keepalive
              enable_retry_after_header: true
              enable_x_ratelimit_headers: DRAFT_VERSION_03   # only in this filter, so that they describe the customer's limit
              rate_limit_service: *ringlimit
          - name: envoy.filters.http.lua
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua
              default_source_code: {filename: usage.lua}
          - name: envoy.filters.http.router
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
          route_config:
            virtual_hosts:
            - name: all
              domains: ["*"]
              routes:   # only the APIs whose usage the filter can read
              - match: {path: /v1/messages}
                route: &model {cluster: model, timeout: 600s}
                request_headers_to_add: [{header: {key: x-api-key, value: "%ENVIRONMENT(MODEL_API_KEY)%"}}]
              - match: {safe_regex: {regex: /v1/(chat/completions|embeddings|responses)}}
                route: *model
                request_headers_to_add: [{header: {key: authorization, value: "Bearer %ENVIRONMENT(MODEL_API_KEY)%"}}]
              - match: {prefix: /}   # Envoy applies no limit to other paths, so they must not reach authentication
                direct_response: {status: 404}
                typed_per_filter_config:
                  envoy.filters.http.api_key_auth: {"@type": type.googleapis.com/envoy.config.route.v3.FilterConfig, disabled: true}
              typed_per_filter_config:
                envoy.filters.http.ratelimit:
                  "@type": type.googleapis.com/envoy.extensions.filters.http.ratelimit.v3.RateLimitPerRoute
                  rate_limits:
                  # When the request starts, hold a slot and the estimated tokens.
                  - actions: [{request_headers: {header_name: x-customer, descriptor_key: calls}}]
                  - actions: [{request_headers: {header_name: x-customer, descriptor_key: tokens}}]

                  # When the request ends, settle the hold with the cost that usage.lua found.
                  - apply_on_stream_done: true
                    hits_addend: {format: "%DYNAMIC_METADATA(llm:tokens)%"}
                    actions: &hold
                    - metadata: {descriptor_key: x-ringlimit-hold, metadata_key: {key: envoy.filters.http.ratelimit, path: [{key: x-ringlimit-hold}]}}

                  # If there is no cost, Envoy skips the entry above, and this entry charges the estimate.
                  - apply_on_stream_done: true
                    actions: *hold

  clusters:
  - name: model
    type: STATIC
    load_assignment:
      cluster_name: model
      endpoints:
      - lb_endpoints:
        - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 8000}}}

  - name: ratelimit   # for several nodes, copy the cluster from examples/envoy/holds.yaml
    type: STATIC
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
    load_assignment:
      cluster_name: ratelimit
      endpoints:
      - lb_endpoints:
        - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 8081}}}
