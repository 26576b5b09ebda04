package links

import (
	"maps"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/membership"
)

const (
	// noticeLasts is how long a notice is believed and passed on. Its node renews it at every beat.
	noticeLasts = 3 * int64(time.Second)
	// noticeRemembered is how long a notice is kept, so that it is not taken for news if it comes again.
	noticeRemembered = 4 * noticeLasts
)

// A Notice lists the broken links of one node.
type Notice struct {
	Node      membership.NodeID
	Boot      membership.BootID
	At        int64 // the node's own time, which orders its notices
	Broken    []membership.NodeID
	Withdrawn bool // the node would serve if its links worked
}

func (r *Notice) empty() bool { return len(r.Broken) == 0 && !r.Withdrawn }

type receivedNotice struct {
	Notice
	received int64
}

// notices has the latest notice of each node, including this node.
type notices map[membership.NodeID]receivedNotice

// putOwn renews this node's notice. When all links work again, a single empty notice replaces the earlier notices.
func (all notices) putOwn(now int64, self Member, brokenLinks []Member, withdrawn bool) {
	notice := Notice{Node: self.ID, Boot: self.Boot, At: now, Withdrawn: withdrawn}
	for _, m := range brokenLinks {
		notice.Broken = append(notice.Broken, m.ID)
	}
	previous := all[self.ID]
	if !notice.empty() || !previous.empty() {
		all[self.ID] = receivedNotice{notice, now}
	}
}

// current returns the members' notices that have not expired, in the members' order.
func (all notices) current(now int64, members []Member) (list []Notice) {
	for _, m := range members {
		r, found := all[m.ID]
		if found && r.Boot == m.Boot && now-r.received < noticeLasts {
			list = append(list, r.Notice)
		}
	}
	return list
}

func (all notices) expire(now int64) {
	maps.DeleteFunc(all, func(_ membership.NodeID, r receivedNotice) bool { return now-r.received >= noticeRemembered })
}

// Learn takes another member's notice, and returns the members that it names for the first time.
func (t *Table) Learn(now int64, notice Notice) (named []membership.NodeID) {
	previous, found := t.notices[notice.Node]
	if found && previous.Boot == notice.Boot && previous.At >= notice.At {
		return nil
	}
	t.notices[notice.Node] = receivedNotice{notice, now}
	for _, id := range notice.Broken {
		if !slices.Contains(previous.Broken, id) {
			named = append(named, id)
		}
	}
	return named
}

// HasNotice reports whether a member is known to be alive because it keeps reporting a broken link.
func (t *Table) HasNotice(now int64, id membership.NodeID) bool {
	r, found := t.notices[id]
	return found && len(r.Broken) > 0 && now-r.received < recently
}
