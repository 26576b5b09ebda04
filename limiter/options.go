package limiter

import (
	"cmp"
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/front/limitheaders"
	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/limit"
)

// An Option changes a [Policy]. If it is passed to [Open] or [New], it changes all policies that it applies to.
// An option that reads an HTTP request applies wherever the policy has one: in a handler, an interceptor or a transport.
type Option func(*options)

// named returns an Option that records its name, so that a method can warn of it.
func named(name string, apply func(*options)) Option {
	return func(o *options) {
		o.given = append(o.given, name)
		apply(o)
	}
}

// invalid returns an Option that makes a policy, or the call of Open, fail with err.
func invalid(err error) Option {
	return func(o *options) { o.err = err }
}

type options struct {
	given []string // the names of the options that are not defaults

	err error // of an invalid option

	limit     limit.CallerLimit // without the name, the number and the window
	namespace string
	settings  []settings.Given // only for Open

	asksToFallBack bool // OnFailure lets a waiting call pass that no owner has counted

	key           func(*http.Request) string
	keyWithIP     func(*http.Request, netip.Addr) string // replaces key; only a middleware calls it
	keyIsSecret   bool
	keyIsReadable bool   // the header's name does not suggest a credential
	pathName      string // the parameter that key reads, if it comes from ByPath
	skip          []func(*http.Request) bool
	cost          func(*http.Request) int64
	number        func(*http.Request) (int64, bool)
	billingDay    func(*http.Request) int

	identity     httpfront.IdentityConfig
	denied       func(http.ResponseWriter, *http.Request, *limit.Verdict)
	headers      []string // nil: all
	refundIf     func(status int) bool
	maxRetryWait time.Duration
	logger       *slog.Logger
}

// with returns a copy of o with opts applied. The options that o already has become defaults.
func (o options) with(opts []Option) options {
	o.given = nil
	for _, apply := range opts {
		apply(&o)
	}
	return o
}

// has reports whether the option with this name was passed to the limit itself, and is not a default.
func (o *options) has(option string) bool { return slices.Contains(o.given, option) }

// count returns how often such an option was passed.
func (o *options) count(option string) (n int) {
	for _, given := range o.given {
		if given == option {
			n++
		}
	}
	return n
}

// hasKey reports whether an option identifies clients by anything but their IP addresses.
func (o *options) hasKey() bool { return o.key != nil || o.keyWithIP != nil }

func (o *options) log() *slog.Logger { return cmp.Or(o.logger, slog.Default()) }

func (o *options) skips(r *http.Request) bool {
	for _, skip := range o.skip {
		if skip(r) {
			return true
		}
	}
	return false
}

// describe sets the key, the number, the billing day and the cost of q, as far as the options define them.
func (o *options) describe(r *http.Request, q *limit.Request) {
	o.setOwnValues(r, q)
	if o.key != nil {
		q.Key = o.key(r)
		q.Secret = o.keyIsSecret && q.Key != ""
		q.Readable = q.Secret && o.keyIsReadable
	}
	if o.cost != nil {
		q.Cost = requestCost(o.cost(r))
	}
}

// By counts requests by the key that the function returns, such as the ID of the user. If the key is
// empty, the request counts by its IP address. A constant key makes one limit for all clients.
//
// The key for an IP address has the form "ip:192.0.2.1". If the function returns a key with the prefix "ip:" for any address
// but the request's own, the key gets that prefix a second time, so that it cannot use up another client's quota. Requests
// with neither a key nor an address, such as those from [http.NewRequest] in a test, share the key "ip:unknown".
//
// A limit with By, [ByIP], [ByPath] or [ByHeader] counts CORS preflights separately, so they use none of the client's quota.
// Each key may send as many preflights as requests. For preflights without a key, each IP address may send 100 per
// second. With [AtOnce], a preflight with a key takes one of that key's slots.
func By(key func(r *http.Request) string) Option {
	return named("By", func(o *options) { o.setKey(key) })
}

func (o *options) setKey(key func(*http.Request) string) {
	o.key = key
	o.keyWithIP = nil
	o.keyIsSecret = false
	o.keyIsReadable = false
	o.pathName = ""
}

// ByPath counts requests by a parameter of the route, such as "id" in "/users/{id}". It reads
// [http.Request.PathValue], so the middleware has to run after the router has matched the route.
func ByPath(name string) Option {
	return named("ByPath", func(o *options) {
		o.setKey(func(r *http.Request) string { return decodedPathValue(r, name) })
		o.pathName = name
	})
}

// watchPath makes the key function warn once if the route lacks the parameter of [ByPath].
func (o *options) watchPath(limitName string) {
	if o.pathName == "" || !o.has("ByPath") {
		return
	}
	warn := sync.OnceFunc(func() {
		o.log().Warn("ByPath has found no such parameter, so the request counts as if the limit had no key; "+
			"add the limit to a route that has the parameter", "limit", limitName, "parameter", o.pathName)
	})
	read := o.key
	o.key = func(r *http.Request) string {
		key := read(r)
		if key == "" {
			warn()
		}
		return key
	}
}

// decodedPathValue returns the same value for alice and %61lice. ServeMux decodes its values, but chi
// takes them from RawPath if the client has chosen an unusual encoding.
func decodedPathValue(r *http.Request, name string) string {
	value := r.PathValue(name)
	if !strings.Contains(r.URL.RawPath, value) {
		return value
	}
	decoded, err := url.PathUnescape(value)
	if err != nil {
		return value
	}
	return decoded
}

// ByHeader counts requests by a header, such as X-API-Key. If the header is Authorization or Cookie, or its name
// contains "key", "token" or "secret", only a hash of the value is stored and shown. A client gets a fresh quota
// for each value that it sends, so authenticate the request first. For a header with the client's IP address, use
// [ClientIPHeader] instead.
func ByHeader(name string) Option {
	return named("ByHeader", func(o *options) {
		o.setKey(func(r *http.Request) string { return r.Header.Get(name) })
		o.keyIsSecret = true
		o.keyIsReadable = !keyname.IsCredentialHeader(name)
	})
}

// Skip lets the requests for which the function returns true pass, without counting them. If there
// are several such options, any of them can skip a request.
func Skip(skip func(r *http.Request) bool) Option {
	return named("Skip", func(o *options) { o.skip = append([]func(*http.Request) bool{skip}, o.skip...) })
}

// Free means the same as a cost of 0. Such a request is allowed even if the limit is used up.
// Unlike a skipped request, it gets the rate limit headers, and the list blocked applies to it.
const Free int64 = math.MinInt64

// Cost makes a request count as the number of units that the function returns. A cost of 0 is [Free].
// Without an HTTP request, pass the cost to [Policy.AllowN] or [Policy.WaitN].
func Cost(cost func(r *http.Request) int64) Option {
	return named("Cost", func(o *options) { o.cost = cost })
}

// Estimate makes a request hold the given number of units while it runs. A handler reports the
// actual cost with [ReportCost], and a caller of [Group.Acquire] with [limit.Hold.Settle].
func Estimate(units int64) Option {
	return named("Estimate", func(o *options) { o.limit.Estimate = units })
}

// RefundIf refunds a request if the function returns true for the status of its response. For
// example, to count only failed logins, refund each status below 400.
func RefundIf(refund func(status int) bool) Option {
	return named("RefundIf", func(o *options) { o.refundIf = refund })
}

// Denied replaces the body of the response to a denied request; see [httpfront.Config].Denied.
func Denied(write func(w http.ResponseWriter, r *http.Request, v *limit.Verdict)) Option {
	return named("Denied", func(o *options) { o.denied = write })
}

// Headers selects the rate limit headers of responses. By default, they have RateLimit, RateLimit-Policy,
// RateLimit-Limit, RateLimit-Remaining, RateLimit-Reset, and the last three also with the prefix X-. Without
// arguments, they have none of these. A denial always has Retry-After. An unknown name makes the policy invalid.
// If RateLimit-Policy is not sent, the response's header map has that key without values.
// With nested limits, RateLimit and RateLimit-Policy list each limit that has selected them. For the other headers,
// the option of the most restrictive limit applies.
func Headers(names ...string) Option {
	for _, name := range names {
		if !limitheaders.Includes(name) && !strings.EqualFold(name, "Retry-After") {
			return invalid(fmt.Errorf("limiter.Headers: %q is not a rate limit header, such as RateLimit or X-RateLimit-Remaining", name))
		}
	}
	chosen := append([]string{}, names...) // never nil
	return named("Headers", func(o *options) { o.headers = chosen })
}

// Logger sets where warnings go. If it is passed to [Open], the node logs there too. The default is
// [slog.Default].
func Logger(logger *slog.Logger) Option {
	return func(o *options) { o.logger = logger }
}
