package links

import (
	"maps"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/membership"
)

const (
	// reportLasts is how long a report is believed and passed on. Its node renews it at every beat.
	reportLasts = 3 * int64(time.Second)
	// reportRemembered is how long a report is kept, so that it is not taken for news if it comes again.
	reportRemembered = 4 * reportLasts
)

// A Report lists the broken links of one node.
type Report struct {
	Node      membership.NodeID
	Boot      membership.BootID
	At        int64 // the node's own time, which orders its reports
	Broken    []membership.NodeID
	Withdrawn bool // the node would serve if its links worked
}

func (r *Report) empty() bool { return len(r.Broken) == 0 && !r.Withdrawn }

type receivedReport struct {
	Report
	received int64
}

// reports has the latest report of each node, including this node.
type reports map[membership.NodeID]receivedReport

// putOwn renews this node's report. When all links work again, a single empty report replaces the earlier reports.
func (all reports) putOwn(now int64, self Member, brokenLinks []Member, withdrawn bool) {
	report := Report{Node: self.ID, Boot: self.Boot, At: now, Withdrawn: withdrawn}
	for _, m := range brokenLinks {
		report.Broken = append(report.Broken, m.ID)
	}
	previous := all[self.ID]
	if !report.empty() || !previous.empty() {
		all[self.ID] = receivedReport{report, now}
	}
}

// current returns the members' reports that have not expired, in the members' order.
func (all reports) current(now int64, members []Member) (list []Report) {
	for _, m := range members {
		r, found := all[m.ID]
		if found && r.Boot == m.Boot && now-r.received < reportLasts {
			list = append(list, r.Report)
		}
	}
	return list
}

func (all reports) expire(now int64) {
	maps.DeleteFunc(all, func(_ membership.NodeID, r receivedReport) bool { return now-r.received >= reportRemembered })
}

// Learn takes another member's report, and returns the members that it names for the first time.
func (t *Table) Learn(now int64, report Report) (named []membership.NodeID) {
	previous, found := t.reports[report.Node]
	if found && previous.Boot == report.Boot && previous.At >= report.At {
		return nil
	}
	t.reports[report.Node] = receivedReport{report, now}
	for _, id := range report.Broken {
		if !slices.Contains(previous.Broken, id) {
			named = append(named, id)
		}
	}
	return named
}

// Reporting reports whether a member is known to be alive because it keeps reporting a broken link.
func (t *Table) Reporting(now int64, id membership.NodeID) bool {
	r, found := t.reports[id]
	return found && len(r.Broken) > 0 && now-r.received < recently
}
