package node

import (
	"context"
	"errors"
	"net/netip"
	"slices"

	"github.com/ringlimit/ringlimit/internal/transport/ownaddress"
)

var errReaddressing = errors.New("this node is changing its own address")

// lookup resolves names for gossip.
//
// If the answer for the join name is probably stale, lookup adds the addresses in the name's SRV records. It asks for them
// only then, because they are cached too. If the answer calls for another own address, lookup withholds it, so that no node
// learns the old address meanwhile.
func (n *Node) lookup(ctx context.Context, name string) ([]string, error) {
	found, err := n.cfg.Lookup(ctx, name)
	if name != n.cfg.joinName() {
		return found, err
	}
	if n.cfg.elastic() && n.isStale(found) {
		if fresh := n.cfg.lookupSRV(ctx, name); len(fresh) > 0 {
			found, err = slices.Concat(found, fresh), nil
		}
	}
	if better, ok := n.betterAddress(found); ok {
		select {
		case n.readdress <- better:
		default: // the node is about to move anyway
		}
		return nil, errReaddressing
	}
	return found, err
}

// isStale reports whether an answer for the join name has neither listed this node nor led it to another.
func (n *Node) isStale(answer []string) bool {
	g := n.gossip.Load()
	self, _ := netip.ParseAddrPort(g.Addr()) // a node of an elastic cluster has ports
	onlySecondProcesses := len(n.others()) > 0 && len(n.otherInstances()) == 0
	switch search := g.Search(); {
	case search.Found && !onlySecondProcesses || slices.Contains(ownaddress.Resolved(answer).Resolved, self.Addr()):
		n.doubtsDNS.Store(false)
	case search.Complete:
		n.doubtsDNS.Store(true) // it stays so while the added addresses are tried
	}
	return n.doubtsDNS.Load()
}
