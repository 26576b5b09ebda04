package merging

import (
	"context"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
	"github.com/ringlimit/ringlimit/owner"
)

// mergeCheckEvery is how often a node asks whether a merge is complete.
const mergeCheckEvery = 50 * time.Millisecond

// NoticeMerges looks for the signs of a merge in a view that this node is about to adopt.
func (c *Cluster) NoticeMerges(v membership.View) {
	c.merger.see(time.Now(), v, c.mayHaveCounted)
	// This node may not have heard of the other cluster yet. It would take over from replicas that lag behind the
	// counters that have moved, and the merge would then lose what it had allowed.
	if moved := c.ownersThatMoved(v); len(moved) > 0 && c.parts.Host.HasServed() {
		c.merger.expectMove(time.Now(), moved)
	}
}

// ownersThatMoved returns the other owners that have this node's seed in the current view, and another seed in v.
func (c *Cluster) ownersThatMoved(v membership.View) (ids []membership.NodeID) {
	seed := uint64(c.seed.Load())
	for _, before := range c.parts.Roster.Others() {
		after, isShown := v.Find(before.ID)
		if isShown && after.Boot == before.Boot && before.Owner && before.Seed == seed && !c.InCluster(after) {
			ids = append(ids, before.ID)
		}
	}
	return ids
}

// mayHaveCounted reports whether a member that this node sees for the first time may hold counters apart from this
// node's cluster. A member with another seed has to join before it enters the ring.
func (c *Cluster) mayHaveCounted(m membership.Member) bool {
	return m.ID != c.parts.Roster.ID() && m.Owns() && c.InCluster(m) && c.parts.Host.HasServed()
}

// ownersBehind returns the other owners that have yet to serve under a seed.
func (c *Cluster) ownersBehind(seed owner.Seed) (ids []membership.NodeID) {
	for _, m := range c.parts.Roster.Others() {
		hasArrived := m.Owns() && bootstrap.SameCluster(m, uint64(seed), c.cfg.SecretBirth.Seed)
		if m.Owner && !hasArrived {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// Run ends each merge when it is complete or out of time, until ctx ends.
func (c *Cluster) Run(ctx context.Context) {
	for {
		select {
		case <-c.merger.begun:
			c.awaitMerge(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// awaitMerge returns when there is no merge, or when ctx ends.
func (c *Cluster) awaitMerge(ctx context.Context) {
	inPlace := map[membership.NodeID]uint64{}
	for {
		m, until := c.merger.pending()
		if m == nil {
			return
		}
		asking, cancel := context.WithDeadline(ctx, until)
		isOver := asking.Err() != nil || c.isMerged(asking, m, inPlace)
		cancel()
		if isOver {
			c.endMerge(m)
			return
		}
		if timing.Sleep(ctx, mergeCheckEvery) != nil {
			return
		}
	}
}

// isMerged reports whether all owners have this node's ring, and each counter is with its owner. It asks one member
// at a time, and records in inPlace for which ring a member has confirmed that, so that nobody is asked twice.
func (c *Cluster) isMerged(ctx context.Context, m *merge, inPlace map[membership.NodeID]uint64) bool {
	fingerprint := c.parts.Driver.Fingerprint()
	if !c.parts.Host.InPlace() {
		return false
	}
	for _, member := range c.mergingOwners(m) {
		if inPlace[member.ID] != fingerprint && !c.parts.Host.IsInPlace(ctx, member, fingerprint) {
			return false
		}
		inPlace[member.ID] = fingerprint
	}
	return c.parts.Driver.Fingerprint() == fingerprint
}

// mergingOwners returns the other members that send or receive counters in a merge. The former owners come first,
// because the other members cannot know that more counters are on their way.
func (c *Cluster) mergingOwners(m *merge) []membership.Member {
	var former, others []membership.Member
	for _, member := range c.parts.Roster.WithUnseen(c.parts.Roster.Others()) {
		switch {
		case slices.Contains(m.former, member.ID):
			former = append(former, member)
		case member.Owns():
			others = append(others, member)
		}
	}
	return append(former, others...)
}

// endMerge lets this node send its calls to all owners.
func (c *Cluster) endMerge(m *merge) {
	c.merger.end(m, c.parts.Driver.Records())
	c.ShowMembers() // publishes the ring
}

// AbandonMerge ends the current merge, if there is one, without waiting for it.
func (c *Cluster) AbandonMerge() {
	if m, _ := c.merger.pending(); m != nil {
		c.endMerge(m)
	}
}
