package node

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/node/roster"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/internal/usage/listing"
	"github.com/ringlimit/ringlimit/limit"
)

// faultyClients is how many clients have used up their quota in a faultyCluster.
const faultyClients = 40

// faultyCluster is a cluster for tests of network faults. Its only rule fails closed.
type faultyCluster struct {
	*memory
	t       *testing.T
	configs []Config
	nodes   []*Node
	log     logged
}

func withFaultyCluster(t *testing.T, size int, change func(*Config), test func(*testing.T, *faultyCluster)) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		c := &faultyCluster{memory: newMemory(), t: t}
		set := parseRules(t, "tiers: {default: [{name: paid, algorithm: fixed_window, limit: 1, window: 8760h, on_failure: deny}]}")
		for i := range size {
			cfg := c.config(t, i, set)
			cfg.DataDir, cfg.Logger = t.TempDir(), c.log.logger().With("node", i)
			if change != nil {
				change(&cfg)
			}
			c.nodes = append(c.nodes, start(t, cfg))
			cfg.Expect = size // for restarts
			for other := range size {
				cfg.Join = append(cfg.Join, host(other)+":7703")
			}
			c.configs = append(c.configs, cfg)
		}
		defer func() {
			for _, n := range c.nodes {
				n.close(t.Context())
			}
			time.Sleep(lingering)
			if t.Failed() {
				t.Log(c.log.text.String())
			}
		}()
		settle(t, c.nodes...)
		time.Sleep(2 * time.Second)
		if got := c.allowed(0, "old"); got != faultyClients {
			t.Fatalf("%d of %d clients were allowed at first", got, faultyClients)
		}
		time.Sleep(time.Second)
		test(t, c)
	})
}

// allowed sends one request for each of a group of clients. The group "old" has no quota left.
func (c *faultyCluster) allowed(node int, group string) (count int) {
	for i := range faultyClients {
		if check(c.t, c.nodes[node], limit.Request{Key: group + strconv.Itoa(i), Cost: 1}).Allowed {
			count++
		}
	}
	return count
}

// wantExact checks that every counter has an owner, and that no usage was lost.
func (c *faultyCluster) wantExact(node int) {
	c.t.Helper()
	old, fresh := c.allowed(node, "old"), c.allowed(node, fmt.Sprint(node, time.Now()))
	if old != 0 || fresh != faultyClients {
		c.t.Errorf("node %d allows %d used-up and %d new clients, want 0 and %d", node, old, fresh, faultyClients)
	}
}

func (c *faultyCluster) await(what string, within time.Duration, reached func() bool) {
	c.t.Helper()
	for end := time.Now().Add(within); !reached(); time.Sleep(200 * time.Millisecond) {
		if time.Now().After(end) {
			c.t.Fatalf("not within %v: %s", within, what)
		}
	}
}

func (c *faultyCluster) awaitSilent(node, count int) {
	c.t.Helper()
	c.await("the split wait begins", 30*time.Second, func() bool { return len(c.nodes[node].roster.Faults().WaitsFor) == count })
	time.Sleep(2 * time.Second)
}

func (c *faultyCluster) repair() {
	c.t.Helper()
	c.split()
	settle(c.t, c.nodes...)
	for _, n := range c.nodes {
		c.await(n.Name()+" serves", 30*time.Second, func() bool { return n.whyNotServing() == nil })
	}
	time.Sleep(5 * time.Second)
}

// restart stops the nodes, and then starts them again. Neither may hang.
func (c *faultyCluster) restart(nodes ...int) {
	c.t.Helper()
	for _, i := range nodes {
		ctx, cancel := context.WithTimeout(c.t.Context(), 15*time.Second)
		began := time.Now()
		err := c.nodes[i].Leave(ctx)
		cancel()
		if err != nil || time.Since(began) > 9*time.Second {
			c.t.Errorf("node %d stopped after %v: %v", i, time.Since(began), err)
		}
	}
	for _, i := range nodes {
		began := time.Now()
		c.nodes[i] = start(c.t, c.configs[i])
		if time.Since(began) > DefaultJoinTimeout {
			c.t.Errorf("node %d started after %v", i, time.Since(began))
		}
	}
}

func (c *faultyCluster) wantProblems(node int, want ...string) {
	c.t.Helper()
	all := ""
	for _, p := range c.nodes[node].Status(c.t.Context()).Problems {
		all += p.Text + "\n"
	}
	for _, text := range want {
		text, unwanted := strings.CutPrefix(text, "not ")
		if strings.Contains(all, text) == unwanted {
			c.t.Errorf("the status of node %d has %q: %v\n%s", node, text, unwanted, all)
		}
	}
}

// wantRulesSpread changes a rule at one node, and waits for it at another.
func (c *faultyCluster) wantRulesSpread(from, to int) {
	c.t.Helper()
	tier := fmt.Sprint("from", from)
	_, err := c.nodes[from].PutLimits(tier, []byte(`{"rules":[{"name":"r","algorithm":"token_bucket","limit":5,"window":"1m"}]}`), live.Precondition{})
	if err != nil {
		c.t.Fatal(err)
	}
	c.await("the rule arrives", 3*time.Second, func() bool {
		_, found := c.nodes[to].TierJSON(tier)
		return found
	})
}

func TestSplitWaitIsShownAndBeginEndsIt(t *testing.T) {
	longest := func(cfg *Config) { cfg.SplitWait = 5 * time.Minute }
	withFaultyCluster(t, 3, longest, func(t *testing.T, c *faultyCluster) {
		c.split(0)
		c.await("the node notices that it is cut off", 3*time.Second, func() bool { return c.nodes[0].whyNotServing() != nil })
		c.awaitSilent(0, 2)
		c.wantExact(1)
		time.Sleep(70 * time.Second) // longer than shares and addresses are usually kept
		n := c.nodes[0]
		err := n.whyNotServing()
		if !errors.Is(err, roster.ErrPartitioned) || !strings.Contains(err.Error(), "node-1, node-2") || n.whyNotReady() != nil {
			t.Errorf("serving: %v; ready: %v", err, n.whyNotReady())
		}
		c.wantProblems(0, "for silent members: node-1, node-2", "not Lost", "not Not serving")
		_, hasAddress := n.pool.Member("node-1")
		if n.sharers.Count() != 3 || len(n.files.List().Addresses()) != 3 || !hasAddress {
			t.Errorf("silent members were forgotten: %d sharers, list %v, address %v", n.sharers.Count(), n.files.List(), hasAddress)
		}
		for text, want := range map[string]int{"several members are silent": 1, "is stuck": 0, "counting alone": 0, "resumes serving": 0} {
			if got := c.log.count(text); got != want {
				t.Errorf("%q was logged %d times, want %d", text, got, want)
			}
		}

		if err := errors.Join(n.Begin(t.Context()), n.whyNotServing()); err != nil {
			t.Fatal(err)
		}
		if got := c.allowed(0, "new"); got != faultyClients {
			t.Errorf("%d new clients are allowed after Begin, want all", got)
		}
		c.await("the list shrinks", 3*time.Second, func() bool { return len(n.files.List().Members) == 1 })
	})
}

func TestBeginAtAForwarderEndsTheSplitWait(t *testing.T) {
	withFaultyCluster(t, 3, nil, func(t *testing.T, c *faultyCluster) {
		cfg := c.config(t, 3, nil)
		cfg.Forwarder = true
		c.nodes = append(c.nodes, start(t, cfg))
		c.split(0, 3)
		c.awaitSilent(3, 2)
		if err := c.nodes[3].Begin(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.await("the owner serves", time.Second, func() bool { return c.nodes[0].whyNotServing() == nil })
	})
}

func TestRestartDoesNotSkipTheSplitWait(t *testing.T) {
	for name, test := range map[string]struct {
		size            int
		side, restarted []int
		noDisk          bool
	}{
		"the only node of a side": {size: 3, side: []int{0}, restarted: []int{0}},
		"one of two":              {size: 4, side: []int{0, 1}, restarted: []int{0}},
		"one of two, no disk":     {size: 4, side: []int{0, 1}, restarted: []int{0}, noDisk: true},
		"the majority":            {size: 5, side: []int{0, 1, 2}, restarted: []int{0, 1, 2}},
		"the majority, no disk":   {size: 5, side: []int{0, 1, 2}, restarted: []int{0, 1, 2}, noDisk: true},
	} {
		change := func(cfg *Config) {
			cfg.JoinTimeout = time.Second
			if test.noDisk {
				cfg.DataDir = ""
			}
		}
		t.Run(name, func(t *testing.T) {
			if test.size > 3 {
				longtest.Skip(t)
			}
			withFaultyCluster(t, test.size, change, func(t *testing.T, c *faultyCluster) {
				c.split(test.side...)
				c.awaitSilent(0, 2)
				c.restart(test.restarted...)
				time.Sleep(15 * time.Second)
				if got := c.allowed(0, "old"); got > 0 || c.nodes[0].whyNotServing() == nil {
					t.Errorf("%d used-up clients are allowed; serving: %v", got, c.nodes[0].whyNotServing())
				}
				if !test.noDisk || len(test.restarted) == 1 {
					c.repair()
					c.wantExact(0)
				}
			})
		})
	}
}

// The silent members never return, so the copies of the node that stops are the only ones.
func TestStopDuringTheSplitWaitKeepsCopies(t *testing.T) {
	withFaultyCluster(t, 3, nil, func(t *testing.T, c *faultyCluster) {
		copies := int(c.nodes[0].table.Stats().Counters)
		c.split(0)
		c.awaitSilent(0, 2)
		c.restart(0)
		if err := c.nodes[0].Begin(t.Context()); err != nil {
			t.Fatal(err)
		}
		if denied := faultyClients - c.allowed(0, "old"); denied != copies {
			t.Errorf("%d used-up clients are denied, but the node had %d counters", denied, copies)
		}
	})
}

func TestBrokenLinkIsShownAndHeals(t *testing.T) {
	withFaultyCluster(t, 3, nil, func(t *testing.T, c *faultyCluster) {
		c.cutLink(0, 1)
		wantOneWithdrawn := func() {
			t.Helper()
			time.Sleep(15 * time.Second)
			out := 0
			if c.nodes[0].whyNotReady() == nil {
				out = 1
			}
			if !errors.Is(c.nodes[out].whyNotReady(), roster.ErrPartitioned) || c.nodes[1-out].whyNotServing() != nil {
				t.Fatalf("want one end withdrawn: %v; %v", c.nodes[0].whyNotReady(), c.nodes[1].whyNotReady())
			}
			for i := range c.nodes {
				c.wantProblems(i, "The link is broken between node-0 and node-1\n", "broken link: "+c.nodes[out].Name(), "not No answer", "not UDP")
			}
			c.wantExact(1 - out)
			c.wantExact(2)
		}
		wantOneWithdrawn()
		for end := range longtest.Size(1, 2) {
			c.wantRulesSpread(end, 1-end)
			c.restart(end)
			wantOneWithdrawn()
		}
		c.repair()
		c.wantProblems(0, "not link", "not UDP")
		c.wantExact(0)
	})
}

func TestBlockedGossipPortIsShownAndHarmless(t *testing.T) {
	longtest.Skip(t)
	withFaultyCluster(t, 3, nil, func(t *testing.T, c *faultyCluster) {
		c.gossip.Cut(func(from, to string) bool { return hostOf(from) == host(2) || hostOf(to) == host(2) })
		time.Sleep(90 * time.Second) // longer than addresses are usually kept
		for i := range c.nodes {
			c.wantProblems(i, "The gossip port is blocked between node-0 and node-2; node-1 and node-2", "not Lost")
			c.wantExact(i)
			if err := c.nodes[i].ListCounters(t.Context(), func(*listing.Page) error { return nil }); err != nil {
				t.Error(err)
			}
		}
		c.wantRulesSpread(0, 2)
		c.wantRulesSpread(2, 0)
	})
}

func TestCleanStopWithoutGossipIsNoCrash(t *testing.T) {
	withFaultyCluster(t, 3, nil, func(t *testing.T, c *faultyCluster) {
		c.gossip.Cut(func(from, _ string) bool { return hostOf(from) == host(2) })
		stop(t, c.nodes[2])
		settle(t, c.nodes[:2]...)
		c.wantProblems(0, "not Lost")
	})
}

func TestNoSplitWaitTakesOverAtOnce(t *testing.T) {
	off := func(cfg *Config) { cfg.SplitWait = NoSplitWait }
	withFaultyCluster(t, 3, off, func(t *testing.T, c *faultyCluster) {
		c.split(0)
		settle(t, c.nodes[0])
		time.Sleep(2 * time.Second)
		if got := c.allowed(0, "new"); got != faultyClients || c.nodes[0].whyNotServing() != nil {
			t.Errorf("%d new clients are allowed, want all; serving: %v", got, c.nodes[0].whyNotServing())
		}
	})
}
