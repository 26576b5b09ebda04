package rules

import (
	"iter"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/bans/listtable"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/rules/route"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// Lists returns the lists blocked and exempt. [match.Table.Match] does not look at them.
func (s *Set) Lists() lists.Lists { return lists.Lists{Entries: &s.lists, Rules: &s.Table} }

// HasLists reports whether blocked or exempt has any entry.
func (s *Set) HasLists() bool { return s.hasLists }

// editLists is for a Set between clone and link.
func (s *Set) editLists() lists.Editor { return lists.Editor{Lists: s.Lists(), Edit: s.edit} }

// Entities is like [match.Table.Entities], but ends with the entries of blocked and exempt.
func (s *Set) Entities() iter.Seq2[EntityName, []byte] {
	return func(yield func(EntityName, []byte) bool) {
		for name, body := range s.Table.Entities() {
			if !yield(name, body) {
				return
			}
		}
		s.lists.Entities(yield)
	}
}

// Entity is like [match.Table.Entity], but also finds the entries of blocked and exempt.
func (s *Set) Entity(name EntityName) (body []byte, ok bool) {
	if e, isListed := s.lists.Entry(name); isListed {
		return schema.ListEntryBody(e), true
	}
	return s.Table.Entity(name)
}

// WarningsAbout is like [match.Table.WarningsAbout], but also warns of the route of an entry of blocked or exempt.
func (s *Set) WarningsAbout(name EntityName) []string {
	if e, isListed := s.lists.Entry(name); isListed {
		return route.Warnings([]string{e.Route})
	}
	return s.Table.WarningsAbout(name)
}

// UsesHTTPRoutes is like [match.Table.UsesHTTPRoutes], but a path that is blocked or exempt for everyone counts too.
func (s *Set) UsesHTTPRoutes() bool {
	s.routesOnce.Do(func() {
		s.usesRoutes = slices.ContainsFunc(s.lists.Routes(), route.SelectsPaths) || s.Table.UsesHTTPRoutes()
	})
	return s.usesRoutes
}

// CounterReader is like [match.Table.CounterReader], but also knows the keys of bans. It visits every ban if any has a
// readable key.
func (s *Set) CounterReader() *match.CounterReader {
	r := s.Table.CounterReader()
	if s.lists.HasReadableBans() {
		for entry := range s.lists.All(BlockedEntity) {
			r.LearnKey(entry.Client)
		}
	}
	return r
}

// WithListTable returns a copy of the Set with another [lists.Entries.Table].
func (s *Set) WithListTable(kind EntityKind, rows *listtable.Table) *Set {
	return s.edited(func(next *Set) { next.editLists().ReplaceTable(kind, rows) })
}

// WithListTablesOf returns the Set with the tables of other, which must have the same IPv6 prefix or no tables.
func (s *Set) WithListTablesOf(other *Set) *Set {
	if !slices.ContainsFunc(lists.Kinds, func(kind EntityKind) bool { return s.lists.Table(kind) != other.lists.Table(kind) }) {
		return s
	}
	return s.edited(func(next *Set) { next.editLists().TakeTables(&other.lists) })
}

// WithWideHosts returns the Set as version 0.3.0 reads it: in blocked and exempt, an IPv6 address with /128
// stands for its client's whole network. Nodes compare their rule files by a checksum of this form.
func (s *Set) WithWideHosts() *Set {
	next := s.clone()
	changed := next.editLists().Rewrite(func(e ListEntry) ListEntry {
		e.IP = strings.TrimSuffix(e.IP, schema.HostSuffix)
		return e
	})
	if !changed {
		return s
	}
	next.link()
	return next
}
