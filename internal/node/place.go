package node

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
	"github.com/ringlimit/ringlimit/rules/live"
)

// loadBirth reads what the cluster was born with in which this node ran last.
func (n *Node) loadBirth() {
	b, err := live.LoadBirth(n.cfg.DataDir)
	if err != nil {
		n.cfg.Logger.Warn("the cluster record in the data directory is damaged", "error", err)
	}
	n.birth.Store(&b)
}

// newborn is what a cluster is born with that this node begins. It is the zero Birth if this node has
// joined one whose record is yet to come.
func (n *Node) newborn() live.Birth {
	for _, b := range []live.Birth{*n.birth.Load(), n.roster.Birth()} {
		if b.Seed == uint64(n.place.Seed()) {
			return b
		}
	}
	return live.Birth{}
}

// learnBirth looks whether the record of this node's cluster has come, or those of clusters that joined it,
// or the naming key of a restored backup.
func (n *Node) learnBirth() {
	n.learning.Lock()
	defer n.learning.Unlock()
	b, ok := n.currentBirth()
	if !ok {
		return
	}
	n.shareFormerNames(b.NamingKey)
	if b != *n.birth.Load() {
		n.LearnNames(b.NamingKey)
		n.birth.Store(&b)
		n.files.Review()
	}
}

// currentBirth returns the seed and the naming key of this node's cluster, or false if the key is not known yet.
func (n *Node) currentBirth() (live.Birth, bool) {
	seed := uint64(n.place.Seed())
	if key, ok := n.rules.Store().AdoptedKey(seed); ok {
		return live.Birth{Seed: seed, NamingKey: key}, true
	}
	if known := n.birth.Load(); known.Seed == seed {
		return *known, true
	}
	return n.rules.Store().Birth(seed)
}

// namingKey returns the key with which the cluster hashes the keys of clients. It changes only when
// clusters merge or a backup is restored. It is unknown until the record of the cluster has arrived.
func (n *Node) namingKey() (key [16]byte, ok bool) {
	b := n.birth.Load()
	return b.NamingKey, b.Seed == uint64(n.place.Seed())
}

func (n *Node) hasNamingKey() bool {
	_, ok := n.namingKey()
	return ok
}

// wantedSeed is by which seed this node has to place counters, as far as it sees the others.
func (n *Node) wantedSeed() owner.Seed {
	return owner.Seed(bootstrap.Seed(*n.roster.View(), n.roster.Birth().Seed))
}

// outnumbered reports whether this node has met a cluster that it has to join.
func (n *Node) outnumbered() bool {
	serves := slices.ContainsFunc(n.others(), membership.Member.Owns) // else there is no cluster to join
	return serves && n.wantedSeed() != n.place.Seed()
}

// adoptSeed makes a node that does not serve place counters as the others do or, if nobody serves, as the
// node does that remembers the cluster. It then reads its disk again, in case that was still being read.
func (n *Node) adoptSeed(ctx context.Context) {
	if n.moveTo(n.wantedSeed()) {
		n.reloadDisk(ctx)
	}
}

// adoptSeedToLeave moves a node that is about to drain to the cluster that remains without it. Otherwise
// a node that is stopped just after two clusters met might find nobody to take its counters.
func (n *Node) adoptSeedToLeave() {
	var others membership.View
	for _, m := range n.roster.View().Members {
		if m.ID != n.id() && m.Owns() {
			others.Members = append(others.Members, m)
		}
	}
	if len(others.Members) > 0 && n.moveTo(owner.Seed(bootstrap.Seed(others, n.roster.Birth().Seed))) {
		n.learnBirth()
	}
}

// moveTo takes this node, with its counters and holds, to the cluster that has the seed. It reports
// false if the node is there already. It cannot be canceled, because the rest of the counters would be lost.
func (n *Node) moveTo(seed owner.Seed) bool {
	n.moving.Lock()
	defer n.moving.Unlock()
	from := n.place.Seed()
	if seed == from {
		return false
	}
	behind := n.ownersBehind(seed)
	n.merger.beginMove(time.Now(), behind)
	n.router.SetMoving(true)
	began := n.clock.Now()
	wasReset := func(id owner.ID) bool { return n.table.ResetSince(id, began) }
	former := n.driver.Detach(func() { n.place.Set(seed) })
	var rehashing sync.WaitGroup // a large fallback table must not delay the other counters
	defer rehashing.Wait()
	rehashing.Go(func() { n.fallback.Kept().Rehash(0, seed, wasReset) })
	n.holds.Relocate()
	now, namesUntil := n.clock.Now(), int64(0)
	counters := n.driver.Carry(former, func(e *owner.Entry) (owner.ID, int) {
		namesUntil = max(namesUntil, hashedUntil(e, now))
		return n.locate(e.Name)
	})
	n.noteFormerNames(from, namesUntil)
	if counters > 0 {
		n.router.Carried()
		n.cfg.Logger.Info("this node is moving its counters to the other cluster", "counters", counters)
	}
	n.router.SetMoving(false)
	n.merger.endBy(time.Now().Add(longestArrival))
	if nothingIsOnItsWay := counters == 0 && len(behind) == 0; nothingIsOnItsWay || !n.joiner.hasServed.Load() {
		n.abandonMerge()
	}
	n.announceSeed()
	return true
}

// announceSeed tells the others how this node places counters. Some of them are in its cluster only now.
func (n *Node) announceSeed() {
	_ = n.roster.Gossip().Update(func(m *membership.Member) { m.Seed = uint64(n.place.Seed()) })
	n.showMembers()
}

// showMembers tells the driver who is in this node's cluster. Others that gossip shows are not, as long
// as they place counters otherwise.
func (n *Node) showMembers() {
	n.showing.Lock() // or an earlier view might be the last
	defer n.showing.Unlock()
	n.driver.Members(bootstrap.Cluster(n.id(), *n.roster.View(), uint64(n.place.Seed()), n.roster.Birth().Seed))
}

// inCluster reports whether a member is in this node's cluster.
func (n *Node) inCluster(m membership.Member) bool {
	return bootstrap.SameCluster(m, uint64(n.place.Seed()), n.roster.Birth().Seed)
}

// receive takes what members of this node's cluster say about counters.
func (n *Node) receive(from membership.NodeID, boot membership.BootID, m transfer.Message) {
	if sender, known := n.roster.View().Find(from); !known || n.inCluster(sender) {
		n.driver.Receive(from, boot, m)
	}
}
