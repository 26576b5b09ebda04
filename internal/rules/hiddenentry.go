package rules

import (
	"net/netip"
	"slices"
	"strings"
)

// HiddenEntry returns the id of the client's entry that a new entry with the given id would hide, or "". same
// reports whether the two ids name the same client: one is the hash of the other, or both are spellings of one
// address. Otherwise the hidden entry is that of a larger network.
//
// If id is a hash, HiddenEntry may hash the id of every client.
func HiddenEntry(set *Set, id string) (hidden string, same bool) {
	if network, ok := set.networks.parse(id); ok {
		return set.networks.around(network)
	}
	if !strings.HasPrefix(id, HashedPrefix) {
		return "", false
	}
	for other := range set.clients.table.Names() {
		if !strings.HasPrefix(other, HashedPrefix) && slices.Contains(set.Aliases(other), id) {
			return other, true
		}
	}
	return "", false
}

// around returns the entry of the smallest network that contains p, and whether that network is p itself.
func (n *networks) around(p netip.Prefix) (id string, same bool) {
	for _, bits := range n.lengths {
		if bits > p.Bits() {
			continue
		}
		winner := n.entries.Get(netip.PrefixFrom(p.Addr(), bits).Masked()).winner
		if winner != "" {
			return winner, bits == p.Bits()
		}
	}
	return "", false
}
