package match

import (
	"encoding/json"
	"iter"
	"maps"
	"slices"
	"sync"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/raises"
	"github.com/ringlimit/ringlimit/internal/rules/customertable"
	"github.com/ringlimit/ringlimit/internal/rules/renames"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// DefaultTier is the tier of a request if neither the request nor its client's entry names a tier. For
// all other requests, its rules have the lowest precedence.
const DefaultTier = "default"

// Table holds compiled tiers, clients, accounts and domains, and the raises and former names that apply to them. It is
// immutable and safe for concurrent use. The zero Table has no rules.
//
// A changed Table shares its clients with the original, so the cost of a change does not depend on
// how many clients there are.
type Table struct {
	tiers   tiers
	dir     directory
	domains map[string]entity
	regions map[string]entity // one at most
	raises  *raises.Table
	former  renames.Table

	ignoreCase   bool // see Editor.CopyIgnoringCase
	sharing      bool // there are rules with `counter`, or former counters
	usesAccounts bool // there are accounts, or rules that count by account
	hasOverrides bool // see HasOverrides
	period       Period
	plans        shared[string, *plan] // one copy of equal plans, so that those of many clients fit into the CPU's caches
	index        index
	termsDigest  uint64 // see globalTermsDigest

	attributesOnce sync.Once // guards attributes
	attributes     map[string]string
}

// IgnoresPathCase reports whether paths are compared case-insensitively.
func (s *Table) IgnoresPathCase() bool { return s.ignoreCase }

// get returns an entity, or the zero entity.
func (s *Table) get(name schema.EntityName) entity {
	switch {
	case name.Kind.IsCustomer():
		return s.dir.customers(name.Kind).get(name.Name)
	case name.Kind.IsList():
		return entity{}
	}
	return s.of(name.Kind)[name.Name]
}

// count returns the number of entities of a kind.
func (s *Table) count(kind schema.EntityKind) int {
	if kind.IsCustomer() {
		return s.dir.customers(kind).table.Len()
	}
	return len(s.of(kind))
}

// entityNames yields the names of the entities of a kind, in no particular order.
func (s *Table) entityNames(kind schema.EntityKind) iter.Seq[string] {
	if kind.IsCustomer() {
		return s.dir.customers(kind).table.Names()
	}
	return maps.Keys(s.of(kind))
}

// of returns the tiers, the domains or the list of regions.
func (s *Table) of(kind schema.EntityKind) map[string]entity {
	switch kind {
	case schema.DomainEntity:
		return s.domains
	case schema.RegionsEntity:
		return s.regions
	}
	return s.tiers.byName
}

// entityKinds has all kinds of entities that a Table stores.
var entityKinds = []schema.EntityKind{schema.TierEntity, schema.AccountEntity, schema.ClientEntity, schema.DomainEntity, schema.RegionsEntity}

var customerKinds = []schema.EntityKind{schema.ClientEntity, schema.AccountEntity}

// entities yields the entities of some kinds, each kind sorted by name. Without kinds it yields the
// tiers, the accounts, the clients, the domains and the regions.
func (s *Table) entities(kinds ...schema.EntityKind) iter.Seq2[schema.EntityName, entity] {
	if len(kinds) == 0 {
		kinds = entityKinds
	}
	return func(yield func(schema.EntityName, entity) bool) {
		for _, kind := range kinds {
			texts := slices.AppendSeq(make([]string, 0, s.count(kind)), s.entityNames(kind))
			slices.Sort(texts)
			for _, text := range texts {
				name := schema.EntityName{Kind: kind, Name: text}
				if !yield(name, s.get(name)) {
					return
				}
			}
		}
	}
}

// Entities yields the canonical bodies of all entities: tiers, accounts, clients and domains, each sorted by
// name, followed by the list of regions. The bytes are shared; do not change them.
func (s *Table) Entities() iter.Seq2[schema.EntityName, []byte] {
	return func(yield func(schema.EntityName, []byte) bool) {
		for name, e := range s.entities() {
			if !yield(name, e.body()) {
				return
			}
		}
	}
}

// Entity returns the canonical body of one tier, client or domain. The bytes are shared; do not
// change them.
func (s *Table) Entity(n schema.EntityName) (body []byte, ok bool) {
	e := s.get(n)
	if !e.exists() {
		return nil, false
	}
	return e.body(), true
}

// Rules yields all rules that count requests, which excludes unlimited rules. They are in the order of
// Entities, and then in file order.
func (s *Table) Rules() iter.Seq[*algorithm.Rule] {
	return func(yield func(*algorithm.Rule) bool) {
		s.eachRule(func(r *algorithm.Rule, _ bool) bool { return yield(r) }, schema.TierEntity, schema.ClientEntity, schema.DomainEntity)
	}
}

// eachRule yields what entity.counting does for all entities of some kinds, and reports whether it has reached the end.
func (s *Table) eachRule(yield func(*algorithm.Rule, bool) bool, kinds ...schema.EntityKind) bool {
	for _, e := range s.entities(kinds...) {
		for r, denyMissing := range e.counting {
			if !yield(r, denyMissing) {
				return false
			}
		}
	}
	return true
}

// RulesOf is like Rules, but yields only the rules of one entity.
func (s *Table) RulesOf(name schema.EntityName) iter.Seq[*algorithm.Rule] {
	return func(yield func(*algorithm.Rule) bool) {
		if e := s.get(name); e.exists() {
			e.counting(func(r *algorithm.Rule, _ bool) bool { return yield(r) })
		}
	}
}

// Empty reports whether the Table has no tier, client or domain.
func (s *Table) Empty() bool {
	return len(s.tiers.byName)+s.dir.clients.table.Len()+len(s.domains) == 0
}

// Bodies returns the canonical bodies of the entities of a kind, by name. Do not change them.
func (s *Table) Bodies(kind schema.EntityKind) map[string]json.RawMessage {
	all := map[string]json.RawMessage{}
	for name := range s.entityNames(kind) {
		all[name] = s.get(schema.EntityName{Kind: kind, Name: name}).body()
	}
	return all
}

// ChangedSince yields the entities that were added, removed or recompiled, in no particular order. If one
// Table was derived from the other, the cost does not depend on the number of clients.
func (s *Table) ChangedSince(from *Table) iter.Seq[schema.EntityName] {
	return func(yield func(schema.EntityName) bool) {
		for _, kind := range []schema.EntityKind{schema.TierEntity, schema.DomainEntity, schema.RegionsEntity} {
			for name, e := range from.of(kind) {
				if s.of(kind)[name].origin != e.origin && !yield(schema.EntityName{Kind: kind, Name: name}) {
					return
				}
			}
			for name := range s.of(kind) {
				if !from.of(kind)[name].exists() && !yield(schema.EntityName{Kind: kind, Name: name}) {
					return
				}
			}
		}
		for _, kind := range customerKinds {
			for id := range customertable.Changed(&from.dir.customers(kind).table, &s.dir.customers(kind).table) {
				if !yield(schema.EntityName{Kind: kind, Name: id}) {
					return
				}
			}
		}
	}
}
