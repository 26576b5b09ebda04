// Package merging knows in which cluster a node counts: its hash seed and its naming key. When two clusters meet, it
// moves the node with its counters, and keeps checks away from owners that would count from zero.
package merging

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/forward/peerrpc"
	"github.com/ringlimit/ringlimit/internal/fallback/shares"
	"github.com/ringlimit/ringlimit/internal/node/roster"
	"github.com/ringlimit/ringlimit/internal/node/rulebook"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/driver"
	"github.com/ringlimit/ringlimit/ring"
	"github.com/ringlimit/ringlimit/rules"
	"github.com/ringlimit/ringlimit/rules/live"
)

// Config has what a Cluster needs from the start.
type Config struct {
	DataDir string
	Ring    ring.Params
	Nobody  *ring.Ring // of no members
	Roster  *roster.Roster
	Clock   *limit.Clock
	Changed func() // is called when the cluster record has changed
	Logger  *slog.Logger
}

// Parts are the parts of a node that are made after its Cluster.
type Parts struct {
	Driver *driver.Driver
	Router *forward.Router
	Pool   *peerrpc.Pool
	Faults *roster.Faults
	Table  *owner.Table
	Shares *shares.Table
	Rules  *live.Rules
	Book   *rulebook.Book
	Namer  *rules.Namer // nil if clients are counted by their keys

	HasServed     func() bool
	InPlace       func() bool // this node has its partitions, and has passed on all other counters
	IsInPlace     func(ctx context.Context, m membership.Member, fingerprint uint64) bool
	RelocateHolds func()
	ReloadDisk    func(context.Context)
}

// A Cluster says in which cluster a node counts, and moves the node when that cluster meets a larger one.
type Cluster struct {
	cfg   Config
	parts Parts

	place  *owner.Place               // where counters lie
	birth  atomic.Pointer[live.Birth] // of the cluster, as far as this node has its record
	merger *merger

	learning    sync.Mutex               // held to change the naming key
	moving      sync.Mutex               // held to move to another cluster
	showing     sync.Mutex               // held to show the driver its members
	formerNames map[owner.Seed]time.Time // guarded by moving; see noteFormerNames
}

// Open reads the record of the cluster in which the node ran last.
func Open(cfg Config) *Cluster {
	c := &Cluster{cfg: cfg, merger: newMerger(cfg.Ring, cfg.Nobody)}
	c.birth.Store(new(live.Birth))
	if cfg.DataDir != "" {
		c.loadBirth()
	}
	c.place = owner.NewPlace(owner.Seed(cmp.Or(c.birth.Load().Seed, cfg.Roster.Birth().Seed)))
	return c
}

// Connect must be called before the node sees its first view.
func (c *Cluster) Connect(parts Parts) { c.parts = parts }

// Place returns where counters lie. Its seed changes when the node moves.
func (c *Cluster) Place() *owner.Place { return c.place }

// Birth returns the cluster's record, as far as this node has it.
func (c *Cluster) Birth() live.Birth { return *c.birth.Load() }

// SetBirth replaces the cluster's record.
func (c *Cluster) SetBirth(b live.Birth) { c.birth.Store(&b) }

// IsMerging reports whether a merge is under way.
func (c *Cluster) IsMerging() bool {
	m, _ := c.merger.pending()
	return m != nil
}

// Publish gives the router its ring. The driver calls it under its lock, and so in order.
func (c *Cluster) Publish(all *ring.Ring) {
	pool := c.parts.Pool
	c.parts.Router.PublishWhole(all, pool.Peer)
	r := c.merger.route(time.Now(), all)
	c.parts.Router.Publish(r, c.cfg.Roster.ID(), func(id membership.NodeID) forward.Peer {
		if r.Index(id) < 0 {
			return c.HintedPeer(id)
		}
		return pool.Peer(id)
	})
}

// HintedPeer returns the peer for a node that is not on the ring but is named in a hint. It returns nil if that node
// is in another cluster. When two clusters merge, a peer that has already moved sends hints to the other cluster's
// owners, which may not have received the counters yet. A call that was under way while this node moved must not
// follow such a hint either.
func (c *Cluster) HintedPeer(id membership.NodeID) forward.Peer {
	if m, _ := c.merger.pending(); m != nil && m.moved {
		return nil
	}
	peer := c.parts.Pool.Peer(id) // first, so that poolView is at least as new
	if m, known := c.cfg.Roster.NextView().Find(id); known && !c.InCluster(m) {
		return nil
	}
	return peer
}

// Locate returns the ID of a counter, and its partition.
func (c *Cluster) Locate(counter []byte) (owner.ID, int) {
	id := c.place.ID(counter)
	return id, c.cfg.Nobody.Partition(id.Hi)
}

// signal wakes the reader of c, unless it is to wake up anyway.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
