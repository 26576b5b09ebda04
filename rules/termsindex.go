package rules

import (
	"encoding/binary"
	"iter"
	"slices"

	"github.com/ringlimit/ringlimit/internal/base/cowmap"
	"github.com/ringlimit/ringlimit/limit"
)

// termKind groups the overrides of one rule, or the billing days, of one tier's clients or accounts.
type termKind struct {
	tier string // of the clients; "" if they have none
	rule string // "" for billing days

	ofAccount bool
}

// termSum sums up the terms of one kind.
type termSum struct {
	clients int
	digest  uint64
}

// termsOf yields each override and the billing day of a client, as a GlobalLimit without its Rule. The
// hashes do not depend on the tier's rules, so a change of a tier visits no client.
func termsOf(client EntityName, e entity) iter.Seq2[termKind, GlobalLimit] {
	return func(yield func(termKind, GlobalLimit) bool) {
		if !e.hasTerms {
			return
		}
		label := "terms"
		if e.terms.ofAccount {
			label = "account terms"
		}
		term := func(rule string, value []byte) bool {
			text := appendPart(appendPart(appendPart(nil, label), client.Name), rule)
			key := shortHash(text)>>1 | 1<<63
			return yield(termKind{e.tierName(), rule, e.terms.ofAccount}, GlobalLimit{Of: client, Key: key, Digest: shortHash(append(text, value...))})
		}
		if e.terms.billingDay > 1 && !term("", []byte{e.terms.billingDay}) {
			return
		}
		for i := range e.terms.overrides {
			o := &e.terms.overrides[i]
			if !term(o.name, o.appendSpec(nil)) {
				return
			}
		}
	}
}

// appendSpec appends what the override changes in a Spec, however it is spelled.
func (o *override) appendSpec(dst []byte) []byte {
	dst = append(dst, flags(o.Limit != nil, o.Burst != nil, o.Durability != ""), byte(o.spec.Calendar), byte(o.spec.Durability))
	for _, n := range []int64{o.spec.Limit, o.spec.Burst, int64(o.spec.Window)} {
		dst = binary.AppendVarint(dst, n)
	}
	dst = append(dst, o.Timezone...)
	if !o.Until.IsZero() {
		dst = binary.AppendVarint(dst, o.Until.Unix())
	}
	return dst
}

// countTerms adds a client's terms to the index if sign is 1, and removes them if it is -1.
func (x *index) countTerms(edit *cowmap.Edit, name EntityName, e entity, sign int) {
	for kind, term := range termsOf(name, e) {
		sum := x.terms.Get(kind)
		sum.clients += sign
		sum.digest += uint64(sign) * term.Digest
		if sum.clients == 0 {
			cowmap.Delete(&x.terms, edit, kind)
		} else {
			cowmap.Put(&x.terms, edit, kind, sum)
		}
	}
}

// tiersFor yields the tiers whose rules may apply to a client of the tier: that tier, the default tier,
// and then the tiers that only a request can name. The second value is true for the first two.
func (s *Set) tiersFor(tier string) iter.Seq2[entity, bool] {
	return func(yield func(entity, bool) bool) {
		own := slices.Compact([]string{tier, DefaultTier})
		for _, name := range own {
			if e := s.tiers[name]; e.exists() && !yield(e, true) {
				return
			}
		}
		for _, name := range s.tierNames {
			if !slices.Contains(own, name) && !yield(s.tiers[name], false) {
				return
			}
		}
	}
}

// globalTargets maps each kind of terms that changes a global rule to that rule.
func (s *Set) globalTargets() map[termKind]*limit.Rule {
	if !s.HasGlobalRules() {
		return nil
	}
	targets := map[termKind]*limit.Rule{}
	for kind := range s.index.terms.Keys() {
		if target := s.globalTarget(kind); target != nil {
			targets[kind] = target
		}
	}
	return targets
}

// globalTarget looks only at the first tier that has a rule for the terms.
func (s *Set) globalTarget(kind termKind) *limit.Rule {
	for e := range s.tiersFor(kind.tier) {
		found := false
		for i, r := range e.rules {
			l := &e.limits[i]
			meant := r.takesTerms(kind.ofAccount) && (r.name == kind.rule || kind.rule == "" && l.Calendar == limit.CalendarMonth)
			if meant && l.Scope == limit.ScopeGlobal {
				return l
			}
			found = found || meant
		}
		if found {
			break
		}
	}
	return nil
}

// globalTermsDigest returns the sum of the digests of globalTerms.
func (s *Set) globalTermsDigest() (digest uint64) {
	for kind := range s.globalTargets() {
		digest += s.index.terms.Get(kind).digest
	}
	return digest
}

// globalTerms yields the overrides and billing days that change global rules.
func (s *Set) globalTerms(yield func(GlobalLimit) bool) {
	targets := s.globalTargets()
	if len(targets) == 0 {
		return
	}
	for name, e := range s.allCustomers {
		for kind, term := range termsOf(name, e) {
			if targets[kind] == nil {
				continue
			}
			term.Rule = s.versionOf(e.terms, targets[kind])
			if !yield(term) {
				return
			}
		}
	}
}

// allCustomers yields the clients and the accounts, in no particular order.
func (s *Set) allCustomers(yield func(EntityName, entity) bool) {
	for _, kind := range customerKinds {
		for name, e := range s.customers(kind).All() {
			if !yield(EntityName{kind, name}, e) {
				return
			}
		}
	}
}
