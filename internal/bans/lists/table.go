package lists

import (
	"net/netip"
	"strings"

	"github.com/gaissmai/bart"

	"github.com/ringlimit/ringlimit/internal/bans/listtable"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/customer/hiding"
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

func rowOf(e schema.ListEntry) listtable.Row {
	return listtable.Row{Name: schema.ListEntryName("", e).Name, Until: e.Until, Secret: e.Secret}
}

func entryOfRow(row listtable.Row) schema.ListEntry {
	if ip, ok := strings.CutPrefix(row.Name, "ip="); ok {
		return schema.ListEntry{IP: ip, Until: row.Until}
	}
	return schema.ListEntry{Client: strings.TrimPrefix(row.Name, "client="), Until: row.Until, Secret: row.Secret}
}

func newTableIndex(kind schema.EntityKind, rows *listtable.Table, prefix customer.IPv6Prefix) *tableIndex {
	byNetwork := new(bart.Table[networkValue])
	index := &tableIndex{byNetwork: byNetwork, outlasted: map[netip.Prefix][]int{}, byIPv4: map[[4]byte]int32{}, byClient: map[string]int{}}
	for i := range rows.Len() {
		e := entryOfRow(rows.Row(i))
		if e.Client != "" {
			index.byClient[e.Client] = i
			index.hidden += customer.CountHidden(e.Client)
			continue
		}
		for _, network := range listedNetworks(prefix, kind, e.IP) {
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

// HideKeysInTable returns the text of a list's table with its keys replaced. It returns a text that cannot be read
// as it is.
func HideKeysInTable(text []byte, hide hiding.Func) []byte {
	table, err := listtable.Parse(string(text))
	if err != nil {
		return text
	}
	rows := make([]listtable.Row, 0, table.Len())
	changed := false
	for row := range table.All() {
		if key := schema.ClientInName(row.Name); hide(key) != key {
			row.Name = schema.NameWithClient(row.Name, hide(key))
			changed = true
		}
		rows = append(rows, row)
	}
	if !changed {
		return text
	}
	return []byte(listtable.New(rows).Text())
}
