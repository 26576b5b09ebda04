package node

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// Envoy's users keep exactly what they have used. The names of their counters do not depend on the naming
// key, so the key of the smaller cluster is not kept, although some of these names contain a "~".
func TestEnvoyQuotasOfClustersThatMeet(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	const users = 60
	bubble.Test(t, func(t *testing.T) {
		set := parseRules(t, "domains: {edge: {descriptors: [{key: user, rate_limit: {unit: year, requests_per_unit: 10}}]}}")
		s := twoClusters(t, set, 1, func(cfg *Config) { cfg.Names = rules.HashedNames })
		refused := func(n *Node, user int, hits uint64) bool {
			d := descriptor.Descriptor{Pairs: []descriptor.Pair{{Key: "user", Value: fmt.Sprint(user)}}, Hits: hits}
			response, err := n.CheckDescriptors(t.Context(), &descriptor.Request{Domain: "edge", Descriptors: []descriptor.Descriptor{d}})
			if err != nil {
				t.Fatal(err)
			}
			return response.Refused
		}
		for user := range users {
			refused(s.smaller[0], user, 4)
		}
		nodes := s.meet(t)
		defer stop(t, nodes...)
		for user := range users {
			n := nodes[user%len(nodes)]
			if refused(n, user, 6) || !refused(n, user, 1) {
				t.Errorf("user %d does not have exactly 6 left", user)
			}
		}
		keys := nodes[0].rules.Store().FormerKeys(anotherBirth.NamingKey, time.Now())
		if len(keys) > 0 {
			t.Error("clients are charged under a former name that no counter has")
		}
	})
}

// A counter moves while units of it are lent. All that was admitted before the move stays charged, and
// only lent units are charged without being used. Checks that the new owner admits before it has merged
// the counter may be forgotten, because the more restrictive state wins.
func TestLeasesOfClustersThatMeet(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	const lendable = leasedLimit / 50
	bubble.Test(t, func(t *testing.T) {
		s := twoClusters(t, leaseRules(), 2, func(cfg *Config) { cfg.Leases = true })
		req := limit.Request{Key: "busy"}
		time.Sleep(2 * time.Second) // until there are replicas
		var c tally
		c.ask(t, s.smaller, req, 300)
		if c.leased == 0 {
			t.Fatal("no check was admitted by a lease")
		}
		s.between.Forwarder = true // so that the smaller cluster stays the smaller one
		moved := func(n *Node) bool { return n.seed.Load() == s.larger[0].seed.Load() }
		beforeMove := 0
		var traffic sync.WaitGroup
		traffic.Go(func() {
			for range 1000 {
				beforeMove = c.admitted
				c.ask(t, s.smaller, req, 1)
				if slices.ContainsFunc(s.smaller, moved) {
					c.ask(t, s.smaller, req, 100)
					return
				}
			}
			t.Error("the clusters did not meet under traffic")
		})
		forwarder := s.introduce(t)
		traffic.Wait()
		nodes := slices.Concat(s.larger, s.smaller)
		awaitOne(t, nodes)
		stop(t, forwarder)
		defer stop(t, nodes...)
		left := check(t, nodes[0], limit.Request{Key: "busy", Peek: true}).Remaining
		charged := leasedLimit - int(left)
		if charged < beforeMove || charged > c.admitted+lendable {
			t.Errorf("%d are charged, want %d to %d", charged, beforeMove, c.admitted+lendable)
		}
	})
}
