package hold_test

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// A requester reports at 0 and never again. Its heartbeats are missing from cut to healed.
func TestHeartbeatsStandInForReportsForAWhile(t *testing.T) {
	const began, s = int64(1000 * time.Hour), time.Second
	rule, err := algorithm.NewRule(limit.Spec{Algorithm: limit.Concurrency, Limit: 1})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ cut, healed, ends time.Duration }{
		{cut: 1 * s, healed: time.Hour, ends: 6 * s},
		{cut: 1 * s, healed: 5500 * time.Millisecond, ends: 9 * s},
		{cut: time.Hour, ends: 9 * s},
	} {
		table := owner.NewTable(owner.Config{Partitions: 1})
		table.SetPhase(0, owner.Holding)
		requesters := hold.NewRequesters(table)
		held := owner.Hold{Serial: 1, State: owner.Running, ID: owner.Seed(1).ID([]byte("c")), Name: []byte("c"), Rule: rule, Units: 1}
		requesters.Receive(began, "b", 1, &hold.Report{Requester: 7, Lists: []owner.HoldList{{Last: 1, Holds: []owner.Hold{held}}}})
		var at time.Duration
		for life := (transfer.Life{Boot: 1}); table.Stats().Holds > 0 && at < time.Minute; {
			if at += hold.TendEvery; at <= c.cut || at >= c.healed {
				life.Heard = began + int64(at)
			}
			requesters.Tend(began+int64(at), func(int64, membership.NodeID) transfer.Life { return life })
		}
		if at != c.ends {
			t.Errorf("%+v: the hold ends after %v", c, at)
		}
	}
}
