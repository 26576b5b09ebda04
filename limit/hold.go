package limit

import "sync"

// AsHeld settles a hold whose actual cost is unknown. Each limit is charged the amount that it held.
// If a limit had less left than the estimate, it is charged the whole estimate. Otherwise a client
// that disconnects near its limit would pay almost nothing.
const AsHeld = -1

// DefaultEstimate is the amount that a rule holds if neither the rule nor the request specifies one.
const DefaultEstimate = 1

// Hold is the quota that a running request has reserved from one or more limits: a slot of a
// concurrency limit, or units for a cost that is known only afterwards. Its methods are safe for
// concurrent use and may be called on a nil Hold.
type Hold struct{ settler Settler }

// Settler is the interface that a checker implements to provide a [Hold]. Programs that only use holds do not need it.
type Settler interface {
	Settle(cost int64)
}

// NewHold returns a Hold that calls settler.
func NewHold(settler Settler) Hold { return Hold{settler} }

// Settle ends the hold. It frees the hold's slots and charges the actual cost, even if that exceeds
// the limits. A negative cost means [AsHeld]. Only the first call has an effect. Settle never fails
// and does not wait for another node.
func (h *Hold) Settle(cost int64) {
	if h != nil {
		h.settler.Settle(min(cost, MaxCost))
	}
}

// Settlers returns the settlers that Settle calls. There are several if [Holds] has combined holds.
// A checker finds its own settler among them.
func (h *Hold) Settlers() []Settler {
	if h == nil {
		return nil
	}
	if p, ok := h.settler.(pair); ok {
		return append(p[0].Settlers(), p[1].Settlers()...)
	}
	return []Settler{h.settler}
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
