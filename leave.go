package ringlimit

import (
	"context"

	"github.com/ringlimit/ringlimit/forward"
)

// ErrLeft is returned by a node that has left its cluster. Nothing was counted.
var ErrLeft error = forward.ErrLeft

// Drain gives every counter of this node to the node that is to own it next. It returns
// when the others have all of them, or when there is no other node. Until then this node
// decides as before, and afterwards it forwards. Drain also waits for a member that is
// still joining, and for one that has crashed until gossip has noticed, because it might
// come back. If ctx ends first, the error says how many partitions are left. Their counters
// are lost with this node, except for those with a replica. Another call of Drain goes
// on waiting.
//
// If all nodes drain, one of them takes all counters and decides for the others until
// they have left, or until a new node serves.
func (n *Node) Drain(ctx context.Context) error { return n.node.Drain(ctx) }

// Leave drains the node (see Drain), tells the cluster that it leaves, lets the checks of
// its peers finish, writes the counters that no other node has taken over to Config.DataDir,
// and returns when every goroutine of the node has ended. From then on its checks fail with
// ErrLeft. If ctx ends first, the node does not finish the rest. The error says what was lost.
// Later calls return what the first one returned.
//
// A node that decides for other draining nodes takes their counters, and then waits up to
// 5 seconds for them to leave first. After that it hands the counters to one of them.
func (n *Node) Leave(ctx context.Context) error { return n.node.Leave(ctx) }
