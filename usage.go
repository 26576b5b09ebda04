package ringlimit

import (
	"context"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/status"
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
	return n.node.Usage(ctx, req)
}

// Lookup is [Node.Usage] for an operator, as the dashboard shows it. It also has the client's tier, its
// blocks and shadow rules, so do not show it to the client. It leaves Commands empty.
func (n *Node) Lookup(ctx context.Context, req Request) (status.Lookup, error) {
	return n.node.Lookup(ctx, req)
}
