package usage

import (
	"cmp"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
)

// A placer works back from counters to the limits that apply to their customers today. It is not safe for
// concurrent use.
type placer struct {
	set     *rules.Set
	reader  *match.CounterReader
	matches match.Matches
}

func newPlacer(set *rules.Set) *placer { return &placer{set: set, reader: set.CounterReader()} }

// A placement is a counter's place in its customer's plan.
type placement struct {
	match.Counted
	// names has the limit under each name that a check charges, if there are several. The current name comes first.
	names       []match.Winner
	account     string // of the counter, or else of its key
	ofStore     bool   // Client is the client that a store has named
	inactive    bool   // see row
	planUnknown bool
}

// hasSeveralNames reports whether a check may charge one limit under several names.
func (p *placer) hasSeveralNames() bool {
	return p.set.Names() == rules.BothNames || p.set.Renames().Any()
}

// isFormerName reports whether any limit has left this name. Another tier may still have it as its only name.
func (p *placer) isFormerName(counter []byte) bool {
	for range p.set.Renames().NewNames(counter) {
		return true
	}
	return false
}

// place matches the request that a counter's name describes. The counter was last charged under the rule stored.
func (p *placer) place(c *match.Counted, stored *algorithm.Rule) placement {
	at := placement{Counted: *c, account: c.Account, planUnknown: c.Ambiguous}
	if c.IsBackstop() || c.Tier == limit.CallerTier {
		return at
	}
	req := p.requestOf(c)
	var customer plan
	if c.Client != "" || c.Account != "" {
		customer = planOf(p.set, &req)
	}
	if !customer.hasEntry() && !p.hasSeveralNames() {
		return at
	}
	at.account = cmp.Or(at.account, customer.account.Name)
	if customer.hasTier(c.Client == "") {
		at.planUnknown = false
	} else {
		req.Tier = c.Rule.Tier
	}
	names, ok := p.namesOfLimit(req, c)
	if req.Tier != "" && p.set.Renames().Any() && (len(names) > 1 || len(names) == 1 && p.isFormerName(c.Counter)) {
		names, at.planUnknown = p.namesInLastTier(req, c, stored)
	}
	if len(names) == 0 {
		names = p.namesOutsidePlan(req, c)
		if inPlan := p.firstInPlan(req, names, c.Others); inPlan != nil {
			names = inPlan
		} else {
			at.inactive = ok && customer.hasEntry()
		}
	}
	at.Winner = names[0]
	at.Tier = at.Rule.Tier
	at.Name = at.Rule.Name
	if len(names) > 1 {
		at.names = names
	}
	return at
}

// requestOf returns a request of the customer whose counter this is.
func (p *placer) requestOf(c *match.Counted) limit.Request {
	req := p.reader.Request(c)
	isPlain := c.Client != "" && !strings.HasPrefix(c.Client, rules.HashedPrefix)
	if isPlain && p.set.Names() == rules.BothNames {
		req.Secret = true
	}
	if req.Key == "" && c.Account == "" {
		req.Key = absentKey
	}
	return req
}

// namesOfLimit returns the winners of the limit that charges c. The result is empty if req gets no such limit on any
// route, and ok is false if that is not certain.
func (p *placer) namesOfLimit(req limit.Request, c *match.Counted) (names []match.Winner, ok bool) {
	ok = c.Others[counter.ByRoute] == "" // a route in its canonical form need not lead to the same counter again
	for _, variant := range routeVariants(req, c.Others) {
		for _, find := range []func(*limit.Request, *match.Matches) error{p.set.Match, p.set.MatchAll} {
			if find(&variant, &p.matches) != nil {
				return nil, false
			}
			names = sameLimit(p.matches.Winners, c.Counter)
			if names != nil {
				return names, true
			}
		}
	}
	return nil, ok
}

// namesInLastTier is namesOfLimit for a customer whose gateway may name any tier. Several tiers may charge a former
// name, so it chooses the tier whose limit is closest to that of the last charge, and reports whether it had to.
func (p *placer) namesInLastTier(req limit.Request, c *match.Counted, stored *algorithm.Rule) (best []match.Winner, guessed bool) {
	distance := func(names []match.Winner) int64 {
		return max(names[0].Rule.Limit-stored.Limit, stored.Limit-names[0].Rule.Limit)
	}
	for _, names := range p.namesInEachTier(req, *c) {
		if best == nil || distance(names) < distance(best) {
			best = names
		}
	}
	differs := func(names []match.Winner) bool { return names[0].Rule.Tier != best[0].Rule.Tier }
	for _, w := range best {
		named := match.Counted{Winner: w, Values: counter.Values{Others: c.Others}}
		guessed = guessed || slices.ContainsFunc(p.namesInEachTier(req, named), differs)
	}
	return best, guessed && c.Sharing() == match.NotShared
}

// namesInEachTier returns the result of namesOfLimit for each tier that charges c.
func (p *placer) namesInEachTier(req limit.Request, c match.Counted) (all [][]match.Winner) {
	for _, req.Tier = range p.set.Tiers() {
		names, _ := p.namesOfLimit(req, &c)
		if names != nil {
			all = append(all, names)
		}
	}
	return all
}

// namesOutsidePlan is namesOfLimit for a limit that the customer's plan does not have. The result is never empty.
func (p *placer) namesOutsidePlan(req limit.Request, c *match.Counted) (names []match.Winner) {
	if !p.hasSeveralNames() {
		return []match.Winner{c.Winner}
	}
	req.Tier = c.Rule.Tier
	names, _ = p.namesOfLimit(req, c)
	if names != nil {
		return names
	}
	// No request leads to the counter, for example because the account has another tier.
	for renamed := range p.set.Renames().NewNames(c.Counter) {
		if current, ok := p.reader.Read(renamed, c.Rule); ok && current.Tier == c.Tier {
			names = append(names, current.Winner)
		}
	}
	return append(names, c.Winner)
}

// firstInPlan returns the names of the limit of req that charges one of the counters, or nil. A former name can belong
// to both the old plan and the new plan, and has all the usage of the old plan then.
func (p *placer) firstInPlan(req limit.Request, counters []match.Winner, others map[string]string) []match.Winner {
	for _, w := range counters[1:] {
		names, _ := p.namesOfLimit(req, &match.Counted{Winner: w, Values: counter.Values{Others: others}})
		if names != nil {
			return names
		}
	}
	return nil
}

// sameLimit returns copies of the winners that have the same rule as the winner with the given counter.
func sameLimit(winners []match.Winner, name counter.Name) (names []match.Winner) {
	i := slices.IndexFunc(winners, func(w match.Winner) bool { return w.Counter.Same(name) })
	if i < 0 {
		return nil
	}
	for _, w := range winners {
		if w.Rule.Tier == winners[i].Rule.Tier && w.Rule.Name == winners[i].Rule.Name && w.Counter != nil {
			w.Counter = slices.Clone(w.Counter)
			names = append(names, w)
		}
	}
	return names
}
