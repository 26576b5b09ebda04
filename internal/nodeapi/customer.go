package nodeapi

import (
	"context"

	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/status"
)

// FindCustomer is [Node.Lookup] for a key, an account, an IP address, an attribute or a value in Envoy's descriptors.
// It also has the account's keys and the recent denials. req may have a tier, a route, an IP address and attributes.
//
// If the subject has no Kind, the result is for the first of those kinds that the cluster knows under the name.
func (n *Node) FindCustomer(ctx context.Context, subject status.Subject, req Request) (status.Lookup, error) {
	return node.Console(n.node).FindCustomer(ctx, subject, req)
}

// ResetCustomer is [Node.Reset] for the subject of a lookup, or for one of its limits. It reports the limits that it
// clears. With DryRun, it changes nothing.
func (n *Node) ResetCustomer(ctx context.Context, req status.ResetRequest) (status.ResetReport, error) {
	return node.Console(n.node).ResetCustomer(ctx, req)
}
