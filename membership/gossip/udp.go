package gossip

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringlimit/ringlimit/membership"
)

const (
	// udpCheckEvery is how often a node looks for members whose UDP packets do not arrive.
	udpCheckEvery = 2 * time.Second
	// udpSilence is how long a member may send no packet. Gossip drops a crashed member sooner.
	udpSilence = 10 * time.Second
	// udpSilencePerMember is added for each member, because nodes probe their members in turn.
	udpSilencePerMember = 1500 * time.Millisecond
)

// udpWatch finds the members that are alive although none of their UDP packets arrive. Late packets count, so
// a slow member causes no false alarm. It counts checks instead of reading a clock, so a pause of this node
// causes none either.
type udpWatch struct {
	mu      sync.Mutex
	quiet   map[string]time.Duration // for each member's gossip address, the time since its latest packet
	blocked []membership.NodeID
}

// heard notes a packet from an address.
func (w *udpWatch) heard(address string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.quiet, address)
}

// AckPayload implements memberlist.PingDelegate.
func (w *udpWatch) AckPayload() []byte { return nil }

// NotifyPingComplete implements memberlist.PingDelegate. It covers members behind NAT, whose packets do not come
// from the address that they advertise.
func (w *udpWatch) NotifyPingComplete(n *memberlist.Node, _ time.Duration, _ []byte) {
	w.heard(n.Address())
}

// check must be called every udpCheckEvery. It returns the members that have just become blocked.
func (w *udpWatch) check(others []membership.Member, patience time.Duration) (added []membership.Member) {
	w.mu.Lock()
	defer w.mu.Unlock()
	limit := udpSilence + time.Duration(len(others))*udpSilencePerMember + patience
	quiet := make(map[string]time.Duration, len(others))
	var blocked []membership.NodeID
	for _, m := range others {
		silence := w.quiet[m.Gossip]
		quiet[m.Gossip] = silence + udpCheckEvery
		switch {
		case silence > 0 && slices.Contains(w.blocked, m.ID):
			blocked = append(blocked, m.ID)
		case silence >= limit:
			blocked = append(blocked, m.ID)
			added = append(added, m)
		}
	}
	w.quiet, w.blocked = quiet, blocked
	return added
}

// BlockedUDP lists the members from which no UDP packet has arrived for a while. Gossip with them works only
// over TCP or through other members.
func (g *Gossip) BlockedUDP() []membership.NodeID {
	w := &g.gate.udp
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.blocked)
}

// checkUDP updates BlockedUDP, and logs the members that are new to it.
func (g *Gossip) checkUDP(v membership.View) {
	others := slices.DeleteFunc(slices.Clone(v.Members), func(m membership.Member) bool { return m.ID == g.cfg.Self.ID })
	for _, m := range g.gate.udp.check(others, g.gate.probePatience()) {
		g.cfg.Logger.Warn("no UDP packets arrive from a member; check that the gossip port is open for UDP as well as TCP",
			"member", string(m.ID), "addr", m.Gossip)
	}
}
