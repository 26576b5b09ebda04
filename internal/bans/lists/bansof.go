package lists

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// BansOf returns all entries of blocked that match the request's client on any route, sorted by name. It does not
// visit the bans of other clients.
func (s Lists) BansOf(req *limit.Request, now time.Time) (bans []schema.ListEntry) {
	found := map[string]schema.ListEntry{}
	s.addBans(found, req, netip.Prefix{})
	if clientOf(req) != "" {
		own, from := asClient(req, schema.BlockedEntity)
		s.addBans(found, &own, from)
	}
	for _, name := range slices.Sorted(maps.Keys(found)) {
		if !found[name].Expired(now) {
			bans = append(bans, found[name])
		}
	}
	return bans
}

// addBans adds the entries that match a request by its Key, on any route. client is the network that a store has
// named as the request's client, if any.
func (s Lists) addBans(found map[string]schema.ListEntry, req *limit.Request, client netip.Prefix) {
	c := s.Rules.CustomerOf(req)
	q := search{lists: s, customer: c, blocked: true}
	networks := networksOf(c, client)
	overlaps := func(listed netip.Prefix) bool { return slices.ContainsFunc(networks, listed.Overlaps) }
	keys := []string{c.Key, string(c.Hidden()), string(c.Hashed())}
	for _, candidate := range s.blocked.candidates(networks, keys, q.findAccount()) {
		e, exists := s.Entry(schema.ListEntryName(schema.BlockedEntity, candidate))
		inNetwork := e.IP == "" || slices.ContainsFunc(listedNetworks(s.prefix(), schema.BlockedEntity, e.IP), overlaps)
		if exists && inNetwork && q.matchesClient(e.Client) && q.matchesAccount(e.Account) {
			found[e.Name()] = e
		}
	}
}

// networksOf returns the addresses, and the visitor's network, by which a customer can be banned.
func networksOf(c *customer.Customer, client netip.Prefix) (networks []netip.Prefix) {
	from := c.SourceAddress()
	if from.IsValid() {
		networks = append(networks, netip.PrefixFrom(from, from.BitLen()))
	}
	inKey, hasAddress := c.OtherKeyAddress()
	if hasAddress {
		networks = append(networks, netip.PrefixFrom(inKey, inKey.BitLen()))
	}
	if isVisitorsNetwork(client) {
		networks = append(networks, client)
	}
	return networks
}

// candidates returns every entry that may match a client, and perhaps some that do not exist.
func (l *list) candidates(networks []netip.Prefix, keys []string, account string) (all []schema.ListEntry) {
	separate := slices.Concat(l.byRoute, l.byAccount.Get(account))
	for _, key := range keys {
		separate = append(separate, l.byClient.Get(key)...)
		all = append(all, schema.ListEntry{Client: key}) // as a row
	}
	for _, network := range networks {
		all = append(all, schema.ListEntry{IP: network.Addr().String()}) // an IPv4 address is found by its name
		for _, listed := range overlapping(l.byNetwork.table, network) {
			separate = append(separate, listed.entries...)
		}
		all = append(all, l.table.rowsNear(network)...)
	}
	for _, e := range separate {
		all = append(all, e.ListEntry)
	}
	return all
}

// rowsNear returns the rows whose networks may overlap a network, except single IPv4 addresses.
func (t *listTable) rowsNear(network netip.Prefix) (rows []schema.ListEntry) {
	if t.rows == nil {
		return nil
	}
	for listed, best := range overlapping(t.index().byNetwork, network) {
		for _, row := range append([]int{best.row}, t.index().outlasted[listed]...) {
			rows = append(rows, entryOfRow(t.rows.Row(row)))
		}
	}
	return rows
}

// overlapping returns what is listed for the networks around and within a network. The table may be nil.
func overlapping(t prefixLookup, network netip.Prefix) map[netip.Prefix]networkValue {
	if t == nil {
		return nil
	}
	all := maps.Collect(t.Supernets(network))
	maps.Insert(all, t.Subnets(network))
	return all
}
