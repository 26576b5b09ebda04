package owner

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// resetAbsent resets 2,000 counters that do not exist.
func (s single) resetAbsent(now int64, prefix string) {
	for i := range 2000 {
		c := with(on(s.Table, prefix+key(i), s.rule), algorithm.Refund, limit.MaxCost)
		if v := decide(s.t, s.Table, now, c); !v.Allowed || v.Remaining != s.rule.Capacity() {
			s.t.Fatalf("a reset returns %+v", v)
		}
	}
}

func TestTombstonesAreBounded(t *testing.T) {
	const memory = 4 << 20
	for _, prefix := range []string{"", strings.Repeat("long", 500)} {
		rule, now := perMinute(t, limit.FixedWindow, 1000), minuteStart
		holder := single{holding(Config{Partitions: 1, Memory: memory}), t, rule}
		holder.resetAbsent(now, prefix)
		full := holder.Stats()
		if full.Marks == 0 || full.Bytes > memory/tombstoneDivisor || full.Refused > 0 {
			t.Fatalf("after the flood: %+v", full)
		}

		// A move does not renew the budget.
		entries, _, _ := holder.Export(0, now, 0, 2000)
		holder.through(None, Holding).merge(now, Copied, dated{now, entries}).resetAbsent(now, prefix+"more")
		if marks := holder.Stats().Marks; marks != full.Marks {
			t.Errorf("%d marks after a move, want %d", marks, full.Marks)
		}

		// Refunds and resets of used counters still get marks.
		for name, units := range map[string]int64{"refunded": 1, "reset": limit.MaxCost} {
			decide(t, holder.Table, now, on(holder.Table, name, rule))
			decide(t, holder.Table, now, with(on(holder.Table, name, rule), algorithm.Refund, units))
		}
		if marks := holder.Stats().Marks; marks != full.Marks+2 {
			t.Errorf("%d marks, want %d", marks, full.Marks+2)
		}

		now += int64(2 * time.Minute)
		holder.Sweep(now, 1)
		holder.resetAbsent(now, prefix)
		if marks := holder.Stats().Marks; marks != full.Marks {
			t.Errorf("%d marks in a later window, want %d", marks, full.Marks)
		}
		check(t, holder.Table)
	}
}

// One token refills in 15 minutes, but a whole bucket takes a day.
func TestACheckAndAResetAtEveryLoginDoNotFillTheTable(t *testing.T) {
	const memory = 1 << 20
	table := holding(Config{Partitions: 1, Memory: memory})
	rule, now := mustRule(t, per(100, 24*time.Hour, limit.TokenBucket)), minuteStart
	for user := range 6000 {
		now += int64(time.Second)
		name := fmt.Sprint("user", user)
		decide(t, table, now, on(table, name, rule))
		decide(t, table, now, with(on(table, name, rule), algorithm.Refund, limit.MaxCost))
		if user%100 == 0 {
			table.Sweep(now, 1)
		}
	}
	if s := table.Stats(); s.Bytes > memory/3 {
		t.Errorf("after the logins: %+v", s)
	}
	check(t, table)
}

func TestTombstonesLeaveTheLastMemoryToCounters(t *testing.T) {
	holder := single{holding(Config{Partitions: 1, Memory: 1 << 20}), t, perMinute(t, limit.FixedWindow, 10)}
	holder.CountHoldBytes(900 << 10)
	if s := holder.do(minuteStart, reset).Stats(); s.Counters != 0 {
		t.Errorf("%+v; want no counter", s)
	}
}

// Tiers can share a counter, so a reset may name it by another rule than the checks do.
func TestATombstoneDoesNotImposeItsRule(t *testing.T) {
	eachAlgorithm(t, func(t *testing.T, a limit.Algorithm) {
		rule, now := perMinute(t, a, 100), minuteStart
		holder := newSingle(t, mustRule(t, per(1000, time.Second, a)), Holding).do(now, reset)
		empty := holder.copy(now)
		holder.rule = rule
		replica := newSingle(t, rule, Replica).merge(now, Streamed, empty, holder.do(now, 90).copy(now), empty)
		if got, want := replica.left(now), holder.left(now); got != want {
			t.Errorf("%v are left, want %v", got, want)
		}
		check(t, holder.Table)
		check(t, replica.Table)
	})
}
