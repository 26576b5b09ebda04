package links

import (
	"slices"
	"time"
)

const (
	// withdrawBeats is how long an owner must be outside the largest group before it withdraws. The reports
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
	search := t.newGroupSearch(self, g)
	group := search.largest()
	inGroup := slices.Contains(group, g.index[self.ID])
	wantsChange := inGroup
	if !w.active {
		wantsChange = !inGroup && 2*len(group) > len(search.owners)
	}
	if !wantsChange {
		w.beats = 0
		return
	}
	w.beats += searchBeats
	switch {
	case !w.active && w.beats >= withdrawBeats+patience:
		w.begin(now)
	case w.active && (w.beats >= returnBeats<<w.doublings || search.countServing(search.owners) == 0):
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

// newGroupSearch prepares a search among the owners that serve or would like to.
//
// A link counts only if both ends report it. Otherwise one end may be frozen or beyond a network partition, and
// the other end must keep its counters. But a node that has withdrawn or is isolated goes by its own report alone.
func (t *Table) newGroupSearch(self Member, g *graph) groupSearch {
	s := groupSearch{serving: func(owner int) bool { return g.members[owner].Serving }}
	me := g.index[self.ID]
	isolated := true
	for i, m := range g.members {
		if m.gone() || t.CutOff(m.ID) || !m.Serving && !g.withdrawn[i] {
			continue
		}
		s.owners = append(s.owners, i)
		isolated = isolated && (i == me || t.Lost(m.ID))
	}
	trustOwn := t.withdrawal.active || isolated
	s.apart = func(a, b int) bool {
		switch {
		case trustOwn && a == me:
			return g.reported(me, b)
		case trustOwn && b == me:
			return g.reported(me, a)
		}
		return g.reported(a, b) && g.reported(b, a)
	}
	return s
}
