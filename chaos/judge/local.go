package judge

import "github.com/ringlimit/ringlimit/chaos/scenario"

// localExtra returns how much on_failure: local may allow a key beyond A, if the key lives for that many windows.
func (c *Case) localExtra(class *scenario.Class, windows int64) int64 {
	if c.Bounds.Local != scenario.SeveralFaults {
		return windows * class.Limit
	}
	nodes := int64(2)
	for _, s := range c.History.Samples() {
		nodes = max(nodes, int64(s.Members))
	}
	share := max(1, class.Limit/nodes)
	return windows * (class.Limit + (nodes-2)*share)
}

// localTotal returns how much on_failure: local may allow a key in all. A copy stands in for the owner, so it may
// also allow what the owner would have allowed.
func (c *Case) localTotal(class *scenario.Class, s *sums) int64 {
	if c.Bounds.Local == scenario.OnlyShares {
		return c.localExtra(class, s.windows)
	}
	return s.admits + c.localExtra(class, s.windows)
}
