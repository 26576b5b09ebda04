package hold

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/owner"
)

// Memory is the node's bound on memory. *owner.Table implements it.
type Memory interface {
	CountHoldBytes(n int64)
	HasRoomForHold(holds, size int64) bool
}

const (
	// partBytes is what a part takes on the heap, with its Hold and its entries in the shard's maps.
	partBytes = 320
	// keptBytes is what it takes to keep a hold under an id. The registry does not know which holds get
	// an id, so it counts this for all of them.
	keptBytes = 300
)

// New holds stop short of MaxParts, so that a full counter leaves room for the others in its partition, and a
// full partition leaves room for resumed holds.
const (
	maxPerCounter   = 100_000
	maxPerPartition = 120_000
)

func bytesOfPart(counter []byte) int64 { return partBytes + keptBytes + int64(len(counter)) }

// HasRoom reports whether the call may be passed to Begin. It is false only for a new hold: a resumed
// request is running already. Concurrent requests can exceed the bound by one hold each.
func (r *Registry) HasRoom(c *owner.Call) bool {
	if !holds(c) || c.Hold.Kind == algorithm.Resumed {
		return true
	}
	id, partition := r.cfg.Locate(c.Counter)
	s := &r.shards[partition]
	s.mu.Lock()
	ofCounter, ofPartition := s.counts[id], len(s.parts)
	s.mu.Unlock()
	if ofCounter >= maxPerCounter || ofPartition >= maxPerPartition {
		return false
	}
	return r.cfg.Memory == nil || r.cfg.Memory.HasRoomForHold(ofCounter, bytesOfPart(c.Counter))
}

// count notes that p has entered the shard, with a change of 1, or has left it, with -1. The caller holds the
// shard's lock.
func (r *Registry) count(s *shard, p *part, change int64) {
	if s.counts == nil {
		s.counts = map[owner.ID]int64{}
	}
	if n := s.counts[p.id] + change; n > 0 {
		s.counts[p.id] = n
	} else {
		delete(s.counts, p.id)
	}
	if p.charge {
		s.charges += int(change)
	}
	if r.cfg.Memory != nil {
		r.cfg.Memory.CountHoldBytes(change * bytesOfPart(p.counter))
	}
}
