package node

import "github.com/ringlimit/ringlimit/internal/observe/meter"

// Registry returns the registry that has the node's metrics while the node runs.
func (n *Node) Registry() *meter.Registry { return n.cfg.Registry }

// registerMetrics puts the node's metrics in its registry until the node closes.
func (n *Node) registerMetrics() {
	all := n.metrics.All()
	n.cfg.Registry.Register(all...)
	n.life.OnClose(func() error {
		n.cfg.Registry.Unregister(all...)
		return nil
	})
}
