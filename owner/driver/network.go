package driver

import (
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

const (
	// networkEvery is the shortest time between two ticks that update the Network.
	networkEvery = 100 * time.Millisecond
	// gossipGrace is how long gossip may take to find a member again after a network partition.
	gossipGrace = 15 * time.Second
	// isolatedAfter is how long the fence must stay closed before the node counts as isolated. After a mere
	// stall, it opens within a round trip.
	isolatedAfter = time.Second
)

// Network describes the network faults that a node knows of. Its lists are sorted, and must not be changed.
type Network struct {
	transfer.LinkStatus
	// Wait is the split wait.
	Wait transfer.Waiting
	// Isolated reports whether the node has stopped deciding because the other nodes do not answer.
	Isolated bool
	// Unseen lists the members that answer on their peer ports although gossip does not show them.
	Unseen []membership.NodeID
	// NoGossip lists the members that have been unseen for so long that the gossip port must be blocked.
	NoGossip []membership.NodeID
}

// Waits reports whether the split wait is in progress.
func (n *Network) Waits() bool { return n.Wait.Until != 0 }

// Missing lists the members that still count although gossip may have dropped them.
func (n *Network) Missing() []membership.NodeID { return slices.Concat(n.Wait.Silent, n.Unseen) }

// Network returns the network faults as of the latest tick or change of members. It takes no lock.
func (d *Driver) Network() *Network { return d.network.latest.Load() }

// EndWait ends the split wait on all nodes that this node reaches. It reports whether there was a wait.
func (d *Driver) EndWait() (ended bool) {
	d.event(func(now int64) {
		ended = d.core.Waiting().Until != 0
		if ended {
			d.core.EndWait(now)
			d.network.update(d, now)
		}
	})
	return ended
}

// networkWatch keeps the Network up to date, and logs its changes. The driver's lock guards all fields but latest.
type networkWatch struct {
	latest      atomic.Pointer[Network]
	updated     int64
	fencedSince int64 // 0 while the fence is open
	gossip      membership.View
	unseenSince map[membership.NodeID]int64
}

func (w *networkWatch) tick(d *Driver, now int64) {
	if now-w.updated >= int64(networkEvery) {
		w.update(d, now)
	}
}

func (w *networkWatch) update(d *Driver, now int64) {
	w.updated = now
	is := &Network{LinkStatus: d.core.Links(), Wait: d.core.Waiting()}
	is.Unseen, is.NoGossip = w.findUnseen(d.core, now)
	is.Isolated = w.isolated(d.core.Fenced(), now)
	was := w.latest.Swap(is)
	logWait(d.cfg.Logger, was, is, now)
	logLinks(d.cfg.Logger, was, is, func(id membership.NodeID) bool { return !d.core.Life(now, id).Gone })
	if d.cfg.MissingChanged != nil && !slices.Equal(was.Missing(), is.Missing()) {
		d.cfg.MissingChanged()
	}
}

func (w *networkWatch) isolated(fenced bool, now int64) bool {
	if !fenced {
		w.fencedSince = 0
		return false
	}
	if w.fencedSince == 0 {
		w.fencedSince = now
	}
	return now-w.fencedSince >= int64(isolatedAfter)
}

func (w *networkWatch) findUnseen(core *transfer.Core, now int64) (unseen, noGossip []membership.NodeID) {
	before := w.unseenSince
	w.unseenSince = map[membership.NodeID]int64{}
	for _, r := range core.Records() {
		_, shown := w.gossip.Find(r.ID)
		if shown || r.Stopped || r.ID == core.Self().ID {
			continue
		}
		life := core.Life(now, r.ID)
		if life.Gone || life.Heard == 0 {
			continue
		}
		since, known := before[r.ID]
		if !known {
			since = now
		}
		w.unseenSince[r.ID] = since
		unseen = append(unseen, r.ID)
		if now-since >= int64(gossipGrace) {
			noGossip = append(noGossip, r.ID)
		}
	}
	return unseen, noGossip
}

func logWait(log *slog.Logger, was, is *Network, now int64) {
	switch {
	case len(added(was.Wait.Silent, is.Wait.Silent)) > 0:
		log.Warn("several members are silent and may be across a network partition; on_failure decides for their counters until they return or split_wait has passed; if they are down, run ringlimit begin",
			"members", is.Wait.Silent, "left", time.Duration(is.Wait.Until-now).Round(time.Second).String())
	case !was.Waits() || is.Waits():
	case now >= was.Wait.Until:
		log.Warn("the split wait has run out; taking over the counters of the silent members", "members", was.Wait.Silent)
	default:
		log.Info("the split wait has ended, because the silent members have returned or are known to be down")
	}
}

func logLinks(log *slog.Logger, was, is *Network, alive func(membership.NodeID) bool) {
	for _, id := range added(was.Relayed, is.Relayed) {
		log.Warn("the link to a member's peer port is broken, but other nodes reach that member", "member", id)
	}
	for _, id := range added(was.Unreachable, is.Unreachable) {
		log.Warn("a member is alive according to gossip, but no path leads to its peer port", "member", id)
	}
	for _, id := range added(was.NoGossip, is.NoGossip) {
		log.Warn("a member answers on its peer port, but gossip does not reach it; open the gossip port for TCP and UDP", "member", id)
	}
	broken := slices.Concat(is.Relayed, is.Unreachable)
	for _, id := range added(broken, slices.Concat(was.Relayed, was.Unreachable)) {
		if alive(id) {
			log.Info("the link to a member no longer counts as broken", "member", id)
		}
	}
	switch {
	case is.Withdrawn && !was.Withdrawn:
		log.Warn("this node has withdrawn because of broken links; it owns no counters until they work again", "members", broken)
	case was.Withdrawn && !is.Withdrawn:
		log.Info("this node is no longer withdrawn")
	}
}

// added returns the members of the second list that the first list lacks.
func added(was, is []membership.NodeID) []membership.NodeID {
	return slices.DeleteFunc(slices.Clone(is), func(id membership.NodeID) bool { return slices.Contains(was, id) })
}
