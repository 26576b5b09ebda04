package owner

import (
	"slices"
	"time"
)

// A CountedReport identifies a fallback report that a counter contains. It travels with every copy of the counter.
// If the owner fails before it confirms the report, the next owner therefore recognizes the report when it is repeated.
type CountedReport struct {
	Requester, Serial uint64
	Cost              int64 // 0 for a refund
}

const (
	// MaxUnconfirmedReports is how many reports of one partition a node may send before it has their answers. A
	// counter remembers as many reports of each node.
	MaxUnconfirmedReports = 32

	// rememberReportsFor is how long a counter remembers a report, unless its partition is waiting for an owner.
	rememberReportsFor = 5 * time.Minute
	// RepeatRefund is for how long a node may repeat a refund. Any client can cause many refunds, so a counter remembers
	// them only a little longer.
	RepeatRefund       = time.Minute
	rememberRefundsFor = RepeatRefund + 30*time.Second
	// passOnReportsFor is how long a new holder replicates the reports that came with a counter.
	passOnReportsFor = 5 * time.Second

	countedReportBytes = 128 // including an entry of the map
)

// countedReports has the recent reports of a partition's counters. The zero value is empty.
type countedReports struct {
	byCounter shrinkingMap[ID, []rememberedReport]
}

type rememberedReport struct {
	CountedReport
	since int64
}

func (cr *countedReports) has(id ID, requester, serial uint64) bool {
	return slices.ContainsFunc(cr.byCounter.m[id], func(r rememberedReport) bool {
		return r.Requester == requester && r.Serial == serial
	})
}

// add remembers a report, and returns whether it is new. It returns false if memory is short, because new counters
// need the room more.
func (cr *countedReports) add(m *footprint, now int64, id ID, report CountedReport) bool {
	if cr.has(id, report.Requester, report.Serial) || m.table.tight() {
		return false
	}
	list := cr.byCounter.m[id]
	count, oldest := oldestOf(list, report.Requester)
	switch {
	case count < MaxUnconfirmedReports:
		cr.set(m, id, append(list, rememberedReport{report, now}))
	case report.Serial < list[oldest].Serial:
		return false
	default:
		list[oldest] = rememberedReport{report, now}
	}
	return true
}

// oldestOf returns how many reports in the list are from a requester, and the index of the oldest.
func oldestOf(list []rememberedReport, requester uint64) (count, oldest int) {
	for i := range list {
		if list[i].Requester != requester {
			continue
		}
		if count == 0 || list[i].Serial < list[oldest].Serial {
			oldest = i
		}
		count++
	}
	return count, oldest
}

func (cr *countedReports) set(m *footprint, id ID, list []rememberedReport) {
	added := int64(len(list) - len(cr.byCounter.m[id]))
	m.add(countedReportBytes * added)
	m.table.reportIDs.Add(added)
	if len(list) == 0 {
		cr.byCounter.delete(id)
		return
	}
	cr.byCounter.set(id, list)
}

// renew is for a takeover. The reports may have waited for it for any length of time, and the new standby needs them.
func (cr *countedReports) renew(now int64) {
	for _, list := range cr.byCounter.m {
		for i := range list {
			list[i].since = now
		}
	}
}

func (cr *countedReports) clear(m *footprint) {
	for _, list := range cr.byCounter.m {
		m.add(-countedReportBytes * int64(len(list)))
		m.table.reportIDs.Add(-int64(len(list)))
	}
	*cr = countedReports{}
}

// expireReports forgets a counter's old reports.
func (p *partition) expireReports(now int64, id ID) {
	list := p.reports.byCounter.m[id]
	if len(list) == 0 || p.phase == Acquiring || p.phase == Released {
		return
	}
	isOld := func(r rememberedReport) bool {
		age := time.Duration(now - r.since)
		return age > rememberReportsFor || r.Cost == 0 && age > rememberRefundsFor
	}
	p.reports.set(&p.memory, id, slices.DeleteFunc(list, isOld))
}

// exportReports returns the reports that travel with a copy of a counter. A holder leaves out the reports whose senders
// have had the answer, so that batches return to their usual size soon after an outage.
func (p *partition) exportReports(now int64, id ID) (reports []CountedReport) {
	for _, r := range p.reports.byCounter.m[id] {
		if p.phase != Holding || now-r.since < int64(passOnReportsFor) || p.mayBeRepeated(r.CountedReport) {
			reports = append(reports, r.CountedReport)
		}
	}
	return reports
}

func (p *partition) mayBeRepeated(r CountedReport) bool {
	if p.holds == nil {
		return false
	}
	by := p.holds.requesters[r.Requester]
	return by != nil && by.hasSettled(r.Serial)
}
