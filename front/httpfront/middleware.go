package httpfront

import (
	"fmt"
	"net/http"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/front/nested"
	"github.com/ringlimit/ringlimit/internal/logging/logonce"
	"github.com/ringlimit/ringlimit/limit"
)

// Middleware returns a middleware that limits the requests to a handler.
//
// The response to an allowed request gets the rate limit headers, and the handler can still flush and
// hijack the connection. If a leaky_bucket rule delays the request, the middleware waits before it
// calls the handler. A denied request never reaches the handler. A denied gRPC call gets a gRPC
// status.
//
// The final response has each rate limit header once, even if the handler sets, adds or deletes
// headers with the same names. A handler that hijacks the connection must write the header map itself,
// as a reverse proxy does. If middlewares are nested, a denial has the headers of the middleware that
// denied the request. In any other response, RateLimit and RateLimit-Policy list the limits of all middlewares,
// the outermost first, and the other headers describe the limit with the least remaining quota.
//
// A request holds its concurrency limits, and its limits with an estimate, until the handler returns
// or panics. Its cost is then the value passed to [Spent]. Without such a value, the cost is the
// number in [Config].CostHeader, or otherwise the estimate.
//
// If an inner middleware denies a request, the request's holds cost nothing. If that middleware has
// the same key, the request is also refunded. A limit per IP address refunds only the requests that
// another limit per IP address denies, because it protects the authentication behind it. For the
// same reason, a middleware that does not name users keeps counting a request for which the inner
// middleware's [Config].Request has found no user.
func Middleware(cfg Config) func(next http.Handler) http.Handler {
	l := NewLimiter(cfg)
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(limitedHandler{l, next}.serve)
	}
}

// limitedHandler is not a closure, because the name of a closure changes when it is inlined; see isPassive.
type limitedHandler struct {
	limiter *Limiter
	next    http.Handler
}

func (h limitedHandler) serve(w http.ResponseWriter, r *http.Request) { h.limiter.Serve(w, r, h.next) }

// ServerError reports whether status is 500 or above. Use it as [Config].RefundIf.
func ServerError(status int) bool { return status >= http.StatusInternalServerError }

// Limiter implements [Middleware]. Use it directly in servers that chain their handlers in another
// way, or that do not use HTTP. It is safe for concurrent use.
type Limiter struct {
	gate       *gate.Gate
	denied     func(w http.ResponseWriter, r *http.Request, v *limit.Verdict)
	refundIf   func(status int) bool
	costHeader string // in canonical form

	hasNamedUser atomic.Bool // Config.Request has set the key of some request
	warnings     nested.Warnings

	lostRefunds     logonce.Throttle
	unusableCosts   logonce.Throttle
	unwrittenLogged sync.Once // logs the line of unwrittenStatus
}

// NewLimiter returns a Limiter with the given configuration. It panics if the Checker is a nil pointer.
func NewLimiter(cfg Config) *Limiter {
	checker := reflect.ValueOf(cfg.Checker)
	if checker.Kind() == reflect.Pointer && checker.IsNil() {
		panic(fmt.Sprintf("ringlimit: the Checker is a nil %T, as Limiter.Node returns with RINGLIMIT_SERVERS; "+
			"use Policy.Handler, Policy.Unary, Policy.Stream or Limiter.RulesHandler of package limiter", cfg.Checker))
	}
	l := &Limiter{
		gate:       gate.ForMiddleware(cfg.forGate()),
		denied:     cfg.Denied,
		refundIf:   cfg.RefundIf,
		costHeader: http.CanonicalHeaderKey(cfg.CostHeader),
	}
	l.warnings.Logger = l.gate.Logger
	return l
}

// Serve passes the request to next or denies it, as described for [Middleware].
func (l *Limiter) Serve(w http.ResponseWriter, r *http.Request, next http.Handler) {
	var a gate.Admission
	if problem := l.serve(w, r, next, &a); problem != nil {
		l.refuse(w, r, problem, &a)
		l.recordDenial(w.Header(), &a)
	}
}

// TryServe is like Serve, for servers that have their own error pages. On a denial it sets the headers
// and returns the problem instead of writing it, and does not call [Config].Denied. It still answers a
// denied gRPC call itself, and then returns nil.
func (l *Limiter) TryServe(w http.ResponseWriter, r *http.Request, next http.Handler) *front.Problem {
	var a gate.Admission
	return l.serve(w, r, next, &a)
}

func (l *Limiter) serve(w http.ResponseWriter, r *http.Request, next http.Handler, a *gate.Admission) *front.Problem {
	ctx := r.Context()
	header := w.Header()
	var refund bool
	switch err := l.admit(w, r, r.URL.EscapedPath(), a); {
	case err != nil && isGRPC(r.Header):
		l.writeGRPC(w, r, l.gate.Problem(err), a)
		l.recordDenial(header, a)
		return nil
	case err != nil:
		return l.gate.Problem(err)
	case a.Hold != nil:
		refund = l.serveHolding(newResponseWriter(w, a), r, next, a)
	case a.Limit != nil:
		copied := newRequestCopy(r)
		copied.setContext(l.handlerContext(ctx, a))
		refund = l.runOnCopy(newResponseWriter(w, a), copied, next)
	default:
		refund = l.run(newResponseWriter(w, a), r, next)
	}
	if refund {
		l.refundAll(ctx, a)
	} else if inner, denied := nested.FindDenial(header); denied {
		l.refundDenied(ctx, a, inner)
	}
	return nil
}

// run calls the handler of a request that holds nothing, and reports whether to refund the request.
func (l *Limiter) run(w *responseWriter, r *http.Request, next http.Handler) (refund bool) {
	if l.refundIf != nil && gate.HasBody(r) {
		return l.runOnCopy(w, newRequestCopy(r), next)
	}
	return l.handle(w, r, next)
}

// runOnCopy is like run, but gives the handler a copy of the request.
func (l *Limiter) runOnCopy(w *responseWriter, copied *requestCopy, next http.Handler) (refund bool) {
	if l.refundIf != nil || copied.mayGainTrailer() {
		copied.watchBody()
	}
	w.copied = copied
	return l.handle(w, copied.handOut(), next)
}

// handle calls the handler, and reports whether RefundIf wants a refund. There is none for a client that has
// made the request fail, by hanging up or by sending a body that cannot be read. A reverse proxy answers both
// with 502, after its backend has begun the work.
func (l *Limiter) handle(response *responseWriter, r *http.Request, next http.Handler) (refund bool) {
	ctx := r.Context()
	response.request = r
	defer response.prepare() // for a response that is written after the handler has returned or panicked
	next.ServeHTTP(response.withOptionalInterfaces(), r)
	if l.refundIf == nil || ctx.Err() != nil {
		return false
	}
	if response.copied != nil && response.copied.watched.broken.Load() {
		return false
	}
	if response.status == 0 && !response.hijacked {
		response.status = l.unwrittenStatus()
	}
	status, known := response.outcome()
	return known && l.refundIf(status)
}

func (l *Limiter) refuse(w http.ResponseWriter, r *http.Request, p *front.Problem, a *gate.Admission) {
	v := a.Verdict
	if l.denied == nil || v.Allowed || v.Rule == nil {
		p.Write(w)
		return
	}
	response := newResponseWriter(w, a)
	response.defaultStatus = p.Status // a client would take 200 for a success
	defer response.restoreHeaders()
	l.denied(response.withOptionalInterfaces(), r, &v)
	response.beginBody()
}
