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

// wantedSeed returns the seed that this node should have, judging by its view.
func (c *Cluster) wantedSeed() owner.Seed {
	return owner.Seed(bootstrap.Seed(*c.parts.Roster.View(), c.cfg.SecretBirth.Seed))
}

// Outnumbered reports whether this node has met a cluster that it has to join.
func (c *Cluster) Outnumbered() bool {
	serves := slices.ContainsFunc(c.parts.Roster.Others(), membership.Member.Owns) // else there is no cluster to join
	return serves && c.wantedSeed() != c.seed.Load()
}

// AdoptSeed gives a node that does not serve the seed of the serving members. If nobody serves, it takes the seed of the
// node that remembers the cluster. After a change, the node reads its disk again, in case the first read was still running.
func (c *Cluster) AdoptSeed(ctx context.Context) {
	if c.moveTo(c.wantedSeed()) {
		c.parts.Host.ReloadDisk(ctx)
	}
}

// AdoptSeedToLeave moves a node that is about to drain to the cluster that remains without it. Otherwise
// a node that is stopped just after two clusters met might find nobody to take its counters.
func (c *Cluster) AdoptSeedToLeave() {
	var others membership.View
	for _, m := range c.parts.Roster.View().Members {
		if m.ID != c.parts.Roster.ID() && m.Owns() {
			others.Members = append(others.Members, m)
		}
	}
	if len(others.Members) > 0 && c.moveTo(owner.Seed(bootstrap.Seed(others, c.cfg.SecretBirth.Seed))) {
		c.LearnBirth()
	}
}

// moveTo takes this node, with its counters and holds, to the cluster that has the seed. It reports
// false if the node is there already. It cannot be canceled, because the rest of the counters would be lost.
func (c *Cluster) moveTo(seed owner.Seed) bool {
	c.moving.Lock()
	defer c.moving.Unlock()
	from := c.seed.Load()
	if seed == from {
		return false
	}
	behind := c.ownersBehind(seed)
	c.merger.beginMove(time.Now(), behind)
	c.parts.Router.SetMoving(true)
	began := c.cfg.Now()
	former := c.parts.Driver.Detach(func() { c.seed.Set(seed) })
	var rehashing sync.WaitGroup // a large fallback table must not delay the other counters
	defer rehashing.Wait()
	rehashing.Go(func() { c.parts.Host.RehashShares(seed, began) })
	c.parts.Host.RelocateHolds()
	now, namesUntil := c.cfg.Now(), int64(0)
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
	c.merger.endBy(time.Now().Add(longestArrival))
	nothingIsOnItsWay := counters == 0 && len(behind) == 0
	if nothingIsOnItsWay || !c.parts.Host.HasServed() {
		c.AbandonMerge()
	}
	c.AnnounceSeed()
	return true
}

// AnnounceSeed tells the others which seed this node has. Some of them are in its cluster only now.
func (c *Cluster) AnnounceSeed() {
	_ = c.parts.Roster.Update(func(m *membership.Member) { m.Seed = uint64(c.seed.Load()) })
	c.ShowMembers()
}

// ShowMembers tells the driver who is in this node's cluster. Others that gossip shows are not, as long
// as they have another seed.
func (c *Cluster) ShowMembers() {
	c.showing.Lock() // or an earlier view might be the last
	defer c.showing.Unlock()
	roster := c.parts.Roster
	c.parts.Driver.Members(bootstrap.Cluster(roster.ID(), *roster.View(), uint64(c.seed.Load()), c.cfg.SecretBirth.Seed))
}

// InCluster reports whether a member is in this node's cluster.
func (c *Cluster) InCluster(m membership.Member) bool {
	return bootstrap.SameCluster(m, uint64(c.seed.Load()), c.cfg.SecretBirth.Seed)
}

// Receive passes a transfer message to the driver, unless its sender is known to be in another cluster.
func (c *Cluster) Receive(from membership.NodeID, boot membership.BootID, m transfer.Message) {
	if sender, known := c.parts.Roster.View().Find(from); !known || c.InCluster(sender) {
		c.parts.Driver.Receive(from, boot, m)
	}
}
