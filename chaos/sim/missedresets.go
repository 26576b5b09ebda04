package sim

import "time"

// resetsWanted returns the node's owner.Config.ResetsWanted.
func (n *node) resetsWanted() func() {
	if n.w.cfg.flaw == noResetQueries {
		return nil
	}
	return func() {
		if !n.asksForResets {
			n.asksForResets = true
			n.later(n.w.between(1*ms, 10*ms), n.askForResets)
		}
	}
}

// askForResets does what the resetFetcher of internal/node does. The nodes that can be reached answer at once.
func (n *node) askForResets() {
	n.asksForResets = false
	query, wanted := n.table.BeginResetQuery()
	if !wanted {
		return
	}
	maxAge := time.Duration(n.clock() - query.Since)
	for _, other := range n.w.nodes {
		if other != n && n.w.touch(n, other) {
			n.table.LearnResets(n.clock(), other.table.RecentResets(other.clock(), maxAge))
		}
	}
	n.table.FinishResetQuery(query)
	for p := range n.w.cfg.Partitions {
		n.wake(p)
	}
}
