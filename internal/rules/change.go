package rules

import (
	"bytes"
	"iter"
	"maps"
	"slices"

	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/rules/customertable"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// With returns a copy of the Set with some tiers and clients changed. Each value in changes is a new
// body, or nil to delete the entity. With rejects a client whose tier does not exist, and the deletion
// of a tier that still has clients. The error is an *[Error] that lists every problem by entity and
// field.
func (s *Set) With(changes map[EntityName][]byte) (*Set, error) {
	return withChecked(s, changes, changes, (*Set).compile)
}

// WithSaved is like [Set.With], for entities from a backup. It accepts overrides that have no effect, because a
// cluster keeps an override when its rule is removed, and the backup of such a cluster must still be restored.
func WithSaved(s *Set, changes map[EntityName][]byte) (*Set, error) {
	return withChecked(s, changes, nil, (*Set).compile)
}

// WithTierChange applies a PUT request for a tier. It returns the same as [ParseTierBody] followed by [Set.With], but
// reads the tier's rules only once.
func WithTierChange(s *Set, tier string, request, current []byte) (*Set, error) {
	name := EntityName{Kind: TierEntity, Name: tier}
	if body := s.editor(name).editedBody(request, current); body != nil {
		return s.With(map[EntityName][]byte{name: body})
	}
	compiled, _ := s.Entity(name)
	read, err := schema.TierChange{
		Tier: tier, Request: request, Current: current,
		IsReadable: compiled != nil && bytes.Equal(compiled, current), IgnoreCase: s.ignoreCase,
	}.Read()
	if err != nil {
		return nil, err
	}
	changes := map[EntityName][]byte{name: read.Body()}
	if len(read.Warnings) > 0 { // they must have the positions of the stored body, as on all other nodes
		return s.With(changes)
	}
	return withChecked(s, changes, changes, func(next *Set, name EntityName, body []byte) (entity, []Problem) {
		if e, ok := next.editor(name).editTier(body); ok {
			return e, nil
		}
		return compileEntity(read), nil
	})
}

// withChecked applies changes. Only the entities in newOverrides are refused for overrides without an effect.
func withChecked(s *Set, changes, newOverrides map[EntityName][]byte, compile compiler) (*Set, error) {
	names := schema.SortedNames(maps.Keys(changes))
	next, problems := s.apply(names, changes, compile)
	if len(problems) == 0 { // otherwise a tier with problems would also be reported as missing
		c := change{before: s, after: next, names: names, bodies: changes}
		problems = slices.Concat(c.checkTiers(), c.checkNetworks(), c.checkOverrides(newOverrides), c.checkSize(), next.lists.SizeProblems(&s.lists))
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
	next, problems := s.apply(names, changes, (*Set).compile)
	for _, p := range problems {
		p.Text += "; ignored"
		warnings = append(warnings, p.String())
	}
	for _, name := range names {
		e := next.get(name)
		if e.exists() && e.origin != s.get(name).origin {
			for _, m := range e.foreignPatterns {
				warnings = append(warnings, m.Warning())
			}
		}
	}
	c := change{before: s, after: next, names: names, bodies: changes}
	return next, slices.Concat(warnings, c.newOverrideWarnings(), c.newLinkWarnings())
}

// A compiler compiles the new body of an entity for the Set that is being built.
type compiler func(next *Set, name EntityName, body []byte) (entity, []Problem)

// apply makes the changes, and leaves out the entities that it cannot read. names are their names, sorted.
func (s *Set) apply(names []EntityName, changes map[EntityName][]byte, compile compiler) (next *Set, problems []Problem) {
	next = s.clone()
	next.editLists().RemoveRows(changes)
	// Of several entries for one network the first wins. Removing it searches the others, so it goes last.
	for _, name := range slices.Backward(names) {
		if changes[name] == nil {
			next.remove(name)
		}
	}
	for _, name := range names {
		old := next.get(name)
		switch body := changes[name]; {
		case body == nil, old.exists() && bytes.Equal(body, old.body()):
		default:
			e, bad := compile(next, name, body)
			if len(bad) > 0 {
				problems = append(problems, bad...)
				next.remove(name)
				continue
			}
			next.put(name, e)
		}
	}
	if slices.ContainsFunc(names, func(name EntityName) bool { return name.Kind == TierEntity }) {
		next.joinQuotas()
	}
	next.link()
	return next, problems
}

// compile compiles a body, unless a customer has the same rules, or a tier has nearly the same.
func (s *Set) compile(name EntityName, body []byte) (entity, []Problem) {
	if name.Kind.IsCustomer() && schema.NameProblem(name) == "" {
		if e, ok := s.dir.customers(name.Kind).compiled(body); ok {
			return e, nil
		}
	}
	if name.Kind == TierEntity {
		if e, ok := s.editor(name).editTier(body); ok {
			return e, nil
		}
	}
	return compileBody(name, body, s.ignoreCase)
}

// ChangedSince yields the entities that were added, removed or recompiled, in no particular order. If one
// Set was derived from the other by [Set.With], the cost does not depend on the number of clients.
func (s *Set) ChangedSince(from *Set) iter.Seq[EntityName] {
	return func(yield func(EntityName) bool) {
		for _, kind := range []EntityKind{TierEntity, DomainEntity, RegionsEntity} {
			for name, e := range from.of(kind) {
				if s.of(kind)[name].origin != e.origin && !yield(EntityName{Kind: kind, Name: name}) {
					return
				}
			}
			for name := range s.of(kind) {
				if !from.of(kind)[name].exists() && !yield(EntityName{Kind: kind, Name: name}) {
					return
				}
			}
		}
		for _, kind := range customerKinds {
			for id := range customertable.Changed(&from.dir.customers(kind).table, &s.dir.customers(kind).table) {
				if !yield(EntityName{Kind: kind, Name: id}) {
					return
				}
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
