package rules

import (
	"net/netip"
	"strings"

	"github.com/ringlimit/ringlimit/internal/base/address"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// listedNetworks returns the networks under which a search finds an entry with this IP.
//
// Some requests have only the prefix of their IPv6 address. A block of a smaller network also matches that
// prefix, because the blocked client would otherwise get through.
func (n *networks) listedNetworks(kind EntityKind, ip string) []netip.Prefix {
	network, ok := address.ParsePrefix(ip)
	if !ok {
		return nil
	}
	wide := n.widen(network)
	switch {
	case !strings.Contains(ip, "/"):
		return []netip.Prefix{wide}
	case kind == BlockedEntity && !network.Contains(wide.Addr()):
		return []netip.Prefix{network, netip.PrefixFrom(wide.Addr(), wide.Addr().BitLen())}
	}
	return []netip.Prefix{network}
}

// NetworkOfBan returns the network that an entry of blocked with this IP denies, or the zero Prefix.
func (s *Set) NetworkOfBan(ip string) netip.Prefix {
	networks := s.networks.listedNetworks(BlockedEntity, ip)
	if len(networks) == 0 {
		return netip.Prefix{}
	}
	return networks[0]
}

// storedIP returns the IP under which a list has an entry. Each address of an IPv6 client stands for the client's whole
// network, so a ban that was made by one of these names must be changed and lifted by the others too.
func (s *Set) storedIP(kind EntityKind, e ListEntry) string {
	network := s.NetworkOfBan(e.IP)
	table := s.list(kind).byNetwork.table
	if kind != BlockedEntity || table == nil || !network.Addr().Is6() || s.get(schema.ListEntryName(kind, e)).exists() {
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

// sourceAddress returns as much as is known of the address that a request comes from.
func (n *networks) sourceAddress(req *limit.Request) netip.Addr {
	if req.FullIP.IsValid() && n.keyPart(req.FullIP) == req.IP {
		return address.Normal(req.FullIP)
	}
	return address.Normal(req.IP)
}

// otherKeyAddress returns the address in a request's key, unless that is the prefix of the request's own address.
func (n *networks) otherKeyAddress(req *limit.Request) (netip.Addr, bool) {
	addr, ok := n.keyAddress(req)
	return addr, ok && addr != n.keyPart(req.IP)
}

// WithWideHosts returns the Set as version 0.3.0 reads it: in blocked and exempt, an IPv6 address with /128
// stands for its client's whole network. Nodes compare their rule files by a checksum of this form.
func (s *Set) WithWideHosts() *Set {
	next := s.clone()
	changed := next.rewriteLists(func(e ListEntry) ListEntry {
		e.IP = strings.TrimSuffix(e.IP, schema.HostSuffix)
		return e
	})
	if !changed {
		return s
	}
	next.link()
	return next
}
