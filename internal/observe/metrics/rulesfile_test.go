package metrics

import (
	"maps"
	"testing"

	"github.com/ringlimit/ringlimit/internal/observe/meter"
)

// A rule file is in one state at most, and its node names each node that it waits for.
func TestRulesFile(t *testing.T) {
	for _, c := range []struct {
		state    string
		waitsFor []string
		want     map[string]float64
	}{
		{"waiting", []string{"b", "c"}, map[string]float64{"waiting": 1, "applied": 0, "broken": 0, "b": 1, "c": 1}},
		{"broken", nil, map[string]float64{"waiting": 0, "applied": 0, "broken": 1}},
		{"", nil, map[string]float64{"waiting": 0, "applied": 0, "broken": 0}},
	} {
		registry := meter.NewRegistry(rulesFileMetrics(func() (string, []string) { return c.state, c.waitsFor })...)
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		got := map[string]float64{}
		for _, f := range families {
			for _, m := range f.GetMetric() {
				got[m.GetLabel()[0].GetValue()] = m.GetGauge().GetValue()
			}
		}
		if !maps.Equal(got, c.want) {
			t.Errorf("%q: %v, want %v", c.state, got, c.want)
		}
	}
}
