package nodeapi

import "github.com/ringlimit/ringlimit/internal/rules/descriptor"

// Recall answers req from what the node already knows, and reports whether it could. It charges nothing and
// contacts no other node, so a busy server can call it before it queues a check. It answers requests that are
// blocked, exempt or known to be over a limit. A denial lists only the limits that are known to deny req.
//
// Set shed if req would otherwise be refused for overload. Recall then also uses denials that may have missed
// a refund, and allows a request that no limit could deny.
func (n *Node) Recall(req Request, shed bool) (v Verdict, ok bool) { return n.node.Recall(req, shed) }

// RecallDescriptors is like [Node.Recall], for a request in Envoy's format that neither refunds nor settles
// anything.
func (n *Node) RecallDescriptors(req *descriptor.Request, shed bool) (resp descriptor.Response, ok bool) {
	return n.node.RecallDescriptors(req, shed)
}
