package algorithm

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// Version 0.8.0 reads a shipped window with Receive alone.
func TestATotalDoesNotChangeTheShippedWindow(t *testing.T) {
	r := mustRule(t, limit.Spec{Algorithm: limit.FixedWindow, Limit: 9, Calendar: limit.CalendarWeek, Timezone: "Asia/Kathmandu"})
	now := parseTime(t, "2027-01-11 09:00:00 +0545")
	ended, _ := r.Take(State{}, now-int64(24*time.Hour), 7)
	running, _ := r.Take(ended, now, 2)
	total := r.EndedTotal(ended, Mark{}, now)
	if _, end := total.Period(); total.Used != 7 || end.UnixNano() != running.A {
		t.Fatalf("the total is %+v", total)
	}
	for _, s := range []State{ended, running} {
		sent := r.Ship(s, now)
		want := r.Receive(sent, now)
		total.AddTo(&sent)
		var read Shipped
		if _, err := CutShipped(AppendShipped(nil, &sent), &read); err != nil {
			t.Fatal(err)
		}
		if got := r.Receive(read, now); got.A != want.A || got.B != want.B || got.C != want.C || got.Log != nil {
			t.Errorf("the state is %+v, want %+v", got, want)
		}
		if got := r.ReceiveTotal(read, now); got != total {
			t.Errorf("the total is %+v, want %+v", got, total)
		}
	}
}

func FuzzReceiveTotal(f *testing.F) {
	const now = int64(1_800_000_000 * time.Second)
	f.Add(int64(29_990_000), int64(29_999_000), int64(30_009_000), int64(7), int64(2))
	f.Add(int64(-1), int64(1<<40), int64(1<<62), int64(-7), int64(1<<62))
	f.Fuzz(func(t *testing.T, start, end, keptUntil, used, returned int64) {
		r := mustRule(t, limit.Spec{Algorithm: limit.FixedWindow, Limit: 9, Calendar: limit.CalendarDay})
		total := r.ReceiveTotal(Shipped{Log: []Stamp{{At: keptUntil}, {At: end, Cost: used}, {At: start, Cost: returned}}}, now)
		from, to := total.Period()
		if total.Used < 0 || total.Exists() && !from.Before(to) || total.Merge(total) != total {
			t.Errorf("the total is %+v", total)
		}
	})
}
