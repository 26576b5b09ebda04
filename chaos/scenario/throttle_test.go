package scenario

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

const throttled = `about: slow nodes
nodes: 3
counters:
  - {name: busy, limit: 1000, window: 1s, keys: 1, never_full: true}
steps:
  - fill_at_each_node: 5s
  - throttle: {nodes: all, percent: 10, for: 2s}
bounds: {stays_used_up: true}
`

func TestReadThrottle(t *testing.T) {
	s, err := Read("x.yaml", []byte(throttled))
	if err != nil {
		t.Fatal(err)
	}
	if !s.Throttles || !s.Counts[0].NeverFull || !s.Bounds.StaysUsedUp {
		t.Errorf("the scenario is %+v", s)
	}
	fill, throttle := *s.Steps[0].Fill, *s.Steps[1].Throttle
	if fill != (Fill{5 * time.Second, true}) || throttle != (Throttle{All, 10, 2 * time.Second}) {
		t.Errorf("the steps are %+v and %+v", fill, throttle)
	}
}

func TestReadThrottleErrors(t *testing.T) {
	for _, tt := range []struct{ old, new, want string }{
		{"percent: 10", "percent: 0", "throttle.percent: must be from 1 to 100, is 0"},
		{"nodes: 3", "nodes: 3\ncgroup_memory: 64MiB", "cgroup_memory: cannot be combined with the step throttle"},
	} {
		_, err := Read("x.yaml", []byte(strings.Replace(throttled, tt.old, tt.new, 1)))
		if !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("with %q the error is %v, want %q", tt.new, err, tt.want)
		}
	}
}
