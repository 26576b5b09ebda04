package merging

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// wantedSeed is by which seed this node has to place counters, as far as it sees the others.
func (c *Cluster) wantedSeed() owner.Seed {
	return owner.Seed(bootstrap.Seed(*c.cfg.Roster.View(), c.cfg.Roster.Birth().Seed))
}

// Outnumbered reports whether this node has met a cluster that it has to join.
func (c *Cluster) Outnumbered() bool {
	serves := slices.ContainsFunc(c.cfg.Roster.Others(), membership.Member.Owns) // else there is no cluster to join
	return serves && c.wantedSeed() != c.place.Seed()
}

// AdoptSeed makes a node that does not serve place counters as the others do or, if nobody serves, as the
// node does that remembers the cluster. It then reads its disk again, in case that was still being read.
func (c *Cluster) AdoptSeed(ctx context.Context) {
	if c.MoveTo(c.wantedSeed()) {
		c.parts.ReloadDisk(ctx)
	}
}

// AdoptSeedToLeave moves a node that is about to drain to the cluster that remains without it. Otherwise
// a node that is stopped just after two clusters met might find nobody to take its counters.
func (c *Cluster) AdoptSeedToLeave() {
	var others membership.View
	for _, m := range c.cfg.Roster.View().Members {
		if m.ID != c.cfg.Roster.ID() && m.Owns() {
			others.Members = append(others.Members, m)
		}
	}
	if len(others.Members) > 0 && c.MoveTo(owner.Seed(bootstrap.Seed(others, c.cfg.Roster.Birth().Seed))) {
		c.LearnBirth()
	}
}

// MoveTo takes this node, with its counters and holds, to the cluster that has the seed. It reports
// false if the node is there already. It cannot be canceled, because the rest of the counters would be lost.
func (c *Cluster) MoveTo(seed owner.Seed) bool {
	c.moving.Lock()
	defer c.moving.Unlock()
	from := c.place.Seed()
	if seed == from {
		return false
	}
	behind := c.ownersBehind(seed)
	c.merger.beginMove(time.Now(), behind)
	c.parts.Router.SetMoving(true)
	began := c.cfg.Clock.Now()
	wasReset := func(id owner.ID) bool { return c.parts.Table.ResetSince(id, began) }
	former := c.parts.Driver.Detach(func() { c.place.Set(seed) })
	var rehashing sync.WaitGroup // a large fallback table must not delay the other counters
	defer rehashing.Wait()
	rehashing.Go(func() { c.parts.Shares.Kept().Rehash(0, seed, wasReset) })
	c.parts.RelocateHolds()
	now, namesUntil := c.cfg.Clock.Now(), int64(0)
	counters := c.parts.Driver.Carry(former, func(e *owner.Entry) (owner.ID, int) {
		namesUntil = max(namesUntil, HashedUntil(e, now))
		return c.Locate(e.Name)
	})
	c.noteFormerNames(from, namesUntil)
	if counters > 0 {
		c.parts.Router.Carried()
		c.cfg.Logger.Info("this node is moving its counters to the other cluster", "counters", counters)
	}
	c.parts.Router.SetMoving(false)
	c.merger.endBy(time.Now().Add(LongestArrival))
	if nothingIsOnItsWay := counters == 0 && len(behind) == 0; nothingIsOnItsWay || !c.parts.HasServed() {
		c.AbandonMerge()
	}
	c.AnnounceSeed()
	return true
}

// AnnounceSeed tells the others how this node places counters. Some of them are in its cluster only now.
func (c *Cluster) AnnounceSeed() {
	_ = c.cfg.Roster.Gossip().Update(func(m *membership.Member) { m.Seed = uint64(c.place.Seed()) })
	c.ShowMembers()
}

// ShowMembers tells the driver who is in this node's cluster. Others that gossip shows are not, as long
// as they place counters otherwise.
func (c *Cluster) ShowMembers() {
	c.showing.Lock() // or an earlier view might be the last
	defer c.showing.Unlock()
	c.parts.Driver.Members(bootstrap.Cluster(c.cfg.Roster.ID(), *c.cfg.Roster.View(), uint64(c.place.Seed()), c.cfg.Roster.Birth().Seed))
}

// InCluster reports whether a member is in this node's cluster.
func (c *Cluster) InCluster(m membership.Member) bool {
	return bootstrap.SameCluster(m, uint64(c.place.Seed()), c.cfg.Roster.Birth().Seed)
}

// Receive takes what members of this node's cluster say about counters.
func (c *Cluster) Receive(from membership.NodeID, boot membership.BootID, m transfer.Message) {
	if sender, known := c.cfg.Roster.View().Find(from); !known || c.InCluster(sender) {
		c.parts.Driver.Receive(from, boot, m)
	}
}
