package usage

import (
	"cmp"
	"maps"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// A gateway can name a tier with each request, and each tier has its own counters. A client may have used
// several tiers, so a reset or a report without a tier has to look at the counters of all of them.

// A tierLimit is a limit that a client may have used.
type tierLimit struct {
	match.Winner
	tier  string      // the tier that a request must name to get the limit; empty if the request gets it as it is
	envoy *envoyLimit // nil unless the counter is that of a descriptor
}

// limitSet collects limits without duplicates.
type limitSet struct {
	limits []tierLimit
	seen   map[[2]string]bool
}

func (s *limitSet) add(winners []match.Winner, tier string) {
	if s.seen == nil {
		s.seen = make(map[[2]string]bool, len(winners))
		s.limits = make([]tierLimit, 0, len(winners))
	}
	for _, w := range winners {
		id := [2]string{w.Rule.FullName(), string(w.Counter)}
		if !s.seen[id] {
			s.seen[id] = true
			s.limits = append(s.limits, tierLimit{Winner: w, tier: tier})
		}
	}
}

// matchFunc finds the limits of a request.
type matchFunc func(*rules.Set, *limit.Request) ([]match.Winner, error)

// oncePerTier returns match with a memory of the limits of req in each tier. It may be called only with the same Set, and
// with requests that differ from req in the tier, the route, the address or the attributes. Do not change its results.
func oncePerTier(req limit.Request, find matchFunc) matchFunc {
	byTier := map[string][]match.Winner{}
	return func(set *rules.Set, asked *limit.Request) ([]match.Winner, error) {
		if asked.Route != req.Route || asked.IP != req.IP || !maps.Equal(asked.Attributes, req.Attributes) {
			return find(set, asked)
		}
		if winners, known := byTier[asked.Tier]; known {
			return winners, nil
		}
		winners, err := find(set, asked)
		if err == nil {
			byTier[asked.Tier] = winners
		}
		return winners, err
	}
}

// addTier adds the limits of req, and those that charge the counters if req had their values.
func (s *limitSet) addTier(set *rules.Set, req limit.Request, counters []foundCounter, tier string, find matchFunc) {
	winners, err := find(set, &req)
	if err != nil { // a check would be refused too, so there are no counters
		return
	}
	s.add(winners, tier)
	for _, c := range counters {
		if c.needsValues() {
			s.add(c.winners(set, req, find), tier)
		}
	}
}

// addOtherTiers adds the limits that req would get by naming a tier, unless it has a tier or its own limit.
func (s *limitSet) addOtherTiers(set *rules.Set, req limit.Request, counters []foundCounter, find matchFunc) {
	if req.Tier != "" || req.Limit != nil {
		return
	}
	for _, req.Tier = range allTiers(set) {
		s.addTier(set, req, counters, cmp.Or(req.Tier, rules.DefaultTier), find)
	}
}

// addCounters adds the limits of req in all tiers. Its own tier is the first of the result, which is that of [lastTiers].
func (s *limitSet) addCounters(set *rules.Set, req limit.Request, counters []foundCounter, find matchFunc) []string {
	tiers := lastTiers(set, req, counters, find)
	s.addTier(set, inFirstTier(req, tiers), counters, "", find)
	s.addOtherTiers(set, req, counters, find)
	if len(tiers) > 0 {
		s.dropSuperseded()
	}
	return tiers
}

func inFirstTier(req limit.Request, tiers []string) limit.Request {
	if len(tiers) > 0 {
		req.Tier = tiers[0]
	}
	return req
}

// dropSuperseded drops the limits of other tiers that only put other numbers on a counter of the customer's own tier.
func (s *limitSet) dropSuperseded() {
	own := map[string]*algorithm.Rule{} // by counter
	for _, l := range s.limits {
		if l.tier == "" {
			own[string(l.Counter)] = l.Rule
		}
	}
	s.limits = slices.DeleteFunc(s.limits, func(l tierLimit) bool {
		rule := own[string(l.Counter)]
		return l.tier != "" && rule != nil && schema.SameWindows(rule, l.Rule) && (l.Rule.Block() == nil || rule.Block() != nil)
	})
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
