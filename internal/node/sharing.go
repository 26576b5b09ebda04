package node

// sharingNode is how the count of sharers sees a node.
type sharingNode struct{ node *Node }

// Members implements sharers.Node.
func (s sharingNode) Members() (members int, inSplitWait bool) {
	n := s.node
	return len(n.roster.WithMissing(n.Members()).Members), n.driver.Network().Waits()
}

// Expected implements sharers.Node.
func (s sharingNode) Expected() int { return s.node.joiner.Progress().Parts }

// SetSharers implements sharers.Node.
func (s sharingNode) SetSharers(count int) { s.node.router.SetMembers(count) }
