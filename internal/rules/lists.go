package rules

import (
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/bans/listtable"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// Lists returns the lists blocked and exempt. [Set.Match] does not look at them.
func (s *Set) Lists() lists.Lists {
	return lists.Lists{Entries: &s.lists, Prefix: s.dir.networks.prefix, Keys: s.dir.keys, Accounts: &s.dir, IgnoreCase: s.ignoreCase}
}

// HasLists reports whether blocked or exempt has any entry.
func (s *Set) HasLists() bool { return s.hasLists }

// editLists is for a Set between clone and link.
func (s *Set) editLists() lists.Editor {
	return lists.Editor{Entries: &s.lists, Prefix: s.dir.networks.prefix, Edit: s.edit}
}

// listedEntity returns an entry as an entity. Lists do not keep this form, which is several times as large.
func listedEntity(e *lists.Entry) entity {
	return entity{plan: new(plan), origin: &origin{template: schema.ListEntryBody(e.ListEntry), listed: e}}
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
