package node

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

func applyText(t *testing.T, n *Node, format string, args ...any) {
	t.Helper()
	if err := putRules(n, parseRules(t, fmt.Sprintf(format, args...))); err != nil {
		t.Fatal(err)
	}
}

func TestNobodyWaitsLongerThanTheNewRuleAllows(t *testing.T) {
	t.Parallel()
	const text = "tiers: {default: [{name: api, algorithm: %s, limit: %d, window: %s}%s]}"
	const secondRule = ", {name: wide, by: [everyone], algorithm: token_bucket, limit: 100000, window: 1s}"
	for _, test := range []struct {
		algorithm   string
		longestWait time.Duration
	}{
		{"sliding_window", 2 * time.Second},
		{"sliding_window_log", 2 * time.Second},
		{"sliding_window_counter", 2020 * time.Millisecond},
		{"fixed_window", 2 * time.Second},
		{"token_bucket", 20 * time.Millisecond},
	} {
		for _, beside := range []string{"", secondRule} {
			bubble.Test(t, func(t *testing.T) {
				n := start(t, newMemory().config(t, 0, parseRules(t, fmt.Sprintf(text, test.algorithm, 1000, "30d", beside))))
				defer stop(t, n)
				check(t, n, limit.Request{Key: "waits", Cost: 900})
				check(t, n, limit.Request{Key: "rests", Cost: 900})
				applyText(t, n, text, test.algorithm, 100, "2s", beside)

				told := check(t, n, limit.Request{Key: "waits"})
				reset := check(t, n, limit.Request{Key: "rests"}).ResetAfter
				if told.Allowed || told.RetryAfter > test.longestWait {
					t.Fatalf("%+v: the first request gets %+v", test, told)
				}
				time.Sleep(told.RetryAfter)
				if v := check(t, n, limit.Request{Key: "waits"}); !v.Allowed {
					t.Errorf("%+v: after %v, a request gets %+v", test, told.RetryAfter, v)
				}
				time.Sleep(reset - told.RetryAfter)
				if v := check(t, n, limit.Request{Key: "rests", Cost: 100}); !v.Allowed || reset > 4*time.Second {
					t.Errorf("%+v: after the reset in %v, the whole limit gets %+v", test, reset, v)
				}
			})
		}
	}
}

func TestNobodyWaitsLongerThanASmallerBurstAllows(t *testing.T) {
	t.Parallel()
	const unit = 36 * time.Second
	withBurst := func(burst, cost int64) limit.Request {
		l := &limit.CallerLimit{Name: "api", Algorithm: limit.TokenBucket, Limit: 100, Window: time.Hour, Burst: burst}
		return limit.Request{Key: "ann", Cost: cost, Limit: l}
	}
	bubble.Test(t, func(t *testing.T) {
		n := start(t, newMemory().config(t, 0, parseRules(t, "tiers: {default: []}")))
		defer stop(t, n)
		check(t, n, withBurst(1000, 1000))
		for range 20 { // two releases run side by side, and together get only the rate
			for _, burst := range []int64{10, 1000} {
				v := check(t, n, withBurst(burst, 1))
				if v.Allowed || v.RetryAfter != unit {
					t.Fatalf("with a burst of %d, a request gets %+v", burst, v)
				}
			}
			time.Sleep(unit)
			if v := check(t, n, withBurst(1000, 1)); !v.Allowed || v.Remaining != 0 {
				t.Fatalf("after the wait, a request gets %+v", v)
			}
		}
		reset := check(t, n, withBurst(10, 1)).ResetAfter
		time.Sleep(reset)
		if v := check(t, n, withBurst(10, 10)); !v.Allowed || reset != 10*unit {
			t.Errorf("after the reset in %v, the whole burst gets %+v", reset, v)
		}
	})
}

func TestEnforcementOfADryRunStartsAtZero(t *testing.T) {
	t.Parallel()
	const text = "tiers: {default: [{name: login, algorithm: sliding_window_log, limit: 3, window: 1h, block_for: 5h, shadow: %t}]}"
	bubble.Test(t, func(t *testing.T) {
		s := newSite(t, "a", 2, rules.PlainNames, fmt.Sprintf(text, true))
		defer s.stop()
		for range 10 {
			check(t, s.nodes[0], limit.Request{Key: "ann"})
		}
		rows := allUsage(t, s.nodes[1], status.CounterFilter{})
		if len(rows) != 1 || !rows[0].Shadow || rows[0].State != status.LimitBlocked {
			t.Errorf("the export of the dry run is %+v", rows)
		}
		applyText(t, s.nodes[0], text, false)
		time.Sleep(time.Second)
		s.wantLeft(3, limit.Request{Key: "ann"})
	})
}

func TestUsageShowsEachPeriodOfOneName(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newSite(t, "a", 2, rules.PlainNames, "tiers: {default: []}")
		defer s.stop()
		s.wantLeft(3, limit.Request{Key: "ann", Limit: &limit.CallerLimit{Name: "api", Limit: 3, Window: time.Hour}})
		check(t, s.nodes[0], limit.Request{Key: "ann", Cost: 4, Limit: &limit.CallerLimit{Name: "api", Limit: 100, Window: 24 * time.Hour}})
		usage, err := s.nodes[1].FindCustomer(t.Context(), status.Subject{Name: "ann"}, limit.Request{})
		used := map[int64]int64{}
		for _, l := range usage.Limits {
			used[l.Limit] = l.Used
		}
		if err != nil || !maps.Equal(used, map[int64]int64{3: 3, 100: 4}) {
			t.Errorf("the usage is %+v, %v", usage, err)
		}
	})
}
