package owner

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// When the memory is full of live counters, new ones are refused and existing
// ones go on: a spray of keys cannot flush a victim's counter.
func TestFullRefusesOnlyNewCounters(t *testing.T) {
	tab := holding(Config{Partitions: 4, Memory: 64 << 10})
	rule := mustRule(t, per(3, time.Hour, limit.FixedWindow))
	victim := on(tab, "victim", rule)
	decide(t, tab, start, victim)
	refused := 0
	for i := range 5000 {
		if _, err := answer(tab, start, on(tab, key(i), rule)); err == ErrFull {
			refused++
		} else if err != nil {
			t.Fatal(err)
		}
	}
	s := tab.Stats()
	if s.Refused != int64(refused) || s.Counters != int64(5001-refused) || refused < 1000 || s.Counters < 500 || s.Bytes > 64<<10 {
		t.Fatalf("%d refused, %+v", refused, s)
	}
	if v := decide(t, tab, start, victim); v.Remaining != 1 {
		t.Errorf("the victim: %+v", v)
	}
	// To look at, or to give back to, a counter that is not there needs no memory.
	for _, mode := range []algorithm.Mode{algorithm.Peek, algorithm.Refund} {
		if v := decide(t, tab, start, with(on(tab, "another", rule), mode, 1)); v.Remaining != 3 {
			t.Errorf("mode %d: %+v", mode, v)
		}
	}
	if v := decide(t, tab, start, with(on(tab, "another", rule), algorithm.Take, 4)); v.Allowed {
		t.Errorf("a denied take: %+v", v)
	}
	check(t, tab)
}

// Counters that equal fresh ones make room at once, in the partition at hand.
func TestFullDropsFreshFirst(t *testing.T) {
	tab := holding(Config{Partitions: 1, Memory: 64 << 10})
	rule := mustRule(t, per(3, time.Minute, limit.SlidingWindowLog))
	fill := func(now int64, prefix string) (created int) {
		for i := range 5000 {
			if _, err := answer(tab, now, on(tab, prefix+key(i), rule)); err == nil {
				created++
			}
		}
		return created
	}
	first := fill(start, "a")
	if n := fill(start+int64(time.Minute)-1, "b"); n != 0 {
		t.Errorf("%d counters were created while the old ones still counted", n)
	}
	if second := fill(start+int64(2*time.Minute), "c"); second < first*9/10 {
		t.Errorf("%d counters were created in place of %d that had become fresh", second, first)
	}
	check(t, tab)
}

// A flood of new keys must not pay for a search each: after one in vain there
// is none for a while.
func TestFullSearchesNowAndThen(t *testing.T) {
	tab := holding(Config{Partitions: 1, Memory: 16 << 10})
	rule := mustRule(t, per(3, time.Minute, limit.SlidingWindowLog))
	for i := range 1000 {
		answer(tab, start, on(tab, key(i), rule))
	}
	fresh := start + int64(time.Minute)
	for _, step := range []struct {
		now  int64
		want error
	}{{fresh - 1, ErrFull}, {fresh, ErrFull}, {fresh - 2 + reclaimPause, ErrFull}, {fresh - 1 + reclaimPause, nil}} {
		if _, err := answer(tab, step.now, on(tab, "new", rule)); err != step.want {
			t.Errorf("%v after the counters became fresh: %v; want %v", time.Duration(step.now-fresh), err, step.want)
		}
	}
}

// A log that finds no room keeps its exact count, and is gone with its counter.
func TestLogsStayWithinTheMargin(t *testing.T) {
	const memory, clients, requests = 32 << 10, 20, 1000
	tab := holding(Config{Partitions: 1, Memory: memory})
	replica := NewTable(Config{Partitions: 1, Memory: memory})
	replica.SetPhase(0, Replica)
	rule := mustRule(t, per(requests, time.Minute, limit.SlidingWindowLog))
	now := start
	for request := range int64(requests + 1) {
		now += int64(50 * time.Millisecond)
		for i := range clients {
			if v := decide(t, tab, now, on(tab, key(i), rule)); v.Allowed != (request < requests) || v.Remaining != max(0, requests-1-request) {
				t.Fatalf("request %d of client %d: %+v", request, i, v)
			}
		}
		if request%50 == 0 {
			imported(t, replica, 0, now+1000-request, exported(t, tab, 0, now, clients)) // the delay varies
		}
		if used := tab.Stats().Bytes; used > tab.memory.limit(withinMargin) {
			t.Fatalf("%d bytes after %d requests", used, request)
		}
		if used := replica.Stats().Bytes; used > memory+memory/marginDivisor {
			t.Fatalf("the replica has %d bytes after %d requests", used, request)
		}
	}
	check(t, tab)
	check(t, replica)
	for i := range clients {
		if !replica.Refuses(now, on(tab, key(i), rule), new(limit.Verdict)) {
			t.Errorf("the replica allows client %d", i)
		}
	}
	tab.Sweep(now+int64(time.Minute), 1)
	if s := tab.Stats(); s.Counters != 0 || s.Bytes != 0 {
		t.Errorf("after the sweep: %+v", s)
	}
}

// Data from a version that did not limit its logs arrives whole, however full the table is.
func TestImportedLogsAreNotCoarsened(t *testing.T) {
	from, to := holding(Config{Partitions: 1}), holding(Config{Partitions: 1, Memory: 1})
	rule := mustRule(t, per(100, time.Minute, limit.SlidingWindowLog))
	for i := range int64(100) {
		decide(t, from, start+i, on(from, "a", rule))
		imported(t, to, 0, start+i, exported(t, from, 0, start+i, 1))
	}
	got, want := exported(t, to, 0, start+100, 1), exported(t, from, 0, start+100, 1)
	if !slices.Equal(got[0].State.Log, want[0].State.Log) {
		t.Errorf("got %v, want %v", got[0].State.Log, want[0].State.Log)
	}
}

// fillUp creates counters until the table refuses a hundred in a row.
func fillUp(t *testing.T, tab *Table, name string, rule *algorithm.Rule) {
	t.Helper()
	for i, refused := 0, 0; refused < 100; i++ {
		_, err := answer(tab, start, on(tab, key(i)+name, rule))
		switch {
		case err == nil:
			refused = 0
		case errors.Is(err, ErrFull):
			refused++
		}
	}
}

// Three tables are filled, and one takes over from the others, again and again while new counters keep coming.
func TestFullTableCanTakeOver(t *testing.T) {
	const partitions = 6
	for _, algorithm := range []limit.Algorithm{limit.TokenBucket, limit.SlidingWindowLog} {
		for memory := int64(100 << 10); memory < 400<<10; memory += memory / 2 {
			rule := mustRule(t, per(5, time.Hour, algorithm))
			all := holding(Config{Partitions: partitions})
			for round := range 3 {
				survivor := holding(Config{Partitions: partitions, Memory: memory})
				for node := range 3 {
					tab := NewTable(Config{Partitions: partitions, Memory: memory})
					tab.SetReserve(Reserve{Owned: partitions / 3, Most: partitions})
					for p := node; p < partitions; p += 3 {
						tab.SetPhase(p, Holding)
						moveCounters(t, all, tab, p)
					}
					fillUp(t, tab, fmt.Sprint("/", round), rule)
					check(t, tab)
					if s := tab.Stats(); s.Bytes > s.MaxBytes+s.MaxBytes/marginDivisor || s.Bytes < s.MaxBytes*4/5 || s.MaxBytes > memory/3 {
						t.Fatalf("%v, %d bytes: a full table has %+v", algorithm, memory, s)
					}
					for p := node; p < partitions; p += 3 {
						moveCounters(t, tab, survivor, p)
					}
				}
				if used := survivor.Stats().Bytes; used > memory+memory/marginDivisor {
					t.Fatalf("%v, round %d: the survivor needs %d bytes of %d", algorithm, round, used, memory)
				}
				all = survivor
			}
		}
	}
}

// moveCounters copies a partition as a handoff does.
func moveCounters(t *testing.T, from, to *Table, p int) {
	t.Helper()
	counters, names := from.Size(p)
	to.Expect(p, counters, names)
	for entries := range slices.Chunk(exported(t, from, p, start, 512), 512) {
		imported(t, to, p, start, entries)
	}
}

// The holds that on_failure has allowed cannot grow a full table without limit, but every reset is recorded.
func TestFullTableDropsLateCostsButNoReset(t *testing.T) {
	const memory = 256 << 10
	rule := mustRule(t, per(5, time.Hour, limit.FixedWindow))
	tab := holding(Config{Partitions: 32, Memory: memory})
	fillUp(t, tab, "", rule)
	before := tab.Stats()
	for i := range 2000 {
		c := with(on(tab, "late"+key(i), rule), algorithm.Settle, 1)
		c.Hold.Requester, c.Hold.Serial = 1, uint64(i+1)
		decide(t, tab, start, c)
	}
	after := tab.Stats()
	if bytes := after.Bytes - tab.memory.held.Load(); bytes > tab.memory.limit(withinMargin) || after.Counters <= before.Counters {
		t.Errorf("%d counters take %d bytes of %d", after.Counters, bytes, memory)
	}
	const resets = 200
	for i := range resets {
		decide(t, tab, start, with(on(tab, key(i), rule), algorithm.Refund, limit.MaxCost))
	}
	if marks := tab.Stats().Marks; marks != resets {
		t.Errorf("%d of %d resets are recorded", marks, resets)
	}
}

// Under churn, memory follows the counters that are alive: arrays shrink, text
// is compacted, blocks come back.
func TestChurnIsBounded(t *testing.T) {
	tab := holding(Config{Partitions: 2})
	rules := make([]*algorithm.Rule, len(algorithms))
	for i, a := range algorithms {
		rules[i] = mustRule(t, per(20, time.Second, a))
	}
	now, most := start, int64(0)
	round := func(r, clients int) {
		for i := range clients {
			c := on(tab, fmt.Sprint("round ", r, " client ", i, strings.Repeat(" ", i%50)), rules[i%len(rules)])
			for range i % 7 {
				now += 1000
				decide(t, tab, now, c)
			}
		}
		now += int64(2 * time.Second)
		tab.Sweep(now, len(tab.partitions))
	}
	for r := range 3 {
		round(r, 1000)
		most = max(most, tab.Stats().Bytes)
	}
	for r := range 12 {
		round(r, 1000)
		if got := tab.Stats().Bytes; got > most {
			t.Fatalf("round %d: %d bytes; %d were enough before", r, got, most)
		}
		check(t, tab)
	}
	round(99, 50)
	now += int64(2 * time.Second)
	tab.Sweep(now, len(tab.partitions))
	if s := tab.Stats(); s.Counters != 0 || s.Bytes != 0 {
		t.Fatalf("all are fresh, and %+v are left", s)
	}
}

// A few counters that stay must not keep the room of many that went.
func TestSweepShrinks(t *testing.T) {
	tab := holding(Config{Partitions: 1})
	short, long := mustRule(t, per(5, time.Second, limit.FixedWindow)), mustRule(t, per(5, 1000*time.Hour, limit.SlidingWindowLog))
	for i := range 20_000 {
		rule := short
		if i%100 == 0 {
			rule = long
		}
		decide(t, tab, start, on(tab, key(i), rule))
	}
	before := tab.Stats().Bytes
	tab.Sweep(start+int64(2*time.Second), 1)
	s := tab.Stats()
	if s.Counters != 200 || s.Dropped != 19_800 || s.Bytes*40 > before {
		t.Fatalf("%+v, of %d bytes before", s, before)
	}
	check(t, tab)
}

// The sweep does not exceed the bound when it makes one segment of two.
func TestSweepKeepsTheBound(t *testing.T) {
	rule := mustRule(t, per(5, time.Hour, limit.FixedWindow))
	for counters := 260; counters < segmentCounters/4; counters += 7 {
		tab := holding(Config{Partitions: 1})
		tab.layout.large = 256
		for i := range counters {
			decide(t, tab, start, on(tab, key(i), rule))
		}
		tab.layout.large = segmentCounters // all of them would fit into one
		tab.memory.max = tab.Stats().Bytes
		tab.Sweep(start, 1)
		if s := tab.Stats(); s.Bytes > tab.memory.max || s.Counters != int64(counters) {
			t.Errorf("%+v of %d bytes for %d counters", s, tab.memory.max, counters)
		}
		check(t, tab)
	}
}

// What was announced, and may never come, takes no room from a counter that is here.
func TestAnnouncedIsNotInTheWay(t *testing.T) {
	tab := holding(Config{Partitions: 1, Memory: 16 << 10})
	rule := mustRule(t, per(5, time.Hour, limit.FixedWindow))
	tab.Expect(0, 2000, 100_000)
	if v, err := answer(tab, start, on(tab, "a", rule)); err != nil || v.Remaining != 4 {
		t.Errorf("%+v, %v", v, err)
	}
	check(t, tab)
}

// Room that counters have left in one partition is there for those of another.
func TestPressedSweepGivesBack(t *testing.T) {
	for _, gone := range []int{4, 5} { // one of so many
		tab := holding(Config{Partitions: 2, Memory: 1 << 20})
		long, short := mustRule(t, per(5, time.Hour, limit.FixedWindow)), mustRule(t, per(5, time.Minute, limit.FixedWindow))
		for i, full := 0, false; !full; i++ {
			c := on(tab, key(i), long)
			if i%gone == 0 {
				c.Rule = short
			}
			c.Partition = 0
			_, err := answer(tab, start, c)
			if full = err == ErrFull; i > 50_000 {
				t.Fatalf("%+v: nobody is refused", tab.Stats())
			}
		}
		now := start + int64(time.Minute)
		tab.Sweep(now, 2)
		if s := tab.Stats(); s.Dropped < 1000 {
			t.Fatalf("%+v: this tests little", s)
		}
		for i := range 1000 {
			c := on(tab, "new"+key(i), long)
			c.Partition = 1
			if _, err := answer(tab, now, c); err != nil {
				t.Fatalf("one of %d counters has gone, and there is no room for %d; %+v", gone, i+1, tab.Stats())
			}
		}
		check(t, tab)
	}
}
