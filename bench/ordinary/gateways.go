package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"

	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// startNginx starts nginx as one process, which does the work of one worker.
func startNginx(ctx context.Context, s *side, w *workload) error {
	site := config{"gateways/nginx/ringlimit.conf", nginxSiteEdits}
	main := config{"gateways/nginx/nginx.conf", func(addresses) []edit { return nginxMainEdits(s.bed.Dir) }}
	return s.startGateway(ctx, w, s.startNodes, main, site)
}

// startEnvoy starts an Envoy that calls /v1/authorize.
func startEnvoy(ctx context.Context, s *side, w *workload) error {
	return s.startGateway(ctx, w, s.startNodes, config{"gateways/envoy/envoy.yaml", envoyEdits})
}

// startEnvoyRLS starts an Envoy that uses the nodes as its rate limit service.
func startEnvoyRLS(ctx context.Context, s *side, w *workload) error {
	return s.startGateway(ctx, w, s.startRateLimitService, config{"envoy/envoy.yaml", envoyRLSEdits})
}

// startGateway starts the nodes if the side has any, the application, and a gateway whose main file is the first config.
func (s *side) startGateway(ctx context.Context, w *workload, startNodes func(context.Context, *workload) error, configs ...config) error {
	if s.version != nil {
		if err := startNodes(ctx, w); err != nil {
			return err
		}
	}
	// The application sends empty responses from this process, so that they do not count as the gateway's work.
	app := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	s.cleanups = append(s.cleanups, app.Close)
	free, err := launch.FreeAddresses(1)
	if err != nil {
		return err
	}
	at := addresses{gateway: free[0], app: app.Listener.Addr().String(), nodes: s.nodes}
	for _, c := range configs {
		if err := c.write(&s.bed, at); err != nil {
			return err
		}
	}
	return s.runGateway(ctx, w, at.gateway, filepath.Base(configs[0].example))
}

// runGateway returns when requests pass through the gateway, and the nodes (if any) check them.
func (s *side) runGateway(ctx context.Context, w *workload, address, mainFile string) error {
	gateway, err := s.bed.StartGateway(s.needs, mainFile)
	if err != nil {
		return err
	}
	s.gateways = append(s.gateways, gateway.PID())
	s.hidesFallbacks = len(s.nodes) > 0
	s.addCallers(w, func() traffic.Checker {
		return httpChecker([]*traffic.Conn{s.newConn(address)}, gatewayRequest, traffic.Response.OutcomeByStatus)
	})
	return gateway.Await(ctx, func(ctx context.Context) error {
		if _, err := s.checkers[0]("probe"); err != nil {
			return err
		}
		checked, err := s.allowedInMetrics(ctx)
		if err == nil && s.hidesFallbacks && checked.since(nil) == 0 {
			return fmt.Errorf("%s does not call the nodes", s.needs.Name)
		}
		return err
	})
}

// gatewayRequest has the key in the headers that the example configurations read.
func gatewayRequest(key string) []byte {
	return fmt.Appendf(nil, "GET /user HTTP/1.1\r\nHost: 127.0.0.1\r\nX-API-Key: %[1]s\r\nX-User: %[1]s\r\n\r\n", key)
}
