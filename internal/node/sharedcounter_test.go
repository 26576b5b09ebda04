package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

func TestAddingACounterResetsNobody(t *testing.T) {
	t.Parallel()
	for _, algorithm := range []string{"fixed_window", "sliding_window_log", "token_bucket"} {
		t.Run(algorithm, func(t *testing.T) {
			t.Parallel()
			bubble.Test(t, func(t *testing.T) { addCounter(t, algorithm) })
		})
	}
}

func addCounter(t *testing.T, algorithm string) {
	rule := func(n int, counter string) string {
		return fmt.Sprintf(`[{"name":"quota","counter":%q,"algorithm":%q,"limit":%d,"window":"87600h"}]`, counter, algorithm, n)
	}
	m, set := newMemory(), parseRules(t, `{"tiers":{"free":`+rule(10, "")+`,"pro":`+rule(50, "")+`}}`)
	nodes := cluster(t, m, 2, set)
	share := func(tier string, n int) {
		if _, err := nodes[0].PutLimits(tier, []byte(`{"rules":`+rule(n, "plan")+`}`), live.Precondition{}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
	}
	expect := func(key, tier string, cost, remaining int64) {
		t.Helper()
		v := check(t, nodes[1], limit.Request{Key: key, Tier: tier, Cost: cost})
		if !v.Allowed || v.Remaining != remaining || len(v.Limits()) > 1 {
			t.Errorf("%s in %s: %+v; want %d left", key, tier, v, remaining)
		}
	}
	expect("busy", "free", 6, 4)
	expect("idle", "free", 7, 3)
	expect("rich", "pro", 30, 20)

	share("free", 10)
	expect("busy", "free", 1, 3)
	expect("rich", "pro", 1, 19)
	share("pro", 50)
	expect("busy", "pro", 1, 42)

	stop(t, nodes[1])
	nodes[1] = start(t, m.config(t, 1, set))
	settle(t, nodes...)
	defer stop(t, nodes...)
	expect("idle", "pro", 1, 42)
	if _, err := nodes[0].Refund(t.Context(), limit.Request{Key: "idle", Tier: "pro", Cost: 5}); err != nil {
		t.Fatal(err)
	}
	expect("idle", "free", 1, 6)
	if v := check(t, nodes[0], limit.Request{Key: "rich", Tier: "free"}); v.Allowed {
		t.Errorf("a smaller plan gave a fresh quota: %+v", v)
	}
}

func TestRemovingACounterKeepsUsageFromAnEarlierTier(t *testing.T) {
	t.Parallel()
	const rule = `[{"name":"quota","counter":%q,"algorithm":"fixed_window","limit":500,"window":"month"}]`
	for name, steps := range map[string][][2]string{ // the counters of free and pro
		"both at once": {{"", ""}},
		"free first":   {{"", "plan"}, {"", ""}},
		"pro first":    {{"plan", ""}, {"", ""}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Test(t, func(t *testing.T) {
				file := func(free, pro string) string {
					return fmt.Sprintf(`{"tiers":{"free":`+rule+`,"pro":`+rule+`}}`, free, pro)
				}
				nodes := cluster(t, newMemory(), 2, parseRules(t, file("", "")))
				defer stop(t, nodes...)
				apply := func(free, pro string) {
					if err := putRules(nodes[0], parseRules(t, file(free, pro))); err != nil {
						t.Fatal(err)
					}
					time.Sleep(2 * time.Second)
				}
				check(t, nodes[1], limit.Request{Key: "a", Tier: "free", Cost: 185})
				apply("plan", "plan")
				inPro := limit.Request{Key: "a", Tier: "pro", Cost: 35}
				check(t, nodes[1], inPro)
				for _, counters := range steps {
					apply(counters[0], counters[1])
					expectUsed(t, nodes[1], inPro, 220)
				}
			})
		})
	}
}

// A bucket under a new name takes over the charges of the former bucket, but not its holds.
func TestAddingACounterDoesNotChargeHolds(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		const rule = `[{"name":"quota","counter":%q,"algorithm":"token_bucket","limit":100,"window":"87600h"}]`
		nodes := cluster(t, newMemory(), 1, parseRules(t, `{"tiers":{"default":`+fmt.Sprintf(rule, "")+`}}`))
		defer stop(t, nodes...)
		hold, v, err := nodes[0].Reserve(t.Context(), limit.Request{Key: "a", Estimate: 60})
		if hold == nil {
			t.Fatalf("no hold: %+v, %v", v, err)
		}
		_, err = nodes[0].PutLimits("default", []byte(`{"rules":`+fmt.Sprintf(rule, "plan")+`}`), live.Precondition{})
		if err != nil {
			t.Fatal(err)
		}
		check(t, nodes[0], limit.Request{Key: "a"})
		hold.Settle(5)
		time.Sleep(time.Second)
		if v := check(t, nodes[0], limit.Request{Key: "a"}); v.Remaining != 93 {
			t.Errorf("%d are left after charges of 7, want 93", v.Remaining)
		}
	})
}
