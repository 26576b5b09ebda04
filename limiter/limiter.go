package limiter

import (
	"cmp"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// A Limiter counts for the limits that a program declares with [Limiter.Policy]. It is safe for concurrent use.
type Limiter struct {
	backend  *backend.Abilities
	defaults options
	declared declaredLimits
	warnings warner
	waiting  *wait.Loop
	wasReady atomic.Bool // see Readiness

	buildRulesMiddleware sync.Once
	rulesMiddleware      func(next http.Handler) http.Handler

	adminServers adminServers

	// Open sets one of these.
	embedded *embeddedNode
	servers  *separateCluster
}

// New returns a Limiter that counts through a node, the Go client, or the limiter of package
// ringlimittest. The options are the defaults for all its limits.
//
// New reads no variables. With the Go client, each limit needs a [Namespace]. If the Go client reaches no node, a
// middleware answers with status 503; see [OnFailure]. For a separate cluster, prefer [Open] with
// RINGLIMIT_SERVERS, which keeps deciding requests during an outage.
//
// A checker that wraps another checker must pass each request on unchanged. Let it embed the node or client, so that
// it keeps their other methods. Otherwise it must forward RefundCharged, bans apply only to requests with a key, processes do
// not take turns in waiting, and there are no pauses and no groups of several policies.
func New(checker front.Checker, defaults ...Option) *Limiter {
	o := defaultOptions("limiter.TrustedProxies").with(defaults)
	if o.has("Setting") {
		o.log().Warn("limiter.Setting has no effect in New, which starts nothing; use Open")
	}
	return newLimiter(checker, o)
}

func newLimiter(checker front.Checker, defaults options) *Limiter {
	abilities := backend.Probe(checker)
	return &Limiter{backend: abilities, defaults: defaults, waiting: newLoop(abilities)}
}

// Limit is the short form of a [Policy] that is used only as a middleware. It panics if the limit is invalid.
//
//	r.Use(rl.Limit("ip", 100, time.Minute))
func (l *Limiter) Limit(name string, n int64, per time.Duration, opts ...Option) func(next http.Handler) http.Handler {
	return l.Policy(name, n, per, opts...).Handler
}

// RulesHandler is like [Policy.Handler] for the rules of the cluster, such as those in the file that RINGLIMIT_RULES
// names. It identifies clients as the server does, by default by X-API-Key or else by IP address.
//
//	r.Use(rl.RulesHandler)
func (l *Limiter) RulesHandler(next http.Handler) http.Handler {
	// Some routers call their middlewares again for each request.
	l.buildRulesMiddleware.Do(func() { l.rulesMiddleware = httpfront.Middleware(l.Rules()) })
	return l.rulesMiddleware(next)
}

// Rules returns the configuration of the middleware behind [Limiter.RulesHandler]. It is for the adapters to other
// frameworks, and for settings that have no [Option].
//
//	router.Use(ginlimit.Middleware(rl.Rules()))
func (l *Limiter) Rules() httpfront.Config {
	identity, err := httpfront.NewIdentity(l.defaults.identity)
	err = cmp.Or(l.defaults.err, err)
	if err != nil {
		panic("limiter: " + err.Error())
	}
	if (*gate.Identity)(identity).HasCredentialKeys() {
		l.expectCredentials()
	}
	return l.middlewareConfig(&l.defaults, identity)
}

// expectCredentials makes the program's own node hide the keys that operators name, as in a ban.
func (l *Limiter) expectCredentials() {
	if l.embedded != nil {
		l.embedded.node.ExpectCredentials()
	}
}

func (l *Limiter) middlewareConfig(o *options, identity *httpfront.Identity) httpfront.Config {
	return httpfront.Config{
		Checker:      l.backend.Checker,
		Identity:     identity,
		Logger:       o.log(),
		FailOpen:     o.limit.OnFailure == limit.FailAllow,
		Denied:       o.denied,
		Headers:      o.headers,
		RefundIf:     o.refundIf,
		MaxRetryWait: o.maxRetryWait,
	}
}

// Node returns the node that [Open] has started. It returns nil if the Limiter uses a separate cluster, or comes from [New].
func (l *Limiter) Node() *ringlimit.Node {
	if l.embedded == nil {
		return nil
	}
	return (*ringlimit.Node)(l.embedded.node.Handle())
}

// Close hands the counters over to the other instances, or writes them to the data directory, and stops the node.
// Shut your server down first, because later requests fail. Close takes at most RINGLIMIT_DRAIN_TIMEOUT, by
// default 15 seconds, and logs and returns an error if the node has not stopped by then. With a shorter timeout,
// it may take up to 3 seconds more to write the counters to disk. The last instance of a service may take 25
// seconds by default, if DNS has not listed it yet. If there is nobody to hand the counters to, Close logs a
// warning about their loss, and returns nil.
//
// With a separate cluster, Close waits up to a second for the servers to learn the costs of the last requests.
// If the Limiter comes from [New], Close leaves its checker open.
func (l *Limiter) Close() error {
	l.adminServers.close()
	if l.servers != nil {
		l.servers.close()
	}
	if l.embedded == nil {
		return nil
	}
	return l.embedded.close()
}
