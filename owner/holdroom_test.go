package owner

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// crowd takes slots of a concurrency limit that only the memory bounds.
type crowd struct{ *desk }

func newCrowd(memory int64) crowd {
	rule, _ := algorithm.NewRule(limit.Spec{Algorithm: limit.Concurrency, Limit: 100_000})
	d := newDesk(rule)
	d.memory.max = memory
	return crowd{d}
}

func (c crowd) call(counter string, kind algorithm.HoldKind) *Call {
	c.serial++
	charge := algorithm.Charge{Counter: []byte(counter), Rule: c.rule, Cost: 1, Mode: algorithm.Take}
	charge.Hold = algorithm.HoldRef{Requester: 7, Serial: c.serial, Kind: kind}
	return &Call{ID: Seed(1).ID(charge.Counter), Charge: charge}
}

func (c crowd) decide(t *testing.T, call *Call) (v limit.Verdict) {
	t.Helper()
	if err := c.Decide(c.now, call, &v); err != nil {
		t.Fatal(err)
	}
	return v
}

// fill takes slots of the counter until one is denied, and returns how many it got.
func (c crowd) fill(t *testing.T, counter string) (holds int) {
	t.Helper()
	for ; ; holds++ {
		if v := c.decide(t, c.call(counter, algorithm.Exact)); !v.Allowed {
			if v.Reason != limit.TooManyHolds {
				t.Fatalf("%+v after %d holds", v, holds)
			}
			return holds
		}
	}
}

func TestHoldsLeaveMemoryForOtherHoldsAndForCounters(t *testing.T) {
	const memory = 1 << 20
	c := newCrowd(memory)
	first := c.fill(t, "first")
	if held := c.memory.held.Load(); held < memory/11 || held > memory/10+holdBytes {
		t.Errorf("the %d holds of one counter take %d bytes", first, held)
	}
	if second := c.fill(t, "second"); second < first*3/4 {
		t.Errorf("a second counter gets %d holds, and the first got %d", second, first)
	}
	for i := range 100 {
		c.fill(t, fmt.Sprint(i))
	}
	if held := c.memory.held.Load(); held > memory/2+sumBytes {
		t.Errorf("all holds take %d bytes", held)
	}

	another := c.call("first", algorithm.Exact)
	if v := c.decide(t, another); v.Allowed || v.Reason != limit.TooManyHolds {
		t.Errorf("another hold gets %+v", v)
	}
	before := c.Stats().Holds
	c.decide(t, c.call("first", algorithm.Resumed))
	c.ImportHolds(0, c.now, []Hold{{Requester: 8, Serial: 1, State: Running, ID: another.ID, Name: another.Counter, Rule: c.rule, Units: 1}})
	if got := c.Stats().Holds - before; got != 2 {
		t.Errorf("%d of 2 running requests were entered", got)
	}
	c.SetPhase(0, None)
	if used, held := c.memory.used.Load(), c.memory.held.Load(); used != 0 || held != 0 {
		t.Errorf("an empty table counts %d bytes, %d of them for holds", used, held)
	}
}

func TestALargeConcurrencyLimitFitsTheDefaultMemory(t *testing.T) {
	c := newCrowd(DefaultMemory)
	for i := range c.rule.Limit {
		if v := c.decide(t, c.call("everyone", algorithm.Exact)); !v.Allowed {
			t.Fatalf("%+v after %d holds", v, i)
		}
	}
}

func TestCountersThatFillTheMemoryLeaveRoomForHolds(t *testing.T) {
	c := newCrowd(1 << 20)
	c.decide(t, c.call("known", algorithm.Exact))
	c.memory.add(2 << 20)
	if holds := c.fill(t, "known"); holds < 50 {
		t.Errorf("only %d holds fit", holds)
	}
}

func TestHoldsAreCountedAtTheirRealSize(t *testing.T) {
	longtest.Skip(t)
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	for _, counters := range []int{1, 30_000} {
		before := heap()
		c := newCrowd(DefaultMemory)
		compare := func(what string) {
			c.TendHolds(c.now, func(uint64) (int64, time.Duration) { return c.now, time.Hour })
			actual, counted := heap()-before, c.Stats().Bytes
			t.Logf("%d counters, %s: %d bytes are counted, and the heap has %d", counters, what, counted, actual)
			if counted < actual*2/3 || counted > actual*2 {
				t.Error("the count is too far off")
			}
		}
		for i := range 30_000 {
			c.decide(t, c.call(fmt.Sprint(i%counters), algorithm.Exact))
		}
		compare("30,000 running")
		for i := range 27_000 {
			c.settle(uint64(i+1), 0)
		}
		compare("3,000 running")
		for i := range 20_000 {
			c.settle(uint64(1e6+64*i), 0)
		}
		compare("scattered serials settled")
	}
}

func TestHoldsAndCountersShareTheMargin(t *testing.T) {
	m := memory{max: 1 << 20}
	m.add(m.limit(withinMargin))
	if free, want := m.freeForHolds(), m.max+m.max/marginDivisor-m.used.Load(); free != want || free <= 0 {
		t.Errorf("%d bytes are free for holds, want %d", free, want)
	}
}
