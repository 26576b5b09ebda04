package node

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/node/roster"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
)

// asksForCluster reports whether c, before it has its defaults, says that the node is to work with other nodes.
func (c *Config) asksForCluster() bool {
	hasAddress := c.Peer != "" || c.Gossip != "" || c.Advertise != ""
	expectsOthers := len(c.Join) > 0 || c.Expect != 0 || c.Forwarder || c.Region != nil
	return hasAddress || expectsOthers
}

// formerMembers returns the other nodes that owned counters when a node last ran on c's data directory.
func (c *Config) formerMembers() []membership.NodeID {
	if c.DataDir == "" {
		return nil
	}
	list, _ := bootstrap.Load(c.DataDir) // loadList logs the error
	ownNames := append(bootstrap.RecordedNames(c.DataDir), membership.NodeID(c.Name))
	var others []membership.NodeID
	for _, m := range list.Members {
		if !slices.Contains(ownNames, m.ID) {
			others = append(others, m.ID)
		}
	}
	return others
}

// knowsNoOthers reports whether the node neither looks for other nodes nor remembers any.
func (c *Config) knowsNoOthers() bool {
	return c.NoPorts || c.runsAlone() && len(c.formerMembers()) == 0
}

// warnOfFormerMembers warns if a node without ports has the data directory of a cluster member.
func (c *Config) warnOfFormerMembers() {
	others := c.formerMembers()
	if len(others) > 0 {
		c.Logger.Warn("this node runs alone, but its data directory belongs to a member of a cluster; usage that only the other members stored is missing",
			"members", roster.JoinIDs(others))
	}
}
