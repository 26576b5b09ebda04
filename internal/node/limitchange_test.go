package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

func TestALimitThatBecomesExactKeepsItsUsageThroughAFailover(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := cluster(t, m, 3, parseRules(t, reportRules))
		settle(t, nodes...)

		sms := limit.CallerLimit{Name: "sms", Algorithm: limit.SlidingWindowCounter, Limit: 3, Window: time.Hour}
		sendAll := func(algorithm limit.Algorithm, allowed bool, remaining int64) {
			t.Helper()
			for i := range 12 {
				v := check(t, nodes[i%len(nodes)], limit.Request{Key: fmt.Sprint(i), Limit: &sms})
				if v.Rule.Algorithm != algorithm || v.Allowed != allowed || v.Remaining != remaining {
					t.Fatalf("%+v by %v", v, v.Rule.Algorithm)
				}
			}
		}
		sendAll(limit.SlidingWindowCounter, true, 2)
		sms.Algorithm = limit.SlidingWindow
		sendAll(limit.SlidingWindow, true, 1)
		time.Sleep(2 * time.Second) // until there are replicas

		m.kill(2)
		_ = nodes[2].close(t.Context())
		nodes = nodes[:2]
		defer stop(t, nodes...)
		time.Sleep(10 * time.Second)
		sendAll(limit.SlidingWindow, true, 0)
		sendAll(limit.SlidingWindow, false, 0)
	})
}

// Each user sends six requests per minute. The replicas must follow the owners from one algorithm to the other.
func TestAFailoverDeniesNobodyAfterALimitHasChangedItsAlgorithm(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	for name, isWindowAt := range map[string]func(round int) bool{
		"once":        func(round int) bool { return round > 0 },
		"alternating": func(round int) bool { return round%2 == 1 },
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				m := newMemory()
				nodes := cluster(t, m, 3, parseRules(t, reportRules))
				defer stop(t, nodes[:2]...)
				settle(t, nodes...)
				for round := range 22 {
					if round == 18 {
						m.kill(2)
						_ = nodes[2].close(t.Context())
					}
					time.Sleep(10 * time.Second)
					sms := limit.CallerLimit{Name: "sms", Algorithm: limit.SlidingWindowCounter, Limit: 10, Window: time.Minute}
					if isWindowAt(round) {
						sms.Algorithm = limit.SlidingWindow
					}
					for user := range 12 {
						if v := check(t, nodes[0], limit.Request{Key: fmt.Sprint(user), Limit: &sms}); !v.Allowed {
							t.Errorf("round %d, user %d: %+v", round, user, v)
						}
					}
				}
			})
		})
	}
}

func TestALoweredBucketStaysEmptyThroughAFailover(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := cluster(t, m, 3, parseRules(t, reportRules))
		defer stop(t, nodes[:2]...)
		settle(t, nodes...)
		send := func(n int64, times int) (allowed int) {
			bucket := limit.CallerLimit{Name: "api", Algorithm: limit.TokenBucket, Limit: n, Window: time.Hour}
			for i := range 12 * times {
				if check(t, nodes[0], limit.Request{Key: fmt.Sprint(i % 12), Limit: &bucket}).Allowed {
					allowed++
				}
			}
			return allowed
		}
		send(1000, 1)
		time.Sleep(time.Second)
		send(10, 10)
		time.Sleep(time.Second)
		m.kill(2)
		_ = nodes[2].close(t.Context())
		time.Sleep(45 * time.Second)
		if allowed := send(10, 10); allowed != 0 {
			t.Errorf("%d requests were allowed", allowed)
		}
	})
}
