package scenario

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

const frozen = `about: a frozen zone
nodes: 4
zones: [east, west]
counters:
  - {name: log, limit: 10, window: 1h, keys: 1}
steps:
  - freeze: 0 2
  - reset_keys: 5s
  - resume: 0
bounds: {keeps_usage: true}
`

func TestReadFreeze(t *testing.T) {
	s, err := Read("x.yaml", []byte(frozen))
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(s.Zones, []string{"east", "west"}) || !s.Bounds.KeepsUsage {
		t.Errorf("the scenario is %+v", s)
	}
	if s.Steps[0].Freeze != "0 2" || s.Steps[1].ResetKeys != 5*time.Second || s.Steps[2].Resume != "0" {
		t.Errorf("the steps are %+v", s.Steps)
	}
}

func TestReadFreezeErrors(t *testing.T) {
	for _, tt := range []struct{ old, new, want string }{
		{"west", "far west", `zones[1]: "far west" is not a zone name`},
		{"freeze: 0 2", "freeze: east", `steps[0].freeze: is "east"`},
		{"5s", "soon", `steps[1].reset_keys: is "soon"`},
	} {
		_, err := Read("x.yaml", []byte(strings.Replace(frozen, tt.old, tt.new, 1)))
		if !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("with %q the error is %v, want %q", tt.new, err, tt.want)
		}
	}
}
