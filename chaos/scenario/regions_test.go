package scenario

import (
	"strings"
	"testing"
	"time"
)

const planet = `about: two regions
nodes: 2
regions: [{name: eu, weight: 2}, {name: us, weight: 1, later: true}]
link_delay: 75ms
counters:
  - {name: log, scope: global, algorithm: sliding_window_log, limit: 100, window: 10s, keys: 1}
steps:
  - load: {steady: 10, regions: {eu: 9}}
  - region: {name: us, do: list}
  - links: cut
  - expect: {for: 3s, least: {all: 50%}, most: {us: 7}, leased: 90%}
bounds: {every_window: true, latency: 50ms}
`

func TestReadRegions(t *testing.T) {
	s, err := Read("x.yaml", []byte(planet))
	if err != nil {
		t.Fatal(err)
	}
	if s.Regions[1] != (Region{"us", 1, true}) || s.LinkDelay != 75*time.Millisecond || s.Counts[0].Scope != Global ||
		!s.Bounds.EveryWindow || s.Bounds.Latency != 50*time.Millisecond {
		t.Errorf("%+v", s)
	}
	if s.Steps[0].Load.Regions["eu"] != 9 || *s.Steps[1].Region != (RegionStep{"us", ListRegion}) || s.Steps[2].Links != LinksCut {
		t.Errorf("%+v", s.Steps)
	}
	if e := s.Steps[3].Expect; e.For != 3*time.Second || e.Least[Everywhere].Percent != 50 || e.Most["us"].Count != 7 || e.Leased != 90 {
		t.Errorf("%+v", e)
	}
}

func TestReadRegionsErrors(t *testing.T) {
	for _, tt := range []struct{ old, new, want string }{
		{"name: us, weight", "name: eu, weight", `regions[1].name: "eu" is no name for a region, or is there twice`},
		{"weight: 2", "weight: 0", "regions[0].weight: must be from 1 to 100"},
		{"nodes: 2", "nodes: 9", "regions: have 18 nodes together"},
		{"nodes: 2", "nodes: 2\nnetwork: switch", "steps[2].links: needs network: loopback"},
		{"nodes: 2", "nodes: 2\nstart: together", "regions: do not go with start"},
		{"leased: 90%", "owned_within: 3s", "steps[3].expect.owned_within: must be shorter than for"},
		{"leased: 90%", "ring_changes: -1", "steps[3].expect.ring_changes: must be from 0"},
		{"regions: [", "# [", "steps[2].links: needs the scenario's regions"},
		{"scope: global", "scope: world", "counters[0].scope: is \"world\""},
		{"{eu: 9}", "{ap: 9}", `steps[0].load.regions: "ap" is none of the scenario's regions`},
		{"do: list", "do: drop", `steps[1].region.do: is "drop"`},
		{"for: 3s, ", "", "steps[3].expect.for: is missing"},
		{"{us: 7}", "{us: any}", "steps[3].expect.most.us: is no bound"},
		{"90%", "90", "steps[3].expect.leased: is \"90\"; it must be a percentage"},
		{", least: {all: 50%}, most: {us: 7}, leased: 90%", "", "steps[3].expect: expects nothing"},
	} {
		_, err := Read("x.yaml", []byte(strings.Replace(planet, tt.old, tt.new, 1)))
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %v; want %q", tt.new, err, tt.want)
		}
	}
}
