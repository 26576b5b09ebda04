package match

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// sharedCounterOf returns nil for a rule whose counters are its own.
func sharedCounterOf(d *schema.Rule, of schema.EntityName, rulePart string) *counter.Shared {
	isQuota := isCustomersQuota(d, of)
	if d.Counter == "" && !isQuota {
		return nil
	}
	shared := counter.Shared{Name: cmp.Or(d.Counter, d.Name), RulePart: rulePart, IsQuota: d.Counter == "", IsJoined: d.JoinsCounter}
	stemWith := func(suffix string) string {
		return counter.Stem(counter.SharedTier, rulePartOf(shared.Name, d.Spec.Algorithm, suffix, d.By))
	}
	if isQuota {
		shared.QuotaStem = stemWith(counter.QuotaSuffix(&d.Spec, d.Always, d.RoutePattern))
	}
	shared.Stem = shared.QuotaStem
	if d.Counter != "" || d.JoinsCounter {
		shared.Stem = stemWith("")
	}
	return &shared
}

// isCustomersQuota reports whether a rule is an enforced quota of a tier, with counters for each client or account.
func isCustomersQuota(d *schema.Rule, of schema.EntityName) bool {
	if of.Kind != schema.TierEntity || of.Name == counter.CallerTier || d.Shadow || d.Unlimited || lengthOf(d.Spec) < quotaWindow {
		return false
	}
	return slices.ContainsFunc(d.By, isClient) || schema.IsAccountRule(d.By)
}

func (r *rule) isSharedQuota() bool { return r.shared != nil && r.shared.IsQuota }

func (r *rule) isJoinedQuota() bool { return r.shared != nil && r.shared.IsJoined }

// counterName returns the rule's `counter`, or "".
func (r *rule) counterName() string {
	if r.shared == nil || r.shared.IsQuota {
		return ""
	}
	return r.shared.Name
}

// sharedStem returns the stem of the rule's counters if they are shared, or "".
func (r *rule) sharedStem() string {
	if r.shared == nil {
		return ""
	}
	return r.shared.Stem
}

// partnerOf returns another rule of the entity that has the same `counter` as r, or nil.
func (e entity) partnerOf(r *rule) *rule {
	if r.counterName() == "" {
		return nil
	}
	for _, other := range e.rules {
		if other != r && other.counterName() == r.shared.Name {
			return other
		}
	}
	return nil
}

// chargeOnce keeps only the lowest of several limits that have the same counter. They come from
// different entities, or from different readings of a path, so package schema cannot refuse them.
func (m *Matches) chargeOnce() {
	kept := m.Winners[:0]
	for _, w := range m.Winners {
		i := indexOfCounter(kept, w.Counter)
		if i < 0 {
			kept = append(kept, w)
			continue
		}
		weight := max(kept[i].Weight, w.Weight)
		if w.Rule.Capacity() < kept[i].Rule.Capacity() {
			kept[i] = w
		}
		kept[i].Weight = weight
	}
	m.Winners = kept
}

// indexOfCounter returns the index of the winner that has this counter, or -1.
func indexOfCounter(winners []Winner, counter []byte) int {
	if counter == nil {
		return -1
	}
	return slices.IndexFunc(winners, func(w Winner) bool { return bytes.Equal(w.Counter, counter) })
}

// sharedRules yields the entity's rules whose counters are shared.
func (e entity) sharedRules(yield func(*counter.Shared, *algorithm.Rule) bool) {
	for i, r := range e.rules {
		if r.shared != nil && !yield(r.shared, &e.limits[i]) {
			return
		}
	}
}
