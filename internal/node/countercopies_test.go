package node

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/rules"
)

// planRules returns two tiers and a client with a rule of its own, which all have the same `counter`.
func planRules(t *testing.T, algorithm, counter string) *rules.Set {
	t.Helper()
	rule := func(n int) string {
		return fmt.Sprintf(`[{"name":"quota","counter":%q,"algorithm":%q,"limit":%d,"window":"87600h"}]`, counter, algorithm, n)
	}
	return parseRules(t, fmt.Sprintf(`{"tiers":{"free":%s,"pro":%s},"clients":{"own":{"rules":%s}}}`, rule(500), rule(900), rule(700)))
}

func applyAndWait(t *testing.T, n *Node, set *rules.Set, d time.Duration) {
	t.Helper()
	if _, err := n.ApplyRules(set); err != nil {
		t.Fatal(err)
	}
	time.Sleep(d)
}

// usedUnder returns the usage in the counter that set names for req. Version 0.2.0 reads no other counter.
func usedUnder(t *testing.T, n *Node, set *rules.Set, req limit.Request) int64 {
	t.Helper()
	var m rules.Matches
	if err := set.Match(&req, &m); err != nil || len(m.Winners) != 1 {
		t.Fatalf("%d limits, %v", len(m.Winners), err)
	}
	call := owner.Call{Charge: limit.Charge{Counter: m.Winners[0].Counter, Rule: m.Winners[0].Rule, Mode: limit.Peek, Cost: 1}}
	var v limit.Verdict
	if err := n.router.Decide(t.Context(), &call, &v); err != nil {
		t.Fatal(err)
	}
	return v.Limit - v.Remaining
}

func TestRemovingACounterCopiesItsUsage(t *testing.T) {
	for _, algorithm := range []string{"fixed_window", "sliding_window_log", "sliding_window_counter", "token_bucket"} {
		t.Run(algorithm, func(t *testing.T) { bubble.Test(t, func(t *testing.T) { removeCounter(t, algorithm) }) })
	}
}

func removeCounter(t *testing.T, algorithm string) {
	plain := planRules(t, algorithm, "")
	nodes := cluster(t, newMemory(), 3, plain)
	defer stop(t, nodes...)
	charge := func(key, tier string, cost int64) {
		check(t, nodes[1], limit.Request{Key: key, Tier: tier, Cost: cost})
	}
	refund := func(key string, cost int64) {
		if _, err := nodes[1].Refund(t.Context(), limit.Request{Key: key, Tier: "pro", Cost: cost}); err != nil {
			t.Fatal(err)
		}
	}
	const idleClients = 30 // enough for every node to own some of their counters

	for i := range idleClients {
		charge(fmt.Sprint("idle", i), "free", int64(100+i))
	}
	applyAndWait(t, nodes[0], planRules(t, algorithm, "plan"), 2*time.Second)
	charge("busy", "free", 50)
	charge("refunded", "free", 80)
	refund("refunded", 30)
	charge("own", "", 40)
	charge("newcomer", "pro", 20)

	applyAndWait(t, nodes[0], plain, time.Second)
	for range 10 {
		charge("busy", "pro", 1)
		time.Sleep(700 * time.Millisecond)
	}
	refund("refunded", 5)
	time.Sleep(30 * time.Second)

	expect := func(key, tier string, want int64) {
		t.Helper()
		if used := usedUnder(t, nodes[2], plain, limit.Request{Key: key, Tier: tier}); used != want {
			t.Errorf("%s has used %d in the tier %q, want %d", key, used, tier, want)
		}
	}
	for i := range idleClients {
		expect(fmt.Sprint("idle", i), "pro", int64(100+i))
		expect(fmt.Sprint("idle", i), "free", int64(100+i))
	}
	expect("busy", "pro", 60)
	expect("refunded", "pro", 45)
	expect("own", "", 40)
	expect("newcomer", "free", 20)
	expect("stranger", "pro", 0)
}

// A rule that has always had its `counter` has never charged a counter of its own.
func TestRemovingACounterCopiesToAClientsOwnRule(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 2, planRules(t, "fixed_window", "plan"))
		defer stop(t, nodes...)
		req := limit.Request{Key: "own", Cost: 40}
		check(t, nodes[1], req)
		plain := planRules(t, "fixed_window", "")
		applyAndWait(t, nodes[0], plain, 35*time.Second)
		if used := usedUnder(t, nodes[1], plain, req); used != 40 {
			t.Errorf("%d are used, want 40", used)
		}
	})
}

func TestCopiesLeaveRoomForNewClients(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		cfg := m.config(t, 0, planRules(t, "fixed_window", "plan"))
		cfg.Memory = 1 << 20
		n := start(t, cfg)
		defer stop(t, n)
		for i := 0; n.table.Stats().Bytes <= cfg.Memory/4*3; i++ {
			check(t, n, limit.Request{Key: fmt.Sprintf("%0200d", i), Tier: "free"})
		}
		before := n.table.Stats().Counters
		applyAndWait(t, n, planRules(t, "fixed_window", ""), 35*time.Second)
		if err := n.copyOnce(); !errors.Is(err, errNoRoomForCopies) {
			t.Errorf("copyOnce returned %v, want %v", err, errNoRoomForCopies)
		}
		if after := n.table.Stats().Counters; after != before {
			t.Errorf("a nearly full node went from %d to %d counters", before, after)
		}
	})
}

// An operator rolls back on seeing the log line, so it must wait for the tier that was changed last.
func TestCopiesAreNotReportedBeforeALaterRemovalIsCopied(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		withCounters := func(free, pro string) *rules.Set {
			const rule = `[{"name":"quota","counter":%q,"algorithm":"fixed_window","limit":500,"window":"87600h"}]`
			return parseRules(t, fmt.Sprintf(`{"tiers":{"free":`+rule+`,"pro":`+rule+`}}`, free, pro))
		}
		const copied = "copied the usage of shared counters"
		var log logged
		cfg := newMemory().config(t, 0, withCounters("plan", "plan"))
		cfg.Logger = log.logger()
		n := start(t, cfg)
		defer stop(t, n)
		applyAndWait(t, n, withCounters("", "plan"), 25*time.Second)
		applyAndWait(t, n, withCounters("", ""), 25*time.Second)
		if log.count(copied) != 0 {
			t.Error("the node reports the copies before the second tier has had all rounds")
		}
		time.Sleep(15 * time.Second)
		if got := log.count(copied); got != 1 {
			t.Errorf("the node has reported the copies %d times, want once", got)
		}
	})
}
