package engine

import (
	"testing"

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

func BenchmarkNewNumber(b *testing.B) {
	c := newCallerLimits(&Config{Now: func() int64 { return now }})
	for n := 1; b.Loop(); n++ {
		if _, err := c.compile(credits(n)); err != nil {
			b.Fatal(err)
		}
	}
}
