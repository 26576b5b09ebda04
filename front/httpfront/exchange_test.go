package httpfront_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

// The module adapters/conformance tests Exchange in real frameworks.

func TestHowAnExchangeEnds(t *testing.T) {
	type X = *httpfront.Exchange
	for name, test := range map[string]struct {
		steps func(x X, cancel func())
		want  string // tokens, slots and calls
	}{
		"still running":      {func(X, func()) {}, "100 1 1"},
		"a success":          {func(x X, _ func()) { x.Returned(); x.End(200) }, "0 0 0"},
		"a failure":          {func(x X, _ func()) { x.Returned(); x.End(401) }, "100 0 1"},
		"an unknown status":  {func(x X, _ func()) { x.Returned(); x.End(httpfront.StatusUnknown) }, "100 0 1"},
		"two ends":           {func(x X, _ func()) { x.Returned(); x.End(401); x.End(200) }, "100 0 1"},
		"without Returned":   {func(x X, _ func()) { x.End(200) }, "100 0 1"},
		"the client hung up": {func(x X, cancel func()) { cancel(); x.Returned(); x.End(200) }, "100 0 1"},
		"a late status":      {func(x X, _ func()) { x.Returned(); x.MayNotEnd(); x.End(200) }, "0 0 0"},
		"no status ever":     {func(x X, cancel func()) { x.Returned(); x.MayNotEnd(); cancel() }, "100 0 1"},
		"a very late status": {func(x X, cancel func()) { x.Returned(); x.MayNotEnd(); cancel(); synctest.Wait(); x.End(200) }, "100 0 0"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				l := holding()
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				test.steps(beginRefundingSuccess(l, ofK().WithContext(ctx)), cancel)
				synctest.Wait()
				if got := used(l); got != test.want {
					t.Errorf("used %q, want %q", got, test.want)
				}
			})
		})
	}
}

func beginRefundingSuccess(l *ringlimittest.Limiter, r *http.Request) *httpfront.Exchange {
	cfg := httpfront.Config{Checker: l, RefundIf: func(status int) bool { return status < 400 }}
	x := httpfront.NewLimiter(cfg).Begin(httptest.NewRecorder(), r, "/")
	x.Request(r)
	return x
}

func TestAnExchangeDoesNotWaitForAContextThatCannotEnd(t *testing.T) {
	l := holding()
	x := beginRefundingSuccess(l, ofK())
	x.Returned()
	x.MayNotEnd()
	if got, want := used(l), "100 0 1"; got != want {
		t.Errorf("used %q, want %q", got, want)
	}
}

func TestAnExchangeMatchesRulesAgainstTheRoutersPath(t *testing.T) {
	l := ringlimittest.New(rules.MustNew(rules.Tier("default", rules.PerHour("login", 1).For("GET /login"))))
	limiter := httpfront.NewLimiter(httpfront.Config{Checker: l, Denied: func(w http.ResponseWriter, _ *http.Request, v *limit.Verdict) {
		w.Write([]byte(v.Rule.Name))
	}})
	if err := limiter.Begin(httptest.NewRecorder(), ofK(), "/login").Err(); err != nil {
		t.Fatal(err)
	}
	w := httptest.NewRecorder()
	x := limiter.Begin(w, ofK(), "/login")
	if x.Err() == nil {
		t.Fatal("the second request was allowed")
	}
	x.Deny(w)
	if w.Code != http.StatusTooManyRequests || w.Body.String() != "login" {
		t.Errorf("got %d %q, want 429 from Denied", w.Code, w.Body)
	}
}
