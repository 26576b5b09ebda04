package gossip

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/membership"
)

// A platform gives the address of a pod that has gone to a pod of any other service, which may have the same secret.
// The first service still sends gossip there, and its DNS name may still list the address. So nodes announce the name
// through which they find each other, and ignore the nodes of other names. A node that announces no name accepts every
// node, and every node accepts it.

const (
	// longestStale is how long DNS may list an address after its pod has gone.
	longestStale = 2 * time.Minute
	// otherNameTimeout is how long a node waits when it resolves the join name of another node.
	otherNameTimeout = 2 * time.Second
)

// strangers reports whether two nodes announce the names of different services.
func strangers(a, b membership.Member) bool {
	return a.JoinName != "" && b.JoinName != "" && !sameName(a.JoinName, b.JoinName)
}

// sameName reports whether two DNS names can mean the same thing. The resolver's search path may complete one of them,
// as in app-peers and app-peers.prod.svc.
func sameName(a, b string) bool {
	a = strings.ToLower(strings.TrimSuffix(a, ".")) + "."
	b = strings.ToLower(strings.TrimSuffix(b, ".")) + "."
	return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
}

// isStranger reports whether a node belongs to another service. A node that is a member already stays a member.
func (r *roster) isStranger(m membership.Member) bool {
	return strangers(r.announcement(), m) && !r.has(m)
}

// checkService returns an error if the cluster at an address belongs to another service. members are the nodes that are
// known there. If this node's join name leads to that cluster on purpose, the node stops announcing its name instead.
func (g *Gossip) checkService(addr netip.AddrPort, members []membership.Member) error {
	i := slices.IndexFunc(members, g.roster.isStranger)
	if i < 0 {
		return nil
	}
	self := g.roster.announcement()
	hasOurName := func(m membership.Member) bool { return m.JoinName != "" && !strangers(self, m) }
	if slices.ContainsFunc(members, hasOurName) {
		return nil // the cluster is ours, but a node without a name has let a stranger in
	}
	otherName := members[i].JoinName
	if g.search.isListed(addr) && (outlastsStaleDNS(addr, members, time.Now()) || g.isListedIn(otherName)) {
		g.cfg.Logger.Info("the join name leads to nodes with another join name; this node now accepts nodes of any name", "name", otherName)
		return g.Update(func(m *membership.Member) { m.JoinName = "" })
	}
	why := &reason{nobody: true, text: errOtherService.text + ", which joins through " + otherName +
		"; if the nodes should form one cluster, give them the same join name, or set expect"}
	g.delegate.refusals.tell(addr.String(), why)
	return why
}

// outlastsStaleDNS reports whether the node at addr has run for so long that DNS cannot mean an earlier user of the
// address. If no member has that address, as behind a load balancer, all members must have run for that long.
func outlastsStaleDNS(addr netip.AddrPort, members []membership.Member, now time.Time) bool {
	isYoung := func(m membership.Member) bool {
		started := time.Unix(0, int64(m.Boot))
		return now.Sub(started) < longestStale
	}
	for _, m := range members {
		if m.Gossip == addr.String() {
			return !isYoung(m)
		}
	}
	return !slices.ContainsFunc(members, isYoung)
}

// isListedIn reports whether a name resolves to this node, as when two nodes join through each other's host names.
func (g *Gossip) isListedIn(name string) bool {
	ctx, cancel := context.WithTimeout(g.ctx, otherNameTimeout)
	defer cancel()
	ips, _ := resolve(ctx, g.cfg.Lookup, name)
	return slices.Contains(ips, g.addr.Addr())
}
