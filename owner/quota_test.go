package owner

import (
	"fmt"
	"strings"
	"testing"
	"time"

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
	return &quotaTest{t, holding(Config{Partitions: 2, QuotaShare: 80}), mustRule(t, spec), start}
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
}

func TestRefundWithdrawsAWaitingQuotaEvent(t *testing.T) {
	q := newQuotaTest(t, per(10, time.Hour, limit.FixedWindow))
	q.do(algorithm.Take, 7)
	for range 3 {
		q.do(algorithm.Take, 3)
		if events, _ := q.table.QuotaEvents(q.now); len(events) > 0 {
			t.Errorf("%v did not wait", events)
		}
		q.do(algorithm.Refund, 3)
		q.expect("")
	}
	q.do(algorithm.Take, 3)
	q.expect("alice near at 10, alice out at 10")
}

func TestDenialUsesUpAQuotaWhoseRestIsTooSmall(t *testing.T) {
	q := newQuotaTest(t, per(100, time.Hour, limit.FixedWindow))
	q.do(algorithm.Take, 30, 30, 30, 101)
	q.expect("alice near at 90")
	other := on(q.table, "other", mustRule(t, per(100, time.Second, limit.FixedWindow)))
	other.Joined = true
	q.table.DecideFrame(q.now, []Call{*q.call(algorithm.Take, 30), *other}, make([]Result, 2))
	q.expect("alice out at 90")
	q.do(algorithm.Take, 30, 10, 1)
	q.expect("")
}

func TestQuotaEventsAfterAResetOrAnotherLimit(t *testing.T) {
	q := newQuotaTest(t, per(10, time.Hour, limit.FixedWindow))
	q.do(algorithm.Take, 8)
	q.do(algorithm.Refund, limit.MaxCost)
	q.do(algorithm.Take, 9)
	q.expect("alice near at 8, alice near at 9")
	q.rule = mustRule(t, per(20, time.Hour, limit.FixedWindow))
	q.do(algorithm.Take, 1, 6)
	q.expect("alice near at 16")
	q.rule = mustRule(t, per(5, time.Hour, limit.FixedWindow))
	q.do(algorithm.Take, 1, 1)
	q.expect("alice out at 16")
}

func TestHoldCountsTowardsQuotaEventsWhenItIsSettled(t *testing.T) {
	q := newQuotaTest(t, per(100, time.Hour, limit.FixedWindow))
	for i, step := range []struct {
		held, cost int64
		want       string
	}{{100, 10, ""}, {5, 75, "alice near at 85"}, {5, 40, "alice out at 125"}} {
		c := q.call(algorithm.Take, step.held)
		c.Hold = algorithm.HoldRef{Holder: 1, Serial: uint64(i + 1), Kind: algorithm.Exact}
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
