package node

import "github.com/ringlimit/ringlimit/internal/front/backend"

// A Handle refers to a Node without offering its methods. The type ringlimit.Node is defined as a Handle, so our
// packages can convert between the two. If it were defined as a Node, programs could call all methods of the
// embedded parts.
type Handle struct {
	hidden
	node *Node
}

type hidden = backend.Hidden

var _ interface {
	backend.Node
	backend.Complete
} = (*Node)(nil)

// Handle returns the node's handle, which is always the same.
func (n *Node) Handle() *Handle { return &n.handle }

// Node returns the node that h refers to.
func (h *Handle) Node() *Node { return h.node }
