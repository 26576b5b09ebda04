package driver

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// A refund waits as a charge of its cost would. A reset always waits, unless the rule has no replica.
func TestRefundsWaitForTheStandby(t *testing.T) {
	const trip, write = 2 * latency, 10 * latency
	for name, tt := range map[string]struct {
		durability limit.Durability
		cost       int64
		want       time.Duration
		absent     bool
	}{
		"small refund":    {limit.DurabilityAuto, 1, 0, false},
		"large refund":    {limit.DurabilityAuto, 11, trip, false},
		"reset":           {limit.DurabilityAuto, limit.MaxCost, trip, false},
		"absent counter":  {limit.DurabilityAuto, limit.MaxCost, trip, true},
		"absent on disk":  {limit.DurabilityDisk, limit.MaxCost, write, true},
		"reset on disk":   {limit.DurabilityDisk, limit.MaxCost, write, false},
		"async refund":    {limit.DurabilityAsync, 500, 0, false},
		"async reset":     {limit.DurabilityAsync, limit.MaxCost, trip, false},
		"without replica": {limit.DurabilityNone, limit.MaxCost, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				m := newMesh(t)
				defer m.stop()
				a := m.join("a")
				a.UseDisk(&slowDisk{takes: write})
				b := m.join("b")
				time.Sleep(time.Second) // the copies are complete
				r := rule(t, tt.durability, 1000)
				i := 0
				for a.cfg.Table.Phase(call(r, a.partition, i).Partition) != owner.Holding {
					i++
				}
				if !tt.absent {
					if _, err := m.take(a, r, i, patience); err != nil {
						t.Fatal(err)
					}
				}
				calls, results := []owner.Call{*call(r, a.partition, i)}, make([]owner.Result, 1)
				calls[0].Mode, calls[0].Cost = algorithm.Refund, tt.cost
				late, now, began := answers{make(chan owner.Result, 1)}, m.clock.Now(), time.Now()
				a.DecideFrame(now, now+int64(patience), calls, results, late, 0)
				got := results[0]
				if got.Err == owner.ErrLater {
					got = <-late.got
				}
				if took := time.Since(began); got.Err != nil || got.Verdict.Remaining != 1000 || took != tt.want {
					t.Errorf("%+v after %v, want 1000 left after %v", got, took, tt.want)
				}
				if tt.want > 0 && !b.table.HasMarks(calls[0].Partition) {
					t.Error("the standby has no mark")
				}
			})
		})
	}
}
