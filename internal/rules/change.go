package rules

import (
	"iter"
	"maps"
	"slices"

	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// With returns a copy of the Set with some tiers and clients changed. Each value in changes is a new
// body, or nil to delete the entity. With rejects a client whose tier does not exist, and the deletion
// of a tier that still has clients. The error is an *[Error] that lists every problem by entity and
// field.
func (s *Set) With(changes map[EntityName][]byte) (*Set, error) {
	return withChecked(s, changes, changes, nil)
}

// WithSaved is like [Set.With], for entities from a backup. It accepts overrides that have no effect, because a
// cluster keeps an override when its rule is removed, and the backup of such a cluster must still be restored.
func WithSaved(s *Set, changes map[EntityName][]byte) (*Set, error) {
	return withChecked(s, changes, nil, nil)
}

// WithTierChange applies a PUT request for a tier. It returns the same as [schema.CanonicalTier] followed by
// [Set.With], but reads the tier's rules only once.
//
// The request contains either all rules of the tier, {"rules":[…]}, or a single rule.
// A single rule is merged into current, the tier's existing body, which is nil for a new tier:
//
//   - A rule with a name replaces the rule with that name, or is added at the end.
//   - A rule without a name sets the limit for its route_pattern. It replaces the rule with
//     that pattern, and keeps that rule's name and the omitted fields that api/openapi.yaml lists. If no
//     rule has the pattern, the rule is added and named after the pattern. If several rules
//     have it, the rule named after the pattern is replaced; without such a rule, the error
//     lists the candidates.
//
// A route_pattern in another gateway's syntax is rejected, and the error shows how to write it. A
// single rule is also rejected if this version cannot read current, which a newer version may have
// written, because the other rules would be lost. The error is an *[Error].
func WithTierChange(s *Set, tier string, request, current []byte) (*Set, error) {
	body, read, err := s.ReadTierChange(tier, request, current)
	if err != nil {
		return nil, err
	}
	changes := map[EntityName][]byte{{Kind: TierEntity, Name: tier}: body}
	return withChecked(s, changes, changes, read)
}

// withChecked applies changes. Only the entities in newOverrides are refused for overrides without an effect.
func withChecked(s *Set, changes, newOverrides map[EntityName][]byte, read *schema.Entity) (*Set, error) {
	names := schema.SortedNames(maps.Keys(changes))
	next, problems := s.apply(names, changes, read)
	if len(problems) == 0 { // otherwise a tier with problems would also be reported as missing
		c := match.Change{Before: &s.Table, After: &next.Table, Names: names, Bodies: changes}
		problems = append(c.Problems(newOverrides), next.lists.SizeProblems(&s.lists)...)
	}
	if len(problems) > 0 {
		return nil, schema.NewError(problems)
	}
	return next, nil
}

// WithLenient is like With, for changes that another node has already accepted. A client whose tier
// does not exist, perhaps because another node deleted it concurrently, gets the default tier. A tier
// or client whose body this version cannot read is ignored. The warnings report these cases, and
// explain how patterns in another gateway's syntax are interpreted.
func (s *Set) WithLenient(changes map[EntityName][]byte) (next *Set, warnings []string) {
	names := schema.SortedNames(maps.Keys(changes))
	next, problems := s.apply(names, changes, nil)
	for _, p := range problems {
		p.Text += "; ignored"
		warnings = append(warnings, p.String())
	}
	c := match.Change{Before: &s.Table, After: &next.Table, Names: names, Bodies: changes}
	return next, append(warnings, c.Warnings()...)
}

// apply makes the changes, and leaves out the entities that it cannot read. names are their names, sorted. If the only
// change has been read already, read is the result.
func (s *Set) apply(names []EntityName, changes map[EntityName][]byte, read *schema.Entity) (next *Set, problems []Problem) {
	next = s.clone()
	table, listed := next.editTable(), next.editLists()
	listed.RemoveRows(changes)
	// Of several entries for one network the first wins. Removing it searches the others, so it goes last.
	for _, name := range slices.Backward(names) {
		switch {
		case changes[name] != nil:
		case name.Kind.IsList():
			listed.Remove(name)
		default:
			table.Remove(name)
		}
	}
	for _, name := range names {
		switch body := changes[name]; {
		case body == nil:
		case name.Kind.IsList():
			problems = append(problems, listed.PutBody(name, body)...)
		default:
			problems = append(problems, table.Put(name, body, read)...)
		}
	}
	if slices.ContainsFunc(names, func(name EntityName) bool { return name.Kind == TierEntity }) {
		table.JoinQuotas()
	}
	next.link()
	return next, problems
}

// ChangedSince is like [match.Table.ChangedSince], but includes the entries of blocked and exempt.
func (s *Set) ChangedSince(from *Set) iter.Seq[EntityName] {
	return func(yield func(EntityName) bool) {
		for name := range s.Table.ChangedSince(&from.Table) {
			if !yield(name) {
				return
			}
		}
		for _, kind := range lists.Kinds {
			for name := range s.lists.ChangedSince(&from.lists, kind) {
				if !yield(EntityName{Kind: kind, Name: name}) {
					return
				}
			}
		}
	}
}
