package sim

import (
	"cmp"
	"slices"

	"github.com/ringlimit/ringlimit/owner"
)

// A wakeUp is what an owner tells the desk of a waiter.
type wakeUp struct {
	to     *desk
	waiter uint64
}

// A wakeLink carries wake-ups. It implements owner.Waker.
type wakeLink struct{ from, to *desk }

// An arrival is a waiter's claim at one process.
type arrival struct {
	at      *desk
	counter owner.ID
	waiter  uint64
}

// receiveClaim gives a call that has arrived from another desk the claim that the owner sees.
func (d *desk) receiveClaim(call *owner.Call) {
	claim := *call.Claim
	call.Claim = &claim
	if from, isOpen := claim.Waker.(*desk); isOpen {
		claim.Waker = wakeLink{d, from}
	}
	w := d.n.w
	switch w.cfg.flaw {
	case arrivalOrder:
		first := arrival{d, call.ID, claim.Waiter}
		claim.Rank = cmp.Or(w.waiting.arrivals[first], w.now)
		w.waiting.arrivals[first] = claim.Rank
	case eagerClaims:
		claim.ReadyIn = 0
	default:
	}
}

// Wake sends the wake-ups of one event in a fixed order, because an owner's claims lie in maps.
func (l wakeLink) Wake(waiter uint64) {
	d := l.from
	d.woken = append(d.woken, wakeUp{l.to, waiter})
	d.n.later(1, func() {
		slices.SortFunc(d.woken, func(a, b wakeUp) int {
			return cmp.Or(cmp.Compare(a.waiter, b.waiter), cmp.Compare(a.to.holder.id, b.to.holder.id))
		})
		for _, each := range d.woken {
			d.n.w.carry(d.n, each.to.n, lossy, func() { each.to.Wake(each.waiter) }, nil)
		}
		d.woken = nil
	})
}

// Wake implements owner.Waker.
func (d *desk) Wake(waiter uint64) {
	for _, v := range d.stays {
		if v.waiter == waiter && d.n.desk == d {
			v.ring()
		}
	}
}

func (v *stay) ring() {
	v.hasRung = true
	if v.onRing != nil {
		v.onRing()
		v.onRing = nil
	}
}

// watchRing has the open requests resend their claims when the ring changes.
func (d *desk) watchRing() {
	if d == nil || d.ring == d.n.core.Ring() {
		return
	}
	d.ring = d.n.core.Ring()
	for _, v := range d.stays {
		v.ring()
	}
}
