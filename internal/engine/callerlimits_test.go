package engine

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
	public "github.com/ringlimit/ringlimit/rules"
)

func loginLimit() *limit.CallerLimit {
	return &limit.CallerLimit{Name: "login", Algorithm: limit.FixedWindow, Limit: 5, Window: time.Minute}
}

func expectRefusal(t *testing.T, err error, field, words string) {
	t.Helper()
	bad, ok := errors.AsType[*limit.InputError](err)
	if !ok || bad.Field != field || !strings.Contains(bad.Problem, words) {
		t.Errorf("got %v, want an error about %s with %q", err, field, words)
	}
}

func TestCallerLimitsHaveTheirOwnCounters(t *testing.T) {
	same := public.Rule{Name: "login", Algorithm: limit.FixedWindow, Limit: 5, Window: time.Minute}
	e := newEngine(public.Tier("default", same), public.Tier(limit.CallerTier, same))
	expect := func(req limit.Request, remaining int64) {
		t.Helper()
		if v, err := e.Check(t.Context(), req); err != nil || v.Remaining != remaining {
			t.Errorf("%+v: %d remain, want %d: %v", req, v.Remaining, remaining, err)
		}
	}
	expect(limit.Request{Key: "k", Limit: loginLimit()}, 4)
	expect(limit.Request{Key: "k", Limit: loginLimit(), Tier: "unknown", Route: "GET /a"}, 3)
	expect(limit.Request{Key: "k"}, 4)
	expect(limit.Request{Key: "k", Tier: limit.CallerTier}, 4)
	expect(limit.Request{Key: "other", Limit: loginLimit()}, 4)
	raised, renamed, bucket := loginLimit(), loginLimit(), loginLimit()
	raised.Limit = 10
	renamed.Name = "signup"
	bucket.Algorithm = limit.TokenBucket
	expect(limit.Request{Key: "k", Limit: raised}, 7)
	expect(limit.Request{Key: "k", Limit: renamed}, 4)
	expect(limit.Request{Key: "k", Limit: bucket}, 4)

	_, counter, err := e.Inspect(t.Context(), limit.Request{Key: "k", Limit: loginLimit()})
	name, _ := counter.Parse()
	if err != nil || !name.InCode() || string(name.Rule) != "login" || !slices.Equal(name.List(), []string{keyname.Hide("k")}) {
		t.Errorf("the counter is %+v: %v", name, err)
	}
}

func TestCallerLimitHasABackstopForClaimedKeys(t *testing.T) {
	e := newEngine()
	for i := range 51 {
		req := limit.Request{Key: fmt.Sprint(i), Claimed: true, IP: netip.MustParseAddr("192.0.2.1"), Limit: loginLimit()}
		v, err := e.Check(t.Context(), req)
		if err != nil || v.Allowed != (i < 50) || v.Rule.Tier != limit.CallerTier {
			t.Fatalf("key %d: %+v, %v", i, v, err)
		}
	}
}

func TestInvalidCallerLimits(t *testing.T) {
	for field, spoil := range map[string]func(*limit.CallerLimit){
		"name":      func(l *limit.CallerLimit) { l.Name = "\xff" },
		"algorithm": func(l *limit.CallerLimit) { l.Algorithm = 200 },
		"limit":     func(l *limit.CallerLimit) { l.Limit = -1 },
		"window":    func(l *limit.CallerLimit) { l.Window = 0 },
		"timezone":  func(l *limit.CallerLimit) { l.Timezone = "Asia/Tokyo" },
		"burst":     func(l *limit.CallerLimit) { l.Burst = 1 },
		"estimate":  func(l *limit.CallerLimit) { l.Estimate = -1 },
		"starts":    func(l *limit.CallerLimit) { l.Algorithm, l.Starts = limit.TokenBucket, limit.StartsFirstRequest },
	} {
		l := loginLimit()
		spoil(l)
		for _, check := range checkers(t, newEngine()) {
			_, err := check(limit.Request{Key: "k", Limit: l})
			expectRefusal(t, err, "limit."+field, "")
		}
	}
}

func TestCallerLimitsCanBeUnavailable(t *testing.T) {
	const words = "caller_limits: false"
	e := newEngine()
	req := limit.Request{Key: "k", Limit: loginLimit()}
	if _, err := e.Check(t.Context(), req); err != nil {
		t.Fatal(err)
	}
	e.cfg.NoCallerLimits = true
	for _, check := range checkers(t, e) {
		_, err := check(req)
		expectRefusal(t, err, "limit", words)
	}
	_, err := e.Refund(t.Context(), req)
	expectRefusal(t, err, "limit", words)
	_, _, err = e.Reserve(t.Context(), req)
	expectRefusal(t, err, "limit", words)
	_, _, err = e.Inspect(t.Context(), req)
	expectRefusal(t, err, "limit", words)
}

func TestCompiledLimitsAreBoundedAndFreed(t *testing.T) {
	clock := now
	c := newCallerLimits(&Config{Now: func() int64 { return clock }})
	use := func(n int) {
		t.Helper()
		l := limit.CallerLimit{Name: fmt.Sprint("shop-", n), Algorithm: limit.FixedWindow, Limit: 5, Window: time.Hour}
		compiled, err := c.compile(l, "")
		if err != nil || compiled.Rule().Name != l.Name {
			t.Fatalf("%s is compiled to %+v, %v", l.Name, compiled, err)
		}
	}
	expectKept := func(want int) {
		t.Helper()
		if len(c.inUse) != want || len(c.byName) != want {
			t.Errorf("%d limits with %d names are kept, want %d", len(c.inUse), len(c.byName), want)
		}
	}
	for n := range cachedCallerLimits + 100 {
		use(n)
	}
	expectKept(cachedCallerLimits)

	clock += int64(callerLimitIdle / 2)
	use(0)
	clock += int64(callerLimitIdle / 2)
	use(-1)
	expectKept(2)
	use(1) // it has been dropped, but its variant is still cached
	expectKept(3)
}

func TestKnownCallerLimitDoesNotAllocate(t *testing.T) {
	e := newEngine()
	set, m := e.cfg.Rules.Set(), e.newMatches()
	req := limit.Request{Key: "k", Limit: loginLimit()}
	allocations := testing.AllocsPerRun(100, func() {
		if err := e.match(set, &req, &m); err != nil {
			t.Fatal(err)
		}
	})
	if allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}

func TestListsApplyToCallerLimits(t *testing.T) {
	set, err := rules.Parse("rules.yaml", []byte("tiers: {default: []}\nblocked: [{client: bad}]\nexempt: [{route: GET /healthz}]"))
	if err != nil {
		t.Fatal(err)
	}
	e := newEngine()
	e.cfg.Rules = &local{set: set}
	for name, check := range checkers(t, e) {
		v, err := check(limit.Request{Key: "bad", Limit: loginLimit()})
		if err != nil || v.Reason != limit.Blocked {
			t.Errorf("%s, blocked: %+v, %v", name, v, err)
		}
		v, err = check(limit.Request{Key: "k", Route: "GET /healthz", Cost: 6, Limit: loginLimit()})
		if err != nil || !v.Allowed {
			t.Errorf("%s, exempt: %+v, %v", name, v, err)
		}
	}
}
