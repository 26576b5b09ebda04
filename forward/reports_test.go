package forward

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/forward/fallback"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/lease/borrow"
	"github.com/ringlimit/ringlimit/internal/overload/admission"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// parkingLocal parks every call, and runs wake a little later.
type parkingLocal struct {
	localFunc
	wake   func(late owner.ChargeListener)
	parked owner.Late // nil after Cancel
}

func (l *parkingLocal) Cancel(_ int, late owner.Late) {
	if late == l.parked {
		l.parked = nil
	}
}

func (l *parkingLocal) DecideFrame(_, _ int64, _ []owner.Call, results []owner.Result, late owner.Late, _ uint64) {
	l.parked = late
	fail(results, owner.ErrLater)
	time.AfterFunc(10*time.Millisecond, func() { l.wake(late.(owner.ChargeListener)) })
}

// reportedCost adds up the calls that are reported.
type reportedCost struct {
	fallback.Reports
	total int64
}

func (r *reportedCost) Add(_ int64, c *owner.Call) { r.total += c.Cost }

func TestAParkedCallIsReportedOnlyIfItWasNotCounted(t *testing.T) {
	for name, tt := range map[string]struct {
		charged, answered bool
		reported          int64
	}{
		"the partition does not arrive": {reported: 3},
		"the replica is late":           {charged: true},
		"the replica is in time":        {charged: true, answered: true},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				wake := func(late owner.ChargeListener) {
					if tt.charged {
						late.Charged(0, 0)
					}
					if tt.answered {
						late.Answer(0, 0, owner.Result{Verdict: limit.Verdict{Allowed: true}})
					}
				}
				local := &parkingLocal{wake: wake}
				var reports reportedCost
				f := newFixture(t, func(cfg *Config) {
					cfg.Local = local
					cfg.Reports = &reports
				})
				defer f.Close()
				f.publish(t, nil)

				v := f.take(t, f.nameOf(t, self), tokens(t, 10), 3)
				if !tt.answered && local.parked != nil {
					t.Error("the call is still parked after its deadline")
				}
				byOwner := v.Source != limit.SourceFallback
				if !v.Allowed || byOwner != tt.answered || reports.total != tt.reported {
					t.Errorf("got %+v and reports of %d, want reports of %d", v, reports.total, tt.reported)
				}
			})
		})
	}
}

func TestWhichCallersAreReported(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		for name, c := range map[string]struct {
			ctx       context.Context
			localOnly bool
			reported  int64
		}{
			"a caller that waits":          {t.Context(), false, 1},
			"a caller that has left":       {admission.AnswerBy(t.Context(), time.Now()), false, 0},
			"a call that has to stay here": {t.Context(), true, 0},
		} {
			var reports reportedCost
			p := newTap(t, func(cfg *Config) { cfg.Reports = &reports })
			call := p.call(t, "x", other, third, response{err: ErrUnreachable})
			call.LocalOnly = c.localOnly
			v := p.decideOne(c.ctx, call)
			if !v.Allowed || reports.total != c.reported {
				t.Errorf("%s: got %+v and reports of %d", name, v, reports.total)
			}
		}
	})
}

func TestLocalOnlyCallsAskNoOtherNode(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := newTap(t, func(*Config) {})
		newCall := func(label string) owner.Call {
			call := p.call(t, label, other, third, response{})
			call.LocalOnly = true
			return call
		}
		began := time.Now()
		verdicts := make([]limit.Verdict, 2)
		err := p.DecideAll(t.Context(), []owner.Call{newCall("a"), newCall("b")}, verdicts)
		if err != nil {
			t.Fatal(err)
		}
		verdicts = append(verdicts, p.decideOne(t.Context(), newCall("c")))
		p.DecideEach(t.Context(), []owner.Call{newCall("d")}, func(_ int, v *limit.Verdict, _ error) {
			verdicts = append(verdicts, *v)
		})
		for i, v := range verdicts {
			if v.Source != limit.SourceFallback {
				t.Errorf("call %d got %+v", i, v)
			}
		}
		if took := time.Since(began); took > 0 {
			t.Errorf("the calls took %v", took)
		}
		p.expectLooks(t, "local calls", "")
	})
}

// refundLog records the refunds that it takes.
type refundLog []string

func (l *refundLog) Refund(now, chargedAt int64, c *owner.Call, outcome func() (hold.RefundKind, bool)) {
	counted, _ := outcome()
	*l = append(*l, fmt.Sprintf("take=%v cost=%d age=%v confirmed=%v", c.Mode == algorithm.Take, c.Cost, time.Duration(now-chargedAt), counted == hold.Confirmed))
}

func TestTheRefundOfADeniedRequestDoesNotWaitForTheOwner(t *testing.T) {
	lendsNothing := func(context.Context, membership.NodeID, []borrow.Request) ([]*borrow.Reply, error) {
		return nil, ErrUnreachable
	}
	for _, lender := range []Borrow{nil, lendsNothing} {
		bubble.Test(t, func(t *testing.T) {
			var refunds refundLog
			p := newTap(t, func(cfg *Config) {
				cfg.Refunds = &refunds
				cfg.Borrow = lender
			})
			defer p.Close()
			call := p.call(t, "x", other, third, timesOut)
			call.Mode, call.Cost, call.Age = algorithm.Refund, 3, time.Second
			want := limit.Verdict{Allowed: true, Source: limit.SourceForwarded, Rule: call.Rule.Public(), Limit: 9}
			if v := p.decideOne(t.Context(), call); v != want || len(p.received()) > 0 {
				t.Errorf("got %+v after %d calls", v, len(p.received()))
			}
			if got := fmt.Sprint(refunds); got != "[take=true cost=3 age=1.005s confirmed=true]" {
				t.Error(got)
			}
		})
	}
}

func TestARouterWithoutRefundsSendsEachRefundOnce(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := newTap(t, func(cfg *Config) { cfg.Refunds = nil })
		counted := p.call(t, "counted", other, third, response{denies: true})
		counted.Cost = 9
		p.decideOne(t.Context(), counted)
		p.checks["counted"] = response{}
		counted.Cost = 2
		calls := []owner.Call{counted, p.call(t, "denied", third, other, response{after: 2 * ms, denies: true})}
		p.DecideAll(t.Context(), calls, make([]limit.Verdict, 2))

		sent := p.received()
		if refund := sent[len(sent)-1]; len(sent) != 4 || refund.Mode != algorithm.Refund || refund.Cost != 2 || refund.Age != 4*ms {
			t.Errorf("the last of %d calls is %+v", len(sent), refund)
		}
		counted.Cost = 9
		for _, stale := range []bool{false, true} {
			if p.Recall(&counted, stale, new(limit.Verdict)) {
				t.Errorf("a denial is remembered after the refund (stale: %v)", stale)
			}
		}
	})
}

func TestAwaitAnswersWaitsForAtMostADeadline(t *testing.T) {
	for answerAfter, want := range map[time.Duration]time.Duration{0: 0, 20*ms - 1: 20 * ms, time.Second: DefaultDeadline + 10*ms} {
		bubble.Test(t, func(t *testing.T) {
			p := newTap(t, nil)
			call := p.call(t, "x", other, third, response{after: answerAfter, stalled: true})
			go p.decideOne(t.Context(), call)
			synctest.Wait()
			p.AwaitAnswers()
			if waited := time.Since(p.began); waited != want {
				t.Errorf("waited for %v, want %v", waited, want)
			}
			time.Sleep(answerAfter)
		})
	}
}

func TestARefundEndsACachedDenial(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := newTap(t, nil)
		call := p.call(t, "x", other, third, response{denies: true})
		p.decideOne(t.Context(), call)
		before := p.decideOne(t.Context(), call).Source
		p.Refunded(p.cfg.Seed.ID(call.Counter))
		if after := p.decideOne(t.Context(), call).Source; before != limit.SourceDenyCache || after != limit.SourceForwarded {
			t.Errorf("the source is %v before the refund, and %v after it", before, after)
		}
	})
}
