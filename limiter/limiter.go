package limiter

import (
	"math"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// AtOnce can be passed in place of a duration, to limit how many requests run at the same time:
//
//	rl.Limit("exports", 3, limiter.AtOnce)
const AtOnce time.Duration = math.MinInt64

// A Limiter applies limits that the program defines in its code. Each limit has a name. Limits with
// the same name and algorithm share their counters, so a client keeps its usage when a release
// changes the limit's number. A Limiter is safe for concurrent use.
type Limiter struct {
	checker   front.Checker
	defaults  options
	durations durations
	ignored   ignoredOptions
	waiting   wait.Lines  // for a checker that has no Wait method
	wasReady  atomic.Bool // see Readiness

	// Open sets one of these.
	embedded *embeddedNode
	servers  *separateCluster
}

// New returns a Limiter that counts through a node, the Go client, or the limiter of package
// ringlimittest. The options are the defaults for all its limits.
func New(checker front.Checker, defaults ...Option) *Limiter {
	return &Limiter{checker: checker, defaults: defaultOptions("limiter.TrustedProxies").with(defaults)}
}

// Limit returns a middleware that allows each client n requests in the given time, and answers
// further requests with status 429. A client is an IP address, unless an option such as [By]
// identifies it. The middleware applies only this limit, and the lists blocked and exempt.
//
// If an inner limit with the same key denies a request, this limit refunds it; see [httpfront.Middleware].
//
// Limit panics if the limit or an option is invalid, as registering an invalid route does. It also
// panics if the program already has a limit with the same name and algorithm, but another duration.
func (l *Limiter) Limit(name string, n int64, per time.Duration, opts ...Option) func(next http.Handler) http.Handler {
	return httpfront.Middleware(l.Config(name, n, per, opts...))
}

// Config returns the configuration of the middleware that [Limiter.Limit] would return. It is for
// adapters to other frameworks, and for settings that have no [Option].
func (l *Limiter) Config(name string, n int64, per time.Duration, opts ...Option) httpfront.Config {
	o := l.defaults.with(opts)
	if per == AtOnce {
		l.ignored.warnForAtOnce(&o, name)
		o.cost = nil // a free request takes a slot too
	}
	o.watchPath(name)
	callerLimit := o.callerLimit(name, n, per)
	l.mustDeclare(callerLimit)
	addresses := o.addressSettings()
	perAddress := o.key == nil && o.keyWithIP == nil
	if perAddress {
		addresses.Key = []string{"ip"} // nested middlewares treat a limit per address differently from an anonymous client
	}
	cfg := l.middlewareConfig(&o, addresses)
	cfg.Request = func(r *http.Request, q *limit.Request) error {
		q.Limit = &callerLimit // even for a skipped request, whose handler may call Spent
		if o.skips(r) {
			return httpfront.ErrSkip
		}
		q.Claimed = false
		if perAddress {
			q.Preflight = false // a limit per IP address counts preflights
		}
		o.describe(r, q)
		if o.keyWithIP != nil && q.IP.IsValid() {
			q.Key = o.keyWithIP(r, q.IP)
		}
		return nil
	}
	return cfg
}

// Rules returns the configuration of a middleware that applies the rules of the cluster, such as
// those in the file that RINGLIMIT_RULES names. It identifies clients as the server does.
//
//	r.Use(httpfront.Middleware(rl.Rules()))
func (l *Limiter) Rules() httpfront.Config {
	return l.middlewareConfig(&l.defaults, l.defaults.identity)
}

func (l *Limiter) middlewareConfig(o *options, clients httpfront.IdentityConfig) httpfront.Config {
	identity, err := httpfront.NewIdentity(clients)
	if err != nil {
		panic("limiter: " + err.Error())
	}
	return httpfront.Config{
		Checker:      l.checker,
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
	return l.embedded.node
}

// Close hands the counters over to the other instances, or writes them to RINGLIMIT_DATA_DIR, and
// stops the node. Shut your server down first, because later requests fail. Close takes at most
// RINGLIMIT_DRAIN_TIMEOUT, by default 15 seconds, and returns an error if the node has not stopped by
// then. With a shorter timeout, it may take up to 3 seconds more to write the counters to disk. The last
// instance of a service may take 25 seconds by default, if DNS has not listed it yet.
//
// With a separate cluster, Close waits up to a second for the servers to learn the costs of the last requests.
// Close does nothing if the Limiter comes from [New].
func (l *Limiter) Close() error {
	if l.servers != nil {
		l.servers.close()
	}
	if l.embedded == nil {
		return nil
	}
	return l.embedded.close()
}
