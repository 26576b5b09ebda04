package node

import (
	"context"
	"errors"
	"time"

	"github.com/ringlimit/ringlimit/internal/node/lifecycle"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
	"github.com/ringlimit/ringlimit/rules/live"
)

// loadList reads which members owned counters when this node ran last.
func (n *Node) loadList() {
	list, err := bootstrap.Load(n.cfg.DataDir)
	if err != nil {
		n.cfg.Logger.Warn("the member list in the data directory is damaged", "error", err)
	}
	n.list.Store(&list)
	if list.Count > 0 {
		n.losses.SawOldDisk()
	}
}

// rememberEvery is the time between two changes of the list, and the moment after which the others
// hear of one: gossip has to tell them first who serves.
const rememberEvery = time.Second

// A rememberer keeps the cluster record and the list of members in the data directory up to date.
type rememberer struct {
	node       *Node
	savedBirth live.Birth // the cluster record in the data directory
	lastServed *sighting  // the last sighting made while the node served; nil if it has not served
}

// run writes each change until ctx ends, and pauses after each new list.
func (r *rememberer) run(ctx context.Context) {
	n := r.node
	defer r.finish()
	for failed := false; ; {
		select {
		case <-n.listOutdated:
		case <-ctx.Done():
			return
		}
		changed, err := r.save(r.observe())
		if err != nil && !failed {
			n.cfg.Logger.Warn("cannot write the member list or the cluster record; retrying", "error", err)
		}
		if failed = err != nil; failed {
			signal(n.listOutdated)
		} else if !changed {
			continue
		}
		if !r.pause(ctx) {
			return
		}
		r.announce()
	}
}

// announce gossips the list's count, so that any later list gets a higher count. The counts only order the lists that
// nodes find on their disks after a restart. An elastic cluster has no disks, and it saves itself the cost: after each
// join or leave, every member would send its announcement to every other member.
func (r *rememberer) announce() {
	n := r.node
	if n.cfg.elastic() {
		return
	}
	_ = n.roster.Gossip().Update(func(m *membership.Member) { m.List = n.list.Load().Count }) // fails only when the node leaves
}

// pause waits until the next list may be written, and reports false if ctx ends first. It keeps observing the members,
// because the node may begin to drain during the pause.
func (r *rememberer) pause(ctx context.Context) bool {
	n := r.node
	end := time.After(rememberEvery + n.driver.Patience())
	for outdated := false; ; {
		select {
		case <-n.listOutdated:
			outdated = true
			r.observe()
		case <-end:
			if outdated {
				signal(n.listOutdated)
			}
			return true
		case <-ctx.Done():
			return false
		}
	}
}

// observe returns the current members, and records them if the node serves.
func (r *rememberer) observe() sighting {
	seen := r.node.sightMembers()
	if seen.self.State == membership.Serving {
		r.lastServed = &seen
	}
	return seen
}

func (r *rememberer) save(seen sighting) (listChanged bool, err error) {
	listChanged, err = r.node.updateList(seen, false)
	return listChanged, errors.Join(err, r.node.keepBirth(&r.savedBirth))
}

// finish writes what is still pending once the node has left. A draining node does not update its list, so without this
// write, the list could still name a member that left during the last pause. A restarted node would wait for that member.
func (r *rememberer) finish() {
	n := r.node
	if n.life.State() != lifecycle.Left {
		return
	}
	seen := n.sightMembers()
	if r.lastServed != nil {
		seen = *r.lastServed
	}
	if _, err := r.save(seen); err != nil {
		n.cfg.Logger.Warn("cannot write the member list or the cluster record", "error", err)
	}
}

// A sighting is a snapshot of this node and the other members, from which the next list is made.
type sighting struct {
	self membership.Member
	view membership.View
}

func (n *Node) sightMembers() sighting {
	view := n.faults.WithMissing(n.Members())
	self := n.me()
	self.State = n.driver.Self().State
	if n.life.State().Leaving() {
		self.State = membership.Draining // also while it stands in
	}
	return sighting{self, view}
}

// updateList computes the list from a sighting, and writes the list if it has changed. gone means that other nodes have
// taken over all of this node's counters. After a call with gone set, further calls do nothing.
func (n *Node) updateList(seen sighting, gone bool) (changed bool, err error) {
	n.listing.Lock()
	defer n.listing.Unlock()
	if n.listFinal {
		return false, nil
	}
	n.listFinal = gone
	self, was := seen.self, n.list.Load()
	list := was.Next(self, seen.view, gone)
	// A write that timed out may reach the disk later. So if a member left and came back in the meantime,
	// the file may lack that member although the list has not changed.
	rewrite := n.listUnsaved && self.State == membership.Serving
	if list.Equal(*was) && !rewrite {
		return false, nil
	}
	if n.cfg.DataDir != "" {
		err := n.smallFiles.Write(0, func() error { return list.Save(n.cfg.DataDir) })
		n.listUnsaved = err != nil
		if err != nil {
			return false, err
		}
	}
	n.list.Store(&list)
	return true, nil
}

// seesStandIn reports whether an owner that gossip still shows as serving may be a stand-in, whose
// announcement that it drains is on its way. A list that named only a stand-in would keep the
// cluster from starting without that node.
func (n *Node) seesStandIn() bool {
	view := n.roster.View()
	for _, r := range n.driver.Records() {
		shown, ok := view.Find(r.ID)
		if ok && shown.Owns() && r.State == membership.Serving && r.Seq > shown.Seq {
			return true
		}
	}
	return false
}
