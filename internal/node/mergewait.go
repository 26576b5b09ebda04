package node

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
	"github.com/ringlimit/ringlimit/owner"
)

// mergeCheckEvery is how often a node asks whether a merge is complete.
const mergeCheckEvery = 50 * time.Millisecond

// noticeMerges looks for the signs of a merge in a view that this node is about to adopt.
func (n *Node) noticeMerges(v membership.View) {
	n.merger.see(time.Now(), v, n.mayHaveCounted)
	// This node may not have heard of the other cluster yet. It would take over from replicas that lag behind the
	// counters that have moved, and the merge would then lose what it had allowed.
	if moved := n.ownersThatMoved(v); len(moved) > 0 && n.joiner.hasServed.Load() {
		n.merger.expectMove(time.Now(), moved)
	}
}

// ownersThatMoved returns the other owners that have this node's seed in the current view, and another seed in v.
func (n *Node) ownersThatMoved(v membership.View) (ids []membership.NodeID) {
	seed := uint64(n.place.Seed())
	for _, before := range n.others() {
		after, isShown := v.Find(before.ID)
		if isShown && after.Boot == before.Boot && before.Owner && before.Seed == seed && !n.inCluster(after) {
			ids = append(ids, before.ID)
		}
	}
	return ids
}

// mayHaveCounted reports whether a member that this node sees for the first time may hold counters apart from this
// node's cluster. A member with another seed has to join before it enters the ring.
func (n *Node) mayHaveCounted(m membership.Member) bool {
	return m.ID != n.id() && m.Owns() && n.inCluster(m) && n.joiner.hasServed.Load()
}

// ownersBehind returns the other owners that have yet to serve under a seed.
func (n *Node) ownersBehind(seed owner.Seed) (ids []membership.NodeID) {
	for _, m := range n.others() {
		hasArrived := m.Owns() && bootstrap.SameCluster(m, uint64(seed), n.roster.Birth().Seed)
		if m.Owner && !hasArrived {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// completeMerges ends each merge when it is complete or out of time, until ctx ends.
func (n *Node) completeMerges(ctx context.Context) {
	for {
		select {
		case <-n.merger.begun:
			n.awaitMerge(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// awaitMerge returns when there is no merge, or when ctx ends.
func (n *Node) awaitMerge(ctx context.Context) {
	inPlace := map[membership.NodeID]uint64{}
	for {
		m, until := n.merger.pending()
		if m == nil {
			return
		}
		asking, cancel := context.WithDeadline(ctx, until)
		isOver := asking.Err() != nil || n.isMerged(asking, m, inPlace)
		cancel()
		if isOver {
			n.endMerge(m)
			return
		}
		select {
		case <-time.After(mergeCheckEvery):
		case <-ctx.Done():
			return
		}
	}
}

// isMerged reports whether all owners have this node's ring, and each counter is with its owner. It asks one member
// at a time, and records in inPlace for which ring a member has confirmed that, so that nobody is asked twice.
func (n *Node) isMerged(ctx context.Context, m *merge, inPlace map[membership.NodeID]uint64) bool {
	fingerprint := n.RingFingerprint()
	if !n.inPlace() {
		return false
	}
	for _, member := range n.mergingOwners(m) {
		if inPlace[member.ID] != fingerprint && !n.isInPlace(ctx, member, fingerprint) {
			return false
		}
		inPlace[member.ID] = fingerprint
	}
	return n.RingFingerprint() == fingerprint
}

// mergingOwners returns the other members that send or receive counters in a merge. The former owners come first,
// because the other members cannot know that more counters are on their way.
func (n *Node) mergingOwners(m *merge) []membership.Member {
	var former, others []membership.Member
	for _, member := range n.faults.WithUnseen(n.others()) {
		switch {
		case slices.Contains(m.former, member.ID):
			former = append(former, member)
		case member.Owns():
			others = append(others, member)
		}
	}
	return append(former, others...)
}

// isInPlace asks a member whether it has the given ring and all its partitions, and has passed on all other counters.
func (n *Node) isInPlace(ctx context.Context, m membership.Member, fingerprint uint64) bool {
	ctx, cancel := context.WithTimeout(ctx, reportTime)
	defer cancel()
	report, err := n.reportOf(ctx, m)
	return err == nil && report.Listing.InPlace && report.Health.Ring == fmt.Sprintf("%016x", fingerprint)
}

// endMerge lets this node send its calls to all owners.
func (n *Node) endMerge(m *merge) {
	n.merger.end(m, n.driver.Records())
	n.showMembers() // publishes the ring
}

// abandonMerge ends the current merge, if there is one, without waiting for it.
func (n *Node) abandonMerge() {
	if m, _ := n.merger.pending(); m != nil {
		n.endMerge(m)
	}
}
