package rules

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/collections/cowmap"
	"github.com/ringlimit/ringlimit/internal/raises"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/rules/renames"
)

// Set is a snapshot of the rules: the limits, and the lists blocked and exempt. It is immutable and safe for concurrent
// use. The zero Set has no rules.
type Set struct {
	match.Table
	lists    lists.Entries
	hasLists bool         // blocked or exempt has entries
	edit     *cowmap.Edit // for the changes between clone and link

	syntaxWarnings []string        // about the file that the rules were parsed from
	publicKeys     map[string]bool // the keys for which that file says secret: false

	later atomic.Pointer[Set] // the latest result of At

	jsonOnce   sync.Once // guards limitsJSON
	limitsJSON []byte

	routesOnce sync.Once // guards usesRoutes
	usesRoutes bool
}

// clone returns a Set of the same entities, to be changed and then linked.
func (s *Set) clone() *Set {
	next := &Set{lists: s.lists, edit: new(cowmap.Edit), syntaxWarnings: s.syntaxWarnings, publicKeys: s.publicKeys}
	next.editTable().Copy(&s.Table)
	return next
}

// editTable is for a Set between clone and link.
func (s *Set) editTable() match.Editor { return match.Editor{Table: &s.Table, Edit: s.edit} }

// link completes the Set once it has all its entities.
func (s *Set) link() {
	s.editTable().Link()
	s.hasLists = s.lists.Len(BlockedEntity)+s.lists.Len(ExemptEntity) > 0
}

// edited returns a copy of the Set with the changes that edit makes.
func (s *Set) edited(edit func(next *Set)) *Set {
	next := s.clone()
	edit(next)
	next.link()
	return next
}

// IgnoringPathCase returns a copy of the Set that compares request paths and patterns
// case-insensitively. Sets derived from the result by With behave the same way.
func (s *Set) IgnoringPathCase() *Set {
	if s.IgnoresPathCase() {
		return s
	}
	next := s.clone()
	next.editTable().CopyIgnoringCase(&s.Table)
	next.lists = lists.Entries{}
	for name, body := range s.WithListTablesOf(new(Set)).lists.Entities {
		next.editLists().PutBody(name, body) // no problems: it was compiled before
	}
	next.link()
	return next.WithListTablesOf(s) // tables have no routes
}

// WithIPv6Prefix returns a copy of the Set for requests whose keys contain an IPv6 prefix of the given
// length, from 1 to 128.
func (s *Set) WithIPv6Prefix(bits int) *Set {
	if bits == s.IPv6Prefix() {
		return s
	}
	return s.edited(func(next *Set) {
		next.editTable().SetIPv6Prefix(bits)
		next.editLists().Reindex()
	})
}

// WithRaises returns a copy of the Set with some raises changed; see [raises.Table.With]. Sets that are derived from
// the result have the same raises.
func (s *Set) WithRaises(changes map[EntityName][]byte) *Set {
	return s.withRaiseTable(s.Raises().With(changes))
}

// WithRaisesOf returns the Set with the raises of another Set in place of its own.
func (s *Set) WithRaisesOf(other *Set) *Set { return s.withRaiseTable(other.Raises().Table) }

func (s *Set) withRaiseTable(t *raises.Table) *Set {
	if s.Raises().Table == t {
		return s
	}
	return s.edited(func(next *Set) { next.editTable().SetRaises(t) })
}

// WithCounterHistory returns a copy of the Set with other former names; see [renames.Renames.WithHistory]. Sets that
// are derived from the result keep them.
func (s *Set) WithCounterHistory(changes map[EntityName][]renames.Former, now time.Time) *Set {
	return s.edited(func(next *Set) { next.editTable().SetRenames(s.Renames().WithHistory(changes, now)) })
}

// At returns the Set that applies at the given time, which ignores the overrides and raises whose `until` has passed. A Set
// never looks at the time by itself. The entities keep their bodies, and counters keep their names.
//
// At never blocks, and its cost does not depend on how many overrides end. It allocates only if another override
// has ended since the previous call.
func (s *Set) At(now time.Time) *Set {
	if !s.Period().IsOver(now) {
		return s
	}
	for {
		cached := s.later.Load()
		if cached != nil && cached.Period().Covers(now) {
			return cached
		}
		next := s.edited(func(next *Set) { next.editTable().SetTime(now) })
		isEarlier := cached != nil && cached.Period().IsAfter(now)
		if isEarlier || s.later.CompareAndSwap(cached, next) {
			return next
		}
	}
}

// Warnings describes the parts of the rules that are valid but probably mistakes. Each warning names
// the file or entity, the line and the field.
func (s *Set) Warnings() []string {
	onlyDomains := len(s.Domains()) > 0 && len(s.Tiers()) == 0
	return slices.Concat(s.syntaxWarnings, s.EntityWarnings(), s.lists.Warnings(onlyDomains), s.LinkWarnings())
}

// SyntaxWarnings returns the [Set.Warnings] about the way in which the rule file is written.
func (s *Set) SyntaxWarnings() []string { return slices.Clone(s.syntaxWarnings) }
