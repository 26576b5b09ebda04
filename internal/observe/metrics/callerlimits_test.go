package metrics

import (
	"strconv"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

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

	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(&c.callers)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]float64{}
	for _, m := range families[0].GetMetric() {
		got[m.GetLabel()[0].GetValue()+" "+m.GetLabel()[1].GetValue()] = m.GetCounter().GetValue()
	}
	if len(got) != 2*(maxLimitNames+1) || got["sms allowed"] != 1 || got["sms denied"] != 1 || got["* allowed"] != 2*maxLimitNames+1 {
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
