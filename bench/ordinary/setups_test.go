package main

import (
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/testbed"
	"github.com/ringlimit/ringlimit/bench/internal/traffic"
)

// Every setup starts its real processes, and enforces the workload's limit.
func TestSetups(t *testing.T) {
	binary, err := testbed.BuildRinglimit(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	patient := &version{binary: binary, env: []string{"RINGLIMIT_DEADLINE=1s", "RINGLIMIT_ENVOY_DEADLINE=1s"}}
	steady := firstWorkload(direct)
	gateways := firstWorkload(behindGateway)
	for _, setup := range slices.Concat(steady.rows, gateways.rows) {
		testSetup(t, &side{setup: setup, version: patient, tls: setup.name == "go"}, direct, true)
	}
	for _, setup := range firstWorkload(unreplicated).rows {
		testSetup(t, &side{setup: setup, version: patient}, unreplicated, true)
	}
	for _, setup := range steady.references {
		testSetup(t, &side{setup: setup}, direct, true)
	}
	for _, setup := range gateways.references {
		testSetup(t, &side{setup: setup}, behindGateway, false)
	}
	quotas := firstWorkload(production)
	zones := quotas.rows[0]
	zones.name += "-zones"
	for _, setup := range slices.Concat(quotas.rows, []setup{zones}, quotas.references) {
		s := &side{setup: setup, version: patient}
		if setup.name == zones.name || setup.name == "wait" {
			s.roundTrip = time.Millisecond
		}
		testSetup(t, s, production, true)
	}
}

func firstWorkload(k kind) *workload {
	all := workloads()
	return all[slices.IndexFunc(all, func(w *workload) bool { return w.kind == k })]
}

func testSetup(t *testing.T, s *side, k kind, limited bool) {
	t.Run(s.name, func(t *testing.T) {
		if _, err := exec.LookPath(s.needs.Name); s.needs.Name != "" && err != nil {
			t.Skip(err)
		}
		t.Parallel()
		s.bed.Dir = t.TempDir()
		defer s.stop()
		if err := s.start(t.Context(), s, &workload{kind: k, limit: 3, window: 24 * time.Hour, callers: 1}); err != nil {
			t.Fatal(err)
		}
		before, err := s.allowedInMetrics(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var got traffic.Tally
		for range 7 { // more than twice the limit, because the rate limit service may start a new minute
			got.Count(s.checkers[0](traffic.KeyName(0)))
		}
		if got.Allowed < 3 || got.Allowed+got.Denied != 7 || (got.Denied > 0) != limited {
			t.Errorf("with a limit of 3: %v", got)
		}
		after, err := s.allowedInMetrics(t.Context())
		if err != nil || s.hidesFallbacks && after.since(before) != got.Allowed {
			t.Errorf("the nodes' metrics count %d of %d allowed requests, %v", after.since(before), got.Allowed, err)
		}
		if used, err := s.usage(); err != nil || used.Server+used.Gateway <= 0 {
			t.Errorf("the processes have used %+v, %v", used, err)
		}
	})
}
