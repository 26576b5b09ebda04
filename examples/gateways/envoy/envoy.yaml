# Envoy checks each request with ringlimit, using ext_authz over HTTP. Edit the lines
# marked RINGLIMIT. If the nodes use TLS, uncomment the lines marked TLS.

static_resources:
  clusters:
    - name: ringlimit
      connect_timeout: 2s
      # TLS: transport_socket:
      # TLS:   name: envoy.transport_sockets.tls
      # TLS:   typed_config:
      # TLS:     "@type": type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.UpstreamTlsContext
      # TLS:     common_tls_context:
      # TLS:       tls_params: { tls_maximum_protocol_version: TLSv1_3 }
      # TLS:       validation_context:
      # TLS:         trusted_ca: { filename: /etc/envoy/ringlimit-ca.crt }
      # TLS:         match_typed_subject_alt_names: [{ san_type: DNS, matcher: { exact: ringlimit.internal } }]
      # A check that trips a circuit breaker fails open, so the thresholds are out of reach.
      # In a flood, checks wait for one of the 128 connections to each node instead.
      circuit_breakers:
        thresholds:
          - { max_connections: 1000000000, max_pending_requests: 1000000000, max_requests: 1000000000, max_retries: 1000000000 }
        per_host_thresholds:
          - max_connections: 128
      load_assignment:
        cluster_name: ringlimit
        endpoints:
          - lb_endpoints: # RINGLIMIT: the nodes' HTTP addresses
              - endpoint: { address: { socket_address: { address: 127.0.0.1, port_value: 7700 } } }
              - endpoint: { address: { socket_address: { address: 127.0.0.1, port_value: 7710 } } }
              - endpoint: { address: { socket_address: { address: 127.0.0.1, port_value: 7720 } } }
      common_lb_config:
        healthy_panic_threshold: { value: 0 } # never call unhealthy nodes, even if most nodes are down
        update_merge_window: 0s # apply health changes immediately, not up to a second later
      health_checks: # skips nodes that are down, joining or leaving
        - http_health_check: { path: /readyz }
          interval: 0.5s
          no_traffic_interval: 0.5s
          timeout: 1s
          unhealthy_threshold: 2 # timeouts in a row; a single 503 is enough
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
                use_remote_address: true # appends the client's real IP address to X-Forwarded-For
                upgrade_configs: [upgrade_type: websocket]
                route_config:
                  typed_per_filter_config:
                    # A flood can stall Envoy until checks time out although the nodes are up. This script
                    # runs before and after each check. If more than 100 of one second's checks are waiting
                    # or denied, the worker does not fail open for the next 10 seconds. The same applies if Envoy
                    # is short of file descriptors. A check that ends long after its timeout never fails open.
                    flood_guard:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.lua.v3.LuaPerRoute
                      source_code:
                        inline_string: |
                          local second, held, busy_until = 0, 0, 0
                          local overdue = 4 -- RINGLIMIT: 2 seconds more than max_interval

                          local function can_open(count)
                            if count == 0 then return true end
                            local file = io.open("/dev/null")
                            if not file then return false end
                            local enough = can_open(count - 1)
                            file:close()
                            return enough
                          end

                          function envoy_on_request(request)
                            local now = os.time()
                            local metadata = request:streamInfo():dynamicMetadata()
                            local check = metadata:get("flood_guard")
                            if not check then
                              metadata:set("flood_guard", "started", now)
                              if now ~= second then second, held = now, 0 end
                              held = held + 1
                              if held > 100 then busy_until = now + 10 end
                              return
                            end
                            if check.started == second then held = held - 1 end
                            if not request:headers():get("x-envoy-auth-failure-mode-allowed") then return end
                            if not can_open(16) then busy_until = now + 10 end
                            if check.started < busy_until or now - check.started >= overdue then
                              request:respond({ [":status"] = "503" }, "")
                            end
                          end
                  virtual_hosts:
                    - name: app
                      domains: ["*"]
                      # Avoid duplicates if the application sets these headers.
                      response_headers_to_remove: [ratelimit, ratelimit-policy, x-ratelimit-limit, x-ratelimit-remaining, x-ratelimit-reset]
                      routes:
                        - match: { prefix: / }
                          route: { cluster: app }
                local_reply_config:
                  mappers:
                    # If the token, the port or the path is wrong, answer 503. Only ringlimit's answers have
                    # this metadata, so a 401 or 403 from your own authentication stays as it is.
                    - filter:
                        and_filter:
                          filters:
                            - status_code_filter: { comparison: { op: GE, value: { default_value: 401, runtime_key: unused } } }
                            - status_code_filter: { comparison: { op: LE, value: { default_value: 405, runtime_key: unused } } }
                            - metadata_filter:
                                matcher: { filter: envoy.filters.http.ext_authz, path: [key: content-type], value: { present_match: true } }
                                match_if_key_not_found: false
                      status_code: 503
                      body: { inline_string: "" }
                    # gRPC clients treat a 429 as UNAVAILABLE and retry immediately, so send a gRPC status.
                    - filter:
                        and_filter:
                          filters:
                            - status_code_filter: { comparison: { op: EQ, value: { default_value: 429, runtime_key: unused } } }
                            - header_filter: { header: { name: content-type, string_match: { prefix: application/grpc } } }
                            - metadata_filter: # leaves a 429 from another filter as it is
                                matcher: { filter: envoy.filters.http.ext_authz, path: [key: content-type], value: { present_match: true } }
                                match_if_key_not_found: false
                      headers_to_add:
                        - header: { key: grpc-status, value: "8" } # RESOURCE_EXHAUSTED
                          append_action: OVERWRITE_IF_EXISTS_OR_ADD
                http_filters:
                  # Neither ringlimit nor the application may get a client's own copy of these headers.
                  # PHP and WSGI servers may take an underscore for a hyphen.
                  - name: remove_forged_headers
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.header_mutation.v3.HeaderMutation
                      mutations:
                        request_mutations:
                          - remove_on_match:
                              key_matcher: # RINGLIMIT: the header of identity.tier
                                safe_regex: { regex: "x[-_](tier|account|auth[-_]user|forwarded[-_]host|(forwarded|original)[-_](method|uri))" }
                          - remove_on_match: # Envoy limits the size of one expression
                              key_matcher:
                                safe_regex: { regex: "x[-_]org[-_]id|x_api[-_]key|x-api_key" }
                  # A request with a body is not a CORS preflight. ringlimit cannot see the body, so it must not get this header.
                  - name: check_preflight
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua
                      default_source_code:
                        inline_string: |
                          function envoy_on_request(request)
                            local name = "access-control-request-method"
                            if request:headers():get(":method") ~= "OPTIONS" or not request:headers():get(name) then
                              return
                            end
                            local length = request:headers():get("content-length") or "0"
                            if length:find("[1-9]") then
                              request:headers():remove(name) -- reading the body would subject it to the buffer limit
                              return
                            end
                            local body = request:body()
                            if body and body:length() > 0 then request:headers():remove(name) end
                          end
                  # Put authentication here, as a filter of its own. It may set those headers.
                  # ringlimit never sees a request that fails authentication, so limit each IP address before it.
                  # A buffer filter belongs here too. After the check, it can stall large uploads.
                  - name: flood_guard
                    typed_config: { "@type": type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua }
                  - name: envoy.filters.http.ext_authz
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.ext_authz.v3.ExtAuthz
                      failure_mode_allow_header_add: true # tells flood_guard that the check failed
                      failure_mode_allow: true # RINGLIMIT: open or closed, when no node answers; here true or false
                      status_on_error: { code: ServiceUnavailable } # the status when failing closed; the default is 403
                      http_service:
                        server_uri:
                          uri: http://ringlimit
                          cluster: ringlimit
                          timeout: 60s # includes the wait for a connection; max_interval detects a hung node
                        # Retry only if the connection failed, because a check that was sent may
                        # have been counted.
                        retry_policy:
                          retry_on: connect-failure
                          num_retries: 8
                          retry_back_off: # the default wait is one second; max_interval also limits each attempt
                            base_interval: 0.001s
                            max_interval: 2s # RINGLIMIT: longer than your leaky_bucket rules let a request wait
                        # deny_status turns every denial into a 429, because Envoy fails open after a 503.
                        path_override: /v1/authorize?deny_status=429&unidentified_status=400
                        authorization_request:
                          headers_to_add:
                            - { key: ringlimit-token, value: "TOKEN" } # RINGLIMIT: the token, if the nodes have a token_file
                            - { key: x-forwarded-method, value: "%REQ(:METHOD)%" }
                            - { key: x-forwarded-uri, value: "%REQ(:PATH)%" }
                            - { key: x-forwarded-host, value: "%REQ(:AUTHORITY)%" }
                        authorization_response:
                          dynamic_metadata_from_headers: { patterns: [exact: content-type] } # for local_reply_config
                          allowed_client_headers_on_success:
                            patterns:
                              - exact: ratelimit
                              - exact: ratelimit-policy
                              - prefix: x-ratelimit-
                      # Forward only these headers, so that clients cannot forge others that
                      # ringlimit trusts.
                      allowed_headers:
                        patterns:
                          - exact: x-api-key # RINGLIMIT: the header of identity.key
                          # - exact: cf-connecting-ip # RINGLIMIT: the header of identity.client_ip_header
                          - exact: x-forwarded-for
                          # remove_forged_headers has removed the client's own copies of these four.
                          - exact: x-tier
                          - exact: x-account
                          - exact: x-auth-user
                          - exact: x-org-id # RINGLIMIT: the headers of identity.attributes
                          # These headers identify a CORS preflight request, which needs no API key.
                          - exact: origin
                          - exact: access-control-request-method
                  - name: flood_guard
                    typed_config: { "@type": type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua }
                  - name: envoy.filters.http.router
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
