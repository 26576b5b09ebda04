package sim

import (
	"hash/maphash"

	"github.com/ringlimit/ringlimit/membership"
)

// A summary caches what is computed from a node's sightings. Without it, every message would take time
// in proportion to the size of the cluster. Code that changes a sighting must reset the summary.
type summary struct {
	living membership.View
	digest uint64
}

// living lists the members that the node's gossip takes for alive. The caller must not modify them.
func (n *node) living() membership.View {
	if n.summary.living.Members != nil {
		return n.summary.living
	}
	living := make([]membership.Member, 0, len(n.sightings))
	for _, s := range n.sightings {
		if !s.dead {
			living = append(living, s.member)
		}
	}
	n.summary.living = membership.NewView(living)
	return n.summary.living
}

// digest returns a hash of the node's sightings that does not depend on their order. Two nodes with
// the same digest have no news for each other.
func (n *node) digest() uint64 {
	if n.summary.digest == 0 {
		for i := range n.sightings {
			n.summary.digest += n.sightings[i].hash(n.w.digestSeed)
		}
	}
	return n.summary.digest
}

func (s *sighting) hash(seed maphash.Seed) uint64 {
	type news struct {
		process process
		version uint64
		dead    bool
	}
	return maphash.Comparable(seed, news{s.process(), s.version, s.dead})
}
