package server

import (
	"cmp"
	"context"
	"net"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/envoy/envoyfront"
	"github.com/ringlimit/ringlimit/internal/envoy/stats"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/front/grpcfront"
	"github.com/ringlimit/ringlimit/internal/front/httpapi"
	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/server/nodeconfig"
	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/internal/transport/listen"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/ring"
)

// A Mode decides which protocols a server speaks on its HTTP, gRPC and admin ports. Package envoy has the only mode
// besides the default.
type Mode interface {
	// Setup adds the services, before the node starts. It must call AddGRPC exactly once.
	Setup(*Parts) error
	// Ready returns the reason why the server is not ready although its node is, or nil.
	Ready() error
	// Run is called when the node has started. It must return when ctx ends.
	Run(ctx context.Context)
	// Close is called after the last request has been answered, unless Setup has failed.
	Close()
}

// Parts are the parts of a server from which a [Mode] builds its services.
type Parts struct {
	Inputs    *nodeconfig.Inputs
	Listeners *Listeners
	Node      *NodeProxy
	Editor    *admin.Editor
	Registry  *prometheus.Registry // the metrics of the process, and those that the mode adds
	Metrics   *meter.Registry      // ringlimit's own metrics

	server *Server
}

// HTTPPort describes an HTTP service.
type HTTPPort struct {
	Listener net.Listener
	Handler  http.Handler
	// Profiles allows responses to take as long as a CPU profile does.
	Profiles bool
	// FastPath serves ordinary requests without net/http. Package fastpath lists what Handler must then do without.
	FastPath bool
	// AfterStart leaves callers in the listener's queue until the node has started.
	AfterStart bool

	inspect func(c net.Conn, first []byte, err error) // see fastpath.Server
}

// AddHTTP adds an HTTP service.
func (p *Parts) AddHTTP(port HTTPPort) {
	if port.FastPath { // only the HTTP API has one
		port.inspect = p.server.mistakes.inspect(speaksHTTP)
	} else {
		port.Handler = p.server.mistakes.watchOtherPort(port.Handler)
	}
	p.add(newHTTPService(port, p.server.log), port.AfterStart)
}

// GRPCPort describes the gRPC service. The server fills in the fields of API and Envoy that are the same in all modes.
type GRPCPort struct {
	API   grpcfront.Config
	Envoy envoyfront.Config
	// AfterStart leaves callers in the listener's queue until the node has started.
	AfterStart bool
}

// AddGRPC adds the gRPC service, with ringlimit's API and Envoy's, on the gRPC listener.
func (p *Parts) AddGRPC(port GRPCPort) (*grpcfront.Server, *envoyfront.Service) {
	s := p.server
	api := port.API
	api.Checker = s.node
	api.Ready = s.node.acceptsStreams
	api.Access = s.inputs.Credentials.Gate
	api.Network = s.identity.Network
	api.Logger = s.log
	api.Inspect = s.mistakes.inspect(speaksGRPC)
	api.Number = ring.Number(membership.NodeID(s.Name()))
	api.HealthNames = []string{envoyfront.HealthName}
	s.grpc = grpcfront.New(api)
	p.add(frontService{s.grpc, listen.LogErrors(s.listeners.GRPC, s.log)}, port.AfterStart)

	envoy := port.Envoy
	envoy.Deadline = s.settings.EnvoyDeadline
	envoy.MaxRetryWait = s.settings.MaxRetryWait
	envoy.Allow = s.grpc.Allow
	envoy.Admit = s.node.admitEnvoy
	envoy.Recall = s.node.recallEnvoy
	envoy.Logger = s.log
	service := envoyfront.New(envoy)
	service.Register(s.grpc)
	if file := s.inputs.RuleFile; file != nil {
		envoy.Stats.Loaded(nil)
		file.OnLoad = envoy.Stats.Loaded
	}
	return s.grpc, service
}

// AdminHandler returns the admin API.
func (p *Parts) AdminHandler() http.Handler { return p.server.adminHandler() }

func (p *Parts) add(next service, afterStart bool) {
	s := p.server
	if afterStart {
		next = delayedService{next, s.started, s.markStarted}
	}
	s.services = append(s.services, next)
}

// nativeMode serves ringlimit's own APIs.
type nativeMode struct{}

func (nativeMode) Setup(p *Parts) error {
	s := p.server
	store := p.Inputs.Credentials
	counted := stats.New(stats.DefaultNear)
	metrics, _ := counted.Collector(stats.DefaultMapping) // the default is valid
	p.Registry.MustRegister(metrics)
	p.AddGRPC(GRPCPort{API: grpcfront.Config{TLS: store.TLS("h2")}, Envoy: envoyfront.Config{Checker: p.Node, Stats: counted}})
	api := httpapi.New(httpapi.Config{
		Checker:  p.Node,
		Limits:   p.Node,
		Access:   store.Gate,
		Loopback: address.Loopback(s.settings.HTTP),
		Ready:    func() error { return cmp.Or(p.Node.ready(), p.Node.Withdrawn()) },
		Serving:  func() error { return cmp.Or(p.Node.Serving(), p.Node.partitioned()) },
		Joined:   p.Node.Serving,
		Warnings: p.Node.warnings,
		Number:   ring.Number(membership.NodeID(s.Name())),
		Identity: (*gate.Identity)(s.identity),
		Logger:   s.log,
		Unrouted: s.mistakes.unrouted,

		MissingRoute: s.mistakes.missingRoute,
		MaxRetryWait: s.settings.MaxRetryWait,
	})
	p.AddHTTP(HTTPPort{Listener: store.SecureHTTP(p.Listeners.HTTP), Handler: s.Tracer.Handler(p.Node.CloseWhenDraining(api)), FastPath: true})
	p.AddHTTP(HTTPPort{Listener: store.SecureHTTP(p.Listeners.Admin), Handler: p.Node.CloseWhenDraining(p.AdminHandler()), Profiles: true})
	return nil
}

func (nativeMode) Ready() error        { return nil }
func (nativeMode) Run(context.Context) {}
func (nativeMode) Close()              {}
