package owner

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// reportTable is a table of two partitions whose reports wait for queries.
type reportTable struct {
	*Table
	t      *testing.T
	rule   *limit.Rule
	serial uint64
	wanted int // calls of Config.ResetsWanted
}

func newReportTable(t *testing.T) *reportTable {
	r := &reportTable{t: t, rule: mustRule(t, limit.Spec{Algorithm: limit.SlidingWindowLog, Limit: 100, Window: time.Hour})}
	r.Table = NewTable(Config{Partitions: 2, ResetsWanted: func() { r.wanted++ }})
	r.SetPhase(0, Holding)
	return r
}

func (r *reportTable) call(key string, mode limit.Mode) *Call {
	return &Call{ID: Seed(0).ID([]byte(key)), Charge: limit.Charge{Counter: []byte(key), Rule: r.rule, Mode: mode, Cost: 1}}
}

func (r *reportTable) report(key string, age time.Duration) error {
	r.serial++
	c := r.call(key, limit.Settle)
	c.Age = age
	c.Hold = limit.HoldRef{Holder: 1, Serial: r.serial, Kind: limit.Exact}
	return r.Decide(minuteStart, c, new(limit.Verdict))
}

func (r *reportTable) expect(key string, age time.Duration, want error) {
	r.t.Helper()
	if err := r.report(key, age); !errors.Is(err, want) {
		r.t.Fatalf("a report of %s from %v ago: got %v, want %v", key, age, err, want)
	}
}

func (r *reportTable) used(key string) int64 {
	r.t.Helper()
	var v limit.Verdict
	if err := r.Decide(minuteStart, r.call(key, limit.Peek), &v); err != nil {
		r.t.Fatal(err)
	}
	return v.Limit - v.Remaining
}

func (r *reportTable) beginQuery() ResetQuery {
	r.t.Helper()
	query, wanted := r.BeginResetQuery()
	if !wanted {
		r.t.Fatal("the table wants no query")
	}
	return query
}

func TestReportsWaitForMissedResets(t *testing.T) {
	member := NewTable(Config{})
	memberNow := minuteStart + int64(24*time.Hour) // its clock differs
	member.NoteReset(memberNow-int64(20*time.Second), Seed(0).ID([]byte("alice")))

	table := newReportTable(t)
	if _, wanted := table.BeginResetQuery(); wanted || table.wanted != 0 {
		t.Fatal("a table without reports wants a query")
	}
	table.expect("alice", 30*time.Second, ErrAwaitsResets)
	table.expect("bob", time.Second, ErrAwaitsResets)
	if table.wanted == 0 || table.used("bob") != 0 {
		t.Fatalf("after the refusals, ResetsWanted was called %d times, and bob has used %d", table.wanted, table.used("bob"))
	}
	query := table.beginQuery()
	table.LearnResets(minuteStart, member.RecentResets(memberNow, time.Duration(minuteStart-query.Since)))
	table.FinishResetQuery(query)

	table.expect("alice", 30*time.Second, nil) // before the reset
	table.expect("alice", 10*time.Second, nil)
	table.expect("bob", 30*time.Second, nil)
	if alice, bob := table.used("alice"), table.used("bob"); alice != 1 || bob != 1 {
		t.Errorf("alice has used %d and bob %d, want 1 each", alice, bob)
	}
	if _, wanted := table.BeginResetQuery(); wanted {
		t.Error("the table wants a second query")
	}
}

func TestWhichReportsAQueryCovers(t *testing.T) {
	table := newReportTable(t)
	table.expect("k", time.Second, ErrAwaitsResets)
	table.FinishResetQuery(table.beginQuery())
	table.SetPhase(1, Holding) // another partition
	table.expect("k", 5*time.Second, nil)
	table.expect("k", time.Minute, ErrAwaitsResets)

	// The node is paused during the query, and then takes over the partition again.
	query := table.beginQuery()
	table.SetPhase(0, Released)
	table.SetPhase(0, Acquiring)
	table.SetPhase(0, Holding)
	table.FinishResetQuery(query)
	table.expect("k", time.Minute, ErrAwaitsResets)
	table.FinishResetQuery(table.beginQuery())
	table.expect("k", time.Minute, nil)
}

func TestRecentResetsListsEachCounterOnce(t *testing.T) {
	table, second := NewTable(Config{}), int64(time.Second)
	table.NoteReset(minuteStart-3*second, ID{Hi: 1})
	table.NoteReset(minuteStart-60*second, ID{Hi: 3})
	table.NoteReset(minuteStart-second, ID{Hi: 1})
	table.NoteReset(minuteStart-2*second, ID{Hi: 2})
	table.LearnResets(minuteStart, []Reset{{ID{Hi: 2}, 4 * time.Second}})
	want := []Reset{{ID{Hi: 2}, 2 * time.Second}, {ID{Hi: 1}, time.Second}}
	if got := table.RecentResets(minuteStart, 5*time.Second); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// Law: in whatever order a table learns of resets, every reset stays effective, and a report for another counter
// is ignored only if keptResets resets came after it.
func TestLawResetsAreForgottenOldestFirst(t *testing.T) {
	const resets = 5 * keptResets
	timeOf := func(i int) int64 { return minuteStart + int64(i) }
	for seed := range uint64(3) {
		table := NewTable(Config{})
		for _, i := range rand.New(rand.NewPCG(seed, 1)).Perm(resets) {
			table.NoteReset(timeOf(i), ID{Lo: uint64(i)})
		}
		for i := range resets {
			if !table.ResetSince(ID{Lo: uint64(i)}, timeOf(i)) {
				t.Fatalf("seed %d: a report from just before reset %d would be charged", seed, i)
			}
		}
		if table.ResetSince(ID{Hi: 1}, timeOf(resets-keptResets)) {
			t.Errorf("seed %d: a recent report for a counter without a reset would be ignored", seed)
		}
		if kept := len(table.RecentResets(timeOf(resets), time.Hour)); kept > 2*keptResets {
			t.Errorf("seed %d: the table remembers %d resets", seed, kept)
		}
	}
}
