package driver

import (
	"time"

	"github.com/ringlimit/ringlimit/owner"
)

// store is the table as the core sees it. It notes when partitions change hands.
type store struct {
	*owner.Table
	d     *Driver
	since []int64 // when a partition was last given another phase
}

func newStore(d *Driver, now int64) *store {
	s := &store{Table: d.cfg.Table, d: d, since: make([]int64, d.cfg.Ring.Partitions)}
	for p := range s.since {
		s.since[p] = now
	}
	return s
}

// SetPhase is transfer.Store's.
func (s *store) SetPhase(p int, to owner.Phase) {
	from := s.Table.Phase(p)
	handedOff := from == owner.Released && (to == owner.Replica || to == owner.None)
	if handedOff && s.d.disk != nil {
		s.d.disk.HandedOff(p)
	}
	s.Table.SetPhase(p, to)
	now := s.d.cfg.Now()
	switch {
	case to == owner.Holding && from == owner.Acquiring:
		s.d.cfg.Observer.Acquired(time.Duration(now - s.since[p]))
	case handedOff:
		s.d.cfg.Observer.GaveAway()
	}
	s.since[p] = now
}
