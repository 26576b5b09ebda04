package node

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

const tenAMinute = `
tiers:
  default:
    - {name: all, algorithm: sliding_window_log, limit: 10, window: 60s}
    - {name: more, by: [client, route], algorithm: sliding_window_log, limit: 20, window: 60s}
`

// A cluster that goes over from keys to hashes, node by node, gives nobody a budget twice, and
// nobody less than it.
func TestGoingOverToHashedNames(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		const window = 20 * time.Second
		m, set := newMemory(), parseRules(t, strings.ReplaceAll(tenAMinute, "60s", window.String()))
		nodes := cluster(t, m, 3, set)
		req := limit.Request{Key: "sk_live_1", Route: "GET /x", Secret: true}
		var admitted []time.Time
		ask := func(seconds int) {
			for i := range seconds * 2 {
				if v := check(t, nodes[i%3], req); v.Source == limit.SourceFallback {
					t.Fatalf("no owner has answered: %+v", v)
				} else if v.Allowed {
					admitted = append(admitted, time.Now())
				}
				time.Sleep(time.Second / 2)
			}
		}
		ask(25)
		for _, names := range []rules.Names{rules.BothNames, rules.HashedNames} {
			for i := range nodes {
				stop(t, nodes[i])
				cfg := m.config(t, i, set)
				cfg.Names = names
				nodes[i] = start(t, cfg)
				settle(t, nodes...)
				time.Sleep(time.Second)
				ask(2)
			}
			ask(25) // more than the longest window
		}
		defer stop(t, nodes...)
		for i := range admitted[10:] {
			if d := admitted[i+10].Sub(admitted[i]); d < window-time.Second {
				t.Errorf("11 were admitted within %v, %v after the first", d, admitted[i].Sub(admitted[0]))
			}
		}
		if n := len(admitted); time.Since(admitted[n-10]) > 2*window {
			t.Errorf("only %d were admitted", n)
		}
	})
}

// A client that is counted by two names is told of each limit once.
func TestBothNamesAreToldOnce(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m, set := newMemory(), parseRules(t, tenAMinute)
		cfg := m.config(t, 0, set)
		cfg.Names = rules.BothNames
		n := start(t, cfg)
		defer stop(t, n)
		plain, secret := limit.Request{Key: "k", Route: "GET /x"}, limit.Request{Key: "k", Route: "GET /x", Secret: true}
		for i := range 12 {
			v := check(t, n, secret)
			if v.Allowed != (i < 10) || len(v.Limits()) != 2 || v.Rule.Name != "all" || v.Remaining != int64(max(9-i, 0)) {
				t.Fatalf("%d: %+v, %s", i, v, left(v))
			}
		}
		if v := check(t, n, plain); v.Allowed {
			t.Error("the counter of the key was not charged")
		}
		if _, err := n.Refund(t.Context(), secret); err != nil {
			t.Fatal(err)
		}
		for _, req := range []limit.Request{plain, secret} {
			req.Peek = true
			if v := check(t, n, req); !v.Allowed || v.Remaining != 1 {
				t.Errorf("after a refund %+v", v)
			}
		}
	})
}

// No client can take the hashed name of another, by whatever call.
func TestHashedNamesAreNoKeys(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m, set := newMemory(), parseRules(t, tenAMinute)
		cfg := m.config(t, 0, set)
		cfg.Names = rules.HashedNames
		n := start(t, cfg)
		defer stop(t, n)
		secret := limit.Request{Key: "sk_live_1", Secret: true}
		v := check(t, n, secret)
		at, err := n.Locate(t.Context(), secret)
		if err != nil || at.Name == secret.Key || at.Verdict.Remaining != 9 {
			t.Fatalf("%+v, %v", at, err)
		}
		victim := limit.Request{Key: at.Name}
		if again, err := n.Locate(t.Context(), victim); err != nil || again.Partition != at.Partition || again.Verdict.Remaining != 9 {
			t.Errorf("the name that Locate gave is located at %+v, %v", again, err)
		}
		_, checked := n.Check(t.Context(), victim)
		_, _, explained := n.CheckExplained(t.Context(), victim)
		_, refunded := n.Refund(t.Context(), victim)
		_, refundedCharged := n.RefundCharged(t.Context(), victim, v)
		n.CheckAll(t.Context(), []limit.Request{victim}, func(_ int, _ *limit.Verdict, err error) {
			for i, err := range []error{checked, explained, refunded, refundedCharged, err} {
				if input, bad := errors.AsType[*limit.InputError](err); !bad || input.Field != "key" {
					t.Errorf("call %d: %v", i, err)
				}
			}
		})
	})
}

const secretClient = `
tiers:
  default: [{name: all, algorithm: fixed_window, limit: 3, window: 1h, on_failure: allow}]
clients:
  sk_live_1: {secret: true, rules: [{name: own, algorithm: fixed_window, limit: 5, window: 1h, on_failure: allow}]}
`

// A node counts clients by the names that the cluster gives them, whatever secret it was started with,
// and never by others.
func TestNamesAreThoseOfTheCluster(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m, set := newMemory(), parseRules(t, secretClient)
		config := func(i int) Config {
			cfg := m.config(t, i, set)
			cfg.Names = rules.HashedNames
			return cfg
		}
		first := config(0)
		bornWith(t, &first, anotherBirth)
		nodes := []*Node{start(t, first)}
		keys := []limit.Request{{Key: "sk_live_1", Secret: true}, {Key: "sk_live_2", Secret: true}}
		for _, req := range keys {
			check(t, nodes[0], req)
		}
		nodes = append(nodes, start(t, config(1)))
		defer stop(t, nodes...)
		settle(t, nodes...)
		for i, req := range keys {
			a, err := nodes[0].Locate(t.Context(), req)
			b, wrong := nodes[1].Locate(t.Context(), req)
			if err != nil || wrong != nil || a.Name != b.Name || a.Verdict.Remaining != b.Verdict.Remaining || b.Verdict.Remaining != int64(4-2*i) {
				t.Errorf("%s is %+v, %v; at the other node %+v, %v", req.Key, a, err, b, wrong)
			}
		}
		if a, b := string(nodes[0].LimitsJSON()), string(nodes[1].LimitsJSON()); a != b {
			t.Errorf("one node has the rules %s, the other %s", a, b)
		}
		if state, waits := nodes[1].RulesFile(); state != "applied" {
			t.Errorf("the same rule file is %s at the second node, for %v", state, waits)
		}

		withoutRecord, err := openCluster(nodes[1]) // the node has no data directory
		if err != nil {
			t.Fatal(err)
		}
		waiting := nodes[1].newEngine(withoutRecord)
		all := append(keys, limit.Request{Key: "plain"})
		for i, req := range all {
			if v, err := waiting.Check(t.Context(), req); err != nil || (v.Source == limit.SourceFallback) != req.Secret || !v.Allowed {
				t.Errorf("%d: %+v, %v", i, v, err)
			}
		}
		waiting.CheckAll(t.Context(), all, func(i int, v *limit.Verdict, err error) {
			if err != nil || (v.Source == limit.SourceFallback) != all[i].Secret {
				t.Errorf("%d of a batch: %+v, %v", i, v, err)
			}
		})
	})
}

// A node that joins with an old rule file changes nothing, whether or not its entries have to get other names.
func TestOldFileWithSecretKeys(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		first := m.config(t, 0, parseRules(t, secretClient))
		second := m.config(t, 1, parseRules(t, strings.ReplaceAll(secretClient, "limit: 5", "limit: 50")))
		first.Names, second.Names = rules.HashedNames, rules.HashedNames
		bornWith(t, &first, anotherBirth)
		nodes := []*Node{start(t, first), start(t, second)}
		defer stop(t, nodes...)
		settle(t, nodes...)
		time.Sleep(5 * time.Second)
		for _, n := range nodes {
			if v := check(t, n, limit.Request{Key: "sk_live_1", Secret: true}); v.Limit != 5 {
				t.Errorf("%s: a limit of %d, want 5", n.Name(), v.Limit)
			}
		}
	})
}

// Who skips a step of going over gives out budgets twice, and is told.
func TestNamesThatDoNotMeet(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m, set := newMemory(), parseRules(t, tenAMinute)
		for _, tt := range []struct {
			first, second rules.Names
			warned        bool
		}{
			{rules.PlainNames, rules.PlainNames, false}, {rules.PlainNames, rules.BothNames, false}, {rules.PlainNames, rules.HashedNames, true},
			{rules.BothNames, rules.HashedNames, false}, {rules.HashedNames, rules.HashedNames, false},
		} {
			var log logged
			var nodes []*Node
			for i, names := range []rules.Names{tt.first, tt.second} {
				cfg := m.config(t, i, set)
				cfg.Names, cfg.Logger = names, log.logger()
				nodes = append(nodes, start(t, cfg))
			}
			settle(t, nodes...)
			for _, n := range nodes {
				if warnings := n.Warnings(); (len(warnings) == 1) != tt.warned {
					t.Errorf("%v beside %v: %q", tt.first, tt.second, warnings)
				}
			}
			if count := log.count("a separate quota on"); count != 2 && tt.warned || count > 0 && !tt.warned {
				t.Errorf("%v beside %v: %d lines of log", tt.first, tt.second, count)
			}
			stop(t, nodes...)
		}
	})
}

// The bucket under the hash begins full. A client's first requests, however many come at once, leave
// in it what the bucket under the key has.
func TestHashedBucketBeginsAsThePlainOne(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m, set := newMemory(), parseRules(t, "tiers: {default: [{name: all, algorithm: token_bucket, limit: 100, window: 720h}]}")
		var nodes []*Node
		for i, names := range []rules.Names{rules.BothNames, rules.BothNames, rules.HashedNames} {
			cfg := m.config(t, i, set)
			cfg.Names = names
			nodes = append(nodes, start(t, cfg))
		}
		defer stop(t, nodes...)
		settle(t, nodes...)
		time.Sleep(time.Second)
		for together := 1; together <= 8; together++ {
			req := limit.Request{Key: fmt.Sprint("sk_live_", together), Secret: true}
			check(t, nodes[0], limit.Request{Key: req.Key, Cost: 10})
			var first sync.WaitGroup
			for i := range together {
				first.Go(func() { _, _ = nodes[i%2].Check(t.Context(), req) })
			}
			first.Wait()
			want := check(t, nodes[0], limit.Request{Key: req.Key, Peek: true}).Remaining - 1
			check(t, nodes[0], req)
			req.Peek = true
			// A request that is still on its way to one of the two owners may be counted twice.
			if left := check(t, nodes[2], req).Remaining; left > want || left <= want-int64(together) {
				t.Errorf("%d at once: the hash has %d left, the key %d", together, left, want)
			}
		}
	})
}
