package engine

import (
	"math/bits"
	"testing"

	"github.com/ringlimit/ringlimit/internal/observe/watch"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

func credits(n int) limit.CallerLimit {
	return limit.CallerLimit{Name: "shop-credits", Algorithm: limit.TokenBucket, Limit: int64(n), Window: 30 * day}
}

func TestNumbersTakeNoSlots(t *testing.T) {
	c := newCallerLimits(&Config{Now: func() int64 { return now }})
	for n := range cachedVariants + 100 {
		l := credits(1 + n)
		l.Burst, l.Estimate = int64(5+2*n), int64(n)
		compiled, err := c.compile(l, "")
		if err != nil {
			t.Fatal(err)
		}
		if r := compiled.Rule(); r.Limit != l.Limit || r.Capacity() != l.Burst || r.Estimate != l.Estimate {
			t.Fatalf("%+v is compiled to %+v", l, r)
		}
	}
	if len(c.inUse) != 1 {
		t.Errorf("%d slots are used", len(c.inUse))
	}
	_, err := c.compile(credits(-1), "")
	expectRefusal(t, err, "limit.limit", "")
	if allocations := testing.AllocsPerRun(10, func() { c.compile(credits(7), "") }); allocations != 0 {
		t.Errorf("a cached number takes %v allocations", allocations)
	}
}

func BenchmarkNewNumber(b *testing.B) {
	c := newCallerLimits(&Config{Now: func() int64 { return now }})
	for n := 1; b.Loop(); n++ {
		if _, err := c.compile(credits(n), ""); err != nil {
			b.Fatal(err)
		}
	}
}

func TestABusyClientWithItsOwnNumberDoesNotHideTheOthersFromTheRecorder(t *testing.T) {
	recorder := watch.NewRecorder(watch.Config{Totals: func() map[string]status.Counts { return nil }})
	c := newCallerLimits(&Config{Now: func() int64 { return 0 }, Recorder: recorder})
	for range 1000 {
		c.compile(credits(500), "busy")
	}
	c.compile(credits(5), "ann")
	c.compile(credits(5), "bob")
	clients := map[int64]int{}
	for _, used := range recorder.Report().Numbers[credits(5).Name] {
		clients[used.Limit] = bits.OnesCount64(used.Clients)
	}
	if clients[500] != 1 || clients[5] != 2 {
		t.Errorf("clients by limit: %v", clients)
	}
}
