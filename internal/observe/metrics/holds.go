package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// holdEnds counts how the holds of this node's requests have ended.
type holdEnds struct {
	settled, expired counter
	lost             prometheus.Counter
}

func newHoldEnds() *holdEnds {
	return &holdEnds{lost: prometheus.NewCounter(prometheus.CounterOpts{
		Name: "ringlimit_settles_lost_total",
		Help: "Holds whose final cost may not have been counted. This node tried for at least a minute to report the cost, but the counter's owner did not answer.",
	})}
}

// The sides of what was held on which a cost can be.
const (
	less = iota
	more
	sides
)

func newSettled() *counterVec {
	return newCounterVec("ringlimit_settled_total",
		"Total difference between the reserved and the final cost of this node's requests. If a request reserves 10, a final cost of 7 adds 3 to the series than_held=less, and a final cost of 12 adds 2 to than_held=more. The client is charged the extra cost even if it then exceeds its limit.",
		"rule", "than_held")
}

func (c *checks) settledLabels(r *algorithm.Rule, side int) checkLabels {
	return checkLabels{rule: c.RuleLabel(r.ForMetrics().FullName()), verdict: [sides]string{less: "less", more: "more"}[side]}
}

// HoldEnded counts the end of a hold; see hold.Config. The stripe goes by the partition, as does the lock
// that the caller has just had.
func (m *Metrics) HoldEnded(e hold.End) {
	if e.Expired {
		m.ends.expired.inc(e.Partition)
	} else {
		m.ends.settled.inc(e.Partition)
	}
	if e.Cost == e.Held || e.Rule.Algorithm == limit.Concurrency {
		return
	}
	side, by := less, e.Held-e.Cost
	if by < 0 {
		side, by = more, -by
	}
	at := &m.rules.Load().of(e.Rule).settled[side]
	series := at.Load()
	if series == nil {
		series = m.settled.of(m.settledLabels(e.Rule, side))
		at.Store(series)
	}
	series.by[e.Partition%stripes].Add(uint64(by))
}

// SettlesLost counts settles that were given up.
func (m *Metrics) SettlesLost(n int) { m.ends.lost.Add(float64(n)) }

// holds has the series about holds that are read while somebody scrapes.
type holds struct {
	ends  *holdEnds
	own   func() int
	table func() owner.Stats
}

var (
	holdsDesc = prometheus.NewDesc("ringlimit_holds",
		"Open holds (quota reservations) for requests that this node received. A request has one hold per limit. Each hold stays open until the counter's owner confirms the request's final cost.", nil, nil)
	heldDesc = prometheus.NewDesc("ringlimit_held",
		"Open holds (quota reservations) on the counters that this node owns. Summed over all nodes, this metric roughly equals ringlimit_holds.", nil, nil)
	holdsEndedDesc = prometheus.NewDesc("ringlimit_holds_ended_total",
		"Holds that ended, labeled by cause. The node that received the request (the holder) reports two causes: settle (the caller sent the final cost) and ttl (the hold expired). The counter's owner reports two more: holder_gone (the holder stopped responding) and report (the holder said that it no longer has the hold).",
		[]string{"by"}, nil)
)

// Describe implements prometheus.Collector.
func (h holds) Describe(to chan<- *prometheus.Desc) {
	to <- holdsDesc
	to <- heldDesc
	to <- holdsEndedDesc
}

// Collect implements prometheus.Collector.
func (h holds) Collect(to chan<- prometheus.Metric) {
	table := h.table()
	to <- prometheus.MustNewConstMetric(holdsDesc, prometheus.GaugeValue, float64(h.own()))
	to <- prometheus.MustNewConstMetric(heldDesc, prometheus.GaugeValue, float64(table.Holds))
	for by, n := range map[string]uint64{
		"settle": h.ends.settled.sum(), "ttl": h.ends.expired.sum(), "holder_gone": uint64(table.Abandoned), "report": uint64(table.Struck),
	} {
		to <- prometheus.MustNewConstMetric(holdsEndedDesc, prometheus.CounterValue, float64(n), by)
	}
}
