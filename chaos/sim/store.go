package sim

import (
	"slices"

	"github.com/ringlimit/ringlimit/owner"
)

// chunkSize is how many counters travel together: few, so that a partition
// takes several messages.
const chunkSize = 3

// store is a node's table as its core sees it: the oracle looks on.
type store struct {
	*owner.Table
	n *node
}

func (s *store) SetPhase(p int, ph owner.Phase) {
	from := s.Phase(p)
	if from == owner.Released && (ph == owner.Replica || ph == owner.None) {
		s.n.handedOff(p)
		if s.n.w.cfg.flaw == noKeptCopy {
			s.Table.SetPhase(p, owner.None)
		}
	}
	s.Table.SetPhase(p, ph)
	if from == ph {
		return
	}
	s.n.own[p] = from == owner.Released && ph == owner.Acquiring
	s.n.w.note("%d %s: partition %d: %v\n", s.n.w.now, s.n.id, p, ph)
	if ph == owner.Holding {
		s.n.tookOver[p] = s.n.w.now
		s.n.w.holds(p)
		if s.n.w.cfg.flaw == forgottenTallies {
			s.n.forgetTallies(p)
		}
	}
}

// Import checks that no merge gives more room than a holder had, be it this node or one that has released.
func (s *store) Import(p int, now int64, entries []owner.Entry) error {
	entries = s.withMarkFlaws(p, entries)
	before := s.roomOfHolders(p, now, entries)
	err := s.Table.Import(p, now, entries)
	for _, had := range before {
		if has := min(had.key.old.Capacity(), s.n.remaining(had.key)); has > had.room {
			s.n.w.wrong("a merge at %s leaves %d of %s, but a holder had only %d", s.n.id, has, had.key.name, had.room)
		}
	}
	return err
}

type keyRoom struct {
	key  *key
	room int64
}

// roomOfHolders returns what holders have left of the counters that are about to be merged. It skips aligned
// windows: a merge may end such a window early, by the clock of the other copy.
func (s *store) roomOfHolders(p int, now int64, entries []owner.Entry) (all []keyRoom) {
	w := s.n.w
	if !w.cfg.Refunds || w.changed {
		return nil
	}
	holding := s.Phase(p) == owner.Holding
	for _, e := range entries {
		firsthand := e.Origin == owner.Firsthand || e.Origin == owner.HandedOff
		if !holding && !firsthand {
			continue
		}
		i := slices.IndexFunc(w.keys, func(k *key) bool { return k.id == e.ID })
		if i < 0 || w.keys[i].aligned() {
			continue
		}
		if holding {
			all = append(all, keyRoom{w.keys[i], s.n.remaining(w.keys[i])})
		}
		if firsthand {
			all = append(all, keyRoom{w.keys[i], e.Rule.Peek(e.Rule.Receive(e.State, now), now, 1).Remaining})
		}
	}
	return all
}

// MarkComplete is called by the core when a replica has received a whole snapshot.
func (s *store) MarkComplete(p int) {
	if s.n.w.cfg.flaw != incompleteReplicas {
		s.Table.MarkComplete(p)
	}
}

// forgetTallies is a planted fault of a node that has taken a partition over.
func (n *node) forgetTallies(p int) {
	for _, k := range n.w.of(p) {
		n.table.ForgetTally(p, k.id)
	}
}
