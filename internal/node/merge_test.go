package node

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	mergeRules = `
tiers:
  default:
    - {name: quota, algorithm: token_bucket, limit: 1000, window: 87600h}
`
	mergeLimit = 1000
)

// A side is one of two clusters that merge.
type side struct {
	nodes int
	users int    // they send their requests only to this side
	seed  uint64 // 0 for the seed of the shared secret
}

// A mergeUser is a client with the model of its counter.
type mergeUser struct {
	req   limit.Request
	nodes []*Node
	used  int64
}

// startSide starts a cluster whose first node has the given index.
func startSide(t *testing.T, m *memory, first int, s side, deadline time.Duration) (nodes []*Node) {
	t.Helper()
	for i := first; i < first+s.nodes; i++ {
		cfg := m.config(t, i, parseRules(t, mergeRules))
		cfg.Join, cfg.Deadline = []string{host(first)}, deadline
		if i == first {
			cfg.Join = nil
		}
		if i == first && s.seed != 0 {
			bornWith(t, &cfg, live.Birth{Seed: s.seed, NamingKey: [16]byte{1}})
		}
		nodes = append(nodes, start(t, cfg))
	}
	settle(t, nodes...)
	return nodes
}

// newMergeUsers returns users of whom half have used up their limit, and the others a part of it.
func newMergeUsers(t *testing.T, nodes []*Node, count int) (users []*mergeUser) {
	t.Helper()
	for i := range count {
		u := &mergeUser{req: limit.Request{Key: fmt.Sprintf("%s-user-%d", nodes[0].Name(), i)}, nodes: nodes}
		u.used = []int64{mergeLimit, 600}[i%2]
		check(t, nodes[0], limit.Request{Key: u.req.Key, Cost: u.used})
		users = append(users, u)
	}
	return users
}

// keepAsking sends requests to the user's nodes in turn, until ctx ends.
func (u *mergeUser) keepAsking(ctx context.Context, t *testing.T) {
	for i := 0; ctx.Err() == nil; i++ {
		v, err := u.nodes[i%len(u.nodes)].Check(t.Context(), u.req)
		if err != nil {
			t.Errorf("%s: %v", u.req.Key, err)
		}
		if v.Allowed {
			u.used++
		}
		time.Sleep(40 * time.Millisecond)
	}
}

// Users keep asking their own cluster while it merges with another. Each counter must end at the sum of the allowed requests.
func TestLawAMergeKeepsAllUsage(t *testing.T) {
	t.Parallel()
	const patient, impatient = 5 * time.Second, 30 * time.Millisecond
	for name, test := range map[string]struct {
		sides    [2]side
		deadline time.Duration
		long     bool
	}{
		"an empty node":                {[2]side{{2, 12, 0}, {1, 0, 0}}, patient, false},
		"a node with a few counters":   {[2]side{{3, 24, 0}, {1, 12, 0}}, patient, true},
		"two pairs":                    {[2]side{{2, 24, 0}, {2, 24, 0}}, patient, true},
		"an empty node's seed wins":    {[2]side{{1, 12, math.MaxUint64}, {1, 0, 1}}, patient, false},
		"an empty node's seed loses":   {[2]side{{1, 12, 1}, {1, 0, math.MaxUint64}}, patient, true},
		"a pair moves to another seed": {[2]side{{2, 24, 0}, {3, 24, 7}}, patient, true},
		"on_failure decides in a move": {[2]side{{1, 24, 0}, {2, 24, 7}}, impatient, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if test.long {
				longtest.Skip(t)
			}
			bubble.Test(t, func(t *testing.T) { mergeUnderLoad(t, test.sides, test.deadline) })
		})
	}
}

func mergeUnderLoad(t *testing.T, sides [2]side, deadline time.Duration) {
	m := newMemory()
	m.latency = 3 * time.Millisecond
	first := startSide(t, m, 0, sides[0], deadline)
	second := startSide(t, m, len(first), sides[1], deadline)
	nodes := slices.Concat(first, second)
	defer stop(t, nodes...)
	users := slices.Concat(newMergeUsers(t, first, sides[0].users), newMergeUsers(t, second, sides[1].users))
	time.Sleep(time.Second) // until there are replicas

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var asking sync.WaitGroup
	for _, u := range users {
		asking.Go(func() { u.keepAsking(ctx, t) })
		time.Sleep(time.Millisecond)
	}
	between := m.config(t, len(nodes), parseRules(t, mergeRules))
	between.Join, between.Forwarder = []string{host(0), host(len(first))}, true
	defer stop(t, start(t, between))
	settle(t, nodes...)
	time.Sleep(2 * time.Second)
	cancel()
	asking.Wait()

	for _, n := range nodes {
		if !asksAllOwners(n) || n.RingFingerprint() != nodes[0].RingFingerprint() {
			t.Errorf("%s has not completed the merge", n.Name())
		}
	}
	time.Sleep(2 * time.Second) // for the fallback reports
	for i, u := range users {
		at, err := nodes[i%len(nodes)].Locate(t.Context(), u.req)
		if counted := mergeLimit - at.Verdict.Remaining; err != nil || counted != u.used {
			t.Errorf("%s was allowed %d, but the counter has %d (%v)", u.req.Key, u.used, counted, err)
		}
	}
}

// asksAllOwners reports whether a node sends its calls to the owners in the whole ring, as it does after a merge.
func asksAllOwners(n *Node) bool {
	partitions := n.Partitions()
	for i := range 100 {
		p, id, ok := n.router.Locate(fmt.Append(nil, "counter ", i))
		if !ok || id != partitions[p].Owner {
			return false
		}
	}
	return true
}
