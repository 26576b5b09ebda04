package region

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/simkit"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// slowWindow is so long that a bucket refills less than a unit in a minute.
const slowWindow = 200 * 24 * time.Hour

// forEachAlgorithm runs a test in a world that forgets no charge, and passes it the world's rule with half the limit.
func forEachAlgorithm(t *testing.T, f faults, test func(t *testing.T, w *world, lowered *algorithm.Rule)) {
	for i, rule := range algorithms(slowWindow) {
		t.Run(rule.Algorithm.String(), func(t *testing.T) {
			t.Parallel()
			w := newWorld(rule, i, f)
			w.Now = 100 * int64(slowWindow)
			test(t, w, simkit.Rules(whole/2, slowWindow, limit.ScopeGlobal)[i])
		})
	}
}

func (w *world) idle(d time.Duration) { w.run(d, func(time.Duration, int) float64 { return 0 }) }

func (w *world) setRule(s *site, rule *algorithm.Rule) {
	s.rule = rule
	s.table.AuditAgain()
}

// take asks for so many units, ten at a time, for at most ten seconds, and returns how many were admitted.
func (w *world) take(s *site, units int64) (admitted int64) {
	for end := w.Now + int64(10*time.Second); w.Now < end && admitted < units; {
		var v limit.Verdict
		_ = s.table.Decide(w.Now, w.call(s, min(10, units-admitted)), &v)
		if v.Allowed {
			admitted += min(10, units-admitted)
		} else {
			w.idle(50 * time.Millisecond)
		}
	}
	return admitted
}

// wantLeft checks what all regions together have left. It may be less than want by the tolerance.
func (w *world) wantLeft(t *testing.T, when string, want, tolerance int64) {
	t.Helper()
	var left int64
	for _, s := range w.regions {
		var v limit.Verdict
		look := w.call(s, 1)
		look.Mode = algorithm.Refund // unlike a Peek, it is no demand
		look.Cost = 0
		_ = s.table.Decide(w.Now, look, &v)
		left += v.Remaining
	}
	if left > want || left < want-tolerance {
		t.Errorf("%s: %d units are left, want %d", when, left, want)
	}
}

// reserve asks for a hold until it is admitted, and waits between the attempts as it is told to.
func (w *world) reserve(t *testing.T, s *site, kind algorithm.HoldKind, units int64) algorithm.HoldRef {
	t.Helper()
	var v limit.Verdict
	for range 3 {
		c := w.call(s, units)
		w.serial++
		c.Hold = algorithm.HoldRef{Requester: 1, Serial: w.serial, Kind: kind}
		_ = s.table.Decide(w.Now, c, &v)
		if v.Allowed && v.Held == min(units, whole) {
			return c.Hold
		}
		if v.RetryAfter == 0 || v.RetryAfter > 2*time.Second {
			break
		}
		w.idle(v.RetryAfter + step)
	}
	t.Fatalf("a hold of %d units: %+v", units, v)
	return algorithm.HoldRef{}
}

func (w *world) cutOff(s *site, d time.Duration) {
	for other := range w.regions {
		w.cut[s.index][other] = w.Now + int64(d)
		w.cut[other][s.index] = w.Now + int64(d)
	}
}

// retire takes a region's share away, as if it never had one.
func (w *world) retire(s *site) {
	for _, each := range w.regions {
		weights := map[string]int64{"a": 1, "b": 1, "c": 1}
		delete(weights, nameOf(s.index))
		each.parts = &parts{history: begin(nameOf(each.index), weights)}
	}
}

func TestLawAnExcessIsCountedOnce(t *testing.T) {
	for name, f := range map[string]faults{"reliable": {}, "older lenders": {older: true}} {
		t.Run(name, func(t *testing.T) {
			forEachAlgorithm(t, f, func(t *testing.T, w *world, lowered *algorithm.Rule) {
				a := w.regions[0]
				used := w.take(a, 1500+w.Int64N(500)) + w.take(w.regions[1], w.Int64N(900))
				replica := w.export(a)
				w.cutOff(a, 5*time.Second)
				for _, s := range w.regions {
					w.After(time.Duration(w.Int64N(int64(8*time.Second))), func() { w.setRule(s, lowered) })
				}
				w.idle(40 * time.Second)
				w.wantLeft(t, "after the change", whole/2-used, 3) // each region may round
				w.move(a, replica)
				w.move(w.regions[2], nil)
				w.idle(10 * time.Second)
				w.wantLeft(t, "after the owners changed", whole/2-used, 3+whole/100) // a lender that moves loses the reserves that it has lent
			})
		})
	}
}

// The regions that have run dry must not admit what they regain while another region is still in debt.
func TestLawOneCounterAdmitsAllUsesAfterALimitIsLowered(t *testing.T) {
	const window = 20 * time.Second
	for i, rule := range algorithms(window) {
		t.Run(rule.Algorithm.String(), func(t *testing.T) {
			t.Parallel()
			lowered := simkit.Rules(whole/2, window, limit.ScopeGlobal)[i]
			w := newWorld(rule, 1, faults{})
			w.run(5*time.Second, func(_ time.Duration, region int) float64 { return []float64{0, 0.6, 0.6}[region] })
			w.run(5*time.Second, func(_ time.Duration, region int) float64 { return []float64{1.3, 0, 0}[region] })
			for _, s := range w.regions {
				w.setRule(s, lowered)
			}
			w.idle(3 * time.Second)
			before := len(w.uses)
			w.run(2*window, func(_ time.Duration, region int) float64 { return []float64{0, 1, 1}[region] })
			var state algorithm.State
			for _, u := range w.uses[:before] {
				state, _ = rule.Take(state, u.At, u.Cost)
			}
			state = lowered.Carry(rule, state, w.uses[before].At)
			for k, u := range w.uses[before:] {
				var v limit.Verdict
				state, v = lowered.Take(state, u.At, u.Cost)
				if !v.Allowed {
					t.Fatalf("one counter refuses use %d of %d", k, len(w.uses)-before)
				}
			}
			if after := len(w.uses) - before; after < whole/2 {
				t.Errorf("only %d units were admitted in two windows", after)
			}
		})
	}
}

func TestOtherWeightsMakeNoDebt(t *testing.T) {
	forEachAlgorithm(t, faults{}, func(t *testing.T, w *world, _ *algorithm.Rule) {
		used := w.take(w.regions[0], 900)
		for _, s := range w.regions {
			w.list(s, map[string]int64{"a": 1, "b": 10, "c": 10})
		}
		w.idle(5 * time.Second)
		if w.requests > 0 {
			t.Errorf("%d requests for %d units that the other regions never had", w.requests, used)
		}
	})
}

func TestASettleAboveTheShareIsPassedOn(t *testing.T) {
	for _, retired := range []bool{false, true} {
		t.Run(fmt.Sprint("retired=", retired), func(t *testing.T) {
			forEachAlgorithm(t, faults{}, func(t *testing.T, w *world, _ *algorithm.Rule) {
				a := w.regions[0]
				if retired {
					w.retire(a)
				}
				w.settle(a, w.reserve(t, a, algorithm.Exact, 10), 5000)
				w.idle(10 * time.Second)
				if got := w.take(w.regions[1], whole) + w.take(a, whole); got > 1000 || got < 900 {
					t.Errorf("%d units were admitted, want 1000", got)
				}
			})
		})
	}
}

func TestALongHoldKeepsWhatItBorrowed(t *testing.T) {
	for name, event := range map[string]func(w *world){
		"nothing": func(*world) {},
		"a cut":   func(w *world) { w.cutOff(w.regions[0], 25*time.Second) },
		"a move":  func(w *world) { w.move(w.regions[0], nil) },
	} {
		t.Run(name, func(t *testing.T) {
			forEachAlgorithm(t, faults{}, func(t *testing.T, w *world, _ *algorithm.Rule) {
				a, b := w.regions[0], w.regions[1]
				first := w.reserve(t, a, algorithm.Exact, 3500) // more than the share
				second := w.reserve(t, a, algorithm.Exact, 1000)
				got := w.take(a, 10) // the region's reserve is as large as its latest request
				w.idle(5 * time.Second)
				event(w)
				w.idle(30 * time.Second)
				got += w.take(b, 500)
				w.settle(a, first, 3500)
				w.idle(5 * time.Second)
				got += w.take(b, whole)
				w.settle(a, second, 1000)
				got += w.take(a, whole)
				if got > 1500 || got < 1500-2*whole/100-30 { // a cut costs the reserve
					t.Errorf("%d units were admitted beside the holds, want 1500", got)
				}
			})
		})
	}
}

func TestAnEstimateIsCutToTheWholeLimit(t *testing.T) {
	forEachAlgorithm(t, faults{}, func(t *testing.T, w *world, _ *algorithm.Rule) {
		a, b := w.regions[0], w.regions[1]
		h := w.reserve(t, a, algorithm.Guess, 2*whole)
		w.idle(time.Second)
		if got := w.take(b, whole); got > 0 {
			t.Errorf("%d units were admitted beside a hold of the whole limit", got)
		}
		w.settle(a, h, 100)
		if got := w.take(b, whole) + w.take(a, whole); got > whole-100 || got < whole-200 {
			t.Errorf("%d units were admitted after a cost of 100", got)
		}
	})
}

// A refund can give a lender units again, so a debt that nobody can pay must still be claimed. That takes one request
// to each lender in ten seconds.
func TestARefundGoesToADebtThatNobodyCouldPay(t *testing.T) {
	forEachAlgorithm(t, faults{}, func(t *testing.T, w *world, _ *algorithm.Rule) {
		a, b := w.regions[0], w.regions[1]
		used := w.take(b, 900)
		w.settle(a, w.reserve(t, a, algorithm.Exact, 10), whole-used+500)
		w.idle(30 * time.Second)
		before := w.requests
		w.idle(time.Minute)
		if requests := w.requests - before; requests > 2*6 {
			t.Errorf("the debt took %d requests in a minute", requests)
		}
		refund := w.call(b, 800)
		refund.Mode = algorithm.Refund
		_ = b.table.Decide(w.Now, refund, new(limit.Verdict))
		if got := w.take(b, whole); got > 300 || got < 200 {
			t.Errorf("%d units were admitted after the refund, want 300", got)
		}
	})
}

// Copies of a lender's counter contain its loans. If a merge counted a loan twice, the lender would exceed its share,
// and claim the excess from the other regions.
func TestCopiesOfALoanMakeNoDebt(t *testing.T) {
	for name, merge := range map[string]func(w *world, lender *site){
		"a copy returns to the owner": func(w *world, lender *site) {
			_ = lender.table.Import(0, w.Now, w.export(lender))
		},
		"a stored copy returns to the owner": func(w *world, lender *site) {
			stored := w.export(lender)
			stored[0].Held = 0
			_ = lender.table.Import(0, w.Now, stored)
		},
		"a stored copy of the last window returns to the owner": func(w *world, lender *site) {
			stored, storedAt := w.export(lender), w.Now
			stored[0].Held = 0
			w.idle(4 * time.Second)
			restarted := &site{table: lender.newTable()}
			_ = restarted.table.Import(0, storedAt, stored)
			_ = lender.table.Import(0, w.Now, w.export(restarted))
		},
		"a stored copy is from the last window": func(w *world, lender *site) {
			stored, storedAt := w.export(lender), w.Now
			stored[0].Held = 0
			w.idle(4 * time.Second)
			next := lender.newTable()
			_ = next.Import(0, storedAt, stored)
			_ = next.Import(0, w.Now, w.export(lender))
			lender.table = next
		},
	} {
		t.Run(name, func(t *testing.T) {
			forEachAlgorithm(t, faults{}, func(t *testing.T, w *world, _ *algorithm.Rule) {
				w.Now -= int64(4 * time.Second) // before a window ends
				a, b := w.regions[0], w.regions[1]
				w.reserve(t, a, algorithm.Exact, 3500)
				w.idle(2 * time.Second)
				w.take(b, 10)
				if lent := w.export(b)[0].Held; 2*lent <= whole/3 {
					t.Fatalf("%d units are lent, which fit into the share twice", lent)
				}
				merge(w, b)
				b.table.Audit(w.Now)
				due, _ := b.table.Borrowings(w.Now)
				for _, request := range due {
					if request.Owed > 0 {
						t.Errorf("the lender claims %d units from %s", request.Owed, request.From.Name)
					}
				}
			})
		})
	}
}

// A debt is paid later than it was charged, so its receipt outlasts it. The lenders forget the payment when the
// receipt ends, so the receipt must not cover a later request.
func TestAnOldReceiptCoversNoLaterRequest(t *testing.T) {
	const window = 2 * time.Minute
	for name, estimate := range map[string]int64{"a low estimate": 10, "a true estimate": 2000} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			log := slices.IndexFunc(algorithms(window), func(r *algorithm.Rule) bool { return r.Algorithm == limit.SlidingWindowLog })
			w := newWorld(algorithms(window)[log], 1, faults{})
			a := w.regions[0]
			w.take(a, 2000)
			w.idle(window / 2)
			for _, s := range w.regions {
				w.setRule(s, simkit.Rules(whole/2, window, limit.ScopeGlobal)[log])
			}
			w.idle(window/2 + 5*time.Second) // the charges have ended, but their payment has not
			w.settle(a, w.reserve(t, a, algorithm.Guess, estimate), 2000)
			w.idle(window * 3 / 4)
			w.wantLeft(t, "after the payment has ended", whole/2-2000, 3)
		})
	}
}

// A counter travels with its loans charged, and the receiver takes them out again. Both must be the same amount,
// even if the loans no longer fit into the share.
func TestAnOverdrawnLenderKeepsItsDebtWhenItMoves(t *testing.T) {
	forEachAlgorithm(t, faults{}, func(t *testing.T, w *world, _ *algorithm.Rule) {
		a, b := w.regions[0], w.regions[1]
		overrun := w.reserve(t, b, algorithm.Exact, 10)
		w.reserve(t, a, algorithm.Exact, 3500)
		w.idle(2 * time.Second)
		w.settle(b, overrun, 1500)
		before := w.export(b)[0]
		if before.Held+1500 <= whole/3 {
			t.Fatalf("%d units are lent, which still fit into the share", before.Held)
		}
		next := b.newTable()
		_ = next.Import(0, w.Now, w.export(b))
		b.table = next
		after := w.export(b)[0]
		state, _ := after.Rule.Refund(after.Rule.Receive(after.State, w.Now), w.Now, after.Held)
		if left := after.Rule.Peek(state, w.Now, 1).Remaining; left > whole/3-1500+1 {
			t.Errorf("without its loans, the lender has %d units left of %d, after a call that cost 1500", left, whole/3)
		}
	})
}

// Whatever a lender takes out of a stored copy, its own charges must last as long as they would have.
func TestAStoredCopyOfALoanRefundsNothing(t *testing.T) {
	forEachAlgorithm(t, faults{}, func(t *testing.T, w *world, _ *algorithm.Rule) {
		a, b := w.regions[0], w.regions[1]
		w.reserve(t, a, algorithm.Exact, 3500)
		w.idle(2 * time.Second)
		stored := w.export(b)
		stored[0].Held = 0
		w.idle(5 * time.Second)
		w.take(b, 100)
		before := w.export(b)[0]
		_ = b.table.Import(0, w.Now, stored)
		after := w.export(b)[0]
		rule := after.Rule
		for later := time.Duration(0); later < 2*rule.Cycle(); later += rule.Cycle() / 100 {
			used := func(e owner.Entry) int64 {
				state, _ := rule.Refund(rule.Receive(e.State, w.Now), w.Now, e.Held)
				return rule.Used(rule, state, w.Now+int64(later))
			}
			if used(after) < used(before) {
				t.Fatalf("after %v, %d units are used with the copy, and %d without it", later, used(after), used(before))
			}
		}
	})
}

// A lender takes no more out of a stored copy than it must, so its whole share is then used or lent.
func TestAStoredCopyIsTrimmedNoMoreThanNeeded(t *testing.T) {
	forEachAlgorithm(t, faults{}, func(t *testing.T, w *world, _ *algorithm.Rule) {
		w.Now -= int64(4 * time.Second) // before a window ends
		a, b := w.regions[0], w.regions[1]
		w.reserve(t, a, algorithm.Exact, 3500)
		w.idle(2 * time.Second)
		restarted := &site{table: b.newTable()}
		stored := w.export(b)
		stored[0].Held = 0
		_ = restarted.table.Import(0, w.Now, stored)
		w.idle(4 * time.Second)
		copies := w.export(restarted)
		if len(copies) == 0 { // the copy has ended with its fixed window
			return
		}
		_ = b.table.Import(0, w.Now, copies)
		merged := w.export(b)[0]
		rule := merged.Rule
		if used := rule.Used(rule, rule.Receive(merged.State, w.Now), w.Now); used != rule.Capacity() {
			t.Errorf("%d units are used or lent, want the share of %d", used, rule.Capacity())
		}
	})
}
