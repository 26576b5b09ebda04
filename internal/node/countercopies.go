package node

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/driver"
	"github.com/ringlimit/ringlimit/rules"
)

// copyPauses has the pause before each round of copies. A round misses the partitions that are moving, the
// charges of nodes that still have the old rules, and the charges made while a copy travels. Copies merge
// to the stricter state, so another round can only add what is missing.
var copyPauses = [...]time.Duration{time.Second, 4 * time.Second, 8 * time.Second, 16 * time.Second}

// copyCheckEvery is how often a node looks for rules whose `counter` was removed.
const copyCheckEvery = 2 * time.Second

var errNoRoomForCopies = errors.New("more than three quarters of the memory setting is in use; raise it and restart this node")

// copyCounters copies the usage of shared counters to the rules' own counters whenever `counter` is removed
// from a rule, until ctx ends. This version does not need the copies, but version 0.2.0 does after a rollback.
func (n *Node) copyCounters(ctx context.Context) {
	var seen *rules.Set
	var made *rules.CounterCopies
	for wait.Sleep(ctx, copyCheckEvery) == nil {
		set := n.Rules()
		if set == seen || n.Serving() != nil {
			continue
		}
		seen = set
		needed := set.CounterCopies()
		if !made.Includes(needed) {
			n.copyInRounds(ctx, needed)
		}
		made = needed
	}
}

// copyInRounds makes the copies that the current rules need, and logs the result. It logs no success if
// a rule change has added copies since the rounds began, because the added copies have missed some rounds.
func (n *Node) copyInRounds(ctx context.Context, planned *rules.CounterCopies) {
	for _, pause := range copyPauses {
		if wait.Sleep(ctx, pause) != nil || n.leaving.Load() {
			return
		}
		if err := n.copyOnce(); err != nil {
			n.cfg.Logger.Warn("cannot copy the usage of shared counters, so a rollback to 0.2.0 would lose it", "error", err)
			return
		}
	}
	if planned.Includes(n.Rules().CounterCopies()) {
		n.cfg.Logger.Info("copied the usage of shared counters")
	}
}

// copyOnce copies the counters that this node owns.
func (n *Node) copyOnce() error {
	copies := n.Rules().CounterCopies()
	if copies == nil {
		return nil
	}
	rename := func(e *owner.Entry) iter.Seq[[]byte] {
		if e.Rule.Scope == limit.ScopeGlobal { // a copy has no receipt, so its borrowed units would be paid twice
			return func(func([]byte) bool) {}
		}
		return copies.Names(e.Name)
	}
	for chunk := range n.table.Renamed(driver.CarryChunk, rename) {
		if n.leaving.Load() {
			return forward.ErrLeft
		}
		if n.table.Stats().Bytes > n.cfg.Memory/4*3 { // merged counters are exempt from the bound
			return errNoRoomForCopies
		}
		n.moving.Lock()
		n.driver.Merge(chunk, func(e *owner.Entry) (owner.ID, int) { return n.locate(e.Name) })
		n.moving.Unlock()
	}
	return nil
}
