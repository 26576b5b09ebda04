package lists

import (
	"bytes"
	"slices"
	"sync"

	"github.com/ringlimit/ringlimit/internal/bans/listtable"
	"github.com/ringlimit/ringlimit/internal/collections/cowmap"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// An Editor changes a copy of [Entries] that no request can see yet.
type Editor struct {
	Lists
	Edit *cowmap.Edit
}

// Put adds or replaces an entry of a list. It leaves the table alone.
func (ed Editor) Put(name schema.EntityName, e *Entry) {
	ed.Remove(name)
	ed.count(name, e, 1, func(others []*Entry) []*Entry { return append(slices.Clip(others), e) })
}

// PutBody is like Put for the body of an entry. It removes the entry if the body has problems.
func (ed Editor) PutBody(name schema.EntityName, body []byte) []schema.Problem {
	old, exists := ed.Entry(name)
	if exists && bytes.Equal(body, schema.ListEntryBody(old)) {
		return nil
	}
	read, problems := schema.ReadBody(name, body, ed.Rules.IgnoresPathCase())
	if len(problems) > 0 {
		ed.Remove(name)
		return problems
	}
	ed.Put(name, Compile(read))
	return nil
}

// Remove deletes an entry of a list if it exists. It leaves the table alone.
func (ed Editor) Remove(name schema.EntityName) {
	if e := ed.list(name.Kind).entries.Get(name.Name); e != nil {
		isRemoved := func(other *Entry) bool { return other == e }
		ed.count(name, e, -1, func(all []*Entry) []*Entry { return slices.DeleteFunc(slices.Clone(all), isRemoved) })
	}
}

// Rewrite replaces each entry of blocked and exempt with the result of rewrite, which must keep the route.
// If two entries end up with one name, the one that ends later stays.
func (ed Editor) Rewrite(rewrite func(schema.ListEntry) schema.ListEntry) (changed bool) {
	for _, kind := range Kinds {
		entries := &ed.list(kind).entries
		for _, oldName := range slices.Collect(entries.Keys()) {
			old := entries.Get(oldName)
			e := rewrite(old.ListEntry)
			if e == old.ListEntry {
				continue
			}
			changed = true
			ed.Remove(schema.EntityName{Kind: kind, Name: oldName})
			name := schema.ListEntryName(kind, e)
			if other := entries.Get(name.Name); other == nil || e.Outlasts(other.ListEntry) {
				ed.Put(name, &Entry{e, old.route})
			}
		}
		changed = ed.rewriteTable(kind, rewrite) || changed
	}
	return changed
}

// count adds an entry, or removes it if n is -1. change replaces the slices in which a search looks for the entry, and
// must not modify its argument.
func (ed Editor) count(name schema.EntityName, e *Entry, n int, change func([]*Entry) []*Entry) {
	l := ed.list(name.Kind)
	cowmap.PutIf(n > 0, &l.entries, ed.Edit, name.Name, e)
	if !e.Until.IsZero() {
		cowmap.PutIf(n > 0, &l.ending, ed.Edit, name.Name, struct{}{})
	}
	if e.route != nil {
		l.routes += n
	}
	if e.Client != "" {
		l.keys += n
	}
	l.hidden += n * customer.CountHidden(e.Client)
	switch {
	case e.isIPv4Host():
		l.hosts += n
	case e.IP != "":
		for _, network := range listedNetworks(ed.prefix(), name.Kind, e.IP) {
			l.byNetwork.change(ed.Edit, network, change)
		}
	case e.Client != "":
		entries := change(l.byClient.Get(e.Client))
		cowmap.PutIf(len(entries) > 0, &l.byClient, ed.Edit, e.Client, entries)
	case e.Account != "":
		entries := change(l.byAccount.Get(e.Account))
		cowmap.PutIf(len(entries) > 0, &l.byAccount, ed.Edit, e.Account, entries)
	default:
		l.byRoute = change(l.byRoute)
	}
}

// Reindex rebuilds the lists after the length of the IPv6 prefix has changed.
func (ed Editor) Reindex() {
	for _, kind := range Kinds {
		old := *ed.list(kind)
		*ed.list(kind) = list{}
		ed.setTable(kind, old.table.rows)
		for name, e := range old.entries.All() {
			ed.Put(schema.EntityName{Kind: kind, Name: name}, e)
		}
	}
}

func (ed Editor) setTable(kind schema.EntityKind, rows *listtable.Table) {
	prefix := ed.prefix() // the index must not keep the rules alive
	index := sync.OnceValue(func() *tableIndex { return newTableIndex(kind, rows, prefix) })
	ed.list(kind).table = listTable{rows, index}
}

// AddRows adds the addresses and keys of a rule file to a list.
func (ed Editor) AddRows(kind schema.EntityKind, rows []listtable.Row) {
	table := listtable.New(ed.mergeRowsWithReasons(kind, rows))
	if table.Len() > maxShortList {
		ed.setTable(kind, table)
		return
	}
	for row := range table.All() {
		ed.Put(schema.EntityName{Kind: kind, Name: row.Name}, &Entry{ListEntry: entryOfRow(row)})
	}
}

// mergeRowsWithReasons merges each row of a rule file into the separate entry with its name, and returns the other
// rows. Such an entry exists if the file lists an address both with and without a reason, because a row has no reason.
func (ed Editor) mergeRowsWithReasons(kind schema.EntityKind, rows []listtable.Row) []listtable.Row {
	return slices.DeleteFunc(rows, func(row listtable.Row) bool {
		separate := ed.list(kind).entries.Get(row.Name)
		if separate == nil {
			return false
		}
		merged := separate.ListEntry
		merged.Secret = merged.Secret || row.Secret
		if entryOfRow(row).Outlasts(merged) {
			merged.Until = row.Until
		}
		ed.Put(schema.EntityName{Kind: kind, Name: row.Name}, &Entry{ListEntry: merged})
		return true
	})
}

// RemoveRows removes the changed entries from the tables. This copies a table, so it is done once for all changes.
func (ed Editor) RemoveRows(changes map[schema.EntityName][]byte) {
	for name := range changes {
		if !name.Kind.IsList() {
			continue
		}
		table := ed.list(name.Kind).table.rows
		if _, found := table.Find(name.Name); !found {
			continue
		}
		kept := slices.DeleteFunc(slices.Collect(table.All()), func(row listtable.Row) bool {
			_, changed := changes[schema.EntityName{Kind: name.Kind, Name: row.Name}]
			return changed
		})
		ed.setTable(name.Kind, listtable.New(kept))
	}
}

// rewriteTable is Rewrite for the table of one list.
func (ed Editor) rewriteTable(kind schema.EntityKind, rewrite func(schema.ListEntry) schema.ListEntry) (changed bool) {
	table := ed.list(kind).table.rows
	var rows []listtable.Row
	for i := range table.Len() {
		old := entryOfRow(table.Row(i))
		e := rewrite(old)
		if e == old {
			continue
		}
		if rows == nil {
			rows = slices.AppendSeq(make([]listtable.Row, 0, table.Len()), table.All())
		}
		rows[i] = rowOf(e)
	}
	if rows != nil {
		ed.setTable(kind, listtable.New(rows))
	}
	return rows != nil
}

// ReplaceTable gives a list another [Lists.Table], and builds its index, so that no check has to wait for that.
func (ed Editor) ReplaceTable(kind schema.EntityKind, rows *listtable.Table) {
	ed.setTable(kind, rows)
	ed.list(kind).table.index()
}

// TakeTables gives both lists the tables of other entries, which must have the same IPv6 prefix or no tables.
func (ed Editor) TakeTables(other *Entries) {
	ed.blocked.table = other.blocked.table
	ed.exempt.table = other.exempt.table
}
