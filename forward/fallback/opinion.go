package fallback

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// Look returns the call that asks a copy about a Take or a Peek. The result shares the name of c.
func Look(c *owner.Call) owner.Call {
	look := owner.Call{ID: c.ID, Partition: c.Partition, Look: true, Check: c.Check}
	look.Charge = algorithm.Charge{Counter: c.Counter, Rule: c.Rule, Cost: c.Cost, Mode: algorithm.Peek, Window: c.Window}
	look.Hold = c.Hold
	if c.Hold.Kind == algorithm.Guess {
		look.Cost = max(1, min(c.Cost, c.Rule.Capacity()))
	}
	if c.Mode == algorithm.Take && !c.Rule.IsBlock() { // only an owner starts a block
		look.Step = owner.TallyTake
	}
	return look
}

// An Opinion combines the answers of a counter's copies. Any denial wins. A request is allowed only if a complete copy
// has allowed it. The zero value has no answers.
type Opinion struct {
	Verdict  limit.Verdict // the strictest answer
	Answered bool
	Decides  bool // the Verdict is the answer to the request
}

// Add takes an answer. MayAllow says that the answer is enough to allow the request.
func (o *Opinion) Add(v *limit.Verdict, mayAllow bool) {
	if !o.Answered || isStricter(v, &o.Verdict) {
		o.Verdict = *v
	}
	o.Answered = true
	o.Decides = o.Decides || mayAllow || !v.Allowed
}

// Denies reports whether any copy has denied the request.
func (o *Opinion) Denies() bool { return o.Answered && !o.Verdict.Allowed }

func isStricter(a, b *limit.Verdict) bool {
	switch {
	case a.Allowed != b.Allowed:
		return b.Allowed
	case a.Allowed:
		return a.Remaining < b.Remaining
	}
	return a.RetryAfter > b.RetryAfter
}
