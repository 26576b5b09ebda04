package owner

import "sync/atomic"

// A SharedSeed is the seed that all parts of a node use. A node may learn the seed of its cluster late, and gets
// another when its cluster joins a larger one. Its counters are then hashed again; see Table.Detach.
type SharedSeed struct{ seed atomic.Uint64 }

// NewSharedSeed begins with a seed.
func NewSharedSeed(seed Seed) *SharedSeed {
	s := new(SharedSeed)
	s.Set(seed)
	return s
}

// Set replaces the seed.
func (s *SharedSeed) Set(seed Seed) { s.seed.Store(uint64(seed)) }

// Load returns the current seed.
func (s *SharedSeed) Load() Seed { return Seed(s.seed.Load()) }

// ID names the counter.
func (s *SharedSeed) ID(counter []byte) ID { return s.Load().ID(counter) }
