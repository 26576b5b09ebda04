package scenario

import (
	"strings"
	"testing"
	"time"
)

const withHolds = `about: x
nodes: 3
holds: {shortest: 20ms, longest: 5s, clients: 2, at: [1]}
counters:
  - {name: parallel, algorithm: concurrency, limit: 4, keys: 1}
  - {name: tokens, algorithm: fixed_window, limit: 100, window: 1h, reserve: 20, keys: 1}
steps:
  - kill_clients: 1
  - expect: {for: 2s, free: 1s}
bounds: {free: 3s}
`

func TestReadHolds(t *testing.T) {
	s, err := Read("x.yaml", []byte(withHolds))
	if err != nil {
		t.Fatal(err)
	}
	if s.Holds.Longest != 5*time.Second || s.Counts[1].Reserve != 20 || s.Steps[0].KillClients != 1 ||
		s.Steps[1].Expect.Free != time.Second || s.Bounds.Free != 3*time.Second {
		t.Errorf("read %+v", s)
	}
	for _, tt := range []struct{ old, new, want string }{
		{"holds: {", "# {", "holds: is missing"},
		{"longest: 5s", "longest: 5ms", "holds.longest: is less than shortest"},
		{"at: [1]", "at: [3]", "holds.at[0]: must be from 0 to 2"},
		{"clients: 2, ", "", "holds.at: needs clients"},
		{", clients: 2, at: [1]", "", "kill_clients: needs holds with clients"},
		{"kill_clients: 1", "kill_clients: 3", "kill_clients: must be from 1 to 2"},
		{"nodes: 3", "nodes: 3\nnetwork: namespaces", "holds.clients: reach nodes on loopback only"},
		{"limit: 4", "limit: 4, window: 1s", "counters[0]: is a concurrency limit"},
		{"reserve: 20", "reserve: 101", "counters[1].reserve: must be from 0 to 100"},
		{"for: 2s, ", "", "expect.for: is missing"},
	} {
		_, err := Read("x.yaml", []byte(strings.Replace(withHolds, tt.old, tt.new, 1)))
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%q: %v; want %q", tt.new, err, tt.want)
		}
	}
}
