package judge

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/keyspace"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// slotModel counts by looking at every record, moment after moment.
type slotModel []*history.Record

func (m slotModel) running(at int64) (n int) {
	for _, r := range m {
		if r.Allowed && r.Source == history.Owner && r.Return <= at && at < r.End {
			n++
		}
	}
	return n
}

func (m slotModel) vacant(refusal *history.Record, limit int) (took int64) {
	maybe, first := 0, refusal.Call
	for _, r := range m {
		first = min(first, r.Call)
		if (r.Allowed || r.Source != history.Owner) && r.Call <= refusal.Return && refusal.Call < max(r.Return, r.End) {
			maybe++
		}
	}
	for at := refusal.Call; maybe < limit && at > first && m.running(at-1) < limit; at-- {
		took++
	}
	return took
}

func TestUnderWayAgainstModel(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		var m slotModel
		for range 1 + random.IntN(30) {
			r := &history.Record{Call: random.Int64N(100), Allowed: random.IntN(2) == 0}
			r.Return, r.Source = r.Call+1+random.Int64N(3), []history.Source{history.Owner, history.Owner, history.Fallback}[random.IntN(3)]
			if r.Allowed {
				r.End = r.Return + random.Int64N(40)
			}
			m = append(m, r)
		}
		limit := 1 + random.IntN(4)
		u := newUnderWay(m, limit)
		for _, r := range m {
			beyond, vacant := 0, int64(0)
			if r.Source == history.Owner && r.End > r.Return {
				beyond = max(0, m.running(r.Return)-limit)
			} else if r.Source == history.Owner && !r.Allowed {
				vacant = m.vacant(r, limit)
			}
			if u.beyond(r) != beyond || u.vacant(r) != vacant {
				t.Fatalf("seed %d, %+v: beyond %d, vacant %d; want %d, %d", seed, *r, u.beyond(r), u.vacant(r), beyond, vacant)
			}
		}
	}
}

func TestSlots(t *testing.T) {
	const s = int64(time.Second)
	runs := func(node uint16, from, to int64) history.Record {
		return history.Record{Call: from*s - 1, Return: from * s, End: to * s, Node: node, Source: history.Owner, Allowed: true}
	}
	denied := func(at int64) history.Record {
		return history.Record{Call: at * s, Return: at*s + 1, Source: history.Owner}
	}
	during := func(begin, end history.Kind, node int) []history.Event {
		return []history.Event{{At: 3 * s, Kind: begin, Node: node}, {At: 6 * s, Kind: end, Node: node}}
	}
	cut, pause := during(history.Cut, history.Healed, history.NoNode), during(history.Paused, history.Resumed, 1)
	type all = []history.Record
	for _, tt := range []struct {
		name   string
		more   all // than a limit of 2 that is full from second 1 to 20, by nodes 0 and 1
		events []history.Event
		broken string
	}{
		{"a slot changes hands", all{runs(0, 20, 30)}, nil, ""},
		{"one too many", all{runs(0, 4, 5)}, nil, "beyond the limit"},
		{"the limit again in a cut", all{runs(0, 4, 9), runs(0, 5, 9)}, cut, ""},
		{"one too many after those from before a cut have ended", all{runs(0, 21, 25), runs(0, 22, 25), runs(1, 23, 25)}, cut[:1], "beyond what a cut"},
		{"more than that", all{runs(0, 4, 9), runs(0, 4, 9), runs(0, 5, 9)}, cut, "beyond what a cut"},
		{"one too many long after a cut", all{runs(0, 10, 11)}, cut, "beyond what a cut"},
		{"what a paused node held", all{runs(0, 4, 9)}, pause, ""},
		{"more than it held", all{runs(0, 4, 9), runs(0, 5, 9)}, pause, "beyond what a cut"},
		{"a slot comes back in time", all{denied(22)}, nil, ""},
		{"one is lost while the other changes hands", all{runs(0, 20, 24), runs(0, 24, 30), denied(25)}, nil, "taken by nobody"},
	} {
		class := scenario.Class{Name: "c", Algorithm: scenario.Concurrency, Limit: 2, OnFailure: "deny", Keys: 1}
		c := &Case{Keys: keyspace.New([]scenario.Class{class}), History: history.New(), Bounds: scenario.Bounds{Free: 3 * time.Second}}
		c.History.Add(append(tt.more, runs(0, 1, 20), runs(1, 1, 20), denied(2))...)
		for _, e := range tt.events {
			c.History.Mark(e)
		}
		broken := slices.DeleteFunc(Judge(c), func(l Line) bool { return !l.Broken() })
		if tt.broken == "" && len(broken) > 0 || tt.broken != "" && (len(broken) != 1 || !strings.Contains(broken[0].Name, tt.broken)) {
			t.Errorf("%s: broken are %+v; want %q", tt.name, broken, tt.broken)
		}
	}
}
