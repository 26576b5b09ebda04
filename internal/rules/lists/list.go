package rules

import (
	"encoding/json"
	"fmt"
	"iter"
	"net/netip"
	"slices"
	"time"

	"github.com/gaissmai/bart"

	"github.com/ringlimit/ringlimit/internal/base/address"
	"github.com/ringlimit/ringlimit/internal/base/cowmap"
	"github.com/ringlimit/ringlimit/internal/rules/listtable"
	"github.com/ringlimit/ringlimit/internal/rules/route"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

var listKinds = []EntityKind{BlockedEntity, ExemptEntity}

// list holds the entries of blocked or exempt. A changed copy shares its memory with the original, so the
// cost of a change does not depend on the number of entries.
type list struct {
	table listTable // the other fields are for the entries that are not in the table

	entries cowmap.Map[string, *listEntry] // by name
	ending  cowmap.Map[string, struct{}]   // names of the entries that have an Until
	routes  int                            // how many entries have a Route
	keys    int                            // how many entries have a Client
	hidden  int                            // how many entries have a hidden name as their Client
	hosts   int                            // how many entries have only an IPv4 address; a search finds them by name

	// Each other entry is in the first of these for which it has a field.
	byNetwork networkTable
	byClient  cowmap.Map[string, []*listEntry]
	byAccount cowmap.Map[string, []*listEntry]
	byRoute   []*listEntry
}

func (s *Set) list(kind EntityKind) *list {
	if kind == BlockedEntity {
		return &s.blocked
	}
	return &s.exempt
}

func (l *list) len() int { return l.entries.Len() + l.table.rows.Len() }

// hasReadableKeys reports whether any entry has a Client that is not a hidden name.
func (l *list) hasReadableKeys() bool {
	return l.keys > l.hidden || l.table.rows != nil && len(l.table.index().byClient) > l.table.index().hidden
}

// find returns the entry with this name. If both a row and a separate entry have it, the one that ends later wins.
func (l *list) find(name string) (listEntry, bool) {
	separate := l.entries.Get(name)
	row, inTable := l.table.rows.Find(name)
	switch {
	case inTable && (separate == nil || entryOfRow(row).Outlasts(separate.ListEntry)):
		return listEntry{ListEntry: entryOfRow(row)}, true
	case separate != nil:
		return *separate, true
	}
	return listEntry{}, false
}

// names yields the name of each entry, in no particular order.
func (l *list) names(yield func(string) bool) {
	for row := range l.table.rows.All() {
		if l.entries.Get(row.Name) == nil && !yield(row.Name) {
			return
		}
	}
	l.entries.Keys()(yield)
}

// all yields the entries in no particular order.
func (l *list) all(yield func(ListEntry) bool) {
	for row := range l.table.rows.All() {
		if l.entries.Get(row.Name) == nil && !yield(entryOfRow(row)) {
			return
		}
	}
	for name := range l.entries.Keys() {
		if e, _ := l.find(name); !yield(e.ListEntry) {
			return
		}
	}
}

// changedSince yields the names of the entries that were added, removed or recompiled.
func (l *list) changedSince(old *list) iter.Seq[string] {
	return func(yield func(string) bool) {
		for name := range listtable.Changed(old.table.rows, l.table.rows) {
			if old.entries.Get(name) == l.entries.Get(name) && !yield(name) {
				return
			}
		}
		cowmap.Changed(&old.entries, &l.entries, func(a, b *listEntry) bool { return a == b })(yield)
	}
}

// putListed adds or replaces an entry of a list. It leaves the table alone.
func (s *Set) putListed(name EntityName, e *listEntry) {
	s.removeListed(name)
	l := s.list(name.Kind)
	cowmap.Put(&l.entries, s.edit, name.Name, e)
	if !e.Until.IsZero() {
		cowmap.Put(&l.ending, s.edit, name.Name, struct{}{})
	}
	if e.route != nil {
		l.routes++
	}
	if e.Client != "" {
		l.keys++
	}
	l.hidden += countHidden(e.Client)
	if e.isIPv4Host() {
		l.hosts++
		return
	}
	s.changeIndex(name.Kind, e, func(others []*listEntry) []*listEntry {
		return append(slices.Clip(others), e)
	})
}

// removeListed deletes an entry of a list if it exists. It leaves the table alone.
func (s *Set) removeListed(name EntityName) {
	l := s.list(name.Kind)
	e := l.entries.Get(name.Name)
	if e == nil {
		return
	}
	cowmap.Delete(&l.entries, s.edit, name.Name)
	cowmap.Delete(&l.ending, s.edit, name.Name)
	if e.route != nil {
		l.routes--
	}
	if e.Client != "" {
		l.keys--
	}
	l.hidden -= countHidden(e.Client)
	if e.isIPv4Host() {
		l.hosts--
		return
	}
	s.changeIndex(name.Kind, e, func(all []*listEntry) []*listEntry {
		return slices.DeleteFunc(slices.Clone(all), func(other *listEntry) bool { return other == e })
	})
}

// rewriteLists replaces each entry of blocked and exempt with the result of rewrite, which must keep the route.
// If two entries end up with one name, the one that ends later stays.
func (s *Set) rewriteLists(rewrite func(ListEntry) ListEntry) (changed bool) {
	for _, kind := range listKinds {
		entries := &s.list(kind).entries
		for _, oldName := range slices.Collect(entries.Keys()) {
			old := entries.Get(oldName)
			e := rewrite(old.ListEntry)
			if e == old.ListEntry {
				continue
			}
			changed = true
			s.removeListed(EntityName{Kind: kind, Name: oldName})
			name := schema.ListEntryName(kind, e)
			if other := entries.Get(name.Name); other == nil || e.Outlasts(other.ListEntry) {
				s.putListed(name, &listEntry{e, old.route})
			}
		}
		changed = s.rewriteTable(kind, rewrite) || changed
	}
	return changed
}

// changeIndex replaces the slices in which a search looks for the entry. change must not modify its argument.
func (s *Set) changeIndex(kind EntityKind, e *listEntry, change func([]*listEntry) []*listEntry) {
	l := s.list(kind)
	switch {
	case e.IP != "":
		for _, network := range s.networks.listedNetworks(kind, e.IP) {
			l.byNetwork.change(s.edit, network, change)
		}
	case e.Client != "":
		s.setEntries(&l.byClient, e.Client, change(l.byClient.Get(e.Client)))
	case e.Account != "":
		s.setEntries(&l.byAccount, e.Account, change(l.byAccount.Get(e.Account)))
	default:
		l.byRoute = change(l.byRoute)
	}
}

func (s *Set) setEntries(index *cowmap.Map[string, []*listEntry], key string, entries []*listEntry) {
	if len(entries) == 0 {
		cowmap.Delete(index, s.edit, key)
	} else {
		cowmap.Put(index, s.edit, key, entries)
	}
}

// reindexLists rebuilds the lists after the length of the IPv6 prefix has changed.
func (s *Set) reindexLists() {
	for _, kind := range listKinds {
		old := *s.list(kind)
		*s.list(kind) = list{}
		s.setTable(kind, old.table.rows)
		for name, e := range old.entries.All() {
			s.putListed(EntityName{Kind: kind, Name: name}, e)
		}
	}
}

// prefixLookup is a *bart.Table. With a field of that type in Set, every package that uses a Set would compile
// the table's several hundred generic methods again.
type prefixLookup interface {
	Contains(netip.Addr) bool
	LookupPrefixLPM(netip.Prefix) (netip.Prefix, networkValue, bool)
	OverlapsPrefix(netip.Prefix) bool
	Subnets(netip.Prefix) iter.Seq2[netip.Prefix, networkValue]
	Supernets(netip.Prefix) iter.Seq2[netip.Prefix, networkValue]
}

// networkValue is what is listed for one network. A networkTable uses entries, and a tableIndex uses row. They share
// this type, because a second kind of bart.Table would put another copy of all its methods into every program.
type networkValue struct {
	entries []*listEntry
	row     int
}

// networkTable finds entries by network. A copy can be changed without affecting the original.
type networkTable struct {
	table   prefixLookup // nil if there never were entries
	edit    *cowmap.Edit // that made the latest change
	changes int          // made by that edit
}

// fewChanges is the number of changes for which an edit copies one path of the table each. For more, it is
// cheaper to copy the whole table once.
const fewChanges = 1_000

func (t *networkTable) change(edit *cowmap.Edit, network netip.Prefix, change func([]*listEntry) []*listEntry) {
	table, ok := t.table.(*bart.Table[networkValue])
	if !ok {
		table = new(bart.Table[networkValue])
	}
	if t.edit != edit {
		t.edit = edit
		t.changes = 0
	}
	modify := func(listed networkValue, _ bool) (networkValue, bart.Op) {
		listed.entries = change(listed.entries)
		if len(listed.entries) == 0 {
			return listed, bart.OpDelete
		}
		return listed, bart.OpStore
	}
	t.changes++
	if t.changes < fewChanges {
		t.table, _, _ = table.ModifyPersist(network, modify)
		return
	}
	if t.changes == fewChanges {
		table = table.Clone()
	}
	table.Modify(network, modify)
	t.table = table
}

// ListEntry returns the entry of blocked or exempt that is stored under the name.
func (s *Set) ListEntry(name EntityName) (e ListEntry, ok bool) {
	if !name.Kind.IsList() {
		return ListEntry{}, false
	}
	found, ok := s.list(name.Kind).find(name.Name)
	return found.ListEntry, ok
}

// ListLen returns the number of entries in blocked or exempt that count towards [MaxListEntries].
func (s *Set) ListLen(kind EntityKind) int { return s.list(kind).len() }

// ListEntries yields the entries of blocked or exempt, in no particular order.
func ListEntries(s *Set, kind EntityKind) iter.Seq[ListEntry] { return s.list(kind).all }

// HasBlocks reports whether the list blocked has entries.
func (s *Set) HasBlocks() bool { return s.count(BlockedEntity) > 0 }

// ListJSON returns the body of GET /v1/blocked or GET /v1/exempt, such as {"blocked":[…]}.
func (s *Set) ListJSON(kind EntityKind) []byte {
	return schema.Encode(map[EntityKind][]json.RawMessage{kind: s.listBodies(kind)})
}

func (s *Set) listBodies(kind EntityKind) []json.RawMessage {
	all := []json.RawMessage{}
	for _, e := range s.entities(kind) {
		all = append(all, e.body())
	}
	return all
}

// Expired yields the entries of blocked and exempt that have ended at the given time, in no particular order.
func (s *Set) Expired(now time.Time) iter.Seq[EntityName] {
	return func(yield func(EntityName) bool) {
		for _, kind := range listKinds {
			l := s.list(kind)
			visit := func(name string) bool {
				e, _ := l.find(name)
				return !e.Expired(now) || yield(EntityName{Kind: kind, Name: name})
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

// checkListSizes is checkSize for blocked and exempt.
func (s *Set) checkListSizes(before *Set) (problems []Problem) {
	for _, kind := range listKinds {
		if n := s.count(kind); n > max(MaxListEntries, before.count(kind)) {
			text := fmt.Sprintf("would have %d entries; at most %d are allowed", n, MaxListEntries)
			problems = append(problems, Problem{File: string(kind), Line: 1, Column: 1, Field: string(kind), Text: text})
		}
		n := s.list(kind).routes
		if n > max(schema.MaxListRoutes, before.list(kind).routes) {
			text := fmt.Sprintf("would be in %d entries; at most %d are allowed", n, schema.MaxListRoutes)
			problems = append(problems, Problem{File: string(kind), Line: 1, Column: 1, Field: "route", Text: text})
		}
	}
	return problems
}

// listWarnings warns of entries of blocked and exempt that do less than they seem to.
func (s *Set) listWarnings() (warnings []string) {
	for _, kind := range listKinds {
		if kind == ExemptEntity && s.count(kind) > 0 && len(s.domains) > 0 && len(s.tiers) == 0 {
			warnings = append(warnings, "exempt: does not apply to Envoy's descriptors; "+
				"give the domain a descriptor with that value and unlimited: true instead")
		}
		if network, found := s.list(kind).firstNetworkAsClient(); found {
			warning := fmt.Sprintf("%s: client: %q matches only a key with exactly that text; "+
				"to match requests from that network, write ip in place of client", kind, network)
			if prefix, _ := address.ParsePrefix(network); kind == ExemptEntity && isVisitorsNetwork(prefix) {
				warning += ", unless a store counts a visitor as that network"
			}
			warnings = append(warnings, warning)
		}
		for _, warning := range route.Warnings(s.list(kind).routePatterns()) {
			warnings = append(warnings, fmt.Sprintf("%s: route: %s", kind, warning))
		}
	}
	return append(warnings, s.lockoutWarnings()...)
}

// routePatterns returns the routes of the entries, in no particular order.
func (l *list) routePatterns() (patterns []string) {
	for name := range l.entries.Keys() { // the table has no routes
		if pattern := l.entries.Get(name).Route; pattern != "" {
			patterns = append(patterns, pattern)
		}
	}
	return patterns
}

// firstNetworkAsClient returns the first client, in sorted order, that is written like a network, a
// mistyped address or a line of a list. A valid address is a common key.
func (l *list) firstNetworkAsClient() (first string, found bool) {
	for e := range l.all {
		client := e.Client
		if e.Secret || !schema.ResemblesAddress(client) || found && client >= first {
			continue
		}
		if _, ok := address.Parse(address.CutKeyPrefix(client)); !ok {
			first = client
			found = true
		}
	}
	return first, found
}

// banWarnings warns of an entry for a network that has a limit of 0.
func banWarnings(name EntityName, e entity) []string {
	for r := range e.counting {
		if r.Limit != 0 || r.Shadow {
			continue
		}
		network, ok := address.ParsePrefix(address.CutKeyPrefix(name.Name))
		if !ok || !address.IsPossible(address.CutKeyPrefix(name.Name)) {
			return nil
		}
		return []string{fmt.Sprintf("%s: %q has limit: 0, but a client at that address avoids it by sending any key; "+
			"to ban the address, write blocked: [{ip: %[3]q}] instead, or run ringlimit ban %[3]s", schema.Label(name), r.Name, address.NetworkText(network))}
	}
	return nil
}
