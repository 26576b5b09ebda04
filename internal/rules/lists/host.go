package lists

import (
	"net/netip"
	"strings"

	"github.com/ringlimit/ringlimit/internal/base/address"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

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
	networks := listedNetworks(s.Prefix, schema.BlockedEntity, ip)
	if len(networks) == 0 {
		return netip.Prefix{}
	}
	return networks[0]
}

// storedIP returns the IP under which a list has an entry. Each address of an IPv6 client stands for the client's whole
// network, so a ban that was made by one of these names must be changed and lifted by the others too.
func (s Lists) storedIP(kind schema.EntityKind, e schema.ListEntry) string {
	network := s.NetworkOfBan(e.IP)
	table := s.list(kind).byNetwork.table
	if kind != schema.BlockedEntity || table == nil || !network.Addr().Is6() || s.has(kind, e) {
		return e.IP
	}
	_, listed, _ := table.LookupPrefixLPM(network)
	for _, other := range listed.entries {
		hasSameFields := other.Client == e.Client && other.Account == e.Account && other.Route == e.Route
		if hasSameFields && s.NetworkOfBan(other.IP) == network {
			return other.IP
		}
	}
	return e.IP
}
