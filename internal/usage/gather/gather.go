// Package gather connects listings and searches to a running node. It reads the counters of all members, answers for the
// node's own counters, and keeps track of the counters that the cluster has lost.
package gather

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/forward/peerrpc"
	"github.com/ringlimit/ringlimit/forward/peerrpc/transferrpc"
	"github.com/ringlimit/ringlimit/internal/node/lifecycle"
	"github.com/ringlimit/ringlimit/internal/node/merging"
	"github.com/ringlimit/ringlimit/internal/node/roster"
	"github.com/ringlimit/ringlimit/internal/observe/watch"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/usage/listing"
	"github.com/ringlimit/ringlimit/internal/usage/search"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/driver"
)

// A Gatherer reads the counters of a node's cluster. It is safe for concurrent use.
type Gatherer struct {
	Roster  *roster.Roster
	Cluster *merging.Cluster
	Table   *owner.Table
	Driver  *driver.Driver
	Router  *forward.Router
	Pool    *peerrpc.Pool
	Life    *lifecycle.Lifecycle

	Partitions  int
	Partition   func(hash uint64) int
	Expect      int          // how many owners the cluster should have, or 0
	Now         func() int64 // the clock of the counters
	Serving     func() error // says why the node does not serve
	LastRestore func() time.Time
	// ReportOf asks a member, which may be this node, for its report.
	ReportOf func(context.Context, membership.Member) (*watch.Report, error)

	// The node adds to these, which are ready for use.
	Denials search.Denials
	Aliases search.Aliases
	Witness listing.Witness

	garbage listing.Collector
}

func (g *Gatherer) seed() owner.Seed { return g.Cluster.Seed().Load() }

// OwnPage returns a page of this node's counters to a listing that began with the given seed.
func (g *Gatherer) OwnPage(seed owner.Seed, partition int, from owner.Cursor) (owner.Page, error) {
	g.garbage.Collect()
	before := g.seed()
	page, err := g.Driver.List(partition, from)
	if before != seed || g.seed() != seed {
		return owner.Page{}, g.Driver.NotMine()
	}
	return page, err
}

var errNotMember = errors.New("is not a member")

// reader implements listing.Cluster and search.Cluster.
type reader struct {
	*Gatherer
	known transferrpc.Counters // has the seed with which the listing began
}

// Reader returns the cluster for one listing or search.
func (g *Gatherer) Reader() search.Cluster {
	return &reader{g, transferrpc.Counters{
		Partitions: g.Partitions,
		Seed:       owner.NewSharedSeed(g.seed()),
		Partition:  g.Partition,
		Rule:       g.Table.Rule,
	}}
}

func (r *reader) Partitions() int { return r.known.Partitions }

func (r *reader) Owner(partition int) membership.NodeID {
	id, _ := r.Router.OwnerOf(partition)
	return id
}

func (r *reader) Read(ctx context.Context, id membership.NodeID, partition int, from owner.Cursor) (owner.Page, error) {
	if id == r.Roster.ID() {
		return r.OwnPage(r.known.Seed.Load(), partition, from)
	}
	member, found := r.Pool.Member(id)
	if !found {
		return owner.Page{}, errNotMember
	}
	r.garbage.Collect()
	return r.Pool.Counters(ctx, member, &r.known, partition, from)
}

func (r *reader) Check() error {
	if r.seed() != r.known.Seed.Load() {
		return errors.New("this node has joined another cluster, which orders counters differently; try again")
	}
	if r.Life.State().Leaving() {
		return errors.New("this node is stopping; ask another node")
	}
	if err := r.Serving(); err != nil && !errors.Is(err, roster.ErrPartitioned) {
		return fmt.Errorf("this node does not serve: %w", err)
	}
	owners := 0
	for _, m := range r.Roster.WithUnseen(r.Roster.Members()) {
		switch {
		case m.Owns() && !r.Cluster.InCluster(m):
			return fmt.Errorf("node %s is still in another cluster, which is merging with this one; try again", m.Name())
		case m.Owns():
			owners++
		}
	}
	// Replicas make up for one missing node. A minority that lacks more may be cut off from the rest.
	if missing := r.Expect - owners; missing > 1 && missing >= owners {
		return listing.TooFewNodes(owners, r.Expect)
	}
	return nil
}

func (r *reader) Census(ctx context.Context) (*listing.Census, error) {
	if err := r.Serving(); errors.Is(err, roster.ErrPartitioned) {
		return nil, &status.IncompleteError{Reason: err.Error()}
	}
	return r.takeCensus(ctx)
}
