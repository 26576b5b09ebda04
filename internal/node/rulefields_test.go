package node

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

func pickFrom[T any](random *rand.Rand, values ...T) T { return values[random.IntN(len(values))] }

// randomSpec may return an invalid Spec. It leaves out what keeps a counter from being copied: a concurrency limit and
// the durability none.
func randomSpec(random *rand.Rand) limit.Spec {
	burst := pickFrom[int64](random, 0, 0, 7)
	return limit.Spec{
		Algorithm: pickFrom(random, limit.TokenBucket, limit.LeakyBucket, limit.FixedWindow, limit.SlidingWindowLog,
			limit.SlidingWindowCounter, limit.SlidingWindow),
		Limit:      10 + random.Int64N(10),
		Window:     pickFrom(random, 0, 24*time.Hour),
		Calendar:   pickFrom(random, limit.NoCalendar, limit.NoCalendar, limit.CalendarWeek, limit.CalendarMonth),
		Timezone:   pickFrom(random, "", "", "Asia/Tokyo"),
		Burst:      burst,
		Police:     pickFrom(random, false, false, true),
		Starts:     pickFrom(random, 0, 0, limit.StartsFirstRequest),
		Durability: pickFrom(random, limit.DurabilityAuto, limit.DurabilitySync, limit.DurabilityDisk),
		Scope:      pickFrom(random, 0, limit.ScopeGlobal),
		BillingDay: pickFrom[uint8](random, 0, 0, 17),
		Elsewhere:  pickFrom(random, limit.Part{}, limit.Part{Limit: 2, Capacity: 2}),
		Nominal:    pickFrom(random, limit.Nominal{}, limit.Nominal{Valid: true, Limit: 3, Burst: burst / 2}),
	}
}

// rulesWithEveryField returns rules by the names of their counters. Each field of a Spec is set in one of them at least.
func rulesWithEveryField(t *testing.T) map[string]*algorithm.Rule {
	random := rand.New(rand.NewPCG(1, 2))
	all := map[string]*algorithm.Rule{}
	isSet := map[string]bool{}
	for len(all) < 200 {
		rule, err := algorithm.NewRule(randomSpec(random))
		if err != nil {
			continue
		}
		all[fmt.Sprint("counter ", len(all))] = rule
		for field, value := range reflect.ValueOf(rule.Spec).Fields() {
			isSet[field.Name] = isSet[field.Name] || !value.IsZero()
		}
	}
	for name, set := range isSet {
		if !set {
			t.Fatalf("no rule has the field %s; add it to randomSpec", name)
		}
	}
	return all
}

// wantRules fails unless the node has each counter under its rule, as the owner or as a replica.
func wantRules(t *testing.T, after string, n *Node, want map[string]*algorithm.Rule) {
	t.Helper()
	stored := map[string]limit.Spec{}
	for p := range n.cfg.Ring.Partitions {
		entries, _, _ := n.table.Export(p, n.clock.Now(), 0, len(want))
		for _, e := range entries {
			stored[string(e.Name)] = e.Rule.Spec
		}
	}
	for name, rule := range want {
		if stored[name] != rule.Spec {
			t.Errorf("after %s, %s has the rule\n%+v, want\n%+v", after, n.Name(), stored[name], rule.Spec)
			return
		}
	}
}

func TestLawEveryFieldOfARuleSurvives(t *testing.T) {
	t.Parallel()
	want := rulesWithEveryField(t)
	bubble.Test(t, func(t *testing.T) {
		s := newSite(t, "a", 2, rules.PlainNames, otherRules, inDirectories(t))
		var calls []owner.Call
		for name, rule := range want {
			calls = append(calls, owner.Call{Charge: algorithm.Charge{Counter: []byte(name), Rule: rule, Mode: algorithm.Take, Cost: 1}})
		}
		s.nodes[0].router.DecideEach(t.Context(), calls, func(i int, v *limit.Verdict, err error) {
			if err != nil || !v.Allowed {
				t.Errorf("%+v gets %+v, %v", calls[i].Rule.Spec, v, err)
			}
		})
		time.Sleep(5 * time.Second)
		wantRules(t, "replication", s.nodes[0], want)
		wantRules(t, "replication", s.nodes[1], want)

		heir := start(t, s.config(2))
		settle(t, s.nodes[0], s.nodes[1], heir)
		stop(t, s.nodes[0])
		stop(t, s.nodes[1])
		wantRules(t, "a handoff", heir, want)

		stop(t, heir)
		cfg := s.config(2)
		cfg.Join = nil
		s.nodes = []*Node{start(t, cfg)}
		defer s.stop()
		s.nodes[0].joiner.Begin()
		settle(t, s.nodes...)
		wantRules(t, "a restart", s.nodes[0], want)

		restored := newSite(t, "b", 1, rules.PlainNames, otherRules)
		defer restored.stop()
		restored.restore(s.backup())
		wantRules(t, "a restore", restored.nodes[0], want)
	})
}
