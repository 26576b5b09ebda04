package waiters

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/engine"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/requests/free"
	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/rules"
)

// lone is a node that owns all counters.
type lone struct {
	*Service
	*engine.Engine
	set             *rulestest.Set
	table           *engine.Table
	engine.Counters // nil, because the tests need only Decide and DecideAll

	mu       sync.Mutex
	calls    int
	verdicts int
	isDown   bool // on_failure answers all calls
}

const now = int64(1000 * time.Hour)

func fixedClock() int64  { return now }
func bubbleClock() int64 { return time.Now().UnixNano() }

func newLone(t *testing.T, clock func() int64, entries ...rules.Entry) *lone {
	t.Helper()
	l := &lone{set: rulestest.MustNew(entries...), table: engine.NewTable(owner.Config{Partitions: 1, Now: clock})}
	holds := hold.NewRegistry(hold.Config{Requester: 1, Partitions: 1, Locate: l.table.Locate, Now: clock, Send: func(c owner.Call, _ bool) {
		_ = l.DecideAll(t.Context(), []owner.Call{c}, make([]limit.Verdict, 1))
		l.steps.Holds.Acknowledge(c.Hold.Serial)
	}})
	l.Engine = engine.New(engine.Config{Rules: l, Counters: l, Holds: holds, Metrics: l, Now: clock})
	l.Service = New(l.Engine, new(OpenRequests), rand.Uint64)
	return l
}

func (l *lone) Set() *rulestest.Set          { return l.set }
func (l *lone) Stripe() int                  { return 0 }
func (l *lone) RuleLabel(name string) string { return name }

func (l *lone) Decided(*limit.Verdict, int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.verdicts++
}

func (l *lone) Decide(ctx context.Context, call *owner.Call, v *limit.Verdict) error {
	verdicts := make([]limit.Verdict, 1)
	err := l.DecideAll(ctx, []owner.Call{*call}, verdicts)
	*v = verdicts[0]
	return err
}

func (l *lone) DecideAll(_ context.Context, calls []owner.Call, verdicts []limit.Verdict) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.calls += len(calls)
	if !l.isDown {
		return l.table.DecideAll(l.steps.Now(), calls, verdicts)
	}
	for i, c := range calls {
		verdicts[i] = limit.Verdict{Rule: c.Rule.Public(), Source: limit.SourceFallback, Allowed: c.Rule.OnFailure != limit.FailDeny}
		if !verdicts[i].Allowed {
			verdicts[i].Reason = limit.Unavailable
		}
	}
	return nil
}

func (l *lone) ask(t *testing.T, w wait.Waiter) wait.Answer {
	t.Helper()
	answer, err := l.Acquire(t.Context(), w)
	if err != nil {
		t.Error(err)
	}
	return answer
}

func inBubble(t *testing.T, test func(*testing.T, *lone)) {
	t.Helper()
	bubble.Test(t, func(t *testing.T) { test(t, newLone(t, bubbleClock)) })
}

// checksOf returns a check for each of the names.
func checksOf(names string) (checks []limit.Request) {
	limits := map[string]limit.CallerLimit{
		"slot":     {Algorithm: limit.Concurrency, Limit: 1},
		"tokens":   {Limit: 100, Window: time.Minute, Estimate: 30},
		"huge":     {Limit: 100, Window: time.Minute, Estimate: 100},
		"requests": {Limit: 100, Window: time.Minute},
		"daily":    {Limit: 100, Window: 24 * time.Hour},
		"paced":    {Algorithm: limit.LeakyBucket, Limit: 1, Window: time.Second, Burst: 10},
		"single":   {Limit: 1, Window: time.Second},
		"dry":      {Window: time.Minute, Shadow: true},
		"lenient":  {Limit: 100, Window: time.Minute, OnFailure: limit.FailAllow},
	}
	for name := range strings.FieldsSeq(names) {
		l := limits[name]
		l.Name = name
		checks = append(checks, limit.Request{Key: "k", Limit: &l})
	}
	return checks
}

func forSlot() wait.Waiter { return wait.Waiter{Checks: checksOf("slot"), Holds: true} }

func TestWhatEachLimitOfAGroupTakes(t *testing.T) {
	for _, c := range []struct {
		limits string
		cost   int64
		holds  bool
		want   string // used+held for each limit, or a part of the error
	}{
		{"slot tokens requests", 40, true, "0+1 0+40 1+0"},
		{"slot tokens requests", 0, true, "0+1 0+30 1+0"},
		{"slot tokens requests", free.Cost, true, "0+1 0+0 0+0"},
		{"tokens requests", 0, false, "1+0 1+0"},
		{"tokens huge", 5, false, "5+0 5+0"},
		{"slot requests", 40, true, "0+1 0+40"},
		{"slot requests", 0, true, "0+1 1+0"},
		{"requests", 0, true, "0+1"},
		{"requests daily", 1, true, "1+0 1+0"},
		{"dry tokens", 7, false, "0+0 7+0"},
		{"slot tokens requests", 101, true, "0+0 0+0 0+0"},
		{"requests daily", 2, false, "an estimate"},
		{"slot", 0, false, "cannot keep its slot"},
		{"tokens tokens", 0, false, "checks[1].limit"},
		{"tokens", -1, false, "cost: is -1"},
		{"", 0, false, "checks: has 0"},
	} {
		e := newLone(t, fixedClock)
		checks := checksOf(c.limits)
		_, err := e.Acquire(t.Context(), wait.Waiter{Checks: checks, Cost: c.cost, Holds: c.holds})
		var taken []string
		for _, check := range checks {
			v, _, _ := e.Inspect(t.Context(), check)
			taken = append(taken, fmt.Sprintf("%d+%d", v.Limit-v.Remaining-v.InUse, v.InUse))
		}
		if _, isInput := errors.AsType[*limit.InputError](err); isInput && strings.Contains(err.Error(), c.want) {
			continue
		}
		if err != nil || strings.Join(taken, " ") != c.want {
			t.Errorf("%+v: took %v, %v", c, taken, err)
		}
	}
}

func TestUncontendedWaitersMakeFewCalls(t *testing.T) {
	for limits, want := range map[string]int{"tokens": 2, "paced": 3, "slot tokens requests": 9} {
		inBubble(t, func(t *testing.T, l *lone) {
			answer := l.ask(t, wait.Waiter{Checks: checksOf(limits), Holds: true})
			if !answer.Verdict.Allowed || l.calls != want || l.verdicts != 1 {
				t.Errorf("%s: %d calls and %d verdicts for %+v", limits, l.calls, l.verdicts, answer)
			}
		})
	}
}

func TestSplitHoldsEndSeparately(t *testing.T) {
	inBubble(t, func(t *testing.T, l *lone) {
		w := wait.Waiter{Checks: checksOf("tokens slot"), Cost: 40, Holds: true, SplitsHold: true}
		first := l.ask(t, w)
		first.Slots.Settle(0)
		l.ask(t, w).Slots.Settle(0)
		third := l.ask(t, w)
		first.Hold.Settle(20)
		w.Ticket = third.Ticket
		if third.Verdict.Allowed || third.Slots != nil || !l.ask(t, w).Verdict.Allowed {
			t.Errorf("beside 80 held tokens: %+v", third)
		}
	})
}

// A priority is worth 30 seconds, a waiter that gives up leaves no gap, and each of the others is counted once.
func TestOrderOfWaiters(t *testing.T) {
	inBubble(t, func(t *testing.T, l *lone) {
		running := l.ask(t, forSlot())
		var order []string
		var callers sync.WaitGroup
		come := func(ctx context.Context, name string, priority int) {
			callers.Go(func() {
				w := forSlot()
				w.Priority = priority
				answer, err := (&wait.Loop{Acquirer: l}).Wait(ctx, w)
				if err == nil {
					order = append(order, name)
					answer.Hold.Settle(0)
				}
			})
			time.Sleep(time.Second)
		}
		impatient, giveUp := context.WithCancel(t.Context())
		come(impatient, "impatient", 0)
		come(t.Context(), "old", 0)
		time.Sleep(30 * time.Second)
		come(t.Context(), "new", 0)
		come(t.Context(), "urgent", 1)
		giveUp()
		freed := time.Now()
		running.Hold.Settle(0)
		callers.Wait()
		if !slices.Equal(order, []string{"old", "urgent", "new"}) || time.Since(freed) > 0 || l.verdicts != 4 {
			t.Errorf("served %v in %v, with %d verdicts", order, time.Since(freed), l.verdicts)
		}
	})
}

// The job that has the slot takes its limits one by one. If it had to wait for the group, neither would ever go on.
func TestWaitingForASlotLeavesTurnsToOthers(t *testing.T) {
	for _, rate := range []string{"paced", "single"} {
		inBubble(t, func(t *testing.T, l *lone) {
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			waitFor := func(w wait.Waiter) bool {
				answer, _ := (&wait.Loop{Acquirer: l}).Wait(ctx, w)
				return answer.Verdict.Allowed
			}
			running := l.ask(t, forSlot())
			var callers sync.WaitGroup
			callers.Go(func() {
				if !waitFor(wait.Waiter{Checks: checksOf("slot " + rate), Holds: true}) {
					t.Errorf("%s: the group is not served", rate)
				}
				cancel()
			})
			time.Sleep(time.Second)
			turns := 0
			for waitFor(wait.Waiter{Checks: checksOf(rate)}) {
				turns++
				if turns == 4 {
					running.Hold.Settle(0)
				}
			}
			callers.Wait()
			if turns != 4 {
				t.Errorf("%s: others have had %d turns, want the 4 before the slot was free", rate, turns)
			}
		})
	}
}

func TestOnlyAFreshRequestTakes(t *testing.T) {
	inBubble(t, func(t *testing.T, l *lone) {
		running := l.ask(t, forSlot())
		time.AfterFunc(time.Second, func() { running.Hold.Settle(0) })
		frozen := forSlot()
		frozen.IsOpen = true
		began := time.Now()
		if answer := l.ask(t, frozen); answer.Verdict.Allowed || answer.RetryIn != 0 || time.Since(began) != time.Second {
			t.Errorf("after %v: %+v", time.Since(began), answer)
		}
		_, err := (&wait.Loop{Acquirer: l}).Wait(t.Context(), forSlot())
		if took := time.Since(began); err != nil || took < owner.ClaimLife || took > owner.ClaimLife+wait.LongestOpen {
			t.Errorf("the next waiter starts after %v: %v", took, err)
		}
	})
}

func TestWhenAWaiterGivesUp(t *testing.T) {
	for _, c := range []struct {
		limits  string
		cost    int64
		maxWait time.Duration
		isFinal bool
		reason  limit.Reason
	}{
		{"requests", 100, 59 * time.Second, true, limit.NoReason},
		{"requests", 100, 2 * time.Minute, false, limit.NoReason},
		{"requests", 101, 0, true, limit.CostExceedsLimit},
		{"slot", 0, time.Millisecond, false, limit.InUse},
		{"slot", 0, -1, true, limit.InUse},
		{"paced", 0, 990 * time.Millisecond, true, limit.TurnTooLate},
		{"paced", 0, 1010 * time.Millisecond, false, limit.NoReason},
	} {
		inBubble(t, func(t *testing.T, l *lone) {
			w := wait.Waiter{Checks: checksOf(c.limits), Cost: c.cost, Holds: c.limits == "slot", MaxWait: c.maxWait}
			l.ask(t, w)
			answer := l.ask(t, w)
			if answer.Verdict.Allowed || answer.IsFinal != c.isFinal || answer.Verdict.Reason != c.reason {
				t.Errorf("%+v: %+v", c, answer)
			}
			if !c.isFinal && (answer.RetryIn <= 0 || answer.RetryIn > wait.LongestOpen) || c.isFinal && l.table.Stats().Holds == 0 && l.table.HasHolds() {
				t.Errorf("%+v: has left a claim, or must ask again in %v", c, answer.RetryIn)
			}
		})
	}
}

func TestAWaiterFallsBackOnlyIfItAsks(t *testing.T) {
	inBubble(t, func(t *testing.T, l *lone) {
		l.isDown = true
		if answer := l.ask(t, wait.Waiter{Checks: checksOf("tokens lenient")}); answer.Verdict.Allowed || answer.IsFinal || answer.RetryIn == 0 {
			t.Errorf("without an owner: %+v", answer)
		}
		for _, w := range []wait.Waiter{{Checks: checksOf("lenient")}, {Checks: checksOf("tokens"), FallsBack: true}} {
			if answer := l.ask(t, w); !answer.Verdict.Allowed {
				t.Errorf("%+v: %+v", w, answer)
			}
		}
	})
}

func TestPausesEndAtTheLatestTime(t *testing.T) {
	inBubble(t, func(t *testing.T, l *lone) {
		group := checksOf("tokens requests")
		for _, d := range []time.Duration{5 * time.Second, 20 * time.Second, 0, time.Second, 20 * time.Second, 2 * time.Second} {
			if err := l.Pause(t.Context(), group, d); err != nil {
				t.Fatal(err)
			}
		}
		if answer := l.ask(t, wait.Waiter{Checks: checksOf("daily requests")}); answer.Verdict.RetryAfter != 20*time.Second {
			t.Errorf("an overlapping group: %+v", answer)
		}
		if v, _, _ := l.Inspect(t.Context(), group[0]); !v.Allowed || !l.ask(t, wait.Waiter{Checks: checksOf("daily")}).Verdict.Allowed {
			t.Error("the pause has stopped an ordinary check, or another limit")
		}
		if l.Pause(t.Context(), group, wait.LongestPause+1) == nil {
			t.Error("a pause may last longer than an hour")
		}
	})
}

// A provider may answer thousands of calls with a Retry-After.
func TestManyPauses(t *testing.T) {
	inBubble(t, func(t *testing.T, l *lone) {
		random := rand.New(rand.NewPCG(1, 1))
		var end time.Time
		for range longtest.Size(300, 5000) {
			d := time.Duration(1+random.IntN(60_000)) * time.Millisecond
			_ = l.Pause(t.Context(), checksOf("tokens"), d)
			if time.Until(end) < d {
				end = time.Now().Add(d)
			}
			if v := l.ask(t, wait.Waiter{Checks: checksOf("tokens")}).Verdict; v.RetryAfter != time.Until(end) {
				t.Fatalf("the pause ends in %v, not in %v", v.RetryAfter, time.Until(end))
			}
			time.Sleep(time.Duration(random.IntN(300)) * time.Millisecond)
		}
	})
}

func TestHeldTurnsDoNotWaitForEachOther(t *testing.T) {
	inBubble(t, func(t *testing.T, l *lone) {
		for i := range 3 {
			v := l.ask(t, wait.Waiter{Checks: checksOf("paced"), Holds: true}).Verdict
			if !v.Allowed || v.Delay != time.Duration(i)*time.Second {
				t.Errorf("call %d: %+v", i, v)
			}
		}
	})
}

// However many waiters come, a node keeps a bounded number of them, and lets all of them go at once when it stops.
func TestFloodOfWaiters(t *testing.T) {
	room := longtest.Size(1<<19, 4<<20)
	for _, routeBytes := range []int{0, limit.MaxRouteBytes} {
		inBubble(t, func(t *testing.T, l *lone) { flood(t, l, room, routeBytes) })
	}
}

func flood(t *testing.T, l *lone, room, routeBytes int) {
	l.open.bytes = mostOpenBytes - room
	l.ask(t, forSlot())
	answers := make(chan wait.Answer, 2*room/bytesPerRequest)
	before := liveHeap()
	for range cap(answers) {
		go func() {
			w := forSlot()
			w.IsOpen = true
			w.Checks[0].Route = strings.Repeat("r", routeBytes)
			answers <- l.ask(t, w)
		}()
	}
	synctest.Wait()
	open := cap(answers) - len(answers)
	if grown := liveHeap() - before; open == 0 || len(answers) == 0 || grown > 3*int64(room)/2 { // the answers count too
		t.Errorf("%d of %d requests are open, and take %d bytes", open, cap(answers), grown)
	}
	stopped := time.Now()
	l.open.End()
	for range cap(answers) {
		if answer := <-answers; answer.IsFinal || answer.Ticket == "" || time.Since(stopped) > 0 {
			t.Fatalf("after %v: %+v", time.Since(stopped), answer)
		}
	}
}

func liveHeap() int64 {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestPlainWaitForAConcurrencyRule(t *testing.T) {
	e := newLone(t, fixedClock, rules.Tier("default", rules.AtOnce("parallel", 1)))
	for _, asRuled := range []bool{false, true} {
		_, err := e.Acquire(t.Context(), wait.Waiter{Checks: []limit.Request{{Key: "k", AsRuled: asRuled}}})
		if _, isInput := errors.AsType[*limit.InputError](err); isInput == asRuled {
			t.Errorf("AsRuled %v: %v", asRuled, err)
		}
	}
}

func TestFreeWaiterLearnsWhatRemains(t *testing.T) {
	e := newLone(t, fixedClock)
	_, _ = e.Acquire(t.Context(), wait.Waiter{Checks: checksOf("requests"), Cost: 100})
	answer, err := e.Acquire(t.Context(), wait.Waiter{Checks: checksOf("requests"), Cost: free.Cost})
	if v := answer.Verdict; err != nil || !v.Allowed || v.Limit != 100 || v.Remaining != 0 {
		t.Errorf("%+v, %v", v, err)
	}
}
