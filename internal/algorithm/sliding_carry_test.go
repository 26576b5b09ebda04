package algorithm

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/limit"
)

func slidingRule(t *rapid.T, algorithm limit.Algorithm, n int64, window time.Duration) *Rule {
	rule, err := NewRule(limit.Spec{Algorithm: algorithm, Limit: n, Window: window})
	if err != nil {
		t.Fatal(err)
	}
	return rule
}

// A client sends requests under a sliding counter, and then under a log with the same limit. After the change, it gets
// no request that an exact log of all its requests would deny. Each denial names the exact wait, and two windows later
// the log is exact.
func TestLawACounterThatBecomesALogAllowsNothingEarly(t *testing.T) {
	const window = time.Minute
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.Int64Range(1, MaxExact).Draw(t, "limit")
		counter, log := slidingRule(t, limit.SlidingWindowCounter, n, window), slidingRule(t, limit.SlidingWindowLog, n, window)
		var state State
		var allowedAt []int64
		now := int64(1_700_000_000 * time.Second)
		pause := func() { now += rapid.Int64Range(0, int64(window)*2/n).Draw(t, "pause") }
		for range rapid.IntRange(0, 60).Draw(t, "requests before") {
			pause()
			var v limit.Verdict
			if state, v = counter.Take(state, now, 1); v.Allowed {
				allowedAt = append(allowedAt, now)
			}
		}

		changedAt, stored := now, counter
		for range 80 {
			pause()
			var v limit.Verdict
			if log.ApplyCarried(stored, &Charge{Cost: 1}, &state, &v, now) {
				stored = log
			}
			fits := int64(len(allowedAt)) < n || now-allowedAt[int64(len(allowedAt))-n] >= int64(window)
			if v.Allowed && !fits || !v.Allowed && fits && now-changedAt >= int64(2*window) {
				t.Fatalf("%v after the change: %+v", time.Duration(now-changedAt), v)
			}
			if v.Allowed {
				allowedAt = append(allowedAt, now)
				continue
			}
			allowsAfter := func(wait time.Duration) bool {
				at := now + int64(wait)
				return log.Peek(log.Carry(stored, frozen(state), at), at, 1).Allowed
			}
			if !allowsAfter(v.RetryAfter) || allowsAfter(v.RetryAfter-1) || v.ResetAfter < v.RetryAfter {
				t.Fatalf("the wait is not exact: %+v", v)
			}
		}
	})
}

// A log that becomes a counter has the usage that the counter would have for the log's requests.
func TestLawALogThatBecomesACounterKeepsItsUsage(t *testing.T) {
	const window = time.Minute
	rapid.Check(t, func(t *rapid.T) {
		log, counter := slidingRule(t, limit.SlidingWindowLog, MaxExact, window), slidingRule(t, limit.SlidingWindowCounter, MaxExact+1, window)
		var state, model State
		var allowedAt []int64
		now := int64(1_700_000_000 * time.Second)
		for range rapid.IntRange(0, 60).Draw(t, "requests") {
			now += rapid.Int64Range(0, int64(window/10)).Draw(t, "pause")
			var v limit.Verdict
			if state, v = log.Take(state, now, 1); v.Allowed {
				allowedAt = append(allowedAt, now)
			}
		}
		for _, at := range allowedAt {
			if now-at < int64(window) {
				model, _ = counter.Take(model, at, 1)
			}
		}
		used := counter.Used(counter, model, now)
		var v limit.Verdict
		counter.ApplyCarried(log, &Charge{Mode: Peek, Cost: MaxExact + 1}, &state, &v, now)
		if v.Remaining != MaxExact+1-used || counter.Used(log, state, now) != used || v.RetryAfter != log.Peek(state, now, 1).ResetAfter {
			t.Fatalf("%d were used: %+v", used, v)
		}
	})
}

func TestLawUsageExpiresWhileACounterMovesBetweenTheAlgorithms(t *testing.T) {
	const window = time.Minute
	rapid.Check(t, func(t *rapid.T) {
		rules := []*Rule{slidingRule(t, limit.SlidingWindowLog, MaxExact, window), slidingRule(t, limit.SlidingWindowCounter, 100, window)}
		var state State
		var allowedAt []int64
		stored := rules[0]
		now := int64(1_700_000_000 * time.Second)
		for range 100 {
			now += rapid.Int64Range(0, int64(window/2)).Draw(t, "pause")
			for len(allowedAt) > 0 && now-allowedAt[0] >= int64(2*window) {
				allowedAt = allowedAt[1:]
			}
			rule := rules[rapid.IntRange(0, 1).Draw(t, "rule")]
			if used := rule.Used(stored, state, now); used > int64(len(allowedAt)) {
				t.Fatalf("%d are used, but the last two windows had %d requests", used, len(allowedAt))
			}
			var v limit.Verdict
			if rule.ApplyCarried(stored, &Charge{Cost: 1}, &state, &v, now) {
				stored = rule
				allowedAt = append(allowedAt, now)
			}
		}
	})
}

// A client sends evenly at up to 85% of its limit while a deploy changes the algorithm. Old and new instances take turns for a while.
func TestLawASteadyClientIsAllowedWhileACounterBecomesASlidingWindow(t *testing.T) {
	const window = time.Hour
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.Int64Range(100, 300).Draw(t, "limit")
		counter, sliding := slidingRule(t, limit.SlidingWindowCounter, n, window), slidingRule(t, limit.SlidingWindow, n, window)
		perWindow := rapid.Int64Range(n/2, n*85/100).Draw(t, "requests per window")
		deployAt := rapid.Int64Range(0, 2*perWindow).Draw(t, "first request of the deploy")
		deployEnd := deployAt + rapid.Int64Range(0, perWindow).Draw(t, "requests during the deploy")
		var state State
		stored := counter
		for i := range 5 * perWindow {
			rule := sliding
			if i < deployAt || i < deployEnd && rapid.Bool().Draw(t, "old instance") {
				rule = counter
			}
			var v limit.Verdict
			now := start + i*(int64(window)/perWindow+1)
			if !rule.ApplyCarried(stored, &Charge{Cost: 1}, &state, &v, now) {
				t.Fatalf("request %d was denied by %v: %+v", i, rule.Algorithm, v)
			}
			stored = rule
			if used := n - v.Remaining; i >= perWindow && used < perWindow*8/10 {
				t.Fatalf("only %d of %d requests are counted at request %d", used, perWindow, i)
			}
		}
	})
}

// A counter that becomes a SlidingWindow never has more quota than it would have as a counter, and names the exact wait. If its
// limit was used up within one of its windows, it allows nothing until a whole window has passed.
func TestLawACounterThatBecomesASlidingWindowAllowsNothingEarly(t *testing.T) {
	const window = time.Minute
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.SampledFrom([]int64{1, 2, 5, 20, 21, 100, 5_000_000, limit.MaxLimit}).Draw(t, "limit")
		counter, sliding := slidingRule(t, limit.SlidingWindowCounter, n, window), slidingRule(t, limit.SlidingWindow, n, window)
		var state State
		now := start
		var usedUpAt int64
		for range rapid.IntRange(1, 4).Draw(t, "requests") {
			now += rapid.Int64Range(0, int64(window)).Draw(t, "pause")
			cost := min(n, rapid.Int64Range(1, 2*n).Draw(t, "cost"))
			var v limit.Verdict
			state, v = counter.Take(state, now, cost)
			if v.Allowed && cost == n {
				usedUpAt = now
			}
		}
		now += rapid.Int64Range(0, int64(window)).Draw(t, "pause")
		if now%int64(window) >= int64(window)-MaxExact { // too close to the end of a window to be divided
			now += MaxExact
		}

		peek := &Charge{Mode: Peek, Cost: rapid.Int64Range(1, n).Draw(t, "cost")}
		var v limit.Verdict
		sliding.ApplyCarried(counter, peek, &state, &v, now)
		if v.Remaining > counter.Peek(state, now, 1).Remaining || v.Allowed && now-usedUpAt < int64(window) {
			t.Fatalf("%+v has the verdict %+v", state, v)
		}
		if v.Allowed {
			return
		}
		var early, timely limit.Verdict
		sliding.ApplyCarried(counter, peek, &state, &early, now+int64(v.RetryAfter)-MaxExact)
		sliding.ApplyCarried(counter, peek, &state, &timely, now+int64(v.RetryAfter))
		if early.Allowed && v.RetryAfter > MaxExact || !timely.Allowed {
			t.Fatalf("the wait is not exact: %+v", v)
		}
	})
}
