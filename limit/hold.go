package limit

import (
	"errors"
	"sync"
	"time"
)

// AsHeld settles a hold whose actual cost is unknown. Each limit is charged the amount that it held.
// If a limit had less left than the estimate, it is charged the whole estimate. Otherwise a client
// that disconnects near its limit would pay almost nothing.
const AsHeld = -1

// DefaultEstimate is the amount that a rule holds if neither the rule nor the request specifies one.
const DefaultEstimate = 1000

// Hold is the quota that a running request has reserved from one or more limits: a slot of a
// concurrency limit, or units for a cost that is known only afterwards. Its methods are safe for
// concurrent use and may be called on a nil Hold.
type Hold struct{ holder Holder }

// Holder is the interface that nodes and clients implement to provide a [Hold].
type Holder interface {
	Settle(cost int64)
}

// NewHold returns a Hold that calls holder.
func NewHold(holder Holder) Hold { return Hold{holder} }

// Settle ends the hold. It frees the hold's slots and charges the actual cost, even if that exceeds
// the limits. A negative cost means [AsHeld]. Only the first call has an effect. Settle never fails
// and does not wait for another node.
func (h *Hold) Settle(cost int64) {
	if h != nil {
		h.holder.Settle(min(cost, MaxCost))
	}
}

// Holders returns the holders that Settle calls. There are several if [Holds] has combined holds.
func (h *Hold) Holders() []Holder {
	if h == nil {
		return nil
	}
	if p, ok := h.holder.(pair); ok {
		return append(p[0].Holders(), p[1].Holders()...)
	}
	return []Holder{h.holder}
}

// Holds collects the holds that checks create; see [Request.Holds]. The zero value is empty. It is
// safe for concurrent use.
type Holds struct {
	mu  sync.Mutex
	all *Hold
}

// Collect takes the results of a call to Reserve, stores the hold, and returns the verdict and the
// error.
func (hs *Holds) Collect(h *Hold, v Verdict, err error) (Verdict, error) {
	if h != nil {
		hs.mu.Lock()
		defer hs.mu.Unlock()
		if hs.all != nil {
			h = &Hold{pair{hs.all, h}}
		}
		hs.all = h
	}
	return v, err
}

// Hold returns a single Hold that combines all collected holds, or nil if there are none.
func (hs *Holds) Hold() *Hold {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	return hs.all
}

type pair [2]*Hold

func (p pair) Settle(cost int64) {
	p[0].Settle(cost)
	p[1].Settle(cost)
}

// ErrNoHold means that the hold with the given id ended some time ago, or that the node that kept it has
// crashed. Nothing was charged.
var ErrNoHold = errors.New("there is no such hold: it has ended, or its node has crashed")

// The default and maximum time for which a node keeps a hold that its caller neither settles nor
// renews.
const (
	DefaultHoldTTL = time.Minute
	MaxHoldTTL     = 24 * time.Hour
)

// HoldKind selects how a charge is held.
type HoldKind uint8

const (
	NoHold  HoldKind = iota // the cost is charged, not held
	Exact                   // the cost is held if it fits
	Guess                   // the cost is held if it fits; if nothing else is held, the remaining quota is enough
	Resumed                 // the cost is always held, because the request is already running
)

// HoldRef identifies a hold on one counter.
type HoldRef struct {
	Holder uint64 // a random id of the node process that has the hold
	Serial uint64 // unique within that process
	Kind   HoldKind
}

// Least returns the minimum number of units that must remain for the charge to be allowed. An estimate
// needs more while other requests hold units.
func (c *Charge) Least() int64 {
	if c.Hold.Kind == Guess {
		return 1
	}
	return c.Cost
}

// Reserve turns c into the charge that reserves quota for req; see [Rule.Reservation]. Rule, Mode and
// Weight must be set. A Peek holds nothing. It keeps the kind only for an estimate, which is not decided like a cost.
func (c *Charge) Reserve(req *Request) {
	c.Hold.Kind, c.Cost = c.Rule.Reservation(req)
	c.Cost = c.Weight.Times(c.Cost)
	if c.Hold.Kind == Resumed {
		c.Cost = max(1, min(c.Cost, c.Rule.capacity))
	}
	if c.Mode == Peek && c.Hold.Kind != Guess {
		c.Hold = HoldRef{}
	}
}

// Presumed returns the cost of a hold that is settled with [AsHeld].
func (c *Charge) Presumed() int64 {
	if c.Hold.Kind == Guess {
		return min(c.Cost, c.Rule.Limit)
	}
	return c.Cost
}

// Holds reports whether the rule's requests hold quota while they run.
func (r *Rule) Holds() bool { return r.Estimate > 0 || r.Algorithm == Concurrency }

// CostOf returns how many units the rule charges for a request with the given cost.
func (r *Rule) CostOf(cost int64) int64 {
	if r.PerRequest || r.Algorithm == Concurrency {
		return 1
	}
	return cost
}

// Reservation returns how the rule holds a reservation for req, and how many units it holds or
// charges.
func (r *Rule) Reservation(req *Request) (kind HoldKind, cost int64) {
	switch {
	case r.PerRequest || req.AsRuled && !r.Holds():
		return NoHold, r.CostOf(req.Units())
	case r.Algorithm == Concurrency || req.Cost > 0:
		kind, cost = Exact, r.CostOf(req.Cost)
	case req.Estimate > 0:
		kind, cost = Guess, req.Estimate
	case r.Estimate > 0:
		kind, cost = Guess, r.Estimate
	default:
		kind, cost = Guess, DefaultEstimate
	}
	if req.Resume {
		return Resumed, max(1, min(cost, r.capacity))
	}
	return kind, cost
}
