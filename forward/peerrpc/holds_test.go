package peerrpc

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// reportedHolds passes on the reports that it gets.
type reportedHolds struct {
	Holds
	reports chan *hold.Report
}

func (h reportedHolds) Reported(_ membership.NodeID, _ membership.BootID, r *hold.Report) []int {
	h.reports <- r
	return nil
}

func TestAReportKeepsItsRulesAtEveryLevel(t *testing.T) {
	rule, err := algorithm.NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: 5, Window: time.Hour, Starts: limit.StartsFirstRequest})
	if err != nil {
		t.Fatal(err)
	}
	for _, level := range []uint8{1, 2} {
		bubble.Test(t, func(t *testing.T) {
			reports := make(chan *hold.Report, 1)
			cfg := serverConfig("owner", holding(testPartitions))
			cfg.Holds = reportedHolds{reports: reports}
			n := newNetwork()
			serve(t, cfg, n.listen("owner:1"))
			pool := newPool(t, n.dial)
			member := ownerMember
			member.Level = level
			pool.peer(member)
			time.Sleep(time.Second) // until the connection is up

			name := []byte("alice")
			id := cfg.Seed.ID(name)
			list := owner.HoldList{Partition: partitionOf(id.Hi), Holds: []owner.Hold{{ID: id, Name: name, Rule: rule, Units: 1}}}
			if _, err := pool.Reconcile(t.Context(), "owner", &hold.Report{Lists: []owner.HoldList{list}}); err != nil {
				t.Fatal(err)
			}
			if got := (<-reports).Lists[0].Holds[0].Rule.Starts; got != limit.StartsFirstRequest {
				t.Errorf("level %d: the window starts by %v", level, got)
			}
		})
	}
}

// slowKeeper takes a second to confirm a settle, as if its owner hung.
type slowKeeper struct{ Keeper }

func (slowKeeper) UpdateHolds(_ context.Context, u HoldUpdate) HoldOutcome {
	if u.Confirm {
		time.Sleep(time.Second)
	}
	return HoldOutcome{}
}

func TestWaitingSettlesHoldUpNoOtherCall(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		cfg := serverConfig("owner", holding(testPartitions))
		cfg.Keeper = slowKeeper{}
		cfg.Report = func(bool) ([]byte, error) { return nil, nil }
		n := newNetwork()
		serve(t, cfg, n.listen(ownerMember.Peer))
		pool := newPool(t, n.dial)
		pool.peer(ownerMember)
		time.Sleep(time.Second) // until the connection is up

		update := func(confirm bool) {
			if _, err := pool.UpdateHolds(t.Context(), ownerMember.ID, HoldUpdate{Confirm: confirm}); err != nil {
				t.Error(err)
			}
		}
		var waiting sync.WaitGroup
		defer waiting.Wait()
		for range 100 {
			waiting.Go(func() { update(true) })
		}
		synctest.Wait()
		began := time.Now()
		update(false)
		_, err := pool.Report(t.Context(), ownerMember, false)
		if err != nil || time.Since(began) > 0 {
			t.Errorf("other calls took %v: %v", time.Since(began), err)
		}
	})
}
