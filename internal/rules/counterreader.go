package rules

import (
	"bytes"
	"cmp"
	"iter"
	"net/netip"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/base/keyname"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// A CounterReader works back from the names of counters to their clients and their current limits. It is not
// safe for concurrent use.
type CounterReader struct {
	set        *Set
	keysByHash map[string]string            // of the clients that the rules name
	sharers    map[string][]*algorithm.Rule // the tiers' rules with `counter`, by the prefix of their counters
	contested  map[string]bool              // the prefixes whose rules differ between tiers
}

// CounterReader returns a reader for the Set. It visits every raise, and every client or ban if any has a readable key.
func (s *Set) CounterReader() *CounterReader {
	r := &CounterReader{set: s, keysByHash: map[string]string{}, sharers: map[string][]*algorithm.Rule{}, contested: map[string]bool{}}
	for _, tier := range s.tierNames {
		for shared, rule := range s.tiers[tier].sharedRules {
			differs := func(other *algorithm.Rule) bool { return other.Tier != rule.Tier && other.ID() != rule.ID() }
			r.contested[shared.prefix] = r.contested[shared.prefix] || slices.ContainsFunc(r.sharers[shared.prefix], differs)
			r.sharers[shared.prefix] = append(r.sharers[shared.prefix], rule)
		}
	}
	for id := range s.readableClients {
		r.learnKey(id)
	}
	if s.blocked.hasReadableKeys() {
		for entry := range s.blocked.all {
			r.learnKey(entry.Client)
		}
	}
	for _, raise := range s.raises.all {
		r.learnKey(raise.Client)
	}
	return r
}

func (r *CounterReader) learnKey(key string) {
	if key == "" || strings.HasPrefix(key, HashedPrefix) {
		return
	}
	if hidden := countername.HideKey(key); hidden != key {
		r.keysByHash[hidden] = key
	}
	if r.set.namer != nil {
		r.keysByHash[r.set.namer.Hash(key)] = key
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
	// Client, Account and Others are the values that the rule counts by. Others has them by their names in `by`.
	Client, Account string
	Others          map[string]string
}

// counterParts is the name of a counter, taken apart.
type counterParts struct {
	of        EntityName
	rule      string
	prefix    []byte // the name up to the values
	nameParts []byte // the prefix without the tier or client
	by        []schema.Property
}

// Read describes a counter that was last charged under the rule stored. It returns false if no rule counts
// under this name any more, or if the counter is not that of a rule or a caller's limit.
func (r *CounterReader) Read(name []byte, stored *algorithm.Rule) (Counted, bool) {
	c, parts, ok := parseCounter(name)
	if !ok || c.isPause(name) {
		return Counted{}, false
	}
	if parts.of.Kind == CallerEntity {
		c.Rule = r.set.RaisedRule(c.Counter, stored)
		if countername.IsDryRun(name) { // a stored rule does not tell
			dryRun := *c.Rule
			dryRun.Shadow = true
			c.Rule = &dryRun
		}
		return c, !c.IsBlock
	}
	c.Rule = r.currentRule(c.Counter, &parts, stored)
	if c.Rule != nil {
		c.Tier, c.Name = c.Rule.Tier, c.Rule.Name
		c.Ambiguous = r.contested[string(parts.prefix)] && c.Tier != "" && c.Sharing() == NotShared
		return c, !c.IsBlock || c.Rule.Block() != nil
	}
	// The name does not lead to the entry of a network if only the address of its requests matches that.
	c.Rule = stored
	return c, !c.IsBlock && parts.of.Kind == ClientEntity && len(r.set.networks.lengths) > 0
}

func cutCounter(name []byte) (parts counterParts, ok bool) {
	of, afterEntity, ok1 := cutEntity(name)
	rule, rest, ok2 := cutPart(afterEntity)
	_, rest, ok3 := cutPart(rest) // the algorithm
	by, values, ok4 := cutLabels(rest)
	parts = counterParts{of: of, rule: rule, by: by}
	parts.prefix = name[:len(name)-len(values)]
	parts.nameParts = afterEntity[:max(0, len(afterEntity)-len(values))]
	return parts, ok1 && ok2 && ok3 && ok4
}

// readValues reads the values of the properties, and returns what follows them.
func (c *Counted) readValues(by []schema.Property, values []byte) (rest []byte, ok bool) {
	for _, p := range by {
		var value string
		value, values, ok = cutPart(values)
		if !ok {
			return nil, false
		}
		if p.Kind == schema.ByIP {
			value, _ = addrText(value)
		}
		switch {
		case p.Kind == schema.ByClient:
			c.Client = value
		case p.Kind == schema.ByAccount:
			c.Account = value
		case p.Kind == schema.ByEveryone:
		case c.Others == nil:
			c.Others = map[string]string{p.Label: value}
		default:
			c.Others[p.Label] = value
		}
	}
	return values, true
}

// IsBackstop reports whether the counter is that of a per-IP backstop.
func (c *Counted) IsBackstop() bool { return c.Others[addressProperty.Label] != "" }

// currentRule returns the rule that charges a counter now, with the overrides, the raises and the billing day of its
// client, or nil.
func (r *CounterReader) currentRule(counter []byte, parts *counterParts, stored *algorithm.Rule) *algorithm.Rule {
	if rule := r.namedRule(counter, parts, stored); rule != nil {
		return rule
	}
	for renamed := range r.set.former.newNames(counter) {
		if parts, ok := cutCounter(renamed); ok {
			if rule := r.namedRule(renamed, &parts, stored); rule != nil {
				return rule
			}
		}
	}
	return nil
}

// namedRule is currentRule for a counter that is named after an existing rule or `counter`.
func (r *CounterReader) namedRule(counter []byte, parts *counterParts, stored *algorithm.Rule) *algorithm.Rule {
	if parts.of == (EntityName{Kind: TierEntity, Name: sharedTier}) {
		return r.sharingRule(counter, parts.prefix, stored)
	}
	e := r.set.get(parts.of)
	if parts.of.Kind == ClientEntity {
		e = r.set.clientNamed(parts.of.Name, r.keysByHash)
	}
	if !e.exists() {
		return nil
	}
	for i, rule := range e.rules {
		if rule.nameParts == string(parts.nameParts) && !rule.unlimited {
			return r.set.raisedVersion(counter, r.set.versionFor(counter, &e.limits[i], r.keysByHash), r.keysByHash)
		}
	}
	for _, backstop := range e.byAddress {
		if backstop != nil && backstop.counterPrefix == string(parts.prefix) {
			return &backstop.rule
		}
	}
	return nil
}

// sharingRule chooses among the rules that share a counter by their field `counter`. The name does not
// tell which of them applies. Unless the client's entry does, it is the one most like the rule of the last charge.
func (r *CounterReader) sharingRule(counter, prefix []byte, stored *algorithm.Rule) *algorithm.Rule {
	entry := r.set.entryOfCounter(counter, r.keysByHash)
	var candidates []*algorithm.Rule
	if entry.exists() {
		for shared, own := range entry.sharedRules {
			if bytes.Equal(prefix, []byte(shared.prefix)) {
				candidates = append(candidates, own)
			}
		}
	}
	if candidates == nil {
		for _, base := range rulesOfEntrysTier(r.sharers[string(prefix)], entry) {
			candidates = append(candidates, r.set.versionFor(counter, base, r.keysByHash))
		}
	}
	if candidates == nil {
		return nil
	}
	for i, rule := range candidates {
		candidates[i] = r.set.raisedVersion(counter, rule, r.keysByHash)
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
		req.Key, req.Secret = key, r.set.Names() != HashedNames || !keyname.IsHidden(c.Client)
	}
	if text := cmp.Or(c.Others["ip"], c.Others[addressProperty.Label]); text != "" {
		req.IP, _ = netip.ParseAddr(text) // readValues has formatted it
	}
	if c.Account != "" {
		req.Attributes = map[string]string{limit.AccountAttribute: c.Account}
	}
	return req
}

// HasFormerNames reports whether checks also charge counters under names that they had before; see [FormerCounter].
func (r *CounterReader) HasFormerNames() bool { return r.set.former.any() }

// NewNames yields the names that have replaced the name of a counter. It yields nothing for a current name.
func (r *CounterReader) NewNames(counter []byte) iter.Seq[[]byte] {
	return r.set.former.newNames(counter)
}
