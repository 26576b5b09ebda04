package ringlimittest_test

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

// With 75 requests a second for a limit of 50, all turns go to requests that can wait for them.
func TestLawOverloadedQueueWastesNoTurn(t *testing.T) {
	const queue = `{name: queue, algorithm: leaky_bucket, limit: 50, window: 1s, burst: 1000`
	own := &limit.CallerLimit{Name: "queue", Algorithm: limit.LeakyBucket, Limit: 50, Window: time.Second, Burst: 1000}
	tests := map[string]struct {
		rules string
		req   limit.Request
		batch bool
	}{
		"one limit":  {rules: queue + `}`},
		"in a batch": {rules: queue + `}`, batch: true},
		"own limit":  {rules: queue + `}`, req: limit.Request{Limit: own}},
		"block_for":  {rules: queue + `, block_for: 1h}`},
		// The quota lasts only if the denied requests are not charged.
		"with a quota":      {rules: queue + `}, {name: quota, algorithm: fixed_window, limit: 560, window: 1h}`},
		"with a slot":       {rules: queue + `}, {name: slot, algorithm: concurrency, limit: 1}`, req: limit.Request{Holds: new(limit.Holds)}},
		"held queue":        {rules: queue + `, estimate: 1}`, req: limit.Request{Holds: new(limit.Holds)}},
		"with a fast queue": {rules: `{name: fast, algorithm: leaky_bucket, limit: 60, window: 1s, burst: 1000}, ` + queue + `}`},
		"with a shadow":     {rules: queue + `}, {name: trial, algorithm: leaky_bucket, limit: 1, window: 1s, burst: 1000, shadow: true}`},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			l := limiterWith(t, test.rules)
			req := test.req
			req.Key = "provider"
			req.MaxDelay = time.Second
			allowed := 0
			for i := range 750 {
				v := decideAndSettle(t, l, req, test.batch)
				if v.Delay > req.MaxDelay || !v.Allowed && (v.Reason != limit.TurnTooLate || v.RetryAfter <= 0) {
					t.Fatalf("request %d: %+v", i, v)
				}
				if v.Allowed && i >= 375 {
					allowed++
				}
				l.Advance(time.Second / 75)
			}
			if allowed < 249 || allowed > 251 {
				t.Errorf("%d requests were allowed, want 250", allowed)
			}
		})
	}
}

func TestMaxDelay(t *testing.T) {
	l := limiterWith(t, `{name: queue, algorithm: leaky_bucket, limit: 1, window: 1s, burst: 10}`)
	steps := []struct {
		maxDelay, delay, retryAfter time.Duration
		peek                        bool
	}{
		{maxDelay: -1},
		{maxDelay: -1, retryAfter: time.Second},
		{maxDelay: time.Second - 1, retryAfter: 1},
		{maxDelay: time.Second - 1, retryAfter: 1, peek: true},
		{maxDelay: time.Second, delay: time.Second},
		{delay: 2 * time.Second},
	}
	for i, step := range steps {
		v := decideAndSettle(t, l, limit.Request{Key: "k", MaxDelay: step.maxDelay, Peek: step.peek}, false)
		if v.Allowed != (step.retryAfter == 0) || v.Delay != step.delay || v.RetryAfter != step.retryAfter {
			t.Errorf("step %d: %+v, want %+v", i, v, step)
		}
	}
	if v, err := l.Refund(t.Context(), limit.Request{Key: "k", MaxDelay: 1}); err != nil || v.ResetAfter != 2*time.Second {
		t.Errorf("a refund must ignore MaxDelay: %+v, %v", v, err)
	}
}

func limiterWith(t *testing.T, list string) *ringlimittest.Limiter {
	t.Helper()
	set, err := rules.Parse("rules.yaml", []byte("tiers: {default: ["+list+"]}"))
	if err != nil {
		t.Fatal(err)
	}
	return ringlimittest.New(set)
}

func decideAndSettle(t *testing.T, l *ringlimittest.Limiter, req limit.Request, batch bool) (v limit.Verdict) {
	t.Helper()
	if req.Holds != nil {
		req.Holds = new(limit.Holds)
		defer func() { req.Holds.Hold().Settle(limit.AsHeld) }()
	}
	var err error
	if batch {
		l.CheckAll(t.Context(), []limit.Request{req}, func(_ int, answer *limit.Verdict, failure error) {
			if err = failure; err == nil {
				v = *answer
			}
		})
	} else {
		v, err = l.Check(t.Context(), req)
	}
	if err != nil {
		t.Fatal(err)
	}
	return v
}
