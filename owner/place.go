package owner

import "sync/atomic"

// Place says where the counters of a cluster lie: it has the seed of their hash. All parts of a
// node share one. A node may learn the seed of its cluster late, and has another when its cluster
// has joined a larger one; its counters are then placed again, see Table.Detach.
type Place struct{ seed atomic.Uint64 }

// NewPlace begins with a seed.
func NewPlace(s Seed) *Place {
	p := new(Place)
	p.Set(s)
	return p
}

// Set replaces the seed.
func (p *Place) Set(s Seed) { p.seed.Store(uint64(s)) }

// Seed is the present one.
func (p *Place) Seed() Seed { return Seed(p.seed.Load()) }

// ID names the counter.
func (p *Place) ID(counter []byte) ID { return p.Seed().ID(counter) }
