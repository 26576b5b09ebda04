package rules

import (
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/gaissmai/bart"

	"github.com/ringlimit/ringlimit/internal/rules/listtable"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// maxShortList is how many addresses and keys a list in a rule file can have before they go into a table.
const maxShortList = 1_000

// listTable holds those entries of a long list that have only an IP or only a Client. The zero listTable is empty.
type listTable struct {
	rows  *listtable.Table
	index func() *tableIndex // built on first use, because most Sets never see a request
}

// tableIndex has the numbers of a table's rows.
type tableIndex struct {
	byNetwork prefixLookup           // of several rows for one network, the one that ends last
	outlasted map[netip.Prefix][]int // the other rows for such a network
	byIPv4    map[[4]byte]int32      // single addresses, which would take several times the memory in byNetwork
	byClient  map[string]int
	hidden    int // how many clients are hidden names
}

func rowOf(e ListEntry) listtable.Row {
	return listtable.Row{Name: schema.ListEntryName("", e).Name, Until: e.Until, Secret: e.Secret}
}

func entryOfRow(row listtable.Row) ListEntry {
	if ip, ok := strings.CutPrefix(row.Name, "ip="); ok {
		return ListEntry{IP: ip, Until: row.Until}
	}
	return ListEntry{Client: strings.TrimPrefix(row.Name, "client="), Until: row.Until, Secret: row.Secret}
}

func (s *Set) setTable(kind EntityKind, rows *listtable.Table) {
	n := &networks{ipv6Bits: s.networks.ipv6Bits} // the index must not keep the Set alive
	index := sync.OnceValue(func() *tableIndex { return newTableIndex(kind, rows, n) })
	s.list(kind).table = listTable{rows, index}
}

func newTableIndex(kind EntityKind, rows *listtable.Table, n *networks) *tableIndex {
	byNetwork := new(bart.Table[networkValue])
	index := &tableIndex{byNetwork: byNetwork, outlasted: map[netip.Prefix][]int{}, byIPv4: map[[4]byte]int32{}, byClient: map[string]int{}}
	for i := range rows.Len() {
		e := entryOfRow(rows.Row(i))
		if e.Client != "" {
			index.byClient[e.Client] = i
			index.hidden += countHidden(e.Client)
			continue
		}
		for _, network := range n.listedNetworks(kind, e.IP) {
			if network.IsSingleIP() && network.Addr().Is4() {
				index.byIPv4[network.Addr().As4()] = int32(i)
				continue
			}
			other, taken := byNetwork.Get(network)
			switch {
			case !taken:
				byNetwork.Insert(network, networkValue{row: i})
			case e.Outlasts(entryOfRow(rows.Row(other.row))):
				byNetwork.Insert(network, networkValue{row: i})
				index.outlasted[network] = append(index.outlasted[network], other.row)
			default:
				index.outlasted[network] = append(index.outlasted[network], i)
			}
		}
	}
	return index
}

// addRows adds the addresses and keys of a rule file to a list.
func (s *Set) addRows(kind EntityKind, rows []listtable.Row) {
	table := listtable.New(s.mergeRowsWithReasons(kind, rows))
	if table.Len() > maxShortList {
		s.setTable(kind, table)
		return
	}
	for row := range table.All() {
		s.putListed(EntityName{Kind: kind, Name: row.Name}, &listEntry{ListEntry: entryOfRow(row)})
	}
}

// removeRows removes the changed entries from the tables. This copies a table, so it is done once for all changes.
func (s *Set) removeRows(changes map[EntityName][]byte) {
	for name := range changes {
		if !name.Kind.IsList() {
			continue
		}
		table := s.ListTable(name.Kind)
		if _, found := table.Find(name.Name); !found {
			continue
		}
		kept := slices.DeleteFunc(slices.Collect(table.All()), func(row listtable.Row) bool {
			_, changed := changes[EntityName{Kind: name.Kind, Name: row.Name}]
			return changed
		})
		s.setTable(name.Kind, listtable.New(kept))
	}
}

// rewriteTable is rewriteLists for the table of one list.
func (s *Set) rewriteTable(kind EntityKind, rewrite func(ListEntry) ListEntry) (changed bool) {
	table := s.ListTable(kind)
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
		s.setTable(kind, listtable.New(rows))
	}
	return rows != nil
}

// ListTable returns the compact part of a long list, or nil. Nodes replicate it as a whole. Programs do not need
// it, because all other methods include its entries.
func (s *Set) ListTable(kind EntityKind) *listtable.Table { return s.list(kind).table.rows }

// WithListTable returns a copy of the Set with another [Set.ListTable]. If the Set also has a separate entry with
// the name of a row, the one that ends later applies.
func (s *Set) WithListTable(kind EntityKind, rows *listtable.Table) *Set {
	next := s.clone()
	next.setTable(kind, rows)
	next.list(kind).table.index() // so that no check has to wait for it
	next.link()
	return next
}

// WithListTablesOf returns the Set with the tables of other, which must have the same IPv6 prefix or no tables.
func (s *Set) WithListTablesOf(other *Set) *Set {
	if s.blocked.table.rows == other.blocked.table.rows && s.exempt.table.rows == other.exempt.table.rows {
		return s
	}
	next := s.clone()
	next.blocked.table = other.blocked.table
	next.exempt.table = other.exempt.table
	next.link()
	return next
}
