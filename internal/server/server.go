// Package server gives a node its ports and files: it serves the HTTP, gRPC, SPOE and admin APIs, applies changed rule
// files and credentials, and stops without losing counters. [New] reads the files, and [Server.Run] does the rest.
//
// A server changes nothing that belongs to the whole process. Signals, the memory limit, notifications to systemd and
// the environment are left to the caller.
package server

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/files/watch"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/front/grpcfront"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/overload/admission"
	"github.com/ringlimit/ringlimit/internal/server/nodeconfig"
	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/internal/server/tracing"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/timing"
)

// Options are what a server needs besides its settings. Only Log is required.
type Options struct {
	nodeconfig.Options

	Log *slog.Logger
	// AuditLog gets the changes of rules. Default: Log.
	AuditLog *slog.Logger
	// Identity identifies the clients of the HTTP and gRPC APIs. Default: as the settings say.
	Identity *httpfront.Identity
	// Mode replaces the protocols that the server speaks on its ports. Default: ringlimit's own APIs.
	Mode Mode
	// Listen opens the ports for clients and operators. The addresses in the settings still decide which callers need
	// a token. Default: [net.Listen].
	Listen func(network, address string) (net.Listener, error)
	// Lookup and Probe are passed to the node; see [ringlimit.Config].
	Lookup func(ctx context.Context, host string) ([]string, error)
	Probe  func(ctx context.Context, host string) (bool, error)
	// RulePollInterval is how often the rule file is read. Default: once a second.
	RulePollInterval time.Duration
	// Reload makes the server apply the changes in the rule file each time that it receives a value, such as SIGHUP.
	Reload <-chan os.Signal
	// OnUp is called when the node has started. If the node does not serve yet, OnUp is called again when it does.
	OnUp func(*Server)
}

// Server is a node with its ports and files.
type Server struct {
	// Tracer exports the server's spans. It may be set before Run is called.
	Tracer *tracing.Tracer

	settings *settings.Settings
	opts     Options
	inputs   *nodeconfig.Inputs
	identity *httpfront.Identity
	log      *slog.Logger
	node     *NodeProxy
	editor   *admin.Editor
	registry *prometheus.Registry // the metrics of the process and of Envoy's service
	metrics  *meter.Registry      // ringlimit's own metrics
	mistakes *mistakeWatch

	// requestsTimeout is how long a stop waits for open requests.
	requestsTimeout time.Duration

	// started is closed by markStarted, when the node has started or the server stops.
	started     chan struct{}
	markStarted func()

	// The remaining fields are set by open.
	listeners *Listeners
	grpc      *grpcfront.Server
	services  []service
}

// New reads the files that the settings name, and returns a server that is ready to run. The settings must have been
// validated. New opens no port, so it also serves to check a configuration.
func New(s *settings.Settings, opts Options) (*Server, error) {
	inputs, err := nodeconfig.Read(s, opts.Options, opts.Log)
	if err != nil {
		return nil, err
	}
	identity := opts.Identity
	if identity == nil {
		identity, err = httpfront.NewIdentity(s.Identity)
		if err != nil {
			return nil, err
		}
	}
	if opts.Mode == nil {
		opts.Mode = nativeMode{}
	}
	if opts.Listen == nil {
		opts.Listen = net.Listen
	}
	srv := &Server{
		settings:        s,
		opts:            opts,
		inputs:          inputs,
		identity:        identity,
		log:             inputs.Log,
		node:            &NodeProxy{initial: initialRules(inputs.Rules, (*gate.Identity)(identity)), queue: admission.New()},
		registry:        newRegistry(),
		metrics:         meter.NewRegistry(inputs.Metrics()...),
		requestsTimeout: requestsTimeout,
		started:         make(chan struct{}),
	}
	srv.mistakes = &mistakeWatch{node: srv.node, log: srv.log}
	srv.metrics.Register(queueMetrics(srv.node.queue)...)
	srv.markStarted = sync.OnceFunc(func() { close(srv.started) })
	audit := cmp.Or(opts.AuditLog, opts.Log).With("node", inputs.Name)
	srv.editor = admin.NewEditor(srv.node.get, srv.log, audit)
	return srv, nil
}

// Name returns the name of the node.
func (s *Server) Name() string { return s.inputs.Name }

// Log returns the server's logger, which adds the name of the node to each line.
func (s *Server) Log() *slog.Logger { return s.log }

// Node returns the node, or nil if it has not started yet.
func (s *Server) Node() *node.Node { return s.node.current.Load() }

// Ready returns the reason why the server is not ready for requests, or nil. It ignores [NodeProxy.Withdrawn].
func (s *Server) Ready() error {
	if err := s.node.ready(); err != nil {
		return err
	}
	return s.opts.Mode.Ready()
}

// Run opens the ports, joins the cluster, and serves until ctx ends or a port fails. It then hands the counters over
// and leaves the cluster; if some counters are lost, the error is a [*CountersLeftError]. Run returns when everything
// that it started has ended. It may be called only once.
func (s *Server) Run(ctx context.Context) error {
	if err := s.open(); err != nil {
		return err
	}
	defer s.opts.Mode.Close()
	return s.serve(ctx)
}

// open opens the listeners and creates the services on them.
func (s *Server) open() (err error) {
	s.listeners, err = openListeners(s.settings, s.opts.Listen)
	if err != nil {
		return err
	}
	if s.listeners.SPOE != nil {
		s.services = append(s.services, s.newSPOE())
	}
	err = s.opts.Mode.Setup(&Parts{Inputs: s.inputs, Listeners: s.listeners, Node: s.node, Editor: s.editor, Registry: s.registry, Metrics: s.metrics, server: s})
	if err != nil {
		s.listeners.close()
	}
	return err
}

func (s *Server) serve(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, service := range s.services {
		group.Go(service.serve)
	}
	group.Go(func() error {
		s.inputs.Credentials.Watch(ctx)
		return nil
	})
	group.Go(func() error { return s.runNode(ctx) })
	return group.Wait()
}

// runNode starts the node, runs it until ctx ends, and then stops it and the services.
func (s *Server) runNode(ctx context.Context) error {
	node, err := node.Start(ctx, s.config())
	if err != nil {
		s.stopServices(context.WithoutCancel(ctx))
		if ctx.Err() != nil {
			return nil //nolint:nilerr // a stop while joining is not a failure
		}
		return s.settings.LocateNodeError(err)
	}
	s.inputs.Credentials.Gate.OnReject(func() { node.CallerMistake(status.WrongCredentials) })
	s.node.current.Store(node)
	var background sync.WaitGroup
	background.Go(func() { s.watchRules(ctx) })
	background.Go(func() { s.inputs.Credentials.WatchSecrets(ctx, s.inputs.Secrets, node.UseSecrets) })
	background.Go(func() { s.opts.Mode.Run(ctx) })
	s.watchNode(ctx, node, s.reportUp)
	background.Wait()

	delay := s.settings.ShutdownDelay
	if errors.Is(context.Cause(ctx), ErrInterrupted) {
		delay = 0
	}
	return s.shutDown(context.WithoutCancel(ctx), node, delay)
}

func (s *Server) config() node.Config {
	cfg := s.inputs.Config()
	cfg.HTTP = announcedAddress(s.listeners.HTTP.Addr(), s.settings.Advertise)
	cfg.Lookup = s.opts.Lookup
	cfg.Probe = s.opts.Probe
	cfg.Identity = s.identity
	cfg.Registry = s.metrics
	cfg.Tracer = s.Tracer.ForNode()
	return cfg
}

func (s *Server) reportUp() {
	s.markStarted()
	if s.opts.OnUp != nil {
		s.opts.OnUp(s)
	}
}

// healthInterval is how often grpc.health.v1 is updated from what /readyz returns. The node
// does not notify about changes.
const healthInterval = 100 * time.Millisecond

// watchNode updates the health until ctx ends. It calls up at once, and again if the node begins
// to serve later.
func (s *Server) watchNode(ctx context.Context, node interface{ Serving() error }, up func()) {
	s.updateHealth()
	serving := node.Serving() == nil
	up()
	for {
		interval := healthInterval
		if serving {
			interval *= 2 // an idle node wakes up at these times anyway
		}
		select {
		case <-timing.NextMultiple(interval):
			s.updateHealth()
			if !serving && node.Serving() == nil {
				serving = true
				up()
			}
		case <-ctx.Done():
			return
		}
	}
}

func (s *Server) updateHealth() {
	withdrawn := s.node.Withdrawn()
	s.grpc.SetReady(s.Ready() == nil && withdrawn == nil)
	s.node.dismissal.update(withdrawn, s.grpc)
}

// watchRules applies the rule file when it changes and on every reload, until ctx ends.
func (s *Server) watchRules(ctx context.Context) {
	file := s.inputs.RuleFile
	log := s.log.With("setting", "rules")
	interval := cmp.Or(s.opts.RulePollInterval, watch.Interval)
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.opts.Reload:
			if file == nil {
				s.log.Warn("ignoring SIGHUP because this node has no rule file (--rules)")
				continue
			}
			watch.Await(ctx, log, func() { file.Reload(s.editor) })
		case <-timing.NextMultiple(interval):
			if file != nil {
				watch.Await(ctx, log, func() { file.Poll(s.editor) })
			}
		}
	}
}
