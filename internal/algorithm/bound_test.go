package algorithm

import (
	"math/big"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/limit"
)

// admission is an admitted request, with the counter's time.
type admission struct{ at, cost, delay int64 }

// In no stretch of time does an algorithm admit more than it promises, even if the clock steps
// back now and then. This check does not use the model.
func TestNeverMoreThanPromised(t *testing.T) {
	everyAlgorithm(t, func(t *rapid.T, x *subject) {
		var admitted []admission
		for range rapid.IntRange(1, 60).Draw(t, "asks") {
			switch rapid.IntRange(0, 9).Draw(t, "clock") {
			case 0:
				x.back(t)
			case 1, 2, 3, 4:
				x.pass(t)
			}
			at := x.model.clock(x.now)
			cost := x.cost(t)
			if v := x.take(t, cost); v.Allowed {
				admitted = append(admitted, admission{at, cost, int64(v.Delay)})
			}
		}
		x.checkBound(t, admitted)
	})
}

func (x *subject) checkBound(t *rapid.T, admitted []admission) {
	switch x.rule.Algorithm {
	case limit.FixedWindow:
		if x.rule.Starts == limit.StartsFirstRequest {
			checkFirstRequests(t, x.rule.Spec, admitted)
			return
		}
		checkWindows(t, x.rule.Spec, admitted)
	case limit.SlidingWindowLog:
		checkSliding(t, x.rule.Spec, admitted)
	case limit.SlidingWindowCounter:
		checkEstimate(t, x.rule.Spec, admitted)
	default:
		checkRate(t, x.rule, admitted)
		if x.rule.Algorithm == limit.LeakyBucket && !x.rule.Police {
			checkDepartures(t, x.rule.Spec, admitted)
		}
	}
}

// checkRate checks that at most capacity + rate·T is admitted in any stretch of length T.
func checkRate(t *rapid.T, r *Rule, admitted []admission) {
	for i := range admitted {
		sum := new(big.Rat)
		for _, a := range admitted[i:] {
			sum.Add(sum, integer(a.cost))
			came := times(integer(a.at-admitted[i].at), ratio(r.Limit, int64(r.Window)))
			if bound := came.Add(came, integer(r.Capacity())); sum.Cmp(bound) > 0 {
				t.Fatalf("%v admitted from %d to %d; at most %v were promised", sum, admitted[i].at, a.at, bound)
			}
		}
	}
}

// checkDepartures checks that requests leave one after the other, at the rate and no later;
// rounding may take a nanosecond.
func checkDepartures(t *rapid.T, s limit.Spec, admitted []admission) {
	for i := 1; i < len(admitted); i++ {
		last, next := admitted[i-1], admitted[i]
		serves := times(integer(last.cost), ratio(int64(s.Window), s.Limit))
		free := new(big.Rat).Add(integer(last.at+last.delay), serves)
		early := minus(free, integer(next.at+next.delay))
		if early.Cmp(integer(1)) > 0 {
			t.Fatalf("leaves %v ns before its turn", early)
		}
		if next.delay > 0 && early.Cmp(integer(-1)) <= 0 {
			t.Fatalf("waits for longer than its turn: %v ns", early)
		}
	}
}

// checkWindows checks that at most limit is admitted in each aligned window.
func checkWindows(t *rapid.T, s limit.Spec, admitted []admission) {
	label, sums := labels(s), map[string]int64{}
	for _, a := range admitted {
		if sums[label(a.at)] += a.cost; sums[label(a.at)] > s.Limit {
			t.Fatalf("%d admitted in window %s", sums[label(a.at)], label(a.at))
		}
	}
}

// checkFirstRequests checks that at most limit is admitted in each window that a request has started.
func checkFirstRequests(t *rapid.T, s limit.Spec, admitted []admission) {
	var began, sum int64
	for i, a := range admitted {
		if i == 0 || a.at-began >= int64(s.Window) {
			began, sum = a.at, 0
		}
		if sum += a.cost; sum > s.Limit {
			t.Fatalf("%d admitted from %d to %d", sum, began, a.at)
		}
	}
}

// checkSliding checks that at most limit is admitted in any window, however aligned.
func checkSliding(t *rapid.T, s limit.Spec, admitted []admission) {
	for i := range admitted {
		sum := int64(0)
		for _, a := range admitted[i:] {
			if a.at-admitted[i].at >= int64(s.Window) {
				break
			}
			if sum += a.cost; sum > s.Limit {
				t.Fatalf("%d admitted from %d to %d", sum, admitted[i].at, a.at)
			}
		}
	}
}

// checkEstimate checks that p·(W−e) + c·W <= limit·W after each admission.
func checkEstimate(t *rapid.T, s limit.Spec, admitted []admission) {
	w := big.NewInt(int64(s.Window))
	counts := map[int64]int64{}
	for _, a := range admitted {
		n, e := a.at/int64(s.Window), a.at%int64(s.Window)
		counts[n] += a.cost
		sum := new(big.Int).Mul(big.NewInt(counts[n-1]), new(big.Int).Sub(w, big.NewInt(e)))
		sum.Add(sum, new(big.Int).Mul(big.NewInt(counts[n]), w))
		if sum.Cmp(new(big.Int).Mul(big.NewInt(s.Limit), w)) > 0 {
			t.Fatalf("at %d the estimate is above the limit: p %d, c %d", a.at, counts[n-1], counts[n])
		}
	}
}
