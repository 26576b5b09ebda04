package node

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/internal/usage/listing"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ring"
)

// chargeClients makes one check for each of so many clients.
func chargeClients(t *testing.T, n *Node, clients int) {
	t.Helper()
	for i := range clients {
		check(t, n, limit.Request{Key: fmt.Sprint("c", i)})
	}
	time.Sleep(time.Second) // for the replicas
}

func expectListingError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("the error is %v, want %q", err, want)
	}
}

// Each partition has several pages, and the members change after every page, so partitions move while they
// are half read. Some changes are still under way when the next page is read.
func TestListingHasEachCounterOnceWhileMembersChange(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		const clients = 4500
		m, set := newMemoryWithRing(ring.Params{Partitions: 4, VirtualNodes: 20, Load: 1.25}), parseRules(t, monthlyRules)
		nodes := cluster(t, m, 2, set)
		chargeClients(t, nodes[0], clients)
		asked, other, next := nodes[0], nodes[1], 2
		pages, moves, seen := 0, 0, map[string]int{}
		err := asked.ListCounters(t.Context(), func(page *listing.Page) error {
			for _, e := range page.Entries {
				name, _ := e.Name.Parse()
				seen[name.List()[0]]++
			}
			partition := min(int(page.Done*4), 3)
			before := asked.Partitions()[partition].Owner
			switch pages++; {
			case other == nil:
				other = start(t, m.config(t, next, set))
				next++
			case pages%3 == 0:
				time.Sleep(2 * time.Second) // for the replicas
				m.kill(next - 1)
				_ = other.close(t.Context())
				other = nil
			default:
				if err := other.Leave(t.Context()); err != nil {
					t.Error(err)
				}
				other = nil
			}
			if page.More && asked.Partitions()[partition].Owner != before {
				moves++
			}
			return nil
		})
		if other != nil {
			stop(t, other)
		}
		stop(t, asked)
		if err != nil || len(seen) != clients || moves == 0 {
			t.Fatalf("listed %d of %d clients while %d half-read partitions moved; error %v", len(seen), clients, moves, err)
		}
		for client, times := range seen {
			if times != 1 {
				t.Fatalf("%s is listed %d times", client, times)
			}
		}
	})
}

func TestListingFailsWhenTheSeedChanges(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := twoClusters(t, parseRules(t, monthlyRules), 1, asItIs)
		var nodes []*Node
		err := s.smaller[0].ListCounters(t.Context(), func(*listing.Page) error {
			if nodes == nil {
				nodes = s.meet(t)
			}
			return nil
		})
		stop(t, nodes...)
		expectListingError(t, err, "has joined another cluster")
	})
}

// A node that is cut off takes over all partitions in the end, but it has replicas of only some of them.
func TestListingFailsOnANodeThatIsCutOff(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m, set := newMemory(), parseRules(t, monthlyRules)
		var nodes []*Node
		for i := range 3 {
			cfg := m.config(t, i, set)
			cfg.Expect = 3
			nodes = append(nodes, start(t, cfg))
		}
		settle(t, nodes...)
		awaitServing(t, nodes[2], time.Minute)
		defer stop(t, nodes...)
		err := nodes[2].ListCounters(t.Context(), func(*listing.Page) error {
			m.isolate(2)
			return nil
		})
		expectListingError(t, err, "counters may be missing")
		m.heal(2)
		settle(t, nodes...)
	})
}
