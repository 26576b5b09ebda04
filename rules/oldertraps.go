package rules

import (
	"fmt"
	"slices"
)

// In version 0.2.0, every enforced rule replaces the rules of its dimension at later levels, and a rule can
// count only by what requests have. So no older form of always or by: [everyone] is both enforced and
// certain to replace nothing. The form cannot avoid the rules of other tiers either, because it must depend
// on nothing but its own entity. The warnings in this file name the conflicts that remain.

// olderFormTraps warns of the rules of a tier or client that can replace another limit on a 0.2.0 node,
// although they apply beside that limit here.
func (s *Set) olderFormTraps(name EntityName, e entity) (warnings []string) {
	if !slices.ContainsFunc(e.rules, (*rule).movesInOlderForm) {
		return nil
	}
	older, problems := compileBody(name, OlderForm(name, e.body), false)
	if len(problems) > 0 { // CheckPacked reports these
		return nil
	}
	for _, r := range older.rules {
		if r.shadow || !e.ruleNamed(r.name).movesInOlderForm() {
			continue
		}
		if replaced := s.replacedInOlderForm(name, e, older, r); replaced != "" {
			warnings = append(warnings, fmt.Sprintf("on a node of version 0.2.0, the rule %q can replace %s; "+
				"remove %[1]q before you roll back or start such a node", r.name, replaced))
		}
	}
	return warnings
}

// movesInOlderForm reports whether the rule competes in another dimension on a 0.2.0 node.
func (r *rule) movesInOlderForm() bool { return r.always || slices.Contains(r.by, everyoneProperty) }

// replacedInOlderForm names a limit that r can replace, or returns "". r is a rule of older, which is the
// older form of e. Any two route patterns are assumed to overlap.
func (s *Set) replacedInOlderForm(name EntityName, e, older entity, r *rule) string {
	var rivals []*rule
	for _, other := range older.rules {
		if other.dim == r.dim && !other.shadow && !e.ruleNamed(other.name).movesInOlderForm() {
			rivals = append(rivals, other)
		}
	}
	ties := func(other *rule) bool { return other.patternID == r.patternID && other.priority == r.priority }
	if slices.ContainsFunc(rivals, ties) { // r wins only where that rule wins too
		return ""
	}
	for _, other := range rivals {
		canLose := other.level > r.level || other.level == r.level && other.priority <= r.priority
		if canLose && !other.unlimited {
			return fmt.Sprintf("the rule %q", other.name)
		}
	}
	for tierName, tier := range s.entities(TierEntity) {
		comesLater := name.Kind == ClientEntity || tierName.Name == DefaultTier && tierName != name // a request may name any tier
		if !comesLater {
			continue
		}
		for _, other := range tier.rules {
			if tier.dims[other.dim] == older.dims[r.dim] && !other.shadow && !other.unlimited {
				return fmt.Sprintf("the rule %q of the tier %s", other.name, tierName.Name)
			}
		}
	}
	return ""
}

// olderTierTraps returns the olderFormTraps of a tier, each with the tier's name.
func (s *Set) olderTierTraps(name EntityName, tier entity) (warnings []string) {
	for _, text := range s.olderFormTraps(name, tier) {
		warnings = append(warnings, name.label()+": "+text)
	}
	return warnings
}

// olderClientTraps returns a function for groupWarnings that gives the olderFormTraps of a client. It
// examines each plan once, however many clients share it.
func (s *Set) olderClientTraps() func(client entity) []string {
	known := map[*plan][]string{}
	return func(client entity) []string {
		warnings, seen := known[client.plan]
		if !seen {
			warnings = s.olderFormTraps(EntityName{ClientEntity, "any"}, client)
			known[client.plan] = warnings
		}
		return warnings
	}
}
