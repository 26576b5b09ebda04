package engine

import (
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// Terms say what a request asks of each of its limits.
type Terms struct {
	Mode algorithm.Mode
	// Refused says that the request is denied whatever its limits say, so that nothing may be charged.
	Refused bool
	// LocalOnly keeps the request's calls on this node; see [owner.Call].
	LocalOnly bool
	Cost      int64
	// Age is how long ago a denied request was counted, for its refund. It is 0 for any other refund.
	Age time.Duration

	// Reservation is nil for a plain check. Otherwise its Cost, Estimate, AsRuled and Resume say which
	// limits hold units instead of being charged, and how many.
	Reservation *limit.Request
	// Refundable makes further limits hold the cost instead of charging it; see holdsRefundable.
	Refundable bool
}

// holds reports whether the reservation applies to the rule.
func (t *Terms) holds(rule *algorithm.Rule) bool {
	return t.Reservation != nil && (!t.Reservation.AsRuled || rule.Holds())
}

// fill sets the fields of an empty charge. Returning a charge instead would be three times as slow,
// because the CPU stalls when it copies a value that it has only just stored.
func (t *Terms) fill(c *algorithm.Charge, w *match.Winner) {
	c.Counter = w.Counter
	c.Rule = w.Rule
	c.Window = w.Rule.Length
	c.Mode = t.Mode
	c.Age = t.Age
	c.Weight = w.Weight
	c.Cost = w.Weight.Times(w.Rule.CostOf(t.Cost))
	if t.holds(w.Rule) {
		c.Reserve(t.Reservation)
	} else if t.Refundable && t.Mode == algorithm.Take && holdsRefundable(w.Rule) {
		c.Hold.Kind = algorithm.Exact
	}
}

// AppendCalls appends a call for each of the limits that has a counter. A limit has none if the request
// lacks a value that the limit counts by. That refuses the request, unless the limit is a shadow. The
// calls of a refused request must be viewed, and not charged.
func AppendCalls(calls []owner.Call, winners []match.Winner, terms *Terms) (_ []owner.Call, refused bool) {
	refused = terms.Refused || slices.ContainsFunc(winners, func(w match.Winner) bool { return w.Missing != "" && !w.Rule.Shadow })
	for i := range winners {
		if winners[i].Missing != "" {
			continue
		}
		calls = append(calls, owner.Call{})
		call := &calls[len(calls)-1]
		call.LocalOnly = terms.LocalOnly
		terms.fill(&call.Charge, &winners[i])
		if refused {
			viewOnly(&call.Charge)
		}
	}
	return calls, refused
}

// viewOnly makes a charge of a refused request hold nothing.
func viewOnly(c *algorithm.Charge) {
	c.Cost = c.Least()
	c.Hold = algorithm.HoldRef{}
}
