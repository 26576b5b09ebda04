package limiter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/files/watch"
	"github.com/ringlimit/ringlimit/internal/logging/logqueue"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/server/nodeconfig"
	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/internal/server/statedir"
	"github.com/ringlimit/ringlimit/membership"
)

// Open returns a Limiter that is configured by environment variables, or by [Setting]. The options are the defaults
// for all its limits. The context bounds only the start; call [Limiter.Close] when the program ends.
//
// Without any variables, Open starts a node inside the program, which counts alone and opens no port. It keeps
// usage, bans and raises in a directory of its own under ~/.local/state/ringlimit, except in tests. In an overlapping
// restart, the new process continues from the counters of the old process.
//
// Two variables make the instances of a service a cluster. That suits a service of a few instances, because
// each instance pays for a connection to every other:
//
//	RINGLIMIT_JOIN=app-peers   # a DNS name that resolves to all instances
//	RINGLIMIT_SECRET=...       # the same everywhere; or use RINGLIMIT_SECRET_FILE
//
// Open then waits up to 10 seconds for the node to join the other instances and take over its counters. If
// that takes longer, Open returns, and the node continues in the background.
//
// If another process has the default ports, as in an overlapping restart, a node of a cluster uses free ports. It only
// forwards checks until that process stops, and then takes over. Open returns an error if such a node finds no other node.
//
// For a larger fleet, or on a serverless platform, two others make the program use a separate cluster.
// Open then starts no node, and does not wait for the network:
//
//	RINGLIMIT_SERVERS=ringlimit   # a DNS name, or the addresses of the servers' gRPC ports
//	RINGLIMIT_NAMESPACE=shop      # the name of your service; see Namespace
//
// Open also reads the other RINGLIMIT_ variables of "ringlimit serve", and refuses the same mistakes; see
// docs/reference/configuration.md.
func Open(ctx context.Context, defaults ...Option) (*Limiter, error) {
	return open(ctx, os.Environ(), defaults)
}

// Setting passes a setting to [Open], for a program that has its own configuration. The name is that of the variable
// without RINGLIMIT_, in any letter case. Several values make a list. The variable, if it is set, replaces the setting.
//
//	rl, err := limiter.Open(ctx, limiter.Setting("join", cfg.Peers...), limiter.Setting("secret", cfg.Secret))
//
// An empty value leaves the default. Open returns an error for an unknown name.
func Setting(name string, values ...string) Option {
	given := settings.Given{Name: name, Value: strings.Join(values, ",")}
	return named("Setting", func(o *options) { o.settings = append(slices.Clip(o.settings), given) })
}

func open(ctx context.Context, environ []string, defaults []Option) (*Limiter, error) {
	o := defaultOptions("limiter.TrustedProxies or RINGLIMIT_TRUSTED_PROXIES").with(defaults)
	o.logger = logqueue.Wrap(o.log())
	defer logqueue.Flush(o.logger)

	if o.err != nil {
		return nil, o.err
	}
	s := settings.Default()
	s.Identity = o.identity
	warnings, err := s.LoadProgram(environ, o.settings)
	if err != nil {
		return nil, err
	}
	for _, warning := range warnings {
		o.logger.Warn(warning.Error())
	}
	if !s.CallerLimits {
		return nil, s.Errorf("caller-limits", "is false, but the limits in this program's code are callers' limits; remove the setting")
	}
	if err := o.applyNamespaceSetting(s); err != nil {
		return nil, err
	}
	o.identity = s.Identity
	o.maxRetryWait = s.MaxRetryWait
	if s.UsesServers() {
		servers, err := connect(s, &o)
		if err != nil {
			return nil, s.NameGiven(err)
		}
		l := newLimiter(servers.checker, o)
		l.servers = servers
		return l, nil
	}
	env := settings.LookupIn(environ)
	s.UseDefaultDataDir(env, []string{statedir.ThisProgram(env).Name(), cmp.Or(o.namespace, noNamespace)})
	embedded, err := startInstance(ctx, s, o.logger)
	if err != nil {
		return nil, s.NameGiven(err)
	}
	l := newLimiter(embedded.node, o)
	l.embedded = embedded
	l.waiting.MostOpen = 0 // an open request needs no connection
	return l, nil
}

// An embeddedNode is a node together with the files that its settings name.
type embeddedNode struct {
	node     *node.Node
	instance node.Instance
	inputs   *nodeconfig.Inputs
	identity *httpfront.Identity
	editor   *admin.Editor

	stopWatching context.CancelFunc
	watching     sync.WaitGroup
	owner        atomic.Pointer[embeddedNode] // usually nil; see inheritDataDir
}

// startInstance starts the node that answers the program's checks.
func startInstance(ctx context.Context, s *settings.Settings, log *slog.Logger) (*embeddedNode, error) {
	mayUseFreePorts := !s.IsGiven("peer") && !s.IsGiven("gossip")
	return startNode(ctx, s, mayUseFreePorts, log)
}

func startNode(ctx context.Context, s *settings.Settings, mayUseFreePorts bool, log *slog.Logger) (*embeddedNode, error) {
	inputs, err := nodeconfig.Read(s, nodeconfig.Options{}, log)
	if err != nil {
		return nil, err
	}
	identity, err := httpfront.NewIdentity(s.Identity)
	if err != nil {
		return nil, err
	}
	e := &embeddedNode{inputs: inputs, identity: identity}

	cfg := inputs.Config()
	cfg.Identity = identity
	cfg.Registry = meter.NewRegistry(inputs.Metrics()...)
	cfg.LimitsInCode = true
	if !s.IsGiven("memory") {
		cfg.Memory = 0 // the default of an embedded node, and not the server's
	}
	cfg.NoPorts = !s.AsksForCluster()
	e.instance.MayUseFreePorts = mayUseFreePorts
	cfg.Instance = &e.instance
	e.node, err = node.Start(ctx, cfg)
	if err != nil {
		return nil, s.LocateNodeError(err)
	}
	e.editor = admin.NewEditor(func() (*node.Node, error) { return e.node, nil }, inputs.Log, inputs.Log)
	ctx, e.stopWatching = context.WithCancel(context.WithoutCancel(ctx))
	e.watchFiles(ctx)
	if e.instance.LacksDataDir() {
		e.watching.Go(func() { e.inheritDataDir(ctx, log) })
	}
	return e, nil
}

// watchFiles applies changes to the rule file, the secrets, the tokens and the certificates.
func (e *embeddedNode) watchFiles(ctx context.Context) {
	in := e.inputs
	e.watching.Go(func() { in.Credentials.Watch(ctx) })
	e.watching.Go(func() { in.Credentials.WatchSecrets(ctx, in.Secrets, e.node.UseSecrets) })
	if in.RuleFile != nil {
		log := in.Log.With("setting", "rules")
		e.watching.Go(func() { watch.Run(ctx, log, func() { in.RuleFile.Poll(e.editor) }) })
	}
}

// close also logs its error, because most programs defer Close and never see the error.
func (e *embeddedNode) close() error {
	err := stopWithin(e.closeTimeout(), e.leave)
	if errors.Is(err, context.DeadlineExceeded) {
		err = e.inputs.Settings.Locate("drain-timeout", err)
	}
	if err != nil {
		e.inputs.Log.Error("the node did not stop cleanly, so some usage may be lost", "error", err)
		logqueue.Flush(e.inputs.Log)
	}
	return err
}

func (e *embeddedNode) leave(ctx context.Context) error {
	e.stopWatching()
	e.watching.Wait()
	err := e.node.Leave(ctx)
	owner := e.owner.Load()
	if owner == nil {
		return err
	}
	return errors.Join(err, owner.leave(ctx)) // it leaves last, because the forwarder needs an owner for its last settles
}

// lastInstanceTimeout is the default timeout for closing the last instance, which may have to wait until DNS lists its
// successors. It is a little less than the 30 seconds that Kubernetes and ECS allow a container for stopping.
const lastInstanceTimeout = 25 * time.Second

// closeTimeout returns how long Close may take.
func (e *embeddedNode) closeTimeout() time.Duration {
	s := e.inputs.Settings
	isOtherOwner := func(m membership.Member) bool { return m.Owns() && string(m.ID) != e.node.Name() }
	if s.IsGiven("drain-timeout") || s.DataDir != "" || slices.ContainsFunc(e.node.Members(), isOtherOwner) {
		return s.DrainTimeout
	}
	return lastInstanceTimeout
}

// finalWriteTime is how long a node whose handoff has failed may take to write its counters to disk.
const finalWriteTime = 3 * time.Second

// stopWithin calls stop, and waits for it no longer than the timeout. The context of stop ends a fifth of that time
// earlier, which leaves time for the final write. A short timeout is extended rather than cut that write short.
func stopWithin(timeout time.Duration, stop func(context.Context) error) error {
	handoffTime := timeout - timeout/5
	timeout = max(timeout, handoffTime+finalWriteTime)
	stopped := make(chan error, 1)
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), handoffTime)
		defer cancel()
		stopped <- stop(ctx)
	}()
	select {
	case err := <-stopped:
		return err
	case <-time.After(timeout):
		return fmt.Errorf("the node has not stopped after %v: %w", timeout, context.DeadlineExceeded)
	}
}
