package owner

import (
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// A snapshot brings counters in the order of their IDs. In a table that is too small, each of them would be pushed
// far from its home, and the import would hold up the node's checks.
func TestASnapshotDoesNotCrowdAReplicaThatHasRecentCharges(t *testing.T) {
	const counters = 10_000
	rule := mustRule(t, per(5, time.Hour, limit.FixedWindow))
	from := holding(Config{Partitions: 1})
	for i := range counters {
		decide(t, from, start, on(from, key(i), rule))
	}
	all := exported(t, from, 0, start, 512)

	to := holding(Config{Partitions: 1})
	const recent = 20
	for i := range recent {
		imported(t, to, 0, start, all[i*counters/recent:][:1])
	}
	_, names := from.Size(0)
	to.Expect(0, counters-recent, names)
	for entries := range slices.Chunk(all, 512) {
		imported(t, to, 0, start, entries)
		for _, e := range entries {
			s := &to.partitions[0].segment(e.ID.Lo).slots
			if i, _ := s.find(e.ID); i-s.home(e.ID.Lo) > 200 {
				t.Fatalf("a counter is %d places from its home", i-s.home(e.ID.Lo))
			}
		}
	}
	if got := to.Stats().Counters; got != counters {
		t.Errorf("the replica has %d counters", got)
	}
	check(t, to)
}
