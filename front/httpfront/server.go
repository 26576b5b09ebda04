// Package httpfront serves checks over HTTP. It provides the JSON API, the endpoint /v1/authorize for
// proxies that ask before they forward a request, and a [Middleware] for Go servers.
package httpfront

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/base/logqueue"
	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/limit"
)

// Limits provides the active rules as JSON.
type Limits interface {
	LimitsJSON() []byte
	TierJSON(tier string) ([]byte, bool) // returns false if the tier does not exist
}

// Explainer decides a request like a front.Checker, and also returns a JSON list of the rules that
// were considered and whether each applies. If it cannot explain the request, it charges nothing.
type Explainer interface {
	CheckExplained(ctx context.Context, req limit.Request) (v limit.Verdict, explanation []byte, err error)
}

// Clock is an optional interface for a [Config].Checker that has its own clock, such as the limiter of
// package ringlimittest. Response headers and request delays then use that clock.
type Clock interface {
	Now() time.Time
	Sleep(ctx context.Context, d time.Duration) error // returns the error of ctx if ctx ends
}

// Config configures [New], [Middleware] and [NewLimiter]. All three require Checker, and New also
// requires Limits and Explainer. The other fields are optional.
type Config struct {
	Checker   front.Checker
	Limits    Limits
	Explainer Explainer
	// Access controls who may call the API. If it is nil, everyone may. It does not apply to /livez,
	// /readyz or Middleware.
	Access *access.Gate
	// Ready backs /readyz. It returns an error if the node must not receive requests. If it is nil,
	// the node is always ready.
	Ready func() error
	// Serving backs /readyz?serving. It returns an error if a ready node is not yet a serving member.
	// If it is nil, the node is always serving.
	Serving func() error
	// Joined backs /readyz?serving=joined. It is like Serving, but ignores network faults once the node has
	// joined its cluster. If it is nil, Serving is used.
	Joined func() error
	// Warnings returns the problems that /readyz lists although the node is serving. It may be nil.
	Warnings func() []string
	// Number is the node's own number, as in [limit.Verdict].Owner. If it is not 0, the response to a batch
	// contains it, so that a caller can tell which of its addresses leads to an owner.
	Number uint32
	// Identity identifies the client of a request. If it is nil, the default IdentityConfig is used.
	Identity *Identity
	// Now returns the current time. If it is nil, time.Now is used.
	Now func() time.Time
	// Rand returns numbers in [0, 1) for the jitter of Retry-After. If it is nil, math/rand is used.
	Rand func() float64
	// Logger receives errors that clients do not see. If it is nil, nothing is logged.
	Logger *slog.Logger
	// Unrouted, if not nil, is called for each request that gets status 404 or 405 because no endpoint
	// accepts its path and method. Use it to notice misconfigured gateways.
	Unrouted func(r *http.Request)
	// MissingRoute, if not nil, is called when a gateway calls /v1/authorize without the route of its client's
	// request. Rules for that route cannot apply then.
	MissingRoute func(r *http.Request)

	// Loopback declares that the handler of [New] listens on a loopback address. Unless the server
	// requires tokens or uses TLS, it then shows rules only to requests whose Host is localhost or an
	// IP address, so that web pages cannot read them through DNS rebinding. /v1/authorize accepts any
	// Host.
	Loopback bool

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
	// If Request sets q.Limit, all requests with neither a key nor an IP address share the key "ip:unknown".
	//
	// q.Preflight is set for a CORS preflight, which does not use the client's quota; see
	// [limit.Request]. Clear it to count the preflight like any other request.
	//
	// If Request returns an error, nothing is counted, and [front.ProblemOf] determines the response.
	// For example, return front.NewProblem(401, …) for an unauthenticated caller.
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
	// Edge declares that clients connect directly to this program. Unless a request comes from a
	// trusted proxy, its remote address is then always the client's. No header can set its route or
	// tier, even if Identity names one.
	//
	// If Edge is false and there are no trusted proxies, a request with a header such as Via may come
	// from a proxy, so the per-IP backstop does not apply to it.
	Edge bool
	// MaxRetryWait, if positive, adds the header X-Should-Retry: false to a denial whose wait is longer,
	// or for which waiting does not help. The OpenAI and Anthropic SDKs then fail at once instead of
	// sleeping. See [front.ShouldRetry].
	MaxRetryWait time.Duration
	// Headers, if not nil, lists the rate limit headers that Middleware sends, such as X-RateLimit-Remaining.
	// By default it sends all that [front.SetHeaders] sets. A denial always has Retry-After.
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
}

func (c Config) withDefaults() Config {
	if c.Ready == nil {
		c.Ready = func() error { return nil }
	}
	if c.Serving == nil {
		c.Serving = func() error { return nil }
	}
	if c.Joined == nil {
		c.Joined = c.Serving
	}
	if c.Warnings == nil {
		c.Warnings = func() []string { return nil }
	}
	if c.Unrouted == nil {
		c.Unrouted = func(*http.Request) {}
	}
	if c.Identity == nil {
		c.Identity, _ = NewIdentity(IdentityConfig{})
	}
	if c.Now == nil {
		c.Now = c.clock().Now
	}
	c.CostHeader = http.CanonicalHeaderKey(c.CostHeader)
	if c.Rand == nil {
		c.Rand = rand.Float64
	}
	c.Logger = logqueue.WrapUnflushed(c.Logger)
	return c
}

func (c *Config) clock() Clock {
	if clock, ok := c.Checker.(Clock); ok {
		return clock
	}
	return realClock{}
}

type realClock struct{}

func (realClock) Now() time.Time { return time.Now() }

func (realClock) Sleep(ctx context.Context, d time.Duration) error { return wait.Sleep(ctx, d) }

// problem returns the response to an error. It logs errors whose text the client does not see.
func (c *Config) problem(err error) *front.Problem {
	p := front.ProblemOf(err)
	if p.Status == http.StatusInternalServerError {
		c.Logger.Error("check failed", "error", err)
	}
	return p
}

type server struct {
	gate
	keeper    front.Keeper // the Checker; nil: it is none
	endpoints map[string]endpoint
	pool      sync.Pool // of *buffers
	// contentType is the header of every response; a slice for each would be an allocation. Its
	// capacity is its length, so that appending to the header copies it.
	contentType []string
}

type endpoint struct {
	methods []string     // nil: any
	needed  access.Right // 0: none
	serve   http.HandlerFunc
}

// New returns the handler of the HTTP API. Every error response has a problem+json body. The endpoints
// for holds return status 501 unless the Checker is a [front.Keeper].
func New(cfg Config) http.Handler {
	s := &server{gate: gate{Config: cfg.withDefaults()}, contentType: []string{"application/json"}}
	s.Identity.warnIfAllAreTrusted(s.Logger)
	s.keeper, _ = cfg.Checker.(front.Keeper)
	s.pool.New = func() any { return s.newBuffers() }
	post, get := []string{http.MethodPost}, []string{http.MethodGet, http.MethodHead}
	probe := []string{http.MethodGet, http.MethodHead, http.MethodOptions} // HAProxy probes with OPTIONS by default
	s.endpoints = map[string]endpoint{
		"/v1/check":   {post, access.Check, s.check},
		"/v1/refund":  {post, access.Refund, s.refund},
		"/v1/reset":   {post, access.Refund, s.reset},
		"/v1/checks":  {post, access.Check, s.checks},
		"/v1/usage":   {post, access.Check, s.usage},
		"/v1/reserve": {post, access.Check, s.keeping(s.reserve)},
		"/v1/settle":  {post, access.Check, s.keeping(s.settle)},
		"/v1/renew":   {post, access.Check, s.keeping(s.renew)},
		"/livez":      {probe, 0, s.livez},
		"/readyz":     {probe, 0, s.readyz},

		limitsPath:       {get, access.Read, s.limits},
		limitsPath + "/": {get, access.Read, s.tier},

		authorizePath:       {nil, access.Check, s.authorize},
		authorizePath + "/": {nil, access.Check, s.authorize},
	}
	return s
}

// ServeHTTP looks up the path as it is. A ServeMux would redirect paths that it considers
// unclean, and a proxy that calls /v1/authorize does not follow redirects.
func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch e, ok := s.find(r.URL.Path); {
	case !ok:
		s.Unrouted(r)
		front.NewProblem(http.StatusNotFound, "", "there is nothing at this path").Write(w)
	case !e.allows(r.Method):
		s.Unrouted(r)
		allow := strings.Join(e.methods, ", ")
		w.Header().Set("Allow", allow)
		front.NewProblem(http.StatusMethodNotAllowed, "", "this path accepts "+allow).Write(w)
	default:
		if p := s.refusal(r, e.needed); p != nil {
			if p.Status == http.StatusUnauthorized {
				w.Header().Set("WWW-Authenticate", `Bearer realm="ringlimit"`)
			}
			p.Write(w)
			return
		}
		e.serve(w, r)
	}
}

// refusal is the response to a caller that may not do something; nil: it may. At /v1/authorize the
// header Authorization is that of the client about whom the gateway asks.
func (s *server) refusal(r *http.Request, needed access.Right) *front.Problem {
	if needed == 0 {
		return nil
	}
	if s.Access.Open() {
		return s.refuseHost(r, needed)
	}
	headers := r.Header.Values
	if strings.HasPrefix(r.URL.Path, authorizePath) {
		headers = func(name string) []string {
			if name == "Authorization" {
				return nil
			}
			return r.Header.Values(name)
		}
	}
	if err := s.Access.Allow(access.CallerOf(headers, r.TLS), needed); err != nil {
		return front.ProblemOf(err)
	}
	return nil
}

func (s *server) find(path string) (endpoint, bool) {
	if found, ok := s.endpoints[path]; ok {
		return found, true
	}
	for _, prefix := range []string{authorizePath + "/", limitsPath + "/"} {
		if strings.HasPrefix(path, prefix) {
			return s.endpoints[prefix], true
		}
	}
	return endpoint{}, false
}

func (e endpoint) allows(method string) bool {
	return e.methods == nil || slices.Contains(e.methods, method)
}

const limitsPath = "/v1/limits"

func (s *server) limits(w http.ResponseWriter, _ *http.Request) {
	s.writeJSON(w, http.StatusOK, s.Limits.LimitsJSON())
}

func (s *server) tier(w http.ResponseWriter, r *http.Request) {
	tier := strings.TrimPrefix(r.URL.Path, limitsPath+"/")
	body, ok := s.Limits.TierJSON(tier)
	if !ok {
		front.NewProblem(http.StatusNotFound, "tier", "there is no such tier; "+limitsPath+" lists all tiers").Write(w)
		return
	}
	s.writeJSON(w, http.StatusOK, body)
}

// livez depends on this process only: restarting it would not repair other nodes.
func (s *server) livez(w http.ResponseWriter, _ *http.Request) {
	s.writeJSON(w, http.StatusOK, []byte(`{"status":"ok"}`))
}

// readiness is the body of GET /readyz.
type readiness struct {
	Status   string   `json:"status"`
	Reason   string   `json:"reason,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
}

func (s *server) readyz(w http.ResponseWriter, r *http.Request) {
	status, is := http.StatusOK, readiness{Status: "ok", Warnings: s.Warnings()}
	err := s.Ready()
	query := r.URL.Query()
	switch {
	case err != nil:
	case query.Get("serving") == "joined":
		err = s.Joined()
	case query.Has("serving"):
		err = s.Serving()
	}
	if err != nil {
		status, is.Status, is.Reason = http.StatusServiceUnavailable, "unavailable", err.Error()
	}
	body, _ := json.Marshal(is, jsontext.AllowInvalidUTF8(true))
	s.writeJSON(w, status, body)
}

func (s *server) writeJSON(w http.ResponseWriter, status int, body []byte) {
	w.Header()["Content-Type"] = s.contentType
	w.WriteHeader(status)
	w.Write(body)
}
