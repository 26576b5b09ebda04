package node

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/ring"
)

const (
	// A node counts as full until it has refused no counter for a whole fullInterval.
	fullInterval = 30 * time.Second
	// repeatFullWarning is how often a node that stays full says so.
	repeatFullWarning = 10 * time.Minute
)

// A memoryAlarm knows whether the node is refusing new counters, and logs when that changes.
type memoryAlarm struct {
	cfg      *Config
	refusals chan struct{}
	full     atomic.Bool
	smallest atomic.Int64 // bytes of a smaller node to which this node keeps, or 0
}

func newMemoryAlarm(cfg *Config) *memoryAlarm {
	return &memoryAlarm{cfg: cfg, refusals: make(chan struct{}, 1)}
}

// noteRefusal does not block.
func (a *memoryAlarm) noteRefusal() { signal(a.refusals) }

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
	if smallest := a.smallest.Load(); smallest != 0 {
		args = append(args, "memory_of_smallest_node", inMiB(smallest))
	}
	a.cfg.warnLoudly("the memory for counters is full, so on_failure decides for new clients, and their limits are not exact; raise the memory setting on all nodes", args...)
}

func inMiB(bytes int64) string { return fmt.Sprintf("%.10gMiB", float64(bytes)/(1<<20)) }

// planMemory tells the planner about a new ring. A node cannot refuse replicas, so owners keep to the memory of the
// smallest node.
func (n *Node) planMemory(r *ring.Ring) {
	view := n.view.Load()
	smaller := smallerMemory(n.cfg.derivedMemory, r, view)
	n.alarm.smallest.Store(smaller)
	usable := 1.0
	if smaller != 0 {
		usable = float64(smaller) / float64(n.cfg.Memory)
	}
	n.planner.SetOwners(zonesOf(r, view), usable)
}

// smallerMemory returns the bytes of the ring's smallest node, or 0 if no node has less than own MiB. Only derived
// limits count: own is 0 for an explicit setting, and so is a member's Memory.
func smallerMemory(own uint16, r *ring.Ring, v *membership.View) int64 {
	if v == nil {
		return 0
	}
	smallest := own
	for _, m := range v.Members {
		if m.Memory != 0 && r.Index(m.ID) >= 0 {
			smallest = min(smallest, m.Memory)
		}
	}
	if smallest == own {
		return 0
	}
	return int64(smallest) << 20
}
