package httpfront

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/front"
	queuing "github.com/ringlimit/ringlimit/internal/base/admission"
	"github.com/ringlimit/ringlimit/internal/base/free"
	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// ErrSkip can be returned by [Config].Request to let a request pass without checking or counting it.
var ErrSkip = errors.New("the request is not limited")

// gate limits requests that have no JSON body. /v1/authorize and the middleware share it.
type gate struct {
	Config
	unidentified   [reasonCount]logThrottle
	addressLimited logThrottle // limits the log lines of warnOfAddressLimit
	undecided      logThrottle // limits the log lines of withoutVerdict
	overloaded     logThrottle // limits the log lines of refuseOverloaded
	exemptProxy    logThrottle // limits the log lines of warnOfExemptProxy
	possibleProxy  logThrottle // limits the log lines of warnOfPossibleProxy
	missingSource  logThrottle // limits the log lines of warnOfMissingSource
	uncounted      logThrottle // limits the log lines of passUncounted
	lostRefunds    logThrottle
	unusableCosts  logThrottle
	adviceLogged   sync.Once // logs the advice of warnOfUnknownProxy
	noAddress      sync.Once // logs the line of warnOfUnknownAddress

	attributeWatches sync.Map // of *attributeWatch, by the name of the attribute

	turns wait.Turns // of the clients that have hung up
}

// admission is what was asked about a request, and the answer. Verdict.Rule is nil if no limit has answered.
type admission struct {
	headerRequest
	verdict limit.Verdict

	settles bool        // set by a caller that will settle hold; else the request is a plain check
	hold    *limit.Hold // nil: nothing is held, as after any error

	refundable bool      // set by a caller that applies Config.RefundIf; see holdsCharge
	turn       wait.Turn // in a leaky bucket

	// These are zero unless the Checker has allowed the request.
	headers   front.PinnedHeaders
	allowedAt time.Time // the verdict's times are relative to this
	waited    bool      // for its turn
}

// pinnedHeaders returns the rate limit headers that h has after the admission.
func (a *admission) pinnedHeaders(h http.Header) front.PinnedHeaders {
	if a.headers == (front.PinnedHeaders{}) {
		return front.PinHeaders(h)
	}
	return a.headers
}

// admit returns nil if the request may continue. The error is that of Config.Request, or else the
// response: a *front.Problem. It has set the headers of the response.
func (g *gate) admit(w http.ResponseWriter, r *http.Request, via entrypoint, path string, a *admission) (err error) {
	if g.Request == nil {
		a.headerRequest, err = g.Identity.readRequest(r, via, path)
	} else {
		a.headerRequest, err = g.Identity.readCompleted(r, via, path, g.Request)
	}
	switch {
	case errors.Is(err, ErrSkip):
		return nil
	case isInputError(err) && a.IsShadow():
		return g.passUncounted(w.Header(), r, path, a, err)
	case err != nil:
		a.Key = "" // it may have failed authentication, so outer limits must keep counting it
		return g.refuseUnusable(err)
	case a.Key != "":
		return g.decide(w, r, via, path, a)
	case g.checkLists(r, path, a):
		if a.verdict.Allowed {
			g.warnOfExemptProxy(a)
			return nil
		}
		return g.deny(w.Header(), &a.verdict, g.Now())
	case g.Identity.allowMissing, a.IsShadow():
		return nil
	}
	front.SetShouldRetry(w.Header(), &limit.Verdict{Reason: limit.MissingDimension}, g.MaxRetryWait)
	return g.refuseMissingKey()
}

// decide is admit for a request that has a key.
func (g *gate) decide(w http.ResponseWriter, r *http.Request, via entrypoint, path string, a *admission) (err error) {
	req, v := &a.headerRequest, &a.verdict
	if g.Identity.attributes != nil {
		err := g.readAttributes(r, via, req)
		if err != nil && a.IsShadow() {
			return g.passUncounted(w.Header(), r, path, a, err)
		}
		if err != nil {
			return g.refuseUnusable(err)
		}
	}
	if req.Preflight {
		dropUnannouncedBody(r)
	}
	g.watchAttributes(&req.Request)
	if req.Key == unknownAddressKey && !req.Preflight {
		g.warnOfUnknownAddress()
	} else if req.sharing == shared {
		g.warnOfUnknownProxy(req)
	}
	ctx := r.Context()
	wait.LimitDelay(withCallersDeadline(ctx), &req.Request)
	if via == viaAuthorize {
		ctx = queuing.FromGatewayRequest(r)
	}
	isFree := free.Prepare(&req.Request)
	if err = g.takeTurn(ctx, a); err != nil {
		*v = limit.Verdict{}
		if a.IsShadow() && r.Context().Err() == nil { // a banned client must not pass by hanging up
			return g.passUncounted(w.Header(), r, path, a, err)
		}
		return g.withoutVerdict(w.Header(), r, err)
	}
	if isFree {
		free.Allow(v)
	}
	if !v.Allowed {
		g.warnOfAddressLimit(req, v)
		g.warnOfAddressRule(req, v)
		g.warnOfPossibleProxy(req, v)
		g.warnOfMissingSource(req, v)
		g.warnOfSidecar(req, v)
		problem := g.deny(w.Header(), v, g.Now())
		problem.Unidentified = whyUnidentified(req, v)
		return problem
	}
	g.warnOfExemptProxy(a)
	if v.Delay > 0 {
		if err := g.waitTurn(w, r, v); err != nil {
			a.hold.Settle(0) // it has never run
			a.hold = nil
			g.turns.GiveBack(&a.Request, a.turn, g.clock().Now())
			return g.problem(err)
		}
		a.waited = true
	}
	a.allowedAt = g.Now()
	if a.holdsCharge() {
		resetAsCharged(v, a.allowedAt)
	}
	a.headers = front.SetPinnedHeaders(w.Header(), v, a.allowedAt)
	if g.Headers != nil && v.Rule != nil {
		a.headers = front.KeepHeaders(w.Header(), g.Headers)
	}
	return nil
}

// deny sets the headers of a denial, and returns the response.
func (g *gate) deny(h http.Header, v *limit.Verdict, now time.Time) *front.Problem {
	front.SetShouldRetry(h, v, g.MaxRetryWait)
	problem := front.Deny(h, v, now, g.Rand())
	if g.Headers != nil && v.Rule != nil {
		front.KeepHeaders(h, g.Headers)
	}
	return problem
}

// whyUnidentified returns [front.Problem].Unidentified for a denial.
func whyUnidentified(req *headerRequest, v *limit.Verdict) string {
	switch {
	case v.Reason == limit.MissingDimension:
		return "the request lacks a value that a limit counts by"
	case isDeniedForItsProxy(req, v):
		return "the client's IP address is unknown, so it shares a limit with all clients of a proxy; see identity.trusted_proxies"
	}
	return ""
}

// withoutVerdict is admit for an error of the Checker.
func (g *gate) withoutVerdict(h http.Header, r *http.Request, err error) error {
	if isInputError(err) {
		return g.refuseUnusable(err)
	}
	// A client must not be able to pass by sending a flood, or by hanging up at once.
	overloaded := front.IsOverloaded(err)
	allowed := g.FailOpen && !overloaded && r.Context().Err() == nil
	if g.Unchecked != nil {
		g.Unchecked(err, allowed)
	}
	if overloaded {
		return g.refuseOverloaded(h, err)
	}
	if !allowed {
		return g.problem(err)
	}
	if n, due := g.undecided.count(g.Now()); due {
		g.Logger.Warn("allowing requests without a limit because they could not be decided", "requests", n, "error", err)
	}
	return nil
}

// refuseOverloaded sets the headers for a request that the Checker was too busy to decide, and returns the response.
func (g *gate) refuseOverloaded(h http.Header, err error) *front.Problem {
	if n, due := g.overloaded.count(g.Now()); due {
		g.Logger.Warn("refusing requests because the rate limiter is overloaded", "requests", n, "error", err)
	}
	front.SetOverloaded(h)
	return g.problem(err)
}

// refuseMissingKey returns 429, not 401: authentication is the job of others. A request without
// a key just has no budget.
func (g *gate) refuseMissingKey() *front.Problem {
	needs := missingSources(g.Identity.keys)
	if g.Request != nil {
		needs = missingSources(g.Identity.fallbackKeys)
	}
	g.reportUnidentified(missingKey, "denied a request that does not identify its client", "needs", needs)
	problem := front.NewProblem(http.StatusTooManyRequests, "", "the request does not identify its client; it needs "+needs)
	problem.Unidentified = problem.Detail
	return problem
}

// refuseUnusable returns the response to bad input, and any other error as it is.
func (g *gate) refuseUnusable(err error) error {
	input, bad := errors.AsType[*limit.InputError](err)
	if !bad {
		return err
	}
	g.reportUnidentified(unusableKey, "denied a request with an invalid header", "header", input.Field, "problem", input.Problem)
	return g.problem(err)
}

// takeTurn checks a request, unless it can have the turn of a client that has hung up.
func (g *gate) takeTurn(ctx context.Context, a *admission) error {
	clock := g.clock()
	if v, turn, ok := g.turns.Take(ctx, &a.Request, g.Checker.Check, clock.Now); ok {
		a.verdict = v
		a.turn = turn
		a.waited = true // even without a delay, a refund would free another request's turn
		return nil
	}
	sent := clock.Now()
	if err := g.check(ctx, a); err != nil {
		return err
	}
	if a.verdict.Delay > 0 {
		a.turn = wait.TurnOf(&a.Request, &a.verdict, sent, clock.Now())
	}
	return nil
}

func (g *gate) check(ctx context.Context, a *admission) error {
	err := g.ask(ctx, a)
	for err != nil && (dropUnknownTier(&a.Request, err) || respellRoute(&a.Request, err)) {
		err = g.ask(ctx, a)
	}
	return err
}

// dropUnknownTier removes the request's tier if err says that it is unknown, and reports whether it did.
// The client did not choose the tier, and should not be refused for it.
func dropUnknownTier(req *limit.Request, err error) bool {
	input, bad := errors.AsType[*limit.InputError](err)
	if !bad || req.Tier == "" || input.Field != "tier" {
		return false
	}
	req.Tier = ""
	return true
}

func (g *gate) ask(ctx context.Context, a *admission) (err error) {
	if !a.settles {
		a.verdict, err = g.Checker.Check(ctx, a.Request)
		return err
	}
	req := a.Request
	req.Holds = new(limit.Holds)
	a.verdict, err = g.Checker.Check(a.checkContext(ctx), req)
	a.hold = holdIfAllowed(req.Holds, &a.verdict, err)
	return err
}

// holdIfAllowed returns what a check has added to holds. If the check has failed or is denied, it settles
// the holds with 0 and returns nil: a wrapper may refuse what its node has admitted.
func holdIfAllowed(holds *limit.Holds, v *limit.Verdict, err error) *limit.Hold {
	hold := holds.Hold()
	if err != nil || !v.Allowed {
		hold.Settle(0)
		return nil
	}
	return hold
}

// waitTurn waits until it is the request's turn, and makes v the verdict of that moment.
func (g *gate) waitTurn(w http.ResponseWriter, r *http.Request, v *limit.Verdict) error {
	if err := extendDeadlines(w, r, v.Delay); err != nil {
		return err
	}
	if err := g.clock().Sleep(r.Context(), v.Delay); err != nil {
		return err
	}
	wait.Advance(v, v.Delay)
	return nil
}
