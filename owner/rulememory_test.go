package owner

import (
	"runtime"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

const smallMemory = 512 << 10

// ownRule returns a call of the i-th customer, whose limit no other customer has.
func ownRule(t *testing.T, tab *Table, i int) *Call {
	return on(tab, key(i), mustRule(t, per(int64(1000+i), time.Hour, limit.FixedWindow)))
}

func TestRulesOfNewCountersAreBoundedByMemory(t *testing.T) {
	tab := holding(Config{Partitions: 4, Memory: smallMemory})
	tab.rules.bound = 100
	const most = (smallMemory + uncountedRuleBytes) / ruleBytes
	customers := 0
	for ; customers <= most; customers++ {
		if _, err := answer(tab, start, ownRule(t, tab, customers)); err != nil {
			break
		}
	}
	if customers > most || customers < most*3/4 || tab.Stats().Bytes > smallMemory {
		t.Errorf("%d customers take %d bytes", customers, tab.Stats().Bytes)
	}
	if v := decide(t, tab, start, ownRule(t, tab, 0)); v.Remaining != 998 {
		t.Errorf("a known customer: %+v", v)
	}
	check(t, tab)

	tab.Sweep(start+int64(3*time.Hour), 4)
	if left := tab.rules.current.Load().numbers.Len(); left != 0 || tab.memory.rules.Load() != 0 {
		t.Errorf("%d rules with %d bytes outlive their counters", left, tab.memory.rules.Load())
	}
	check(t, tab)
}

func TestChangedRulesAreBoundedByMemory(t *testing.T) {
	shared := mustRule(t, per(5, time.Hour, limit.FixedWindow))
	for name, take := range map[string]func(*Table, *Call) error{
		"alone": func(tab *Table, c *Call) error { return tab.Decide(start, c, new(limit.Verdict)) },
		"in a frame": func(tab *Table, c *Call) error {
			results := make([]Result, 1)
			tab.DecideFrame(start, []Call{*c}, results)
			return results[0].Err
		},
		"in a group": func(tab *Table, c *Call) error {
			second := on(tab, "all", mustRule(t, per(1e6, time.Hour, limit.FixedWindow)))
			second.Joined = true
			results := make([]Result, 2)
			tab.DecideFrame(start, []Call{*c, *second}, results)
			if results[0].Taken != results[1].Taken {
				t.Errorf("half of a group is charged: %+v", results)
			}
			return results[0].Err
		},
	} {
		const customers = 2000
		tab := holding(Config{Partitions: 4, Memory: smallMemory})
		for i := range customers {
			decide(t, tab, start, on(tab, key(i), shared))
		}
		var err error
		for i := range customers {
			err = take(tab, ownRule(t, tab, i))
		}
		if used := tab.Stats().Bytes; err != ErrFull || used > tab.memory.limit(withinMargin) {
			t.Errorf("%s: %v with %d bytes", name, err, used)
		}

		fromFile := mustRule(t, per(7, time.Hour, limit.FixedWindow))
		tab.Learn(fromFile)
		if err := take(tab, on(tab, key(customers-1), fromFile)); err != nil {
			t.Errorf("%s, a rule of the node: %v", name, err)
		}
		check(t, tab)
	}
}

func TestReserveIncludesRules(t *testing.T) {
	tab := holding(Config{Partitions: 4})
	for i := range 2000 {
		decide(t, tab, start, ownRule(t, tab, i))
	}
	tab.SetReserve(Reserve{Owned: 4, Most: 8})
	if used, needed := tab.memory.used.Load(), tab.memory.committed(); needed != 2*used {
		t.Errorf("%d bytes are kept for twice %d", needed, used)
	}
}

func TestRuleBytesMatchTheHeap(t *testing.T) {
	longtest.Skip(t)
	heap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	for _, spec := range []limit.Spec{
		{Algorithm: limit.TokenBucket, Window: time.Hour},
		{Algorithm: limit.FixedWindow, Calendar: limit.CalendarMonth, Timezone: "Europe/Berlin"},
		{Algorithm: limit.FixedWindow, Window: time.Hour, Starts: limit.StartsFirstRequest, Durability: limit.DurabilityDisk},
	} {
		tab := holding(Config{Partitions: 4})
		before := heap()
		for i := range 30_000 {
			spec.Limit = int64(1 + i)
			decide(t, tab, start, on(tab, key(i), mustRule(t, spec)))
		}
		actual := heap() - before
		counted := tab.Stats().Bytes + uncountedRuleBytes
		t.Logf("%+v: %d bytes are counted, and %d are used", spec, counted, actual)
		if actual > counted || actual < counted/2 {
			t.Fail()
		}
	}
}
