package node

import (
	"context"
	"fmt"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

const holdingDomain = `
domain: web
descriptors:
  - {key: slots, rate_limit: {algorithm: concurrency, requests_per_unit: 2, longest: 5s}}
  - {key: tokens, rate_limit: {unit: year, requests_per_unit: 100, estimate: 40, longest: 8s}}
  - {key: calls, rate_limit: {unit: year, requests_per_unit: 10}}
  - {key: trial, shadow_mode: true, rate_limit: {algorithm: concurrency, requests_per_unit: 1}}
  - {key: quota, quota_mode: true, rate_limit: {unit: year}}
`

// envoy asks its nodes in turn, for one user.
type envoy struct {
	*testing.T
	nodes []*Node
	user  string
	calls int
	ids   []string
}

// ask takes descriptors like "slots tokens:7", with hits of their own after the colon. A number stands for the hold
// that was given as that one, and "own" for tokens under an override.
func (e *envoy) ask(descriptors string) string {
	req := &descriptor.Request{Domain: "web"}
	for text := range strings.FieldsSeq(descriptors) {
		key, hits, own := strings.Cut(text, ":")
		d := descriptor.Descriptor{Pairs: []descriptor.Pair{{Key: key, Value: e.user}}, Hits: 1, OwnHits: own}
		if k, err := strconv.Atoi(key); err == nil {
			d.Pairs[0] = descriptor.Pair{Key: descriptor.HoldKey, Value: e.ids[k]}
		} else if key == "own" {
			d.Pairs[0].Key, d.Override = "tokens", &descriptor.Rate{Requests: 90, Unit: descriptor.Year}
		}
		if n, _ := strconv.Atoi(hits); own {
			d.Hits, d.Negative = uint64(max(n, -n)), n < 0
		}
		req.Descriptors = append(req.Descriptors, d)
	}
	e.calls++
	resp, err := e.nodes[e.calls%len(e.nodes)].CheckDescriptors(e.Context(), req)
	time.Sleep(10 * time.Millisecond) // for settles to arrive, and refusals to be forgotten
	switch {
	case err != nil:
		return "error"
	case resp.Hold != "":
		e.ids = append(e.ids, resp.Hold)
		return "held"
	case resp.Refused:
		return "refused"
	}
	return "ok"
}

// left says what remains of slots, tokens and calls.
func (e *envoy) left() string {
	req := &descriptor.Request{Domain: "web"}
	for _, key := range []string{"slots", "tokens", "calls"} {
		req.Descriptors = append(req.Descriptors, descriptor.Descriptor{Pairs: []descriptor.Pair{{Key: key, Value: e.user}}})
	}
	resp, err := e.nodes[0].CheckDescriptors(e.Context(), req)
	if err != nil {
		e.Fatal(err)
	}
	return fmt.Sprint(resp.Statuses[0].Remaining, resp.Statuses[1].Remaining, resp.Statuses[2].Remaining)
}

// Hold 0 is one that a client has made up.
var envoyStories = map[string]string{
	"all or none": `
		slots tokens calls -> held 1 60 9
		slots tokens:61 calls -> refused 1 60 9
		slots:5 tokens:50 calls -> held 0 10 8
		slots tokens calls -> refused 0 10 8
		1 1:7 -> ok 1 43 8
		1:9 0:9 -> ok 1 43 8
		2 calls:3 -> ok 2 43 5`,
	"an estimate takes what is left only if it runs alone, and a cost may be more": `
		tokens:90 -> held 2 10 10
		tokens -> refused 2 10 10
		1:90 -> ok 2 10 10
		tokens -> held 2 0 10
		tokens -> refused 2 0 10
		2:0 -> ok 2 10 10
		tokens:-90 -> ok 2 100 10
		tokens -> held 2 60 10
		3:70 -> ok 2 30 10
		tokens:-20 -> ok 2 50 10`,
	"nobody settles": `
		slots -> held 1 100 10
		slots tokens -> held 0 60 10
		6s -> 1 60 10
		3s -> 2 60 10
		2:0 -> ok 2 60 10`,
	"negative hits": `
		slots calls -> held 1 100 9
		slots:-1 calls:-1 1 -> error 1 100 9
		1:-1 -> error 1 100 9`,
	"shadows and quotas": `
		trial -> held 2 100 10
		trial -> ok 2 100 10
		slots tokens calls quota quota -> refused 2 100 10
		calls:10 -> ok 2 100 0
		calls:1 -> refused 2 100 0
		slots tokens calls:0 -> refused 2 100 0`,
	"one counter twice": `
		slots slots slots -> refused 2 100 10
		slots slots own:5 tokens -> held 0 55 10
		1:1 -> ok 2 94 10`,
}

func TestEnvoyHolds(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 3, parseRules(t, holdingDomain))
		defer stop(t, nodes...)
		time.Sleep(2 * time.Second)
		for name, steps := range envoyStories {
			for user := range 3 { // so that the counters lie in several ways
				e := &envoy{T: t, nodes: nodes, user: fmt.Sprint(name, user), calls: user, ids: []string{nodes[0].Name() + ".made-up"}}
				for step := range strings.Lines(strings.TrimSpace(steps)) {
					do, want, _ := strings.Cut(strings.TrimSpace(step), " -> ")
					got := ""
					if pause, err := time.ParseDuration(do); err == nil {
						time.Sleep(pause)
					} else {
						got = e.ask(do) + " "
					}
					if got += e.left(); got != want {
						t.Errorf("%s: %s: %s, want %s", e.user, do, got, want)
					}
				}
			}
		}
	})
}

// settleWhileCutOff has node 2 report the end of a request that cost 7, while the node that keeps the hold is cut off.
func settleWhileCutOff(t *testing.T, m *memory) (*envoy, []*Node) {
	nodes := cluster(t, m, 3, parseRules(t, holdingDomain))
	time.Sleep(2 * time.Second)
	e := &envoy{T: t, nodes: nodes[:1], user: "u"}
	if got := e.ask("tokens"); got != "held" {
		t.Fatalf("the request is %s", got)
	}
	m.isolate(0)
	ctx, cancel := context.WithTimeout(t.Context(), 12*time.Millisecond)
	defer cancel()
	end := descriptor.Descriptor{Pairs: []descriptor.Pair{{Key: descriptor.HoldKey, Value: e.ids[0]}}, Hits: 7, OwnHits: true}
	if _, err := nodes[2].CheckDescriptors(ctx, &descriptor.Request{Domain: "web", Descriptors: []descriptor.Descriptor{end}}); err != nil {
		t.Fatal(err)
	}
	return e, nodes
}

// wantNoSettling looks at all goroutines of the process, so a parallel test must not call it.
func wantNoSettling(t *testing.T) {
	t.Helper()
	stacks := make([]byte, 8<<20)
	stacks = stacks[:runtime.Stack(stacks, true)]
	if strings.Contains(string(stacks), "settleWithRetries") {
		t.Error("a goroutine still settles for Envoy after the node has stopped")
	}
}

func TestLeaveDeliversTheCostsThatEnvoyHasReported(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		e, nodes := settleWhileCutOff(t, m)
		time.Sleep(time.Second)
		m.heal(0)
		if err := nodes[2].Drain(t.Context()); err != nil {
			t.Error(err)
		}
		expired, cancel := context.WithCancel(t.Context())
		cancel()
		_ = nodes[2].Leave(expired) // as after a shutdown delay that is longer than the drain timeout
		wantNoSettling(t)
		time.Sleep(15 * time.Second)
		if got, want := e.left(), "2 93 10"; got != want {
			t.Errorf("%s are left, want %s", got, want)
		}
		stop(t, nodes[:2]...)
	})
}

func TestSettlingForEnvoyEndsWithTheNode(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		_, nodes := settleWhileCutOff(t, m)
		nodes[2].close(t.Context())
		wantNoSettling(t)
		m.heal(0)
		time.Sleep(15 * time.Second)
		stop(t, nodes[:2]...)
	})
}
