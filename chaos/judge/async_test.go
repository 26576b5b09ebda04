package judge

import (
	"testing"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// A key with a limit of 100 is allowed 130 requests, one in each of the first 130 ms.
func TestAsyncMayLoseOnlyTheLastMoments(t *testing.T) {
	for _, tt := range []struct {
		name, durability string
		killedAt         int64
		fails            bool
	}{
		{"40 came just before the kill", scenario.Async, asyncLag + 90*ms, false},
		{"20 came just before the kill", scenario.Async, asyncLag + 110*ms, true},
		{"the default", "auto", asyncLag + 90*ms, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			of := class("fixed_window", 100)
			of.Durability = tt.durability
			c := newCase(of)
			c.admit(4, 130)
			c.History.Mark(history.Event{At: tt.killedAt, Kind: history.Killed})
			expect(t, find(t, Judge(c), "extra admissions by owners"), 30, tt.fails)
		})
	}
}
