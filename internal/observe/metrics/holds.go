package metrics

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/limit"
)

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
		m.holdsExpired.inc(e.Partition)
	} else {
		m.holdsSettled.inc(e.Partition)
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
func (m *Metrics) SettlesLost(n int) { m.settlesLost.Add(int64(n)) }

func (m *Metrics) holdMetrics() []*meter.Metric {
	return []*meter.Metric{
		m.settlesLost.Metric,
		meter.GaugeFunc("ringlimit_holds",
			"Open holds (quota reservations) for requests that this node received. A request has one hold per limit. Each hold stays open until the counter's owner confirms the request's final cost.",
			func() float64 { return float64(m.node.Holds()) }),
		meter.GaugeFunc("ringlimit_held",
			"Open holds (quota reservations) on the counters that this node owns. Summed over all nodes, this metric roughly equals ringlimit_holds.",
			func() float64 { return float64(m.node.Counters().Holds) }),
		meter.Counters("ringlimit_holds_ended_total",
			"Holds that ended, labeled by cause. The node that received the request (the holder) reports two causes: settle (the caller sent the final cost) and ttl (the hold expired). The counter's owner reports two more: holder_gone (the holder stopped responding) and report (the holder said that it no longer has the hold).",
			[]string{"by"}, m.addHoldsEnded),
	}
}

func (m *Metrics) addHoldsEnded(s *meter.Scrape) {
	table := m.node.Counters()
	s.Add(float64(m.holdsSettled.sum()), "settle")
	s.Add(float64(m.holdsExpired.sum()), "ttl")
	s.Add(float64(table.Abandoned), "holder_gone")
	s.Add(float64(table.Struck), "report")
}
