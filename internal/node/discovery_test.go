package node

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/observe/watch"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/transport/ownaddress"
	"github.com/ringlimit/ringlimit/limit"
)

var daily = limit.Request{Key: "alice", Limit: &limit.CallerLimit{Name: "daily", Algorithm: limit.SlidingWindow, Limit: 10, Window: 24 * time.Hour}}

// startWithStaleDNS starts pod 1 through pod 0, uses up the daily limit, and stops pod 0. DNS goes on listing only pod 0.
func startWithStaleDNS(t *testing.T, p *platform, log *logged) *Node {
	t.Helper()
	p.list("peers", []int{0})
	first := start(t, p.pod(t, 0, "peers"))
	cfg := p.pod(t, 1, "peers")
	cfg.Logger = log.logger()
	second := start(t, cfg)
	settle(t, first, second)
	shareOf(t, second, daily)
	stop(t, first)
	return second
}

func TestANewInstanceFindsTheClusterThroughSRVRecords(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlatform()
		old := startWithStaleDNS(t, p, new(logged))
		cfg := p.pod(t, 2, "peers")
		cfg.lookupSRV = func(context.Context, string) []string { return []string{host(1), host(2)} }
		successor := start(t, cfg)
		defer stop(t, old, successor)
		if len(successor.Members()) != 2 || check(t, successor, daily).Allowed {
			t.Errorf("the new instance has started without the counters; its members are %v", successor.Members())
		}
	})
}

func TestANewInstanceGetsPastSRVRecordsThatAreStaleToo(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlatform()
		old := startWithStaleDNS(t, p, new(logged))
		cfg := p.pod(t, 2, "peers")
		cfg.lookupSRV = func(_ context.Context, name string) []string {
			switch name {
			case "peers":
				return []string{host(9)} // a pod that has gone
			case "_tcp-gossip._tcp.peers":
				return []string{host(1), host(2)}
			}
			t.Errorf("the lookup of %s leaves no fresh answer for the next deploy", name)
			return nil
		}
		successor := start(t, cfg)
		defer stop(t, old, successor)
		if len(successor.Members()) != 2 || check(t, successor, daily).Allowed {
			t.Errorf("the new instance has started without the counters; its members are %v", successor.Members())
		}
	})
}

func TestTheLastInstanceWaitsUntilDNSListsItsSuccessors(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlatform()
		var log logged
		old := startWithStaleDNS(t, p, &log)
		successors := startAll(t, p.pod(t, 2, "peers"), p.pod(t, 3, "peers"))
		defer stop(t, successors...)
		time.AfterFunc(10*time.Second, func() { p.list("peers", []int{1, 2, 3}) })
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		if err := old.Leave(ctx); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		for _, n := range successors {
			if check(t, n, daily).Allowed {
				t.Errorf("%s gives a used-up user a new limit; the old instance has logged:\n%s", n.Name(), &log.text)
			}
		}
	})
}

// The platform stops the old instance as soon as the new instance is ready, and allows it too little time for a search.
func TestARolloutWaitsForCurrentDNS(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlatform()
		old := startWithStaleDNS(t, p, new(logged))
		time.AfterFunc(45*time.Second, func() { p.list("peers", []int{1, 2}) })
		successor := start(t, p.pod(t, 2, "peers"))
		defer stop(t, successor)
		for errors.Is(successor.Ready(), ErrKeptOut) {
			time.Sleep(time.Second)
		}
		stop(t, old)
		if check(t, successor, daily).Allowed {
			t.Error("the new instance gives a used-up user a new limit")
		}
	})
}

func TestHowLongTheLastInstanceWaitsForASuccessor(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		age, listedAfter, least, longest time.Duration
		remedies                         int
	}{
		"DNS lists it":        {2 * time.Second, 0, 0, time.Second, 0},
		"DNS lists only it":   {0, 3 * time.Second, 3 * time.Second, 5 * time.Second, 0},
		"the timeout ends":    {0, time.Hour, 10 * time.Second, 12 * time.Second, 1},
		"DNS cannot be stale": {staleDNSTime, time.Hour, 0, time.Second, 1},
	} {
		bubble.Test(t, func(t *testing.T) {
			p := newPlatform()
			defer time.AfterFunc(tt.listedAfter, func() { p.list("peers", []int{0}) }).Stop()
			var log logged
			cfg := p.pod(t, 0, "peers")
			cfg.Logger = log.logger()
			n := start(t, cfg)
			check(t, n, daily)
			time.Sleep(tt.age)
			ctx, cancel := context.WithTimeout(t.Context(), 12*time.Second)
			defer cancel()
			began := time.Now()
			err := n.Leave(ctx)
			if took := time.Since(began); err != nil || took < tt.least || took > tt.longest || log.count("minReadySeconds") != tt.remedies {
				t.Errorf("%s: left after %v with %v, and logged:\n%s", name, took, err, &log.text)
			}
		})
	}
}

func TestNewInstancesWithAnotherSecretAreKeptOutEvenAsAMajority(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlatform()
		p.list("peers", []int{0})
		old := start(t, p.pod(t, 0, "peers"))
		defer stop(t, old)
		p.list("peers", []int{0, 1, 2, 3})
		var configs []Config
		for i := 1; i <= 3; i++ {
			cfg := p.pod(t, i, "peers")
			cfg.Secrets = [][]byte{[]byte("the secret after a change")}
			configs = append(configs, cfg)
		}
		newcomers := startAll(t, configs...)
		defer stop(t, newcomers...)
		time.Sleep(20 * time.Second)
		for _, n := range newcomers {
			if err := n.whyNotReady(); !errors.Is(err, ErrKeptOut) || !strings.Contains(err.Error(), "RINGLIMIT_OLD_SECRET") {
				t.Errorf("%s: %v", n.Name(), err)
			}
		}
	})
}

// discoveryProblem returns the advice of the status's problem about finding the other instances, or "".
func discoveryProblem(t *testing.T, n *Node) string {
	t.Helper()
	for _, problem := range n.Status(t.Context()).Problems {
		if strings.HasPrefix(problem.Advice, watch.DiscoveryWarning) && problem.Severity == status.Warning {
			return problem.Advice
		}
	}
	return ""
}

func TestAnInstanceReportsWhyItCountsAlone(t *testing.T) {
	t.Parallel()
	for cause, tt := range map[string]struct {
		listed   []int
		more     []string
		quietFor time.Duration
	}{
		"NetworkPolicy":             {[]int{0, 1}, nil, 15 * time.Second},
		"not headless":              {nil, []string{"10.96.0.7"}, 50 * time.Second}, // Start takes 10 seconds here
		"the join name is probably": {nil, nil, 55 * time.Second},
	} {
		bubble.Test(t, func(t *testing.T) {
			p := newPlatform()
			p.isolate(1)
			p.list("peers", tt.listed, tt.more...)
			var log logged
			cfg := p.pod(t, 0, "peers")
			cfg.Logger = log.logger()
			n := start(t, cfg)
			defer stop(t, n)
			time.Sleep(tt.quietFor)
			if problem := discoveryProblem(t, n); problem != "" {
				t.Errorf("too early: %s", problem)
			}
			time.Sleep(7 * time.Second)
			if problem := discoveryProblem(t, n); !strings.Contains(problem, cause) || log.count(cause) != 1 {
				t.Errorf("want %q in the status (%q) and in the log:\n%s", cause, problem, &log.text)
			}
			p.list("peers", []int{0})
			time.Sleep(15 * time.Second)
			if problem := discoveryProblem(t, n); problem != "" {
				t.Errorf("after the repair: %s", problem)
			}
		})
	}
}

func TestACorrectDeployAndARolloutStayQuiet(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		const cacheTime = 30 * time.Second
		p := newPlatform()
		var log logged
		pod := func(i int) *Node {
			cfg := p.pod(t, i, "peers")
			cfg.Logger = log.logger()
			return start(t, cfg)
		}
		old := pod(0)
		time.Sleep(cacheTime)
		p.list("peers", []int{0})
		successor := pod(1)
		defer stop(t, successor)
		p.list("peers", []int{0, 1})
		time.Sleep(2 * time.Second)
		stop(t, old)
		p.isolate(0)
		time.Sleep(cacheTime)
		p.list("peers", []int{1})
		time.Sleep(cacheTime)
		if log.count("WARN") != 0 {
			t.Errorf("the log is:\n%s", &log.text)
		}
	})
}

func TestInstancesMoveToTheNetworkThatDNSListsLater(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlatform()
		var configs []Config
		for i := range 3 {
			cfg := p.pod(t, i, "peers")
			cfg.Peer, cfg.Gossip = "", ""
			unlisted, listed := netip.MustParseAddr(host(10+i)), netip.MustParseAddr(host(i))
			p.isolate(10 + i)
			cfg.machine = func() ownaddress.Machine {
				return ownaddress.Machine{Addresses: []netip.Addr{unlisted, listed}, Source: func(netip.Addr) netip.Addr { return listed }}
			}
			configs = append(configs, cfg)
		}
		nodes := startAll(t, configs...)
		defer stop(t, nodes...)
		shareOf(t, nodes[1], daily)
		p.list("peers", []int{0, 1, 2})
		time.Sleep(5 * time.Second)
		if !agree(nodes) {
			t.Fatalf("the instances have not merged: %v", nodes[0].Members())
		}
		for i, n := range nodes {
			addresses := []string{n.PeerAddr(), n.GossipAddr()}
			if !slices.Equal(addresses, []string{host(i) + ":7702", host(i) + ":7703"}) || check(t, n, daily).Allowed {
				t.Errorf("%s has the addresses %v, or gives a used-up user a new limit", n.Name(), addresses)
			}
		}
	})
}

// A rollout has stopped at its first pod. Then the last old pod is evicted, and its replacement has the old settings.
func TestAKeptOutInstanceKeepsNobodyOut(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*Config){
		"another secret":       func(c *Config) { c.Secrets = [][]byte{[]byte("the secret after a change")} },
		"another cluster name": func(c *Config) { c.Cluster = "other" },
	} {
		bubble.Test(t, func(t *testing.T) {
			p := newPlatform()
			p.list("peers", []int{0})
			old := start(t, p.pod(t, 0, "peers"))
			p.list("peers", []int{0, 1})
			cfg := p.pod(t, 1, "peers")
			change(&cfg)
			stuck := start(t, cfg)

			leaveAll(t, old)
			p.list("peers", []int{1, 2})
			replacement := start(t, p.pod(t, 2, "peers"))
			defer stop(t, stuck, replacement)
			if err := replacement.whyNotServing(); err != nil {
				t.Errorf("%s: the service has no instance: %v", name, err)
			}
			time.Sleep(time.Minute)
			if err := stuck.whyNotReady(); !errors.Is(err, ErrKeptOut) {
				t.Errorf("%s: the rollout has not stayed stopped: %v", name, err)
			}
		})
	}
}
