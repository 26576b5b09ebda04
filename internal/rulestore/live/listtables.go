package live

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/bans/listtable"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// A long list from the rule file is stored as one table, so replacing the list leaves no tombstones, and an old
// list loses as a whole. The table is the body of a file record for an entry that cannot exist.
//
// An entry that has a file record of its own hides the row with the same name.
const tableName = "(table)"

func tableOf(kind rules.EntityKind) rules.EntityName {
	return rules.EntityName{Kind: kind, Name: tableName}
}

func isTable(n rules.EntityName) bool { return n.Kind.IsList() && n.Name == tableName }

func withoutTables(set *rules.Set) *rules.Set { return set.WithListTablesOf(new(rules.Set)) }

// withSeparateRows returns set with a separate entry for each row of a list's table.
func withSeparateRows(set *rules.Set, kind rules.EntityKind) *rules.Set {
	if set.Lists().Table(kind) == nil {
		return set
	}
	bodies := map[rules.EntityName][]byte{}
	for row := range set.Lists().Table(kind).All() {
		name := rules.EntityName{Kind: kind, Name: row.Name}
		bodies[name], _ = set.Entity(name)
	}
	set, _ = set.WithListTable(kind, nil).WithLenient(bodies)
	return set
}

// withStorableTables returns set with separate entries in place of a table that is too large for one record.
func withStorableTables(set *rules.Set) *rules.Set {
	for _, kind := range lists.Kinds {
		if len(set.Lists().Table(kind).Text()) > MaxBody {
			set = withSeparateRows(set, kind)
		}
	}
	return set
}

// tableTexts returns the body of the file record for each table of set.
func tableTexts(set *rules.Set) map[rules.EntityName][]byte {
	texts := map[rules.EntityName][]byte{}
	for _, kind := range lists.Kinds {
		if table := set.Lists().Table(kind); table != nil {
			texts[tableOf(kind)] = []byte(table.Text())
		}
	}
	return texts
}

// withStoredTables returns set with the store's tables, after the store has taken the changes. s.mu is held.
func (s *Store) withStoredTables(set *rules.Set, changed []Entry) *rules.Set {
	outdated := map[rules.EntityKind]bool{}
	for _, e := range changed {
		name, isFileRecord := recorded(e.Name)
		if !isFileRecord {
			continue
		}
		if isTable(name) {
			s.tables[name.Kind], _ = listtable.Parse(string(e.Body)) // nil if deleted; see tableWarnings
			outdated[name.Kind] = true
		} else if _, isRow := s.tables[name.Kind].Find(name.Name); isRow {
			outdated[name.Kind] = true
		}
	}
	set = set.WithListTablesOf(s.Rules())
	for kind := range outdated {
		set = set.WithListTable(kind, s.visibleRows(kind))
	}
	return set
}

// visibleRows returns a stored table without its hidden rows. s.mu is held.
func (s *Store) visibleRows(kind rules.EntityKind) *listtable.Table {
	table := s.tables[kind]
	isHidden := func(row listtable.Row) bool {
		return s.entries.Get(fileRecord(rules.EntityName{Kind: kind, Name: row.Name})).Body != nil
	}
	for row := range table.All() {
		if isHidden(row) {
			return listtable.New(slices.DeleteFunc(slices.Collect(table.All()), isHidden))
		}
	}
	return table
}

// tableWarnings warns of the tables among the entries that this version cannot read.
func tableWarnings(entries []Entry) (warnings []string) {
	for _, e := range entries {
		if name, _ := recorded(e.Name); isTable(name) && e.Body != nil {
			if _, err := listtable.Parse(string(e.Body)); err != nil {
				warnings = append(warnings, fmt.Sprintf("%s: %v; the rule file's list is ignored", name.Kind, err))
			}
		}
	}
	return warnings
}

// checkListSizes refuses changes after which a table and the separate entries of its list, which next has, would be
// too many together. s.mu is held.
func (s *Store) checkListSizes(next *rules.Set, changes map[rules.EntityName][]byte) error {
	for _, kind := range lists.Kinds {
		rows := s.Rules().Lists().Table(kind).Len()
		if text, changed := changes[fileRecord(tableOf(kind))]; changed {
			rows = bytes.Count(text, []byte("\n")) + min(len(text), 1)
		}
		if n := rows + next.Lists().Len(kind); n > max(rules.MaxListEntries, s.Rules().Lists().Len(kind)) {
			return schema.Refusal(string(kind), string(kind), "would have %d entries; at most %d are allowed", n, rules.MaxListEntries)
		}
	}
	return nil
}

// rowBody returns the active body of an entry if a table has a visible row with its name, and otherwise nil.
func (s *Store) rowBody(name rules.EntityName) []byte {
	if !name.Kind.IsList() {
		return nil
	}
	if _, isRow := s.Rules().Lists().Table(name.Kind).Find(name.Name); !isRow {
		return nil
	}
	body, _ := s.Rules().Entity(name)
	return body
}

// visibleRow returns the body of a table's own row, whatever separate entry has the same name.
func (s *Store) visibleRow(name rules.EntityName) (body []byte, ok bool) {
	if !name.Kind.IsList() {
		return nil, false
	}
	row, ok := s.Rules().Lists().Table(name.Kind).Find(name.Name)
	if !ok {
		return nil, false
	}
	entry, _ := s.Rules().Lists().Entry(name)
	entry.Until = row.Until
	entry.Reason = ""
	_, body = entry.Entity(name.Kind)
	return body, true
}

// current returns an entity as the admin API shows it, which may be a row of a table. s.mu is held.
func (s *Store) current(name rules.EntityName) Entry {
	e, exists := s.entries.Find(name)
	row := s.rowBody(name)
	switch {
	case row == nil:
		return e.Entry
	case exists:
		return Entry{Name: name, Version: e.Version, Body: row}
	}
	return initialEntry(name, row)
}

// maxReportedRows is how many changes of a long list are reported one by one.
const maxReportedRows = 1_000

// changesBetween is like [diff.Sets], but sums up many changes of a long list in one.
func changesBetween(from, to *rules.Set) []diff.Change {
	isLong := func(kind rules.EntityKind) bool {
		return kind.IsList() && from.Lists().Table(kind) != to.Lists().Table(kind)
	}
	changes := diff.Sets(withoutTables(from), withoutTables(to))
	changes = slices.DeleteFunc(changes, func(c diff.Change) bool { return isLong(c.Entity.Kind) })
	for _, kind := range lists.Kinds {
		if isLong(kind) {
			changes = append(changes, longListChanges(kind, from, to)...)
		}
	}
	return changes
}

func longListChanges(kind rules.EntityKind, from, to *rules.Set) (changes []diff.Change) {
	count := 0
	for name := range to.ChangedSince(from) {
		if name.Kind != kind || sameListEntry(name, from, to) {
			continue
		}
		count++
		if count <= maxReportedRows {
			changes = append(changes, diff.Entity(name, from, to)...)
		}
	}
	if count <= maxReportedRows {
		return changes
	}
	return []diff.Change{{
		Entity: rules.EntityName{Kind: kind, Name: "*"},
		From:   fmt.Sprintf(`{"entries":%d}`, from.Lists().Len(kind)),
		To:     fmt.Sprintf(`{"entries":%d,"changes":%d}`, to.Lists().Len(kind), count),
	}}
}

func sameListEntry(name rules.EntityName, a, b *rules.Set) bool {
	ofA, inA := a.Lists().Entry(name)
	ofB, inB := b.Lists().Entry(name)
	return inA == inB && ofA.Until.Equal(ofB.Until) && ofA.Reason == ofB.Reason
}
