package forward

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// Node b owns the counter x, and node c is its standby.
func TestWhichNodesGetLooksAndWhen(t *testing.T) {
	stalledUntil := func(d time.Duration, err error) response { return response{after: d, err: err, stalled: true} }
	for name, c := range map[string]struct {
		owner      response
		overloaded bool
		want       string
	}{
		"the owner answers early":     {owner: response{after: 24 * ms}},
		"the owner is silent":         {owner: timesOut, want: "x c take 25ms-50ms, x b peek 25ms-50ms"},
		"the owner answers after all": {owner: response{after: 30 * ms}, want: "x c take 25ms-50ms, x b peek 25ms-50ms, x c refund 30ms-80ms"},
		"the owner is unreachable":    {owner: response{err: ErrUnreachable}, want: "x c take 0s-50ms"},
		"the owner is taking over":    {owner: response{after: 3 * ms / 2, err: &transfer.NotMine{}}, want: "x c take 26ms-50ms, x b take 26ms-50ms"},
		"the owner waits for a split": {owner: response{err: &transfer.NotMine{Hint: other}}, want: "x c take 0s-50ms, x b take 0s-50ms"},
		"the owner has no room":       {owner: response{err: owner.ErrFull}},

		"a short stall":         {owner: stalledUntil(37*ms, ErrUnreachable), want: "x c take 37ms-50ms"},
		"a long stall":          {owner: stalledUntil(38*ms, ErrUnreachable), want: "x c take 38ms-63ms"},
		"a stall ends a search": {owner: stalledUntil(48*ms, &transfer.NotMine{}), want: "x c take 48ms-73ms, x b take 48ms-73ms"},

		"a late answer in an overload":  {owner: timesOut, overloaded: true, want: "x c peek 25ms-50ms"},
		"a full queue in an overload":   {owner: response{err: ErrOverloaded}, overloaded: true, want: "x c peek 0s-50ms"},
		"a deadline in an overload":     {owner: response{err: context.DeadlineExceeded}, overloaded: true, want: "x c peek 0s-50ms"},
		"a failed owner in an overload": {owner: response{err: ErrUnreachable}, overloaded: true, want: "x c take 0s-50ms"},
	} {
		bubble.Test(t, func(t *testing.T) {
			for _, inBatch := range []bool{false, true} {
				p := newTap(t, nil)
				if c.overloaded {
					p.overloadFully()
				}
				call := p.call(t, "x", other, third, c.owner)
				if inBatch {
					p.decideMany(t.Context(), call)
				} else {
					p.decideOne(t.Context(), call)
				}
				p.expectLooks(t, fmt.Sprint(name, ", in a batch: ", inBatch), c.want)
			}
		})
	}
}

// overloadFully starts an overload that outlasts a check.
func (f *fixture) overloadFully() {
	for range 2 * mostLateCalls {
		f.lateCalls.add(wall(), mostLateCalls)
	}
}

func TestAnOverloadedStandbyAsksNobody(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := newTap(t, nil)
		p.overloadFully()
		p.decideOne(t.Context(), p.call(t, "x", other, self, timesOut))
		p.expectLooks(t, "in an overload", "")
	})
}

func TestLooksEndWithTheCallersDeadline(t *testing.T) {
	for stall, want := range map[time.Duration]string{48 * ms: "x c take 48ms-60ms", 60 * ms: ""} {
		bubble.Test(t, func(t *testing.T) {
			p := newTap(t, nil)
			ctx, cancel := context.WithTimeout(t.Context(), 60*ms)
			defer cancel()
			p.decideOne(ctx, p.call(t, "x", other, third, response{after: stall, err: ErrUnreachable, stalled: true}))
			p.expectLooks(t, fmt.Sprint("after ", stall), want)
		})
	}
}

// The call x is late or fails. Its owner has answered the call "done", and will soon answer "open".
func TestWhichCallsOfABatchGetLooks(t *testing.T) {
	for name, c := range map[string]struct {
		x    response
		want string
	}{
		"x is late":      {timesOut, "x c take 25ms-50ms, x b peek 25ms-50ms"},
		"x has no owner": {response{after: 2 * ms, err: &transfer.NotMine{Hint: other}}, "x c take 2ms-50ms, x b take 2ms-50ms"},
		"the owner fails": {
			response{after: 2 * ms, err: ErrUnreachable},
			"x c take 2ms-50ms, open c take 2ms-50ms, open b peek 2ms-50ms, open c refund 10ms-60ms",
		},
	} {
		bubble.Test(t, func(t *testing.T) {
			p := newTap(t, nil)
			done := p.call(t, "done", other, third, response{after: ms})
			done.Mode = algorithm.Peek
			p.decideMany(t.Context(),
				p.call(t, "x", other, third, c.x),
				done,
				p.call(t, "open", other, third, response{after: 10 * ms}),
				p.call(t, "elsewhere", third, other, response{after: 5 * ms}))
			p.expectLooks(t, name, c.want)
		})
	}
}

func TestACallThatAViewHasAnsweredGetsNoLook(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := newTap(t, nil)
		failsLate := response{after: 30 * ms, err: ErrUnreachable, stalled: true}
		calls := []owner.Call{p.call(t, "viewed", other, third, response{}), p.call(t, "x", other, third, failsLate)}
		verdicts := make([]limit.Verdict, 2)
		p.ViewAll(t.Context(), calls[:1], verdicts[:1])
		p.ViewAll(t.Context(), calls, verdicts)
		p.expectLooks(t, "after a late failure", "x c peek 30ms-50ms")
	})
}

func TestACheckAndItsLooksHaveTheSameID(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		idsOf := func(p *tap) (ids []owner.CheckID) {
			for _, c := range p.received() {
				ids = append(ids, c.Check)
			}
			return ids
		}
		for name, decide := range map[string]func(*tap, owner.Call){
			"alone":      func(p *tap, c owner.Call) { p.decideOne(t.Context(), c) },
			"in a batch": func(p *tap, c owner.Call) { p.decideMany(t.Context(), c) },
		} {
			p := newTap(t, nil)
			call := p.call(t, "x", other, third, timesOut)
			decide(p, call)
			if ids := idsOf(p); len(ids) != 3 || ids[0] == 0 || len(slices.Compact(ids)) != 1 {
				t.Errorf("%s: the check and its two looks have the ids %v", name, idsOf(p))
			}

			p = newTap(t, nil)
			call = p.call(t, "x", other, third, timesOut)
			call.Rule.OnFailure = limit.FailDeny
			decide(p, call)
			if ids := idsOf(p); !slices.Equal(ids, []owner.CheckID{0}) {
				t.Errorf("%s: a check that no copy decides has the ids %v", name, ids)
			}

			p = newTap(t, nil)
			p.connect(t, third)
			decide(p, p.call(t, "x", other, third, timesOut))
			if ids := idsOf(p); len(ids) != 1 || ids[0] == 0 {
				t.Errorf("%s: the look for a check that may be sent later has the ids %v", name, ids)
			}
		}
	})
}

func TestALookIsCorrectedOnceItHasAnAnswer(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const looks = "x c take 25ms-50ms, x b peek 25ms-50ms"
		p := newTap(t, nil)
		p.look.after = 20 * ms
		call := p.call(t, "x", other, third, response{after: 30 * ms})
		for range 2 {
			p.decideOne(t.Context(), call)
			p.expectLooks(t, "a slow standby", looks+", x c refund 50ms-100ms")
		}

		p.decideOne(t.Context(), call)
		p.Close()
		p.expectLooks(t, "a router that has ended", looks)

		p = newTap(t, nil)
		p.connect(t, other)
		p.decideOne(t.Context(), p.call(t, "x", other, third, response{after: 30 * ms}))
		p.expectLooks(t, "a standby without an address", "x b peek 25ms-50ms")
	})
}

func TestWaitingForALook(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := newTap(t, nil)
		p.look = response{after: 11 * ms, denies: true}
		unreachable := response{err: ErrUnreachable}

		ctx, cancel := context.WithTimeout(t.Context(), 10*ms)
		defer cancel()
		if v := p.decideOne(ctx, p.call(t, "x", other, third, unreachable)); v.Allowed {
			t.Error("an answer that came just after the caller's deadline was ignored")
		}

		ctx, cancel = context.WithCancel(t.Context())
		time.AfterFunc(5*ms, cancel)
		began := time.Now()
		p.decideOne(ctx, p.call(t, "y", other, third, unreachable))
		if waited := time.Since(began); waited != 5*ms {
			t.Errorf("a caller that gave up after 5ms has waited for %v", waited)
		}

		closed := p.call(t, "closed", other, third, unreachable)
		closed.Rule.OnFailure = limit.FailDeny
		began = time.Now()
		p.DecideEach(t.Context(), []owner.Call{closed, p.call(t, "z", third, other, response{after: ms})}, func(i int, _ *limit.Verdict, _ error) {
			if waited := time.Since(began); i == 0 && waited != 0 {
				t.Errorf("a call without looks has waited for %v", waited)
			}
		})
	})
}
