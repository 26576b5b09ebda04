package limiter

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/requests/free"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

func costOf(n int64) Option { return Cost(func(*http.Request) int64 { return n }) }

// A method makes one request under a limit of 4, and returns its error.
type method struct {
	name    string
	use     func(t *testing.T, rl *Limiter, opts ...Option) error
	warnsOf string // the options that cause a warning
	ignores string // the options that are meant for the policy's other methods
}

func methods() []method {
	const direct = "By Skip Estimate RefundIf"
	return []method{
		{"Limit", func(_ *testing.T, rl *Limiter, opts ...Option) error {
			send(rl.Limit("a", 4, time.Hour, opts...)(ok()), "/")
			return nil
		}, "", ""},
		{"AtOnce", func(_ *testing.T, rl *Limiter, opts ...Option) error {
			send(rl.Limit("a", 4, AtOnce, opts...)(ok()), "/")
			return nil
		}, "Cost Estimate RefundIf Algorithm Burst Durability", ""},
		{"Allow", func(t *testing.T, rl *Limiter, opts ...Option) error {
			_, err := rl.Policy("a", 4, time.Hour, opts...).Allow(t.Context(), "ann")
			return err
		}, "Cost", direct},
		{"Peek", func(t *testing.T, rl *Limiter, opts ...Option) error {
			_, err := rl.Policy("a", 4, time.Hour, opts...).Peek(t.Context(), "ann")
			return err
		}, "", direct + " Cost"},
		{"Wait", func(t *testing.T, rl *Limiter, opts ...Option) error {
			return rl.Policy("a", 4, time.Hour, opts...).Wait(t.Context(), "ann")
		}, "Cost", direct},
		{"Transport", func(_ *testing.T, rl *Limiter, opts ...Option) error {
			_, err := rl.Policy("a", 4, time.Hour, opts...).Transport(new(countingTransport)).RoundTrip(httptest.NewRequest(http.MethodGet, "http://a.example", nil))
			return err
		}, "", "RefundIf"},
	}
}

// try uses the method, and returns the log.
func (m method) try(t *testing.T, checker front.Checker, defaults []Option, opts ...Option) (log string) {
	t.Helper()
	bubble.Test(t, func(t *testing.T) {
		lines := make(logLines, 100)
		logger := Logger(slog.New(slog.NewTextHandler(lines, nil)))
		rl := New(checker, append(defaults, logger)...)
		if err := m.use(t, rl, opts...); err != nil {
			t.Errorf("%s: %v", m.name, err)
		}
		synctest.Wait()
		for len(lines) > 0 {
			log += <-lines
		}
	})
	return log
}

func TestEachMethodAppliesItsOptions(t *testing.T) {
	for _, m := range methods() {
		var called bool // by the option's function
		wasCalled := func(*limit.Request) bool { return called }
		for name, test := range map[string]struct {
			option Option
			effect func(asked *limit.Request) bool // nil: the effect needs more requests, and has its own test
		}{
			"By":             {By(func(*http.Request) string { return "bob" }), func(q *limit.Request) bool { return q.Key == "bob" }},
			"ByPath":         {ByPath("id"), nil},
			"ByHeader":       {ByHeader("X-Key"), nil},
			"Skip":           {Skip(func(*http.Request) bool { called = true; return false }), wasCalled},
			"Cost":           {costOf(3), func(q *limit.Request) bool { return q.Cost == 3 }},
			"Estimate":       {Estimate(2), func(q *limit.Request) bool { return q.Limit.Estimate == 2 && q.Holds != nil }},
			"RefundIf":       {RefundIf(func(int) bool { called = true; return false }), wasCalled},
			"Denied":         {Denied(func(http.ResponseWriter, *http.Request, *limit.Verdict) {}), nil},
			"Headers":        {Headers(), nil},
			"Algorithm":      {Algorithm(limit.FixedWindow), func(q *limit.Request) bool { return q.Limit.Algorithm == limit.FixedWindow }},
			"OnFailure":      {OnFailure(limit.FailDeny), func(q *limit.Request) bool { return q.Limit.OnFailure == limit.FailDeny }},
			"Durability":     {Durability(limit.DurabilitySync), func(q *limit.Request) bool { return q.Limit.Durability == limit.DurabilitySync }},
			"TrustedProxies": {TrustedProxies("10.0.0.0/8"), nil},
			"Burst":          {Burst(9), func(q *limit.Request) bool { return q.Limit.Burst == 9 }},
		} {
			called = false
			checker := &recordingChecker{Checker: ringlimittest.New(nil)}
			bucket := Algorithm(limit.TokenBucket)
			log := m.try(t, checker, []Option{bucket}, test.option)
			warns := slices.Contains(strings.Fields(m.warnsOf), name)
			if warns != strings.Contains(log, "option="+name+"\n") {
				t.Errorf("%s with %s: the log is %q", m.name, name, log)
			}
			applies := !warns && !slices.Contains(strings.Fields(m.ignores), name)
			if applies && test.effect != nil && !test.effect(&checker.asked) {
				t.Errorf("%s with %s: asked %+v", m.name, name, checker.asked)
			}
			if log := m.try(t, ringlimittest.New(nil), []Option{bucket, test.option}); strings.Contains(log, "option=") {
				t.Errorf("%s with the default %s: %s", m.name, name, log)
			}
		}
	}
}

// recordingChecker keeps the latest request.
type recordingChecker struct {
	front.Checker
	asked limit.Request
}

func (c *recordingChecker) Check(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	c.asked = req
	return c.Checker.Check(ctx, req)
}

func TestADefaultCostAppliesOnlyToMiddleware(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		v, err := New(newChecker(nil), costOf(3)).Policy("a", 4, time.Hour).Allow(t.Context(), "ann")
		if err != nil || v.Remaining != 3 {
			t.Error(v, err)
		}
	})
}

func TestAMissingPathParameterWarnsOnce(t *testing.T) {
	log := warnings(t, func(rl *Limiter) { passed(rl.Limit("a", 1, time.Hour, ByPath("id"))(ok()), "/") })
	expect(t, "warnings", strings.Count(log, "ByPath"), 1)
}

func TestAnIgnoredOptionWarnsOnce(t *testing.T) {
	log := warnings(t, func(rl *Limiter) {
		for range 3 {
			rl.Policy("a", 4, AtOnce, Burst(9))
		}
	})
	expect(t, "warnings", strings.Count(log, "Burst"), 1)
}

func TestAFreeRequestTakesASlot(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		var h http.Handler
		h = New(newChecker(nil), costOf(Free)).Limit("exports", 1, AtOnce)(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/first" {
				expect(t, "the second request", send(h, "/second").Code, http.StatusTooManyRequests)
			}
		}))
		expect(t, "the first request", send(h, "/first").Code, http.StatusOK)
	})
}

// lateRefusal answers 401 after its handler has returned.
type lateRefusal struct{ next http.Handler }

func (m lateRefusal) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	m.next.ServeHTTP(w, r)
	w.WriteHeader(http.StatusUnauthorized)
}

func TestALoginThatAnOuterHandlerRefusesStaysCounted(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		succeeded := RefundIf(func(status int) bool { return status == http.StatusOK })
		silent := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
		h := lateRefusal{New(newChecker(nil)).Limit("login", 1, time.Hour, succeeded)(silent)}
		expect(t, "the first login", send(h, "/").Code, http.StatusUnauthorized)
		expect(t, "the second login", send(h, "/").Code, http.StatusTooManyRequests)
	})
}

func TestFreeIsTheCostThatTheMiddlewareKnows(t *testing.T) { expect(t, "Free", Free, free.Cost) }
