package node

import (
	"fmt"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/membership"
)

// newNamer returns what hashes the keys of clients, or nil if they are counted by their keys.
func (n *Node) newNamer() *rules.Namer {
	if n.cfg.Names == rules.PlainNames {
		return nil
	}
	return customer.NewNamer(n.cfg.Names, n.cluster.Newborn().NamingKey)
}

// warningOfNames says that other members count clients by no name that this node counts them by; "":
// there are none.
func (n *Node) warningOfNames() string {
	if n.cfg.Names == rules.BothNames {
		return ""
	}
	var others []membership.NodeID
	for _, m := range n.Members() {
		if names := rules.Names(m.Names); names != n.cfg.Names && names != rules.BothNames {
			others = append(others, m.ID)
		}
	}
	if len(others) == 0 {
		return ""
	}
	return fmt.Sprintf("clients with secret keys have one quota on this node and a separate quota on %v: this node uses names: %v, and those nodes do not; restart all nodes with names: both before switching", others, n.cfg.Names)
}

// logNames logs this warning when it differs from the previous one.
func (n *Node) logNames() {
	warning := n.warningOfNames()
	if n.namesWarning.IsNew(warning) {
		n.cfg.Logger.Warn(warning)
	}
}
