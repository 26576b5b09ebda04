package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringlimit/ringlimit/forward/peerrpc/transferrpc"
	"github.com/ringlimit/ringlimit/internal/node/roster"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/usage"
	"github.com/ringlimit/ringlimit/internal/usage/listing"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// AllUsage calls visit with every counter of the cluster that the filter selects, some at a time and in no
// particular order. Each counter appears once, even while nodes join or leave. done is the part of the work that
// is complete, from 0 to 1. visit may get no counters, and must not keep the slice.
//
// AllUsage stops at the first error of visit. If counters may be missing, for example because two nodes are down, it
// fails with a *[status.IncompleteError]. With filter.Partial, it first lists the counters that are there.
func (n *Node) AllUsage(ctx context.Context, filter status.CounterFilter, visit func(counters []status.Counter, done float64) error) error {
	return n.export(filter.Partial, func(list usage.Lister) error { return n.ListUsage(ctx, list, filter, visit) })
}

// PreviousUsage is like [Node.AllUsage] for the totals of the previous calendar period.
func (n *Node) PreviousUsage(ctx context.Context, filter status.CounterFilter, visit func(totals []status.Total, done float64) error) error {
	return n.export(filter.Partial, func(list usage.Lister) error { return n.ListTotals(ctx, list, filter, visit) })
}

// export calls read with a complete or a partial listing.
func (n *Node) export(isPartial bool, read func(usage.Lister) error) error {
	if !isPartial {
		return read(n.ListCounters)
	}
	partial := n.partialListing()
	if err := read(partial.List); err != nil {
		return err
	}
	return partial.Missing()
}

// ListCounters calls visit with every counter of the cluster, each exactly once; see package listing. It
// stops at the first error of visit, and returns it.
func (n *Node) ListCounters(ctx context.Context, visit func(*listing.Page) error) error {
	return listing.List(ctx, newListedCluster(n), visit)
}

// listHeldCounters is like [Node.ListCounters], but also succeeds after the cluster has lost counters.
func (n *Node) listHeldCounters(ctx context.Context, visit func(*listing.Page) error) error {
	partitions := make([]int, n.params.Partitions)
	for i := range partitions {
		partitions[i] = i
	}
	return listing.ListHeld(ctx, newListedCluster(n), partitions, visit)
}

// partialListing returns a listing of those counters of the cluster that can be read.
func (n *Node) partialListing() *listing.Partial { return listing.NewPartial(newListedCluster(n)) }

// ownPage returns a page of this node's counters to a listing that places counters by the given seed.
func (n *Node) ownPage(seed owner.Seed, partition int, from owner.Cursor) (owner.Page, error) {
	n.garbage.Collect()
	before := n.place.Load()
	page, err := n.driver.List(partition, from)
	if before != seed || n.place.Load() != seed {
		return owner.Page{}, n.driver.NotMine()
	}
	return page, err
}

// listedCluster implements listing.Cluster and search.Cluster for one listing or search.
type listedCluster struct {
	node  *Node
	known transferrpc.Counters // has the seed with which the listing began
}

func newListedCluster(n *Node) *listedCluster {
	return &listedCluster{node: n, known: transferrpc.Counters{
		Partitions: n.params.Partitions,
		Seed:       owner.NewSharedSeed(n.place.Load()),
		Partition:  n.nobody.Partition,
		Rule:       n.table.Rule,
	}}
}

func (c *listedCluster) Partitions() int { return c.known.Partitions }

func (c *listedCluster) Owner(partition int) membership.NodeID {
	id, _ := c.node.router.OwnerOf(partition)
	return id
}

func (c *listedCluster) Read(ctx context.Context, id membership.NodeID, partition int, from owner.Cursor) (owner.Page, error) {
	if id == c.node.id() {
		return c.node.ownPage(c.known.Seed.Load(), partition, from)
	}
	member, found := c.node.pool.Member(id)
	if !found {
		return owner.Page{}, errors.New("is not a member")
	}
	c.node.garbage.Collect()
	return c.node.pool.Counters(ctx, member, &c.known, partition, from)
}

func (c *listedCluster) Check() error {
	n := c.node
	if n.place.Load() != c.known.Seed.Load() {
		return errors.New("this node has joined another cluster, which orders counters differently; try again")
	}
	if n.life.State().Leaving() {
		return errors.New("this node is stopping; ask another node")
	}
	if err := n.whyNotServing(); err != nil && !errors.Is(err, roster.ErrPartitioned) {
		return fmt.Errorf("this node does not serve: %w", err)
	}
	owners := 0
	for _, m := range n.faults.WithUnseen(n.Members()) {
		switch {
		case m.Owns() && !n.cluster.InCluster(m):
			return fmt.Errorf("node %s is still in another cluster, which is merging with this one; try again", m.Name())
		case m.Owns():
			owners++
		}
	}
	// Replicas make up for one missing node. A minority that lacks more may be cut off from the rest.
	if missing := n.cfg.Expect - owners; missing > 1 && missing >= owners {
		return listing.TooFewNodes(owners, n.cfg.Expect)
	}
	return nil
}

func (c *listedCluster) Census(ctx context.Context) (*listing.Census, error) {
	if err := c.node.whyNotServing(); errors.Is(err, roster.ErrPartitioned) {
		return nil, &status.IncompleteError{Reason: err.Error()}
	}
	return takeCensus(ctx, c.node)
}
