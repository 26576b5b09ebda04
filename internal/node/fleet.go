package node

import "github.com/ringlimit/ringlimit/internal/observe/watch"

// adviseLargeFleet recommends a separate cluster, once, if this node is one of a service's many instances.
func (n *Node) adviseLargeFleet(members int) {
	if n.cfg.Instance != nil && members >= watch.LargeFleet && n.fleetAdvice.IsNew() {
		n.cfg.Logger.Info("this cluster is large for embedded nodes", "members", members, "advice", watch.LargeFleetAdvice)
	}
}
