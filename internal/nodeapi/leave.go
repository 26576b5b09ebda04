package nodeapi

import (
	"context"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/base/logqueue"
)

// ErrLeft is returned by a node that has left its cluster. Nothing was counted.
var ErrLeft error = forward.ErrLeft

// Drain hands off every counter of this node to its next owner. It returns when the other nodes have
// all the counters, or when there is no other node. The node keeps deciding checks until then, and
// forwards them afterwards. Drain also waits for a member that is still joining. It waits for a
// crashed member until gossip detects the crash, because that member might come back.
//
// If ctx ends first, the error reports how many partitions remain. When this node stops, their
// counters are lost unless they have a replica. Call Drain again to keep waiting.
//
// If all nodes drain, one of them takes all counters and decides checks for the others until they have
// left, or until a new node is serving.
func (n *Node) Drain(ctx context.Context) error { return n.node.Drain(ctx) }

// Leave shuts the node down gracefully. It drains the node (see [Node.Drain]), announces the departure
// to the cluster, and lets checks from other nodes finish. It writes any counters that no other node
// took over to Config.DataDir, and returns when all of the node's goroutines have exited. After that,
// checks fail with [ErrLeft].
//
// If ctx ends first, Leave skips the remaining steps, and the error describes what was lost. Later
// calls return the result of the first call.
//
// A node that decides checks for other draining nodes takes their counters and waits up to 5 seconds
// for those nodes to leave first. After that time it hands the counters off to one of them.
func (n *Node) Leave(ctx context.Context) error {
	defer logqueue.Flush(n.log)
	return n.node.Leave(ctx)
}
