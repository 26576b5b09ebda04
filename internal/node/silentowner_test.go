package node

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// An owner falls silent. The other nodes have seen no denial, so only the standby knows that its keys are
// used up. They stay used up from the first moment until after the takeover, through every way of asking,
// within the deadline, and without denying other keys.
func TestUsedUpKeysStayDeniedWhileTheOwnerIsSilent(t *testing.T) {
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
