// Package shares is internal machinery that counts what a node allows for on_failure: local if no copy of a counter
// decides.
//
// Shares are kept in a table that never evicts them. When that table is full, there are two bad ways to treat further
// clients: denying them takes the service down, and allowing them uncounted lets a flood of new keys lift their
// limits. So they are counted in an overflow table, which starts empty again whenever it is full. Such a client gets
// at most one more share each time that happens.
//
// This package carries no promise of compatibility.
package shares

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// roomAttempts is how often the overflow table is asked for room before it is emptied. An attempt looks at a part of
// the table, and drops the shares that have refilled.
const roomAttempts = 8

// Config says how large a Table is.
type Config struct {
	Memory         int64 // bytes for the shares that are kept
	OverflowMemory int64 // bytes for the shares that may be forgotten
	Now            func() int64
}

// A Table has a node's shares. All calls are for partition 0. It is safe for concurrent use.
type Table struct {
	kept, overflow *owner.Table
	// overflowName replaces the names in the overflow table, so that long keys do not fill it sooner.
	overflowName []byte
	forgotten    atomic.Int64

	mu sync.Mutex // held during a decision, so that no counter gets into both tables
}

// NewTable returns an empty Table.
func NewTable(cfg Config) *Table {
	return &Table{
		kept:         newCounters(cfg.Memory, cfg.Now),
		overflow:     newCounters(cfg.OverflowMemory, cfg.Now),
		overflowName: []byte("-"),
	}
}

func newCounters(memory int64, now func() int64) *owner.Table {
	t := owner.NewTable(owner.Config{Partitions: 1, Memory: memory, HoldRoom: memory / 2, Now: now, NoCopies: true})
	t.SetPhase(0, owner.Holding)
	return t
}

// Kept returns the shares that are never evicted. Only these have names, and so can be stored or rehashed.
func (t *Table) Kept() *owner.Table { return t.kept }

// Forgotten returns how many shares the overflow table has dropped to make room.
func (t *Table) Forgotten() int64 { return t.forgotten.Load() }

// MayForget reports whether a share is in the overflow table.
func (t *Table) MayForget(id owner.ID) bool { return t.overflow.RuleOf(0, id) != nil }

// Decide is like [owner.Table.Decide], but always finds room for a new counter.
func (t *Table) Decide(now int64, c *owner.Call, v *limit.Verdict) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.MayForget(c.ID) {
		return t.decideInOverflow(now, c, v)
	}
	err := t.kept.Decide(now, c, v)
	lacksRoom := err == owner.ErrFull || v.Reason == limit.TooManyHolds && t.kept.RuleOf(0, c.ID) == nil
	if !lacksRoom {
		return err
	}
	for range roomAttempts {
		if err := t.decideInOverflow(now, c, v); err != owner.ErrFull {
			return err
		}
	}
	t.emptyOverflow()
	return t.decideInOverflow(now, c, v)
}

func (t *Table) decideInOverflow(now int64, c *owner.Call, v *limit.Verdict) error {
	name := c.Counter
	c.Counter = t.overflowName
	err := t.overflow.Decide(now, c, v)
	c.Counter = name
	return err
}

func (t *Table) emptyOverflow() {
	t.forgotten.Add(t.overflow.Stats().Counters)
	t.overflow.SetPhase(0, owner.None)
	t.overflow.SetPhase(0, owner.Holding)
}

// RuleOf returns the rule that a share was last used with, or nil if there is no such share.
func (t *Table) RuleOf(partition int, id owner.ID) *algorithm.Rule {
	if rule := t.overflow.RuleOf(partition, id); rule != nil {
		return rule
	}
	return t.kept.RuleOf(partition, id)
}

// Run drops the shares that have refilled, until ctx ends.
func (t *Table) Run(ctx context.Context) {
	var sweeping sync.WaitGroup
	sweeping.Go(func() { t.overflow.Run(ctx) })
	t.kept.Run(ctx)
	sweeping.Wait()
}

// HasHolds reports whether TendHolds has anything to do.
func (t *Table) HasHolds() bool { return t.kept.HasHolds() || t.overflow.HasHolds() }

// TendHolds lets old holds lapse, and forgets settled holds. The only requester of a share is this node.
func (t *Table) TendHolds(now int64, requester uint64) {
	alive := func(uint64) (int64, time.Duration) { return now, time.Hour }
	for _, counters := range []*owner.Table{t.kept, t.overflow} {
		counters.TendHolds(now, alive)
		counters.CompareHolds(now, requester, nil)
	}
}
