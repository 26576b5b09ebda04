package rival

import (
	"context"
	"fmt"

	"github.com/ringlimit/ringlimit/bench/internal/testbed"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// envoyText has Envoy send each request to a backend that is itself. It takes the port for clients, that of
// the backend, a filter, and the endpoints of the rate limit service.
const envoyText = `
static_resources:
  listeners:
  - address: {socket_address: {address: 127.0.0.1, port_value: %[1]s}}
    filter_chains:
    - filters:
      - name: http
        typed_config:
          "@type": &http type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
          stat_prefix: front
          http_filters: [%[3]s &router {name: router, typed_config: {"@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router}}]
          route_config:
            virtual_hosts:
            - name: all
              domains: ["*"]
              routes: [{match: {prefix: /}, route: {cluster: backend, rate_limits: [{actions: [{request_headers: {header_name: ":path", descriptor_key: user}}]}]}}]
  - address: &backend {socket_address: {address: 127.0.0.1, port_value: %[2]s}}
    filter_chains:
    - filters:
      - name: http
        typed_config:
          "@type": *http
          stat_prefix: backend
          http_filters: [*router]
          route_config: {virtual_hosts: [{name: all, domains: ["*"], routes: [{match: {prefix: /}, direct_response: {status: 200}}]}]}
  clusters:
  - {name: backend, load_assignment: {cluster_name: backend, endpoints: [{lb_endpoints: [{endpoint: {address: *backend}}]}]}}
  - name: ratelimit
    typed_extension_protocol_options:
      envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
        "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
        explicit_http_config: {http2_protocol_options: {}}
    load_assignment: {cluster_name: ratelimit, endpoints: [{lb_endpoints: [%[4]s]}]}
`

// envoyFilter waits long, and lets nothing pass unasked: a late answer counts as late.
const envoyFilter = `{name: ratelimit, typed_config: {"@type": type.googleapis.com/envoy.extensions.filters.http.ratelimit.v3.RateLimit, ` +
	`domain: bench, timeout: 2s, failure_mode_deny: true, rate_limit_service: {grpc_service: {envoy_grpc: {cluster_name: ratelimit}}}}},`

// behindEnvoy sends requests through a real Envoy with one worker.
type behindEnvoy struct {
	service rateLimitService // nil: Envoy has no filter
	gatewayClient
}

func (b *behindEnvoy) Start(ctx context.Context, env *Env) error {
	if _, err := testbed.Envoy.Find(); err != nil {
		return err
	}
	var filter, endpoints string
	if b.service != nil {
		addresses, err := b.service(ctx, env)
		if err != nil {
			return err
		}
		filter = envoyFilter
		for _, a := range addresses {
			endpoints += "{endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: " + launch.Port(a) + "}}}},"
		}
	}
	at, err := launch.FreeAddresses(2)
	if err != nil {
		return err
	}
	if _, err := env.bed().WriteFile("envoy.yaml", fmt.Sprintf(envoyText, launch.Port(at[0]), launch.Port(at[1]), filter, endpoints)); err != nil {
		return err
	}
	return b.start(ctx, env, testbed.Envoy, "envoy.yaml", at[0])
}
