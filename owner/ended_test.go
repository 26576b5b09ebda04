package owner

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// A used-up counter moves around the end of its window, between nodes whose clocks differ. It gets a new limit
// exactly when the window is over by both clocks.
func TestLawAMoveDoesNotReopenAWindow(t *testing.T) {
	end := time.Date(2027, time.March, 1, 0, 0, 0, 0, time.UTC).UnixNano()
	specs := []limit.Spec{
		{Algorithm: limit.FixedWindow, Limit: 5, Window: time.Minute},
		{Algorithm: limit.FixedWindow, Limit: 5, Calendar: limit.CalendarMonth},
	}
	millis := func(t *rapid.T, most int64, label string) int64 {
		return rapid.Int64Range(-most, most).Draw(t, label) * int64(time.Millisecond)
	}
	rapid.Check(t, func(t *rapid.T) {
		rule, err := algorithm.NewRule(rapid.SampledFrom(specs).Draw(t, "rule"))
		if err != nil {
			t.Fatal(err)
		}
		holder := func() *Table {
			table := NewTable(Config{Partitions: 1, Now: func() int64 { return end - int64(time.Hour) }})
			table.SetPhase(0, Holding)
			return table
		}
		takeAll := func(table *Table, now int64) bool {
			name := []byte("alice")
			call := Call{ID: Seed(1).ID(name), Charge: algorithm.Charge{Counter: name, Rule: rule, Cost: rule.Limit}}
			var v limit.Verdict
			if err := table.Decide(now, &call, &v); err != nil {
				t.Fatal(err)
			}
			return v.Allowed
		}
		sentAt := end + millis(t, 2000, "sent after the end")
		receivedAt := sentAt + millis(t, 1000, "the receiver's clock is ahead")

		sender := holder()
		takeAll(sender, end-int64(10*time.Second))
		sender.Sweep(sentAt, 1)
		entries, _, _ := sender.Export(0, sentAt, 0, 10)
		receiver := holder()
		if err := receiver.Import(0, receivedAt, entries); err != nil {
			t.Fatal(err)
		}

		isOver := min(sentAt, receivedAt) >= end
		if allowed := takeAll(receiver, receivedAt); allowed != isOver {
			t.Fatalf("allowed is %v, want %v", allowed, isOver)
		}
		if !isOver && !takeAll(receiver, end+int64(time.Second)) {
			t.Fatal("the next window does not have the whole limit")
		}
	})
}
