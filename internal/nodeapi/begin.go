package nodeapi

import (
	"context"

	"github.com/ringlimit/ringlimit/internal/node"
)

// ErrServing is wrapped by the error of [Node.Begin] if another member is already serving. A waiting
// node joins that member automatically.
var ErrServing = node.ErrServing

// Begin makes a node that is waiting for other nodes (see [Node.Serving]) start serving with the nodes
// that are present. Use it when some nodes of a cluster will never return. Usage that only the absent
// nodes recorded is lost, so clients can use that quota again. If Begin is called on two nodes that
// cannot reach each other, they form two clusters, and each cluster allows the whole of every limit
// until the two find each other.
//
// During a split wait (see Config.SplitWait), Begin ends the wait on all nodes that this node reaches.
//
// Begin returns when the node is serving. If ctx ends first, the error describes what the node is
// still waiting for, and the node starts serving as soon as it can.
func (n *Node) Begin(ctx context.Context) error { return n.node.Begin(ctx) }
