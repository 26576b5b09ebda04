package caddylimit

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/server/nodeconfig"
	"github.com/ringlimit/ringlimit/limit"
)

// A pooledNode is the node of this process, from before it has started: Caddy starts its apps in any order, so that
// requests may come first. Caddy loads one configuration at a time, and so calls run, drop and Destruct in turn.
type pooledNode struct {
	settings  Settings
	hasSecret bool
	apps      []*App // started and not yet cleaned up; the last one is the current configuration

	started     chan struct{} // closed when the start has ended
	markStarted func()
	running     *node.Node // nil if it has failed
	metrics     *meter.Registry

	inputs       atomic.Pointer[nodeconfig.Inputs] // from the current configuration
	stopWatching func()                            // stops watching the credentials in inputs

	admin    *http.Server // nil: there is none
	adminAPI atomic.Pointer[http.Handler]
}

func newNode(s Settings, hasSecret bool) *pooledNode {
	started := make(chan struct{})
	return &pooledNode{settings: s, hasSecret: hasSecret, started: started, markStarted: sync.OnceFunc(func() { close(started) }), metrics: meter.NewRegistry()}
}

// run starts the node, or gives the running node the rules and credentials of another configuration.
func (n *pooledNode) run(in *nodeconfig.Inputs) error {
	if n.running == nil {
		return n.start(in)
	}
	if secrets := in.Secrets.Current(); len(secrets) > 0 {
		if err := n.running.UseSecrets(secrets...); err != nil {
			return err
		}
	}
	changes, err := n.running.ConfigureRules(in.Rules)
	if err != nil {
		return fmt.Errorf("rules: %w", err)
	}
	diff.LogChanges(in.Log, "a reload of Caddy", diff.ForLog(n.running.Rules().Keys(), changes))
	n.stopWatching()
	n.useCredentials(in)
	return nil
}

// drop forgets an app. If it is the latest, its reload has failed, as for a port that is in use, and Caddy goes
// on with the configuration before. So does the node.
func (n *pooledNode) drop(a *App) error {
	i := slices.Index(n.apps, a)
	if i < 0 {
		return nil
	}
	n.apps = slices.Delete(n.apps, i, i+1)
	if i == 0 || i < len(n.apps) {
		return nil
	}
	return n.run(n.apps[i-1].inputs)
}

// start is called once: if it fails, so does the configuration, and the node is dropped with it.
func (n *pooledNode) start(in *nodeconfig.Inputs) (err error) {
	defer n.markStarted()
	var l net.Listener
	if n.settings.Admin != "" { // first, so that the cluster gets no member that leaves at once
		l, err = net.Listen("tcp", n.settings.Admin)
		if err != nil {
			return in.Settings.LocateListenError("admin", err)
		}
	}
	n.inputs.Store(in)
	n.running, err = node.Start(context.Background(), n.config(in))
	if err != nil {
		if l != nil {
			l.Close()
		}
		return in.Settings.LocateNodeError(err)
	}
	n.useCredentials(in)
	if l != nil {
		n.admin = &http.Server{
			Handler:           http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { (*n.adminAPI.Load()).ServeHTTP(w, r) }),
			ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 15 * time.Second, IdleTimeout: 2 * time.Minute,
		}
		go n.admin.Serve(l) // until Destruct
	}
	return nil
}

// config returns the configuration to start with. Its certificates follow later reloads.
func (n *pooledNode) config(in *nodeconfig.Inputs) node.Config {
	cfg := in.Config()
	cfg.JoinTimeout = joinTimeout
	cfg.Memory = n.settings.Memory // if it is not set, the default of an embedded node applies, and not the server's
	cfg.Registry = n.metrics
	if cfg.PeerCertificates != nil {
		peers := *cfg.PeerCertificates
		peers.Current = func() (*tls.Certificate, *x509.CertPool) { return n.inputs.Load().Credentials.Peers.Current() }
		cfg.PeerCertificates = &peers
	}
	if cfg.Region != nil {
		region := *cfg.Region
		region.Certificates = func() (*tls.Certificate, *x509.CertPool) { return n.inputs.Load().Credentials.Region.Certificates() }
		cfg.Region = &region
	}
	return cfg
}

// useCredentials switches to the certificates and admin tokens of a configuration, and watches their files.
func (n *pooledNode) useCredentials(in *nodeconfig.Inputs) {
	n.inputs.Store(in)
	n.setAdminAPI(in)
	metrics := in.Credentials.Metrics()
	n.metrics.Register(metrics...)
	ctx, cancel := context.WithCancel(context.Background())
	var watching sync.WaitGroup
	watching.Go(func() { in.Credentials.Watch(ctx) })
	n.stopWatching = func() {
		cancel()
		watching.Wait()
		n.metrics.Unregister(metrics...)
	}
}

func (n *pooledNode) setAdminAPI(in *nodeconfig.Inputs) {
	identity, _ := httpfront.NewIdentity(httpfront.IdentityConfig{}) // the default is valid
	editor := admin.NewEditor(func() (*node.Node, error) { return n.running, nil }, in.Log, in.Log)
	cfg := admin.Config{Editor: editor, Identity: identity, Checker: n.running, Metrics: meter.Handler(n.metrics), IgnorePathCase: in.Settings.IgnorePathCase}
	if in.Settings.AdminTokenFile != "" { // without tokens, validation allows only a loopback address
		cfg.NamedTokens = in.Credentials.AdminTokens
		cfg.Private = true
	}
	api := admin.Handler(cfg)
	n.adminAPI.Store(&api)
}

// Destruct implements caddy.Destructor.
func (n *pooledNode) Destruct() error {
	if n.running == nil {
		n.markStarted() // another app has failed first, and requests may be waiting
		return nil
	}
	defer n.stopWatching()
	if n.admin != nil {
		defer n.admin.Close()
	}
	ctx, cancel := context.WithTimeout(context.Background(), n.inputs.Load().Settings.DrainTimeout)
	defer cancel()
	return n.running.Leave(ctx)
}

// get waits until the node has started.
func (n *pooledNode) get(ctx context.Context) (*node.Node, error) {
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
func (n *pooledNode) Check(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	running, err := n.get(ctx)
	if err != nil {
		return limit.Verdict{}, err
	}
	return running.Check(ctx, req)
}

// Refund implements front.Checker.
func (n *pooledNode) Refund(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	running, err := n.get(ctx)
	if err != nil {
		return limit.Verdict{}, err
	}
	return running.Refund(ctx, req)
}

// RefundCharged lets a handler refund exactly what its check has charged.
func (n *pooledNode) RefundCharged(ctx context.Context, req limit.Request, checked limit.Verdict) (limit.Verdict, error) {
	running, err := n.get(ctx)
	if err != nil {
		return limit.Verdict{}, err
	}
	return running.RefundCharged(ctx, req, checked)
}

// The middleware looks for these at run time, and would do less without them.
var _ interface {
	backend.ChargeRefunder
	backend.Local
} = (*pooledNode)(nil)

// local returns the node if it is running. It does not wait for the start.
func (n *pooledNode) local() backend.Local {
	select {
	case <-n.started:
		if n.running != nil {
			return n.running
		}
	default:
	}
	return backend.NoLocal{}
}

// CheckLists implements backend.Local.
func (n *pooledNode) CheckLists(req limit.Request) (v limit.Verdict, listed bool) {
	return n.local().CheckLists(req)
}

// CountedAttributes implements backend.Local.
func (n *pooledNode) CountedAttributes() map[string]string { return n.local().CountedAttributes() }

// Unidentified implements backend.Local.
func (n *pooledNode) Unidentified(reason string) { n.local().Unidentified(reason) }
