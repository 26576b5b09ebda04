package node

import (
	"context"

	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/usage"
	"github.com/ringlimit/ringlimit/internal/usage/gather"
	"github.com/ringlimit/ringlimit/internal/usage/listing"
	"github.com/ringlimit/ringlimit/internal/usage/search"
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
	partial := listing.NewPartial(n.gatherer.Reader())
	if err := read(partial.List); err != nil {
		return err
	}
	return partial.Missing()
}

// ListCounters calls visit with every counter of the cluster, each exactly once; see package listing. It
// stops at the first error of visit, and returns it.
func (n *Node) ListCounters(ctx context.Context, visit func(*listing.Page) error) error {
	return listing.List(ctx, n.gatherer.Reader(), visit)
}

// aliasTable returns the cluster's counters as the place for aliases.
func (n *Node) aliasTable() search.AliasTable {
	return search.AliasTable{
		Now:        n.clock.Now,
		DecideEach: n.router.DecideEach,
	}
}

// newGatherer connects listings and searches to a node whose pool, driver and router exist.
func newGatherer(n *Node) *gather.Gatherer {
	g := &gather.Gatherer{
		Roster:      n.roster,
		Cluster:     n.cluster,
		Table:       n.table,
		Driver:      n.driver,
		Router:      n.router,
		Pool:        n.pool,
		Life:        n.life,
		Partitions:  n.cfg.Ring.Partitions,
		Partition:   n.nobody.Partition,
		Expect:      n.cfg.Expect,
		Now:         n.clock.Now,
		Serving:     n.whyNotServing,
		LastRestore: n.rules.LastRestore,
		ReportOf:    n.reportOf,
	}
	if n.files.List().Count > 0 {
		g.Witness.SawOldDisk()
	}
	return g
}
