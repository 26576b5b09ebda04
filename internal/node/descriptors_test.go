package node

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

const domainRules = `
domain: web
descriptors:
  - {key: plain, rate_limit: {unit: day, requests_per_unit: 20}}
  - {key: never, rate_limit: {unit: day, requests_per_unit: 20, overdraft: never}}
  - {key: always, rate_limit: {unit: day, requests_per_unit: 20, overdraft: always}}
  - {key: shadow, shadow_mode: true, rate_limit: {unit: day, requests_per_unit: 20}}
  - {key: quota, quota_mode: true, rate_limit: {unit: day, requests_per_unit: 20}}
`

// descriptorModel has a number for each counter of domainRules.
type descriptorModel map[descriptor.Pair]int64

// decide is for requests that name no counter twice.
func (used descriptorModel) decide(req *descriptor.Request) (refused bool, fits []bool) {
	quotas, quotasOver := 0, 0
	for _, d := range req.Descriptors {
		p := d.Pairs[0]
		over := used[p]+int64(d.Hits) > 20
		fits = append(fits, !over)
		switch {
		case p.Key == "quota" && over:
			quotas, quotasOver = quotas+1, quotasOver+1
		case p.Key == "quota":
			quotas++
		case p.Key != "shadow":
			refused = refused || over
		}
	}
	refused = refused || quotas > 0 && quotas == quotasOver
	for i, d := range req.Descriptors {
		if p := d.Pairs[0]; fits[i] && !refused || p.Key == "always" || !fits[i] && d.OwnHits && p.Key != "never" {
			used[p] += int64(d.Hits)
		}
	}
	return refused, fits
}

// Whichever node is asked, and while one joins and one leaves, a cluster refuses what one map would.
func TestLawDescriptors(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m, set := newMemory(), parseRules(t, domainRules)
		nodes := cluster(t, m, 3, set)
		defer func() { stop(t, nodes...) }()
		time.Sleep(time.Second)
		r, model, refusals := rand.New(rand.NewPCG(1, 2)), descriptorModel{}, 0
		for step := range 1500 {
			if step == 730 {
				nodes = append(nodes, start(t, m.config(t, 3, set)))
				stop(t, nodes[1])
				nodes = slices.Delete(nodes, 1, 2)
			}
			req := &descriptor.Request{Domain: "web"}
			for _, k := range r.Perm(7)[:1+r.IntN(4)] {
				key := []string{"plain", "plain", "never", "always", "shadow", "quota", "quota"}[k]
				hits := r.Uint64N(6)
				req.Descriptors = append(req.Descriptors, descriptor.Descriptor{
					Pairs: []descriptor.Pair{{Key: key, Value: fmt.Sprint(k, step/50)}}, Hits: hits, OwnHits: hits == 0 || r.IntN(4) == 0,
				})
			}
			got, err := nodes[r.IntN(3)].CheckDescriptors(t.Context(), req)
			refused, fits := model.decide(req)
			if err != nil || got.Refused != refused {
				t.Fatalf("step %d: %+v: %+v, %v; the model has %v", step, req, got, err, fits)
			}
			if refused {
				refusals++
			}
			time.Sleep(time.Millisecond) // for what is given back in the background
		}
		if refusals < 300 || refusals > 1200 {
			t.Errorf("%d refusals prove little", refusals)
		}
	})
}

// When an owner says nothing, on_failure answers at the caller's deadline, however many steps a request has.
func TestDescriptorsOnFailure(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 2, parseRules(t, domainRules))
		time.Sleep(time.Second)
		req := &descriptor.Request{Domain: "web"}
		for i := range 30 {
			req.Descriptors = append(req.Descriptors, descriptor.Descriptor{Pairs: []descriptor.Pair{{Key: "plain", Value: fmt.Sprint(i)}}, Hits: uint64(i % 2)})
		}
		nodes[1].server.Stop(t.Context())
		ctx, cancel := context.WithTimeout(t.Context(), 12*time.Millisecond)
		defer cancel()
		began := time.Now()
		if got, err := nodes[0].CheckDescriptors(ctx, req); err != nil || got.Refused || time.Since(began) > 12*time.Millisecond {
			t.Errorf("after %v: %+v, %v", time.Since(began), got, err)
		}
		nodes[1].close(t.Context())
		stop(t, nodes[0])
	})
}

// A domain that one node is configured with reaches the others, and so does the end of the last one.
func TestDomainsTravel(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 2, new(rules.Set))
		defer stop(t, nodes...)
		for _, set := range []*rules.Set{parseRules(t, domainRules), new(rules.Set)} {
			if _, err := nodes[0].ConfigureRules(set); err != nil {
				t.Fatal(err)
			}
			time.Sleep(3 * time.Second)
			if changes := diff.Sets(set, nodes[1].Rules()); len(changes) > 0 {
				t.Error(changes)
			}
		}
	})
}

// When the replica has gone that changed a domain, it is again what the others are configured with.
func TestDomainsFollowThoseWhoStay(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		set := parseRules(t, domainRules)
		nodes := cluster(t, newMemory(), 2, set)
		defer stop(t, nodes[0])
		time.Sleep(3 * time.Second)
		if _, err := nodes[1].ConfigureRules(parseRules(t, "domain: web")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * time.Second)
		changed := diff.Sets(set, nodes[0].Rules())
		stop(t, nodes[1])
		time.Sleep(time.Minute)
		if left := diff.Sets(set, nodes[0].Rules()); len(changed) == 0 || len(left) > 0 {
			t.Errorf("changed %v, and in the end %v", changed, left)
		}
	})
}

// Costs that come afterwards use up this node's share, too, while no owner answers.
func TestOverdraftOnFailure(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		n := start(t, newMemory().config(t, 1, parseRules(t, domainRules))) // it waits for another, and has half of each limit
		defer stop(t, n)
		for i, hits := range []uint64{0, 15, 0} {
			got, err := n.CheckDescriptors(t.Context(), &descriptor.Request{
				Domain: "web", Descriptors: []descriptor.Descriptor{{Pairs: []descriptor.Pair{{Key: "plain"}}, Hits: hits, OwnHits: true}},
			})
			if err != nil || got.Refused != (i > 0) || got.Statuses[0].Source != limit.SourceFallback {
				t.Errorf("%d: %+v, %v", i, got, err)
			}
		}
	})
}
