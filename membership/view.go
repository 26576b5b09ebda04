package membership

import (
	"cmp"
	"slices"
)

// View is the list of members as one node sees it, sorted by ID, with one entry per ID. It is
// immutable.
type View struct {
	Members []Member
}

// NewView returns a View of members. If several members have the same ID, it keeps the one with the
// latest boot.
func NewView(members []Member) View {
	sorted := slices.Clone(members)
	slices.SortFunc(sorted, func(a, b Member) int {
		return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(b.Boot, a.Boot))
	})
	return View{slices.CompactFunc(sorted, func(a, b Member) bool { return a.ID == b.ID })}
}

// Find returns the member with this ID.
func (v View) Find(id NodeID) (Member, bool) {
	i, ok := slices.BinarySearchFunc(v.Members, id, func(m Member, id NodeID) int { return cmp.Compare(m.ID, id) })
	if !ok {
		return Member{}, false
	}
	return v.Members[i], true
}

// Owners returns the sorted IDs of the members that belong in the ring.
func (v View) Owners() []NodeID {
	var ids []NodeID
	for _, m := range v.Members {
		if m.Owns() {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// Superseded reports whether a later process has m's ID. All members then treat the later process as
// that node, and m's process continues under a different ID; see [Member.Rename].
func (v View) Superseded(m Member) bool {
	other, ok := v.Find(m.ID)
	return ok && other.Boot > m.Boot
}

// Mailbox delivers views to one reader. A new view replaces an unread view. Put never blocks, so a
// slow reader cannot delay gossip.
type Mailbox struct {
	ch chan View
}

// NewMailbox returns an empty Mailbox.
func NewMailbox() *Mailbox { return &Mailbox{ch: make(chan View, 1)} }

// Put delivers v, replacing any unread view. Only one goroutine may call it.
func (m *Mailbox) Put(v View) {
	select {
	case <-m.ch:
	default:
	}
	m.ch <- v
}

// Views returns the channel from which the reader receives.
func (m *Mailbox) Views() <-chan View { return m.ch }
