package match

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// A customer's quota called "monthly" shares its usage with the same quota of a tier that says `counter: monthly`. Rules
// of any kind can have that `counter`, so its counters keep their names, and the quota without it joins them. An edit of
// one tier can therefore rename the counters of another.

// JoinQuotas compiles the tiers again whose quotas have to join or leave a `counter`. Call it after tiers have changed.
func (ed Editor) JoinQuotas() {
	joinable := ed.tiers.joinableQuotas()
	joins := func(r *rule) bool { return r.isSharedQuota() && joinable[r.shared.QuotaStem] }
	for _, name := range ed.Tiers() {
		tier := ed.tiers.byName[name]
		if !slices.ContainsFunc(tier.rules, func(r *rule) bool { return r.isJoinedQuota() != joins(r) }) {
			continue
		}
		ed.recompileTier(name, func(i int, d *schema.Rule) { d.JoinsCounter = joins(tier.rules[i]) })
	}
}

// joinableQuotas returns the QuotaStem of each quota that has a `counter`. It leaves out a `counter` if one tier has
// both it and a quota of that name, because those are two limits.
func (ts *tiers) joinableQuotas() map[string]bool {
	counters := map[string]string{} // by QuotaStem
	ambiguous := map[string]bool{}
	for _, tier := range ts.byName {
		for _, r := range tier.rules {
			counter := r.counterName()
			if counter == "" {
				continue
			}
			counters[r.shared.QuotaStem] = counter
			if slices.ContainsFunc(tier.rules, func(other *rule) bool { return other.isSharedQuota() && other.name == counter }) {
				ambiguous[counter] = true
			}
		}
	}
	joinable := map[string]bool{}
	for stem, counter := range counters {
		joinable[stem] = !ambiguous[counter]
	}
	return joinable
}

// recompileTier replaces a tier with one that differs only in the names of its counters.
func (ed Editor) recompileTier(tierName string, edit func(i int, d *schema.Rule)) {
	name := schema.EntityName{Kind: schema.TierEntity, Name: tierName}
	tier := ed.tiers.byName[tierName]
	read, _ := schema.ReadBody(name, tier.body(), ed.ignoreCase) // no problems: it was compiled before
	for i, d := range read.Rules {
		edit(i, d)
	}
	again := compileEntity(read)
	again.limits = tier.limits
	again.warnings, again.foreignPatterns = tier.warnings, tier.foreignPatterns
	ed.put(name, again)
}
