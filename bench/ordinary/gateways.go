package main

import (
	"context"
	"fmt"
	"net"
	"net/http"

	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// startNginx starts nginx as one process, which does the work of one worker.
func startNginx(ctx context.Context, s *side, w *workload) error {
	at, err := s.prepareGateway(ctx, w, s.startNodes)
	if err != nil {
		return err
	}
	if err := s.writeConfig("ringlimit.conf", "gateways/nginx/ringlimit.conf", nginxSiteEdits(at)); err != nil {
		return err
	}
	if err := s.writeConfig("nginx.conf", "gateways/nginx/nginx.conf", nginxMainEdits(s.dir)); err != nil {
		return err
	}
	return s.runGateway(ctx, w, at.gateway, "nginx.conf")
}

// startEnvoy starts an Envoy that calls /v1/authorize.
func startEnvoy(ctx context.Context, s *side, w *workload) error {
	at, err := s.prepareGateway(ctx, w, s.startNodes)
	if err != nil {
		return err
	}
	if err := s.writeConfig("envoy.yaml", "gateways/envoy/envoy.yaml", envoyEdits(at)); err != nil {
		return err
	}
	return s.runGateway(ctx, w, at.gateway, "envoy.yaml")
}

// startEnvoyRLS starts an Envoy that uses the nodes as its rate limit service.
func startEnvoyRLS(ctx context.Context, s *side, w *workload) error {
	at, err := s.prepareGateway(ctx, w, s.startRateLimitService)
	if err != nil {
		return err
	}
	if err := s.writeConfig("envoy.yaml", "envoy/envoy.yaml", envoyRLSEdits(at)); err != nil {
		return err
	}
	return s.runGateway(ctx, w, at.gateway, "envoy.yaml")
}

// prepareGateway starts the application, and the nodes if the side has any.
func (s *side) prepareGateway(ctx context.Context, w *workload, startNodes func(context.Context, *workload) error) (at addresses, err error) {
	if s.version != nil {
		if err := startNodes(ctx, w); err != nil {
			return at, err
		}
	}
	app, err := s.startApplication()
	if err != nil {
		return at, err
	}
	free, err := launch.FreeAddresses(1)
	if err != nil {
		return at, err
	}
	return addresses{gateway: free[0], app: app, nodes: s.nodes}, nil
}

// startApplication serves empty responses from this process, so that they do not count as the gateway's work.
func (s *side) startApplication() (address string, err error) {
	l, err := net.Listen("tcp", launch.AnyPort)
	if err != nil {
		return "", err
	}
	server := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = server.Serve(l) // returns after Close
	}()
	s.cleanups = append(s.cleanups, func() {
		_ = server.Close()
		<-done
	})
	return l.Addr().String(), nil
}

// runGateway returns when requests pass through the gateway, and the nodes (if any) check them.
func (s *side) runGateway(ctx context.Context, w *workload, address, config string) error {
	gateway, err := s.bed().StartGateway(s.needs, config)
	if err != nil {
		return err
	}
	s.gateways = append(s.gateways, gateway.PID())
	s.hidesFallbacks = len(s.nodes) > 0
	s.addCallers(w, func() traffic.Checker { return gatewayChecker(s.newConn(address)) })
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

// gatewayChecker sends the key in the headers that the example configurations read.
func gatewayChecker(c *traffic.Conn) traffic.Checker {
	const format = "GET /user HTTP/1.1\r\nHost: 127.0.0.1\r\nX-API-Key: %[1]s\r\nX-User: %[1]s\r\n\r\n"
	return func(key string) (traffic.Outcome, error) {
		r, err := c.RoundTrip(fmt.Appendf(nil, format, key))
		if err != nil {
			return 0, err
		}
		return readAuthorization(r)
	}
}
