package raises

import (
	"math"
	"math/big"
	"strings"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// versionOf is like compile, but only the first call for a rule allocates.
func (r *raise) versionOf(base *algorithm.Rule) *algorithm.Rule {
	if known := r.versions.Find(base); known != nil {
		return known
	}
	return r.versions.Remember(base, r.compile(base))
}

// compile returns a rule with the raise, or the rule itself if the raise is not higher.
func (r *raise) compile(base *algorithm.Rule) *algorithm.Rule {
	if base.Scope == limit.ScopeGlobal { // regions lend each other quota only under equal rules, and each has its own raises
		return base
	}
	spec := base.Spec
	spec.Limit = max(base.Limit, min(r.Limit, highestLimit(spec.Algorithm, base.Tier)))
	if spec.Algorithm == limit.TokenBucket || spec.Algorithm == limit.LeakyBucket {
		spec.Burst = raisedBurst(base, spec.Limit, r.Burst)
	}
	raised, err := base.WithSpec(spec)
	if err != nil { // the bucket would take too long to refill
		spec.Burst = raisedBurst(base, spec.Limit, 0)
		raised, err = base.WithSpec(spec)
	}
	if err != nil || raised.ID() == base.ID() {
		return base
	}
	if !spec.Nominal.Valid { // otherwise, another raise has applied already
		raised = raised.WithNominal(limit.Nominal{Valid: true, Limit: base.Limit, Burst: base.Burst})
	}
	raised.Length = base.Length
	_ = customer.CopyBlockFor(raised, base) // no error: it does not depend on the limit
	return raised
}

// highestLimit returns the highest limit that a raise can give a rule.
func highestLimit(alg limit.Algorithm, tier string) int64 {
	switch {
	case alg == limit.SlidingWindowLog:
		return limit.MaxLogLimit
	case alg == limit.Concurrency:
		return algorithm.MaxConcurrency
	case strings.HasPrefix(tier, descriptor.TierPrefix): // Envoy's protocol has 32 bits for it
		return math.MaxUint32
	}
	return limit.MaxLimit - 1 // MaxLimit marks a rule that only counts
}

// raisedBurst returns the Burst of a bucket whose limit is raised to newLimit. Unless the raise has a burst, the
// bucket grows in proportion. With its old size, an empty bucket would stay empty after the raise.
func raisedBurst(base *algorithm.Rule, newLimit, burst int64) int64 {
	size := base.Burst
	if base.Algorithm == limit.TokenBucket {
		size = base.Capacity()
	}
	if burst > 0 || base.Limit == 0 {
		return max(size, burst)
	}
	grown := new(big.Int).Mul(big.NewInt(size), big.NewInt(newLimit))
	grown.Add(grown, big.NewInt(base.Limit-1)) // to round up
	grown.Div(grown, big.NewInt(base.Limit))
	if grown.Cmp(big.NewInt(limit.MaxLimit)) >= 0 {
		return max(size, limit.MaxLimit-1)
	}
	return grown.Int64()
}

// A Limit is a limit of the rules that a raise applies to.
type Limit struct {
	Base   *algorithm.Rule // with the customer's overrides
	Raised *algorithm.Rule // Base itself if the raise is not higher, or if the rule is global
}

// Apply returns what a raise makes of a rule.
func Apply(r schema.Raise, base *algorithm.Rule) Limit { return Limit{base, newRaise(r).compile(base)} }

// Fits reports whether the counters with this stem can have the raise's customer in their names.
func Fits(r schema.Raise, stem string) bool {
	name := counter.Name(counter.AppendStem(nil, stem, "any client")).Cut()
	counted := subjectsOf(&name)
	subject := newRaise(r).subject
	return counted&subject != 0 || subject == ofIP && counted&ofClient != 0
}
