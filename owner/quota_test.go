package owner

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// quotaTest charges one counter of a table that has quota events at 80%.
type quotaTest struct {
	*testing.T
	table *Table
	rule  *algorithm.Rule
	now   int64
}

func newQuotaTest(t *testing.T, spec limit.Spec) *quotaTest {
	t.Helper()
	return &quotaTest{t, holding(Config{Partitions: 2, QuotaPercent: 80}), mustRule(t, spec), start}
}

func (q *quotaTest) call(mode algorithm.Mode, cost int64) *Call {
	c := on(q.table, "alice", q.rule)
	c.Mode = mode
	c.Cost = cost
	return c
}

func (q *quotaTest) do(mode algorithm.Mode, costs ...int64) {
	q.Helper()
	for _, cost := range costs {
		if _, err := answer(q.table, q.now, q.call(mode, cost)); err != nil {
			q.Fatal(err)
		}
	}
}

// expect lets the waiting events become due, and compares them.
func (q *quotaTest) expect(want string) {
	q.Helper()
	q.now += int64(QuotaEventDelay)
	events, lost := q.table.QuotaEvents(q.now)
	var got []string
	for _, e := range events {
		got = append(got, fmt.Sprintf("%s %s at %d", e.Counter, map[bool]string{false: "near", true: "out"}[e.UsedUp], e.Used))
	}
	if strings.Join(got, ", ") != want || lost != 0 {
		q.Errorf("the events are %q, and %d are lost; want %q", got, lost, want)
	}
}

func TestQuotaEventsComeOncePerWindow(t *testing.T) {
	for _, a := range []limit.Algorithm{limit.FixedWindow, limit.TokenBucket, limit.SlidingWindowLog, limit.SlidingWindowCounter} {
		t.Run(a.String(), func(t *testing.T) {
			q := newQuotaTest(t, per(10, 24*time.Hour, a))
			for range 2 {
				q.do(algorithm.Take, 7)
				q.do(algorithm.Peek, 1, 9)
				q.expect("")
				q.do(algorithm.Take, 1, 1)
				q.expect("alice near at 8")
				q.do(algorithm.Take, 1, 1, 1)
				q.expect("alice out at 10")
				q.do(algorithm.Refund, 5)
				q.do(algorithm.Take, 5, 2)
				q.expect("")
				q.now += int64(48 * time.Hour)
			}
		})
	}
}

func TestShortLimitsHaveNoQuotaEvents(t *testing.T) {
	q := newQuotaTest(t, per(10, 59*time.Minute, limit.FixedWindow))
	q.do(algorithm.Take, 9, 2, 1, 1)
	q.expect("")

	// The rule of a window with its own length has only an upper bound.
	for length, want := range map[time.Duration]string{time.Minute: "", time.Hour: "alice near at 8"} {
		q := newQuotaTest(t, limit.Spec{Algorithm: limit.FixedWindow, Starts: limit.StartsFirstRequest, Limit: 10, Window: 24 * time.Hour})
		c := q.call(algorithm.Take, 8)
		c.Window = length
		_, _ = answer(q.table, q.now, c)
		q.expect(want)
	}
}

func TestHoldCountsTowardsQuotaEventsWhenItIsSettled(t *testing.T) {
	q := newQuotaTest(t, per(100, time.Hour, limit.FixedWindow))
	for i, step := range []struct {
		held, cost int64
		want       string
	}{{100, 10, ""}, {5, 75, "alice near at 85"}, {5, 40, "alice out at 125"}} {
		c := q.call(algorithm.Take, step.held)
		c.Hold = algorithm.HoldRef{Requester: 1, Serial: uint64(i + 1), Kind: algorithm.Exact}
		_, _ = answer(q.table, q.now, c)
		q.expect("")
		c.Mode = algorithm.Settle
		c.Cost = step.cost
		_, _ = answer(q.table, q.now, c)
		q.expect(step.want)
	}
}

func TestChargeWithoutAQuotaEventAllocatesNothing(t *testing.T) {
	q := newQuotaTest(t, per(1000, time.Hour, limit.FixedWindow))
	q.do(algorithm.Take, 900)
	c, v := q.call(algorithm.Take, 1), new(limit.Verdict)
	if n := testing.AllocsPerRun(50, func() { _ = q.table.Decide(q.now, c, v) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestHoldUnderALowerLimitHasItsQuotaEvents(t *testing.T) {
	q := newQuotaTest(t, per(100, time.Hour, limit.FixedWindow))
	q.do(algorithm.Take, 45)
	q.rule = mustRule(t, per(50, time.Hour, limit.FixedWindow))
	c := q.call(algorithm.Take, 1)
	c.Hold = algorithm.HoldRef{Requester: 1, Serial: 1, Kind: algorithm.Exact}
	_, _ = answer(q.table, q.now, c)
	q.expect("alice near at 45")
}

func TestOnlyARequestFindsALowerLimitUsedUp(t *testing.T) {
	q := newQuotaTest(t, per(100, time.Hour, limit.FixedWindow))
	q.do(algorithm.Take, 60)
	q.rule = mustRule(t, per(50, time.Hour, limit.FixedWindow))
	q.do(algorithm.Peek, 1)
	q.expect("")
	c := q.call(algorithm.Take, 1)
	c.SetPreview(true)
	_, _ = answer(q.table, q.now, c)
	q.expect("alice near at 60, alice out at 60")
}

// A data directory has a counter's copies from before and after a move to a smaller plan.
func TestAnOldCopyWithALargerLimitRepeatsNoQuotaEvent(t *testing.T) {
	monthly := limit.Spec{Algorithm: limit.FixedWindow, Calendar: limit.CalendarMonth, Limit: 100}
	q := newQuotaTest(t, monthly)
	partition := q.call(algorithm.Peek, 1).Partition
	q.do(algorithm.Take, 3)
	older, _, _ := q.table.Export(partition, q.now, 0, 10)
	monthly.Limit = 10
	q.rule = mustRule(t, monthly)
	q.do(algorithm.Take, 7)
	q.expect("alice near at 10, alice out at 10")
	newer, _, _ := q.table.Export(partition, q.now, 0, 10)
	for _, copies := range [][]Entry{slices.Concat(older, newer), slices.Concat(newer, older)} {
		q.table = holding(Config{Partitions: 2, QuotaPercent: 80})
		if err := q.table.Import(partition, q.now, copies); err != nil {
			t.Fatal(err)
		}
		q.do(algorithm.Take, 1)
		q.expect("")
	}
}

// A merge charges inherited loans for a moment. They count only when their lease has ended.
func TestInheritedLoansMakeTheirQuotaEventOnce(t *testing.T) {
	q := newQuotaTest(t, per(100, 24*time.Hour, limit.FixedWindow))
	q.do(algorithm.Take, 85)
	q.expect("alice near at 85")
	partition := q.call(algorithm.Peek, 1).Partition
	entries, _, _ := q.table.Export(partition, q.now, 0, 10)
	entries[0].Held = 20
	q.table = holding(Config{Partitions: 2, QuotaPercent: 80})
	for range 2 {
		if err := q.table.Import(partition, q.now, entries); err != nil {
			t.Fatal(err)
		}
	}
	q.expect("")
	q.now += int64(q.rule.HeirHolds())
	q.do(algorithm.Peek, 1)
	q.expect("alice near at 85")
}

// quotaModel is one customer's usage in one period.
type quotaModel struct {
	used   int64
	limit  int64              // of the latest allowed request
	passed map[Threshold]bool // in this period
}

func (m *quotaModel) reached(maxUnits int64) (all []Threshold) {
	if m.used*5 >= maxUnits*4 {
		all = append(all, Threshold{Limit: maxUnits})
	}
	if m.used >= maxUnits {
		all = append(all, Threshold{Limit: maxUnits, UsedUp: true})
	}
	return all
}

// request returns the thresholds that a request brings the customer to, and that were not passed before.
func (m *quotaModel) request(maxUnits, cost int64, isAllowed, isUndone bool) (events []Threshold) {
	old := min(len(m.reached(m.limit)), len(m.reached(maxUnits))) // a change of the limit alone does not repeat these
	if isAllowed {
		m.limit = maxUnits
	}
	if isAllowed && !isUndone {
		m.used += cost
	}
	for i, at := range m.reached(maxUnits) {
		if i >= old && !m.passed[at] {
			events = append(events, at)
		}
		m.passed[at] = m.passed[at] || isAllowed || i >= old
	}
	return events
}

// An event comes with the first request that finds or leaves the usage at its threshold, and then not again in that period.
// Denied requests, peeks and charges that are undone at once bring no threshold nearer. A new owner knows what the
// counter itself shows, so without refunds and other limits, handoffs change nothing.
func TestLawQuotaEventsComeOnceWhenTheyAreTrue(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		isStore := rapid.Bool().Draw(t, "store") // it counts beyond the limit, and has the limit only as a nominal number
		ruleFor := func(maxUnits int64) *algorithm.Rule {
			if isStore {
				return mustRule(t, per(limit.MaxLimit, 24*time.Hour, limit.FixedWindow)).CountingToward(maxUnits)
			}
			return mustRule(t, per(maxUnits, 24*time.Hour, limit.FixedWindow))
		}
		cfg := Config{Partitions: 1, QuotaPercent: 80}
		table, now := holding(cfg), start
		now -= now % int64(24*time.Hour)
		maxUnits := int64(10)
		rule := ruleFor(maxUnits)
		m := quotaModel{limit: maxUnits, passed: map[Threshold]bool{}}
		do := func(mode algorithm.Mode, cost int64) bool {
			c := on(table, "alice", rule)
			c.Mode = mode
			c.Cost = cost
			v, err := answer(table, now, c)
			if err != nil {
				t.Fatal(err)
			}
			return v.Allowed
		}
		steps := []string{"request", "request", "request", "request", "undone", "peek", "refund", "limit", "handoff", "reset", "period"}
		for range rapid.IntRange(1, 40).Draw(t, "steps") {
			var want []Threshold
			cost := rapid.Int64Range(1, 7).Draw(t, "cost")
			switch step := rapid.SampledFrom(steps).Draw(t, "step"); step {
			case "request", "undone":
				isAllowed := do(algorithm.Take, cost)
				if isAllowed && step == "undone" {
					do(algorithm.Refund, cost)
				}
				want = m.request(maxUnits, cost, isAllowed, step == "undone")
			case "peek":
				do(algorithm.Peek, cost)
			case "refund":
				do(algorithm.Refund, cost)
				m.used = max(0, m.used-cost)
			case "limit":
				maxUnits = rapid.SampledFrom([]int64{5, 10, 20}).Draw(t, "limit")
				rule = ruleFor(maxUnits)
			case "handoff":
				entries, _, _ := table.Export(0, now, 0, 10)
				for i := range entries {
					entries[i].Rule = entries[i].Rule.WithoutNominal()
				}
				table = holding(cfg)
				if err := table.Import(0, now, entries); err != nil {
					t.Fatal(err)
				}
				clear(m.passed)
				for _, at := range m.reached(m.limit) {
					m.passed[at] = true
				}
				if isStore { // its next request tells the new owner the limit
					rule = ruleFor(m.limit)
					maxUnits = m.limit
					do(algorithm.Take, cost)
					want = m.request(maxUnits, cost, true, false)
				}
			case "reset":
				do(algorithm.Refund, limit.MaxCost)
				m.used = 0
				clear(m.passed)
			case "period":
				now += int64(24 * time.Hour)
				m.used = 0
				clear(m.passed)
			}
			if early, _ := table.QuotaEvents(now); early != nil {
				t.Fatalf("%+v did not wait", early)
			}
			now += int64(QuotaEventDelay)
			events, lost := table.QuotaEvents(now)
			var got []Threshold
			for _, e := range events {
				got = append(got, e.Threshold)
				if e.Used > m.used || !table.reaches(e.Used, e.Threshold) {
					t.Fatalf("%+v is not true: %d are used", e, m.used)
				}
			}
			if !slices.Equal(got, want) || lost > 0 {
				t.Fatalf("the events are %+v, and %d are lost; want %+v", got, lost, want)
			}
		}
	})
}
