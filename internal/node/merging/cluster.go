// Package merging decides in which cluster a node counts. A cluster is known by its record, a [live.Birth], which has
// the seed that hashes counters and the key that hashes names.
//
// When two clusters meet, this package decides which nodes take the other seed, and moves them with their counters.
// Until all counters have arrived, it keeps the node's calls away from owners that would count from zero.
// docs/internals/seed.md says what users see.
package merging

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/ring"
)

// A Cluster says in which cluster a node counts, and moves the node when that cluster meets a larger one.
type Cluster struct {
	cfg    Config
	parts  Parts
	nobody *ring.Ring // of no members

	seed   *owner.SharedSeed          // of the hash of counters
	birth  atomic.Pointer[live.Birth] // of the cluster, as far as this node has its record
	merger *merger

	learning    sync.Mutex               // held to change the naming key
	moving      sync.Mutex               // held to move to another cluster
	showing     sync.Mutex               // held to show the driver its members
	formerNames map[owner.Seed]time.Time // guarded by moving; see noteFormerNames
}

// Open reads the record of the cluster in which the node ran last. It fails if cfg.Ring is invalid.
// Until Connect is called, only Seed, Locate, InCluster, Birth, Newborn, NamingKey and HasNamingKey may be used.
func Open(cfg Config) (*Cluster, error) {
	nobody, err := ring.New(cfg.Ring, nil)
	if err != nil {
		return nil, err
	}
	c := &Cluster{cfg: cfg, nobody: nobody, merger: newMerger(cfg.Ring, nobody)}
	c.birth.Store(new(live.Birth))
	if cfg.DataDir != "" {
		c.loadBirth()
	}
	c.seed = owner.NewSharedSeed(owner.Seed(cmp.Or(c.birth.Load().Seed, cfg.SecretBirth.Seed)))
	return c, nil
}

// Connect must be called before the node sees its first view.
func (c *Cluster) Connect(parts Parts) { c.parts = parts }

// Seed returns the seed of the hash of counters, which changes when the node moves.
func (c *Cluster) Seed() *owner.SharedSeed { return c.seed }

// Birth returns the cluster's record, as far as this node has it.
func (c *Cluster) Birth() live.Birth { return *c.birth.Load() }

// Publish gives the router its ring. The driver calls it under its lock, and so in order.
func (c *Cluster) Publish(all *ring.Ring) {
	pool := c.parts.Pool
	c.parts.Router.PublishWhole(all, pool.Peer)
	r := c.merger.route(time.Now(), all)
	c.parts.Router.Publish(r, c.parts.Roster.ID(), func(id membership.NodeID) forward.Peer {
		if r.Index(id) < 0 {
			return c.hintedPeer(id)
		}
		return pool.Peer(id)
	})
}

// hintedPeer returns the peer for a node that is not on the ring but is named in a hint. It returns nil if that node
// is in another cluster. When two clusters merge, a peer that has already moved sends hints to the other cluster's
// owners, which may not have received the counters yet. A call that was under way while this node moved must not
// follow such a hint either.
func (c *Cluster) hintedPeer(id membership.NodeID) forward.Peer {
	if m, _ := c.merger.pending(); m != nil && m.moved {
		return nil
	}
	peer := c.parts.Pool.Peer(id) // first, so that the view is at least as new
	if m, known := c.parts.Roster.NextView().Find(id); known && !c.InCluster(m) {
		return nil
	}
	return peer
}

// Locate returns the ID of a counter, and its partition.
func (c *Cluster) Locate(counter []byte) (owner.ID, int) {
	id := c.seed.ID(counter)
	return id, c.nobody.Partition(id.Hi)
}
