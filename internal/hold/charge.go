package hold

import (
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// A charge is a part that holds nothing, and starts out as settling: its requests have run already. It carries a
// fallback report to the counter's owner. Its Settle has the age of the requests, and is repeated until the counter
// would have forgotten them. A refund is a charge that gives its cost back.

const (
	// ShortStall is the longest stall after which an owner simply goes on deciding. For that long, a charge is repeated
	// after the default deadline of an attempt, so that an attempt is waiting when the owner resumes.
	ShortStall      = time.Second
	shortStallPause = 50 * time.Millisecond
	// hurryChargeFor is how long a charge is repeated at a short interval. Most outages are over by then.
	hurryChargeFor = 10 * time.Second
	// chargesPerShard is how many charges of one partition are repeated at a time.
	chargesPerShard = 32
)

// Charge enters the cost of requests that were allowed at the given time, and that no owner has counted. The caller either
// passes the result to Send, or hands it off. The result is nil if the partition has no room.
func (r *Registry) Charge(counter []byte, rule *algorithm.Rule, cost, allowedAt int64) *Hold {
	return r.enterCharge(&part{counter: counter, rule: rule, cost: cost, began: allowedAt})
}

// A RefundKind says what is known about the charge that a refund gives back.
type RefundKind uint8

const (
	NoRefund    RefundKind = iota
	Confirmed              // the owner has answered, so the charge is as durable as its rule asks
	Unconfirmed            // the owner has counted the charge, but may not have replicated it
)

// Refund is like Charge, for the cost of requests that were counted at the given time and then denied.
func (r *Registry) Refund(counter []byte, rule *algorithm.Rule, cost, chargedAt int64, kind RefundKind) *Hold {
	return r.enterCharge(&part{counter: counter, rule: rule, cost: cost, began: chargedAt, refund: kind})
}

func (r *Registry) enterCharge(charge *part) *Hold {
	h := &Hold{registry: r}
	h.Hold = limit.NewHold(h)
	h.settled.Store(true)
	h.one[0] = *charge
	h.parts = h.one[:]
	p := &h.parts[0]
	p.of = h
	p.counter = slices.Clone(p.counter)
	p.charge = true
	if !r.enter(p) {
		return nil
	}
	s, now := r.shard(p.serial), r.cfg.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if p.state == asking { // otherwise DropCharges has removed it
		s.startSettling(p, now)
		p.due = now + int64(shortStallPause)
		s.answered = false
	}
	return h
}

// Send makes the first attempt to deliver the result of Charge.
func (r *Registry) Send(charge *Hold) {
	p := &charge.parts[0]
	s := r.shard(p.serial)
	s.mu.Lock()
	settle := r.settleOf(p) // Reduce may change the cost
	s.mu.Unlock()
	r.cfg.Send(settle, false)
}

// Reduce takes a refunded cost out of a charge of the counter, and reports whether there was such a charge.
// The charge keeps its serial. If an owner has an earlier attempt already, the refund is therefore lost, but
// nothing is counted twice.
func (r *Registry) Reduce(id owner.ID, partition int, cost int64) bool {
	s := &r.shards[partition]
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.settling == 0 || s.counts[id] == 0 {
		return false
	}
	for _, p := range s.parts {
		if p.charge && p.refund == NoRefund && p.id == id && p.cost >= cost {
			p.cost -= cost
			if p.cost == 0 {
				r.remove(s, p)
			}
			return true
		}
	}
	return false
}

// IsOver reports whether the result of Charge has left the registry.
func (r *Registry) IsOver(charge *Hold) bool {
	p := &charge.parts[0]
	s := r.shard(p.serial)
	s.mu.Lock()
	defer s.mu.Unlock()
	return p.state == over
}

// Reject takes an owner's refusal to decide a Settle. The Settle is not repeated, unless it is a recent charge of
// allowed requests: an owner learns only so many new rules each second.
func (r *Registry) Reject(serial uint64) {
	s, now := r.shard(serial), r.cfg.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.parts[serial]
	if p == nil || p.state != settling || p.charge && p.refund == NoRefund && now-p.ended < int64(hurryChargeFor) {
		return
	}
	r.giveUp(s, p)
}

// giveUp removes a part that no owner has acknowledged. The caller holds the shard's lock.
func (r *Registry) giveUp(s *shard, p *part) {
	r.remove(s, p)
	if p.refund != NoRefund && r.cfg.RefundLost != nil {
		r.cfg.RefundLost()
	}
}

// DropCharges removes the charges of a counter that was reset.
func (r *Registry) DropCharges(id owner.ID, partition int) {
	s := &r.shards[partition]
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.counts[id] == 0 {
		return
	}
	for _, p := range s.parts {
		if p.charge && p.id == id {
			r.remove(s, p)
		}
	}
}

// repeatLimits says how many charges are repeated in one round.
type repeatLimits struct {
	total          int
	perSilentShard int // for a partition whose latest attempts have no answer
}

// dueCharges returns the Settles of the charges that are due. If there are too many, the partitions take turns.
func (r *Registry) dueCharges(now int64, limits repeatLimits) (again []owner.Call) {
	first := int(r.nextDue.Load())
	for i := 0; i < len(r.shards) && r.Len() > 0; i++ {
		partition := (first + i) % len(r.shards)
		again = r.appendDueCharges(again, &r.shards[partition], now, limits)
		if len(again) >= limits.total {
			r.nextDue.Store(int64(partition + 1))
			break
		}
	}
	return again
}

// appendDueCharges appends the Settles of a shard's charges that are due, and removes the charges that have expired.
func (r *Registry) appendDueCharges(again []owner.Call, s *shard, now int64, limits repeatLimits) []owner.Call {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.settling == 0 {
		return again
	}
	most := limits.perSilentShard
	if s.answered {
		most = chargesPerShard
	}
	repeated := 0
	for _, p := range s.parts {
		switch {
		case !p.charge || p.state != settling || now < p.due:
		case now >= p.rule.ReportUntil(p.began):
			r.remove(s, p)
		case p.refund != NoRefund && now-p.ended > int64(owner.RepeatRefund):
			r.giveUp(s, p)
		case repeated < most && len(again) < limits.total:
			repeated++
			s.answered = false
			p.due = now + int64(p.chargePause(now))
			again = append(again, r.settleOf(p))
		}
	}
	return again
}

// chargePause returns the time until a charge is sent again.
func (p *part) chargePause(now int64) time.Duration {
	if now-p.ended < int64(ShortStall) {
		return shortStallPause
	}
	if now-p.ended < int64(hurryChargeFor) {
		return firstRepeat
	}
	return repeatEvery
}
