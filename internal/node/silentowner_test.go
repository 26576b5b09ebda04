package node

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// An owner falls silent. The other nodes have seen no denial, so only the standby knows that its keys are
// used up. They stay used up from the first moment until after the takeover, through every way of asking,
// within the deadline, and without denying other keys.
func TestUsedUpKeysStayDeniedWhileTheOwnerIsSilent(t *testing.T) {
	t.Parallel()
	longtest.Skip(t)
	ways := map[string]func(*testing.T, *Node, limit.Request) limit.Verdict{
		"Check": check,
		"CheckAll": func(t *testing.T, n *Node, req limit.Request) (verdict limit.Verdict) {
			n.CheckAll(t.Context(), []limit.Request{{Key: "other", Tier: "busy"}, req}, func(i int, v *limit.Verdict, err error) {
				if i == 1 && err == nil {
					verdict = *v
				}
			})
			return verdict
		},
		"several limits": func(t *testing.T, n *Node, req limit.Request) limit.Verdict {
			req.Route = "GET /"
			return check(t, n, req)
		},
		"Reserve": func(t *testing.T, n *Node, req limit.Request) limit.Verdict {
			_, v, _ := n.Reserve(t.Context(), req)
			return v
		},
	}
	for name, ask := range ways {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Test(t, func(t *testing.T) { silenceAnOwner(t, ask) })
		})
	}
}

func silenceAnOwner(t *testing.T, ask func(*testing.T, *Node, limit.Request) limit.Verdict) {
	const silent, keys = 4, 800
	m := newMemory()
	nodes := cluster(t, m, 5, parseRules(t, `
tiers:
  default:
    - {name: quota, algorithm: sliding_window_log, limit: 5, window: 24h}
    - {name: route, by: [client, route], route_pattern: "GET /", algorithm: token_bucket, limit: 1000, window: 1s}
  busy:
    - {name: all, algorithm: token_bucket, limit: 100000, window: 1s}
`))
	defer stop(t, nodes...)
	time.Sleep(6 * time.Second) // the ring is old, and every partition has its replica
	for k := range keys {
		check(t, nodes[silent], limit.Request{Key: fmt.Sprint(k), Cost: 5})
	}
	m.isolate(silent)
	defer m.heal(silent)
	var checks sync.WaitGroup
	for k := range keys { // each key is asked for once, so no node can have seen a denial
		checks.Go(func() {
			n := nodes[k%silent]
			began := time.Now()
			if v := ask(t, n, limit.Request{Key: fmt.Sprint(k)}); v.Allowed || v.RetryAfter < 23*time.Hour {
				t.Errorf("key %d at %s: %+v", k, n.Name(), v)
			}
			if took := time.Since(began); took > 50*time.Millisecond {
				t.Errorf("key %d took %v of virtual time", k, took)
			}
			if v := ask(t, n, limit.Request{Key: fmt.Sprint("fresh", k)}); !v.Allowed {
				t.Errorf("a fresh key is denied: %+v", v)
			}
		})
		time.Sleep(7 * time.Millisecond)
	}
	checks.Wait()
}

// Envoy checks a quota of tokens with a hits_addend of 0, and may bring its own limit, which the
// standby has never heard of.
func TestOverdrawnEnvoyQuotasStayDeniedWhileTheOwnerIsSilent(t *testing.T) {
	t.Parallel()
	const silent, users = 3, 100
	override := &descriptor.Rate{Requests: 50, Unit: descriptor.Year}
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := cluster(t, m, 4, parseRules(t, "domains: {edge: {descriptors: [{key: user, rate_limit: {unit: day, requests_per_unit: 100}}]}}"))
		defer stop(t, nodes...)
		refused := func(n *Node, user string, hits uint64, rate *descriptor.Rate) bool {
			d := descriptor.Descriptor{Pairs: []descriptor.Pair{{Key: "user", Value: user}}, Hits: hits, OwnHits: true, Override: rate}
			response, err := n.CheckDescriptors(t.Context(), &descriptor.Request{Domain: "edge", Descriptors: []descriptor.Descriptor{d}})
			if err != nil {
				t.Error(err)
			}
			return response.Refused
		}
		time.Sleep(6 * time.Second)
		for u := range users {
			refused(nodes[silent], fmt.Sprint("tokens", u), 150, nil)
			refused(nodes[silent], fmt.Sprint("override", u), 150, override)
		}
		time.Sleep(time.Second)
		m.isolate(silent)
		defer m.heal(silent)
		var checks sync.WaitGroup
		for u := range users {
			checks.Go(func() {
				n := nodes[u%silent]
				if !refused(n, fmt.Sprint("tokens", u), 0, nil) || !refused(n, fmt.Sprint("override", u), 1, override) {
					t.Errorf("user %d passes", u)
				}
				if refused(n, fmt.Sprint("fresh", u), 0, nil) {
					t.Errorf("the fresh user %d is refused", u)
				}
			})
		}
		checks.Wait()
	})
}
