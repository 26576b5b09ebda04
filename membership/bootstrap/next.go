package bootstrap

import (
	"slices"

	"github.com/ringlimit/ringlimit/membership"
)

// Next returns what a node remembers after a change: of the members in v, or of its own state in
// self. Save it if it differs from l. gone says that other nodes have taken over all the counters
// of this one, which is about to leave.
func (l List) Next(self membership.Member, v membership.View, gone bool) List {
	var owners List
	switch self.State {
	case membership.Serving:
		owners = having(v, func(m membership.Member) bool { return m.Owner && m.State != membership.Joining })
	case membership.Draining:
		// If all nodes stop at the same time, each has seen others go that gave their counters to
		// nobody. So a node that drains keeps its list, unless it knows who has its counters.
		if gone {
			owners = having(v, func(m membership.Member) bool { return m.Owns() && m.ID != self.ID })
		}
	}
	if len(owners.Members) == 0 {
		return l
	}
	owners.fillAddresses(l)
	owners.Count = l.Count
	if !slices.Equal(names(l), names(owners)) {
		owners.Count = 1 + highest(l, v)
	}
	return owners
}

// fillAddresses copies missing addresses from an earlier list. A node that starts during a network partition
// learns only the names of the members on the other side.
func (l List) fillAddresses(earlier List) {
	for i, m := range l.Members {
		if m.Gossip != "" {
			continue
		}
		at := slices.IndexFunc(earlier.Members, func(e Member) bool { return e.ID == m.ID })
		if at >= 0 {
			l.Members[i] = earlier.Members[at]
		}
	}
}

// highest returns the highest count that this node has heard of.
func highest(l List, v membership.View) uint64 {
	count := l.Count
	for _, m := range v.Members {
		if m.List < maxCount { // else it is made up
			count = max(count, m.List)
		}
	}
	return count
}

// having returns a list of the members in question. Of two processes with one name, it has the one
// whose ID is the name.
func having(v membership.View, wanted func(membership.Member) bool) (l List) {
	for _, m := range v.Members { // sorted by ID, and the ID of a renamed process is longer
		if wanted(m) {
			l.Members = append(l.Members, Member{m.Name(), m.Gossip})
		}
	}
	l.sort()
	l.Members = slices.CompactFunc(l.Members, func(a, b Member) bool { return a.ID == b.ID })
	return l
}
