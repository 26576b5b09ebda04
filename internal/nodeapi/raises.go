package nodeapi

import "github.com/ringlimit/ringlimit/internal/status"

// Raises returns the raises that have not ended, sorted by name; see [rules.Raise].
func (n *Node) Raises() []status.Raise { return n.node.Raises() }

// Raise returns the raise with a name such as "client=alice&rule=monthly". It returns false if there is none, or if
// it has ended.
func (n *Node) Raise(name string) (status.Raise, bool) { return n.node.Raise(name) }

// PutRaise gives a customer a higher limit for a while, and replaces the customer's earlier raise of that rule. A name
// such as "everyone&rule=login" raises a limit in code for everyone. The body has the fields limit and until, and
// may have burst and reason. See [Node.Raise] for the name, and [Node.PutLimits] for when the change takes effect.
func (n *Node) PutRaise(name string, body []byte, p Precondition) (Written, error) {
	w, err := n.node.PutRaise(name, body, p)
	return Written(w), err
}

// DeleteRaise ends a raise; see [Node.PutRaise]. The customer's usage stays.
func (n *Node) DeleteRaise(name string, p Precondition) (Written, error) {
	w, err := n.node.DeleteRaise(name, p)
	return Written(w), err
}
