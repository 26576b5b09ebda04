package gate

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/front/limitheaders"
	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/internal/logging/logonce"
	queuing "github.com/ringlimit/ringlimit/internal/overload/admission"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/requests/free"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// ErrSkip is httpfront.ErrSkip.
var ErrSkip = errors.New("the request is not limited")

// A Gate limits requests. It is safe for concurrent use.
type Gate struct {
	Config
	Backend *backend.Abilities
	via     Entrypoint
	clock   backend.Clock

	unidentified   [reasonCount]logonce.Throttle
	addressLimited logonce.Throttle // limits the log lines of warnOfAddressLimit
	undecided      logonce.Throttle // limits the log lines of withoutVerdict
	overloaded     logonce.Throttle // limits the log lines of refuseOverloaded
	exemptProxy    logonce.Throttle // limits the log lines of warnOfExemptProxy
	possibleProxy  logonce.Throttle // limits the log lines of warnOfPossibleProxy
	missingSource  logonce.Throttle // limits the log lines of warnOfMissingSource
	uncounted      logonce.Throttle // limits the log lines of passUncounted
	adviceLogged   sync.Once        // logs the advice of warnOfUnknownProxy
	noAddress      sync.Once        // logs the line of warnOfUnknownAddress

	attributeWatches sync.Map // of *attributeWatch, by the name of the attribute

	turns wait.Turns // of the clients that have hung up
}

// Admission is what was asked about a request, and the answer. Verdict.Rule is nil if no limit has answered.
type Admission struct {
	headerRequest
	Verdict limit.Verdict

	Settles bool        // set by a caller that will settle hold; else the request is a plain check
	Hold    *limit.Hold // nil: nothing is held, as after any error

	Refundable bool      // set by a caller that applies RefundIf; see HoldsCharge
	turn       wait.Turn // in a leaky bucket

	// These are zero unless the Checker has allowed the request.
	headers   limitheaders.Pinned
	AllowedAt time.Time // the verdict's times are relative to this
	Waited    bool      // for its turn
}

// PinnedHeaders returns the rate limit headers that h has after the admission.
func (a *Admission) PinnedHeaders(h http.Header) limitheaders.Pinned {
	if a.headers == (limitheaders.Pinned{}) {
		return limitheaders.Pin(h)
	}
	return a.headers
}

// Admit returns nil if the request may continue. The error is that of Config.Request, or else the
// response: a *front.Problem. It has set the headers of the response.
func (g *Gate) Admit(w http.ResponseWriter, r *http.Request, path string, a *Admission) (err error) {
	if g.Request == nil {
		a.headerRequest, err = g.Identity.readRequest(r, g.via, path)
	} else {
		a.headerRequest, err = g.Identity.readCompleted(r, g.via, path, g.Request)
	}
	switch {
	case errors.Is(err, ErrSkip):
		return nil
	case isInputError(err) && requests.IsShadow(&a.Request):
		return g.passUncounted(w.Header(), r, path, a, err)
	case err != nil:
		a.Key = "" // it may have failed authentication, so outer limits must keep counting it
		return g.refuseUnusable(err)
	case a.Key != "":
		return g.decide(w, r, path, a)
	case g.checkLists(r, path, a):
		if a.Verdict.Allowed {
			g.warnOfExemptProxy(a)
			return nil
		}
		return g.Deny(w.Header(), &a.Verdict, g.Now())
	case g.Identity.allowMissing, requests.IsShadow(&a.Request):
		return nil
	}
	limitheaders.SetShouldRetry(w.Header(), &limit.Verdict{Reason: limit.MissingDimension}, g.MaxRetryWait)
	return g.refuseMissingKey()
}

// decide is Admit for a request that has a key.
func (g *Gate) decide(w http.ResponseWriter, r *http.Request, path string, a *Admission) (err error) {
	req, v := &a.headerRequest, &a.Verdict
	if g.Identity.attributes != nil {
		err := g.readAttributes(r, g.via, req)
		if err != nil && requests.IsShadow(&a.Request) {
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
	if req.Key == UnknownAddressKey && !req.Preflight {
		g.warnOfUnknownAddress()
	} else if req.sharing == shared {
		g.warnOfUnknownProxy(req)
	}
	ctx := r.Context()
	wait.LimitDelay(WithCallersDeadline(ctx), &req.Request)
	if g.via == ViaAuthorize {
		ctx = queuing.FromGatewayRequest(r)
	}
	isFree := free.Prepare(&req.Request)
	if err = g.takeTurn(ctx, a); err != nil {
		*v = limit.Verdict{}
		if requests.IsShadow(&a.Request) && r.Context().Err() == nil { // a banned client must not pass by hanging up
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
		problem := g.Deny(w.Header(), v, g.Now())
		problem.Unidentified = whyUnidentified(req, v)
		return problem
	}
	g.warnOfExemptProxy(a)
	if v.Delay > 0 {
		if err := g.waitTurn(w, r, v); err != nil {
			a.Hold.Settle(0) // it has never run
			a.Hold = nil
			g.turns.GiveBack(&a.Request, a.turn, g.clock.Now())
			return g.Problem(err)
		}
		a.Waited = true
	}
	a.AllowedAt = g.Now()
	if a.HoldsCharge() {
		resetAsCharged(v, a.AllowedAt)
	}
	a.headers = limitheaders.Set(w.Header(), v, a.AllowedAt)
	if g.Headers != nil && v.Rule != nil {
		a.headers = limitheaders.Keep(w.Header(), g.Headers)
	}
	return nil
}

// Deny sets the headers of a denial, and returns the response.
func (g *Gate) Deny(h http.Header, v *limit.Verdict, now time.Time) *front.Problem {
	limitheaders.SetShouldRetry(h, v, g.MaxRetryWait)
	problem := respond.Deny(h, v, now, g.Rand())
	if g.Headers != nil && v.Rule != nil {
		limitheaders.Keep(h, g.Headers)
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

// withoutVerdict is Admit for an error of the Checker.
func (g *Gate) withoutVerdict(h http.Header, r *http.Request, err error) error {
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
		return g.Problem(err)
	}
	if n, due := g.undecided.Count(g.Now()); due {
		g.Logger.Warn("allowing requests without a limit because they could not be decided", "requests", n, "error", err)
	}
	return nil
}

// refuseOverloaded sets the headers for a request that the Checker was too busy to decide, and returns the response.
func (g *Gate) refuseOverloaded(h http.Header, err error) *front.Problem {
	if n, due := g.overloaded.Count(g.Now()); due {
		g.Logger.Warn("refusing requests because the rate limiter is overloaded", "requests", n, "error", err)
	}
	limitheaders.SetOverloaded(h)
	return g.Problem(err)
}

// refuseMissingKey returns 429, not 401: authentication is the job of others. A request without
// a key just has no budget.
func (g *Gate) refuseMissingKey() *front.Problem {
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
func (g *Gate) refuseUnusable(err error) error {
	input, bad := errors.AsType[*limit.InputError](err)
	if !bad {
		return err
	}
	g.reportUnidentified(unusableKey, "denied a request with an invalid header", "header", input.Field, "problem", input.Problem)
	return g.Problem(err)
}

// takeTurn checks a request, unless it can have the turn of a client that has hung up.
func (g *Gate) takeTurn(ctx context.Context, a *Admission) error {
	clock := g.clock
	if v, turn, ok := g.turns.Take(ctx, &a.Request, g.Checker.Check, clock.Now); ok {
		a.Verdict = v
		a.turn = turn
		a.Waited = true // even without a delay, a refund would free another request's turn
		return nil
	}
	sent := clock.Now()
	if err := g.check(ctx, a); err != nil {
		return err
	}
	if a.Verdict.Delay > 0 {
		a.turn = wait.TurnOf(&a.Request, &a.Verdict, sent, clock.Now())
	}
	return nil
}

func (g *Gate) check(ctx context.Context, a *Admission) error {
	err := g.ask(ctx, a)
	for err != nil && (DropUnknownTier(&a.Request, err) || respellRoute(&a.Request, err)) {
		err = g.ask(ctx, a)
	}
	return err
}

// DropUnknownTier removes the request's tier if err says that it is unknown, and reports whether it did.
// The client did not choose the tier, and should not be refused for it.
func DropUnknownTier(req *limit.Request, err error) bool {
	input, bad := errors.AsType[*limit.InputError](err)
	if !bad || req.Tier == "" || input.Field != "tier" {
		return false
	}
	req.Tier = ""
	return true
}

func (g *Gate) ask(ctx context.Context, a *Admission) (err error) {
	if !a.Settles {
		a.Verdict, err = g.Checker.Check(ctx, a.Request)
		return err
	}
	req := a.Request
	req.Holds = new(limit.Holds)
	a.Verdict, err = g.Checker.Check(a.checkContext(ctx), req)
	a.Hold = HoldIfAllowed(req.Holds, &a.Verdict, err)
	return err
}

// HoldIfAllowed returns what a check has added to holds. If the check has failed or is denied, it settles
// the holds with 0 and returns nil: a wrapper may refuse what its node has admitted.
func HoldIfAllowed(holds *limit.Holds, v *limit.Verdict, err error) *limit.Hold {
	hold := holds.Hold()
	if err != nil || !v.Allowed {
		hold.Settle(0)
		return nil
	}
	return hold
}

// waitTurn waits until it is the request's turn, and makes v the verdict of that moment.
func (g *Gate) waitTurn(w http.ResponseWriter, r *http.Request, v *limit.Verdict) error {
	if err := extendDeadlines(w, r, v.Delay); err != nil {
		return err
	}
	if err := g.clock.Sleep(r.Context(), v.Delay); err != nil {
		return err
	}
	wait.Advance(v, v.Delay)
	return nil
}

// Problem returns the response to an error. It logs errors whose text the client does not see.
func (g *Gate) Problem(err error) *front.Problem {
	p := respond.ProblemOf(err)
	if p.Status == http.StatusInternalServerError {
		g.Logger.Error("check failed", "error", err)
	}
	return p
}

// AdmitHeaders is Admit for a caller that has no response writer, and does not learn when the request ends. It adds the
// rate limit headers to response, and holds nothing.
func (g *Gate) AdmitHeaders(response http.Header, r *http.Request) error {
	var a Admission
	return g.Admit(HeadersOnly(response), r, r.URL.EscapedPath(), &a)
}

// HeadersOnly returns a response of which only the headers may be used, as [Gate.Admit] does.
func HeadersOnly(h http.Header) http.ResponseWriter { return headersOnly{header: h} }

type headersOnly struct {
	http.ResponseWriter
	header http.Header
}

func (h headersOnly) Header() http.Header { return h.header }
