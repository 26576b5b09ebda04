package node

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/node/budget"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/ring"
)

const (
	// A node counts as full until it has refused no counter for a whole fullInterval.
	fullInterval = 30 * time.Second
	// repeatFullWarning is how often a node that stays full says so.
	repeatFullWarning = 10 * time.Minute
)

func (c *Config) budget() budget.Budget {
	b := budget.Divide(c.Memory)
	if c.derivedMemory != 0 {
		b = budget.ForDefault(c.Memory)
	}
	if c.Forwarder {
		return b.ForForwarder()
	}
	return b
}

// A memoryAlarm knows whether the node is refusing new counters, and logs when that changes.
type memoryAlarm struct {
	cfg      *Config
	refusals chan struct{}
	full     atomic.Bool
	smallest atomic.Int64 // the smallest node's limit in bytes, or 0 if no node is smaller
}

func newMemoryAlarm(cfg *Config) *memoryAlarm {
	return &memoryAlarm{cfg: cfg, refusals: make(chan struct{}, 1)}
}

// noteRefusal does not block.
func (a *memoryAlarm) noteRefusal() { timing.Signal(a.refusals) }

func (a *memoryAlarm) run(ctx context.Context) {
	for {
		select {
		case <-a.refusals:
		case <-ctx.Done():
			return
		}
		a.full.Store(true)
		if !a.warnWhileFull(ctx) {
			return
		}
		a.full.Store(false)
		a.cfg.Logger.Info("this node is no longer refusing new counters")
	}
}

// warnWhileFull returns true when the refusals have stopped, or false when ctx ends.
func (a *memoryAlarm) warnWhileFull(ctx context.Context) bool {
	ticker := time.NewTicker(fullInterval)
	defer ticker.Stop()
	for elapsed := time.Duration(0); ; elapsed += fullInterval {
		if elapsed%repeatFullWarning == 0 {
			a.warn()
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return false
		}
		select {
		case <-a.refusals:
		default:
			return true
		}
	}
}

func (a *memoryAlarm) warn() {
	args := []any{"memory", inMiB(a.cfg.Memory)}
	if smallest := a.smallest.Load(); smallest != 0 && a.cfg.derivedMemory != 0 {
		args = append(args, "memory_of_smallest_node", inMiB(smallest))
	}
	a.cfg.warnLoudly("the memory for counters is full, so on_failure decides for new clients, and their limits are not exact; raise the memory setting on all nodes", args...)
}

func inMiB(bytes int64) string { return fmt.Sprintf("%.10gMiB", float64(bytes)/(1<<20)) }

// planMemory tells the planner about a new ring. A node cannot refuse replicas, so owners use only as much memory as
// the smallest node has. An explicit setting wins, and gets a warning instead.
func (n *Node) planMemory(r *ring.Ring) {
	view := n.roster.View()
	smaller := smallerMemory(n.cfg.Memory, r, view)
	previous := n.alarm.smallest.Swap(smaller)
	usable := 1.0
	switch {
	case smaller == 0:
	case n.cfg.derivedMemory != 0:
		usable = float64(smaller) / float64(n.cfg.Memory)
	case smaller != previous && !n.cfg.Forwarder:
		n.cfg.Logger.Warn("another node has less memory, and the replicas of this node's counters may not fit into its container; give all nodes the same memory setting",
			"memory", inMiB(n.cfg.Memory), "memory_of_smallest_node", inMiB(smaller))
	}
	n.planner.SetOwners(zonesOf(r, view), usable)
}

// smallerMemory returns the lowest limit that a member of the ring has announced, in bytes, or 0 if none is below own.
// Only derived limits are announced.
func smallerMemory(own int64, r *ring.Ring, v *membership.View) int64 {
	if v == nil {
		return 0
	}
	smallest := own
	for _, m := range v.Members {
		if m.Memory != 0 && r.Index(m.ID) >= 0 {
			smallest = min(smallest, int64(m.Memory)<<20)
		}
	}
	if smallest == own {
		return 0
	}
	return smallest
}
