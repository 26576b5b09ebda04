package nodeapi

import (
	"context"

	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// Usage reports what a client has used of its limits, on all routes. Describe the client as in a check. A
// rule that counts by an address, an attribute or each route is included only if req has that value.
// Without req.Tier, the result includes every tier in which the client has usage. The key is read as by
// [Node.Reset], and the result is for the name that limits the client most. For an account as a whole,
// pass [limit.ForAccount].
//
// Usage charges nothing, and metrics do not count it. The figures come from the counters' owners, so it
// returns an error if an owner does not answer. It is safe to retry.
func (n *Node) Usage(ctx context.Context, req Request) (limit.Usage, error) {
	return node.Console(n.node).Usage(ctx, req)
}

// Lookup is [Node.Usage] for an operator, as the dashboard shows it. It also has the client's tier, its
// blocks and shadow rules, so do not show it to the client. It leaves Commands empty.
//
// Lookup searches all counters of the cluster, so it also finds limits that callers send, and the tier that the client's
// requests last named. That takes tens of milliseconds of CPU per million counters, so do not call it for each request.
func (n *Node) Lookup(ctx context.Context, req Request) (status.Lookup, error) {
	return node.Console(n.node).Lookup(ctx, req)
}

// AllUsage calls visit with every counter of the cluster that the filter selects, some at a time and in no
// particular order. Each counter appears once, even while nodes join or leave. done is the part of the work that
// is complete, from 0 to 1. visit may get no counters, and must not keep the slice.
//
// AllUsage stops at the first error of visit. If counters may be missing, for example because two nodes are down, it
// fails with a *[status.IncompleteError]. With filter.Partial, it first lists the counters that are there.
func (n *Node) AllUsage(ctx context.Context, filter status.CounterFilter, visit func(counters []status.Counter, done float64) error) error {
	if !filter.Partial {
		return node.Console(n.node).ListUsage(ctx, n.node.ListCounters, filter, visit)
	}
	partial := node.PartialListing(n.node)
	if err := node.Console(n.node).ListUsage(ctx, partial.List, filter, visit); err != nil {
		return err
	}
	return partial.Missing()
}
