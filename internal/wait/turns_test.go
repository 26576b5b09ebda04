package wait

import (
	"context"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/limit"
)

const perUnit = time.Second

// A bucket is the owner of a leaky bucket, with a clock.
type bucket struct {
	rule   *algorithm.Rule
	state  algorithm.State
	now    time.Time
	reason limit.Reason // of a denial of every request
}

func newBucket() *bucket {
	rule, _ := algorithm.NewRule(limit.Spec{Algorithm: limit.LeakyBucket, Limit: 1, Window: perUnit, Burst: 20})
	return &bucket{rule: rule, now: time.Unix(1e9, 0)}
}

func (q *bucket) clock() time.Time { return q.now }

func (q *bucket) check(_ context.Context, req limit.Request) (v limit.Verdict, _ error) {
	switch {
	case q.reason != limit.NoReason:
		v.Reason = q.reason
	case req.Peek:
		v = q.rule.Peek(q.state, q.now.UnixNano(), requests.Units(&req))
	default:
		q.state, v = q.rule.Take(q.state, q.now.UnixNano(), requests.Units(&req))
	}
	v.Rule = q.rule.Public()
	v.Source = limit.SourceOwner
	return v, nil
}

// A call has been given a turn.
type call struct {
	process *Turns
	req     limit.Request
	turn    Turn
	runsAt  time.Time
}

func (q *bucket) call(process *Turns, cost int64) (c call, allowed bool) {
	c = call{process: process, req: limit.Request{Key: "k", Cost: cost}}
	v, turn, ok := process.Take(context.Background(), &c.req, q.check, q.clock)
	if !ok {
		v, _ = q.check(context.Background(), c.req)
		turn = TurnOf(&c.req, &v, q.now, q.now)
	}
	c.turn = turn
	c.runsAt = q.now.Add(v.Delay)
	return c, v.Allowed
}

func (q *bucket) cancel(c call) { c.process.GiveBack(&c.req, c.turn, q.now) }

// cancelMany makes a process take n turns, and give back all but the first.
func (q *bucket) cancelMany(process *Turns, n int) {
	var calls []call
	for range n {
		c, _ := q.call(process, 1)
		calls = append(calls, c)
	}
	for _, c := range calls[1:] {
		q.cancel(c)
	}
}

func TestLawCallsNeverShareATurn(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		q := newBucket()
		processes := []*Turns{{}, {}}
		var calls []call
		for range 100 {
			switch rapid.IntRange(0, 4).Draw(t, "action") {
			case 0:
				q.now = q.now.Add(time.Duration(rapid.IntRange(1, 12).Draw(t, "quarters")) * perUnit / 4)
			case 1, 2:
				process := processes[rapid.IntRange(0, 1).Draw(t, "process")]
				if c, allowed := q.call(process, rapid.Int64Range(1, 3).Draw(t, "cost")); allowed {
					calls = append(calls, c)
				}
			default:
				i := len(calls) - 1 - rapid.IntRange(0, 5).Draw(t, "canceled")
				if i >= 0 && calls[i].runsAt.After(q.now) {
					q.cancel(calls[i])
					calls = slices.Delete(calls, i, i+1)
				}
			}
		}
		slices.SortFunc(calls, func(a, b call) int { return a.runsAt.Compare(b.runsAt) })
		for i := 1; i < len(calls); i++ {
			earlier := calls[i-1]
			if gap := calls[i].runsAt.Sub(earlier.runsAt); gap < time.Duration(earlier.req.Cost)*perUnit {
				t.Fatalf("a call runs %v after a call with the cost %d", gap, earlier.req.Cost)
			}
		}
	})
}

func TestLawCanceledCallsDelayNobody(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		q := newBucket()
		process := new(Turns)
		first, _ := q.call(process, 1)
		var canceled []call
		for range 10 {
			c, _ := q.call(process, 2)
			canceled = append(canceled, c)
		}
		for _, c := range rapid.Permutation(canceled).Draw(t, "order") {
			q.cancel(c)
		}
		q.now = q.now.Add(time.Duration(rapid.Int64Range(0, int64(15*perUnit)).Draw(t, "pause")))
		next, allowed := q.call(process, rapid.Int64Range(1, 5).Draw(t, "cost"))
		if want := max(0, first.runsAt.Add(perUnit).Sub(q.now)); !allowed || next.runsAt.Sub(q.now) != want {
			t.Fatalf("allowed: %v, with a delay of %v instead of %v", allowed, next.runsAt.Sub(q.now), want)
		}
	})
}

func TestTurnsAreNotJoinedIfASlowCheckMayHideATurnBetweenThem(t *testing.T) {
	q := newBucket()
	process := new(Turns)
	q.call(process, 1)
	slow, _ := q.call(process, 1)
	slow.turn.start = slow.turn.start.Add(perUnit)
	slow.turn.doubt = perUnit
	q.call(new(Turns), 1)
	fast, _ := q.call(process, 1)
	q.cancel(slow)
	q.cancel(fast)
	if n := process.count.Load(); n != 2 {
		t.Errorf("%d turns are kept, want 2", n)
	}
}

func TestASpareTurnDoesNotSurviveAChange(t *testing.T) {
	for name, change := range map[string]func(*bucket){
		"a block": func(q *bucket) { q.reason = limit.Blocked },
		"a reset": func(q *bucket) { q.state = algorithm.State{} },
		"another rate": func(q *bucket) {
			q.rule, _ = algorithm.NewRule(limit.Spec{Algorithm: limit.LeakyBucket, Limit: 1, Window: 2 * perUnit, Burst: 20})
		},
	} {
		q := newBucket()
		process := new(Turns)
		q.cancelMany(process, 5)
		change(q)
		if _, _, ok := process.Take(t.Context(), &limit.Request{Key: "k"}, q.check, q.clock); ok {
			t.Errorf("a turn is used after %s", name)
		}
	}
}

func TestTurnsThatHavePassedAreForgotten(t *testing.T) {
	q := newBucket()
	process := new(Turns)
	q.cancelMany(process, 5)
	q.now = q.now.Add(time.Minute)
	process.Take(t.Context(), &limit.Request{Key: "another"}, q.check, q.clock)
	if process.count.Load() != 0 || len(process.spare) != 0 {
		t.Errorf("%d turns are left: %v", process.count.Load(), process.spare)
	}
}
