package transfer

import (
	"slices"

	"github.com/ringlimit/ringlimit/membership"
)

// witnesses says whose answers keep this node's fence open. If this node and a witness are cut off together, the
// other side must see enough silence to begin the split wait.
type witnesses uint8

const (
	anyMember witnesses = iota
	anyOwner
	ownerInOtherZone
)

// chooseWitnesses returns the strictest rule that keeps the fence open if one owner or one zone fails.
func (c *Core) chooseWitnesses() witnesses {
	if c.cfg.SplitWait == 0 {
		return anyMember
	}
	var living census
	for i := range c.view.members {
		if m := &c.view.members[i]; m.mayHold() && !m.gone(c.now) {
			living.add(c.zoneOf(m.ID))
		}
	}
	switch {
	case len(living.zones)+living.withoutZone >= 3:
		return ownerInOtherZone
	case living.owners >= 3:
		return anyOwner
	}
	return anyMember
}

func (m *member) mayHold() bool { return m.Owner && m.State != membership.Joining && !m.Stopped }

// isWitness reports whether an answer from a member, which is nil if it is unknown, keeps the fence open.
func (c *Core) isWitness(m *member) bool {
	switch {
	case !c.cfg.Self.Owner:
		return true
	case c.distrusts(m):
		return false
	case c.fence.witnesses == anyMember:
		return true
	case m == nil || !m.mayHold():
		return false
	}
	return c.fence.witnesses == anyOwner || c.cfg.Zone == "" || c.zoneOf(m.ID) != c.cfg.Zone
}

// withWitness makes sure that one of the peers that get a heartbeat is a witness.
func (c *Core) withWitness(chosen, peers []*member) []*member {
	if slices.ContainsFunc(chosen, c.isWitness) {
		return chosen
	}
	answers := func(m *member) bool { return m.missed == 0 && c.isWitness(m) }
	next := slices.IndexFunc(peers, answers)
	if next < 0 {
		return chosen
	}
	return append(chosen, peers[next])
}

// keepsFenceOpen reports whether a member may still decide because this node has answered its heartbeats.
func (c *Core) keepsFenceOpen(m *member) bool {
	return m.Owner && !m.Stopped && !m.presumedCrashed && c.now < m.witnessed+FenceAfter
}

// objects reports whether this node knows that a partition's holder may still decide, although an acquiring node
// would skip that holder. That happens if the link between those two is broken and no route is known yet.
func (c *Core) objects(p int, refusing []membership.NodeID) bool {
	for i := range c.view.members {
		m := &c.view.members[i]
		skipped := m.State == Dead || slices.Contains(refusing, m.ID) && c.links.Broken(m.ID)
		if skipped && c.keepsFenceOpen(m) {
			return true
		}
	}
	id := c.view.owner(p)
	if id == c.cfg.Self.ID || !slices.Contains(refusing, id) {
		return false
	}
	m := c.view.find(id)
	return m != nil && (m.told >= m.accused || c.now < m.accused+deadGrace+m.trip)
}

// accuse sends a heartbeat to a member that has refused another node's connection, to learn whether it is alive.
func (c *Core) accuse(m *member) {
	if c.now-m.accused >= FenceAfter {
		m.accused = c.now
	}
	if m.told < m.accused {
		c.send(m.ID, &Heartbeat{At: c.now, Sum: c.sumToTell()})
	}
}
