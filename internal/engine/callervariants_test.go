package engine

import (
	"testing"
	"time"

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
		compiled, err := c.compile(l)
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
	_, err := c.compile(credits(-1))
	expectRefusal(t, err, "limit.limit", "")
	if allocations := testing.AllocsPerRun(10, func() { c.compile(credits(7)) }); allocations != 0 {
		t.Errorf("a cached number takes %v allocations", allocations)
	}
}

func TestRefusalIsReportedAndEndsWithinMinutes(t *testing.T) {
	clock := now
	e := newEngine()
	e.cfg.Now = func() int64 { return clock }
	withWindow := func(n int) error {
		l := credits(5)
		l.Window += time.Duration(n) * time.Second
		_, err := e.callers.compile(l)
		return err
	}
	for round := range 3 { // the counters of earlier rounds have not expired
		for n := range maxCallerLimits {
			if err := withWindow(round*maxCallerLimits + n); err != nil {
				t.Fatal(err)
			}
		}
		if err := e.RefusedLimit(); err != nil {
			t.Fatalf("before a refusal: %v", err)
		}
		expectRefusal(t, withWindow(-1), "limit", "one too many")
		clock += int64(refusalShown)
		expectRefusal(t, e.RefusedLimit(), "limit", "shop-credits")
		clock++
	}
}

func BenchmarkNewNumber(b *testing.B) {
	c := newCallerLimits(&Config{Now: func() int64 { return now }})
	for n := 1; b.Loop(); n++ {
		if _, err := c.compile(credits(n)); err != nil {
			b.Fatal(err)
		}
	}
}
