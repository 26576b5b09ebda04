package metrics

import (
	"maps"
	"testing"

	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/status"
)

func TestRegion(t *testing.T) {
	var is *status.Region
	registry := meter.NewRegistry(regionMetrics(func() *status.Region { return is })...)
	if families, err := registry.Gather(); err != nil || len(families) > 0 {
		t.Errorf("a cluster that is no region has %v, %v", families, err)
	}

	is = &status.Region{Name: "eu", Borrowing: 7, WaitsFor: []string{"ap"}, Links: []status.Link{
		{Region: "us", Up: true, RoundTripMS: 125}, {Region: "ap", Problem: "connecting"},
	}, Disagreements: []status.Disagreement{{Region: "us", Rule: "quota"}}}
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			name := f.GetName()
			for _, l := range m.GetLabel() {
				name += " " + l.GetName() + "=" + l.GetValue()
			}
			got[name] = m.GetGauge().GetValue()
		}
	}
	want := map[string]float64{
		"ringlimit_region_borrowing":                         7,
		"ringlimit_region_waiting":                           1,
		"ringlimit_region_link_up region=us":                 1,
		"ringlimit_region_link_up region=ap":                 0,
		"ringlimit_region_limits_differ region=us":           1,
		"ringlimit_region_limits_differ region=ap":           0,
		"ringlimit_region_link_round_trip_seconds region=us": 0.125,
	}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
