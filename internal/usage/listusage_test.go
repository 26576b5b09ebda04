package usage_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/usage/listing"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// listPage makes the view export a single page, after change has edited it.
func (w *world) listPage(change func(*listing.Page)) (all []status.Counter, progress []float64) {
	list := func(ctx context.Context, visit func(*listing.Page) error) error {
		whole := listing.Page{Done: 1}
		w.must(w.list(ctx, func(page *listing.Page) error {
			whole.Entries = append(whole.Entries, page.Entries...)
			return nil
		}))
		change(&whole)
		return visit(&whole)
	}
	w.must(w.ListUsage(w.t.Context(), list, status.CounterFilter{}, func(counters []status.Counter, done float64) error {
		all = append(all, counters...)
		progress = append(progress, done)
		return nil
	}))
	return all, progress
}

func TestOnlyScatteredLimitsNeedTwoPasses(t *testing.T) {
	withBlock := strings.Replace(dailyLimit, "day", "day, block_for: 1h", 1)
	for _, c := range []struct {
		names    rules.Names
		file     string
		progress []float64
		asks     bool // the export asks an owner
	}{
		{rules.PlainNames, dailyLimit, []float64{1}, false},
		{rules.PlainNames, withBlock, []float64{0.5, 1}, false},
		{rules.BothNames, dailyLimit, []float64{0.5, 1}, true},
		{rules.BothNames, threeTiers(", by: [everyone]"), []float64{0.5, 1}, false},
	} {
		w := newWorld(t, c.names, c.file)
		w.check(limit.Request{Key: "alice", Secret: true})
		asked := false
		w.fail = func(*owner.Call) error {
			asked = true
			return nil
		}
		rows, progress := w.listPage(func(*listing.Page) {})
		if len(rows) != 1 || !slices.Equal(progress, c.progress) || asked != c.asks {
			t.Errorf("%+v: got %+v with the progress %v; an owner was asked: %t", c, rows, progress, asked)
		}
	}
}

func TestExportFilter(t *testing.T) {
	w := newWorld(t, rules.PlainNames, dailyLimit)
	w.check(limit.Request{Key: "alice", Cost: 5})
	w.check(limit.Request{Key: "bob"})
	expect(t, "the full counters", describeCounters(w.export(status.CounterFilter{Tier: "default", Above: 1})), "default/r alice 5/5 used_up")
	for filter, field := range map[status.CounterFilter]string{{Tier: "gold"}: "tier", {Above: -0.1}: "above", {Above: 1.1}: "above"} {
		err := w.ListUsage(t.Context(), w.list, filter, func([]status.Counter, float64) error { return nil })
		expectInputError(t, err, field, "")
	}
}

func TestTheExportHasOnlyCountersThatLimitSomebody(t *testing.T) {
	const file = "tiers: {default: [{name: %s, algorithm: fixed_window, limit: 1, window: 1m, block_for: 1h}]}"
	w := newWorld(t, rules.PlainNames, fmt.Sprintf(file, "r"))
	w.check(limit.Request{Key: "alice"})
	w.check(limit.Request{Key: "alice"})
	w.now = w.now.Add(2 * time.Minute)
	w.check(limit.Request{Key: "bob"})
	w.check(limit.Request{Key: "carol", Limit: &limit.CallerLimit{Name: "mine", Algorithm: limit.FixedWindow, Limit: 3, Window: time.Hour}})
	mine := limit.CallerTier + "/mine carol 1/3 open"
	expect(t, "at first", w.counters(), mine, "default/r alice 0/1 blocked", "default/r bob 1/1 used_up")

	w.configure(fmt.Sprintf(file, "renamed") + "\nclients: {carol: {tier: default}}")
	expect(t, "after the rule is gone", w.counters(), mine)
}

func TestTheExportCountsLentAndBorrowedUnits(t *testing.T) {
	w := newWorld(t, rules.PlainNames, "tiers: {default: [{name: r, algorithm: token_bucket, limit: 10, window: 10h}]}")
	w.check(limit.Request{Key: "alice", Cost: 6})
	rows, _ := w.listPage(func(page *listing.Page) { page.Entries[0].Held = 4 })
	if rows[0].Used != 6 || !rows[0].ResetAt.Equal(w.now.Add(2*time.Hour)) {
		t.Errorf("with 4 of 6 units lent: %+v", rows[0])
	}
	rows, _ = w.listPage(func(page *listing.Page) { page.Entries[0].State = algorithm.Shipped{} })
	expect(t, "without usage", describeCounters(rows))
	for borrowed, want := range map[int64]int64{3: 7, -9: 0} {
		rows, _ := w.listPage(func(page *listing.Page) { page.Borrowed = map[int]int64{0: borrowed} })
		if rows[0].Remaining != want {
			t.Errorf("with %d borrowed units, %d remain, want %d", borrowed, rows[0].Remaining, want)
		}
	}
}

func TestTheExportShowsNoKeyThatMayBeSecret(t *testing.T) {
	const file = `
tiers:
  default:
    - {name: r, algorithm: fixed_window, limit: 5, window: day}
    - {name: all, by: [everyone], algorithm: fixed_window, limit: 5, window: day}
`
	for _, names := range []rules.Names{rules.BothNames, rules.HashedNames} {
		w := newWorld(t, names, file)
		w.check(limit.Request{Key: "alice", Secret: true})
		w.check(limit.Request{Key: "bob", Cost: 2})
		bob := "bob"
		if names == rules.BothNames {
			bob = w.namer.Hash("bob")
		}
		want := []string{"default/all 3/5 open", "default/r " + w.namer.Hash("alice") + " 1/5 open", "default/r " + bob + " 2/5 open"}
		slices.Sort(want)
		expect(t, fmt.Sprint(names), w.counters(), want...)
	}
}

func TestCountersChangeDuringAnExport(t *testing.T) {
	const file = "tiers: {default: [{name: r, algorithm: sliding_window_log, limit: 2, window: 24h, block_for: 1h%s}]}"
	alice := limit.Request{Key: "alice"}
	// exportAround returns an export during which something happens after the first pass.
	exportAround := func(w *world, event func()) (all []status.Counter) {
		list := func(ctx context.Context, visit func(*listing.Page) error) error {
			if w.listings == 1 {
				event()
			}
			return w.list(ctx, visit)
		}
		w.must(w.ListUsage(t.Context(), list, status.CounterFilter{}, func(counters []status.Counter, _ float64) error {
			all = append(all, counters...)
			return nil
		}))
		return all
	}

	w := newWorld(t, rules.PlainNames, fmt.Sprintf(file, ""))
	w.check(limit.Request{Key: "alice", Cost: 2})
	expect(t, "a block starts", describeCounters(exportAround(w, func() { w.check(alice) })), "default/r alice 2/2 used_up")

	w = newWorld(t, rules.PlainNames, fmt.Sprintf(file, ""))
	w.check(alice)
	w.configure(fmt.Sprintf(file, ", counter: c"))
	expect(t, "a new name is charged", describeCounters(exportAround(w, func() { w.check(alice) })), "default/r alice 1/2 open")
}

func TestABlockedClientIsExportedOnceUnderBothNames(t *testing.T) {
	w := newWorld(t, rules.BothNames, "tiers: {default: [{name: r, algorithm: fixed_window, limit: 1, window: day, block_for: 1h}]}")
	const clients = 8 // for some, the listing has the block before the counter
	for i := range 2 * clients {
		w.check(limit.Request{Key: fmt.Sprint(i / 2), Secret: true})
	}
	if rows := w.counters(); len(rows) != clients {
		t.Errorf("got %q", rows)
	}
}
