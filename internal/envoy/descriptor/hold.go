package descriptor

import (
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// HoldKey is the key of a pair whose value is the id of a hold. A descriptor with such a pair matches
// no limit, and settles that hold instead.
const HoldKey = "x-ringlimit-hold"

// DefaultLongest is the default time after which an unsettled hold ends.
const DefaultLongest = 10 * time.Minute

// HoldID returns the id of the hold that the descriptor settles, and reports whether it settles one.
func (d *Descriptor) HoldID() (id string, settles bool) {
	for _, p := range d.Pairs {
		if p.Key == HoldKey {
			return p.Value, true
		}
	}
	return "", false
}

// Settlement ends a hold.
type Settlement struct {
	ID   string
	Cost int64 // the actual cost, or limit.AsHeld
}

// Settlements returns a Settlement for each hold that the request names. The cost comes from the
// hold's first descriptor that has its own hits. Envoy omits a descriptor whose cost it cannot
// determine, for example when the client has disconnected. Envoy must therefore name the hold in a
// second descriptor without a cost.
func (r *Request) Settlements() (all []Settlement) {
	for i := range r.Descriptors {
		d := &r.Descriptors[i]
		id, settles := d.HoldID()
		if !settles {
			continue
		}
		k := slices.IndexFunc(all, func(s Settlement) bool { return s.ID == id })
		if k < 0 {
			k, all = len(all), append(all, Settlement{id, limit.AsHeld})
		}
		if d.OwnHits && all[k].Cost == limit.AsHeld {
			all[k].Cost = int64(d.Hits)
		}
	}
	return all
}

// Longest returns how long to keep the request's hold: the longest time that any of the held limits
// specifies. It returns 0 if the request holds nothing.
func (r *Response) Longest() (longest time.Duration) {
	for i := range r.Statuses {
		if s := &r.Statuses[i]; s.Held > 0 {
			longest = max(longest, s.Limit.KeepFor)
		}
	}
	return longest
}

// Units returns how much of its limit the descriptor d took, or would have taken.
func (s *Status) Units(d *Descriptor) int64 {
	if s.Held > 0 {
		return s.Held
	}
	return min(int64(d.Hits), s.Limit.Rule.CostOf(int64(d.Hits)))
}

// chargeOf is what a descriptor with hits asks of a rule, in a Take or a Peek.
func chargeOf(d *Descriptor, rule *algorithm.Rule, mode algorithm.Mode) algorithm.Charge {
	c := algorithm.Charge{Rule: rule, Cost: int64(d.Hits), Mode: mode}
	if !rule.Holds() {
		return c
	}
	var terms limit.Request
	if d.OwnHits || d.Hits > 1 { // else it has the one hit of a request that names no cost
		terms.Cost = c.Cost
	}
	c.Reserve(&terms)
	return c
}

// negativeProblem says why the descriptor cannot have negative hits, or returns "". Envoy sends those at the end of
// each request, also of one that has taken no slot, and to any node: they would end the holds of others.
func negativeProblem(d *Descriptor, s *Status) string {
	if _, settles := d.HoldID(); settles {
		return "cannot be combined with " + HoldKey + ", whose hits_addend is the request's whole cost; remove it"
	}
	if s.Counts() && s.Limit.Rule.Algorithm == limit.Concurrency {
		return "does not free a slot of a concurrency limit; a descriptor with the key " + HoldKey + " does"
	}
	return ""
}
