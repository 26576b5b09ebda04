package scenario

import (
	"fmt"
	"strings"
	"testing"
)

const withInstances = `about: frozen instances
nodes: 3
instances: 6
counters:
  - {name: log, limit: 10, window: 1h, keys: 1}
steps:
  - fill: 10s
`

func TestReadInstances(t *testing.T) {
	s, err := Read("x.yaml", []byte(withInstances))
	if err != nil || s.Instances != 6 {
		t.Fatal(s, err)
	}
	for _, tt := range []struct{ old, new, want string }{
		{"instances: 6", "instances: 9", "instances: must be from 1 to 8"},
		{"nodes: 3", "nodes: 3\nnetwork: namespaces", "instances: need one cluster on loopback"},
		{"keys: 1", "keys: 1, durability: disk", "counters[0].durability: cannot be combined with instances"},
	} {
		_, err := Read("x.yaml", []byte(strings.Replace(withInstances, tt.old, tt.new, 1)))
		if !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("with %q the error is %v, want %q", tt.new, err, tt.want)
		}
	}
}
