package node

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/overload/admission"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
)

const reportRules = `
tiers:
  default:
    - {name: daily, algorithm: sliding_window_log, limit: 90, window: 24h}
  two:
    - {name: first, algorithm: fixed_window, limit: 90, window: 240h, on_failure: allow}
    - {name: second, algorithm: token_bucket, limit: 90, window: 2400h}
  strict:
    - {name: open, algorithm: fixed_window, limit: 90, window: 240h, on_failure: allow}
    - {name: closed, algorithm: fixed_window, limit: 90, window: 480h, on_failure: deny}
`

// usageOf returns what each limit of a request has used, without charging it.
func usageOf(t *testing.T, n *Node, req limit.Request) (used []int64) {
	t.Helper()
	req.Peek = true
	v := check(t, n, req)
	limits := v.Limits()
	if limits == nil {
		limits = []limit.Verdict{v}
	}
	for _, l := range limits {
		if l.Source == limit.SourceFallback {
			t.Fatalf("no owner answers for %s", req.Key)
		}
		used = append(used, l.Limit-l.Remaining)
	}
	return used
}

// fillConnection sends peeks to a silent owner until the node sends it nothing more. No later check is then in doubt.
func fillConnection(t *testing.T, from, to *Node) {
	t.Helper()
	peek := limit.Request{Key: ownedBy(t, from, "default", to.id()), Peek: true}
	for range batch.MaxUnread {
		check(t, from, peek)
	}
}

// While a node is cut off, its counters get no answers, and other counters wait for their replicas on that node.
func TestUsageEqualsWhatWasAllowedDuringAnOutage(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := cluster(t, m, 3, parseRules(t, reportRules))
		defer stop(t, nodes[:2]...)
		time.Sleep(time.Second)
		var requests []limit.Request
		for i := range 24 {
			requests = append(requests, limit.Request{Key: fmt.Sprint("k", i), Tier: []string{"default", "two"}[i%2]})
		}
		allowed, fallbacks := make([]int64, len(requests)), 0
		count := func(i int, v *limit.Verdict) {
			if v.Allowed {
				allowed[i]++
			}
			if v.Allowed && v.Source == limit.SourceFallback {
				fallbacks++
			}
		}
		m.isolate(2)
		fillConnection(t, nodes[0], nodes[2])
		fillConnection(t, nodes[1], nodes[2])
		for round := range 6 {
			for i, req := range requests {
				v := check(t, nodes[round%2], req)
				count(i, &v)
			}
			nodes[round%2].CheckAll(t.Context(), requests, func(i int, v *limit.Verdict, _ error) { count(i, v) })
		}
		m.kill(2)
		_ = nodes[2].close(t.Context())
		time.Sleep(10 * time.Second)
		if fallbacks < 10 {
			t.Fatalf("on_failure allowed only %d requests", fallbacks)
		}
		for i, req := range requests {
			for _, used := range usageOf(t, nodes[0], req) {
				if used != allowed[i] {
					t.Errorf("%s: the usage is %d after %d allowed requests", req.Key, used, allowed[i])
				}
			}
		}
	})
}

// A gateway that owns nothing can fall back for any time.
func startCutOffGateway(t *testing.T, m *memory) (owners []*Node, gateway *Node) {
	set := parseRules(t, reportRules)
	owners = cluster(t, m, 2, set)
	cfg := m.config(t, 2, set)
	cfg.Forwarder = true
	gateway = start(t, cfg)
	time.Sleep(time.Second)
	m.isolate(2)
	for _, owner := range owners {
		fillConnection(t, gateway, owner)
	}
	return owners, gateway
}

func TestReportsOfAGatewayThatWasCutOff(t *testing.T) {
	longtest.Skip(t)
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		owners, gateway := startCutOffGateway(t, m)
		defer stop(t, append(owners, gateway)...)
		alice, bob, carol := limit.Request{Key: "alice"}, limit.Request{Key: "bob"}, limit.Request{Key: "carol", Tier: "strict"}
		for range 5 {
			check(t, gateway, alice)
			check(t, gateway, bob)
			if check(t, gateway, carol).Allowed {
				t.Fatal("on_failure: deny allowed a request")
			}
		}
		mustReset(t, owners[0], bob, "")
		time.Sleep(90 * time.Second)
		m.heal(2)
		time.Sleep(time.Minute)
		got := fmt.Sprint(usageOf(t, owners[0], alice), usageOf(t, owners[0], bob), usageOf(t, owners[0], carol))
		if want := "[5] [0] [0 0]"; got != want {
			t.Errorf("alice, bob and carol have used %s, want %s", got, want)
		}
	})
}

func TestALeavingNodeHandsOnItsReports(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		set := parseRules(t, reportRules)
		nodes := cluster(t, m, 2, set)
		defer stop(t, nodes...)
		cfg := m.config(t, 2, set)
		cfg.Forwarder = true
		gateway := start(t, cfg)
		time.Sleep(time.Second)
		req := limit.Request{Key: ownedBy(t, gateway, "default", "node-1")}
		m.cutLink(2, 1)
		fillConnection(t, gateway, nodes[1])
		var allowed int64
		var checking sync.WaitGroup
		checking.Go(func() { // a program may go on checking while its node leaves
			for {
				v, err := gateway.Check(t.Context(), req)
				if err != nil {
					return
				}
				if v.Allowed {
					allowed++
				}
				time.Sleep(50 * time.Millisecond)
			}
		})
		time.Sleep(10 * time.Millisecond) // the first check is waiting
		stop(t, gateway)
		checking.Wait()
		if used := usageOf(t, nodes[0], req); used[0] != allowed || allowed == 0 {
			t.Errorf("the usage is %v after %d allowed requests", used, allowed)
		}
	})
}

func TestARefundCancelsWhatOnFailureAllowed(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		owners, gateway := startCutOffGateway(t, m)
		defer stop(t, append(owners, gateway)...)
		time.Sleep(10 * time.Second) // until it has no connections, on which a call could be in flight
		for _, req := range []limit.Request{{Key: "alice"}, {Key: "bob", Tier: "two"}} {
			for i := range 200 { // more than the limit
				if i == 100 {
					check(t, gateway, req)
				}
				v := check(t, gateway, req)
				time.Sleep(time.Duration(i%2) * 200 * time.Millisecond) // long enough to send a report
				if _, err := gateway.RefundCharged(t.Context(), req, v); err != nil || !v.Allowed {
					t.Fatalf("%s: %+v, %v", req.Key, v, err)
				}
			}
		}
		m.heal(2)
		time.Sleep(time.Minute)
		alice, bob := usageOf(t, owners[0], limit.Request{Key: "alice"}), usageOf(t, owners[0], limit.Request{Key: "bob", Tier: "two"})
		if got := fmt.Sprint(alice, bob); got != "[1] [1 1]" {
			t.Errorf("alice and bob have used %s", got)
		}
	})
}

func TestTheCallOfACallerThatHasLeftIsNotReported(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		owners, gateway := startCutOffGateway(t, m)
		defer stop(t, append(owners, gateway)...)
		req := limit.Request{Key: "alice"}
		impatient := admission.AnswerBy(t.Context(), time.Now().Add(10*time.Millisecond))
		if v, err := gateway.Check(impatient, req); err != nil || !v.Allowed {
			t.Fatalf("got %+v, %v", v, err)
		}
		if waiting := gateway.reports.Bytes(); waiting > 0 {
			t.Errorf("%d bytes of reports are waiting", waiting)
		}
		m.heal(2)
		time.Sleep(time.Minute)
	})
}
