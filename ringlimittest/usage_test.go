package ringlimittest_test

import (
	"errors"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

const usageRules = `
exempt: [{client: monitoring}, {route: GET /healthz}]
blocked: [{client: mallory, until: 2000-01-02T00:00:00Z}]
tiers:
  default:
    - {name: daily, algorithm: fixed_window, limit: 100, window: 24h}
    - {name: trial, algorithm: fixed_window, limit: 1, window: 24h, shadow: true}
    - {name: search, route_pattern: GET /search, algorithm: token_bucket, limit: 1, window: 1s, burst: 10}
    - {name: jobs, route_pattern: POST /jobs, algorithm: concurrency, limit: 2}
    - {name: logins, route_pattern: POST /login, by: [ip], algorithm: sliding_window_log, limit: 1, window: 1m, block_for: 1h}
`

func usageLimiter(t *testing.T) *ringlimittest.Limiter {
	t.Helper()
	set, err := rules.Parse("rules.yaml", []byte(usageRules))
	if err != nil {
		t.Fatal(err)
	}
	return ringlimittest.New(set)
}

func usageOf(t *testing.T, l *ringlimittest.Limiter, req limit.Request) limit.Usage {
	t.Helper()
	usage, err := l.Usage(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	return usage
}

func TestUsageCoversAllRoutesAndChargesNothing(t *testing.T) {
	l := usageLimiter(t)
	start := l.Now()
	_, err1 := l.Check(t.Context(), limit.Request{Key: "alice", Cost: 30})
	_, err2 := l.Check(t.Context(), limit.Request{Key: "alice", Cost: 6, Route: "GET /search"})
	_, _, err3 := l.Reserve(t.Context(), limit.Request{Key: "alice", Cost: 5})
	_, _, err4 := l.Reserve(t.Context(), limit.Request{Key: "alice", Route: "POST /jobs", AsRuled: true})
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		t.Fatal(err)
	}
	l.Advance(2 * time.Second)
	want := []limit.LimitUsage{
		{Rule: "daily", Limit: 100, Used: 42, Remaining: 58, InUse: 5, ResetAt: start.Add(24 * time.Hour)},
		{Rule: "search", Limit: 10, Used: 4, Remaining: 6, ResetAt: start.Add(6 * time.Second)},
		{Rule: "jobs", Limit: 2, Used: 1, Remaining: 1, InUse: 1, ResetAt: l.Now()},
	}
	for _, req := range []limit.Request{{Key: "alice", Cost: 7}, {Key: "alice", Route: "GET /healthz"}} {
		got := usageOf(t, l, req)
		got.Limits = slices.DeleteFunc(got.Limits, func(u limit.LimitUsage) bool { return slices.Contains(want, u) })
		if len(got.Limits) > 0 || len(usageOf(t, l, req).Limits) != len(want) || got.Exempt || got.Blocked {
			t.Errorf("%+v: got %+v, want %+v", req, usageOf(t, l, req), want)
		}
	}
}

func TestUsageShowsBlocksAndExemptions(t *testing.T) {
	l := usageLimiter(t)
	if got := usageOf(t, l, limit.Request{Key: "monitoring"}); !got.Exempt || len(got.Limits) > 0 {
		t.Errorf("exempt client: %+v", got)
	}
	if got := usageOf(t, l, limit.Request{Key: "mallory"}); !got.Blocked || !got.BlockedUntil.Equal(l.Now().Add(24*time.Hour)) {
		t.Errorf("blocked client: %+v", got)
	}

	login := limit.Request{Key: "bob", Route: "POST /login", IP: netip.MustParseAddr("192.0.2.1"), Claimed: true}
	logins := func() limit.LimitUsage {
		limits := usageOf(t, l, login).Limits
		if len(limits) != 4 {
			t.Fatalf("want four rules and no backstop: %+v", limits)
		}
		return limits[slices.IndexFunc(limits, func(u limit.LimitUsage) bool { return u.Rule == "logins" })]
	}
	for range 2 {
		if got := logins(); !got.BlockedUntil.IsZero() {
			t.Errorf("blocked before any denial: %+v", got)
		}
		if _, err := l.Check(t.Context(), login); err != nil {
			t.Fatal(err)
		}
	}
	end := l.Now().Add(time.Hour)
	l.Advance(10 * time.Minute)
	if got := logins(); !got.BlockedUntil.Equal(end) || got.Used != 0 || got.Remaining != 0 {
		t.Errorf("during the block: %+v", got)
	}
}

func TestUsageRefusesBadInput(t *testing.T) {
	for field, req := range map[string]limit.Request{"key": {}, "tier": {Key: "alice", Tier: "gold"}} {
		_, err := usageLimiter(t).Usage(t.Context(), req)
		if input, ok := errors.AsType[*limit.InputError](err); !ok || input.Field != field {
			t.Errorf("%+v: %v", req, err)
		}
	}
}
