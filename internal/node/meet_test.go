package node

import (
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// strangers is two clusters that began with different secrets, and do not know each other.
type strangers struct {
	smaller, larger []*Node
	between         Config // of a node that joins both
}

// twoClusters starts a cluster of the given size, and another with one more node.
func twoClusters(t *testing.T, set *rules.Set, size int, tune func(*Config)) *strangers {
	t.Helper()
	m, s := newMemory(), new(strangers)
	config := func(i int, join ...string) Config {
		cfg := m.config(t, i, set)
		cfg.Join = join
		if i == size {
			bornWith(t, &cfg, anotherBirth)
		}
		tune(&cfg)
		return cfg
	}
	s.smaller = []*Node{start(t, config(0))}
	for i := 1; i < size; i++ {
		s.smaller = append(s.smaller, start(t, config(i, host(0))))
	}
	s.larger = []*Node{start(t, config(size))}
	for i := size + 1; i <= 2*size; i++ {
		s.larger = append(s.larger, start(t, config(i, host(size))))
	}
	settle(t, s.smaller...)
	settle(t, s.larger...)
	expectBirth(t, anotherBirth, s.larger...)
	s.between = config(2*size+1, host(size))
	return s
}

// introduce lets the clusters find each other, and returns the node by which they do.
func (s *strangers) introduce(t *testing.T) *Node {
	t.Helper()
	s.between.Join = append(s.between.Join, host(0))
	return start(t, s.between)
}

// meet returns all nodes when they are one cluster.
func (s *strangers) meet(t *testing.T) []*Node {
	t.Helper()
	nodes := slices.Concat(s.smaller, s.larger, []*Node{s.introduce(t)})
	awaitOne(t, nodes)
	return nodes
}

func awaitOne(t *testing.T, nodes []*Node) {
	t.Helper()
	time.Sleep(5 * time.Second)
	settle(t, nodes...)
	expectBirth(t, anotherBirth, nodes...)
	for _, n := range nodes {
		awaitServing(t, n, 10*time.Second)
	}
}

func asItIs(*Config) {}

// Used-up keys stay denied at the nodes that move, also before the new owners have their counters.
func TestNothingIsAllowedWhileClustersMeet(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := twoClusters(t, parseRules(t, handoverRules), 2, asItIs)
		useUp(t, s.smaller)
		s.between.Forwarder = true // else it may join the smaller cluster first, and neither node there has all counters
		time.Sleep(time.Second)    // until there are replicas
		met, extra := make(chan struct{}), make(chan int)
		go func() {
			allowed := 0
			for i := 0; ; i++ {
				select {
				case <-met:
					extra <- allowed
					return
				case <-time.After(5 * time.Millisecond):
				}
				v, err := s.smaller[i%2].Check(t.Context(), keyed(i/2%manyKeys))
				if err == nil && v.Allowed {
					allowed++
					t.Logf("%v: %s allows %+v", time.Now(), s.smaller[i%2].Name(), v)
				}
			}
		}()
		forwarder := s.introduce(t)
		nodes := slices.Concat(s.smaller, s.larger)
		awaitOne(t, nodes)
		close(met)
		stop(t, forwarder)
		if allowed := <-extra; allowed > 0 {
			t.Errorf("%d more were allowed", allowed)
		}
		stop(t, nodes...)
	})
}

// A node that has moved drops its copies once the new owners have them, but its ring stays empty until the rest of
// its cluster has moved too. Used-up keys stay denied during that wait.
func TestUsedUpKeysStayDeniedWhileAMemberHasNotMoved(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := twoClusters(t, parseRules(t, handoverRules), 2, asItIs)
		late, moved := s.smaller[0], s.smaller[1]
		useUp(t, []*Node{late}) // so that the other node remembers no denial
		time.Sleep(time.Second) // until there are replicas
		late.joiner.Stop()      // so that it does not move by itself
		s.between.Forwarder = true
		forwarder := s.introduce(t)
		for uint64(moved.seed.Load()) != anotherBirth.Seed {
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(time.Second) // until the new owners have the counters
		for i := range 40 {
			if v := check(t, moved, keyed(i)); v.Allowed {
				t.Errorf("key %d was allowed: %+v", i, v)
			}
		}
		stop(t, forwarder)
		stop(t, slices.Concat(s.smaller, s.larger)...)
	})
}

// A node that is stopped before it has moved gives its counters to the other cluster.
func TestStopWhileClustersMeet(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := twoClusters(t, parseRules(t, handoverRules), 1, asItIs)
		useUp(t, s.smaller)
		s.smaller[0].joiner.Stop() // so that it does not move by itself
		nodes := append(s.larger, s.introduce(t))
		time.Sleep(10 * time.Second)
		stop(t, s.smaller...)
		awaitOne(t, nodes)
		expectUsedUp(t, nodes)
		stop(t, nodes...)
	})
}

// A node that moves again before any owner has taken its counters still has them.
func TestMovingTwice(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := twoClusters(t, parseRules(t, handoverRules), 1, asItIs)
		useUp(t, s.smaller)
		n := s.smaller[0]
		n.joiner.Stop()
		want := n.table.Stats().Counters
		for _, seed := range []uint64{11, 12} {
			showSeed(t, n, seed)
			n.cluster.AdoptSeed(t.Context())
			if got := uint64(n.seed.Load()); got != seed {
				t.Errorf("the seed is %d, want %d", got, seed)
			}
		}
		if got := n.table.Stats().Counters; got != want {
			t.Errorf("%d counters, want %d", got, want)
		}
		nodes := append(s.larger, s.introduce(t))
		time.Sleep(10 * time.Second)
		stop(t, n)
		awaitOne(t, nodes)
		expectUsedUp(t, nodes)
		stop(t, nodes...)
	})
}

// Requests that run while the clusters meet keep their slots, and their costs are charged once.
func TestHoldsOfClustersThatMeet(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := twoClusters(t, holdRules(), 2, asItIs)
		req := limit.Request{Key: "cust_1", Tier: "llm"}
		first, _ := reserve(t, s.smaller[0], req)
		second, _ := reserve(t, s.smaller[1], req)
		want := standing(t, s.smaller[0], req)
		nodes := s.meet(t)
		wantLeft(t, s.larger[0], req, want)
		first.Settle(100)
		second.Settle(200)
		time.Sleep(3 * time.Second)
		wantLeft(t, s.larger[0], req, "parallel 4+0; tokens 9700+0; calls 98+0; ")
		for _, n := range s.smaller {
			if left := n.holds.Len(); left > 0 {
				t.Errorf("%s still has %d holds", n.Name(), left)
			}
		}
		stop(t, nodes...)
	})
}

const hashedRules = `
tiers:
  default:
    - {name: log, algorithm: sliding_window_log, limit: 5, window: 5m}
  bucket:
    - {name: bucket, algorithm: token_bucket, limit: 5, window: 8760h}
`

// The clusters hash keys differently. A client keeps what it has used in either of them.
func TestHashedNamesOfClustersThatMeet(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := twoClusters(t, parseRules(t, hashedRules), 1, func(cfg *Config) { cfg.Names = rules.HashedNames })
		var requests []limit.Request
		for _, tier := range []string{"default", "bucket"} {
			for key, n := range map[string]*Node{"sk_smaller": s.smaller[0], "sk_larger": s.larger[0]} {
				check(t, n, limit.Request{Key: key, Secret: true, Tier: tier, Cost: 2})
				requests = append(requests, limit.Request{Key: key, Secret: true, Tier: tier})
			}
		}
		nodes := s.meet(t)
		defer stop(t, nodes...)
		for _, req := range requests {
			for i, n := range nodes {
				v := check(t, n, req)
				if v.Allowed != (i < 3) || v.Remaining != max(0, int64(2-i)) || v.Limits() != nil {
					t.Errorf("%s in %s, check %d: %+v", req.Key, req.Tier, i, v)
				}
			}
		}
		nodes[1].namer.SetFormerKeys(nil)
		if v := check(t, nodes[1], limit.Request{Key: "sk_smaller", Secret: true, Tier: "bucket"}); v.Allowed {
			t.Error("the bucket under the new name is fuller than the former one")
		}
		store, now := nodes[1].rules.Store(), time.Now()
		soon, late := store.FormerKeys(anotherBirth.NamingKey, now), store.FormerKeys(anotherBirth.NamingKey, now.Add(8760*time.Hour))
		if len(soon) != 1 || len(late) != 0 {
			t.Errorf("%d former keys, and %d when their counters have expired; want 1 and 0", len(soon), len(late))
		}
	})
}
