package rules

import (
	"math"
	"math/big"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// versionOf is like compile, but only the first call for a rule allocates.
func (r *raise) versionOf(base *algorithm.Rule) *algorithm.Rule {
	if known := r.find(base); known != nil {
		return known
	}
	return r.remember(ruleVersion{base, r.compile(base)})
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
	_ = copyBlockFor(raised, base) // no error: it does not depend on the limit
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

// A RaisedLimit is a limit of the rules that a raise applies to.
type RaisedLimit struct {
	Base   *algorithm.Rule // with the customer's overrides
	Raised *algorithm.Rule // Base itself if the raise is not higher, or if the rule is global
}

// LimitsRaisedBy returns the limits of the rules that a raise applies to. If the rules give the customer a tier, only
// that tier's limits are included. isNamed reports whether any rule has the raise's name, even one that it cannot raise.
func (s *Set) LimitsRaisedBy(of Raise) (limits []RaisedLimit, isNamed bool) {
	if of.Everyone {
		return nil, false
	}
	r := newRaise(of)
	customer, tier := s.planOf(r)
	add := func(e entity) {
		for i, rule := range e.rules {
			if rule.name != r.Rule && rule.counterName() != r.Rule {
				continue
			}
			isNamed = true
			if rule.unlimited || !r.appliesTo(e, rule) {
				continue
			}
			base := &e.limits[i]
			if customer.exists() && customer.hasTerms && !e.client {
				base = s.versionOf(customer.terms, base)
			}
			limits = append(limits, RaisedLimit{base, r.compile(base)})
		}
	}
	if customer.exists() {
		add(customer)
	}
	hasOwnRule := len(limits) > 0
	for e := range s.tiersFor(tier) {
		if hasOwnRule || tier != "" && len(limits) > 0 {
			break
		}
		add(e)
	}
	for _, domain := range s.Domains() {
		for e := range s.Domain(domain).Entries() {
			if e.Name() == r.Rule && e.Limit != nil && !e.Limit.Unlimited {
				isNamed = true
				if r.subject != ofAccount && e.CountsByValue() {
					limits = append(limits, RaisedLimit{e.Limit.Rule, r.compile(e.Limit.Rule)})
				}
			}
		}
	}
	return limits, isNamed
}

// WithTypedKey returns a raise with the key in place of its hashed or hidden name, if the name that a caller has typed
// has that key. [Set.LimitsRaisedBy] then need not hash the readable ids of all clients to find the customer's entry.
func (s *Set) WithTypedKey(r Raise, typed string) Raise {
	key := schema.ClientInName(typed)
	if slices.Contains(s.Aliases(key), r.Client) {
		r.Client = key
	}
	return r
}

// planOf returns the entry of a raise's customer, which need not exist, and the tier that the rules give it, or "".
func (s *Set) planOf(r *raise) (customer entity, tier string) {
	switch r.subject {
	case ofAccount:
		customer = s.accounts.get(r.Account)
	case ofIP:
		customer = s.clientNamed(r.IP, nil)
	default:
		customer = s.clientNamed(r.Client, nil)
		if !customer.exists() {
			customer = s.clients.get(s.clientBehind(r.Client))
		}
	}
	if !customer.exists() {
		return customer, ""
	}
	if account := s.accounts.get(customer.account); customer.tierName() == "" && account.exists() {
		return customer, account.tierName()
	}
	return customer, customer.tierName()
}

// appliesTo reports whether the counters of a rule can have the raise's customer in their names.
func (r *raise) appliesTo(e entity, rule *rule) bool {
	name := counter.Name(counter.AppendStem(nil, e.stemOf(rule), "any client")).Cut()
	counted := subjectsOf(&name)
	return counted&r.subject != 0 || r.subject == ofIP && counted&ofClient != 0
}
