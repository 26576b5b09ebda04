package node

import (
	"context"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/level"
	"github.com/ringlimit/ringlimit/owner/disk"
)

// openDisk makes the part that keeps counters in the data directory. Without one there is none.
func (n *Node) openDisk() {
	if n.cfg.DataDir == "" {
		return
	}
	n.disk = disk.New(disk.Config{
		DataDir:    n.cfg.DataDir,
		Node:       n.cfg.Name,
		Boot:       n.cfg.Boot.String(),
		Clusters:   n.rules.Clusters,
		Table:      n.table,
		Partitions: n.params.Partitions,
		Partition:  n.nobody.Partition, // the same in every ring
		Place:      n.place,
		Keep:       n.driver.Keep,
		Now:        n.clock.Now,
		Observer:   n.metrics,
		Logger:     n.cfg.Logger,
	})
	n.driver.UseDisk(n.disk)
}

// loadDisk records the node's name in the data directory, and reads the counters that are there. The node
// must not serve yet.
func (n *Node) loadDisk(ctx context.Context) {
	n.recordName()
	if n.disk != nil {
		n.disk.Load(ctx)
		<-n.disk.Started() // Run has its own goroutine; wait until it has started
	}
}

// reloadDisk reads them once more, after this node has lost them.
func (n *Node) reloadDisk(ctx context.Context) {
	if n.disk != nil {
		n.disk.Reload(ctx)
	}
}

// runDisk writes counters until ctx ends.
func (n *Node) runDisk(ctx context.Context) {
	if n.disk != nil {
		n.disk.Run(ctx)
	}
}

// flushDisk returns when the counters that have changed or arrived are on disk.
func (n *Node) flushDisk(ctx context.Context) error {
	if n.disk == nil {
		return nil
	}
	return n.disk.Flush(ctx)
}

// othersFlushTime is how long a leaving node waits for the disks of the other owners.
const othersFlushTime = 5 * time.Second

// awaitOthersDisks returns when the other owners have written the counters that this node has handed off. Until
// then, some counters may be on no disk but this node's, which may be deleted as soon as the node has left.
func (n *Node) awaitOthersDisks(ctx context.Context) {
	ctx, cancel := atLeast(ctx, lastMoment)
	defer cancel()
	ctx, cancel = context.WithTimeout(ctx, othersFlushTime)
	defer cancel()
	var calls sync.WaitGroup
	for _, m := range n.others() {
		if !m.Owns() || !level.Has(m.Level, level.DiskFlush) {
			continue
		}
		calls.Go(func() {
			if err := n.pool.Flush(ctx, m); err != nil {
				n.cfg.Logger.Warn("a member has not confirmed that the counters handed off to it are on disk", "peer", string(m.ID), "error", err)
			}
		})
	}
	calls.Wait()
}

// finishDisk writes all counters that this node still has. Nothing may be decided any more. The
// error says how many are not on disk.
func (n *Node) finishDisk(ctx context.Context) error {
	if n.disk == nil {
		return nil
	}
	return n.disk.Finish(ctx)
}
