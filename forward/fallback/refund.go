package fallback

import (
	"time"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

const (
	// mostAgePadding bounds how much older a refund is made than it is, to allow for its way to the owner.
	mostAgePadding = 5 * time.Millisecond

	// refundingFor is longer than an owner can stall without a takeover.
	refundingFor  = 10 * time.Second
	refundingSize = 4096
)

// Refund gives back a charge that an owner has confirmed or lent, because its request was denied. The request began
// at the given time.
func (d *Decider) Refund(now, began int64, c *owner.Call) {
	d.cfg.Refunds.Refund(now, chargedAt(now, began), c, confirmed)
}

// refundIfCounted is like Refund for a call without an owner's verdict.
func (d *Decider) refundIfCounted(now, began int64, f *failure) {
	if !followsRequest(f.call) || !f.outcome.mayBeCounted() {
		return
	}
	d.refunding.Put(now, now+int64(refundingFor), f.call, f.outcome)
	d.cfg.Refunds.Refund(now, chargedAt(now, began), f.call, f.outcome)
}

func chargedAt(now, began int64) int64 { return began - min(now-began, int64(mostAgePadding)) }

// shortenIfRefunding asks for an early retry if the owner may have denied a call because of a charge that is about to
// be refunded. That happens if a client tries again while the owner still stalls.
func (d *Decider) shortenIfRefunding(now int64, c *owner.Call, v *limit.Verdict) {
	if outcome := d.refunding.Get(now, c); outcome != nil && outcome.mayBeCounted() {
		shortenWait(v)
	}
}
