package match

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/limit"
)

// A CounterReader works back from the names of counters to their clients and their current limits. It is not
// safe for concurrent use.
type CounterReader struct {
	counterRules
	sharers   map[string][]*algorithm.Rule // the tiers' rules with `counter`, by the stem of their counters
	contested map[string]bool              // the stems whose rules differ between tiers
}

// CounterReader returns a reader for the Table. It visits every raise, and every client if any has a readable key.
func (s *Table) CounterReader() *CounterReader {
	r := &CounterReader{counterRules: counterRules{s, map[string]string{}}, sharers: map[string][]*algorithm.Rule{}, contested: map[string]bool{}}
	for _, tier := range s.tiers.names {
		for shared, rule := range s.tiers.byName[tier].sharedRules {
			differs := func(other *algorithm.Rule) bool { return other.Tier != rule.Tier && other.ID() != rule.ID() }
			r.contested[shared.Stem] = r.contested[shared.Stem] || slices.ContainsFunc(r.sharers[shared.Stem], differs)
			r.sharers[shared.Stem] = append(r.sharers[shared.Stem], rule)
		}
	}
	for id := range s.dir.readableClients {
		r.LearnKey(id)
	}
	for _, raise := range s.raises.All() {
		r.LearnKey(raise.Client)
	}
	return r
}

// LearnKey lets the reader find a key by its hidden and hashed names.
func (r *CounterReader) LearnKey(key string) {
	if key == "" || strings.HasPrefix(key, customer.HashedPrefix) {
		return
	}
	if hidden := counter.HideKey(key); hidden != key {
		r.keysByHash[hidden] = key
	}
	if r.set.dir.keys.Namer != nil {
		r.keysByHash[r.set.dir.keys.Namer.Hash(key)] = key
	}
}

// Counted says what a counter counts.
type Counted struct {
	// Winner has the counter, and the rule that applies to it now.
	Winner
	// IsBlock reports that the name was that of the Winner's block; see [Winner.Block].
	IsBlock bool
	// Tier and Name identify the rule.
	Tier, Name string
	// Ambiguous reports that tiers with different limits share the counter, so its name does not tell which applies.
	Ambiguous bool
	counter.Values
}

// ParseCounter returns what a counter counts, as far as its name tells. The result has no Rule. Its Tier is
// [limit.CallerTier] for a limit that a caller has named, and otherwise empty. ParseCounter returns false if the name
// is not that of a rule's counter or of its block.
func ParseCounter(name counter.Name) (Counted, bool) {
	main := name.Main()
	p, ok := main.Parse()
	if !ok {
		return Counted{}, false
	}
	c := Counted{Winner: Winner{Counter: main}, IsBlock: len(main) < len(name), Name: string(p.Rule), Values: p.Values()}
	if p.InCode() {
		c.Tier = limit.CallerTier
	}
	return c, true
}

// Read describes a counter that was last charged under the rule stored. It returns false if no rule counts
// under this name any more, or if the counter is not that of a rule or a caller's limit.
func (r *CounterReader) Read(name counter.Name, stored *algorithm.Rule) (Counted, bool) {
	c, ok := ParseCounter(name)
	if !ok || c.IsBlock && name.IsPause() {
		return Counted{}, false
	}
	if c.Tier == limit.CallerTier {
		c.Rule = r.set.Raises().OfCounter(c.Counter, stored)
		if name.IsDryRun() { // a stored rule does not tell
			dryRun := *c.Rule
			dryRun.Shadow = true
			c.Rule = &dryRun
		}
		return c, !c.IsBlock
	}
	c.Rule = r.currentRule(c.Counter, stored)
	if c.Rule != nil {
		c.Tier, c.Name = c.Rule.Tier, c.Rule.Name
		c.Ambiguous = r.contested[string(c.Counter.Stem())] && c.Tier != "" && c.Sharing() == NotShared
		return c, !c.IsBlock || c.Rule.Block() != nil
	}
	// The name does not lead to the entry of a network if only the address of its requests matches that.
	c.Rule = stored
	return c, !c.IsBlock && name.Cut().IsOwn && len(r.set.dir.networks.lengths) > 0
}

// IsBackstop reports whether the counter is that of a per-IP backstop.
func (c *Counted) IsBackstop() bool { return c.Others[counter.ByBackstop] != "" }

// currentRule returns the rule that charges a counter now, with the overrides, the raises and the billing day of its
// client, or nil.
func (r *CounterReader) currentRule(name counter.Name, stored *algorithm.Rule) *algorithm.Rule {
	if rule := r.namedRule(name, stored); rule != nil {
		return rule
	}
	for renamed := range r.set.former.NewNames(name) {
		if rule := r.namedRule(renamed, stored); rule != nil {
			return rule
		}
	}
	return nil
}

// namedRule is currentRule for a counter that is named after an existing rule or `counter`.
func (r *CounterReader) namedRule(name counter.Name, stored *algorithm.Rule) *algorithm.Rule {
	p := name.Cut()
	if p.IsShared() {
		return r.sharingRule(name, stored)
	}
	e := r.entityOfRule(&p)
	if !e.exists() {
		return nil
	}
	for i, rule := range e.rules {
		if rule.rulePart == string(p.RulePart()) && !rule.unlimited {
			return r.set.Raises().VersionOf(name, r.versionFor(name, &e.limits[i]), r.keysByHash)
		}
	}
	for _, backstop := range e.byAddress {
		if backstop != nil && backstop.stem == string(name.Stem()) {
			return &backstop.rule
		}
	}
	return nil
}

// sharingRule chooses among the rules that share a counter by their field `counter`. The name does not
// tell which of them applies. Unless the client's entry does, it is the one most like the rule of the last charge.
func (r *CounterReader) sharingRule(name counter.Name, stored *algorithm.Rule) *algorithm.Rule {
	stem := string(name.Stem())
	entry := r.set.dir.entryOfCounter(name, r.keysByHash)
	var candidates []*algorithm.Rule
	if entry.exists() {
		for shared, own := range entry.sharedRules {
			if shared.Stem == stem {
				candidates = append(candidates, own)
			}
		}
	}
	if candidates == nil {
		for _, base := range rulesOfEntrysTier(r.sharers[stem], entry) {
			candidates = append(candidates, r.versionFor(name, base))
		}
	}
	if candidates == nil {
		return nil
	}
	for i, rule := range candidates {
		candidates[i] = r.set.Raises().VersionOf(name, rule, r.keysByHash)
	}
	distance := func(rule *algorithm.Rule) int64 { return max(rule.Limit-stored.Limit, stored.Limit-rule.Limit) }
	return slices.MinFunc(candidates, func(a, b *algorithm.Rule) int { return cmp.Compare(distance(a), distance(b)) })
}

// rulesOfEntrysTier returns those of the rules that are in the entry's tier, or else in the default tier. It
// returns all if there are none, or if the entry has no tier, because requests can then name any tier.
func rulesOfEntrysTier(all []*algorithm.Rule, entry entity) []*algorithm.Rule {
	if !entry.exists() || entry.tierName() == "" {
		return all
	}
	for _, tier := range []string{entry.tierName(), DefaultTier} {
		inTier := slices.DeleteFunc(slices.Clone(all), func(rule *algorithm.Rule) bool { return rule.Tier != tier })
		if len(inTier) > 0 {
			return inTier
		}
	}
	return all
}

// Request returns a request with the key, the IP address and the account of a counter. If the counter has the hash of a
// key that the rules name, the request has that key.
func (r *CounterReader) Request(c *Counted) limit.Request {
	req := limit.Request{Key: c.Client}
	if key, known := r.keysByHash[c.Client]; known {
		req.Key, req.Secret = key, r.set.Names() != customer.HashedNames || !keyname.IsHidden(c.Client)
	}
	if text := cmp.Or(c.Others[counter.ByIP], c.Others[counter.ByBackstop]); text != "" {
		req.IP, _ = netip.ParseAddr(text) // package counter has formatted it
	}
	if c.Account != "" {
		req.Attributes = map[string]string{limit.AccountAttribute: c.Account}
	}
	return req
}

// counterRules works back from the name of a counter to its rule. The name has the client, and so leads to the client's
// version of a tier's rule.
type counterRules struct {
	set        *Table
	keysByHash map[string]string // the readable ids of clients, by their hidden and hashed names
}

// entityOfRule returns the tier or client whose rule a counter is named after, or the zero entity.
func (c counterRules) entityOfRule(p *counter.Parts) entity {
	if p.IsOwn {
		return c.set.dir.clientNamed(string(p.Owner), c.keysByHash)
	}
	return c.set.tiers.byName[string(p.Tier)]
}

// versionFor returns the version of a tier's rule for the client whose counter this is.
func (c counterRules) versionFor(name counter.Name, base *algorithm.Rule) *algorithm.Rule {
	t := c.termsOfCounter(name)
	if t == nil || base.Tier == "" {
		return base
	}
	return c.set.tiers.versionOf(t, base)
}

// termsOfCounter returns the terms of the client or account that a counter counts, or nil.
func (c counterRules) termsOfCounter(name counter.Name) *terms {
	if !c.set.HasOverrides() {
		return nil
	}
	e := c.set.dir.entryOfCounter(name, c.keysByHash)
	if !e.exists() {
		return nil
	}
	return e.terms
}
