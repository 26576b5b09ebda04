package peerrpc

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/owner"
)

func (p *pair) ask(t *testing.T, rules bool, calls ...owner.Call) []owner.Result {
	t.Helper()
	to := batch.NewInbox()
	p.peer.Ask(calls, rules, within(time.Second), to, 7)
	return hearAll(t, to, 7, len(calls))
}

// An owner decides joined calls all or none and others by themselves. One that lacks a rule
// counts nothing, and learns the rule when it is asked again.
func TestAsk(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := newPair(t, holding(testPartitions))
		synctest.Wait()
		five, hundred := tokens(t, 5), tokens(t, 100)
		take := func(rule *algorithm.Rule, name string, cost int64, joined bool) owner.Call {
			c := *callOf(rule, name, cost)
			c.Joined = joined
			return c
		}
		calls := []owner.Call{
			take(hundred, "alone", 1, false),
			take(hundred, "large", 1, false), take(five, "refuses", 6, true), take(hundred, "third", 1, true),
			take(hundred, "large", 1, false), take(five, "passes", 5, true),
		}
		for i, r := range p.ask(t, false, calls...) {
			if r.Err != forward.ErrUnknownRule {
				t.Errorf("call %d before the owner knows the rules: %+v", i, r)
			}
		}
		answers := p.ask(t, true, calls...)
		for i, want := range []int64{99, 100, 5, 100, 99, 0} {
			if r := answers[i]; r.Err != nil || r.Verdict.Remaining != want || r.Verdict.Allowed != (i != 2) {
				t.Errorf("call %d: %+v", i, r)
			}
		}
	})
}

// What cannot be sent is answered at once: joined calls all with the same error, and the
// others as if they were alone.
func TestAskThatIsRefused(t *testing.T) {
	c, to, rule := newTestConn(), batch.NewInbox(), tokens(t, 5)
	calls := callsOf(rule, 8)
	calls[2].Joined, calls[2].Cost = true, 0 // with the second
	calls[4].Joined = true                   // with the fourth; together they are too long for a frame
	calls[3].Counter, calls[4].Counter = make([]byte, batch.MaxBytes/2), make([]byte, batch.MaxBytes/2)
	calls[5].Counter = make([]byte, maxName+1)
	calls[6].Mode, calls[6].Age = algorithm.Refund, time.Second // and there is no stream
	c.Ask(calls, false, wall()+int64(time.Hour), to, 3)
	want := map[int]error{
		4: forward.ErrRejected, 5: forward.ErrRejected, 6: forward.ErrNoGroup, 7: forward.ErrNoGroup,
		8: forward.ErrRejected, 9: forward.ErrAbsent,
	}
	<-to.Rung()
	refused := to.Take(nil)
	for _, a := range refused {
		if a.Err != want[a.Index] || a.Err == nil {
			t.Errorf("call %d: %v", a.Index-3, a.Err)
		}
	}
	if len(refused) != len(want) || c.calls.Load() != 2 {
		t.Errorf("%d refused, %d pending", len(refused), c.calls.Load())
	}
}
