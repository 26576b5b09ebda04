package transfer

import (
	"slices"

	"github.com/ringlimit/ringlimit/membership"
)

// placement says where this node keeps the replicas of the partitions that it holds.
type placement struct {
	// candidates are the owners whose confirmations count. They are in other zones, if there are any.
	candidates []membership.NodeID
	// elders are the candidates that a young owner prefers. They are nil if it has no preference.
	elders []membership.NodeID
	// standbys assigns each partition to one of the candidates.
	standbys []membership.NodeID
	// hasOtherZone reports whether any owner is in another zone, even if this node cannot reach that owner.
	hasOtherZone bool
}

// placement returns the placement for the current members, and computes it if they have changed.
func (c *Core) placement() *placement {
	if c.view.placement != nil {
		return c.view.placement
	}
	reachable := c.cfg.Ring(c.except(c.view.owners, abandoned)).WithZones(c.zoneOf)
	candidates := reachable.StandbyCandidates(c.cfg.Self.ID, c.cfg.Zone)
	standbys := c.except(candidates, replaced)
	if len(standbys) == 0 {
		standbys = candidates
	}
	elders := c.elders(standbys)
	if elders != nil {
		standbys = elders
	}
	hasOtherZone := slices.ContainsFunc(c.view.owners, func(id membership.NodeID) bool { return c.zoneOf(id) != c.cfg.Zone })
	c.view.placement = &placement{candidates: candidates, elders: elders, standbys: reachable.OwnersAmong(standbys), hasOtherZone: hasOtherZone}
	return c.view.placement
}

// except returns the members whose stall has not reached the given stage.
func (c *Core) except(ids []membership.NodeID, stage stallStage) []membership.NodeID {
	return slices.DeleteFunc(slices.Clone(ids), func(id membership.NodeID) bool {
		return c.view.find(id).stall.stage >= stage
	})
}

// zoneOf returns a member's zone. Zones travel only by gossip, so a member that gossip has not shown yet
// may be in this node's zone, and is assumed to be.
func (c *Core) zoneOf(id membership.NodeID) string {
	m := c.view.find(id)
	if m == nil || !m.gossiped || id == c.cfg.Self.ID {
		return c.cfg.Zone
	}
	return m.zone
}

// failsSeparately reports whether a copy on another member counts as the second copy of this node's counters.
// It does unless the member is in this node's zone although there is another zone.
func (c *Core) failsSeparately(id membership.NodeID) bool {
	return c.cfg.Zone == "" || c.zoneOf(id) != c.cfg.Zone || !c.placement().hasOtherZone
}

// standby returns the node that should keep the replica of a partition, or "" if there is no other owner.
// Unless a node is stalled or the elders are full, the choice is the same as that of [ring.Ring.PreferredStandby].
func (c *Core) standby(p int) membership.NodeID { return c.placement().standbys[p] }

// successor returns the node that would own a partition if this node were gone.
func (c *Core) successor(p int) membership.NodeID {
	if c.view.successors == nil {
		isSelf := func(id membership.NodeID) bool { return id == c.cfg.Self.ID }
		c.view.successors = c.view.ring.OwnersAmong(slices.DeleteFunc(slices.Clone(c.view.owners), isSelf))
	}
	return c.view.successors[p]
}

// chooseRecipient returns the node that should get the partition's batches. It is the standby, or a substitute while the
// standby is unavailable. If no substitute is available either, it is the standby, and the replies keep waiting.
func (c *Core) chooseRecipient(p int) (id membership.NodeID, available bool) {
	if c.standbyAvailable(p) {
		return c.parts[p].replica.to, true
	}
	for _, candidates := range [...][]membership.NodeID{c.placement().elders, c.placement().candidates} {
		for i := range candidates {
			id = candidates[(p+i)%len(candidates)] // spreads the partitions without building a ring
			if c.available(p, c.view.find(id)) {
				return id, true
			}
		}
	}
	return c.parts[p].replica.to, false
}

// standbyMember returns the process that is the partition's standby, or nil if that process is gone.
func (c *Core) standbyMember(p int) *member {
	r := &c.parts[p].replica
	m := c.view.findAt(&r.index, r.to)
	if m == nil || m.Boot != r.boot || m.gone(c.now) {
		return nil
	}
	return m
}

func (c *Core) standbyAvailable(p int) bool { return c.available(p, c.standbyMember(p)) }

// available reports whether a member, which may be nil, can be expected to confirm a batch of the partition.
func (c *Core) available(p int, m *member) bool {
	return m != nil && m.stall.stage == confirming && !slices.Contains(c.parts[p].replica.refusals.nodes, m.ID)
}

// appoint gives a partition that this node holds the right standby. If the standby changes, the unconfirmed
// charges go to the new standby, and their replies keep waiting.
func (c *Core) appoint(p int) {
	r := &c.parts[p].replica
	next := c.view.find(c.standby(p))
	backsUp := c.parts[p].backsUp()
	if backsUp {
		next = c.view.find(c.backupStandby(p))
	}
	switch {
	case c.changesHands(p):
	case next == nil:
		c.retire(p)
	case next.ID != r.to || next.Boot != r.boot:
		former := c.formerStandby(p)
		c.endStream(p)
		r.snapshot.former = former
		c.streams++
		r.to, r.boot, r.stream = next.ID, next.Boot, c.streams
		c.ledgers[p].open()
		c.ledgers[p].requeue()
	}
	if backsUp && r.to != "" {
		r.backup = true // the snapshot may get its turn only after the round has ended
	}
	c.pump(p)
}

// changesHands reports whether a partition keeps its standby because another owner is about to take it over.
// A new replica would be obsolete before it was complete.
func (c *Core) changesHands(p int) bool {
	owner, standby := c.view.owner(p), c.standbyMember(p)
	if owner == "" || owner == c.cfg.Self.ID || standby == nil || standby.stall.stage >= replaced {
		return false
	}
	// A draining standby that has no copy yet would not wait for a Drop before it leaves.
	stays := standby.owns() || c.parts[p].replica.snapshot.copied
	return stays && c.failsSeparately(standby.ID)
}

// finishStream keeps replicating the last charges of a partition that this node no longer decides for. Such a
// partition needs no new standby, so a substitute confirms the charges if the standby is gone.
func (c *Core) finishStream(p int) {
	switch {
	case c.parts[p].replica.to == "":
	case !c.standbyAvailable(p) && len(c.placement().candidates) == 0:
		c.retire(p)
	default:
		c.pump(p)
	}
}
