package match

import (
	"encoding/binary"
	"iter"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/collections/cowmap"
	"github.com/ringlimit/ringlimit/internal/collections/timeline"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// termKind groups the overrides of one rule, or the billing days, of one tier's clients or accounts.
type termKind struct {
	tier string // of the clients; "" if they have none
	rule string // "" for billing days

	ofAccount bool
}

// term is an override or a billing day of a client or account.
type term struct {
	kind  termKind
	until time.Time // zero if it never ends
	// GlobalLimit lacks its Rule. The hashes do not depend on the tier's rules, so a change of a tier visits no client.
	GlobalLimit
}

// termsOf yields the billing day and each override of a client, including the overrides that have ended.
func termsOf(client schema.EntityName, e entity) iter.Seq[term] {
	return func(yield func(term) bool) {
		if !e.hasTerms {
			return
		}
		label := "terms"
		if e.terms.ofAccount {
			label = "account terms"
		}
		newTerm := func(rule string, value []byte, until time.Time) term {
			text := counter.AppendPart(counter.AppendPart(counter.AppendPart(nil, label), client.Name), rule)
			key := shortHash(text)>>1 | 1<<63
			hashes := GlobalLimit{Of: client, Key: key, Digest: shortHash(append(text, value...))}
			return term{termKind{e.tierName(), rule, e.terms.ofAccount}, until, hashes}
		}
		if e.terms.billingDay > 1 && !yield(newTerm("", []byte{e.terms.billingDay}, time.Time{})) {
			return
		}
		for i := range e.terms.overrides {
			o := &e.terms.overrides[i]
			t := newTerm(o.Name, appendOverrideSpec(o, nil), o.Until)
			if o.OverPermanent {
				t.Key ^= 1 // the permanent override has the rule's key
			}
			if !yield(t) {
				return
			}
		}
	}
}

// appendOverrideSpec appends what the override changes in a Spec, however it is spelled.
func appendOverrideSpec(o *schema.Override, dst []byte) []byte {
	dst = append(dst, flags(o.Limit != nil, o.Burst != nil, o.Durability != ""), byte(o.Spec.Calendar), byte(o.Spec.Durability))
	for _, n := range []int64{o.Spec.Limit, o.Spec.Burst, int64(o.Spec.Window)} {
		dst = binary.AppendVarint(dst, n)
	}
	dst = append(dst, o.Timezone...)
	if !o.Until.IsZero() {
		dst = binary.AppendVarint(dst, o.Until.Unix())
	}
	return dst
}

// termIndex sums up the terms of all customers, by kind and by the time at which they end.
type termIndex struct {
	byKind cowmap.Map[termKind, timeline.Timeline]
}

func (x *termIndex) count(edit *cowmap.Edit, name schema.EntityName, e entity, change int) {
	apply := timeline.Timeline.Add
	if change < 0 {
		apply = timeline.Timeline.Remove
	}
	for t := range termsOf(name, e) {
		line := apply(x.byKind.Get(t.kind), t.until, t.Digest)
		cowmap.PutIf(!line.Empty(), &x.byKind, edit, t.kind, line)
	}
}

// remaining yields the kinds of the terms that have not ended at the given time.
func (x *termIndex) remaining(now time.Time) iter.Seq[termKind] {
	return func(yield func(termKind) bool) {
		for kind, line := range x.byKind.All() {
			if line.Remaining(now).Count > 0 && !yield(kind) {
				return
			}
		}
	}
}

func (x *termIndex) anyRemaining(now time.Time) bool {
	for range x.remaining(now) {
		return true
	}
	return false
}

// around returns the period between two ends of overrides that has the given time.
func (x *termIndex) around(now time.Time) (period Period) {
	for _, line := range x.byKind.All() {
		passed, next := line.Around(now)
		period = period.within(Period{passed: passed, next: next})
	}
	return period
}

// globalTargets maps each kind of terms that changes a global rule to that rule.
func (s *Table) globalTargets() map[termKind]*algorithm.Rule {
	if !s.HasGlobalRules() {
		return nil
	}
	targets := map[termKind]*algorithm.Rule{}
	for kind := range s.index.terms.remaining(s.period.passed) {
		if target := s.tiers.globalTarget(kind); target != nil {
			targets[kind] = target
		}
	}
	return targets
}

// globalTarget looks only at the first tier that has a rule for the terms.
func (ts *tiers) globalTarget(kind termKind) *algorithm.Rule {
	for e := range ts.tiersFor(kind.tier) {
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
func (s *Table) globalTermsDigest() (digest uint64) {
	for kind := range s.globalTargets() {
		digest += s.index.terms.byKind.Get(kind).Remaining(s.period.passed).Digest
	}
	return digest
}

// globalTerms yields the overrides and billing days that change global rules.
func (s *Table) globalTerms(yield func(GlobalLimit) bool) {
	targets := s.globalTargets()
	if len(targets) == 0 {
		return
	}
	for name, e := range s.dir.allCustomers {
		for t := range termsOf(name, e) {
			if targets[t.kind] == nil || hasEnded(t.until, s.period.passed) {
				continue
			}
			t.Rule = s.tiers.versionOf(e.terms, targets[t.kind])
			if !yield(t.GlobalLimit) {
				return
			}
		}
	}
}
