package links

import (
	"slices"
	"time"
)

const (
	// withdrawBeats is how long an owner must be outside the largest group before it withdraws. The notices
	// about one fault are complete by then.
	withdrawBeats = 30
	// returnBeats is how long it must be inside the group before it returns. That time doubles whenever the
	// node has to withdraw again within relapseWithin.
	returnBeats   = 50
	maxDoublings  = 5
	relapseWithin = 5 * int64(time.Minute)
	// searchBeats is the time between two searches for the largest group.
	searchBeats = 5
)

// withdrawal is this node's decision to stay out of the ring. Checks are never relayed, so an owner is useful only
// to the nodes that reach it directly.
type withdrawal struct {
	minorityBeats int // replaces withdrawBeats for a node that is cut off together with others

	active    bool
	beats     int // for which the node has wanted to change its decision
	skipped   int // beats since the latest search
	doublings int
	returned  int64 // when the previous withdrawal ended, or 0
}

// Withdrawn reports whether this node should stay out of the ring because of broken links.
func (t *Table) Withdrawn() bool { return t.withdrawal.active }

// CancelWithdrawal is for a node whose state changes for another reason, such as a shutdown.
func (t *Table) CancelWithdrawal() {
	t.withdrawal.active = false
	t.withdrawal.beats = 0
}

func (t *Table) reviewWithdrawal(now int64, self Member, g *graph, patience int) {
	w := &t.withdrawal
	w.skipped++
	if w.skipped < searchBeats || !self.Serving && !w.active {
		return
	}
	w.skipped = 0
	owners, lost := t.willingOwners(g)
	inMinority := 2*lost > len(owners)
	delay := withdrawBeats + patience
	if inMinority && lost < len(owners)-1 {
		delay = max(delay, w.minorityBeats)
	}
	search := t.newGroupSearch(g, self, owners, w.active || inMinority)
	group := search.largest()
	inGroup := slices.Contains(group, g.index[self.ID])
	wantsChange := inGroup
	if !w.active {
		wantsChange = !inGroup && 2*len(group) > len(owners)
	}
	if !wantsChange {
		w.beats = 0
		return
	}
	w.beats += searchBeats
	switch {
	case !w.active && w.beats >= delay:
		w.begin(now)
	case w.active && (w.beats >= returnBeats<<w.doublings || search.countServing(owners) == 0):
		w.end(now)
	}
}

func (w *withdrawal) begin(now int64) {
	w.active, w.beats = true, 0
	if w.returned != 0 && now-w.returned < relapseWithin {
		w.doublings = min(w.doublings+1, maxDoublings)
	} else {
		w.doublings = 0
	}
}

func (w *withdrawal) end(now int64) {
	w.active, w.beats = false, 0
	w.returned = now
}

// willingOwners returns the owners that serve or would like to, and counts those that are lost.
func (t *Table) willingOwners(g *graph) (owners []int, lost int) {
	for i, m := range g.members {
		if m.gone() || t.CutOff(m.ID) || !m.Serving && !g.withdrawn[i] {
			continue
		}
		owners = append(owners, i)
		if t.Lost(m.ID) {
			lost++
		}
	}
	return owners, lost
}

// newGroupSearch prepares a search in which a link counts as broken only if both ends report it, and a route leads
// around it. Otherwise the other end may be frozen or beyond a network partition, and this node must keep its
// counters. With trustOwn, this node's own notice is enough.
func (t *Table) newGroupSearch(g *graph, self Member, owners []int, trustOwn bool) groupSearch {
	me := g.index[self.ID]
	apart := func(a, b int) bool {
		if b == me {
			a, b = b, a
		}
		switch {
		case !g.reported(a, b):
			return false
		case a != me:
			return g.reported(b, a)
		}
		return trustOwn || g.reported(b, a) && !t.Unreachable(g.members[b].ID)
	}
	return groupSearch{owners: owners, apart: apart, serving: func(owner int) bool { return g.members[owner].Serving }}
}
