package node

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/lease/borrow"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/internal/transport/tlsfile/testca"
	"github.com/ringlimit/ringlimit/limit"
	public "github.com/ringlimit/ringlimit/rules"
)

// planet is clusters of two nodes each. Region i is called ri, and has the hosts 2i and 2i+1.
type planet struct {
	*memory
	t  *testing.T
	ca *testca.Authority
}

const globalLimit = 600

func newPlanet(t *testing.T) *planet { return &planet{newMemory(), t, testca.New()} }

// rules lists so many regions. The log's window is an hour.
func (p *planet) rules(regions int, change ...func(*public.Region)) *rules.Set {
	list := make([]public.Region, regions)
	for i := range list {
		list[i] = public.Region{Name: fmt.Sprint("r", i), Weight: 1, Connect: []string{host(2*i) + ":7705", host(2*i+1) + ":7705"}}
	}
	for _, change := range change {
		change(&list[regions-1])
	}
	quota := public.Rule{Name: "quota", Algorithm: limit.SlidingWindowLog, Limit: globalLimit, Window: time.Hour, Scope: limit.ScopeGlobal}
	return rulestest.MustNew(public.Tier("default", quota), public.Regions(list...))
}

func (p *planet) config(i int, set *rules.Set) Config {
	cfg := p.memory.config(p.t, i, set)
	name := fmt.Sprint("r", i/2)
	own := p.ca.Pair(name)
	cfg.Region = &Region{name, host(i) + ":7705", func() (*tls.Certificate, *x509.CertPool) { return &own, p.ca.Pool() }}
	if cfg.Secrets, cfg.Join = [][]byte{[]byte("the secret of the region " + name)}, nil; i%2 == 1 {
		cfg.Join = []string{host(i-1) + ":7703"}
	}
	return cfg
}

func (p *planet) start(region int, set *rules.Set, change ...func(*Config)) (nodes []*Node) {
	for i := range 2 {
		cfg := p.config(2*region+i, set)
		for _, change := range change {
			change(&cfg)
		}
		nodes = append(nodes, start(p.t, cfg))
	}
	settle(p.t, nodes...)
	time.Sleep(3 * time.Second) // until the others have connected
	return nodes
}

// exhaust asks for 8 seconds, at both nodes, and returns how much was admitted.
func exhaust(t *testing.T, nodes []*Node, key string) (admitted int) {
	t.Helper()
	for i := range 1600 {
		v := check(t, nodes[i%len(nodes)], limit.Request{Key: key})
		if v.Limit != globalLimit || algorithm.RuleOf(v.Rule).IsPart() || v.Source == limit.SourceFallback || v.Reason != limit.NoReason {
			t.Fatalf("%+v does not name the whole limit", v)
		}
		if v.Allowed {
			admitted++
		}
		time.Sleep(5 * time.Millisecond)
	}
	return admitted
}

func wantAdmitted(t *testing.T, nodes []*Node, key string, want int) {
	t.Helper()
	if got := exhaust(t, nodes, key); got != want {
		t.Errorf("%s: %d admitted, want %d", key, got, want)
	}
}

func TestRegionsShareALimit(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlanet(t)
		a, b := p.start(0, p.rules(2)), p.start(1, p.rules(2))
		defer stop(t, append(a, b...)...)
		wantAdmitted(t, a, "here", globalLimit)
		wantAdmitted(t, b, "here", 0)
		if v := check(t, b[0], limit.Request{Key: "here"}); v.RetryAfter < 59*time.Minute {
			t.Errorf("nothing is left anywhere, and the client is to come back in %v", v.RetryAfter)
		}
		for i := range globalLimit { // a slow client is never refused while its region has a reserve
			if v := check(t, a[i%2], limit.Request{Key: "slow"}); !v.Allowed {
				t.Fatalf("check %d: %+v", i, v)
			}
			if i >= 140 && i%40 == 0 {
				time.Sleep(30 * time.Second)
			}
			time.Sleep(30 * time.Millisecond)
		}
		for cost, want := range map[int64]limit.Reason{450: limit.NoReason, 451: limit.CostExceedsLimit} {
			req := limit.Request{Key: fmt.Sprint("large", cost), Cost: cost}
			first := check(t, a[0], req)
			time.Sleep(first.RetryAfter)
			if v := check(t, a[0], req); first.Allowed || v.Reason != want || v.Allowed != (want == limit.NoReason) {
				t.Errorf("cost %d: %+v, then %+v", cost, first, v)
			}
		}
		if s := a[0].report().Health.Region; s.Name != "r0" || len(s.Links) != 1 || !s.Links[0].Up || len(a[0].Warnings()) > 0 {
			t.Errorf("%+v, %q", s, a[0].Warnings())
		}
	})
}

func TestRegionsComeAndGo(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlanet(t)
		short := func(set *rules.Set) *rules.Set { // so that a window passes soon
			body, _ := set.TierJSON("default")
			set, _ = set.With(map[rules.EntityName][]byte{tierOf("default"): []byte(strings.Replace(string(body), `"1h"`, `"40s"`, 1))})
			return set
		}
		apply := func(nodes []*Node, set *rules.Set) {
			if err := putRules(nodes[0], short(set)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Second)
		}
		a := p.start(0, short(p.rules(1)))
		defer stop(t, a...)
		b := p.start(1, short(p.rules(2)))
		wantAdmitted(t, b, "not listed at the other", 0)
		apply(a, p.rules(2))
		wantAdmitted(t, b, "borrowed", globalLimit/2)
		time.Sleep(40 * time.Second)
		wantAdmitted(t, b, "its part, and borrowed", globalLimit)
		stop(t, b...)
		wantAdmitted(t, a, "the other is away", globalLimit/2)
		apply(a, p.rules(1))
		if s := a[1].report().Health.Region; fmt.Sprint(s.WaitsFor) != "[r1]" {
			t.Errorf("%+v", s)
		}
		apply(a, p.rules(2, func(r *public.Region) { r.Gone = true }))
		wantAdmitted(t, a, "it may have used its part", globalLimit/2)
		time.Sleep(40 * time.Second)
		wantAdmitted(t, a, "a window later", globalLimit)
	})
}

func TestRegionsThatDoNotFitKeepTheirParts(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	other := testca.New()
	for name, test := range map[string]struct {
		change  func(*planet, *Config)
		problem string
	}{
		"other names": {func(_ *planet, c *Config) { c.Names = rules.HashedNames }, "names its counters differently"},
		"another region's certificate": {func(p *planet, c *Config) {
			own := p.ca.Pair("r7")
			c.Region.Certificates = func() (*tls.Certificate, *x509.CertPool) { return &own, p.ca.Pool() }
		}, "not for its region"},
		"another authority": {func(p *planet, c *Config) {
			own := other.Pair("r1")
			c.Region.Certificates = func() (*tls.Certificate, *x509.CertPool) { return &own, p.ca.Pool() }
		}, ":7705"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Test(t, func(t *testing.T) {
				p := newPlanet(t)
				a, b := p.start(0, p.rules(2)), p.start(1, p.rules(2), func(c *Config) { test.change(p, c) })
				defer stop(t, append(a, b...)...)
				wantAdmitted(t, a, "key", globalLimit/2)
				wantAdmitted(t, b, "key", globalLimit/2)
				if l := b[0].report().Health.Region.Links[0]; l.Up || !strings.Contains(l.Problem, test.problem) {
					t.Errorf("%+v", l)
				}
			})
		})
	}
}

func TestANodeWithoutTheSettingHasItsClustersPart(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlanet(t)
		gateway := p.config(1, p.rules(2))
		gateway.Region, gateway.Forwarder = nil, true
		nodes := []*Node{start(t, p.config(0, p.rules(2))), start(t, gateway)}
		defer stop(t, nodes...)
		wantAdmitted(t, nodes[1:], "key", globalLimit/2)
	})
}

func TestASecondRegionComesToARunningCluster(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlanet(t)
		alone, _ := p.rules(2).With(map[rules.EntityName][]byte{regionList(): nil})
		a := p.start(0, alone)
		defer stop(t, a...)
		wantAdmitted(t, a, "key", globalLimit)
		if _, err := a[0].PutRegions([]byte(`{"ro":{"connect":"a:1"}}`), live.Precondition{}); err == nil || !strings.Contains(err.Error(), "r0: is missing") {
			t.Errorf("a list without the own region: %v", err)
		}
		if err := putRules(a[0], p.rules(2)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		b := p.start(1, p.rules(2))
		defer stop(t, b...)
		wantAdmitted(t, b, "key", 0)
	})
}

func TestARegionTouchesOnlyGlobalCounters(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlanet(t)
		set, _ := p.rules(2).With(map[rules.EntityName][]byte{tierOf("login"): []byte(`{"rules":[{"name":"quota","algorithm":"fixed_window","limit":5,"window":"day"}]}`)})
		a := p.start(0, set)
		defer stop(t, a...)
		var m, quota match.Matches
		_, _ = set.Match(&limit.Request{Key: "k", Tier: "login"}, &m), set.Match(&limit.Request{Key: "k"}, &quota)
		asked := borrow.Request{Counter: m.Winners[0].Counter, Rule: quota.Winners[0].Rule.ID(), Region: true, Lease: 1, Number: 1, Want: 1}
		right := asked
		right.Counter = quota.Winners[0].Counter
		if replies := a[0].lenders.Lend(t.Context(), []borrow.Request{asked, right}); replies[0] != nil || replies[1].Right != 1 {
			t.Errorf("%+v, %+v", replies[0], replies[1])
		}
	})
}

func TestRequestsThatAnotherLimitRefusesCostNoGlobalUnits(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlanet(t)
		tier, _ := p.rules(2).TierJSON("default")
		tier = append(tier[:len(tier)-2:len(tier)-2], `,{"name":"small","by":["attribute org"],"algorithm":"fixed_window","limit":100,"window":"day"}]}`...)
		set, _ := p.rules(2).With(map[rules.EntityName][]byte{tierOf("default"): tier})
		a, b := p.start(0, set), p.start(1, set)
		defer stop(t, append(a, b...)...)
		for key := range 4 {
			for i := range 10 {
				check(t, a[i%2], limit.Request{Key: fmt.Sprint(key), Cost: 200, Attributes: map[string]string{"org": fmt.Sprint(key)}})
				time.Sleep(300 * time.Millisecond)
			}
			wantAdmitted(t, a, fmt.Sprint(key), globalLimit)
		}
	})
}
