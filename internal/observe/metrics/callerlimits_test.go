package metrics

import (
	"maps"
	"strconv"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/limit"
)

func TestLimitsInCodeHaveABoundedNumberOfNames(t *testing.T) {
	c := newChecks(false)
	decide := func(name string, allowed bool) {
		c.Decided(&limit.Verdict{Allowed: allowed, Source: limit.SourceOwner, Rule: &limit.Rule{Tier: limit.CallerTier, Name: name}}, 0)
	}
	decide("sms", true)
	for i := range 3 * maxLimitNames {
		decide(strconv.Itoa(i), true)
	}
	decide("sms", false)

	got := seriesAboveZero(t, c.callers.metric())
	if len(got) != maxLimitNames+2 || got["sms allowed"] != 1 || got["sms denied"] != 1 || got["* allowed"] != 2*maxLimitNames+1 {
		t.Errorf("got %v", got)
	}
	totals := c.Totals()
	if sms := totals["(caller)/sms"]; len(totals) != maxLimitNames+1 || sms.Allowed != 1 || sms.Denied != 1 {
		t.Errorf("there are %d totals, and sms has %+v", len(totals), sms)
	}
	if rest := totals["(caller)/*"]; rest.Allowed != 2*maxLimitNames+1 || rest.Denied != 0 {
		t.Errorf("the further limits in code have %+v", rest)
	}
}

// seriesAboveZero returns the counts that are above zero, by the values of their labels.
func seriesAboveZero(t *testing.T, c *meter.Metric) map[string]float64 {
	t.Helper()
	registry := meter.NewRegistry(c)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	counts := map[string]float64{}
	for _, m := range families[0].GetMetric() {
		var labels []string
		for _, label := range m.GetLabel() {
			labels = append(labels, label.GetValue())
		}
		if m.GetCounter().GetValue() > 0 {
			counts[strings.Join(labels, " ")] = m.GetCounter().GetValue()
		}
	}
	return counts
}

func TestADryRunInCodeIsCountedApartFromDenials(t *testing.T) {
	node, remote := newChecks(false), NewRemote()
	for _, l := range []limit.CallerLimit{{Name: "new", Shadow: true}, {Name: "ip"}, {Name: "new", Shadow: true}, {Name: "new"}} {
		rule := &algorithm.Rule{Tier: limit.CallerTier, Name: l.Name}
		rule.Shadow = l.Shadow
		v := limit.Combine([]limit.Verdict{{Rule: rule.Public(), Source: limit.SourceFallback}})
		node.Decided(&v, 0)
		remote.Decided(&limit.Request{Limit: &l}, &v)
	}
	for name, c := range map[string]*checks{"node": node, "remote": remote.checks} {
		want := map[string]float64{"new shadow_denied": 2, "new denied": 1, "ip denied": 1}
		if got := seriesAboveZero(t, c.callers.metric()); !maps.Equal(got, want) {
			t.Errorf("%s: the series by name are %v, want %v", name, got, want)
		}
		want = map[string]float64{"(caller)/* fallback shadow_denied": 2, "(caller)/* fallback denied": 2}
		if got := seriesAboveZero(t, c.series.Metric); !maps.Equal(got, want) {
			t.Errorf("%s: the shared series are %v, want %v", name, got, want)
		}
	}
	if got := node.Totals()["(caller)/new"]; got.ShadowDenied != 2 || got.Denied != 1 {
		t.Errorf("the totals are %+v", got)
	}
}
