package rules

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// With returns the Set with some tiers and clients changed: each has a new body, or nil to
// delete it. The error is an *[Error] with every problem, by entity and field. It also
// refuses a client whose tier does not exist, and deleting a tier that clients still have.
func (s *Set) With(changes map[EntityName][]byte) (*Set, error) {
	next, problems := s.apply(changes)
	if len(problems) == 0 { // otherwise a tier with problems would also be reported as missing
		problems = slices.Concat(next.checkTiers(s, changes), next.checkNetworks(s), next.checkSize(s))
	}
	if len(problems) > 0 {
		return nil, newError(problems)
	}
	return next, nil
}

// WithLenient is With for changes that another node has already accepted. A client whose
// tier does not exist, perhaps because another node deleted it at the same time, gets the
// default tier. A tier or client whose body this version cannot read is left out. The
// warnings say so, and also how patterns in the syntax of another gateway are read.
func (s *Set) WithLenient(changes map[EntityName][]byte) (next *Set, warnings []string) {
	next, problems := s.apply(changes)
	for _, p := range problems {
		p.Text += "; left out"
		warnings = append(warnings, p.String())
	}
	for _, name := range sortedNames(changes) {
		if e := next.of(name.Kind)[name.Name]; e.exists() && e.origin != s.of(name.Kind)[name.Name].origin {
			for _, m := range e.foreignPatterns {
				warnings = append(warnings, m.warning())
			}
		}
	}
	for _, w := range next.linkWarnings {
		if _, old := slices.BinarySearch(s.linkWarnings, w); !old {
			warnings = append(warnings, w)
		}
	}
	return next, warnings
}

// apply makes the changes, and leaves out the entities that it cannot read.
func (s *Set) apply(changes map[EntityName][]byte) (next *Set, problems []Problem) {
	next = s.clone()
	for _, name := range sortedNames(changes) {
		old := s.of(name.Kind)[name.Name]
		switch body := changes[name]; {
		case body == nil:
			next.remove(name)
		case old.exists() && bytes.Equal(body, old.body):
		default:
			e, bad := compileBody(name, body, s.ignoreCase)
			if len(bad) > 0 {
				problems = append(problems, bad...)
				next.remove(name)
				continue
			}
			next.put(name, e)
		}
	}
	next.link()
	return next, problems
}

func sortedNames(changes map[EntityName][]byte) []EntityName {
	return slices.SortedFunc(maps.Keys(changes), func(a, b EntityName) int {
		return cmp.Or(cmp.Compare(b.Kind, a.Kind), cmp.Compare(a.Name, b.Name)) // tiers first
	})
}

// findLinkWarnings returns sorted warnings about clients whose tier does not exist or limits
// nothing, unused entries for networks, global rules without fitting regions, and tiers whose name is easily confused with "default".
func (s *Set) findLinkWarnings() (warnings []string) {
	limited := s.defaultTier.exists() && len(s.defaultTier.rules) > 0
	for id, e := range s.clients {
		warnings = append(warnings, s.scopeWarnings(EntityName{ClientEntity, id}, e)...)
		if e.tierName() == "" {
			continue
		}
		at := EntityName{ClientEntity, id}
		if e.secret {
			at.Name = hiddenKey
		}
		switch tier := s.tiers[e.tierName()]; {
		case !tier.exists():
			warnings = append(warnings, fmt.Sprintf("%s: tier: %q does not exist; the tier %s applies", at.label(), e.tierName(), DefaultTier))
		case len(tier.rules)+len(e.rules) == 0 && !limited:
			warnings = append(warnings, fmt.Sprintf("%s: tier: %q has no rules, and nor has the tier %s: nothing limits the client", at.label(), e.tierName(), DefaultTier))
		}
	}
	for name, e := range s.tiers {
		warnings = append(warnings, s.scopeWarnings(EntityName{TierEntity, name}, e)...)
		if name != DefaultTier && strings.EqualFold(name, DefaultTier) {
			warnings = append(warnings, fmt.Sprintf("%s: is not the tier of requests that name none: that is %q, in small letters", EntityName{TierEntity, name}.label(), DefaultTier))
		}
	}
	for _, e := range s.networks.unused {
		warning := e.String()
		if e.winner != "" {
			warning += "; until then that one applies"
		}
		warnings = append(warnings, warning)
	}
	slices.Sort(warnings)
	return warnings
}

// checkNetworks refuses a new entry for a network if it would have no effect, or would
// take the effect from another one.
func (s *Set) checkNetworks(before *Set) (problems []Problem) {
	for _, e := range s.networks.unused {
		switch {
		case !before.clients[e.id].exists():
			problems = append(problems, e.Problem)
		case e.winner != "" && !before.clients[e.winner].exists():
			problems = append(problems, newUnusedEntry(e.winner, e.id, e.network).Problem)
		}
	}
	return problems
}

// checkTiers refuses changes that leave a client without its tier, unless the tier was
// missing before.
func (s *Set) checkTiers(before *Set, changes map[EntityName][]byte) (problems []Problem) {
	users := map[string][]string{}
	for id, e := range s.clients {
		if e.tierName() == "" || s.tiers[e.tierName()].exists() {
			continue
		}
		name := EntityName{ClientEntity, id}
		if _, changed := changes[name]; changed {
			problems = append(problems, Problem{File: name.label(), Line: 1, Column: 1, Field: "tier",
				Text: fmt.Sprintf("%q is unknown; %s", e.tierName(), s.tierList)})
		} else if before.tiers[e.tierName()].exists() {
			users[e.tierName()] = append(users[e.tierName()], id)
		}
	}
	for tier, clients := range users {
		problems = append(problems, Problem{File: EntityName{TierEntity, tier}.label(), Line: 1, Column: 1,
			Text: fmt.Sprintf("is the tier of %.64q and %d more clients; give them another one first", slices.Min(clients), len(clients)-1)})
	}
	return problems
}

// Clients returns how many clients have the tier. It visits all clients.
func (s *Set) Clients(tier string) (n int) {
	for _, e := range s.clients {
		if e.tierName() == tier {
			n++
		}
	}
	return n
}

// checkSize refuses changes that make the Set too large. A Set that is too large already, which
// merging the two sides of a network partition may cause, can still be changed and made smaller.
func (s *Set) checkSize(before *Set) (problems []Problem) {
	for kind, most := range map[EntityKind]int{TierEntity: MaxTiers, ClientEntity: MaxClients, DomainEntity: MaxDomains} {
		if n := len(s.of(kind)); n > max(most, len(before.of(kind))) {
			problems = append(problems, Problem{File: string(kind) + "s", Line: 1, Column: 1, Text: fmt.Sprintf("would be %d; at most %d are allowed", n, most)})
		}
	}
	return problems
}
