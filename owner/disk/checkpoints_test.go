package disk

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

const year = 365 * 24 * time.Hour

// Only what has changed is written again, until a pass has been through everything. Then the
// old files go, and all counters are there still.
func TestOldFilesGo(t *testing.T) {
	long := rule(t, limit.FixedWindow, 100, 10*year)
	n := started(t, t.TempDir(), start)
	for i := range 1000 {
		n.charge(fmt.Sprint(i), long, 10)
	}
	n.step()
	if n.counters != 1000 || len(n.files()) != 1 {
		t.Fatalf("%d counters in %v; want 1000 in one file", n.counters, n.files())
	}
	size := n.bytes
	for range 3 * int(passTime/every) {
		n.now += int64(every)
		n.wall += int64(every)
		n.charge("busy", long, 1)
		if n.left("busy", long) < 10 {
			n.ask("busy", long, 90, algorithm.Refund)
		}
		n.step()
		var sum int64
		for _, s := range n.files() {
			sum += s
		}
		if n.size != sum {
			t.Fatalf("it says that there are %d bytes; there are %d", n.size, sum)
		}
		if len(n.files()) > 2 || sum > 4*size {
			t.Fatalf("%d bytes in %v, of %d bytes of counters", sum, n.files(), size)
		}
	}
	if n.counters < 3000 || n.counters > 6000 {
		t.Errorf("%d counters were written in three passes over 1,000", n.counters)
	}
	n.kill()
	n = n.restarted(0)
	for i := range 1000 {
		if got := n.left(fmt.Sprint(i), long); got != 90 {
			t.Fatalf("%d: %d left; want 90", i, got)
		}
	}
	n.kill()
}

// Where everything changes all the time, files stay in proportion to the counters.
func TestFilesStayInProportion(t *testing.T) {
	long := rule(t, limit.FixedWindow, 1_000_000, 10*year)
	n := started(t, t.TempDir(), start)
	for range 50 {
		for i := range 1000 {
			n.charge(fmt.Sprint(i), long, 1)
		}
		n.step()
		if files := n.files(); len(files) > 3 {
			t.Fatalf("%d files", len(files))
		}
	}
	if n.bytes > 60*50_000 {
		t.Errorf("%d bytes for 50 rounds of 1,000 counters", n.bytes)
	}
	n.kill()
}

// What a node gives away soon after its start stays on its disk until those who took it over have
// written it: all may stop before that, and one of them never return.
func TestWhatIsGivenAwayAtTheStartStays(t *testing.T) {
	long := rule(t, limit.FixedWindow, 100, 10*year)
	end := map[string]func(n *node){
		"orderly": func(n *node) {
			if err := n.disk.Finish(t.Context()); err != nil {
				t.Fatal(err)
			}
		},
		"killed": func(n *node) {
			n.step()
			n.step()
			n.kill()
		},
	}
	for how, end := range end {
		n := started(t, t.TempDir(), start)
		for i := range 50 {
			n.charge(fmt.Sprint(i), long, 1)
		}
		n.step()
		n.kill()
		n = n.restarted(time.Second)
		n.table.SetPhase(3, owner.None)
		end(n)
		n = n.restarted(time.Second)
		for i := range 50 {
			if got := n.left(fmt.Sprint(i), long); got != 99 {
				t.Errorf("%s: %d left of counter %d; want 99", how, got, i)
			}
		}
		n.table.SetPhase(3, owner.None)
		for range handOver {
			n.step()
		}
		if files := n.files(); len(files) > 1 {
			t.Errorf("%s: files %v", how, files)
		}
		n.kill()
	}
}

// A process that is started again and again leaves no more files than one.
func TestRestartsDoNotPileUpFiles(t *testing.T) {
	long := rule(t, limit.FixedWindow, 100, 10*year)
	n := started(t, t.TempDir(), start)
	n.charge("a", long, 1)
	for range 20 {
		n.step()
		n.kill()
		n = n.restarted(time.Second)
		if err := n.disk.Finish(t.Context()); err != nil {
			t.Fatal(err)
		}
		if files := n.files(); len(files) > 2 {
			t.Fatalf("files: %v", files)
		}
		n = n.restarted(time.Second)
	}
	if got := n.left("a", long); got != 99 {
		t.Errorf("%d left; want 99", got)
	}
	n.kill()
}

// Counters of a minute and less are written by an orderly stop only.
func TestBriefCounters(t *testing.T) {
	spec := func(s limit.Spec) *algorithm.Rule {
		r, err := algorithm.NewRule(s)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	brief := []*algorithm.Rule{
		rule(t, limit.FixedWindow, 10, time.Minute),
		rule(t, limit.SlidingWindowLog, 10, time.Minute),
		spec(limit.Spec{Algorithm: limit.TokenBucket, Limit: 100, Window: time.Hour, Burst: 1}),
		spec(limit.Spec{Algorithm: limit.LeakyBucket, Limit: 1, Window: time.Second, Burst: 59}),
	}
	long := []*algorithm.Rule{
		rule(t, limit.FixedWindow, 10, 61*time.Second),
		spec(limit.Spec{Algorithm: limit.FixedWindow, Limit: 10, Calendar: limit.CalendarDay}),
		spec(limit.Spec{Algorithm: limit.TokenBucket, Limit: 10, Window: time.Second, Burst: 601}),
		spec(limit.Spec{Algorithm: limit.LeakyBucket, Limit: 1, Window: time.Second, Burst: 60}),
	}
	for _, orderly := range []bool{false, true} {
		n := started(t, t.TempDir(), start)
		for i, r := range slices.Concat(brief, long) {
			n.charge(fmt.Sprint(i), r, r.Capacity())
		}
		n.step()
		if orderly {
			if err := n.disk.Finish(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		n.kill()
		n = n.restarted(0)
		for i, r := range slices.Concat(brief, long) {
			if there, want := n.left(fmt.Sprint(i), r) == 0, orderly || i >= len(brief); there != want {
				t.Errorf("orderly stop %v, rule %d: on disk: %v", orderly, i, there)
			}
		}
		n.kill()
	}
}

// An answer that has waited for the disk is true for ever, also of a counter that ends soon: the
// file that has it goes, and checkpoints write it again.
func TestBriefCounterThatWasSynced(t *testing.T) {
	r, err := algorithm.NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: 10, Window: time.Minute, Durability: limit.DurabilityDisk})
	if err != nil {
		t.Fatal(err)
	}
	n := started(t, t.TempDir(), start)
	n.charge("a", r, 10)
	if err := n.disk.syncer.write([]written{n.where("a")}); err != nil {
		t.Fatal(err)
	}
	for i := range 10 {
		n.charge(fmt.Sprint("other", i), r, 10)
		n.step()
	}
	n.kill()
	if n = n.restarted(0); n.left("a", r) != 0 {
		t.Error("it was forgotten")
	}
	n.kill()
}

// A system's clock that is set back or forward during the run or the stop.
func TestClocks(t *testing.T) {
	for _, c := range []struct {
		what       string
		run, after time.Duration // by how much the system's clock is off when it writes, and when it reads
		left       int64
	}{
		{"right", 0, 0, 90},
		{"always a year behind", -year, -year, 90},
		{"set back by a year during the stop", 0, -year, 90},
		{"a year behind until the stop", -year, 0, 100},
		{"set forward by a year during the stop", 0, year, 100},
		{"a year ahead until the stop", year, 0, 90},
	} {
		long := rule(t, limit.FixedWindow, 100, 30*24*time.Hour)
		n := started(t, t.TempDir(), start)
		n.charge("a", long, 10)
		n.wall += int64(c.run)
		n.step()
		n.kill()
		n = newNode(t, n.dir, n.now+int64(time.Second))
		n.wall += int64(c.after)
		n.disk.Load(t.Context())
		if got := n.left("a", long); got != c.left {
			t.Errorf("%s: %d left; want %d", c.what, got, c.left)
		}
		n.kill()
	}
}

// The time of the stop counts: half a window later, half of a bucket is full again.
func TestTheStopCounts(t *testing.T) {
	r := rule(t, limit.TokenBucket, 100, time.Hour)
	n := started(t, t.TempDir(), start)
	n.charge("a", r, 100)
	n.step()
	n.kill()
	n = n.restarted(30 * time.Minute)
	if got := n.left("a", r); got != 50 {
		t.Errorf("%d left; want 50", got)
	}
	n.kill()
}
