package fallback

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/owner"
)

// mostTalliedHolds bounds the holds that are remembered.
const mostTalliedHolds = 64 << 10

// talliedHolds has the running holds whose estimates are in some tallies. The zero value is empty.
type talliedHolds struct {
	mu    sync.Mutex
	byKey map[holdKey]talliedHold
	count atomic.Int64 // lets a Settle skip the lock
}

type holdKey struct{ requester, serial uint64 }

type talliedHold struct {
	look    owner.Call
	began   int64
	probes  []Probe // a slow node may still add the estimate
	inShare bool    // no complete copy answered, so the hold is in this node's share too
}

// add records which tallies have the estimate of a hold that on_failure has allowed.
func (t *talliedHolds) add(ref algorithm.HoldRef, q *Inquiry, inShare bool) {
	held := talliedHold{look: q.look, began: q.began, inShare: inShare}
	for _, p := range q.probes {
		if p.mayBeTallied() {
			held.probes = append(held.probes, *p)
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(held.probes) == 0 || len(t.byKey) >= mostTalliedHolds {
		return
	}
	if t.byKey == nil {
		t.byKey = map[holdKey]talliedHold{}
	}
	t.byKey[holdKey{ref.Requester, ref.Serial}] = held
	t.count.Store(int64(len(t.byKey)))
}

func (t *talliedHolds) remove(ref algorithm.HoldRef) (held talliedHold, found bool) {
	if t.count.Load() == 0 {
		return talliedHold{}, false
	}
	key := holdKey{ref.Requester, ref.Serial}
	t.mu.Lock()
	defer t.mu.Unlock()
	held, found = t.byKey[key]
	delete(t.byKey, key)
	t.count.Store(int64(len(t.byKey)))
	if len(t.byKey) == 0 {
		t.byKey = nil // a map does not shrink
	}
	return held, found
}

// Settle replaces the estimate of a hold by its true cost, in the tallies and the share that have it. ByFallback says
// that on_failure: local has allowed the hold.
func (d *Decider) Settle(now int64, settle *owner.Call, byFallback bool) {
	held, isTallied := d.holds.remove(settle.Hold)
	if isTallied {
		d.settleTallies(now, &held, settle.Cost)
	}
	if byFallback && (!isTallied || held.inShare) {
		d.shares.giveBack(now, settle)
	}
}

func (d *Decider) settleTallies(now int64, held *talliedHold, cost int64) {
	correction := held.look
	switch estimate := held.look.Cost; {
	case cost == estimate:
		correction.Step = owner.TallyConfirm
	case cost > estimate:
		correction.Step = owner.TallySpend
		correction.Cost = cost - estimate
	default:
		correction.Step = owner.TallyRefund
		correction.Cost = estimate - cost
		correction.Age = time.Duration(now - held.began)
	}
	for i := range held.probes {
		p := &held.probes[i]
		if tallied, _ := p.tallied(); tallied {
			d.tell(now, p.Node, &correction)
		}
	}
}
