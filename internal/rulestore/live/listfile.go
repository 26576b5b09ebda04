package live

import (
	"bytes"

	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/bans/listtable"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// This file applies the lists blocked and exempt of the configured rules.

// addConfiguredEntry adds the changes that apply an entry or a table of c. s.mu is held.
func (s *Store) addConfiguredEntry(changes map[rules.EntityName][]byte, c *configured, name rules.EntityName) {
	switch {
	case isTable(name):
		changes[fileRecord(name)] = c.said(name)
	case c.said(name) == nil: // it is gone, or has moved into the table
		s.addFileEntry(changes, name, nil)
	default:
		body, _ := c.set.Entity(name)
		s.addFileEntry(changes, name, body)
	}
}

// isLiftedRow reports whether a command has lifted an entry that c still has unchanged. Its file record has to stay,
// because it hides the row. s.mu is held.
func (s *Store) isLiftedRow(c *configured, name rules.EntityName) bool {
	if !name.Kind.IsList() {
		return false
	}
	body, ok := c.set.Entity(name)
	return ok && s.isFileBody(name, body) && s.sourcesOf(name).lifted > 0
}

// convertedLists returns the lists that become a table, or stop being one, when c takes the place of was. They have
// to be applied as a whole. s.mu is held.
func (s *Store) convertedLists(c, was *configured) map[rules.EntityKind]bool {
	converted := map[rules.EntityKind]bool{}
	for _, kind := range lists.Kinds {
		changesForm := (s.tables[kind] == nil) != (c.said(tableOf(kind)) == nil)
		converted[kind] = changesForm && was != nil && was.set.Lists().Table(kind).Text() != c.set.Lists().Table(kind).Text()
	}
	return converted
}

// keepOtherRows changes the new tables among the changes so that they keep what other nodes' files have changed. Only
// the rows that differ between two versions of this node's file are written, if the result fits. s.mu is held.
func (s *Store) keepOtherRows(changes map[rules.EntityName][]byte, from, to *rules.Set) {
	for kind, stored := range s.tables {
		record := fileRecord(tableOf(kind))
		if stored == nil || changes[record] == nil || stored.Text() == from.Lists().Table(kind).Text() {
			continue
		}
		patched := stored.Patch(from.Lists().Table(kind), to.Lists().Table(kind))
		if patched.Len() > 0 && patched.Len() <= rules.MaxListEntries && len(patched.Text()) <= MaxBody {
			changes[record] = []byte(patched.Text())
		}
	}
}

// isActive reports whether the active rules have an entity, or the rows of a table, as c has them. s.mu is held.
func (s *Store) isActive(c *configured, name rules.EntityName) bool {
	switch {
	case isTable(name):
		for row := range listtable.Changed(s.tables[name.Kind], c.set.Lists().Table(name.Kind)) {
			if !s.isActive(c, rules.EntityName{Kind: name.Kind, Name: row}) {
				return false
			}
		}
		return true
	case name.Kind.IsList():
		return sameListEntry(name, c.set, s.Rules())
	}
	body, _ := c.set.Entity(name)
	return bytes.Equal(body, s.entries.Get(name).Body)
}
