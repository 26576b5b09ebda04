package bootstrap

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/ringlimit/ringlimit/membership"
)

// Member is a member on a List.
type Member struct {
	ID     membership.NodeID `json:"name"`   // its name; see [membership.Member.Name]
	Gossip string            `json:"gossip"` // host:port of its gossip when it was last there
}

// List is the members that owned counters when a node last knew. The counters are on their disks,
// so a cluster that starts anew waits for them. The zero List says that the node remembers nothing.
// Its JSON form is stored in the data directory.
type List struct {
	Count   uint64   `json:"count"`   // a later list has a higher one
	Members []Member `json:"members"` // sorted by ID, which are distinct
}

// Bounds on what a list may have. The bound on Count is far above what nodes reach: one made-up
// list could use up all counts otherwise.
const (
	maxMembers = 10_000
	maxCount   = 1 << 62
	maxID      = 128
	maxGossip  = 512
)

// Check says what no node would remember. Lists of others are checked before they are used.
func (l List) Check() error {
	switch {
	case l.Count > maxCount:
		return fmt.Errorf("count %d is above %d", l.Count, uint64(maxCount))
	case len(l.Members) > maxMembers:
		return fmt.Errorf("%d members; at most %d are allowed", len(l.Members), maxMembers)
	case l.Count == 0 && len(l.Members) > 0:
		return errors.New("it has members, but no count")
	}
	for i, m := range l.Members {
		switch {
		case m.ID == "" || len(m.ID) > maxID || !utf8.ValidString(string(m.ID)):
			return fmt.Errorf("member %d: its name has %d bytes; want 1 to %d bytes of UTF-8", i+1, len(m.ID), maxID)
		case len(m.Gossip) > maxGossip || !utf8.ValidString(m.Gossip):
			return fmt.Errorf("member %q: its address has %d bytes; want at most %d bytes of UTF-8", m.ID, len(m.Gossip), maxGossip)
		case i > 0 && l.Members[i-1].ID >= m.ID:
			return fmt.Errorf("member %q: names must be sorted and unique", m.ID)
		}
	}
	return nil
}

// Equal reports whether nothing has to be written to replace l by m.
func (l List) Equal(m List) bool {
	return l.Count == m.Count && slices.Equal(l.Members, m.Members)
}

func (l List) sort() {
	slices.SortStableFunc(l.Members, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
}

// Has reports whether the node is on the list.
func (l List) Has(id membership.NodeID) bool {
	_, found := slices.BinarySearchFunc(l.Members, id, func(m Member, id membership.NodeID) int { return cmp.Compare(m.ID, id) })
	return found
}

// NamesByAddress returns the name of the member that was at each of Addresses.
func (l List) NamesByAddress() map[string]membership.NodeID {
	byAddress := make(map[string]membership.NodeID, len(l.Members))
	for _, m := range l.Members {
		byAddress[m.Gossip] = m.ID
	}
	return byAddress
}

// Addresses returns where the gossip of the members was: addresses to try beside the join
// addresses.
func (l List) Addresses() []string {
	var all []string
	for _, m := range l.Members {
		if m.Gossip != "" {
			all = append(all, m.Gossip)
		}
	}
	return all
}
