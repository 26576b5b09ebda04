package metrics

import (
	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// Totals sums the verdicts by rule.
func (c *checks) Totals() map[string]status.Counts {
	totals := map[string]status.Counts{}
	for key, series := range c.series.series.Range {
		labels, n := key.(checkLabels), series.(*counter).sum()
		t := totals[labels.name]
		switch labels.verdict {
		case "allowed":
			t.Allowed += n
		case "denied":
			t.Denied += n
		default:
			t.ShadowDenied += n
		}
		switch labels.source {
		case limit.SourceFallback.String():
			t.Fallback += n
		case limit.SourceLease.String():
			t.Leased += n
		}
		totals[labels.name] = t
	}
	c.callers.setTotals(totals)
	return totals
}

// nearLimit has a series for each rule that admits.
func (c *checks) nearLimit() *meter.Metric {
	return meter.Counters("ringlimit_near_limit_total",
		"Allowed checks that left less than 20% of the limit.",
		[]string{"rule"}, c.addNearLimit)
}

func (c *checks) addNearLimit(s *meter.Scrape) {
	byRule := map[string]uint64{}
	for labels := range *c.series.expected.Load() {
		if labels.verdict == "allowed" {
			byRule[labels.rule] = 0
		}
	}
	for key, series := range c.series.series.Range {
		if labels := key.(checkLabels); labels.verdict == "allowed" {
			for i := range stripes {
				byRule[labels.rule] += series.(*counter).by[i].near.Load()
			}
		}
	}
	for rule, near := range byRule {
		s.Add(float64(near), rule)
	}
}
