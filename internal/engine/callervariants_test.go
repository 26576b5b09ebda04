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
	for n := range cachedCallerLimits + 100 {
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

func TestANumberForEachCustomerIsCompiledOnce(t *testing.T) {
	const customers = 20_000
	c := newCallerLimits(&Config{Now: func() int64 { return now }})
	checkAll := func() {
		for n := 1; n <= customers; n++ {
			compiled, err := c.compile(credits(n), "")
			if err != nil || compiled.Rule().Limit != int64(n) {
				t.Fatalf("the limit %d is compiled wrongly; the error is %v", n, err)
			}
		}
	}
	if allocations := testing.AllocsPerRun(1, checkAll); allocations != 0 {
		t.Errorf("known numbers take %v allocations", allocations)
	}
	if samples := c.inUse[slotOf(credits(1))].samples.taken.Load(); samples != samplesOfLimit {
		t.Errorf("%d samples were taken in one second", samples)
	}
}

func TestAFullVariantCacheStartsAfresh(t *testing.T) {
	c := newVariantCache()
	for n := range cachedVariants + 1 {
		c.put(&variant{limit: credits(n)})
		c.put(&variant{limit: credits(n)})
	}
	if c.count != 1 || c.find(new(credits(0))) != nil || c.find(new(credits(cachedVariants))) == nil {
		t.Errorf("the cache has %d variants, want only the last", c.count)
	}
}

func BenchmarkNumberForEachCustomer(b *testing.B) {
	c := newCallerLimits(&Config{Now: func() int64 { return now }})
	for n := 0; b.Loop(); n++ {
		if _, err := c.compile(credits(1+n%20_000), ""); err != nil {
			b.Fatal(err)
		}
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
