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
// If id is a hash, HiddenEntry may hash every readable id.
func HiddenEntry(set *Set, id string) (hidden string, same bool) {
	if network, ok := set.networks.parse(id); ok {
		return set.networks.around(network)
	}
	hidden = set.clientBehind(id)
	return hidden, hidden != ""
}

// clientBehind returns the readable id of the client that has this hashed or hidden name, or "".
func (s *Set) clientBehind(name string) string {
	if !strings.HasPrefix(name, HashedPrefix) {
		return ""
	}
	for id := range s.readableClients {
		if slices.Contains(s.Aliases(id), name) {
			return id
		}
	}
	return ""
}

// readableClients yields the ids that are neither hashed nor hidden. By default there are none, and it visits no client.
func (s *Set) readableClients(yield func(string) bool) {
	if s.index.hiddenClients == s.clients.table.Len() {
		return
	}
	for id := range s.clients.table.Names() {
		if !strings.HasPrefix(id, HashedPrefix) && !yield(id) {
			return
		}
	}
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
