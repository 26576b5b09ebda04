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
	if network, ok := set.dir.networks.parse(id); ok {
		return set.dir.networks.around(network)
	}
	hidden = set.dir.clientBehind(id)
	return hidden, hidden != ""
}

// clientBehind returns the readable id of the client that has this hashed or hidden name, or "".
func (d *directory) clientBehind(name string) string {
	if !strings.HasPrefix(name, HashedPrefix) {
		return ""
	}
	for id := range d.readableClients {
		if slices.Contains(d.keys.Aliases(id), name) {
			return id
		}
	}
	return ""
}

// readableClients yields the ids that are neither hashed nor hidden. By default there are none, and it visits no client.
func (d *directory) readableClients(yield func(string) bool) {
	if d.hiddenClients == d.clients.table.Len() {
		return
	}
	for id := range d.clients.table.Names() {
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
