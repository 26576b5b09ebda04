package owner

import (
	"errors"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// A call that was hashed before the seed changed makes no counter: nobody would find it again. Nor is
// anything charged of its group.
func TestCallsOfAnEarlierSeed(t *testing.T) {
	place := NewSharedSeed(7)
	tab := holding(Config{Partitions: 4, Seed: place})
	rule := mustRule(t, per(5, time.Hour, limit.FixedWindow))
	if v, err := answer(tab, start, on(tab, "before", rule)); err != nil || !v.Allowed {
		t.Fatalf("%+v, %v", v, err)
	}
	late, other := on(tab, "late", rule), on(tab, "before", rule)
	place.Set(8)
	if _, err := answer(tab, start, late); !errors.Is(err, ErrNotHolder) {
		t.Errorf("a call of before: %v", err)
	}
	late.Joined = true
	results := make([]Result, 2)
	tab.DecideFrame(start, []Call{*other, *late}, results)
	if !errors.Is(results[0].Err, ErrNotHolder) || !errors.Is(results[1].Err, ErrNotHolder) {
		t.Errorf("a group with one: %+v", results)
	}
	if v, _ := answer(tab, start, other); v.Remaining != 3 {
		t.Errorf("%d left, want 3: the group was charged", v.Remaining)
	}
	late.Joined, late.ID = false, place.ID(late.Counter)
	if _, err := answer(tab, start, late); err != nil || tab.Stats().Counters != 2 {
		t.Errorf("hashed anew: %v, %d counters", err, tab.Stats().Counters)
	}
}
