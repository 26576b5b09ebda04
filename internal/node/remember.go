package node

import (
	"context"
	"errors"
	"time"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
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

// remember keeps what the data directory has of the cluster up to date, until ctx ends: its record, and
// the list of members that own counters.
func (n *Node) remember(ctx context.Context) {
	birth := *n.birth.Load()
	for failed := false; ; {
		select {
		case <-n.listOutdated:
		case <-ctx.Done():
			return
		}
		changed, err := n.updateList(false)
		err = errors.Join(err, n.keepBirth(&birth))
		if err != nil && !failed {
			n.cfg.Logger.Warn("cannot write the member list or the cluster record; retrying", "error", err)
		}
		if failed = err != nil; failed {
			signal(n.listOutdated)
		} else if !changed {
			continue
		}
		select {
		case <-time.After(rememberEvery + n.driver.Patience()):
		case <-ctx.Done():
			return
		}
		_ = n.gossip.Load().Update(func(m *membership.Member) { m.List = n.list.Load().Count })
	}
}

// updateList writes the list anew if it has changed. gone says that other nodes have all counters of
// this one, which is about to leave.
func (n *Node) updateList(gone bool) (changed bool, err error) {
	n.listing.Lock()
	defer n.listing.Unlock()
	self, was := n.me(), n.list.Load()
	self.State = n.driver.Self().State
	if n.life.State().Leaving() {
		self.State = membership.Draining // also while it stands in
	}
	list := was.Next(self, n.faults.withMissing(n.Members()), gone)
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
	view := n.view.Load()
	for _, r := range n.driver.Records() {
		shown, ok := view.Find(r.ID)
		if ok && shown.Owns() && r.State == membership.Serving && r.Seq > shown.Seq {
			return true
		}
	}
	return false
}
