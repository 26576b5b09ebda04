package limiter

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// Transport returns a RoundTripper that sends at most n requests in the given time to each host,
// evenly spaced, and counted across all instances. If base is nil, [http.DefaultTransport] is used.
//
//	client := &http.Client{Transport: rl.Transport(nil, "payments", 50, time.Second)}
//
// Requests wait for their turns in order. If a turn would come after the request's deadline, the request
// fails at once and is not sent. The turn of a canceled request goes to a later request of this process.
// [By] replaces the host as the key, and [Skip] and [Cost] apply too.
// Transport panics if the limit is invalid. It warns of an option for incoming requests, such as [Denied].
func (l *Limiter) Transport(base http.RoundTripper, name string, n int64, per time.Duration, opts ...Option) http.RoundTripper {
	if per == AtOnce {
		panic(fmt.Sprintf("limiter: the limit %q is invalid: %s", name, onlyMiddlewareHolds))
	}
	// The defaults of the Limiter describe incoming requests, except for those about failures and the log.
	defaults := options{logger: l.defaults.logger}
	defaults.limit.Algorithm = limit.LeakyBucket
	defaults.limit.OnFailure = l.defaults.limit.OnFailure
	defaults.limit.Durability = l.defaults.limit.Durability
	t := &transport{base: base, limiter: l, options: defaults.with(opts)}
	l.ignored.warn(&t.options, name, "on outgoing requests",
		"ByIP", "Estimate", "RefundIf", "Denied", "Headers", "TrustedProxies", "ClientIPHeader", "ProxyCount")
	t.options.watchPath(name) // a reverse proxy's requests have path parameters
	t.limit = t.options.callerLimit(name, n, per)
	l.mustDeclare(t.limit)
	return t
}

type transport struct {
	base    http.RoundTripper // nil means http.DefaultTransport, which tests may replace at any time
	limiter *Limiter
	options options
	limit   limit.CallerLimit
}

func (t *transport) next() http.RoundTripper {
	if t.base == nil {
		return http.DefaultTransport
	}
	return t.base
}

func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if t.options.skips(r) {
		return t.next().RoundTrip(r)
	}
	req := limit.Request{Limit: &t.limit}
	t.options.describe(r, &req)
	req.Key = cmp.Or(req.Key, strings.ToLower(r.URL.Host))
	warnIfCounted(r.Context(), &t.options, &req)
	if err := t.limiter.awaitTurn(r.Context(), req); err != nil {
		if r.Body != nil {
			_ = r.Body.Close() // a RoundTripper must always close the body
		}
		return nil, err
	}
	return t.next().RoundTrip(r)
}

// CloseIdleConnections is called by [http.Client.CloseIdleConnections].
func (t *transport) CloseIdleConnections() {
	if base, ok := t.next().(interface{ CloseIdleConnections() }); ok {
		base.CloseIdleConnections()
	}
}
