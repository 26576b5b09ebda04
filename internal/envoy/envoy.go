// Package envoy is Envoy mode: a server that replaces Envoy's rate limit service. It reads that service's variables and
// files, or asks its xDS server, and has its ports, paths and metrics. docs/envoy.md describes it for users.
package envoy

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/envoy/envoyfront"
	"github.com/ringlimit/ringlimit/internal/envoy/replicas"
	"github.com/ringlimit/ringlimit/internal/envoy/stats"
	"github.com/ringlimit/ringlimit/internal/envoy/xds"
	"github.com/ringlimit/ringlimit/internal/front/grpcfront"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/server"
	"github.com/ringlimit/ringlimit/internal/server/credentials"
	"github.com/ringlimit/ringlimit/internal/server/rulefile"
	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/internal/server/statedir"
	"github.com/ringlimit/ringlimit/internal/server/tracing"
	"github.com/ringlimit/ringlimit/internal/transport/tlsfile"
)

// Replica is the configuration of a server in Envoy mode.
type Replica struct {
	Settings *settings.Settings
	Tracing  tracing.Options
	Log      *slog.Logger

	audit *slog.Logger
	mode  *mode
}

// Configure reads the variables of Envoy's service and ringlimit's own. environ lists all variables, as os.Environ does.
// The replica logs to logOutput.
func Configure(env settings.Env, environ []string, logOutput io.Writer) (*Replica, error) {
	v := &variables{env: env}
	log, audit := v.loggers(logOutput)
	for _, unknown := range settings.UnknownVariables(environ) {
		log.Warn(unknown.Error())
	}
	m := v.mode()
	traces := v.traces()
	m.tracesCalls = traces.Enabled
	m.settings, m.folder = v.settings()
	loadErr := m.settings.Load(nil, env, "")
	hostname, hostErr := os.Hostname()
	err := errors.Join(append(v.problems, loadErr, hostErr)...)
	if err != nil {
		return nil, err
	}
	err = v.configureCluster(m, v.text("HOSTNAME", hostname), environ)
	if err != nil {
		return nil, err
	}
	m.settings.UseDefaultDataDir(env, statedir.Listener("ratelimit", m.settings.GRPC))
	v.warn(log, environ)
	if m.settings.Origins["rules"] != runtimeOrigin { // RINGLIMIT_RULES names exactly what to read
		m.folder.Siblings = false
		m.folder.Optional = false
	}
	rulefile.Source{Name: m.settings.Rules, Folder: m.folder}.SkipBadSiblings(log)
	return &Replica{Settings: m.settings, Tracing: traces, Log: log, audit: audit, mode: m}, nil
}

// NewServer is like [server.New]. It sets all options except Reload and OnUp, and may be called only once.
func (r *Replica) NewServer(opts server.Options) (srv *server.Server, err error) {
	m := r.mode
	opts.Mode = m
	opts.Log = r.Log
	opts.AuditLog = r.audit
	opts.RuleFolder = m.folder
	opts.RulePollInterval = 250 * time.Millisecond // Envoy's service applies changes at once
	opts.Probe = m.probeReplica
	if m.finder.Service != "" {
		opts.Lookup = lookupThrough(m.finder)
	}
	if usesKeyAsSecret(m.settings) {
		opts.Secrets, err = credentials.SecretsFromKey(m.settings.TLSKey)
		if err != nil {
			return nil, m.settings.Locate("tls-key", err)
		}
	}
	onUp := opts.OnUp
	opts.OnUp = func(srv *server.Server) {
		m.noteServing()
		if onUp != nil {
			onUp(srv)
		}
	}
	m.server, err = server.New(m.settings, opts)
	if err != nil {
		return nil, err
	}
	m.log = m.server.Log()
	if m.settings.Rules != "" && m.folder.Optional {
		m.log.Error("the configuration directory does not exist; until it does, every request is allowed unless other instances have limits", "directory", m.settings.Rules)
	}
	m.logClusterAdvice(r.audit.With("node", m.server.Name()))
	return m.server, nil
}

// mode implements server.Mode.
type mode struct {
	settings *settings.Settings
	folder   *rulefile.Folder
	server   *server.Server
	parts    *server.Parts // nil before Setup
	log      *slog.Logger

	envoy      envoyfront.Config
	grpcConfig grpcfront.Config
	socket     string // a Unix socket that replaces the gRPC port; may be empty
	clientName string // the name that a client's certificate must have; empty allows any
	debug      string // the address of the debug port

	finder          *replicas.Finder
	sole            *replicas.Sole // nil unless the replica is behind a service and has no secret
	waitsForCluster bool           // do not start a new cluster beside one that cannot be joined
	hasServed       bool           // the node has been a serving member

	prometheus               string // the address of the metrics port; empty if there is none
	metricsPath, mappingFile string
	statsd                   *stats.Statsd // nil if statsd is off
	stopStatsd               func()

	xds          *xds.Client    // nil if the limits are in files
	xdsFiles     *tlsfile.Names // nil for plain text
	xdsName      string         // the name in the xDS server's certificate; empty for its host name
	hasXDSLimits atomic.Bool    // the xDS server has sent valid limits

	tracesCalls bool // each call has a span, even if this replica decides it alone
	startEmpty  bool // be healthy before there are limits
	needsDomain bool // be healthy only while there is a domain
}

// Setup implements server.Mode.
func (m *mode) Setup(parts *server.Parts) error {
	m.parts = parts
	if err := m.prepareXDS(); err != nil {
		return err
	}
	if err := m.addServices(); err != nil {
		return err
	}
	m.startStatsd()
	return nil
}

// Run implements server.Mode.
func (m *mode) Run(ctx context.Context) {
	var running sync.WaitGroup
	if m.xds != nil {
		running.Go(func() { m.xds.Run(ctx) })
	}
	if m.sole != nil {
		running.Go(func() { m.sole.Run(ctx, m.log) })
	}
	running.Wait()
}

// Close implements server.Mode.
func (m *mode) Close() {
	if m.hasServed {
		m.warnIfOnlyCopy("all counters are lost in this shutdown")
	}
	m.stopStatsd()
}

func (m *mode) noteServing() {
	if !m.hasServed && m.parts.Node.Serving() == nil {
		m.hasServed = true
		m.warnIfOnlyCopy("all counters will be lost if this instance stops while it is alone")
	}
}

func (m *mode) startStatsd() {
	ctx, cancel := context.WithCancel(context.Background())
	var pushing sync.WaitGroup
	if m.statsd != nil {
		pushing.Go(func() { m.envoy.Stats.Push(ctx, *m.statsd, m.log) })
	}
	m.stopStatsd = func() {
		cancel()
		pushing.Wait()
	}
}

// currentRules returns the node's rules, or its initial rules until it has started.
func (m *mode) currentRules() *rules.Set {
	if n := m.server.Node(); n != nil {
		return n.Rules()
	}
	return m.parts.Inputs.Rules
}

var errNoLimits = front.NewProblem(http.StatusServiceUnavailable, "", "the xDS server has sent no limits yet")

// awaitsLimits reports whether the replica has yet to receive limits, from the xDS server or another replica.
func (m *mode) awaitsLimits() bool {
	return m.xds != nil && !m.hasXDSLimits.Load() && m.currentRules().Empty()
}

// Ready implements server.Mode.
func (m *mode) Ready() error {
	switch {
	case m.awaitsLimits() && !m.startEmpty:
		return errNoLimits
	case m.needsDomain && m.currentRules().Empty():
		return errors.New("there is no domain")
	case m.sole != nil:
		return m.sole.Ready()
	}
	return nil
}

// CheckDescriptors implements envoyfront.Checker. Before there are limits, Envoy's own failure mode decides.
func (m *mode) CheckDescriptors(ctx context.Context, req *descriptor.Request) (descriptor.Response, error) {
	if m.tracesCalls && m.server.Tracer != nil {
		var span trace.Span
		ctx, span = m.server.Tracer.Start(ctx, "ShouldRateLimit Execution", trace.WithAttributes(attribute.String("domain", fmt.Sprintf("%.128s", req.Domain))))
		defer span.End()
	}
	resp, err := m.parts.Node.CheckDescriptors(ctx, req)
	if resp.UnknownDomain && m.awaitsLimits() {
		return resp, errNoLimits
	}
	return resp, err
}

func (m *mode) prepareXDS() error {
	if m.xds == nil {
		return nil
	}
	if m.parts.Inputs.RuleFile != nil {
		return m.settings.Errorf("rules", "cannot be used when CONFIG_TYPE selects xDS, because the xDS limits would replace these rules")
	}
	m.xds.Merge = m.folder.Merge
	m.xds.Apply = m.applyXDS
	m.xds.Logger = m.log
	if m.xdsFiles == nil {
		return nil
	}
	files, err := m.parts.Inputs.Credentials.OpenCertificates("xds_cert", *m.xdsFiles)
	if err != nil {
		return fmt.Errorf("CONFIG_GRPC_XDS_SERVER_USE_TLS: %w", err)
	}
	m.xds.TLS = func() *tls.Config {
		own, authorities := files.Current()
		cfg := &tls.Config{RootCAs: authorities, ServerName: m.xdsName}
		if own != nil {
			cfg.Certificates = []tls.Certificate{*own}
		}
		return cfg
	}
	return nil
}

func (m *mode) applyXDS(version string, set *rules.Set, err error) error {
	by := "xDS version " + version
	if err == nil {
		err = m.parts.Editor.Apply(set, by)
	} else {
		_ = m.parts.Editor.Apply(nil, by) // as with an invalid file, the node reports it and lets the others choose the limits
	}
	m.envoy.Stats.Loaded(err)
	if err == nil {
		m.hasXDSLimits.Store(true)
	}
	for _, problem := range rulefile.Problems(err) {
		m.log.Error("the limits of the xDS server were not applied; the previous rules stay active", "by", by, "problem", problem)
	}
	return err
}
