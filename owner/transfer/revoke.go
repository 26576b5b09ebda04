package transfer

import (
	"cmp"
	"slices"
)

// A repaired loss may be ignored only while a later split would leave at most one side that does not wait. That takes
// three owners, or three zones if the lost member counted by zone, and every owner must be wary. Otherwise the repair
// is revoked, and the member counts again until all members have declared a new repair. It is not enough that another
// owner joins, because that owner may have joined one side of a split.

// A census counts owners and their zones. An owner without a zone counts as a zone of its own.
type census struct {
	owners, withoutZone int
	zones               []string
}

func (n *census) add(zone string) {
	n.owners++
	if zone == "" {
		n.withoutZone++
	} else if !slices.Contains(n.zones, zone) {
		n.zones = append(n.zones, zone)
	}
}

// canIgnore reports whether the counted owners are enough to ignore a lost member.
func (n *census) canIgnore(lost *member) bool {
	if lost.zoneFence || lost.FenceZone != "" {
		return len(n.zones)+n.withoutZone >= 3
	}
	return n.owners >= 3
}

func (c *Core) countLivingOwners() (living census) {
	for i := range c.view.members {
		if m := &c.view.members[i]; m.mayHold() && !m.gone(c.now) && !m.presumedCrashed {
			living.add(c.zoneOf(m.ID))
		}
	}
	return living
}

// canRepair reports whether enough owners are alive to ignore all the silent members.
func (c *Core) canRepair(silent []silence) bool {
	if len(silent) == 0 {
		return true
	}
	living := c.countLivingOwners()
	return !slices.ContainsFunc(silent, func(s silence) bool { return !living.canIgnore(c.view.find(s.id)) })
}

// revokeUnsafeRepairs revokes the repairs for which too few owners are left, and returns them. The silent members
// are among the owners, because they see this side as silent in turn.
func (c *Core) revokeUnsafeRepairs(repaired, silent []silence) (revoked []silence) {
	if len(repaired) == 0 {
		return nil
	}
	owners := c.countLivingOwners()
	for _, s := range silent {
		owners.add(cmp.Or(s.zone, c.zoneOf(s.id)))
	}
	for _, s := range repaired {
		if m := c.view.find(s.id); !owners.canIgnore(m) {
			c.revokeRepair(m)
			revoked = append(revoked, s)
		}
	}
	return revoked
}

// revokeUnsharedRepairs revokes the repairs that a new owner's records lack. That owner is not wary, because it
// has not learned of the repair or has revoked it. The sender is nil if it is unknown.
func (c *Core) revokeUnsharedRepairs(sender *member, records []Record) {
	if !c.wary() || sender == nil || !sender.Owner || sender.repairedSum != 0 {
		return
	}
	for _, r := range records {
		if r.State != Dead || r.Repaired {
			continue
		}
		if m := c.view.find(r.ID); m != nil && m.Repaired {
			c.revokeRepair(m)
			c.changed = true
		}
	}
}

func (c *Core) revokeRepair(m *member) {
	m.Repaired, m.repairRevoked = false, true
	c.view.records = nil
}
