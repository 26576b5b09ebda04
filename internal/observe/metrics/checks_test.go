package metrics

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/limit"
)

// named makes a rule of the default tier.
func named(t testing.TB, name string) *algorithm.Rule {
	t.Helper()
	r, err := algorithm.NewRule(limit.Spec{Algorithm: limit.TokenBucket, Limit: 1, Window: time.Second})
	if err != nil {
		t.Fatal(err)
	}
	r.Name, r.Tier = name, "default"
	return r
}

// countsOf is the value of each series of checks by "rule verdict source".
func countsOf(t *testing.T, c *checks) map[string]float64 {
	t.Helper()
	registry := meter.NewRegistry(c.series.Metric)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			l := m.GetLabel() // by name: rule, source, verdict
			all[l[0].GetValue()+" "+l[2].GetValue()+" "+l[1].GetValue()] = m.GetCounter().GetValue()
		}
	}
	return all
}

// Rules that are renamed all the time, each of them used, leave a bounded number of
// series; so do ten thousand that clients have of their own. None that is in use loses
// its count.
func TestSeriesOfChecksAreBounded(t *testing.T) {
	c, steady := newChecks(false), named(t, "steady")
	for i := range 3000 {
		r := named(t, fmt.Sprint("release-", i))
		c.RulesChanged()
		c.RulesKnown([]*algorithm.Rule{steady, r}, nil)
		c.Decided(&limit.Verdict{Rule: r.Public(), Source: limit.SourceOwner}, 0)
		c.Decided(&limit.Verdict{Rule: steady.Public(), Source: limit.SourceOwner}, 0)
	}
	if got := countsOf(t, c); len(got) > 2*maxUnexpected || got[steady.FullName()+" denied owner"] != 3000 {
		t.Errorf("%d series, steady %v", len(got), got[steady.FullName()+" denied owner"])
	}
	var own []*algorithm.Rule
	for i := range 10_000 {
		own = append(own, named(t, fmt.Sprint("cust_", i)))
	}
	c.RulesKnown(own, nil)
	if got := countsOf(t, c); len(got) > 7*maxBegun+maxUnexpected {
		t.Errorf("%d series of rules that were never used", len(got))
	}
}

// BenchmarkDecided is what the count of a verdict costs, beside a counter that needs no
// finding.
func BenchmarkDecided(b *testing.B) {
	c := newChecks(false)
	v := limit.Verdict{Allowed: true, Rule: named(b, "all").Public(), Source: limit.SourceOwner}
	b.Run("by rule", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			c.Decided(&v, 0)
		}
	})
	b.Run("one counter", func(b *testing.B) {
		bare := meter.NewCounter("bare", "")
		for b.Loop() {
			bare.Add(1)
		}
	})
}
