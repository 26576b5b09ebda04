package node

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// numberedLimits has a limit for each way to count. None of them frees a unit during a test.
var numberedLimits = []limit.CallerLimit{
	{Algorithm: limit.FixedWindow, Calendar: limit.CalendarMonth, Timezone: "Asia/Tokyo"},
	{Algorithm: limit.FixedWindow, Window: 30 * 24 * time.Hour, Starts: limit.StartsFirstRequest},
	{Algorithm: limit.TokenBucket, Window: 50 * 365 * 24 * time.Hour},
	{Algorithm: limit.LeakyBucket, Window: 50 * 365 * 24 * time.Hour},
	{Algorithm: limit.SlidingWindowLog, Window: 30 * 24 * time.Hour, Durability: limit.DurabilitySync},
	{Algorithm: limit.SlidingWindow, Window: 365 * 24 * time.Hour},
}

// numberedCustomer returns a request of the i-th customer, whose limit is 2+i.
func numberedCustomer(i int) limit.Request {
	l := numberedLimits[i%len(numberedLimits)]
	l.Name = "credits"
	l.Limit = int64(2 + i)
	if l.Algorithm == limit.LeakyBucket {
		l.Burst = l.Limit - 1
	}
	return limit.Request{Key: fmt.Sprint(i), Limit: &l}
}

// expectCustomers checks that the listing has each customer with its own limit, and with so many units used.
func expectCustomers(t *testing.T, step string, n *Node, customers int, used int64) {
	t.Helper()
	all := allUsage(t, n, status.CounterFilter{})
	if len(all) != customers {
		t.Fatalf("%s: %d counters are listed, want %d", step, len(all), customers)
	}
	for _, c := range all {
		if c.Client != fmt.Sprint(c.Limit-2) || c.Used != used {
			t.Fatalf("%s: %+v, want %d used", step, c, used)
		}
	}
}

func chargeCustomers(t *testing.T, n *Node, customers int) {
	t.Helper()
	const callers = 500
	var wg sync.WaitGroup
	for first := range callers {
		wg.Go(func() {
			for i := first; i < customers && !t.Failed(); i += callers {
				req := numberedCustomer(i)
				v, err := n.Check(t.Context(), req)
				if err != nil || !v.Allowed || v.Source == limit.SourceFallback || v.Limit != req.Limit.Limit {
					t.Errorf("customer %d: %+v, %v", i, v, err)
				}
			}
		})
	}
	wg.Wait()
}

func TestEachCustomerHasItsOwnNumber(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	const customers = 20_000 // more than any cache or stream remembers
	dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
	bubble.Test(t, func(t *testing.T) {
		onDisk := func(i int, cfg *Config) { cfg.DataDir = dirs[i] }
		s := newSite(t, "source", 2, rules.PlainNames, otherRules, onDisk)
		chargeCustomers(t, s.nodes[0], customers)
		expectCustomers(t, "at first", s.nodes[1], customers, 1)

		s.nodes = append(s.nodes, start(t, s.config(2)))
		settle(t, s.nodes...)
		stop(t, s.nodes[1:]...)
		s.nodes = s.nodes[:1]
		expectCustomers(t, "after handoffs", s.nodes[0], customers, 1)

		s.stop()
		s.nodes[0] = start(t, s.config(0))
		settle(t, s.nodes...)
		expectCustomers(t, "after a restart", s.nodes[0], customers, 1)
		file := s.backup()
		s.stop()

		target := newSite(t, "target", 2, rules.PlainNames, otherRules)
		defer target.stop()
		target.restore(file)
		chargeCustomers(t, target.nodes[1], customers)
		expectCustomers(t, "after a restore", target.nodes[0], customers, 2)
	})
}
