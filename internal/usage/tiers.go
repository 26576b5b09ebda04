package usage

import (
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

// A gateway can name a tier with each request, and each tier has its own counters. Nothing records which tiers
// a client has used, so a reset or a report without a tier has to look at the counters of all of them.

// A tierLimit is a limit that a client may have used.
type tierLimit struct {
	rules.Winner
	tier string // the tier that a request must name to get the limit; empty if the request gets it as it is
}

// limitSet collects limits without duplicates.
type limitSet struct {
	limits []tierLimit
	seen   map[[2]string]bool
}

func (s *limitSet) add(winners []rules.Winner, tier string) {
	if s.seen == nil {
		s.seen = map[[2]string]bool{}
	}
	for _, w := range winners {
		id := [2]string{w.Rule.FullName(), string(w.Counter)}
		if !s.seen[id] {
			s.seen[id] = true
			s.limits = append(s.limits, tierLimit{w, tier})
		}
	}
}

// matchFunc finds the limits of a request.
type matchFunc func(*rules.Set, *limit.Request) ([]rules.Winner, error)

// addVariants adds the limits of the results of findVariants.
func (s *limitSet) addVariants(set *rules.Set, variants []limit.Request, match matchFunc) {
	for _, req := range variants {
		if winners, err := match(set, &req); err == nil { // a route's pattern need not be a valid route
			s.add(winners, "")
		}
	}
}

// addOtherTiers adds the limits that req would get by naming a tier, unless it has a tier or its own limit.
func (s *limitSet) addOtherTiers(set *rules.Set, req limit.Request, match matchFunc) {
	if req.Tier != "" || req.Limit != nil {
		return
	}
	// The default tier comes first, because the other tiers inherit its rules.
	for _, tier := range append([]string{rules.DefaultTier}, set.Tiers()...) {
		req.Tier = tier
		winners, err := match(set, &req)
		if err == nil { // otherwise a check would be refused too, so there are no counters
			s.add(winners, tier)
		}
	}
}

// usedTiers returns the tiers in which the client has usage, and "" for the request's own tier.
func usedTiers(rows []row) map[string]bool {
	inOwnTier := map[string]bool{}   // by counter
	hasPersonal := map[string]bool{} // by tier
	isActive := false
	for _, r := range rows {
		if r.Tier == "" {
			inOwnTier[string(r.winner.Counter)] = true
		}
		if r.winner.IsPersonal() {
			hasPersonal[r.Tier] = true
			isActive = isActive || r.isUsed()
		}
	}
	used := map[string]bool{"": true}
	for _, r := range rows {
		switch {
		case !r.isUsed() || r.Shared:
		case inOwnTier[string(r.winner.Counter)] && r.BlockedUntil.IsZero():
			// The tiers share this counter, so its usage says nothing about the tier.
		case !r.winner.IsPersonal() && hasPersonal[r.Tier] && isActive:
			// Others in the client's group may have used this counter. The personal counters tell.
		default:
			used[r.Tier] = true
		}
	}
	return used
}
