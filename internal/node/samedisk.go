package node

import (
	"slices"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
)

// recordName notes in the data directory that this node runs on it.
func (n *Node) recordName() {
	if n.cfg.DataDir == "" {
		return
	}
	err := n.smallFiles.Write(0, func() error { return bootstrap.RecordName(n.cfg.DataDir, n.roster.Original().Name()) })
	if err != nil {
		n.cfg.Logger.Warn("cannot write the node's name to the data directory; if the node restarts under another name, it will wait for the old name", "error", err)
	}
}

// sameDisk returns the names of the nodes that ran on this node's data directory, if the directory's counters
// are here: this node has read them, or another node that waits has the directory. The result is empty while
// a process that is out of sight has it.
func (n *Node) sameDisk(others []bootstrap.Node) []membership.NodeID {
	if n.disk == nil {
		return nil
	}
	names := bootstrap.RecordedNames(n.cfg.DataDir)
	shares := func(o bootstrap.Node) bool { return !o.Silent && slices.Contains(names, o.Name()) }
	if n.disk.Loaded() || slices.ContainsFunc(others, shares) {
		return names
	}
	return nil
}
