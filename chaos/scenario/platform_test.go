package scenario

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"
)

const onPlatform = `about: pods
platform: {sidecars: true, dns: ready, dns_ttl: 5s}
nodes: 1
counters:
  - {name: log, limit: 10, window: 1h, keys: 1}
steps:
  - scale: 4
  - rollout: 25%
  - crashing_release: {pods: 2, crashes: 3}
  - vanish: 1
bounds: {no_new_limit: true, unowned: 10s, unanswered_in_rollout: 10%}
`

func TestReadPlatform(t *testing.T) {
	s, err := Read("x.yaml", []byte(onPlatform))
	if err != nil {
		t.Fatal(err)
	}
	want := Platform{Sidecars: true, OnlyReady: true, TTL: 5 * time.Second}
	if *s.Platform != want || s.Net != Namespaces || !s.Bounds.NoNewLimit || s.Bounds.Unowned != 10*time.Second {
		t.Errorf("the scenario is %+v on %+v", s, s.Platform)
	}
	if got := s.Bounds.UnansweredInRollout; got == nil || *got != (Share{Percent: 10}) {
		t.Errorf("the bound for rollouts is %v", got)
	}
	for i, want := range []*Deploy{{Replicas: 4}, {Surge: 25}, {Crashing: &CrashingRelease{Pods: 2, Crashes: 3}}, {Vanish: 1}} {
		if got := s.Steps[i].Deploy; !reflect.DeepEqual(got, want) {
			t.Errorf("step %d is %+v, want %+v", i, got, want)
		}
	}
}

func TestReadPlatformErrors(t *testing.T) {
	for _, tt := range []struct{ old, new, want string }{
		{"platform:", "# platform:", "steps[0]: needs the scenario's platform"},
		{"dns: ready", "dns: some", `platform.dns: is "some"`},
		{"nodes: 1", "nodes: 1\ndata: true", "data: cannot be combined with platform"},
		{"keys: 1", "keys: 1, durability: disk", "counters[0].durability: cannot be combined with platform"},
		{"window: 1h", "algorithm: concurrency", "counters[0].algorithm: cannot be concurrency"},
		{"vanish: 1", "kill: owner", "steps[3].kill: cannot be combined with platform"},
		{"scale: 4", "scale: -1", "steps[0].scale: must be from 1 to 60"},
		{"25%", "0%", `steps[1].rollout: is "0%"`},
		{"10%", "any", "bounds.unanswered_in_rollout: is no bound"},
		{", crashes: 3", "", "steps[2].crashing_release.crashes: must be from 1 to 10"},
	} {
		_, err := Read("x.yaml", []byte(strings.Replace(onPlatform, tt.old, tt.new, 1)))
		if !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("with %q the error is %v, want %q", tt.new, err, tt.want)
		}
	}
}
