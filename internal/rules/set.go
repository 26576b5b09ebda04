package rules

import (
	"iter"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/collections/cowmap"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/raises"
	"github.com/ringlimit/ringlimit/internal/rules/renames"
)

// DefaultTier is the tier of a request if neither the request nor its client's entry names a tier. For
// all other requests, its rules have the lowest precedence.
const DefaultTier = "default"

// Set is a compiled set of rules: all tiers, clients, accounts and domains. It is immutable and safe for
// concurrent use. The zero Set has no rules.
//
// A changed Set shares its clients with the original, so the cost of a change does not depend on
// how many clients there are.
type Set struct {
	tiers   tiers
	dir     directory
	domains map[string]entity
	regions map[string]entity // one at most
	lists   lists.Entries
	raises  *raises.Table
	former  renames.Table

	ignoreCase   bool // see IgnoringPathCase
	sharing      bool // there are rules with `counter`, or former counters
	hasLists     bool // blocked or exempt has entries
	usesAccounts bool // there are accounts, or rules that count by account
	hasOverrides bool // see HasOverrides
	endings      endings
	plans        shared[string, *plan] // one copy of equal plans, so that those of many clients fit into the CPU's caches
	index        index
	termsDigest  uint64       // see globalTermsDigest
	edit         *cowmap.Edit // for the changes between clone and link

	syntaxWarnings []string        // about the file that the rules were parsed from
	publicKeys     map[string]bool // the keys for which that file says secret: false

	later atomic.Pointer[Set] // the latest result of At

	jsonOnce   sync.Once // guards limitsJSON
	limitsJSON []byte

	attributesOnce sync.Once // guards attributes
	attributes     map[string]string

	routesOnce sync.Once // guards usesRoutes
	usesRoutes bool
}

// clone returns a Set of the same entities, to be changed and then linked.
func (s *Set) clone() *Set {
	next := &Set{
		dir: s.dir, domains: cloneMap(s.domains), regions: cloneMap(s.regions), lists: s.lists, raises: s.raises, former: s.former,
		ignoreCase: s.ignoreCase, endings: s.endings, plans: s.plans, index: s.index, edit: new(cowmap.Edit),
		syntaxWarnings: s.syntaxWarnings, publicKeys: s.publicKeys,
	}
	next.tiers.byName = cloneMap(s.tiers.byName)
	next.dir.networks.placed = nil
	return next
}

// edited returns a copy of the Set with the changes that edit makes.
func (s *Set) edited(edit func(next *Set)) *Set {
	next := s.clone()
	edit(next)
	next.link()
	return next
}

func cloneMap[V any](m map[string]V) map[string]V {
	if m == nil {
		return map[string]V{}
	}
	return maps.Clone(m)
}

// IgnoringPathCase returns a copy of the Set that compares request paths and patterns
// case-insensitively. Sets derived from the result by With behave the same way.
func (s *Set) IgnoringPathCase() *Set {
	if s.ignoreCase {
		return s
	}
	next := new(Set).clone() // shared entities are compiled for one case only
	next.ignoreCase = true
	next.dir.keys = s.dir.keys
	next.dir.networks.prefix = s.dir.networks.prefix
	next.syntaxWarnings = s.syntaxWarnings
	next.publicKeys = s.publicKeys
	next.raises = s.raises
	for name, e := range s.WithListTablesOf(new(Set)).entities() {
		again, _ := compileBody(name, e.body(), true) // no problems: it was compiled before
		again.warnings, again.foreignPatterns = e.warnings, e.foreignPatterns
		next.put(name, again)
	}
	next.joinQuotas()
	next.link()
	return next.WithListTablesOf(s) // tables have no routes
}

// put adds or replaces an entity.
func (s *Set) put(name EntityName, e entity) {
	if name.Kind.IsList() {
		s.editLists().Put(name, e.listed)
		return
	}
	old := s.get(name)
	if old.exists() {
		s.index.count(s.edit, name, old, -1)
	}
	if old.plan != e.plan { // the key of a large plan is slow to build
		if old.exists() {
			use(&s.plans, s.edit, string(old.key()), nil, -1)
		}
		e.plan = use(&s.plans, s.edit, string(e.key()), e.plan, 1)
	}
	if name.Kind.IsCustomer() {
		e = s.dir.customers(name.Kind).put(s.edit, name.Name, e)
	} else {
		s.of(name.Kind)[name.Name] = e
	}
	s.index.count(s.edit, name, e, 1)
	if name.Kind == ClientEntity && !old.exists() {
		s.dir.networks.add(s.edit, name.Name)
		s.dir.hiddenClients += customer.CountHidden(name.Name)
	}
}

// remove deletes an entity if it exists.
func (s *Set) remove(name EntityName) {
	if name.Kind.IsList() {
		s.editLists().Remove(name)
		return
	}
	old := s.get(name)
	if !old.exists() {
		return
	}
	use(&s.plans, s.edit, string(old.key()), nil, -1)
	s.index.count(s.edit, name, old, -1)
	if !name.Kind.IsCustomer() {
		delete(s.of(name.Kind), name.Name)
		return
	}
	s.dir.customers(name.Kind).remove(s.edit, name.Name)
	if name.Kind == ClientEntity {
		s.dir.networks.remove(s.edit, name.Name)
		s.dir.hiddenClients -= customer.CountHidden(name.Name)
	}
}

// get returns an entity, or the zero entity.
func (s *Set) get(name EntityName) entity {
	switch {
	case name.Kind.IsCustomer():
		return s.dir.customers(name.Kind).get(name.Name)
	case name.Kind.IsList():
		if e, ok := s.lists.Entry(name); ok {
			return listedEntity(&lists.Entry{ListEntry: e})
		}
		return entity{}
	}
	return s.of(name.Kind)[name.Name]
}

// count returns the number of entities of a kind.
func (s *Set) count(kind EntityKind) int {
	switch {
	case kind.IsCustomer():
		return s.dir.customers(kind).table.Len()
	case kind.IsList():
		return s.lists.Len(kind)
	}
	return len(s.of(kind))
}

// entityNames yields the names of the entities of a kind, in no particular order.
func (s *Set) entityNames(kind EntityKind) iter.Seq[string] {
	switch {
	case kind.IsCustomer():
		return s.dir.customers(kind).table.Names()
	case kind.IsList():
		return s.lists.Names(kind)
	}
	return maps.Keys(s.of(kind))
}

// of returns the tiers, the domains or the list of regions.
func (s *Set) of(kind EntityKind) map[string]entity {
	switch kind {
	case DomainEntity:
		return s.domains
	case RegionsEntity:
		return s.regions
	}
	return s.tiers.byName
}

// link completes the Set once it has all its entities.
func (s *Set) link() {
	s.tiers.link()
	s.usesAccounts = s.dir.accounts.table.Len()+s.index.countingByAccount > 0
	s.hasLists = s.count(BlockedEntity)+s.count(ExemptEntity) > 0
	s.sharing = s.index.sharedRules > 0 || s.former.Any()
	s.dir.clients.passed, s.dir.accounts.passed = s.endings.passed, s.endings.passed
	s.endings.next = s.periodAround(s.endings.passed).next
	s.hasOverrides = s.index.terms.anyRemaining(s.endings.passed)
	s.termsDigest = s.globalTermsDigest()
}

// entityKinds has all kinds of entities that a Set stores.
var entityKinds = []EntityKind{TierEntity, AccountEntity, ClientEntity, DomainEntity, RegionsEntity, BlockedEntity, ExemptEntity}

var customerKinds = []EntityKind{ClientEntity, AccountEntity}

// entities yields the entities of some kinds, each kind sorted by name. Without kinds it yields the
// tiers, the accounts, the clients, the domains, the regions, and the entries of blocked and exempt.
func (s *Set) entities(kinds ...EntityKind) iter.Seq2[EntityName, entity] {
	if len(kinds) == 0 {
		kinds = entityKinds
	}
	return func(yield func(EntityName, entity) bool) {
		for _, kind := range kinds {
			texts := slices.AppendSeq(make([]string, 0, s.count(kind)), s.entityNames(kind))
			slices.Sort(texts)
			for _, text := range texts {
				name := EntityName{Kind: kind, Name: text}
				if !yield(name, s.get(name)) {
					return
				}
			}
		}
	}
}

// Entities yields the canonical bodies of all entities: tiers, accounts, clients and domains, each sorted by
// name, followed by the list of regions and the entries of blocked and exempt. The bytes are shared; do
// not change them.
func (s *Set) Entities() iter.Seq2[EntityName, []byte] {
	return func(yield func(EntityName, []byte) bool) {
		for name, e := range s.entities() {
			if !yield(name, e.body()) {
				return
			}
		}
	}
}

// Entity returns the canonical body of one tier, client or domain. The bytes are shared; do not
// change them.
func (s *Set) Entity(n EntityName) (body []byte, ok bool) {
	e := s.get(n)
	if !e.exists() {
		return nil, false
	}
	return e.body(), true
}

// Rules yields all rules that count requests, which excludes unlimited rules. They are in the order of
// Entities, and then in file order.
func (s *Set) Rules() iter.Seq[*algorithm.Rule] {
	return func(yield func(*algorithm.Rule) bool) {
		s.eachRule(func(r *algorithm.Rule, _ bool) bool { return yield(r) }, TierEntity, ClientEntity, DomainEntity)
	}
}

// eachRule yields what entity.counting does for all entities of some kinds, and reports whether it has reached the end.
func (s *Set) eachRule(yield func(*algorithm.Rule, bool) bool, kinds ...EntityKind) bool {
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
func (s *Set) RulesOf(name EntityName) iter.Seq[*algorithm.Rule] {
	return func(yield func(*algorithm.Rule) bool) {
		if e := s.get(name); e.exists() {
			e.counting(func(r *algorithm.Rule, _ bool) bool { return yield(r) })
		}
	}
}

// Warnings describes the parts of the rules that are valid but probably mistakes. Each warning names
// the file or entity, the line and the field.
func (s *Set) Warnings() []string {
	all := s.SyntaxWarnings()
	for _, e := range s.entities(TierEntity, ClientEntity, DomainEntity, RegionsEntity) {
		all = append(all, e.warnings...)
	}
	all = append(all, s.trapWarnings()...)
	all = append(all, s.lists.Warnings(len(s.domains) > 0 && len(s.tiers.byName) == 0)...)
	return append(all, s.linkWarnings()...)
}

// SyntaxWarnings returns the [Set.Warnings] about the way in which the rule file is written.
func (s *Set) SyntaxWarnings() []string { return slices.Clone(s.syntaxWarnings) }

// Empty reports whether the Set has no tier, client or domain.
func (s *Set) Empty() bool { return len(s.tiers.byName)+s.dir.clients.table.Len()+len(s.domains) == 0 }
