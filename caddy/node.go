package caddylimit

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/admin"
	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

// node is the node of this process, from before it has started: Caddy starts its apps in any order, so that
// requests may come first. Caddy loads one configuration at a time, and so calls run, drop and Destruct in turn.
type node struct {
	settings  Settings
	hasSecret bool
	apps      []*App // that were started, and are not cleaned up; the last one is in force

	started     chan struct{} // closed when the start has ended
	markStarted func()
	running     *ringlimit.Node // nil if it has failed
	metrics     *prometheus.Registry

	admin    *http.Server // nil: there is none
	adminAPI atomic.Pointer[http.Handler]
}

func newNode(s Settings, hasSecret bool) *node {
	started := make(chan struct{})
	return &node{settings: s, hasSecret: hasSecret, started: started, markStarted: sync.OnceFunc(func() { close(started) }), metrics: prometheus.NewRegistry()}
}

// run starts the node, or gives the one that runs the rules, secrets and token of another configuration.
func (n *node) run(cfg ringlimit.Config, adminToken string) error {
	if n.running == nil {
		return n.start(cfg, adminToken)
	}
	if len(cfg.Secrets) > 0 {
		if err := n.running.UseSecrets(cfg.Secrets...); err != nil {
			return err
		}
	}
	changes, err := n.running.ConfigureRules(cfg.Rules)
	if err != nil {
		return fmt.Errorf("rules: %w", err)
	}
	rules.LogChanges(cfg.Logger, "a reload of Caddy", n.running.Rules().ForLog(changes))
	n.setAdminAPI(cfg, adminToken)
	return nil
}

// drop forgets an app. If it is the latest, its reload has failed, as for a port that is in use, and Caddy goes
// on with the configuration before. So does the node.
func (n *node) drop(a *App) error {
	i := slices.Index(n.apps, a)
	if i < 0 {
		return nil
	}
	if n.apps = slices.Delete(n.apps, i, i+1); i == 0 || i < len(n.apps) {
		return nil
	}
	return n.run(n.apps[i-1].config, n.apps[i-1].adminToken)
}

// start is called once: if it fails, so does the configuration, and the node is dropped with it.
func (n *node) start(cfg ringlimit.Config, adminToken string) (err error) {
	defer n.markStarted()
	var l net.Listener
	if n.settings.Admin != "" { // first, so that the cluster gets no member that leaves at once
		if l, err = net.Listen("tcp", n.settings.Admin); err != nil {
			return fmt.Errorf("admin: %w", err)
		}
	}
	cfg.Registerer = n.metrics
	n.running, err = ringlimit.Start(context.Background(), cfg)
	switch {
	case l == nil:
	case err != nil:
		l.Close()
	default:
		n.setAdminAPI(cfg, adminToken)
		n.admin = &http.Server{
			Handler:           http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { (*n.adminAPI.Load()).ServeHTTP(w, r) }),
			ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 15 * time.Second, IdleTimeout: 2 * time.Minute,
		}
		go n.admin.Serve(l) // until Destruct
	}
	return err
}

func (n *node) setAdminAPI(cfg ringlimit.Config, token string) {
	api := admin.Handler(n.running, admin.Config{Token: []byte(token), Gatherer: n.metrics, IgnorePathCase: cfg.IgnorePathCase, Logger: cfg.Logger})
	n.adminAPI.Store(&api)
}

// drainTimeout is how long the node may take to hand its counters over, as that of "ringlimit serve".
const drainTimeout = 15 * time.Second

// Destruct implements caddy.Destructor.
func (n *node) Destruct() error {
	if n.running == nil {
		n.markStarted() // another app has failed first, and requests may be waiting
		return nil
	}
	if n.admin != nil {
		defer n.admin.Close()
	}
	ctx, cancel := context.WithTimeout(context.Background(), drainTimeout)
	defer cancel()
	return n.running.Leave(ctx)
}

// get waits until the node has started.
func (n *node) get(ctx context.Context) (*ringlimit.Node, error) {
	select {
	case <-n.started:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if n.running == nil {
		return nil, front.NewProblem(http.StatusServiceUnavailable, "", "the limiter could not be started")
	}
	return n.running, nil
}

// Check implements front.Checker.
func (n *node) Check(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	running, err := n.get(ctx)
	if err != nil {
		return limit.Verdict{}, err
	}
	return running.Check(ctx, req)
}

// Refund implements front.Checker.
func (n *node) Refund(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	running, err := n.get(ctx)
	if err != nil {
		return limit.Verdict{}, err
	}
	return running.Refund(ctx, req)
}

// Unidentified implements httpfront.Observer.
func (n *node) Unidentified(reason string) {
	select {
	case <-n.started:
		if n.running != nil {
			n.running.Unidentified(reason)
		}
	default:
	}
}
