package limiter

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/files/watch"
	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/observe/metrics"
	"github.com/ringlimit/ringlimit/internal/remote"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/server/nodeconfig"
	"github.com/ringlimit/ringlimit/internal/server/rulefile"
	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/limit"
)

// outageMemory is the default memory for the counters of on_failure. It is used only while no server answers.
const outageMemory = 16 << 20

// A separateCluster is the connection to the servers that RINGLIMIT_SERVERS names.
type separateCluster struct {
	checker  *remote.Checker
	settings *settings.Settings
	metrics  *meter.Registry

	stopWatching context.CancelFunc
	watching     sync.WaitGroup
}

// connect reads the files that the settings name. It does not wait for the network.
func connect(s *settings.Settings, o *options) (*separateCluster, error) {
	clientConfig, err := clientConfigOf(s, o.logger)
	if err != nil {
		return nil, err
	}
	cfg := remote.Config{
		Client:    clientConfig,
		Metrics:   metrics.NewRemote(),
		Log:       o.logger,
		OnFailure: o.limit.OnFailure,
		Memory:    outageMemory,
		Capacity:  s.FallbackCapacity,
	}
	if s.IsGiven("memory") {
		cfg.Memory = int64(s.Memory)
	}
	c := &separateCluster{settings: s, metrics: meter.NewRegistry(cfg.Metrics.All()...), stopWatching: func() {}}
	if s.Rules != "" {
		cfg.Rules, err = c.watchRules(o.logger)
		if err != nil {
			return nil, err
		}
	}
	c.checker, err = remote.New(cfg)
	if err != nil {
		c.stopWatching()
		return nil, fmt.Errorf("%s: %w", settings.ServersVariable, err)
	}
	return c, nil
}

func clientConfigOf(s *settings.Settings, log *slog.Logger) (cfg client.Config, err error) {
	cfg = client.Config{Addresses: s.Servers.Addresses, Logger: log}
	if s.IsGiven("deadline") {
		cfg.Timeout = s.Deadline
	}
	credentials, err := openCredentials(&s.Servers, log)
	if err != nil {
		return cfg, err
	}
	cfg.Credentials = credentials.current
	return cfg, nil
}

// watchRules reads the rule file, and returns a function that returns its latest rules.
func (c *separateCluster) watchRules(log *slog.Logger) (func() *rules.Set, error) {
	s := c.settings
	file, first, err := nodeconfig.OpenRules(s, rulefile.Source{Name: s.Rules}, log)
	if err != nil {
		return nil, err
	}
	log.Info("the rule file applies only while no server answers; the servers need the same file", "file", s.Rules)
	latest := &latestRules{ignorePathCase: s.IgnorePathCase}
	latest.use(first)
	var ctx context.Context
	ctx, c.stopWatching = context.WithCancel(context.Background())
	c.watching.Go(func() { watch.Run(ctx, log.With("setting", "rules"), func() { file.Poll(latest) }) })
	return latest.set.Load, nil
}

// latestRules keeps the rules that were last read from the rule file.
type latestRules struct {
	set            atomic.Pointer[rules.Set]
	ignorePathCase bool
}

// Apply implements [rulefile.Applier]. The previous rules stay while the file is broken.
func (l *latestRules) Apply(set *rules.Set, _ string) error {
	if set != nil {
		l.use(set)
	}
	return nil
}

func (l *latestRules) use(set *rules.Set) {
	if l.ignorePathCase {
		set = set.IgnoringPathCase()
	}
	l.set.Store(set)
}

func (c *separateCluster) close() {
	c.stopWatching()
	c.watching.Wait()
	c.checker.Close()
}

// refusal returns an error if the servers refuse this instance's token, or the declared limit, which may be nil.
func (c *separateCluster) refusal(ctx context.Context, declared *limit.CallerLimit) error {
	err := c.checker.Refusal(ctx, declared)
	switch {
	case err == nil, remote.IsOutdated(err):
		return err
	case remote.RefusesLimits(err):
		return fmt.Errorf("the servers refuse the limits in this program's code; check their setting caller_limits: %w", err)
	}
	variable := settings.ServersTokenVariable
	if c.settings.Servers.TokenFile != "" {
		variable = settings.ServersTokenFileVariable
	}
	return fmt.Errorf("the servers refuse this instance; check %s: %w", variable, err)
}

// admin serves the metrics to the same callers as an embedded node does, and says where everything else is.
func (c *separateCluster) admin(serveMetrics http.Handler) http.Handler {
	host, _, _ := net.SplitHostPort(c.settings.Servers.Addresses[0])
	elsewhere := "this instance uses a separate cluster; the dashboard and the admin API are on the admin port of each server, by default http://" +
		net.JoinHostPort(cmp.Or(host, "localhost"), "7704") + "/"
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		caller, _, _ := net.SplitHostPort(r.RemoteAddr)
		maySeeMetrics := c.settings.AdminTokenFile != "" || caller == "127.0.0.1" || caller == "::1"
		if r.URL.Path == "/metrics" && maySeeMetrics {
			serveMetrics.ServeHTTP(w, r)
			return
		}
		front.NewProblem(http.StatusNotImplemented, "", elsewhere).Write(w)
	})
}
