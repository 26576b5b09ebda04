package judge

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// timelines makes a case with one timeline for each node. Each letter is one second's check of key 0, decided by the
// owner (o), the fallback (f) or the deny cache (c). A dot is a second without a check.
func timelines(nodes ...string) *Case {
	sources := map[rune]history.Source{'o': history.Owner, 'f': history.Fallback, 'c': history.DenyCache}
	c := newCase(class("fixed_window", 100))
	for node, timeline := range nodes {
		for second, letter := range timeline {
			if letter != '.' {
				r := verdict(0, int64(second)*1000*ms, false, sources[letter])
				r.Node = uint16(node)
				c.History.Add(r)
			}
		}
	}
	return c
}

func TestTimeWithoutAnOwner(t *testing.T) {
	for timeline, seconds := range map[string]float64{"oooo": 0, "offfo": 2, "ffoffff": 3, "ffcffo": 1, "ff...ff": 1} {
		t.Run(timeline, func(t *testing.T) {
			c := timelines("ooooooo", timeline)
			c.Bounds.Ownerless = 2 * time.Second
			expect(t, find(t, Judge(c), "time without an owner"), 1000*seconds, seconds > 2)
		})
	}
}

func TestTimeWithoutAnOwnerCountsFromTheHealing(t *testing.T) {
	c := timelines("offfffffo")
	c.Bounds.Ownerless = time.Second
	c.History.Mark(history.Event{At: 500 * ms, Kind: history.Cut})
	c.History.Mark(history.Event{At: 4500 * ms, Kind: history.Healed})
	expect(t, find(t, Judge(c), "time without an owner"), 2000, true)
	expect(t, find(t, Judge(c), "during a cut"), 3000, false)
}

func TestRecoveryAtAMajority(t *testing.T) {
	for timeline, seconds := range map[string]float64{"fffooooo": 2, "fffoofoo": 2, "oooofffo": 6, "oo......": 8} {
		t.Run(timeline, func(t *testing.T) {
			c := timelines("oooooooo", "ffffffff", timeline)
			step := &scenario.Expect{For: 8 * time.Second, OwnedWithin: 3 * time.Second}
			c.Expected = []Expected{{Expect: step, Running: &Running{Nodes: []int{0, 1, 2}}}}
			expect(t, find(t, Judge(c), "without an owner, at a majority"), 1000*seconds, seconds > 3)
		})
	}
}

func TestRingChanges(t *testing.T) {
	c := timelines("o")
	for node, owners := range [][]int{{1, 3, 2, 2, 2, 3}, {1, 3, 2, 3, 3, 2}, {1, 3, 2, 3, 2, 3}} {
		for second, n := range owners {
			c.History.Sample(history.Sample{At: int64(second) * 1000 * ms, Node: node, Owners: n})
		}
	}
	step := &scenario.Expect{For: 3 * time.Second, RingChanges: new(1)}
	c.Expected = []Expected{{Expect: step, From: 2000 * ms, Running: &Running{Nodes: []int{0, 1, 2}}}}
	expect(t, find(t, Judge(c), "changes of the ring"), 2, true)
}

func TestTimeWithoutAnOwnerAtAnyNode(t *testing.T) {
	for _, tt := range []struct {
		name      string
		timelines []string
		seconds   float64
	}{
		{"the outage outlasts each pod", []string{"off", "...ff", ".....ffo"}, 5},
		{"one pod reaches the owner", []string{"off", "...of", ".....ffo"}, 2},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := timelines(tt.timelines...)
			c.Bounds.Ownerless, c.Bounds.Unowned = 2*time.Second, 2*time.Second
			expect(t, find(t, Judge(c), "time without an owner, longest"), 1000, false)
			expect(t, find(t, Judge(c), "at any node"), 1000*tt.seconds, tt.seconds > 2)
		})
	}
}
