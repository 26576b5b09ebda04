// Package httpfront limits the requests to a Go HTTP server. It is for programs that start a node themselves, or that need
// more control than package limiter offers. [Middleware] fits net/http, and [Exchange] is for adapters to other frameworks.
package httpfront

import (
	"log/slog"
	"net/http"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/limit"
)

// ErrSkip can be returned by [Config].Request to let a request pass without checking or counting it.
var ErrSkip = gate.ErrSkip

// Config configures [Middleware] and [NewLimiter]. Only Checker is required.
type Config struct {
	// Checker decides the requests. It is a node, the Go client, or the limiter of package ringlimittest.
	Checker front.Checker
	// Identity identifies the client of a request. If it is nil, the default IdentityConfig is used.
	Identity *Identity

	// Request, if not nil, identifies the client of a request and sets the cost. When it is called, q
	// has the IP address and the route, and the tier if a trusted proxy sent one. Request may set Key,
	// Tier, Cost or Estimate, Attributes and Limit. An unknown tier is treated as the default tier. An
	// attribute that Request sets takes precedence over IdentityConfig.Attributes.
	//
	// If Request leaves Key empty, the client is identified by IdentityConfig.Key if that is set, and
	// otherwise by its IP address. A key that Request sets is treated as chosen by the client. It is
	// hashed if it is long, and the per-IP backstop applies unless Request clears q.Claimed. Set q.Secret if
	// the key is a secret, such as a password. A key that begins with "ip:" gets that prefix a second time,
	// unless it names the request's own address, so that it cannot use up the quota of another address.
	//
	// If Request changes q.IP, the new address counts as verified. If it only confirms the address, it can
	// clear q.UnverifiedIP.
	//
	// If Request sets q.Limit, all requests with neither a key nor an IP address share the key "ip:unknown".
	//
	// q.Preflight is set for a CORS preflight, which does not use the client's quota; see
	// [limit.Request]. Clear it to count the preflight like any other request.
	//
	// If Request returns an error, nothing is counted, and the request is refused. A *[front.Problem] is sent as it is,
	// so return front.NewProblem(401, …) for an unauthenticated caller. A *[limit.InputError] gets status 400, and
	// other errors get 500.
	Request func(r *http.Request, q *limit.Request) error
	// Query, if not nil, returns the query string that the client sent, for IdentityConfig.Attributes.
	// Set it if your server rewrites the request's URL.
	Query func(r *http.Request) string
	// FailOpen allows requests that the Checker could not decide, for example because a client cannot
	// reach any node or its token is rejected. The failure is logged to Logger. By default such
	// requests get status 503. FailOpen does not apply when a node is reachable but the counter's
	// owner is not; the rule's on_failure setting covers that case. Nor does it apply to overload
	// (see [front.IsOverloaded]), which always gets status 503.
	FailOpen bool
	// Unchecked, if not nil, is called for each valid request that the Checker could not decide, with the
	// Checker's error and whether FailOpen allows the request. Use it to update a metric. It must be safe
	// for concurrent use.
	Unchecked func(err error, allowed bool)
	// Edge declares that this program is the gateway. No header can then set a request's route, tier or
	// host, even if Identity names one and the request comes from a trusted proxy.
	Edge bool
	// MaxRetryWait, if positive, adds the header X-Should-Retry: false to a denial whose wait is longer,
	// or for which waiting does not help. The OpenAI and Anthropic SDKs then fail at once instead of
	// sleeping. It is also the longest wait after which a gRPC client is told to retry, by default a minute.
	MaxRetryWait time.Duration
	// Headers, if not nil, lists the rate limit headers that Middleware sends, such as X-RateLimit-Remaining.
	// By default it sends all of them. A denial always has Retry-After.
	Headers []string

	// Denied, if not nil, writes Middleware's response to a request that a limit denies. The rate
	// limit headers and Retry-After are already set. The status is [front.Status] unless Denied writes
	// another status. Denied is not called for gRPC calls.
	Denied func(w http.ResponseWriter, r *http.Request, v *limit.Verdict)
	// RefundIf, if not nil, is called with the status of the handler's response. If it returns true,
	// Middleware refunds the request's charge, and the request's hold costs 0 unless the handler
	// reported a cost. See [ServerError]. There is no refund if the client has already disconnected or
	// its body cannot be read, because a client could otherwise make every request fail on purpose.
	//
	// While the handler runs, limits hold the request's cost instead of charging it. If only such requests fill
	// a limit, others are told to retry in a second, and start no block. docs/reference/refunds.md lists the exceptions.
	//
	// RefundIf is not called if the middleware does not see how the request ends: if the handler panics or
	// hijacks the connection, or if a gRPC or streaming Connect call has status 200 without the trailer
	// Grpc-Status: 0. If the handler writes nothing, the status is 200, provided that only net/http, chi and
	// gorilla/mux surround the middleware. Any other middleware may still write an error, so RefundIf is not called.
	RefundIf func(status int) bool
	// CostHeader is the name of a response header or trailer in which the handler, or the backend
	// behind it, reports the request's cost; see [Middleware]. If a request holds quota, a request
	// header with this name is removed, so that a backend cannot echo a value from the client.
	CostHeader string

	// Logger receives errors that clients do not see. If it is nil, nothing is logged.
	Logger *slog.Logger
	// Now returns the current time. If it is nil, time.Now is used.
	Now func() time.Time
	// Rand returns numbers in [0, 1) for the jitter of Retry-After. If it is nil, math/rand is used.
	Rand func() float64
}

func (c *Config) forGate() gate.Config {
	return gate.Config{
		Checker:      c.Checker,
		Identity:     (*gate.Identity)(c.Identity),
		Request:      c.Request,
		Query:        c.Query,
		FailOpen:     c.FailOpen,
		Unchecked:    c.Unchecked,
		Edge:         c.Edge,
		MaxRetryWait: c.MaxRetryWait,
		Headers:      c.Headers,
		Logger:       c.Logger,
		Now:          c.Now,
		Rand:         c.Rand,
	}
}
