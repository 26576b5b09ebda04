// Package lists holds the entries of blocked and exempt, and finds those that match a request.
package lists

import (
	"encoding/json"
	"iter"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/bans/listtable"
	"github.com/ringlimit/ringlimit/internal/collections/cowmap"
	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// Kinds has the names of the two lists.
var Kinds = []schema.EntityKind{schema.BlockedEntity, schema.ExemptEntity}

// Entries stores both lists. The zero value is empty. An [Editor] changes a copy without affecting the original.
type Entries struct{ blocked, exempt list }

func (e *Entries) list(kind schema.EntityKind) *list {
	if kind == schema.BlockedEntity {
		return &e.blocked
	}
	return &e.exempt
}

// Lists reads Entries with the settings and the customers of the rules that they belong to. It is safe for concurrent use.
type Lists struct {
	*Entries
	Rules *match.Table
}

func (s Lists) prefix() customer.IPv6Prefix { return customer.IPv6Prefix(s.Rules.IPv6Prefix()) }

// Entry returns the entry that is stored under the name.
func (e *Entries) Entry(name schema.EntityName) (schema.ListEntry, bool) {
	if !name.Kind.IsList() {
		return schema.ListEntry{}, false
	}
	return e.list(name.Kind).find(name.Name)
}

func (e *Entries) has(kind schema.EntityKind, entry schema.ListEntry) bool {
	_, exists := e.Entry(schema.ListEntryName(kind, entry))
	return exists
}

// Len returns the number of a list's entries that count towards [schema.MaxListEntries].
func (e *Entries) Len(kind schema.EntityKind) int { return e.list(kind).len() }

// HasBans reports whether blocked has any entry.
func (e *Entries) HasBans() bool { return e.blocked.len() > 0 }

// HasReadableBans reports whether any entry of blocked has a Client that is not a hidden name.
func (e *Entries) HasReadableBans() bool {
	l := &e.blocked
	return l.keys > l.hidden || l.table.rows != nil && len(l.table.index().byClient) > l.table.index().hidden
}

// All yields the entries of a list, in no particular order.
func (e *Entries) All(kind schema.EntityKind) iter.Seq[schema.ListEntry] { return e.list(kind).all }

// Table returns the compact part of a long list, or nil. Nodes replicate it as a whole. All other methods include its
// entries. If there is also a separate entry with the name of a row, the one that ends later applies.
func (e *Entries) Table(kind schema.EntityKind) *listtable.Table { return e.list(kind).table.rows }

// Routes returns the patterns of the entries that have only a route.
func (e *Entries) Routes() []string {
	return each.Map(slices.Concat(e.blocked.byRoute, e.exempt.byRoute), func(entry *Entry) string { return entry.Route })
}

// Entities yields the canonical bodies of the entries of blocked and then of exempt, each sorted by name.
func (e *Entries) Entities(yield func(schema.EntityName, []byte) bool) {
	for _, kind := range Kinds {
		l := e.list(kind)
		for _, name := range slices.Sorted(l.names) {
			entry, _ := l.find(name)
			if !yield(schema.EntityName{Kind: kind, Name: name}, schema.ListEntryBody(entry)) {
				return
			}
		}
	}
}

// Bodies returns the canonical bodies of a list's entries, sorted by name.
func (e *Entries) Bodies(kind schema.EntityKind) []json.RawMessage {
	all := []json.RawMessage{}
	for _, name := range slices.Sorted(e.list(kind).names) {
		entry, _ := e.list(kind).find(name)
		all = append(all, schema.ListEntryBody(entry))
	}
	return all
}

// JSON returns the body of GET /v1/blocked or GET /v1/exempt, such as {"blocked":[…]}.
func (e *Entries) JSON(kind schema.EntityKind) []byte {
	return schema.Encode(map[schema.EntityKind][]json.RawMessage{kind: e.Bodies(kind)})
}

// Expired yields the entries of blocked and exempt that have ended at the given time, in no particular order.
func (e *Entries) Expired(now time.Time) iter.Seq[schema.EntityName] {
	return func(yield func(schema.EntityName) bool) {
		for _, kind := range Kinds {
			l := e.list(kind)
			visit := func(name string) bool {
				entry, _ := l.find(name)
				return !entry.Expired(now) || yield(schema.EntityName{Kind: kind, Name: name})
			}
			for name := range l.ending.Keys() {
				if !visit(name) {
					return
				}
			}
			for row := range l.table.rows.All() {
				if entryOfRow(row).Expired(now) && l.ending.Find(row.Name) == nil && !visit(row.Name) {
					return
				}
			}
		}
	}
}

// ChangedSince yields the names of a list's entries that were added, removed or recompiled.
func (e *Entries) ChangedSince(earlier *Entries, kind schema.EntityKind) iter.Seq[string] {
	l, old := e.list(kind), earlier.list(kind)
	return func(yield func(string) bool) {
		for name := range listtable.Changed(old.table.rows, l.table.rows) {
			if old.entries.Get(name) == l.entries.Get(name) && !yield(name) {
				return
			}
		}
		cowmap.Changed(&old.entries, &l.entries, func(a, b *Entry) bool { return a == b })(yield)
	}
}
