package lists

import (
	"iter"
	"net/netip"
	"strings"

	"github.com/gaissmai/bart"

	"github.com/ringlimit/ringlimit/internal/collections/cowmap"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/transport/address"
)

// list holds the entries of blocked or exempt. A changed copy shares its memory with the original, so the
// cost of a change does not depend on the number of entries.
type list struct {
	table listTable // the other fields are for the entries that are not in the table

	entries cowmap.Map[string, *Entry]   // by name
	ending  cowmap.Map[string, struct{}] // names of the entries that have an Until
	routes  int                          // how many entries have a Route
	keys    int                          // how many entries have a Client
	hidden  int                          // how many entries have a hidden name as their Client
	hosts   int                          // how many entries have only an IPv4 address; a search finds them by name

	// Each other entry is in the first of these for which it has a field.
	byNetwork networkTable
	byClient  cowmap.Map[string, []*Entry]
	byAccount cowmap.Map[string, []*Entry]
	byRoute   []*Entry
}

func (l *list) len() int { return l.entries.Len() + l.table.rows.Len() }

// find returns the entry with this name. If both a row and a separate entry have it, the one that ends later wins.
func (l *list) find(name string) (schema.ListEntry, bool) {
	separate := l.entries.Get(name)
	row, inTable := l.table.rows.Find(name)
	switch {
	case inTable && (separate == nil || entryOfRow(row).Outlasts(separate.ListEntry)):
		return entryOfRow(row), true
	case separate != nil:
		return separate.ListEntry, true
	}
	return schema.ListEntry{}, false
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
func (l *list) all(yield func(schema.ListEntry) bool) {
	for row := range l.table.rows.All() {
		if l.entries.Get(row.Name) == nil && !yield(entryOfRow(row)) {
			return
		}
	}
	for name := range l.entries.Keys() {
		if e, _ := l.find(name); !yield(e) {
			return
		}
	}
}

// prefixLookup is a *bart.Table. With a field of that type in a rules.Set, every package that uses rules would compile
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
	entries []*Entry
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

func (t *networkTable) change(edit *cowmap.Edit, network netip.Prefix, change func([]*Entry) []*Entry) {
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

// listedNetworks returns the networks under which a search finds an entry with this IP.
//
// Some requests have only the prefix of their IPv6 address. A block of a smaller network also matches that
// prefix, because the blocked client would otherwise get through.
func listedNetworks(prefix customer.IPv6Prefix, kind schema.EntityKind, ip string) []netip.Prefix {
	network, ok := address.ParsePrefix(ip)
	if !ok {
		return nil
	}
	wide := prefix.Widen(network)
	switch {
	case !strings.Contains(ip, "/"):
		return []netip.Prefix{wide}
	case kind == schema.BlockedEntity && !network.Contains(wide.Addr()):
		return []netip.Prefix{network, netip.PrefixFrom(wide.Addr(), wide.Addr().BitLen())}
	}
	return []netip.Prefix{network}
}

// NetworkOfBan returns the network that an entry of blocked with this IP denies, or the zero Prefix.
func (s Lists) NetworkOfBan(ip string) netip.Prefix {
	networks := listedNetworks(s.prefix(), schema.BlockedEntity, ip)
	if len(networks) == 0 {
		return netip.Prefix{}
	}
	return networks[0]
}
