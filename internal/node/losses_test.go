package node

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/backup"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/internal/usage/gather"
	"github.com/ringlimit/ringlimit/internal/usage/listing"
	"github.com/ringlimit/ringlimit/ring"
)

// lossyClients is how many clients have usage in a lossyCluster.
const lossyClients = 100

// lossyCluster has data directories, and no setting that says how large it should be.
type lossyCluster struct {
	*memory
	t       *testing.T
	configs []Config
	nodes   []*Node // nil for a node that is down
}

func withLossyCluster(t *testing.T, size int, change func(i int, cfg *Config), test func(*lossyCluster)) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		c := &lossyCluster{memory: newMemoryWithRing(ring.Params{Partitions: 64, VirtualNodes: 20, Load: 1.25}), t: t}
		for i := range size {
			cfg := c.config(t, i, parseRules(t, monthlyRules))
			cfg.DataDir = t.TempDir()
			if change != nil {
				change(i, &cfg)
			}
			c.configs = append(c.configs, cfg)
			c.nodes = append(c.nodes, start(t, cfg))
		}
		defer func() {
			for _, n := range c.nodes {
				if n != nil {
					n.close(t.Context())
				}
			}
			time.Sleep(lingering)
		}()
		settle(t, c.nodes...)
		chargeClients(t, c.nodes[0], lossyClients)
		time.Sleep(4 * time.Second) // for the disks
		test(c)
	})
}

// crash kills some nodes at the same moment.
func (c *lossyCluster) crash(nodes ...int) {
	for _, i := range nodes {
		c.kill(i)
	}
	for _, i := range nodes {
		c.nodes[i].close(c.t.Context())
		c.nodes[i] = nil
	}
}

func (c *lossyCluster) restart(i int) {
	c.revive(i)
	c.nodes[i] = start(c.t, c.configs[i])
}

func (c *lossyCluster) count() (counters int, err error) {
	err = c.nodes[0].ListCounters(c.t.Context(), func(page *listing.Page) error {
		counters += len(page.Entries)
		return nil
	})
	return counters, err
}

func (c *lossyCluster) wantAll() {
	c.t.Helper()
	if counters, err := c.count(); err != nil || counters != lossyClients {
		c.t.Errorf("listed %d of %d counters, with the error %v", counters, lossyClients, err)
	}
}

func (c *lossyCluster) wantRefusal(reason string) {
	c.t.Helper()
	counters, err := c.count()
	incomplete, ok := errors.AsType[*status.IncompleteError](err)
	if !ok || counters > 0 || !strings.Contains(incomplete.Reason, reason) {
		c.t.Errorf("listed %d counters with the error %v, want a refusal with %q", counters, err, reason)
	}
}

func TestListingFailsUntilALostDiskReturns(t *testing.T) {
	longtest.Skip(t)
	withLossyCluster(t, 4, nil, func(c *lossyCluster) {
		c.crash(2, 3)
		c.wantRefusal("")
		time.Sleep(10 * time.Second)
		c.wantRefusal("node-2, node-3")

		c.configs[3].DataDir = t.TempDir()
		c.restart(3)
		time.Sleep(2 * time.Second)
		c.wantRefusal("node-2, node-3")

		c.restart(2)
		time.Sleep(2 * time.Second)
		c.wantAll()

		time.Sleep(gather.ReviewLossesEvery)
		if err := c.nodes[2].Leave(c.t.Context()); err != nil {
			c.t.Error(err)
		}
		c.nodes[2] = nil
		c.wantAll()
	})
}

func TestListingFailsIfTwoNodesRestartAtOnceWithoutTheirDisks(t *testing.T) {
	longtest.Skip(t)
	withLossyCluster(t, 3, nil, func(c *lossyCluster) {
		c.crash(1, 2)
		for _, i := range []int{1, 2} {
			c.configs[i].DataDir = c.t.TempDir()
			c.restart(i)
		}
		time.Sleep(10 * time.Second)
		c.wantRefusal("node-1, node-2")
	})
}

func TestPartialBackupAndRecovery(t *testing.T) {
	withLossyCluster(t, 3, nil, func(c *lossyCluster) {
		t, ctx, saver := c.t, c.t.Context(), c.nodes[0].Backups()
		var good, partial bytes.Buffer
		if reason, err := saver.TakePartial(ctx, &good); reason != "" || err != nil {
			t.Fatalf("in a healthy cluster, TakePartial() = %q, %v", reason, err)
		}
		c.crash(1, 2)
		if err := saver.Take(ctx, io.Discard); err == nil {
			t.Error("a backup succeeded without two of three nodes")
		}
		reason, err := saver.TakePartial(ctx, &partial)
		if reason == "" || err != nil {
			t.Fatalf("TakePartial() = %q, %v", reason, err)
		}
		time.Sleep(20 * time.Second)
		r, err := saver.Restore(ctx, &partial, backup.RestoreOptions{DryRun: true})
		if err != nil || r.Partial != reason || r.Counters == 0 || r.Counters >= lossyClients {
			t.Errorf("the partial backup has %+v, %v", r, err)
		}
		c.wantRefusal("node-1, node-2")
		r, err = saver.Restore(ctx, &good, backup.RestoreOptions{KeepRules: true})
		if err != nil || r.Partial != "" {
			t.Errorf("the good backup has %+v, %v", r, err)
		}
		c.wantAll()
	})
}

func TestListingSucceedsIfNothingIsLost(t *testing.T) {
	longtest.Skip(t)
	t.Run("one crash after another", func(t *testing.T) {
		withLossyCluster(t, 4, nil, func(c *lossyCluster) {
			c.crash(3)
			c.wantAll()
			time.Sleep(2 * time.Second)
			c.crash(2)
			c.wantAll()
		})
	})
	t.Run("two restart at once, minutes after two others crashed", func(t *testing.T) {
		withLossyCluster(t, 5, nil, func(c *lossyCluster) {
			c.crash(4)
			time.Sleep(5 * time.Second)
			c.crash(3)
			time.Sleep(70 * time.Second)
			c.crash(1, 2)
			c.restart(1)
			c.restart(2)
			time.Sleep(10 * time.Second)
			c.wantAll()
		})
	})
	t.Run("a zone fails", func(t *testing.T) {
		inZones := func(i int, cfg *Config) { cfg.Zone = fmt.Sprint("zone-", i%3) }
		withLossyCluster(t, 5, inZones, func(c *lossyCluster) {
			c.crash(1, 4)
			c.wantAll()
		})
	})
}

func TestListingFailsInAClusterThatBeganWithoutTwoDisks(t *testing.T) {
	longtest.Skip(t)
	withLossyCluster(t, 3, func(_ int, cfg *Config) { cfg.JoinTimeout = time.Second }, func(c *lossyCluster) {
		c.crash(0, 1, 2)
		c.restart(0)
		if err := c.nodes[0].Begin(c.t.Context()); err != nil {
			c.t.Fatal(err)
		}
		c.wantRefusal("node-1, node-2")
		c.restart(1)
		awaitServing(c.t, c.nodes[1], time.Minute)
		time.Sleep(2 * time.Second)
		c.wantAll()
	})
}

func TestListingFailsUntilANetworkPartitionHeals(t *testing.T) {
	longtest.Skip(t)
	withLossyCluster(t, 3, nil, func(c *lossyCluster) {
		c.isolate(0)
		time.Sleep(30 * time.Second)
		c.wantRefusal("split_wait")
		if reason, err := c.nodes[0].Backups().TakePartial(c.t.Context(), io.Discard); reason == "" || err != nil {
			c.t.Errorf("TakePartial() = %q, %v", reason, err)
		}
		time.Sleep(time.Minute)
		c.wantRefusal("")
		c.heal(0)
		settle(c.t, c.nodes...)
		time.Sleep(15 * time.Second)
		c.wantAll()
	})
}
