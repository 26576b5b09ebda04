package nodeapi

import (
	"context"

	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/limit"
)

// Reset gives a client its whole quota back, and lifts the blocks of block_for. Describe the client as in
// a check. If req.Route is empty, Reset covers every counter that req can name, on all routes. If rule is
// not empty, it covers only that rule. A counter that all clients share is reset only if its rule is named.
// Holds stay, because their requests are still running.
//
// Without req.Tier, Reset covers all tiers. It also covers the hash of the key, and, if the key is an IP address,
// the keys that servers make of that address; see [limit.Request].Literal. The key may be empty if rule names a
// rule that does not count by client. The result's Cleared tells whether there was anything to reset.
//
// Resetting a key leaves its account's counters alone, unless rule names one of them. To reset an account, pass
// [limit.ForAccount]. That includes its counters for each model or other attribute, which are found by searching all
// counters of the cluster.
//
// To reset a limit in code, set req.Limit or use limiter.Policy.Reset. Without req.Limit, req.Route and req.Tier, Reset
// searches all counters of the cluster for such limits if rule is not one of the rules. If rule is empty, it searches
// unless the node has rules, has never checked a limit in code, and lacks [Config].LimitsInCode.
//
// When Reset returns, all nodes and regions allow the client again, except those that the result lists as
// unreached. It is safe to retry. The error is a *[limit.InputError] for an invalid request, and for a rule
// that the client does not have.
func (n *Node) Reset(ctx context.Context, req Request, rule string) (limit.ResetResult, error) {
	return node.Console(n.node).Reset(ctx, req, rule)
}

// ResetDescriptors is [Node.Reset] for the counters of Envoy's descriptors. Write each descriptor like
// plan=free,user=ann, with double quotes around a pair that contains a comma.
func (n *Node) ResetDescriptors(ctx context.Context, domain string, descriptors ...string) (limit.ResetResult, error) {
	return node.Console(n.node).ResetDescriptors(ctx, domain, descriptors...)
}

// LocateDescriptor is [Node.Locate] for a descriptor that is written as for [Node.ResetDescriptors].
func (n *Node) LocateDescriptor(ctx context.Context, domain, descriptor string) (Location, error) {
	at, err := n.node.LocateDescriptor(ctx, domain, descriptor)
	return Location(at), err
}
