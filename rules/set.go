package rules

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"unique"

	"github.com/ringlimit/ringlimit/limit"
)

// DefaultTier is the tier of a request if neither the request nor the entry of its client names
// one. For all other requests, its rules are the last level that is searched.
const DefaultTier = "default"

// Set is a compiled set of rules: all tiers, clients and domains. It is immutable and safe for
// concurrent use. The zero Set has no rules.
type Set struct {
	tiers, clients map[string]entity
	domains        map[string]entity
	regions        map[string]entity // one at most
	bytes          int               // of all bodies
	interned       internTable
	tiersByHandle  map[unique.Handle[string]]entity // the tiers, by entity.tier of their clients
	defaultTier    entity                           // the default tier; the zero entity if there is none
	tierList       string                           // for errors: says which tiers there are
	networks       networks                         // finds the entries of clients by address
	linkWarnings   []string                         // warnings about entities that do not fit together
	ignoreCase     bool                             // see IgnoringPathCase
	namer          *Namer                           // see HashingNames

	jsonOnce   sync.Once // guards limitsJSON
	limitsJSON []byte
}

// clone returns a Set of the same entities, to be changed and then linked.
func (s *Set) clone() *Set {
	return &Set{
		tiers: cloneMap(s.tiers), clients: cloneMap(s.clients), bytes: s.bytes, interned: s.interned.clone(s),
		networks: networks{ipv6Bits: s.networks.ipv6Bits}, ignoreCase: s.ignoreCase,
		namer: s.namer, domains: cloneMap(s.domains), regions: cloneMap(s.regions),
	}
}

func cloneMap[V any](m map[string]V) map[string]V {
	if m == nil {
		return map[string]V{}
	}
	return maps.Clone(m)
}

// IgnoringPathCase returns the Set with paths, in requests and in patterns, compared without
// regard to letter case. The Sets that its With returns compare them likewise.
func (s *Set) IgnoringPathCase() *Set {
	if s.ignoreCase {
		return s
	}
	next := s.clone()
	next.ignoreCase, next.interned = true, new(Set).clone().interned // shared entities are compiled for one case only
	for name, e := range s.entities() {
		again, _ := compileBody(name, e.body, true) // no problems: it was compiled before
		again.warnings, again.foreignPatterns = e.warnings, e.foreignPatterns
		next.put(name, again)
	}
	next.link()
	return next
}

// put adds or replaces an entity.
func (s *Set) put(name EntityName, e entity) {
	s.remove(name)
	s.of(name.Kind)[name.Name] = s.interned.intern(e)
	s.bytes += len(e.body)
}

// remove deletes an entity if it exists.
func (s *Set) remove(name EntityName) {
	if e := s.of(name.Kind)[name.Name]; e.exists() {
		delete(s.of(name.Kind), name.Name)
		s.bytes -= len(e.body)
	}
}

func (s *Set) of(kind EntityKind) map[string]entity {
	switch kind {
	case ClientEntity:
		return s.clients
	case DomainEntity:
		return s.domains
	case RegionsEntity:
		return s.regions
	}
	return s.tiers
}

// link completes the Set once it has all its entities.
func (s *Set) link() {
	s.defaultTier, s.tiersByHandle = s.tiers[DefaultTier], make(map[unique.Handle[string]]entity, len(s.tiers))
	for _, e := range s.tiers {
		s.tiersByHandle[e.tier] = e
	}
	s.tierList = knownTiers(slices.Collect(maps.Keys(s.tiers)))
	s.networks = s.findNetworks()
	s.linkWarnings = s.findLinkWarnings()
}

func (s *Set) unknownTier(name string) error {
	return &limit.InputError{Field: "tier", Problem: fmt.Sprintf("%q is unknown; %s", clip(name, maxNameBytes), cmp.Or(s.tierList, knownTiers(nil)))}
}

// entities yields the tiers, then the clients, then the domains, each sorted by name, and then the regions.
func (s *Set) entities() iter.Seq2[EntityName, entity] {
	return func(yield func(EntityName, entity) bool) {
		for _, kind := range []EntityKind{TierEntity, ClientEntity, DomainEntity, RegionsEntity} {
			m := s.of(kind)
			for _, name := range slices.Sorted(maps.Keys(m)) {
				if !yield(EntityName{kind, name}, m[name]) {
					return
				}
			}
		}
	}
}

// Entities yields the canonical bodies of all tiers, then of all clients and domains, each sorted by
// name, and then that of the regions. The bytes are shared; do not change them.
func (s *Set) Entities() iter.Seq2[EntityName, []byte] {
	return func(yield func(EntityName, []byte) bool) {
		for name, e := range s.entities() {
			if !yield(name, e.body) {
				return
			}
		}
	}
}

// Entity returns the canonical body of one tier, client or domain. The bytes are shared; do not
// change them.
func (s *Set) Entity(n EntityName) (body []byte, ok bool) {
	e := s.of(n.Kind)[n.Name]
	if !e.exists() {
		return nil, false
	}
	return e.body, true
}

// Rules yields all rules that count requests, so not the unlimited ones, in the order of
// Entities and then of the file.
func (s *Set) Rules() iter.Seq[*limit.Rule] {
	return func(yield func(*limit.Rule) bool) {
		for r := range s.counting(func(*rule) bool { return true }) {
			if !yield(r) {
				return
			}
		}
		s.domainRules(yield)
	}
}

// DenyingMissing yields those of Rules that have on_missing: deny.
func (s *Set) DenyingMissing() iter.Seq[*limit.Rule] {
	return s.counting(func(r *rule) bool { return r.denyMissing })
}

func (s *Set) counting(also func(*rule) bool) iter.Seq[*limit.Rule] {
	return func(yield func(*limit.Rule) bool) {
		for _, e := range s.entities() {
			for i, r := range e.rules {
				if !r.unlimited && also(r) && !yield(&e.limits[i]) {
					return
				}
			}
		}
	}
}

// Warnings returns what is allowed but probably a mistake, each with its file or entity,
// line and field.
func (s *Set) Warnings() []string {
	var all []string
	for _, e := range s.entities() {
		all = append(all, e.warnings...)
	}
	return append(all, s.linkWarnings...)
}

// Empty reports whether the Set has no tier, client or domain.
func (s *Set) Empty() bool { return len(s.tiers)+len(s.clients)+len(s.domains) == 0 }

// maxKnownTiers is how many tiers an error names at most.
const maxKnownTiers = 10

// knownTiers says for an error which tiers there are.
func knownTiers(names []string) string {
	if len(names) == 0 {
		return "there are no tiers"
	}
	slices.Sort(names)
	listed := names[:min(len(names), maxKnownTiers)]
	text := "known are " + strings.Join(listed, ", ")
	if more := len(names) - len(listed); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// internTable keeps one copy of equal entities and plans, by content, so that ten thousand
// clients with a few kinds of rules fit into the processor's caches. Some may no longer be
// in use.
type internTable struct {
	bodies map[string]*entity // clients, by body
	plans  map[string]*plan   // by plan.key
	bytes  int                // about the size of the bodies that these were compiled from
}

// clone returns the table for the Set that follows s. It drops what is no longer used once
// that may take as much memory as what is. It counts bytes, not entries: one tier that
// changes often may be larger than a thousand others.
func (t *internTable) clone(s *Set) internTable {
	if t.bytes < 3*s.bytes { // the entities in use take up to 2*s.bytes
		return internTable{cloneMap(t.bodies), cloneMap(t.plans), t.bytes}
	}
	c := internTable{bodies: map[string]*entity{}, plans: map[string]*plan{}}
	for _, e := range s.entities() {
		c.add(e)
	}
	return c
}

// intern returns the shared entity of clients with the same body, or else e with a shared
// plan.
func (t *internTable) intern(e entity) entity {
	if same := t.bodies[string(e.body)]; same != nil && e.sharable() {
		return *same
	}
	if same := t.plans[string(e.key())]; same != nil {
		e.plan = same
	}
	t.add(e)
	return e
}

func (t *internTable) add(e entity) {
	if key := string(e.key()); t.plans[key] == nil {
		t.plans[key] = e.plan
		t.bytes += len(e.body)
	}
	if e.sharable() && t.bodies[string(e.body)] == nil {
		t.bodies[string(e.body)] = &e
		t.bytes += len(e.body)
	}
}

// sharable reports whether clients with the same body may share the entity. Warnings name
// their client, so an entity with warnings is not shared.
func (e *entity) sharable() bool { return e.client && len(e.warnings) == 0 }
