package node

import (
	"context"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// platform is a network with a name server.
type platform struct {
	*memory
	mu      sync.Mutex
	records map[string][]string
	failure error // the answer to every query, if it is not nil
}

func newPlatform() *platform { return &platform{memory: newMemory(), records: map[string][]string{}} }

// list makes a name resolve to the hosts of these nodes, and to further addresses.
func (p *platform) list(name string, nodes []int, more ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.records[name] = more
	for _, i := range nodes {
		p.records[name] = append(p.records[name], host(i))
	}
}

func (p *platform) lookup(_ context.Context, name string) ([]string, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.failure != nil {
		return nil, p.failure
	}
	if len(p.records[name]) == 0 {
		return nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
	}
	return p.records[name], nil
}

func (p *platform) pod(t *testing.T, i int, join string) Config {
	t.Helper()
	cfg := p.config(t, i, parseRules(t, eachAlgorithm))
	cfg.Join = []string{join}
	cfg.Lookup = p.lookup
	return cfg
}

var alice = limit.Request{Key: "alice", Tier: "bucket"}

func TestWhichClustersAreElastic(t *testing.T) {
	for _, test := range []struct {
		cfg  Config
		kind status.Kind
		wait time.Duration
	}{
		{Config{Join: []string{"peers"}}, status.Elastic, NoSplitWait},
		{Config{Join: []string{"peers.prod.svc:7703"}}, status.Elastic, NoSplitWait},
		{Config{Join: []string{"peers"}, SplitWait: time.Second}, status.Elastic, time.Second},
		{Config{Join: []string{"peers"}, Expect: 1}, status.Fixed, DefaultSplitWait},
		{Config{Join: []string{"peers"}, DataDir: "data"}, status.Fixed, DefaultSplitWait},
		{Config{Join: []string{"a", "b"}}, status.Fixed, DefaultSplitWait},
		{Config{Join: []string{"10.0.0.1"}}, status.Fixed, DefaultSplitWait},
		{Config{Join: []string{"[fd00::1]"}}, status.Fixed, DefaultSplitWait},
		{Config{Join: []string{"localhost:7713"}}, status.Fixed, DefaultSplitWait},
		{Config{}, status.Fixed, DefaultSplitWait},
	} {
		c := test.cfg
		c.setDefaults()
		if c.kind() != test.kind || c.SplitWait != test.wait {
			t.Errorf("join %v, expect %d, data directory %q: %s with a wait of %v; want %s with %v",
				c.Join, c.Expect, c.DataDir, c.kind(), c.SplitWait, test.kind, test.wait)
		}
	}
}

func TestTheOnlyReplicaAllowsTheWholeLimit(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		prepare        func(p *platform)
		least, longest time.Duration
	}{
		"listed":          {func(p *platform) { p.list("peers", []int{0}) }, 0, time.Second},
		"not ready yet":   {func(*platform) {}, 0, time.Second},
		"dual stack":      {func(p *platform) { p.list("peers", []int{0}, "fd00::1") }, 0, 3 * time.Second}, // here, that address is silent
		"a stale address": {func(p *platform) { p.list("peers", []int{0, 1}) }, 5 * time.Second, 7 * time.Second},
		"DNS fails": {
			func(p *platform) { p.failure = &net.DNSError{Err: "timeout", IsTimeout: true} },
			time.Minute, 62 * time.Second,
		},
	} {
		bubble.Test(t, func(t *testing.T) {
			p := newPlatform()
			test.prepare(p)
			began := time.Now()
			n := start(t, p.pod(t, 0, "peers"))
			defer stop(t, n)
			awaitServing(t, n, test.longest)
			if took := time.Since(began); took < test.least || took > test.longest {
				t.Errorf("%s: serves after %v, want %v to %v", name, took, test.least, test.longest)
			}
			if allowed := shareOf(t, n, alice); allowed != 100 {
				t.Errorf("%s: allowed %d of 100", name, allowed)
			}
			if kind := n.Status(t.Context()).Kind; kind != status.Elastic {
				t.Errorf("%s: status shows the kind %q", name, kind)
			}
		})
	}
}

func TestALoneReplicaLogsStaleDNSAndLostUsage(t *testing.T) {
	t.Parallel()
	for listed, warnings := range []int{0, 1} { // DNS lists this pod, or only a pod that has gone
		bubble.Test(t, func(t *testing.T) {
			p := newPlatform()
			p.list("peers", []int{listed})
			var log logged
			cfg := p.pod(t, 0, "peers")
			cfg.Logger = log.logger()
			n := start(t, cfg)
			awaitServing(t, n, time.Minute)
			check(t, n, alice)
			stop(t, n)
			if log.count("is counting alone") != warnings || log.count("their usage is lost") != 1 {
				t.Errorf("with node %d in DNS, the log is:\n%s", listed, &log.text)
			}
		})
	}
}

func TestReplicasThatBeganApartMerge(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlatform()
		nodes := startAll(t, p.pod(t, 0, "peers"), p.pod(t, 1, "peers"), p.pod(t, 2, "peers"))
		defer stop(t, nodes...)
		if allowed := shareOf(t, nodes[1], alice); allowed != 100 {
			t.Fatalf("a replica that is alone allowed %d of 100", allowed)
		}
		p.list("peers", []int{0, 1, 2})
		time.Sleep(3 * time.Second)
		if !agree(nodes) {
			t.Fatalf("the replicas have not merged: %v", nodes[0].Members())
		}
		for _, n := range nodes {
			if check(t, n, alice).Allowed {
				t.Errorf("%s gives a used-up user a new limit", n.Name())
			}
		}
	})
}

func TestTheLastReplicaTakesOverAtOnce(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlatform()
		p.list("peers", []int{0, 1, 2})
		nodes := startAll(t, p.pod(t, 0, "peers"), p.pod(t, 1, "peers"), p.pod(t, 2, "peers"))
		settle(t, nodes...)
		p.isolate(1)
		p.isolate(2)
		time.Sleep(10 * time.Second)
		for _, key := range strings.Fields("a b c d e f g h i j") {
			if v := check(t, nodes[0], limit.Request{Key: key}); v.Source == limit.SourceFallback {
				t.Errorf("%s has no owner", key)
			}
		}
		stop(t, nodes...)
	})
}

// A pod crashes, and a pod of another service with the same secret gets its address at once. The first service still
// sends gossip there, and its DNS name still lists the address.
func TestServicesDoNotMergeThroughAReusedAddress(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlatform()
		p.list("shop", []int{0, 1})
		p.list("blog", []int{2})
		pods := startAll(t, p.pod(t, 0, "shop"), p.pod(t, 1, "shop"), p.pod(t, 2, "blog"))
		shop, blog := pods[0], pods[2]
		settle(t, pods[:2]...)
		pods[1].close(t.Context())

		cfg := p.pod(t, 1, "blog")
		cfg.Name = "blog-2"
		newcomer := start(t, cfg)
		defer stop(t, shop, blog, newcomer)
		sees := func(n, other *Node) bool {
			_, found := n.roster.View().Find(other.id())
			return found
		}
		for range 40 {
			time.Sleep(500 * time.Millisecond)
			if sees(shop, newcomer) || sees(newcomer, shop) || sees(blog, shop) {
				t.Fatalf("the services have merged: %v and %v", shop.Members(), newcomer.Members())
			}
		}
		settle(t, blog, newcomer)
		settle(t, shop)
	})
}

func TestNodesThatJoinThroughEachOthersHostNames(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlatform()
		p.list("first", []int{0})
		first := start(t, p.pod(t, 0, "second"))
		p.list("second", []int{1})
		second := start(t, p.pod(t, 1, "first"))
		defer stop(t, first, second)
		settle(t, first, second)
	})
}

// Both services have one replica, which restarts. Each name still lists the address of the previous pod.
func TestSingleReplicasDoNotMergeThroughStaleDNS(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlatform()
		p.list("shop", []int{1})
		p.list("blog", []int{2})
		pods := startAll(t, p.pod(t, 0, "shop"), p.pod(t, 1, "blog"))
		defer stop(t, pods...)
		time.Sleep(30 * time.Second)
		settle(t, pods[0])
		settle(t, pods[1])
	})
}

func TestANodeJoinsARunningClusterThroughAnotherName(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlatform()
		p.list("blue", []int{0})
		p.list("alias", []int{0})
		blue := start(t, p.pod(t, 0, "blue"))
		shareOf(t, blue, alice)
		time.Sleep(2 * time.Minute)
		green := start(t, p.pod(t, 1, "alias"))
		defer stop(t, blue, green)
		if allowed := shareOf(t, green, alice); allowed > 10 { // the bucket has refilled a little
			t.Errorf("the new node allowed %d", allowed)
		}
		settle(t, blue, green)
	})
}

func TestARefusalEndsWhenDNSDropsTheAddress(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlatform()
		cfg := p.pod(t, 1, "blog")
		cfg.Secrets = [][]byte{[]byte("the secret of another service")}
		other := start(t, cfg)
		p.list("shop", []int{1})
		pod := start(t, p.pod(t, 0, "shop"))
		defer stop(t, other, pod)
		saysWhy(t, pod, false, "has a different secret")
		p.list("shop", []int{0})
		awaitServing(t, pod, 3*time.Second)
	})
}

func TestAnInstanceLeavesWithoutWarningsOrAnnouncementsOfTheOthers(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p, log := newPlatform(), new(logged)
		p.list("peers", []int{0, 1, 2})
		watcher := p.pod(t, 0, "peers")
		watcher.Logger = log.logger()
		nodes := startAll(t, watcher, p.pod(t, 1, "peers"), p.pod(t, 2, "peers"))
		defer stop(t, nodes[:2]...)
		settle(t, nodes...)
		time.Sleep(3 * listPause)
		warnings := log.count("level=WARN")
		before, _ := nodes[1].roster.View().Find(nodes[0].id())

		stop(t, nodes[2])
		time.Sleep(3 * listPause)
		if added := log.count("level=WARN") - warnings; added > 0 {
			t.Errorf("the leave caused %d warnings", added)
		}
		if after, _ := nodes[1].roster.View().Find(nodes[0].id()); after != before {
			t.Errorf("the leave changed another member's announcement from %+v to %+v", before, after)
		}
	})
}
