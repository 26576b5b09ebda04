package holds

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/overload/recovery"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

const testPartitions = 64

// slowOwners lets all calls of a round time out if there are too many of them.
type slowOwners struct {
	Router
	capacity int
	dead     int // partitions below this number never answer
}

func (o slowOwners) DecideEach(_ context.Context, calls []owner.Call, answer func(int, *limit.Verdict, error)) {
	for i := range calls {
		if _, partition := locate(calls[i].Counter); len(calls) > o.capacity || partition < o.dead {
			answer(i, nil, forward.ErrTimeout)
		} else {
			answer(i, new(limit.Verdict), nil)
		}
	}
}

func locate(name []byte) (owner.ID, int) {
	id := owner.Seed(1).ID(name)
	return id, int(id.Hi % testPartitions)
}

func TestRepeatedReportsArrive(t *testing.T) {
	const reports = 1500 // more in each partition than a starved node starts with
	rule, err := algorithm.NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: 10, Window: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		name    string
		starved bool
		owners  slowOwners
		within  time.Duration
		leaving bool
	}{
		{"a healthy node", false, slowOwners{capacity: reports}, 2 * hold.TendEvery, false},
		{"a starved node that leaves", true, slowOwners{capacity: reports}, 2 * hold.TendEvery, true},
		{"a starved node after an outage", true, slowOwners{capacity: reports}, time.Second, false},
		{"a starved node and overloaded owners", true, slowOwners{capacity: 100}, 10 * time.Second, false},
		{"a starved node and a dead owner", true, slowOwners{capacity: reports, dead: testPartitions - 4}, 2 * time.Second, false},
	} {
		now := int64(1000 * time.Hour)
		h := &Requester{cfg: &Config{Budget: new(recovery.Budget), Router: test.owners, Requesters: new(List), Now: func() int64 { return now }}}
		h.cfg.Budget.SetStarved(now, test.starved)
		h.registry = hold.NewRegistry(hold.Config{Requester: 7, Partitions: testPartitions, Locate: locate, Now: func() int64 { return now }})
		h.cfg.Requesters.leaving.Store(test.leaving)
		undeliverable := 0
		for i := range reports {
			name := fmt.Append(nil, "client-", i)
			h.registry.Charge(name, rule, 1, now)
			if _, partition := locate(name); partition < test.owners.dead {
				undeliverable++
			}
		}
		for range test.within / hold.TendEvery {
			now += int64(hold.TendEvery)
			h.Repeat(now)
			h.sending.Wait()
		}
		if left := h.registry.Unacknowledged(); left != undeliverable {
			t.Errorf("%s: %d reports are left after %v, want %d", test.name, left, test.within, undeliverable)
		}
	}
}
