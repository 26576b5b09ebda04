package forward

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/bubble"
	"github.com/ringlimit/ringlimit/limit"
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
	Reports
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
