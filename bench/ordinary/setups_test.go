package main

import (
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/bench/load"
)

// Every setup starts its real processes, and enforces the workload's limit.
func TestSetups(t *testing.T) {
	binary, err := buildRinglimit(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	patient := &version{binary: binary, env: []string{"RINGLIMIT_DEADLINE=1s", "RINGLIMIT_ENVOY_DEADLINE=1s"}}
	steady := workloads()[0]
	gateways := workloads()[slices.IndexFunc(workloads(), func(w *workload) bool { return w.kind == behindGateway })]
	for _, setup := range slices.Concat(steady.rows, gateways.rows) {
		testSetup(t, &side{setup: setup, version: patient, tls: setup.name == "go"}, true)
	}
	for _, setup := range steady.references {
		testSetup(t, &side{setup: setup}, true)
	}
	for _, setup := range gateways.references {
		testSetup(t, &side{setup: setup}, false)
	}
}

func testSetup(t *testing.T, s *side, limited bool) {
	t.Run(s.name, func(t *testing.T) {
		if _, err := exec.LookPath(s.needs.name); s.needs.name != "" && err != nil {
			t.Skip(err)
		}
		t.Parallel()
		s.dir = t.TempDir()
		defer s.stop()
		if err := s.start(t.Context(), s, &workload{limit: 3, window: 24 * time.Hour, callers: 1}); err != nil {
			t.Fatal(err)
		}
		before, err := s.allowedBehindGateway(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var got tally
		for range 7 { // more than twice the limit, because the rate limit service may start a new minute
			got.count(s.checkers[0](load.Name(0)))
		}
		if got.allowed < 3 || got.allowed+got.denied != 7 || (got.denied > 0) != limited {
			t.Errorf("with a limit of 3: %v", got)
		}
		after, err := s.allowedBehindGateway(t.Context())
		if err != nil || s.hidesFallbacks() && after-before != got.allowed {
			t.Errorf("the nodes' metrics count %d of %d allowed requests, %v", after-before, got.allowed, err)
		}
		if used, err := s.usage(); err != nil || used.server+used.gateway <= 0 {
			t.Errorf("the processes have used %+v, %v", used, err)
		}
	})
}
