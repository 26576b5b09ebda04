package consequence

import (
	"bytes"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
)

// unlisted is the name of a key or account that has no entry. No entry can have it, because it is not UTF-8.
const unlisted = "\xff"

// prober finds the limits of imaginary requests. The requests have every property that a rule can count by, because
// a rule is skipped if a request lacks one.
type prober struct{ attributes map[string]string }

func newProber(sets ...*rules.Set) prober {
	p := prober{attributes: map[string]string{}}
	for _, set := range sets {
		for name := range set.CountedAttributes() {
			p.attributes[name] = "any"
		}
	}
	delete(p.attributes, limit.AccountAttribute)
	return p
}

// caller is who sends an imaginary request. The tier and the account are those that the request itself names.
type caller struct{ key, tier, account string }

// limitsOf returns the enforced limits of a caller on all routes.
func (p prober) limitsOf(set *rules.Set, who caller) limits {
	req := limit.Request{Key: who.key, Tier: who.tier, Route: "any", IP: netip.IPv6Unspecified(), Attributes: p.attributes}
	if who.account != "" {
		req.Attributes = maps.Clone(p.attributes)
		req.Attributes[limit.AccountAttribute] = who.account
	}
	var m match.Matches
	if set.MatchAll(&req, &m) != nil { // a real request would fail too
		return nil
	}
	var found limits
	seen := make(map[string]bool, len(m.Winners))
	for _, w := range m.Winners {
		if !w.Rule.Shadow && !w.Former && !seen[w.Rule.Name] {
			seen[w.Rule.Name] = true
			found = append(found, w)
		}
	}
	return found
}

// limits has one limit for each name of a rule.
type limits []match.Winner

func (l limits) named(name string) *algorithm.Rule {
	for _, w := range l {
		if w.Rule.Name == name {
			return w.Rule
		}
	}
	return nil
}

// quotas returns the limits whose window is an hour or longer. It does not matter if a shorter one starts afresh.
func (l limits) quotas() limits {
	return slices.DeleteFunc(slices.Clone(l), func(w match.Winner) bool {
		return w.Rule.Calendar == limit.NoCalendar && w.Rule.Window < time.Hour
	})
}

// without returns the limits whose usage has nothing to do with any of the others.
func (l limits) without(others limits) limits {
	counters := make(map[string]bool, len(others)) // saves the search for the many limits that stay
	for _, other := range others {
		counters[string(other.Counter)] = true
	}
	return slices.DeleteFunc(slices.Clone(l), func(w match.Winner) bool {
		return counters[string(w.Counter)] || slices.ContainsFunc(others, func(other match.Winner) bool { return sharesUsage(w, other) })
	})
}

// sharesUsage reports whether a limit continues with the usage of another one. The counter's name usually tells. But a
// cluster also keeps the usage when only a rule's `counter` changes; see renames.Former.
func sharesUsage(a, b match.Winner) bool {
	if bytes.Equal(a.Counter, b.Counter) {
		return true
	}
	if a.Rule.Tier != b.Rule.Tier || a.Rule.Name != b.Rule.Name || a.Rule.Algorithm != b.Rule.Algorithm {
		return false
	}
	first, _ := a.Counter.Parse() // no error: the rules have made the names
	second, _ := b.Counter.Parse()
	return (first.IsShared() || second.IsShared()) && slices.Equal(first.List(), second.List())
}

// quotaChanges says what becomes of the quotas that do not continue as they are.
type quotaChanges struct {
	lost     []string      // the names of quotas that nothing replaces
	replaced []replacement // quotas whose place is taken by another counter
	added    limits
}

type replacement struct{ from, to *algorithm.Rule }

func compareQuotas(before, after limits) (c quotaChanges) {
	gone := before.quotas().without(after.quotas())
	c.added = after.quotas().without(before.quotas())
	var unmatched []*algorithm.Rule
	for _, w := range gone {
		same := slices.IndexFunc(c.added, func(added match.Winner) bool { return added.Rule.Name == w.Rule.Name })
		if same < 0 {
			unmatched = append(unmatched, w.Rule)
			continue
		}
		c.replace(w.Rule, same)
	}
	for _, rule := range unmatched {
		if len(c.added) == 0 {
			c.lost = append(c.lost, rule.Name)
			continue
		}
		c.replace(rule, 0)
	}
	return c
}

// replace notes that one of the added quotas takes the place of a rule.
func (c *quotaChanges) replace(rule *algorithm.Rule, added int) {
	c.replaced = append(c.replaced, replacement{rule, c.added[added].Rule})
	c.added = slices.Delete(c.added, added, added+1)
}

func (r replacement) String() string {
	if r.from.Name == r.to.Name {
		return fmt.Sprintf("the quota %q gets a new counter", r.to.Name)
	}
	return fmt.Sprintf("the quota %q replaces %q", r.to.Name, r.from.Name)
}

// describeLimits returns a sentence for each rule whose limit or burst differs, and for each added quota. endOf
// says when a rule's limit ends.
func describeLimits(before, after, added limits, endOf func(rule string) ending) (texts []string) {
	for _, w := range added {
		texts = append(texts, fmt.Sprintf("gets the quota %q, with a limit of %d%s", w.Rule.Name, w.Rule.Limit, endOf(w.Rule.Name).ofLimit()))
	}
	earlier := make(map[string]*algorithm.Rule, len(before))
	for _, w := range before {
		earlier[w.Rule.Name] = w.Rule
	}
	for _, w := range after {
		was, is := earlier[w.Rule.Name], w.Rule
		switch {
		case was == nil || added.named(is.Name) != nil:
		case was.Limit != is.Limit:
			texts = append(texts, fmt.Sprintf("the limit of %q changes from %d to %d%s", is.Name, was.Limit, is.Limit, endOf(is.Name).ofLimit()))
		case was.Capacity() != is.Capacity():
			texts = append(texts, fmt.Sprintf("the burst of %q changes from %d to %d%s", is.Name, was.Capacity(), is.Capacity(), endOf(is.Name).ofBurst()))
		}
	}
	return texts
}
