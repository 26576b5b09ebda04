package gossip

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/membership"
)

// A platform gives the address of a pod that has gone to a pod of any other service, which may have the same secret.
// The first service still sends gossip there, and its DNS name may still list the address. So nodes announce the name
// through which they find each other, and ignore the nodes of other names. A node that announces no name accepts every
// node, and every node accepts it.

// strangers reports whether two nodes belong to different services. Nodes that join through each other's host names
// have different names too, but belong to no service.
func strangers(a, b membership.Member) bool {
	if a.JoinName == "" || b.JoinName == "" || a.JoinsHost && b.JoinsHost {
		return false
	}
	return !sameName(a.JoinName, b.JoinName)
}

// sameName reports whether two DNS names can mean the same thing. The resolver's search path may complete one of them,
// as in app-peers and app-peers.prod.svc.
func sameName(a, b string) bool {
	a = strings.ToLower(strings.TrimSuffix(a, ".")) + "."
	b = strings.ToLower(strings.TrimSuffix(b, ".")) + "."
	return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
}

// explainStranger returns the reason for not joining a node of another service.
func explainStranger(m membership.Member) *reason {
	advice := "; if the nodes should form one cluster, give them the same join name, or set expect"
	return &reason{text: errOtherService.text + ", which joins through " + m.JoinName + advice, nobody: true}
}

// findStranger returns a node that belongs to another service. A node that is a member already stays a member.
func (r *roster) findStranger(nodes ...membership.Member) (membership.Member, bool) {
	self := r.announcement()
	for _, m := range nodes {
		if strangers(self, m) && !r.has(m) {
			return m, true
		}
	}
	return membership.Member{}, false
}

// reviewJoinName updates what this node announces about its join name, which has resolved to addrs. The name is a
// service's name once it has listed this node, and while it lists several hosts.
func (g *Gossip) reviewJoinName(addrs []netip.AddrPort) {
	if g.cfg.Self.JoinName == "" || len(addrs) == 0 {
		return
	}
	if slices.Contains(addrs, g.addr) {
		g.wasListed.Store(true)
	}
	joinsHost := !g.wasListed.Load() && isOneHost(addrs)
	if joinsHost != g.roster.announcement().JoinsHost {
		_ = g.Update(func(m *membership.Member) { m.JoinsHost = joinsHost }) // fails only after Leave
	}
}

// isOneHost reports whether there is at most one IPv4 address and one IPv6 address.
func isOneHost(addrs []netip.AddrPort) bool {
	return len(addrs) == 1 || len(addrs) == 2 && addrs[0].Addr().Is4() != addrs[1].Addr().Is4()
}

// joinsService reports whether this node's join name lists the members of its cluster.
func (g *Gossip) joinsService() bool {
	self := g.roster.announcement()
	return self.JoinName != "" && !self.JoinsHost
}
