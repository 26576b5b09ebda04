// Package lockout tells which networks are dangerous to block, because the operator's own traffic or a large part of
// the internet comes from them.
package lockout

import (
	"cmp"
	"net/netip"
	"slices"
)

// A network with a shorter prefix is huge. No single organization has a larger one.
const (
	shortestIPv4 = 8
	shortestIPv6 = 16
)

// IsHuge reports whether a network is too large to belong to one organization.
func IsHuge(network netip.Prefix) bool {
	if network.Addr().Is4() {
		return network.Bits() < shortestIPv4
	}
	return network.Bits() < shortestIPv6
}

// specialRange is a range that is not routed on the internet.
type specialRange struct {
	network netip.Prefix
	kind    string
}

// The ranges for documentation are left out, because no real traffic comes from them and examples block them.
func specialRanges() (all []specialRange) {
	add := func(kind string, networks ...string) {
		for _, text := range networks {
			all = append(all, specialRange{netip.MustParsePrefix(text), kind})
		}
	}
	add("loopback", "127.0.0.0/8", "::1/128", "::6/128") // Istio uses ::6 like 127.0.0.6
	add("private", "10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7")
	add("link-local", "169.254.0.0/16", "fe80::/10")
	add("reserved", "0.0.0.0/8", "198.18.0.0/15", "224.0.0.0/3", "ff00::/8")
	return all
}

// A Guard knows the networks that must not be blocked.
type Guard struct {
	special []specialRange
	exempt  []netip.Prefix // sorted, and none overlaps another
}

// NewGuard returns a Guard that also protects the exempt networks.
func NewGuard(exempt []netip.Prefix) *Guard {
	g := &Guard{special: specialRanges()}
	for _, network := range slices.SortedFunc(slices.Values(exempt), byAddressWidestFirst) {
		if len(g.exempt) == 0 || !g.exempt[len(g.exempt)-1].Overlaps(network) {
			g.exempt = append(g.exempt, network)
		}
	}
	return g
}

func byAddressWidestFirst(a, b netip.Prefix) int {
	return cmp.Or(a.Addr().Compare(b.Addr()), cmp.Compare(a.Bits(), b.Bits()))
}

// Risk says why a network should not be blocked, such as "includes private addresses", or returns "".
func (g *Guard) Risk(network netip.Prefix) string {
	if !network.IsValid() {
		return ""
	}
	if exempt, found := g.exemptIn(network); found {
		return "overlaps the exempt network " + exempt.String()
	}
	for _, special := range g.special {
		if special.network.Overlaps(network) {
			return "includes " + special.kind + " addresses"
		}
	}
	if IsHuge(network) {
		return "is a huge range"
	}
	return ""
}

// exemptIn returns an exempt network that overlaps the given one.
func (g *Guard) exemptIn(network netip.Prefix) (netip.Prefix, bool) {
	i, _ := slices.BinarySearchFunc(g.exempt, network, byAddressWidestFirst)
	for _, neighbor := range g.exempt[max(i-1, 0):min(i+1, len(g.exempt))] {
		if neighbor.Overlaps(network) {
			return neighbor, true
		}
	}
	return netip.Prefix{}, false
}
