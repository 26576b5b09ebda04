package usage

import (
	"bytes"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// A gateway can name a tier with each request. The rules then do not have the customer's plan, but its counters tell:
// by their names, or by the rule that last applied if several tiers share a counter.

// maxTierEvidence is how many counters lastTiers looks at. Each of them takes a match in every tier.
const maxTierEvidence = 20

// lastTiers returns the tiers that the customer's latest requests can have named. The default tier comes first. The
// result is empty if the request or the rules give a tier, or if the counters do not tell.
func lastTiers(set *rules.Set, req limit.Request, counters []foundCounter, find matchFunc) []string {
	customer := planOf(set, &req)
	if req.Tier != "" || customer.hasTier(req.Key == "") {
		return nil
	}
	all := allTiers(set)
	byAll := slices.Clone(all)
	byShared := slices.Clone(all)
	for _, c := range tierEvidence(counters) {
		fitting, isShared := c.fittingTiers(set, req, find)
		if isShared && len(fitting) == 0 { // the rules have changed since the last request
			return nil
		}
		if len(fitting) == 0 || !c.used && !isShared { // a reset leaves empty counters in all tiers
			continue
		}
		isUnfit := func(tier string) bool { return !slices.Contains(fitting, tier) }
		byAll = slices.DeleteFunc(byAll, isUnfit)
		if isShared {
			byShared = slices.DeleteFunc(byShared, isUnfit)
		}
	}
	if len(byAll) == 0 { // counters of an earlier plan remain
		byAll = byShared
	}
	if len(byAll) == len(all) {
		return nil
	}
	return byAll
}

// allTiers returns the default tier, and then the other tiers, which inherit its rules.
func allTiers(set *rules.Set) []string {
	tiers := set.Tiers()
	if i := slices.Index(tiers, rules.DefaultTier); i >= 0 {
		return slices.Insert(slices.Delete(tiers, i, i+1), 0, rules.DefaultTier)
	}
	return slices.Insert(tiers, 0, "")
}

// tierEvidence returns the counters that can tell a tier. Counters that a reset has emptied count only if there are no
// others.
func tierEvidence(counters []foundCounter) []foundCounter {
	counters = slices.DeleteFunc(slices.Clone(counters), func(c foundCounter) bool { return c.isInCode() || c.IsBackstop() })
	if slices.ContainsFunc(counters, func(c foundCounter) bool { return c.used }) {
		counters = slices.DeleteFunc(counters, func(c foundCounter) bool { return !c.used })
	}
	return counters[:min(len(counters), maxTierEvidence)]
}

// fittingTiers returns the tiers that charge the counter. If they do so under different limits, isShared is true, and
// the result has only the tiers with the limit that last applied.
func (c *foundCounter) fittingTiers(set *rules.Set, req limit.Request, find matchFunc) (fitting []string, isShared bool) {
	var charging, applied []string
	var first *algorithm.Rule
	last := set.Raises().OfCounter(c.Counter, c.last)
	for _, req.Tier = range allTiers(set) {
		winners := c.winners(set, req, find)
		i := slices.IndexFunc(winners, func(w match.Winner) bool { return bytes.Equal(w.Counter, c.Counter) })
		if i < 0 {
			continue
		}
		rule := winners[i].Rule
		if first == nil {
			first = rule
		}
		isShared = isShared || !sameNumbers(rule, first)
		charging = append(charging, req.Tier)
		if slices.ContainsFunc(winners, func(w match.Winner) bool { return sameNumbers(w.Rule, last) }) {
			applied = append(applied, req.Tier)
		}
	}
	if isShared && !c.IsBlock {
		return applied, true
	}
	return charging, false
}

// winners returns the limit that charges the counter for the customer of req, under each of its names.
func (c *foundCounter) winners(set *rules.Set, req limit.Request, find matchFunc) []match.Winner {
	for _, variant := range c.requestsOf(req) {
		winners, err := find(set, &variant)
		if err != nil { // a route's pattern need not be a valid route
			continue
		}
		if names := sameLimit(winners, c.Counter); names != nil {
			return names
		}
	}
	return nil
}

// sameNumbers reports whether two rules limit alike. An owner stores only its region's share of a global rule, and may
// store another durability.
func sameNumbers(a, b *algorithm.Rule) bool {
	return a.Limit == b.Limit && a.Burst == b.Burst && schema.SameWindows(a, b)
}
